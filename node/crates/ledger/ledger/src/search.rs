//! Rich queries on a snapshot of the state.

use bytes::Bytes;
use weft_query::{
    IndexDefinition, Page, Query, QueryError, Row, Search, Source, SourceError, Span,
};

use crate::Version;
use crate::cursor::QueryLimits;
use crate::indexes::{Index, Keyspace, indexes_of};
use crate::private::Incomplete;
use crate::state::{KvState, VersionedValue};

/// A rich query has no answer.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The query is refused, or cannot be completed.
    #[error(transparent)]
    Query(QueryError),
    /// This peer lacks values of the collection. A later call can succeed.
    #[error(transparent)]
    Incomplete(Incomplete),
    /// Its sort needs an index that is not complete. A later call can succeed.
    #[error(
        "no_usable_index: the index {name:?} for this sort is still being built; try again later"
    )]
    Building {
        /// The index.
        name: String,
    },
}

/// A rich query in progress. It records no reads: see [`Simulator`](crate::Simulator) for that.
pub struct StateSearch {
    search: Search<Version>,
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
        let indexes = indexes_of(state.reader().as_ref(), &keyspace)
            .map_err(|error| SearchError::Query(QueryError::Source(error.into())))?;
        let usable = indexes.into_iter().filter(|index| index.definition().is_some());
        let (complete, unfinished): (Vec<Index>, Vec<Index>) = usable.partition(Index::is_complete);
        let plan = |query: Query, page: &Page, indexes: &[Index]| {
            let definitions: Vec<&IndexDefinition> =
                indexes.iter().filter_map(Index::definition).collect();
            Search::<Version>::new(query, page, &definitions, limits.dialect)
        };
        let again = (!unfinished.is_empty()).then(|| query.clone());
        match plan(query, page, &complete) {
            Ok(search) => Ok(Self { search, snapshot: Snapshot { state, keyspace, complete } }),
            Err(error @ QueryError::NoIndex { .. }) => {
                let later = again.and_then(|query| plan(query, &Page::default(), &unfinished).ok());
                let name = later.and_then(|later| Some(later.index()?.name().to_owned()));
                Err(name.map_or(SearchError::Query(error), |name| SearchError::Building { name }))
            }
            Err(error) => Err(SearchError::Query(error)),
        }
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
        self.search.next(&self.snapshot, is_late).map_err(SearchError::Query)
    }

    /// Its plan, its counts and its bookmark.
    pub fn search(&self) -> &Search<Version> {
        &self.search
    }

    /// The keys that it searches.
    pub fn keyspace(&self) -> &Keyspace {
        &self.snapshot.keyspace
    }
}

/// Refuses a query of a collection of which this peer lacks values.
pub(crate) fn check_complete(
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
    complete: Vec<Index>,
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
        let index = self.complete.get(index).ok_or("there is no such index")?;
        Ok(index.scan(self.state.reader().as_ref(), span, limit)?)
    }
}
