//! What every page has around its content: the person, the channels, the language and the theme.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse as _, Response};
use serde::Serialize;
use serde_json::Value;
use weft_api::ConsolePermission;

use super::display::Extent;
use super::{language, templates};
use crate::app::App;
use crate::scope::query_of;
use crate::sessions::{Visitor, cookie};

pub(super) const LANGUAGE_COOKIE: &str = "weft-language";
pub(super) const THEME_COOKIE: &str = "weft-theme";
/// The parameter that shows a page without shortening any text.
pub(super) const WHOLE: &str = "whole";
/// The parameter with the cursors of earlier pages, separated by `~`. A cursor leads only forwards.
pub(super) const TRAIL: &str = "trail";

/// It has nothing of the network unless the person may read a channel.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Frame {
    language: &'static str,
    theme: &'static str,
    path: String,
    /// The path with its query.
    here: String,
    /// Without [`WHOLE`] and [`TRAIL`], which only pages have.
    query: BTreeMap<String, String>,
    /// Whether no text is shortened.
    is_whole: bool,
    /// The cursors of the pages that led to this one, the last one last.
    trail: Vec<String>,
    /// The path and the query of the page that the request came from.
    #[serde(skip)]
    referrer: Option<String>,
    is_posted: bool,
    person: Option<String>,
    has_login: bool,
    csrf: Option<String>,
    network: Option<String>,
    channels: Vec<String>,
    /// The channel of the path, or else the first one.
    channel: Option<String>,
    may: Vec<ConsolePermission>,
}

impl FromRequestParts<Arc<App>> for Frame {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        app: &Arc<App>,
    ) -> Result<Self, Self::Rejection> {
        Ok(Self::new(app, &parts.method, &parts.uri, &parts.headers, parts.extensions.get()))
    }
}

impl Frame {
    pub(crate) fn of(app: &App, request: &Request) -> Self {
        Self::new(
            app,
            request.method(),
            request.uri(),
            request.headers(),
            request.extensions().get(),
        )
    }

    fn new(
        app: &App,
        method: &Method,
        uri: &Uri,
        headers: &HeaderMap,
        visitor: Option<&Visitor>,
    ) -> Self {
        let person = visitor.map(|visitor| &visitor.person);
        let channels = person.into_iter().flat_map(|person| app.channels_of(person));
        let channels: Vec<String> = channels.map(|channel| channel.id.to_string()).collect();
        let named = uri.path().strip_prefix("/channels/").and_then(|rest| rest.split('/').next());
        let channel =
            channels.iter().find(|id| Some(id.as_str()) == named).or(channels.first()).cloned();
        let grant = person
            .zip(channel.as_ref())
            .and_then(|(person, id)| person.grant(&app.settings.roles, id));
        let accepted = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
        let theme = ["light", "dark"]
            .into_iter()
            .find(|theme| cookie(headers, THEME_COOKIE) == Some(theme));
        let mut query = BTreeMap::from_iter(query_of(uri.query()));
        query.retain(|_, value| !value.is_empty());
        let referrer =
            headers.get(header::REFERER).and_then(|it| Uri::try_from(it.as_bytes()).ok());
        Self {
            language: language::choose(
                cookie(headers, LANGUAGE_COOKIE).or(accepted).unwrap_or_default(),
            ),
            theme: theme.unwrap_or("auto"),
            path: uri.path().to_owned(),
            here: uri.path_and_query().map(ToString::to_string).unwrap_or_default(),
            is_whole: query.remove(WHOLE).is_some(),
            trail: query
                .remove(TRAIL)
                .iter()
                .flat_map(|it| it.split('~'))
                .map(str::to_owned)
                .collect(),
            query,
            referrer: referrer.and_then(|uri| Some(uri.path_and_query()?.to_string())),
            is_posted: method == Method::POST,
            person: person.map(|person| person.name()),
            has_login: app.settings.has_login(),
            csrf: visitor.and_then(|visitor| visitor.csrf.clone()),
            network: channel.as_ref().map(|_| app.network().profile().name.clone()),
            may: grant.unwrap_or_default().permissions.into_keys().collect(),
            channels,
            channel,
        }
    }

    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.query.get(name).map(String::as_str)
    }

    pub(super) fn path(&self) -> &str {
        &self.path
    }

    pub(super) fn here(&self) -> &str {
        &self.here
    }

    /// Where a login leads. After a download the browser would stay on the login's page.
    pub(super) fn after_login(&self) -> &str {
        let is_download = self.path.ends_with(".csv") || self.path.ends_with("/proof");
        match self.is_posted || is_download {
            true => {
                self.referrer.as_deref().filter(|it| it.starts_with("/channels/")).unwrap_or("/")
            }
            false => &self.here,
        }
    }

    pub(super) fn extent(&self) -> Extent {
        if self.is_whole { Extent::Whole } else { Extent::Brief }
    }

    pub(super) fn is_posted(&self) -> bool {
        self.is_posted
    }

    pub(crate) fn render(
        &self,
        template: &str,
        status: StatusCode,
        mut content: Value,
    ) -> Response {
        content["frame"] = serde_json::to_value(self).unwrap_or_default();
        match templates::render(template, self.language, &content) {
            Ok(html) => (status, Html(html)).into_response(),
            Err(error) => {
                tracing::error!(
                    template,
                    error = weft_base::report(&error),
                    "failed to render a page"
                );
                (
                    StatusCode::INTERNAL_SERVER_ERROR,
                    "failed to render the page; the console's log has the cause",
                )
                    .into_response()
            }
        }
    }
}

/// The target of a redirect, if it is a path of the console itself, and else its start.
pub(crate) fn local_path(target: &str) -> &str {
    let is_plain = target.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    if is_plain && target.starts_with('/') && !target.starts_with("//") { target } else { "/" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_stays_on_the_console() {
        assert_eq!(local_path("/channels/a?b=%2F"), "/channels/a?b=%2F");
        for target in
            ["", "https://a.example", "//a.example", "/\\a.example", "/\t/a.example", "/a\r\nb: c"]
        {
            assert_eq!(local_path(target), "/", "{target:?}");
        }
    }
}
