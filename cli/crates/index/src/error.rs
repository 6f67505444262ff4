//! Errors of the index.

use weft_base::FormatError;
use weft_query::QueryError;

use crate::postgres_error::PostgresError;

/// The index cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// SQLite failed.
    #[error("SQLite: {0}")]
    Sqlite(rusqlite::Error),
    /// PostgreSQL failed, or cannot be reached.
    #[error("PostgreSQL")]
    Postgres(#[source] PostgresError),
    /// The database keeps replaced rows for a reader.
    #[error("the database keeps old rows for an open transaction or a replica")]
    EarlierReader,
    /// PostgreSQL has skipped a rewrite.
    #[error("the console's role must own the tables `writes` and `state` to rewrite them")]
    NotOwner,
    /// The database has a newer schema.
    #[error(transparent)]
    Format(FormatError),
    /// The stored checkpoint is not the one that a batch continues.
    #[error("failed to index channel {channel}: another console writes to the same database")]
    Overtaken {
        /// The channel.
        channel: String,
    },
    /// A stored value cannot be decoded.
    #[error("failed to read {what} from the index: it is damaged")]
    Damaged {
        /// The value.
        what: &'static str,
    },
    /// A list that has no pages is too large for one answer.
    #[error("failed to read a list from the index: it has more than 4 MiB")]
    TooLarge,
    /// A person has more certificates than a list can follow.
    #[error(
        "over {limit} certificates have this name: name the organization, or the id of one identity"
    )]
    TooManyCertificates {
        /// The most that it can.
        limit: usize,
    },
    /// A cursor is not from the same list.
    #[error("the cursor is not from this list; start again without it")]
    Cursor,
    /// A selector cannot be run.
    #[error(transparent)]
    Selector(QueryError),
    /// A query has an option that needs a peer's indexes or bookmarks.
    #[error(
        "the console lists matches in the order of their keys: remove {option:?} from the query"
    )]
    QueryOption {
        /// The option.
        option: &'static str,
    },
    /// A connection's thread cannot start.
    #[error("failed to start a thread of the index")]
    Thread(#[source] std::io::Error),
    /// The work on a connection's thread ended early.
    #[error("failed to finish a query of the index")]
    Interrupted,
}
