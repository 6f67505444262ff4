//! The log of the `raft` crate, forwarded to `tracing` at debug level.

use slog::{Drain, Never, OwnedKVList, Record};

use weft_engine::units::NodeId;

/// Operators name this target in log filters.
const LOG_TARGET: &str = "weft_consensus::raft::trace";

struct Forward(NodeId);

impl Drain for Forward {
    type Ok = ();
    type Err = Never;

    fn log(&self, record: &Record<'_>, _: &OwnedKVList) -> Result<(), Never> {
        tracing::debug!(target: LOG_TARGET, node = self.0, "{}", record.msg());
        Ok(())
    }
}

/// The logger for the `raft` crate on this node.
pub(super) fn logger(node: NodeId) -> slog::Logger {
    slog::Logger::root(Forward(node), slog::o!())
}
