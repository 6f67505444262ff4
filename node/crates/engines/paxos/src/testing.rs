//! What a simulation has to know about Paxos (feature `sim`).

use bytes::Bytes;
use weft_engine::NodeId;
use weft_sim::Promise;

use crate::message::{Body, Message};
use crate::state::PaxosEngine;
use crate::value::Link;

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

/// A planted bug, if called before each drain: every batch names the one before it in the log, so that
/// the predecessor rule stops none.
pub fn overlook_predecessors(engine: &mut PaxosEngine) {
    let (mut tip, open) = (engine.learner.tip(), engine.learner.applied() + 1);
    for vote in engine.log.since_mut(open).filter(|vote| !vote.value.is_noop()) {
        let own = Link { slot: vote.slot, origin: vote.value.origin };
        vote.value.predecessor = std::mem::replace(&mut tip, own);
    }
}
