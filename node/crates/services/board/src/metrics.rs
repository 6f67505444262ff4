//! The metrics of the board.

use prometheus::{IntCounterVec, IntGaugeVec, Opts, Registry};
use weft_rpc::field;
use weft_types::ChannelId;

use crate::store::Usage;

/// The metrics of all channels. A channel has series from its first call on.
pub(crate) struct Metrics {
    statements: IntGaugeVec,
    bytes: IntGaugeVec,
    refused: IntCounterVec,
}

impl Metrics {
    pub(crate) fn register(registry: &Registry) -> Result<Self, prometheus::Error> {
        let statements = IntGaugeVec::new(
            Opts::new("board_statements", "Statements of members that this node keeps."),
            &[field::CHANNEL],
        )?;
        let bytes = IntGaugeVec::new(
            Opts::new("board_bytes", "Bytes of the statements that this node keeps."),
            &[field::CHANNEL],
        )?;
        let refused = IntCounterVec::new(
            Opts::new("board_statements_refused", "Posted statements that were not kept."),
            &[field::CHANNEL],
        )?;
        registry.register(Box::new(statements.clone()))?;
        registry.register(Box::new(bytes.clone()))?;
        registry.register(Box::new(refused.clone()))?;
        Ok(Self { statements, bytes, refused })
    }

    /// Records a call that has left this on the channel's board.
    pub(crate) fn record(&self, channel: &ChannelId, usage: Usage, refused: usize) {
        let labels = [channel.as_str()];
        let value = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        self.statements.with_label_values(&labels).set(value(usage.statements));
        self.bytes.with_label_values(&labels).set(value(usage.bytes));
        self.refused.with_label_values(&labels).inc_by(refused as u64);
    }

    /// Removes the series of a channel that the node has left.
    pub(crate) fn forget(&self, channel: &ChannelId) {
        let labels = [channel.as_str()];
        let _ = self.statements.remove_label_values(&labels);
        let _ = self.bytes.remove_label_values(&labels);
        let _ = self.refused.remove_label_values(&labels);
    }
}
