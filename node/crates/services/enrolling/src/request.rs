//! A request as it arrives, and the values in it.

use std::time::Duration;

use serde::de::DeserializeOwned;
use weft_base::go_json;
use weft_crypto::Timestamp;

use crate::error::Refusal;

/// An HTTP request. It has no `Debug`: it holds secrets.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    /// Such as `POST`.
    pub method: &'a str,
    /// Path and query as they were sent: a token signs them.
    pub target: &'a str,
    /// The header `Authorization`; empty without one.
    pub authorization: &'a str,
    /// JSON, or empty.
    pub body: &'a [u8],
}

impl Request<'_> {
    /// The body's fields, as Go reads them.
    pub(crate) fn fields<T: DeserializeOwned>(&self) -> Result<T, Refusal> {
        let body = self.body.trim_ascii();
        go_json::from_slice(if body.is_empty() { b"{}" } else { body }).map_err(malformed)
    }

    /// A parameter of the query; empty if it is absent.
    pub(crate) fn parameter(&self, name: &str) -> String {
        let (_, query) = self.target.split_once('?').unwrap_or_default();
        let found = form_urlencoded::parse(query.as_bytes()).find(|(one, _)| one == name);
        found.map(|(_, value)| value.into_owned()).unwrap_or_default()
    }

    pub(crate) fn flag(&self, name: &str) -> Result<bool, Refusal> {
        boolean(&self.parameter(name))
            .ok_or_else(|| Refusal::Malformed(format!("{name} must be true or false")))
    }
}

/// The reader's own text may quote a secret.
fn malformed(error: serde_json::Error) -> Refusal {
    Refusal::Malformed(match error.to_string().rsplit_once(", expected ") {
        Some((_, expected)) => format!("a value is not {expected}"),
        None => error.to_string(),
    })
}

/// Go's `strconv.ParseBool`; empty is false.
pub(crate) fn boolean(text: &str) -> Option<bool> {
    match text {
        "1" | "t" | "T" | "true" | "True" | "TRUE" => Some(true),
        "" | "0" | "f" | "F" | "false" | "False" | "FALSE" => Some(false),
        _ => None,
    }
}

/// A name that can stand in a certificate's subject.
pub(crate) fn check_name(what: &str, name: &str) -> Result<(), Refusal> {
    if (1..=64).contains(&name.chars().count()) && !name.contains(char::is_control) {
        return Ok(());
    }
    Err(Refusal::Malformed(format!("{what} must have 1 to 64 printable characters")))
}

/// A serial number or key identifier in the API's one form: lower case, without leading zeros.
pub(crate) fn number(hexadecimal: &str) -> String {
    hexadecimal.replace(':', "").trim_start_matches('0').to_ascii_lowercase()
}

/// A span of time, both ends included; either may be open.
#[derive(Clone, Copy, Default)]
pub(crate) struct Span {
    pub start: Option<Timestamp>,
    pub end: Option<Timestamp>,
}

impl Span {
    /// Each end is RFC 3339, a date, a distance from now such as `-30d` or `+15m`, or empty.
    pub(crate) fn parse(start: &str, end: &str, now: Timestamp) -> Result<Self, Refusal> {
        match (time(start, now)?, time(end, now)?) {
            (Some(start), Some(end)) if end < start => {
                Err(Refusal::Malformed(format!("{start} is after {end}")))
            }
            (start, end) => Ok(Self { start, end }),
        }
    }

    /// What never happened is within the span that has no ends, and no other.
    pub(crate) fn contains(self, seconds: Option<i64>) -> bool {
        self.start.is_none_or(|start| seconds.is_some_and(|at| start.seconds() <= at))
            && self.end.is_none_or(|end| seconds.is_some_and(|at| at <= end.seconds()))
    }
}

fn time(text: &str, now: Timestamp) -> Result<Option<Timestamp>, Refusal> {
    // Go writes a time that is not set as the year 1.
    if text.is_empty() || text.starts_with("0001-01-01") {
        return Ok(None);
    }
    let distance = |text: &str| match text.strip_suffix('d') {
        Some(days) => Duration::from_secs(24 * 3600).checked_mul(days.parse().ok()?),
        None => weft_base::duration::parse(text).ok(),
    };
    let read = match text.split_at_checked(1) {
        Some(("-", rest)) => distance(rest).map(|by| now.saturating_sub(by)),
        // A plus that a client did not escape is read as a space.
        Some(("+" | " ", rest)) => distance(rest).map(|by| now.saturating_add(by)),
        _ if text.contains('T') => Timestamp::from_rfc3339(text),
        _ => Timestamp::from_rfc3339(&format!("{text}T00:00:00Z")),
    };
    read.map(Some).ok_or_else(|| Refusal::Malformed(format!("'{text}' is not a time")))
}
