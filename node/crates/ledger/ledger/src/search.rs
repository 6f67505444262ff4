//! Rich queries on a snapshot of the state.
//!
//! An index decides the order of a query's rows, and peers finish building it at different times.
//! So a query chooses among all indexes, complete or not. For one that is not, a stand-in query
//! finds the matches without it, and their entries are sorted in memory.

use std::collections::BTreeSet;
use std::ops::Bound;

use bytes::Bytes;
use weft_query::{
    Dialect, IndexDefinition, Page, Query, QueryError, Row, Search, Source, SourceError, Span,
    chosen_index, entries_of,
};

use crate::Version;
use crate::cursor::QueryLimits;
use crate::indexes::{Index, Keyspace, indexes_of};
use crate::private::Incomplete;
use crate::state::{KvState, VersionedValue};

/// Memory that a gathered entry takes beside its bytes.
const ENTRY_OVERHEAD_BYTES: usize = 64;

/// A rich query has no answer.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The query is refused, or cannot be completed.
    #[error(transparent)]
    Query(QueryError),
    /// This peer lacks values of the collection. A later call can succeed.
    #[error(transparent)]
    Incomplete(Incomplete),
    /// It needs an index that is not complete. A later call can succeed.
    #[error(
        "no_usable_index: the index {name:?} for this query is still being built; try again later"
    )]
    Building {
        /// The index.
        name: String,
    },
}

/// A rich query in progress. It records no reads: see [`Simulator`](crate::Simulator) for that.
pub struct StateSearch {
    search: Search<Version>,
    /// Finds the matches while the index of `search` is being built.
    stand_in: Option<Search<Version>>,
    /// Bytes that further entries of those matches may take; `None` once they took too many.
    room: Option<usize>,
    snapshot: Snapshot,
}

impl StateSearch {
    /// Plans a query on `state`, which must be a snapshot.
    ///
    /// # Errors
    /// Fails for a query that is refused, and when the store cannot be read.
    pub fn open(
        state: KvState,
        keyspace: Keyspace,
        query: &str,
        page: &Page,
        limits: &QueryLimits,
    ) -> Result<Self, SearchError> {
        let query = Query::parse(query, &limits.rich).map_err(SearchError::Query)?;
        if let Some(collection) = &keyspace.collection {
            check_complete(&state, &keyspace.namespace, collection, limits)?;
        }
        let mut indexes = indexes_of(state.reader().as_ref(), &keyspace)
            .map_err(|error| SearchError::Query(QueryError::Source(error.into())))?;
        indexes.retain(|index| index.definition().is_some());
        indexes.sort_by_key(|index| !index.is_complete());
        let (search, stand_in) = plan(query, page, &indexes, limits.dialect)?;
        let snapshot = Snapshot { state, keyspace, indexes, gathered: BTreeSet::new() };
        Ok(Self { search, stand_in, room: Some(limits.page_bytes), snapshot })
    }

    /// The next result; `None` at the end. `is_late` is asked now and then whether the query's time
    /// is used up.
    ///
    /// # Errors
    /// Fails above a limit, and when the store cannot be read.
    pub fn next(
        &mut self,
        is_late: &dyn Fn() -> bool,
    ) -> Result<Option<Row<Version>>, SearchError> {
        self.gather(is_late)?;
        self.search.next(&self.snapshot, is_late).map_err(SearchError::Query)
    }

    /// Its plan, its counts and its bookmark.
    pub fn search(&self) -> &Search<Version> {
        &self.search
    }

    /// The search whose plan and counts show the query's cost: the stand-in, if it has one.
    pub fn costliest(&self) -> &Search<Version> {
        self.stand_in.as_ref().unwrap_or(&self.search)
    }

    /// The keys that it searches.
    pub fn keyspace(&self) -> &Keyspace {
        &self.snapshot.keyspace
    }

    /// Reads the stand-in to its end, and keeps the entry of each match.
    fn gather(&mut self, is_late: &dyn Fn() -> bool) -> Result<(), SearchError> {
        let Some(stand_in) = &mut self.stand_in else { return Ok(()) };
        let Some(index) = self.search.index() else { return Ok(()) };
        while let Some(room) = self.room {
            let found = stand_in.next(&self.snapshot, is_late).map_err(SearchError::Query)?;
            let Some(row) = found else { return Ok(()) };
            if let Some(entry) = entries_of(&[index], &row.key, &row.value).pop().flatten() {
                self.room = room.checked_sub(entry.len() + ENTRY_OVERHEAD_BYTES);
                self.snapshot.gathered.insert(entry);
            }
        }
        Err(SearchError::Building { name: index.name().to_owned() })
    }
}

/// The search of a query, and its stand-in if it needs one.
type Searches = (Search<Version>, Option<Search<Version>>);

/// The complete `indexes` come first, so that an index has one position in both searches.
fn plan(
    query: Query,
    page: &Page,
    indexes: &[Index],
    dialect: Dialect,
) -> Result<Searches, SearchError> {
    let all: Vec<&IndexDefinition> = indexes.iter().filter_map(Index::definition).collect();
    debug_assert_eq!(all.len(), indexes.len(), "dropped indexes have no position");
    let complete = &all[..indexes.partition_point(Index::is_complete)];
    let chosen = if complete.len() < all.len() { chosen_index(&query, &all) } else { None };
    let Some(position) = chosen.filter(|position| *position >= complete.len()) else {
        let search = Search::new(query, page, complete, dialect).map_err(SearchError::Query)?;
        return Ok((search, None));
    };
    let awaited = all[position];
    let refusal = |error: QueryError| match error {
        QueryError::NoIndex { .. } => SearchError::Building { name: awaited.name().to_owned() },
        other => SearchError::Query(other),
    };
    let stand_in: Search<Version> =
        Search::new(query.all_matches(), &Page::default(), complete, Dialect::Weft)
            .map_err(refusal)?;
    // A page would pay for all matches, and its transaction cannot write.
    if page.size > 0 && pages_do_without(awaited, stand_in.index()) {
        return Ok((Search::new(query, page, complete, dialect).map_err(refusal)?, None));
    }
    let search = Search::new(query, page, &all, dialect).map_err(SearchError::Query)?;
    Ok((search, Some(stand_in)))
}

/// Whether pages from `other`, or from the keys, have each row of `awaited` once and no more. A
/// partial index leaves rows out, and a bookmark is refused only for another number of fields.
fn pages_do_without(awaited: &IndexDefinition, other: Option<&IndexDefinition>) -> bool {
    let fields = awaited.fields().count();
    !awaited.is_partial() && other.is_none_or(|other| other.fields().count() != fields)
}

/// Refuses a range of a collection that could leave out a key. An outdated value keeps its key in the
/// range, where the reader sees that its version is not the hash's.
pub(crate) fn check_all_keys_known(
    state: &KvState,
    namespace: &str,
    collection: &str,
    limits: &QueryLimits,
) -> Result<(), SearchError> {
    let incomplete = match check_complete(state, namespace, collection, limits) {
        Err(SearchError::Incomplete(incomplete)) => incomplete,
        checked => return checked,
    };
    match incomplete.are_only_outdated(state.reader().as_ref()) {
        Ok(true) => Ok(()),
        Ok(false) => Err(SearchError::Incomplete(incomplete)),
        Err(error) => Err(SearchError::Query(QueryError::Source(error.into()))),
    }
}

/// Refuses a query of a collection of which this peer lacks values.
fn check_complete(
    state: &KvState,
    namespace: &str,
    collection: &str,
    limits: &QueryLimits,
) -> Result<(), SearchError> {
    if limits.partial_private {
        return Ok(());
    }
    match Incomplete::of(state.reader().as_ref(), namespace, collection) {
        Ok(None) => Ok(()),
        Ok(Some(incomplete)) => Err(SearchError::Incomplete(incomplete)),
        Err(error) => Err(SearchError::Query(QueryError::Source(error.into()))),
    }
}

struct Snapshot {
    state: KvState,
    keyspace: Keyspace,
    /// The complete ones first.
    indexes: Vec<Index>,
    /// The entries that the query's matches will have in the index that is being built.
    gathered: BTreeSet<Vec<u8>>,
}

fn row(key: String, stored: VersionedValue) -> Row<Version> {
    Row { key, value: stored.value, version: stored.version }
}

impl Source for Snapshot {
    type Version = Version;

    fn rows(&self, span: &Span, limit: usize) -> Result<Vec<Row<Version>>, SourceError> {
        let found = self.keyspace.scan(self.state.reader().as_ref(), span, limit)?;
        Ok(found.into_iter().map(|(key, stored)| row(key, stored)).collect())
    }

    fn rows_of(&self, keys: &[&str]) -> Result<Vec<Row<Version>>, SourceError> {
        let found = self.keyspace.get_many(self.state.reader().as_ref(), keys)?;
        let rows =
            keys.iter().zip(found).map(|(key, stored)| Some(row((*key).to_owned(), stored?)));
        let rows: Option<Vec<Row<Version>>> = rows.collect();
        Ok(rows.ok_or_else(|| self.keyspace.corrupt("an index has a key that does not exist"))?)
    }

    fn entries(&self, index: usize, span: &Span, limit: usize) -> Result<Vec<Bytes>, SourceError> {
        let index = self.indexes.get(index).ok_or("there is no such index")?;
        if index.is_complete() {
            return Ok(index.scan(self.state.reader().as_ref(), span, limit)?);
        }
        debug_assert!(span.start < span.end, "a search reads no empty span");
        let bounds = (Bound::Included(span.start.as_slice()), Bound::Excluded(span.end.as_slice()));
        let inside = self.gathered.range::<[u8], _>(bounds);
        let inside = inside.map(|entry| Bytes::copy_from_slice(entry));
        Ok(match span.descends {
            true => inside.rev().take(limit).collect(),
            false => inside.take(limit).collect(),
        })
    }
}
