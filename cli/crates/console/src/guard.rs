//! What every request passes first and every response last.

use std::sync::Arc;
use std::time::Instant;

use axum::extract::{Request, State};
use axum::http::{HeaderName, HeaderValue, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use weft_rpc::listen::PeerInfo;

use crate::app::App;
use crate::origins::{self, Source};
use crate::pages::{self, Frame};
use crate::problem::{Kind, Problem};
use crate::upload::Upload;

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
    let upload = Upload::of(&mut request);
    let is_api = request.uri().path().starts_with("/api/");
    let mut response = match origins::source(&app.settings, request.headers(), is_api) {
        // No page: another site's script may be reading the answer.
        Err(problem) => problem.into_response(),
        Ok(Source::Own) => answer(&app, request, next, is_api).await,
        Ok(Source::Listed(origin)) => {
            // Such a page acts with a token of its own, never with the person's session.
            request.headers_mut().remove(header::COOKIE);
            let mut response = match origins::preflight(request.method(), request.headers()) {
                Some(allowed) => allowed,
                None => answer(&app, request, next, is_api).await,
            };
            origins::expose(&mut response, origin);
            response
        }
    };
    if is_api {
        response.headers_mut().append(header::VARY, HeaderValue::from_static("origin"));
    }
    if let Some(upload) = upload {
        upload.discard_rest();
    }
    app.metrics.count_request(response.status());
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .entry(HeaderName::from_static(name))
            .or_insert(HeaderValue::from_static(value));
    }
    response
}

async fn answer(app: &App, mut request: Request, next: Next, is_api: bool) -> Response {
    // The limits come first, so that an unknown cookie costs a query only at its address's rate.
    let mut admitted = check_limits(app, &request);
    if admitted.is_ok() {
        admitted = app.sessions.refresh(&app.index, request.headers()).await;
    }
    if let Some(visitor) = app.sessions.visitor(request.headers()) {
        request.extensions_mut().insert(visitor);
    }
    // A scraper would follow a redirect, and take the login page for metrics.
    let is_page = !is_api && request.uri().path() != "/metrics";
    let frame = is_page.then(|| Frame::of(app, &request));
    let response = match admitted {
        Ok(()) => next.run(request).await,
        Err(problem) => problem.into_response(),
    };
    match frame.zip(response.extensions().get::<Problem>()) {
        Some((frame, problem)) => pages::problem(&frame, problem),
        None => response,
    }
}

fn check_limits(app: &App, request: &Request) -> Result<(), Problem> {
    let visitor = app.sessions.visitor(request.headers());
    let address = request.extensions().get::<PeerInfo>().map(|client| client.remote.ip());
    let caller = visitor
        .map_or_else(|| format!("{address:?}"), |visitor| format!(" {}", visitor.person.name()));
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
