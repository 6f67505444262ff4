//! The last stage: written blocks are synced, then published. Meanwhile the writer writes the next.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender};
use std::time::Instant;

use weft_base::report;
use weft_protos::common::Block;
use weft_types::{BlockNumber, ValidationCode};
use weft_validation::{ConfigVerdict, ValidatedBlock};

use super::stage::{ConfigListener, Receipt};
use crate::channel::Channel;
use crate::lacking;
use crate::metrics::{CommitMetrics, field};
use crate::private::members::Members;
use crate::private::values::Counts;

/// Publishes a channel's blocks in their order: on the thread of the last stage, or on the writer's
/// while that stage is idle.
pub(super) struct Publisher {
    metrics: Option<CommitMetrics>,
    listener: Arc<dyn ConfigListener>,
    members: Members,
    /// The groups that the writer has passed on and that are not published yet.
    pending_groups: AtomicUsize,
}

/// A block that is written and not yet published.
pub(super) struct Written {
    pub(super) number: BlockNumber,
    /// As it is stored.
    pub(super) block: Block,
    pub(super) encoded_bytes: usize,
    pub(super) tx_ids: Vec<String>,
    pub(super) validated: ValidatedBlock,
    pub(super) counts: Counts,
    pub(super) receipt: Receipt,
}

impl Publisher {
    pub(super) fn new(
        metrics: Option<CommitMetrics>,
        listener: Arc<dyn ConfigListener>,
        members: Members,
    ) -> Self {
        Self { metrics, listener, members, pending_groups: AtomicUsize::new(0) }
    }

    /// Passes blocks that share one sync to [`run`](Self::run). Returns `false` if that has failed.
    pub(super) fn pass(&self, group: Vec<Written>, to_sync: &SyncSender<Vec<Written>>) -> bool {
        self.pending_groups.fetch_add(1, Ordering::Relaxed);
        to_sync.send(group).is_ok()
    }

    /// Whether all blocks that were passed are published. After a failed sync they never are.
    pub(super) fn is_idle(&self) -> bool {
        self.pending_groups.load(Ordering::Acquire) == 0
    }

    /// Syncs and publishes groups, until the writer ends or a sync fails.
    pub(super) fn run(&self, channel: &Channel, groups: &Receiver<Vec<Written>>) {
        while let Ok(mut group) = groups.recv() {
            let started = Instant::now();
            if let Err(error) = channel.ledger().kv().sync() {
                let reason = format!("failed to sync the block: {}", report(&error));
                return channel.stop(channel.height(), reason);
            }
            if let Some(last) = group.last_mut() {
                last.receipt.timing.write += started.elapsed();
            }
            group.into_iter().for_each(|written| self.publish(channel, written));
            self.pending_groups.fetch_sub(1, Ordering::Release);
        }
    }

    /// Publishes a synced block: first its configuration, then the block, then its transactions.
    pub(super) fn publish(&self, channel: &Channel, written: Written) {
        let Written { number, block, encoded_bytes, tx_ids, validated, counts, receipt } = written;
        debug_assert_eq!(channel.height(), number, "blocks are published in order");
        let codes = &validated.codes;
        let timing = receipt.timing;
        let height = number.saturating_add(1);
        self.count_private(channel, number, counts);
        if let (Some(ConfigVerdict::Next(next)), Some(ValidationCode::Valid)) =
            (receipt.config, codes.first())
        {
            tracing::info!(
                { field::CHANNEL } = %channel.id(), { field::BLOCK } = number,
                sequence = next.sequence(), "the channel has a new configuration"
            );
            self.listener.configured(&next);
            channel.set_bundle(next);
            lacking::update_with_memberships(
                channel,
                &self.members.identity,
                self.metrics.as_ref(),
            );
        }
        if let Some(listener) = channel.listener() {
            listener.on_block(&channel.bundle(), number, &tx_ids, codes);
        }
        channel.recent().push(number, encoded_bytes, block);
        channel.set_height(height);
        let statuses = tx_ids.iter().map(String::as_str).zip(codes.iter().copied());
        channel.waiters().notify(number, statuses);
        tracing::debug!(
            { field::CHANNEL } = %channel.id(), { field::BLOCK } = number,
            transactions = codes.len(), verify = ?timing.verify, validate = ?timing.validate,
            write = ?timing.write, "committed a block"
        );
        if let Some(metrics) = &self.metrics {
            metrics.height(channel.id(), height);
            metrics.committed(channel.id(), codes.iter().copied(), timing);
            metrics.dequeued(channel.id());
        }
    }

    fn count_private(&self, channel: &Channel, block: BlockNumber, counts: Counts) {
        let channel = channel.id();
        if counts.missing > 0 {
            tracing::warn!(
                { field::CHANNEL } = %channel, { field::BLOCK } = block,
                missing = counts.missing, "committed a block with missing private data"
            );
            self.members.missing.notify_one();
        }
        if let Some(metrics) = &self.metrics {
            metrics.private(channel, counts);
        }
    }
}
