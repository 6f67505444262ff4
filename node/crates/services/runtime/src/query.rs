//! Open queries of a contract, and the portions of their results (Fabric:
//! core/chaincode/query_response_generator.go).
//!
//! A portion that was read is recorded as read, whether the contract uses it or not. So its size is
//! part of what endorsers sign, the same at all peers, and no setting.

use prost::Message;
use weft_protos::peer::{QueryResponse, QueryResponseMetadata, QueryResultBytes};

use crate::state::{QueryId, QueryResult, StateAccess, StateError};

/// Most results in one portion, unless the query has a page size (Fabric:
/// core/chaincode/chaincode_support.go, `MaxResultLimit`).
const PORTION: usize = 100;
/// Room in a message for what surrounds its results, bytes.
const ENVELOPE_BYTES: usize = 4096;
/// Bytes around one result in its portion, at most.
const RESULT_BYTES: usize = 16;

/// Limits of a query.
#[derive(Debug, Clone, Copy)]
pub(super) struct QueryLimits {
    /// Most results in all.
    pub(super) total: usize,
    /// Largest message, bytes. Results that fill it are sent in smaller portions; Fabric's peers
    /// fail there.
    pub(super) message_bytes: usize,
}

/// An open query.
#[derive(Debug)]
pub(super) struct Query {
    pub(super) id: QueryId,
    /// Whether the query is for one page, which ends with a bookmark.
    pub(super) paged: bool,
    /// Results sent so far.
    sent: usize,
    /// A result that was read ahead, for the next portion.
    held: Option<QueryResultBytes>,
}

/// Results to send, and whether they are the last.
#[derive(Debug)]
pub(super) struct Portion {
    pub(super) response: QueryResponse,
    pub(super) done: bool,
}

impl Query {
    pub(super) fn new(id: QueryId, paged: bool) -> Self {
        Self { id, paged, sent: 0, held: None }
    }

    /// The number of results that were sent.
    pub(super) fn sent(&self) -> usize {
        self.sent
    }

    /// Reads the next portion.
    pub(super) fn portion(
        &mut self,
        state: &mut dyn StateAccess,
        limits: QueryLimits,
    ) -> Result<Portion, StateError> {
        let mut results = Vec::new();
        let mut room = limits.message_bytes.saturating_sub(ENVELOPE_BYTES);
        let mut has_more = false;
        while let Some(result) = self.next(state, limits.total)? {
            let size = result.result_bytes.len() + RESULT_BYTES;
            let full = results.len() >= PORTION || (size > room && !results.is_empty());
            if full && !self.paged {
                self.sent -= 1;
                self.held = Some(result);
                has_more = true;
                break;
            }
            room = room.saturating_sub(size);
            results.push(result);
        }
        let metadata = if self.paged { self.page_metadata(state)? } else { Vec::new() };
        let response =
            QueryResponse { results, has_more, metadata: metadata.into(), ..Default::default() };
        Ok(Portion { response, done: !has_more })
    }

    fn next(
        &mut self,
        state: &mut dyn StateAccess,
        total: usize,
    ) -> Result<Option<QueryResultBytes>, StateError> {
        // At the limit nothing more is read, so that nothing more is recorded as read.
        if self.sent >= total {
            return Ok(None);
        }
        let result = match self.held.take() {
            Some(held) => Some(held),
            None => state.next(self.id)?.map(encode),
        };
        self.sent += usize::from(result.is_some());
        Ok(result)
    }

    fn page_metadata(&self, state: &mut dyn StateAccess) -> Result<Vec<u8>, StateError> {
        let bookmark = state.bookmark(self.id)?;
        let fetched_records_count = i32::try_from(self.sent).unwrap_or(i32::MAX);
        Ok(QueryResponseMetadata { fetched_records_count, bookmark }.encode_to_vec())
    }
}

fn encode(result: QueryResult) -> QueryResultBytes {
    let bytes = match result {
        QueryResult::State(kv) => kv.encode_to_vec(),
        QueryResult::History(modification) => modification.encode_to_vec(),
    };
    QueryResultBytes { result_bytes: bytes.into() }
}
