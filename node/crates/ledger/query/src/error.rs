//! Why a query has no answer.

/// A failure of a [`Source`](crate::Source).
pub type SourceError = Box<dyn std::error::Error + Send + Sync>;

/// A query is refused, or cannot be completed. The words before the colon are CouchDB's, which
/// some applications look for.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// The query is not JSON, or breaks the rules of the language.
    #[error("{kind}: {reason}")]
    Invalid {
        /// CouchDB's name of the error.
        kind: &'static str,
        /// What is wrong.
        reason: String,
    },
    /// No index has the order that `sort` asks for.
    #[error(
        "no_usable_index: No index exists for this sort; this index file would serve it: {advice}"
    )]
    NoIndex {
        /// An index file that would serve the query.
        advice: String,
    },
    /// The query is above a limit.
    #[error("query_limit: {what} is above the limit of {limit}")]
    Limit {
        /// What was measured.
        what: &'static str,
        /// The limit.
        limit: usize,
    },
    /// The query's time is used up.
    #[error("query_limit: the query has used up its time")]
    Late,
    /// The source cannot be read.
    #[error("failed to read the state")]
    Source(#[source] SourceError),
}

impl QueryError {
    pub(crate) fn invalid(kind: &'static str, reason: impl Into<String>) -> Self {
        Self::Invalid { kind, reason: reason.into() }
    }
}

/// Longest text of a user that an error repeats, in characters.
const QUOTED_CHARS: usize = 100;

/// A user's text for an error: shortened, in quotes, with control characters escaped.
pub(crate) fn quoted(text: &str) -> String {
    let shortened: String = text.chars().take(QUOTED_CHARS).collect();
    format!("{shortened:?}")
}
