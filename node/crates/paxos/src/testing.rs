//! What a simulation has to know about Paxos (feature `sim`).

use bytes::Bytes;
use weft_consensus::NodeId;
use weft_consensus::sim::Promise;

use crate::message::{Body, Message};

/// The promise in a message.
#[must_use]
pub fn promises(from: NodeId, to: NodeId, message: &Bytes) -> Option<Promise> {
    let Message { ballot: term, body, .. } = Message::parse(from, message, usize::MAX).ok()?;
    match body? {
        Body::Prepare(_) => Some(Promise::Vote { term, candidate: from }),
        Body::Promise(_) => Some(Promise::Vote { term, candidate: to }),
        Body::Accept(_) => Some(Promise::Lead { term }),
        Body::Accepted(votes) if votes.count > 0 => {
            Some(Promise::Hold { term, index: votes.first + u64::from(votes.count) - 1 })
        }
        _ => None,
    }
}
