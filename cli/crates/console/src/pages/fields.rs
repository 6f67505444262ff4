//! The fields of a form that a page has posted.

use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;

use crate::operations::parameters::Answer;
use crate::problem::Problem;
use crate::scope::Scope;

pub(super) type Body = Result<Bytes, BytesRejection>;

/// In their order.
pub(super) struct Fields(Vec<(String, String)>);

impl Fields {
    /// Refuses a form without the session's CSRF token.
    pub(super) fn read(scope: &Scope, body: Body) -> Answer<Self> {
        let body = body.map_err(|error| Problem::bad_request(error.body_text()))?;
        let fields = Self(form_urlencoded::parse(&body).into_owned().collect());
        scope.visitor.check_csrf(Some(fields.one("csrf").as_bytes()))?;
        Ok(fields)
    }

    pub(super) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(found, _)| found == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn one<'a>(&'a self, name: &'a str) -> &'a str {
        self.all(name).next().unwrap_or_default()
    }

    /// A field that is not left empty.
    pub(super) fn filled(&self, name: &str) -> Option<String> {
        Some(self.one(name).trim().to_owned()).filter(|value| !value.is_empty())
    }
}
