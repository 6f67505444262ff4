//! Errors of requests, as problem documents (RFC 9457).

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use schemars::JsonSchema;
use serde::Serialize;
use weft_base::report;
use weft_client::{Cause, ClientError};
use weft_index::IndexError;

pub(crate) const MEDIA_TYPE: &str = "application/problem+json";

/// The kinds of problems. `docs/reference/console-api.md` lists them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    BadRequest,
    Unauthenticated,
    Forbidden,
    NotFound,
    Method,
    InvalidTransaction,
    TooLarge,
    MediaType,
    Refused,
    KeyReused,
    TooMany,
    Internal,
    Unavailable,
    Incomplete,
    OtherLedger,
    Pending,
}

impl Kind {
    /// Its status, the last part of its type, and its title.
    pub(crate) fn describe(self) -> (u16, &'static str, &'static str) {
        match self {
            Self::BadRequest => (400, "bad-request", "The request is not valid"),
            Self::Unauthenticated => (401, "unauthenticated", "Log in first"),
            Self::Forbidden => (403, "forbidden", "You are not allowed to do this"),
            Self::NotFound => (404, "not-found", "Not found"),
            Self::Method => (405, "method", "The method is not allowed"),
            Self::InvalidTransaction => (409, "invalid-transaction", "The transaction is invalid"),
            Self::TooLarge => (413, "too-large", "The request is too large"),
            Self::MediaType => (415, "media-type", "The body must be JSON"),
            Self::Refused => (422, "refused", "The contract or the peer refused the call"),
            Self::KeyReused => {
                (422, "key-reused", "The idempotency key belongs to another request")
            }
            Self::TooMany => (429, "too-many", "Too many requests"),
            Self::Internal => (500, "internal", "The console failed"),
            Self::Unavailable => (503, "unavailable", "A service does not answer"),
            Self::Incomplete => (503, "incomplete", "The state is incomplete"),
            Self::OtherLedger => (503, "other-ledger", "The index is of another ledger"),
            Self::Pending => (504, "pending", "The transaction is not committed yet"),
        }
    }
}

/// What came of a submit that failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Outcome {
    /// The call was rejected, and changed nothing. Repeating it does not help.
    Refused,
    /// It changed nothing, and never will. It may succeed if it is made again.
    NotDone,
    /// It may be committed, now or later. Repeat it only with the same idempotency key.
    Unknown,
}

/// Why a request failed.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Problem {
    /// The kind of problem, such as `urn:weft:problem:refused`.
    pub r#type: String,
    /// The same in words.
    pub title: &'static str,
    /// The HTTP status.
    pub status: u16,
    /// What went wrong. For a refused call, the contract's own message.
    pub detail: String,
    /// The transaction, if one was made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transaction_id: Option<String>,
    /// The validation code of an invalid transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<Box<str>>,
    /// What came of a submit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<Outcome>,
    /// Whether the endorsers' results differ.
    #[serde(skip)]
    pub is_mismatch: bool,
}

impl Problem {
    pub(crate) fn new(kind: Kind, detail: impl Into<String>) -> Self {
        let (status, name, title) = kind.describe();
        let r#type = format!("urn:weft:problem:{name}");
        let detail = detail.into();
        Self {
            r#type,
            title,
            status,
            detail,
            transaction_id: None,
            code: None,
            outcome: None,
            is_mismatch: false,
        }
    }

    pub(crate) fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(Kind::BadRequest, detail)
    }

    pub(crate) fn not_found(what: &str) -> Self {
        Self::new(Kind::NotFound, format!("there is no such {what}"))
    }

    pub(crate) fn too_large(limit: u32) -> Self {
        Self::new(Kind::TooLarge, format!("a body has at most {limit} bytes"))
    }

    /// A fault of the console. Its cause goes to the log, not to the client.
    pub(crate) fn internal(error: impl std::error::Error) -> Self {
        tracing::error!(error = report(&error), "a request failed");
        Self::new(Kind::Internal, "the console's log has the cause")
    }

    pub(crate) fn of_transaction(self, id: &str) -> Self {
        Self { transaction_id: Some(id.to_owned()), ..self }
    }

    /// The problem of a submit that sent no transaction, unless it has an outcome already.
    pub(crate) fn not_done(self) -> Self {
        // Endorsers also differ while one of them is a block behind.
        let may_pass = matches!(self.status, 401 | 409 | 429) || self.is_mismatch;
        let is_final = self.status().is_client_error() && !may_pass;
        let outcome = if is_final { Outcome::Refused } else { Outcome::NotDone };
        Self { outcome: self.outcome.or(Some(outcome)), ..self }
    }

    /// The problem of a submit whose transaction may be committed. No status calls that a refusal.
    pub(crate) fn unknown(self) -> Self {
        let is_refusal = self.status().is_client_error();
        let problem = match is_refusal {
            true => Self {
                transaction_id: self.transaction_id,
                ..Self::new(Kind::Unavailable, self.detail)
            },
            false => self,
        };
        Self { outcome: Some(Outcome::Unknown), ..problem }
    }

    pub(crate) fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }
}

impl From<IndexError> for Problem {
    fn from(error: IndexError) -> Self {
        match error {
            IndexError::Cursor
            | IndexError::Selector(_)
            | IndexError::TooManyCertificates { .. }
            | IndexError::QueryOption { .. } => Self::bad_request(report(&error)),
            IndexError::Sqlite(_) | IndexError::Postgres(_) => {
                tracing::warn!(error = report(&error), "a query failed");
                let detail = "the database failed, or the query took too long; the console's log has the cause";
                Self::new(Kind::Unavailable, detail)
            }
            other => Self::internal(other),
        }
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Self {
        let cause = error.cause();
        let problem = match (error.refusal(), error.differences()) {
            (Some(words), Some(differences)) => {
                Self::new(Kind::Refused, format!("{words}\n{differences}"))
            }
            (Some(words), None) if cause == Cause::Disclosure => Self::new(Kind::Forbidden, words),
            (Some(words), None) => Self::new(Kind::Refused, words),
            (None, _) => Self::new(Kind::Unavailable, report(&error)),
        };
        Self { is_mismatch: cause == Cause::Mismatch, ..problem }
    }
}

impl IntoResponse for Problem {
    /// The problem is also an extension of the response, so that a page can replace the document.
    fn into_response(self) -> Response {
        let body = serde_json::to_vec(&self).unwrap_or_default();
        let mut response =
            (self.status(), [(header::CONTENT_TYPE, MEDIA_TYPE)], body).into_response();
        let advice = match self.status() {
            StatusCode::UNAUTHORIZED => Some((header::WWW_AUTHENTICATE, "Bearer")),
            StatusCode::TOO_MANY_REQUESTS => Some((header::RETRY_AFTER, "1")),
            _ => None,
        };
        let advice = advice.map(|(name, value)| (name, HeaderValue::from_static(value)));
        response.headers_mut().extend(advice);
        response.extensions_mut().insert(self);
        response
    }
}
