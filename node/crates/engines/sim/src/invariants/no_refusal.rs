//! **I4** No engine panics, fails to restart or reports itself broken, and none refuses an honest
//! message.

use super::violation::Violation;
use weft_engine::error::{EngineError, MessageError, Severity};
use weft_engine::units::NodeId;

/// Checks an engine's error. It may refuse answers to requests of an earlier process, messages of liars
/// and of removed nodes, and everything after its own removal.
pub fn check(
    node: NodeId,
    error: &EngineError,
    is_liar: impl Fn(NodeId) -> bool,
) -> Result<(), Violation> {
    let rightly = match error {
        _ if is_liar(node) => true,
        EngineError::BadMessage { from, reason } => {
            matches!(reason, MessageError::UnknownSender) || is_liar(*from)
        }
        EngineError::CatchUpMismatch { .. } | EngineError::Evicted { .. } => true,
        other => other.severity() == Severity::Retry,
    };
    if rightly { Ok(()) } else { Err(Violation::Refused { node, error: format!("{error:?}") }) }
}
