//! Logging in and out: by a token, or at an OpenID Connect provider.

mod oidc;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::rejection::FormRejection;
use axum::extract::{Form, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{AppendHeaders, IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde::Deserialize;
use serde_json::json;
use weft_base::report;

pub(crate) use self::oidc::Provider;
use crate::app::App;
use crate::operations::parameters::Answer;
use crate::pages::{Frame, local_path};
use crate::problem::{Kind, Problem};
use crate::sessions::{Visitor, cookie, random_text};

/// The time that a person has at the provider.
const LOGIN_TIME: Duration = Duration::from_secs(600);

pub(crate) fn router(provider: Option<Provider>) -> Router<Arc<App>> {
    let router =
        Router::new().route("/login", get(show).post(by_token)).route("/logout", post(log_out));
    let Some(provider) = provider else { return router };
    let by_provider =
        Router::new().route("/login/oidc", get(begin)).route(oidc::CALLBACK, get(finish));
    router.merge(by_provider.layer(Extension(Arc::new(provider))))
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Fields {
    token: String,
    back: String,
    csrf: String,
}

/// Only a console without a login takes a token in a URL: it lasts as long as the process.
async fn show(State(app): State<Arc<App>>, frame: Frame) -> Answer<Response> {
    match frame.parameter("token").filter(|_| !app.settings.has_login()) {
        Some(token) => open(&app, &frame, token, "/"),
        None => Ok(form(&app, &frame, frame.parameter("back").unwrap_or("/"), false)),
    }
}

async fn by_token(
    State(app): State<Arc<App>>,
    frame: Frame,
    fields: Result<Form<Fields>, FormRejection>,
) -> Answer<Response> {
    let Form(fields) = fields.map_err(|error| Problem::bad_request(error.body_text()))?;
    open(&app, &frame, &fields.token, &fields.back)
}

fn open(app: &App, frame: &Frame, token: &str, back: &str) -> Answer<Response> {
    Ok(match app.sessions.open_by_token(token).map_err(Problem::internal)? {
        Some(cookie) => {
            ([(header::SET_COOKIE, cookie)], Redirect::to(local_path(back))).into_response()
        }
        None => form(app, frame, back, true),
    })
}

fn form(app: &App, frame: &Frame, back: &str, has_failed: bool) -> Response {
    let settings = &app.settings;
    let content = json!({
        "back": local_path(back),
        "hasFailed": has_failed,
        "hasOidc": settings.oidc.is_some(),
        "hasTokens": !settings.tokens.is_empty(),
    });
    frame.render(
        "login",
        if has_failed { StatusCode::UNAUTHORIZED } else { StatusCode::OK },
        content,
    )
}

async fn log_out(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    headers: HeaderMap,
    fields: Result<Form<Fields>, FormRejection>,
) -> Answer<Response> {
    visitor.check_csrf(fields.as_ref().ok().map(|fields| fields.csrf.as_bytes()))?;
    Ok(([(header::SET_COOKIE, app.sessions.close(&headers))], Redirect::to("/login"))
        .into_response())
}

/// The browser keeps a random seed, from which state, nonce and verifier follow. The console keeps
/// nothing for a person who is not logged in.
async fn begin(
    State(app): State<Arc<App>>,
    Extension(provider): Extension<Arc<Provider>>,
    frame: Frame,
) -> Answer<Response> {
    let seed = random_text().map_err(Problem::internal)?;
    let url = provider
        .authorization_url(&seed)
        .await
        .map_err(|error| failed(Kind::Unavailable, &error))?;
    let kept =
        format!("{seed}.{}", hex::encode(local_path(frame.parameter("back").unwrap_or("/"))));
    let cookie = app.sessions.set_cookie(&app.sessions.login_cookie(), &kept, LOGIN_TIME);
    Ok(([(header::SET_COOKIE, cookie)], Redirect::to(url.as_str())).into_response())
}

async fn finish(
    State(app): State<Arc<App>>,
    Extension(provider): Extension<Arc<Provider>>,
    headers: HeaderMap,
    frame: Frame,
) -> Answer<Response> {
    let name = app.sessions.login_cookie();
    let kept = cookie(&headers, &name).and_then(|kept| kept.split_once('.'));
    let kept = kept.filter(|(seed, _)| frame.parameter("state") == Some(&oidc::state(seed)));
    let expired = || {
        Problem::new(
            Kind::Forbidden,
            "the login was not begun in this browser, or took too long; log in again",
        )
    };
    let (seed, back) = kept.ok_or_else(expired)?;
    let Some(code) = frame.parameter("code") else {
        let reason =
            frame.parameter("error_description").or(frame.parameter("error")).unwrap_or_default();
        return Err(Problem::new(
            Kind::Forbidden,
            format!("the provider refused the login: {reason}"),
        ));
    };
    let person =
        provider.person(code, seed).await.map_err(|error| failed(Kind::Forbidden, &error))?;
    tracing::info!(person = person.name(), "logged in");
    let session = app.sessions.open(person, None).map_err(Problem::internal)?;
    let cookies = [session, app.sessions.set_cookie(&name, "", Duration::ZERO)]
        .map(|cookie| (header::SET_COOKIE, cookie));
    let back =
        hex::decode(back).ok().and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_default();
    Ok((AppendHeaders(cookies), Redirect::to(local_path(&back))).into_response())
}

fn failed(kind: Kind, error: &oidc::OidcError) -> Problem {
    tracing::warn!(error = report(error), "a login failed");
    Problem::new(kind, error.to_string())
}
