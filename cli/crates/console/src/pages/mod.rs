//! The web pages: templates that the server renders, one style sheet and one small script, all in
//! `web/`. A page shows the answers of operations. It works without the script, which only keeps it
//! current, and lets a field take the lines that are pasted into it.

mod answers;
mod columns;
mod display;
mod draft;
mod export;
mod fields;
mod form;
mod frame;
pub(crate) mod fuzzing;
mod language;
mod outline;
mod people;
mod plot;
mod proposals;
mod state;
mod templates;
mod transactions;
mod views;
mod webhooks;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{MethodRouter, get};
use serde_json::{Value, json};

use self::display::Extent;
pub(crate) use self::frame::{Frame, local_path};
use self::frame::{LANGUAGE_COOKIE, THEME_COOKIE};
use crate::app::App;
use crate::operations::parameters::Answer;
use crate::problem::Problem;
use crate::scope::Scope;
use crate::sessions::{COOKIE_LIFETIME, Visitor};

pub(crate) fn router() -> Router<Arc<App>> {
    let of_channel = [
        ("", page("overview", views::overview)),
        ("/blocks", page("blocks", views::blocks)),
        ("/blocks/{block}", page("block", views::block)),
        ("/transactions", page("transactions", transactions::all)),
        ("/transactions/{transaction}", page("transaction", transactions::one)),
        ("/transactions/{transaction}/proof", get(transactions::proof)),
        ("/events", page("events", views::events)),
        ("/webhooks", page("webhooks", webhooks::show).post(webhooks::send)),
        ("/state", page("state", state::keys)),
        ("/deletions", page("deletions", state::deletions)),
        ("/key", page("key", state::key)),
        ("/contracts", page("contracts", views::contracts)),
        ("/contracts/{chaincode}", get(form::open).post(form::send)),
        ("/config", page("config", views::config)),
        ("/certificates", page("certificates", views::certificates)),
        ("/identities", page("identities", people::all)),
        ("/identities/{identity}", page("person", people::one)),
        ("/person", page("person", people::one)),
        ("/audit", page("audit", views::audit)),
        ("/search", page("search", views::search)),
    ];
    let router = Router::new().route("/", get(home)).route("/preferences", get(prefer));
    let routes = of_channel.map(|(path, handler)| (path.to_owned(), handler));
    let routes = routes.into_iter().chain(export::routes());
    routes.fold(router, |router, (path, handler)| {
        router.route(&format!("/channels/{{channel}}{path}"), handler)
    })
}

/// The files that pages load. Their URLs change with their content, so browsers may keep them.
pub(crate) fn assets() -> Router<Arc<App>> {
    templates::ASSETS.into_iter().fold(Router::new(), |router, (name, media_type, content)| {
        let headers = [
            (header::CONTENT_TYPE, media_type),
            (header::CACHE_CONTROL, "max-age=31536000, immutable"),
        ];
        router.route(&format!("/assets/{name}"), get(move || async move { (headers, content) }))
    })
}

/// The page of a request that failed.
pub(crate) fn problem(frame: &Frame, problem: &Problem) -> Response {
    // After a redirect, the browser would no longer have what was typed into a form.
    let has_input = frame.is_posted() && frame.here().starts_with("/channels/");
    if problem.status() == StatusCode::UNAUTHORIZED && !has_input {
        let back = serde_urlencoded::to_string([("back", frame.after_login())]).unwrap_or_default();
        return Redirect::to(&format!("/login?{back}")).into_response();
    }
    frame.render("problem", problem.status(), json!({"problem": problem, "hasInput": has_input}))
}

fn page<F>(template: &'static str, view: fn(Scope, Extent) -> F) -> MethodRouter<Arc<App>>
where
    F: Future<Output = Answer<Value>> + Send + 'static,
{
    get(move |frame: Frame, scope: Scope| async move {
        answers::show(&frame, scope, template, view).await
    })
}

async fn home(State(app): State<Arc<App>>, visitor: Visitor, frame: Frame) -> Response {
    if let Some(first) = app.channels_of(&visitor.person).first() {
        return Redirect::to(&format!("/channels/{}", first.id)).into_response();
    }
    let has_role = app.settings.roles.iter().any(|role| visitor.person.has(role));
    let failure = app.failure.lock().clone().filter(|_| has_role);
    let status = if has_role { StatusCode::OK } else { StatusCode::FORBIDDEN };
    frame.render("home", status, json!({"hasRole": has_role, "failure": failure}))
}

/// Keeps the choice of a language or a theme.
async fn prefer(State(app): State<Arc<App>>, frame: Frame) -> Response {
    let back = Redirect::to(local_path(frame.parameter("back").unwrap_or("/")));
    let (name, value) = match (frame.parameter("language"), frame.parameter("theme")) {
        (Some(language @ ("en" | "zh")), _) => (LANGUAGE_COOKIE, language),
        (_, Some(theme @ ("light" | "dark" | "auto"))) => (THEME_COOKIE, theme),
        _ => return back.into_response(),
    };
    ([(header::SET_COOKIE, app.sessions.set_cookie(name, value, COOKIE_LIFETIME))], back)
        .into_response()
}
