//! Parameters that several operations share.

use schemars::JsonSchema;
use serde::Deserialize;
use weft_index::read::{Paging, Period};

use super::pasted::{self, Moment};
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

/// The period between the parameters `from` and `until`.
pub(crate) fn period(from: Option<String>, until: Option<String>) -> Answer<Period> {
    let from = from.map(|text| moment("from", &text)).transpose()?;
    let until = until.map(|text| moment("until", &text)).transpose()?;
    // From a day until the same day would be no time at all.
    let end = until.map(|it| if it.is_day() && until == from { it.end } else { it.start });
    let period = Period { from: from.map(|it| it.start), until: end };
    match period.from.zip(period.until) {
        Some((from, until)) if until < from => Err(Problem::bad_request("until is before from")),
        _ => Ok(period),
    }
}

/// The time in a parameter.
pub(crate) fn moment(name: &str, text: &str) -> Answer<Moment> {
    pasted::moment(text).ok_or_else(|| {
        Problem::bad_request(format!(
            "parameter {name}: write a date such as 2026-03-01, or a time such as 2026-03-01T08:00:00Z"
        ))
    })
}
