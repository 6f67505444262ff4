//! Raft as a subject of the simulation.

use std::sync::Arc;

use bytes::Bytes;
use raft::eraftpb::MessageType;

use super::{Options, RaftEngine, guard};
use weft_engine::engine::{Engine, Spec};
use weft_engine::units::NodeId;
use weft_sim::{Make, Promise, read_kind};

/// Makes Raft engines with these options.
#[must_use]
pub fn make(options: Options) -> Make {
    Arc::new(move |spec| restore(&options, spec).map(|engine| Box::new(engine) as Box<dyn Engine>))
}

/// One Raft engine, for wrapping.
///
/// # Errors
/// The text of the [`RestoreError`](super::RestoreError).
pub fn restore(options: &Options, spec: Spec) -> Result<RaftEngine, String> {
    RaftEngine::restore(options.clone(), read_kind, spec).map_err(|e| e.to_string())
}

/// The promise in a message of the Raft engine.
#[must_use]
pub fn promises(from: NodeId, to: NodeId, message: &Bytes) -> Option<Promise> {
    let message = guard::decode(message, usize::MAX).ok()?;
    let term = message.term;
    match MessageType::from_i32(message.msg_type)? {
        MessageType::MsgRequestVote => Some(Promise::Vote { term, candidate: from }),
        MessageType::MsgRequestVoteResponse if !message.reject => {
            Some(Promise::Vote { term, candidate: to })
        }
        MessageType::MsgAppend | MessageType::MsgHeartbeat | MessageType::MsgSnapshot => {
            Some(Promise::Lead { term })
        }
        // With index 0 it only has an old leader step down.
        MessageType::MsgAppendResponse if !message.reject && message.index > 0 => {
            Some(Promise::Hold { term, index: message.index })
        }
        _ => None,
    }
}
