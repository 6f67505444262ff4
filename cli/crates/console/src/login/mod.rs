//! Logging in and out: by a token, or at an OpenID Connect provider.

pub(crate) mod claims;
mod oidc;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::rejection::FormRejection;
use axum::extract::{Form, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{AppendHeaders, IntoResponse as _, Redirect, Response};
use axum::routing::get;
use axum::{Extension, Router};
use serde::Deserialize;
use serde_json::json;
use weft_base::report;

pub(crate) use self::oidc::Provider;
use self::oidc::{GroupsScope, OidcError};
use crate::app::App;
use crate::operations::parameters::Answer;
use crate::pages::{Frame, local_path};
use crate::problem::{Kind, Problem};
use crate::sessions::{Visitor, cookie, random_text};

/// The time that a person has at the provider.
const LOGIN_TIME: Duration = Duration::from_secs(600);
/// Ends the login's cookie once the provider has refused a scope.
const WITHOUT_GROUPS: &str = ".plain";

pub(crate) fn router(provider: Option<Provider>) -> Router<Arc<App>> {
    let router = Router::new()
        .route("/login", get(show).post(by_token))
        .route("/logout", get(async || Redirect::to("/")).post(log_out));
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

/// Only a console without a login takes a token in a URL: it lasts as long as the process. That link names
/// no page, so the browser keeps the one that was asked for.
async fn show(State(app): State<Arc<App>>, headers: HeaderMap, frame: Frame) -> Answer<Response> {
    let back = frame.parameter("back").unwrap_or("/");
    if app.settings.has_login() {
        return Ok(form(&app, &frame, back, false));
    }
    let name = app.sessions.login_cookie();
    let (kept, response) = match frame.parameter("token") {
        Some(token) => {
            let asked = cookie(&headers, &name)
                .and_then(|it| String::from_utf8(hex::decode(it).ok()?).ok());
            ("", open(&app, &frame, token, asked.as_deref().unwrap_or(back)).await?)
        }
        None => (back, form(&app, &frame, back, false)),
    };
    let kept = app.sessions.set_cookie(&name, &hex::encode(kept), LOGIN_TIME);
    Ok((AppendHeaders([(header::SET_COOKIE, kept)]), response).into_response())
}

async fn by_token(
    State(app): State<Arc<App>>,
    frame: Frame,
    fields: Result<Form<Fields>, FormRejection>,
) -> Answer<Response> {
    let Form(fields) = fields.map_err(|error| Problem::bad_request(error.body_text()))?;
    open(&app, &frame, &fields.token, &fields.back).await
}

async fn open(app: &App, frame: &Frame, token: &str, back: &str) -> Answer<Response> {
    Ok(match app.sessions.open_by_token(&app.index, token).await? {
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
    let cookie = app.sessions.close(&app.index, &headers).await?;
    Ok(([(header::SET_COOKIE, cookie)], Redirect::to("/login")).into_response())
}

async fn begin(
    State(app): State<Arc<App>>,
    Extension(provider): Extension<Arc<Provider>>,
    frame: Frame,
) -> Answer<Response> {
    let back = frame.parameter("back").unwrap_or("/");
    send_to_provider(&app, &provider, back, GroupsScope::IfListed).await
}

/// The browser keeps a random seed, from which state, nonce and verifier follow. The console keeps
/// nothing for a person who is not logged in, so any replica can finish the login.
async fn send_to_provider(
    app: &App,
    provider: &Provider,
    back: &str,
    groups: GroupsScope,
) -> Answer<Response> {
    let seed = random_text().map_err(Problem::internal)?;
    let url = provider
        .authorization_url(&seed, groups)
        .await
        .map_err(|error| failed(Kind::Unavailable, &error))?;
    let mark = if groups == GroupsScope::Never { WITHOUT_GROUPS } else { "" };
    let kept = format!("{seed}.{}{mark}", hex::encode(local_path(back)));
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
    let is_second_try = back.ends_with(WITHOUT_GROUPS);
    let back = hex::decode(back.trim_end_matches(WITHOUT_GROUPS)).unwrap_or_default();
    let back = String::from_utf8(back).unwrap_or_default();
    if frame.parameter("error") == Some("invalid_scope") && !is_second_try {
        return send_to_provider(&app, &provider, &back, GroupsScope::Never).await;
    }
    let Some(code) = frame.parameter("code") else {
        let reason =
            frame.parameter("error_description").or(frame.parameter("error")).unwrap_or_default();
        return Err(Problem::new(
            Kind::Forbidden,
            format!("the provider refused the login: {reason}"),
        ));
    };
    let found = provider.person(code, seed).await.map_err(|error| {
        failed(if error.is_outage() { Kind::Unavailable } else { Kind::Forbidden }, &error)
    })?;
    let person = found.person.name();
    if !app.settings.roles.iter().any(|role| found.person.has(role)) {
        let reason = found.explain();
        tracing::warn!(person, reason, "a person has no role");
        let mut problem = Problem::new(Kind::Forbidden, reason);
        problem.title = "You have no role";
        return Err(problem);
    }
    for doubt in &found.doubts {
        tracing::warn!(person, doubt, "a person may lack roles");
    }
    let session = app.sessions.open(&app.index, found.person, None).await?;
    tracing::info!(person, "logged in");
    let cookies = [session, app.sessions.set_cookie(&name, "", Duration::ZERO)]
        .map(|cookie| (header::SET_COOKIE, cookie));
    Ok((AppendHeaders(cookies), Redirect::to(local_path(&back))).into_response())
}

fn failed(kind: Kind, error: &OidcError) -> Problem {
    tracing::warn!(error = report(error), "a login failed");
    Problem::new(kind, error.to_string())
}
