//! Reads the results of a query from a source, a few rows at a time.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::bookmark::Bookmark;
use crate::collate;
use crate::document::{self, Wanted, couchdb_form};
use crate::error::{QueryError, SourceError};
use crate::index::IndexDefinition;
use crate::json::Numbers;
use crate::limits::{Dialect, Meter};
use crate::plan::{self, Span};
use crate::query::Query;

/// Rows that are read at first: what a peer sends to a contract at once, and the one it reads ahead.
const FIRST_CHUNK_ROWS: usize = 101;
/// Most rows that are read at once, as in a range: their size is not known before.
const MAX_CHUNK_ROWS: usize = 128;
/// The size of the values that are in memory at once, judged by the last ones, bytes.
const CHUNK_BYTES: usize = 512 * 1024;
/// CouchDB's bookmark of a first page without rows.
const NO_BOOKMARK: &str = "nil";

/// The keys and values of one chaincode or collection, and their indexes, as of one moment.
pub trait Source {
    /// What the source knows about a key beside its value.
    type Version;

    /// The first `limit` rows whose keys are in `span`.
    ///
    /// # Errors
    /// Fails when the source cannot be read.
    fn rows(&self, span: &Span, limit: usize) -> Result<Vec<Row<Self::Version>>, SourceError>;

    /// The rows of these keys, in their order. All exist.
    ///
    /// # Errors
    /// Fails when the source cannot be read.
    fn rows_of(&self, keys: &[&str]) -> Result<Vec<Row<Self::Version>>, SourceError>;

    /// The first `limit` entries in `span` of an index, given by its position among those that
    /// [`Search::new`] got. [`entries_of`](crate::entries_of) makes the entries.
    ///
    /// # Errors
    /// Fails when the source cannot be read.
    fn entries(&self, index: usize, span: &Span, limit: usize) -> Result<Vec<Bytes>, SourceError>;
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row<V> {
    /// The key.
    pub key: String,
    /// The value.
    pub value: Bytes,
    /// What the source knows beside the value.
    pub version: V,
}

/// The page that a contract asks for. The default is all results.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// Most rows; 0 for no limit.
    pub size: usize,
    /// The bookmark of the previous page; empty for the first.
    pub bookmark: String,
}

/// A query in progress.
pub struct Search<V> {
    query: Query,
    dialect: Dialect,
    wanted: Wanted,
    index: Option<(usize, IndexDefinition)>,
    scans: bool,
    /// What is left to read; `None` at the end.
    unread: Option<Span>,
    ready: VecDeque<Row<V>>,
    chunk_rows: usize,
    page_size: usize,
    /// Whether the next match is taken for the bookmarked row.
    drops_next: bool,
    to_skip: usize,
    /// The last match that was returned or skipped.
    last: Option<(String, Bytes)>,
    /// The bookmark while there is no such match.
    first_bookmark: String,
    examined: usize,
    returned: usize,
}

impl<V> Search<V> {
    /// Plans a query. `indexes` are the complete indexes of the source.
    ///
    /// # Errors
    /// Fails for a sort that no index has, and for a bookmark that does not fit the query.
    pub fn new(
        query: Query,
        page: &Page,
        indexes: &[&IndexDefinition],
        dialect: Dialect,
    ) -> Result<Self, QueryError> {
        let plan = plan::plan(&query, indexes)?;
        let index = plan.index.and_then(|at| Some((at, (*indexes.get(at)?).clone())));
        let given = if page.bookmark.is_empty() { &query.bookmark } else { &page.bookmark };
        let mut unread = plan.span;
        let mut drops_next = false;
        let mut to_skip = query.skip;
        let mut first_bookmark = if unread.is_some() { NO_BOOKMARK } else { "" }.to_owned();
        if let Some(span) = unread.as_mut().filter(|_| !given.is_empty()) {
            let columns = index.as_ref().map(|(_, index)| index.columns.len());
            drops_next = dialect == Dialect::CouchDb;
            span.resume_at(position_of(&Bookmark::parse(given)?, columns)?, drops_next);
            first_bookmark.clone_from(given);
            if dialect == Dialect::Weft {
                // The bookmark lies after the rows that the first page has skipped.
                to_skip = 0;
            }
        }
        let mut wanted = Wanted::default();
        query.selector.add_fields_to(&mut wanted);
        let page_size = if page.size == 0 { usize::MAX } else { page.size };
        Ok(Self {
            to_skip,
            query,
            dialect,
            wanted,
            index,
            scans: plan.scans,
            unread,
            ready: VecDeque::new(),
            chunk_rows: page_size.saturating_add(usize::from(drops_next)).min(FIRST_CHUNK_ROWS),
            page_size,
            drops_next,
            last: None,
            first_bookmark,
            examined: 0,
            returned: 0,
        })
    }

    /// The next result; `None` at the end of the results or of the page. `is_late` is asked now and
    /// then whether the query's time is used up.
    ///
    /// # Errors
    /// Fails when the source does, and above a limit.
    pub fn next(
        &mut self,
        source: &dyn Source<Version = V>,
        is_late: &dyn Fn() -> bool,
    ) -> Result<Option<Row<V>>, QueryError> {
        let meter = Meter::new(is_late);
        while self.returned < self.page_size {
            if self.ready.is_empty() {
                meter.look()?;
                self.read_chunk(source).map_err(QueryError::Source)?;
            }
            let Some(row) = self.ready.pop_front() else { break };
            if !self.matches(&row, &meter)? || std::mem::take(&mut self.drops_next) {
                continue;
            }
            self.last = Some((row.key.clone(), row.value.clone()));
            if self.to_skip > 0 {
                self.to_skip -= 1;
                continue;
            }
            self.returned += 1;
            let ends_batch = self.returned.is_multiple_of(self.query.batch_rows);
            if ends_batch && self.dialect == Dialect::CouchDb {
                self.to_skip = self.query.skip;
            }
            return Ok(Some(Row { value: self.shape(row.value), ..row }));
        }
        Ok(None)
    }

    /// The bookmark of the page after the rows so far, with the bytes that CouchDB gives it. It does
    /// not become empty at the end: a page without rows repeats it.
    #[must_use]
    pub fn bookmark(&self) -> String {
        let Some((key, value)) = &self.last else { return self.first_bookmark.clone() };
        let values = self.index().and_then(|index| index.values_of(key, value));
        Bookmark { key: key.clone(), values }.to_text()
    }

    /// The index that it reads; `None` if it reads the keys themselves.
    #[must_use]
    pub fn index(&self) -> Option<&IndexDefinition> {
        self.index.as_ref().map(|(_, index)| index)
    }

    /// Whether neither an index nor a condition on `_id` narrows it.
    #[must_use]
    pub fn scans(&self) -> bool {
        self.scans
    }

    /// An index file that would serve it; `None` if no index can narrow it.
    #[must_use]
    pub fn advice(&self) -> Option<String> {
        plan::advice(&self.query)
    }

    /// The rows that were compared with the selector so far.
    #[must_use]
    pub fn examined(&self) -> usize {
        self.examined
    }

    fn matches(&mut self, row: &Row<V>, meter: &Meter<'_>) -> Result<bool, QueryError> {
        self.examined += 1;
        meter.spend(row.value.len() / 64)?;
        let mut document = document::read(&row.key, &row.value, &|name| self.wanted.has(name));
        if self.dialect == Dialect::Weft {
            document.keep_digits();
        }
        self.query.selector.matches(&document, meter)
    }

    fn shape(&self, value: Bytes) -> Bytes {
        match (&self.query.fields, self.dialect) {
            (Some(fields), Dialect::Weft) => document::project(&value, fields, Numbers::AsWritten),
            (Some(fields), Dialect::CouchDb) => {
                document::project(&value, fields, Numbers::Rewritten)
            }
            (None, Dialect::Weft) => value,
            (None, Dialect::CouchDb) => couchdb_form(value),
        }
    }

    fn read_chunk(&mut self, source: &dyn Source<Version = V>) -> Result<(), SourceError> {
        let Some(mut span) = self.unread.take().filter(|span| span.start < span.end) else {
            return Ok(());
        };
        let (rows, last) = match &self.index {
            None => {
                let rows = source.rows(&span, self.chunk_rows)?;
                let last = rows.last().map(|row| row.key.as_bytes().to_vec());
                (rows, last)
            }
            Some((position, index)) => {
                let entries = source.entries(*position, &span, self.chunk_rows)?;
                let keys = entries.iter().map(|entry| index.key_of(entry));
                let keys: Vec<&str> = keys.collect::<Option<_>>().ok_or("an index is damaged")?;
                (source.rows_of(&keys)?, entries.last().map(|entry| entry.to_vec()))
            }
        };
        if let Some(last) = last.filter(|_| rows.len() >= self.chunk_rows) {
            span.resume_at(last, false);
            self.unread = Some(span);
        }
        let bytes: usize = rows.iter().map(|row| row.value.len()).sum();
        let fitting = CHUNK_BYTES.saturating_mul(rows.len()) / bytes.max(1);
        self.chunk_rows = fitting.min(4 * self.chunk_rows).clamp(1, MAX_CHUNK_ROWS);
        self.ready = rows.into();
        Ok(())
    }
}

/// The place of a bookmark in an index of so many `columns`, or among the keys.
fn position_of(bookmark: &Bookmark, columns: Option<usize>) -> Result<Vec<u8>, QueryError> {
    if bookmark.values.as_ref().map(Vec::len) != columns {
        let reason =
            "the bookmark is of another query, or of another index; start again without it";
        return Err(QueryError::invalid("invalid_bookmark", reason));
    }
    let mut position = collate::key_of(bookmark.values.iter().flatten());
    position.extend_from_slice(bookmark.key.as_bytes());
    Ok(position)
}
