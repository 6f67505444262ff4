//! What every request passes first and every response last.

use std::sync::Arc;
use std::time::Instant;

use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use weft_model::console::Settings;
use weft_rpc::listen::PeerInfo;

use crate::app::App;
use crate::outbound;
use crate::pages::{self, Frame};
use crate::problem::{Kind, Problem};

/// Pages load only the console's own files, and run no inline script or style.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
    connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const HEADERS: [(&str, &str); 6] = [
    ("content-security-policy", POLICY),
    ("x-content-type-options", "nosniff"),
    // With `no-referrer`, a form's Origin would be `null`.
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "no-store"),
];

pub(crate) async fn guard(
    State(app): State<Arc<App>>,
    mut request: Request,
    next: Next,
) -> Response {
    let mut response = match check_source(&app.settings, request.headers()) {
        // No page: another site's script may be reading the answer.
        Err(problem) => problem.into_response(),
        Ok(()) => {
            let admitted = admit(&app, &mut request);
            let frame =
                (!request.uri().path().starts_with("/api/")).then(|| Frame::of(&app, &request));
            let response = match admitted {
                Ok(()) => next.run(request).await,
                Err(problem) => problem.into_response(),
            };
            match frame.zip(response.extensions().get::<Problem>()) {
                Some((frame, problem)) => pages::problem(&frame, problem),
                None => response,
            }
        }
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .entry(HeaderName::from_static(name))
            .or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Refuses a name that another site has pointed at this address, and requests of another site's pages.
fn check_source(settings: &Settings, headers: &HeaderMap) -> Result<(), Problem> {
    let url = settings.url.as_deref().and_then(outbound::parse);
    let authority =
        headers.get(header::HOST).and_then(|host| Authority::try_from(host.as_bytes()).ok());
    let is_ours = |authority: &Authority| {
        let mut names = settings
            .hosts
            .iter()
            .map(String::as_str)
            .chain(url.as_ref().and_then(|url| url.host_str()));
        outbound::is_loopback(authority.host())
            || names.any(|name| name.eq_ignore_ascii_case(authority.host()))
    };
    let Some(authority) = authority.filter(is_ours) else {
        return Err(Problem::new(
            Kind::Forbidden,
            "the Host is not the console's; its settings name the hosts",
        ));
    };
    let Some(origin) = headers.get(header::ORIGIN) else { return Ok(()) };
    let origin = origin.to_str().unwrap_or_default();
    let is_same = origin.split_once("://").is_some_and(|(_, rest)| authority == rest);
    if is_same || url.is_some_and(|url| url.origin().ascii_serialization() == origin) {
        return Ok(());
    }
    Err(Problem::new(Kind::Forbidden, "the request comes from a page of another origin"))
}

/// Finds out who is asking, and applies the limits.
fn admit(app: &App, request: &mut Request) -> Result<(), Problem> {
    let visitor = app.sessions.visitor(request.headers());
    let address = request.extensions().get::<PeerInfo>().map(|client| client.remote.ip());
    let caller = visitor
        .as_ref()
        .map_or_else(|| format!("{address:?}"), |visitor| format!(" {}", visitor.person.name()));
    if let Some(visitor) = visitor {
        request.extensions_mut().insert(visitor);
    }
    let limits = app.settings.limits;
    if !app.rate.lock().admits(caller, Instant::now()) {
        return Err(Problem::new(
            Kind::TooMany,
            format!("the limit is {} requests a second", limits.requests_per_second),
        ));
    }
    let length = request
        .headers()
        .get(header::CONTENT_LENGTH)
        .and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    if length > Some(limits.body_bytes.into()) {
        return Err(Problem::too_large(limits.body_bytes));
    }
    Ok(())
}
