//! Parameters that several operations share.

use schemars::JsonSchema;
use serde::Deserialize;
use weft_index::Time;
use weft_index::read::{Page, Paging, Period};

use crate::problem::Problem;

pub(crate) const MAX_LIMIT: u16 = 1000;
const DEFAULT_LIMIT: u16 = 50;

/// An operation's answer.
pub(crate) type Answer<T> = Result<T, Problem>;

/// No parameters.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Nothing {}

/// Most items of a page; 50 when absent. A page with large values has fewer.
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(try_from = "u16")]
#[schemars(inline, extend("minimum" = 1, "maximum" = MAX_LIMIT))]
pub(crate) struct Limit(u16);

impl TryFrom<u16> for Limit {
    type Error = String;

    fn try_from(limit: u16) -> Result<Self, String> {
        (1..=MAX_LIMIT)
            .contains(&limit)
            .then_some(Self(limit))
            .ok_or(format!("it must be from 1 to {MAX_LIMIT}"))
    }
}

/// A list without filters.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct List {
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

pub(crate) fn paging(limit: Option<Limit>, cursor: Option<String>) -> Paging {
    Paging { limit: limit.map_or(DEFAULT_LIMIT, |limit| limit.0).into(), cursor }
}

/// A short list as its only page.
pub(crate) fn whole<T>(items: Vec<T>) -> Page<T> {
    Page { items, next: None }
}

/// The period between the parameters `from` and `until`.
pub(crate) fn period(from: Option<String>, until: Option<String>) -> Answer<Period> {
    let period = Period { from: time("from", from)?, until: time("until", until)? };
    match period.from.zip(period.until) {
        Some((from, until)) if until < from => Err(Problem::bad_request("until is before from")),
        _ => Ok(period),
    }
}

/// RFC 3339, or what a browser's fields for dates and times send.
fn time(name: &str, text: Option<String>) -> Answer<Option<Time>> {
    let Some(text) = text else { return Ok(None) };
    // The `+` of an offset is a space in a query that nobody has encoded.
    let text = if text.contains('T') { text.replace(' ', "+") } else { text };
    let parsed = ["", "Z", ":00Z", "T00:00:00Z"]
        .iter()
        .find_map(|rest| Time::parse(&format!("{text}{rest}")));
    let fault = || {
        Problem::bad_request(format!("parameter {name}: write a time such as 2026-03-01T08:00:00Z"))
    };
    parsed.map(Some).ok_or_else(fault)
}
