//! Runs a selector over the indexed state, with the peer's own query engine. It needs nothing of the
//! peer, so it also works where that has no rich queries.
//!
//! It reads the keys in their order, and a bounded number of them for one page. A page may so be
//! short, or empty, and still have a next one.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::Bytes;
use serde_json::Value;
use weft_query::{Dialect, Limits, Query, QueryError, Search, Source, SourceError, Span};

use super::page::{Page, Paging, text_cursor};
use super::reader::{Reader, Shown};
use super::space::{KeyFilter, Space};
use super::state::Entry;
use crate::data::{Data, Key, Position, Time};
use crate::error::IndexError;
use crate::sql::{RESULT_BYTES, Row};

/// The most keys that one page examines.
const EXAMINED_KEYS: usize = 20_000;
const FETCHED_KEYS: usize = 1_000;
/// The most time for one page, against selectors with costly patterns.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// What a row has beside its key and value.
struct Found {
    stored_key: String,
    key: Key,
    at: Position,
    time: Time,
}

/// Fetched rows that the search has not read yet.
struct Fetched(RefCell<VecDeque<weft_query::Row<Found>>>);

impl Reader<'_> {
    /// The keys whose values match a selector such as `{"owner": "ada"}`.
    pub fn select(
        &mut self,
        space: &Space,
        filter: &KeyFilter,
        selector: &str,
        paging: &Paging,
    ) -> Result<Page<Entry>, IndexError> {
        let text = whole_query(selector)?;
        let parse = || Query::parse(&text, &Limits::default()).map_err(IndexError::Selector);
        parse()?;
        let mut items = Vec::new();
        if !space.is_shown(&self.shown) {
            return Ok(Page { items, next: None });
        }
        let deadline = Instant::now() + TIME_LIMIT;
        let mut after = paging.text()?;
        let mut page_bytes = 0;
        let shown = self.shown.clone();
        for _ in 0..EXAMINED_KEYS / FETCHED_KEYS {
            let part = (after.take(), FETCHED_KEYS);
            let fetched = self.entries((space, filter), part, |row| read(&shown, row))?;
            let is_full = fetched.items.len() == FETCHED_KEYS;
            let rows = VecDeque::from(fetched.items);
            after = fetched.next;
            let matches = search(parse()?, rows, paging.limit - items.len(), deadline);
            for row in matches.map_err(IndexError::Selector)? {
                let Found { stored_key, key, at, time } = row.version;
                items.push(Entry { key, at, time, value: Data::of(&row.value) });
                page_bytes += row.key.len() + row.value.len();
                if items.len() == paging.limit || page_bytes >= RESULT_BYTES {
                    return Ok(Page { items, next: Some(text_cursor([&stored_key])) });
                }
            }
            if after.is_none() || !is_full {
                break;
            }
        }
        Ok(Page { items, next: after.map(|key| text_cursor([&key])) })
    }
}

/// A bare selector as a query. A whole query stays as it is, and the engine reports broken JSON.
fn whole_query(selector: &str) -> Result<String, IndexError> {
    let Ok(Value::Object(members)) = serde_json::from_str(selector) else {
        return Ok(selector.to_owned());
    };
    if !members.get("selector").is_some_and(Value::is_object) {
        return Ok(format!(r#"{{"selector":{selector}}}"#));
    }
    match ["sort", "skip", "bookmark"].into_iter().find(|option| members.contains_key(*option)) {
        Some(option) => Err(IndexError::QueryOption { option }),
        None => Ok(selector.to_owned()),
    }
}

fn read(shown: &Shown, row: &mut Row) -> (weft_query::Row<Found>, String) {
    let stored_key = row.text();
    let version = Found {
        stored_key: stored_key.clone(),
        key: shown.key(row),
        at: row.position(),
        time: row.time(),
    };
    let key = version.key.private_key.as_ref().unwrap_or(&version.key.key).clone();
    (weft_query::Row { key, value: Bytes::from(row.value_bytes()), version }, stored_key)
}

fn search(
    query: Query,
    rows: VecDeque<weft_query::Row<Found>>,
    limit: usize,
    deadline: Instant,
) -> Result<Vec<weft_query::Row<Found>>, QueryError> {
    let page = weft_query::Page { size: limit, bookmark: String::new() };
    let mut search = Search::new(query, &page, &[], Dialect::Weft)?;
    let source = Fetched(RefCell::new(rows));
    let is_late = || Instant::now() > deadline;
    std::iter::from_fn(|| search.next(&source, &is_late).transpose()).collect()
}

impl Source for Fetched {
    type Version = Found;

    /// The span only saves work: the selector itself tests the key.
    fn rows(&self, _: &Span, limit: usize) -> Result<Vec<weft_query::Row<Found>>, SourceError> {
        let mut rows = self.0.borrow_mut();
        let count = limit.min(rows.len());
        Ok(rows.drain(..count).collect())
    }

    fn rows_of(&self, _: &[&str]) -> Result<Vec<weft_query::Row<Found>>, SourceError> {
        Err("the index has no index of values".into())
    }

    fn entries(&self, _: usize, _: &Span, _: usize) -> Result<Vec<Bytes>, SourceError> {
        Err("the index has no index of values".into())
    }
}
