//! Queries over values in memory, for tests of contracts.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::error::{QueryError, SourceError};
use crate::index::{IndexDefinition, entries_of};
use crate::limits::{Dialect, Limits};
use crate::plan::Span;
use crate::query::Query;
use crate::search::{Page, Row, Search, Source};

/// The results of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// The keys and values, in the order in which a peer returns them.
    pub rows: Vec<(String, Bytes)>,
    /// The bookmark of the next page.
    pub bookmark: String,
}

/// Answers a query as a peer with these values and indexes does, with the default limits.
///
/// # Errors
/// Fails where a peer refuses the query.
pub fn find(
    values: &BTreeMap<String, Bytes>,
    indexes: &[IndexDefinition],
    query: &str,
    page: &Page,
) -> Result<Found, QueryError> {
    let indexes: Vec<&IndexDefinition> = indexes.iter().collect();
    let query = Query::parse(query, &Limits::default())?;
    let mut search = Search::new(query, page, &indexes, Dialect::Weft)?;
    let source = Memory { values, indexes: &indexes };
    let mut rows = Vec::new();
    while let Some(row) = search.next(&source, &|| false)? {
        rows.push((row.key, row.value));
    }
    Ok(Found { rows, bookmark: search.bookmark() })
}

struct Memory<'a> {
    values: &'a BTreeMap<String, Bytes>,
    indexes: &'a [&'a IndexDefinition],
}

impl Source for Memory<'_> {
    type Version = ();

    fn rows(&self, span: &Span, limit: usize) -> Result<Vec<Row<()>>, SourceError> {
        self.rows_of(&first_in(self.values.keys().map(String::as_str), span, limit))
    }

    fn rows_of(&self, keys: &[&str]) -> Result<Vec<Row<()>>, SourceError> {
        let found = keys.iter().filter_map(|key| self.values.get_key_value(*key));
        let rows =
            found.map(|(key, value)| Row { key: key.clone(), value: value.clone(), version: () });
        Ok(rows.collect())
    }

    fn entries(&self, index: usize, span: &Span, limit: usize) -> Result<Vec<Bytes>, SourceError> {
        let index = self.indexes.get(index..=index).ok_or("there is no such index")?;
        let entries = self.values.iter().flat_map(|(key, value)| entries_of(index, key, value));
        let entries: BTreeSet<Bytes> = entries.flatten().map(Bytes::from).collect();
        Ok(first_in(entries.into_iter(), span, limit))
    }
}

/// The first `limit` members of an ascending sequence that are in a span.
fn first_in<T: AsRef<[u8]>>(
    ascending: impl DoubleEndedIterator<Item = T>,
    span: &Span,
    limit: usize,
) -> Vec<T> {
    let inside = ascending.filter(|member| {
        span.start.as_slice() <= member.as_ref() && member.as_ref() < span.end.as_slice()
    });
    match span.descends {
        true => inside.rev().take(limit).collect(),
        false => inside.take(limit).collect(),
    }
}
