//! The last stage: blocks are written with all that belongs to them, then published.

use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use weft_base::report;
use weft_config::Bundle;
use weft_ledger::kv::{Durability, KvError};
use weft_ledger::private::PrivateError;
use weft_ledger::{CommitInput, Committed, LedgerError};
use weft_protos::names::LIFECYCLE;
use weft_types::{BlockNumber, TxFilter, ValidationCode};
use weft_validation::{Collection, ConfigVerdict, VerifiedBlock};

use super::in_flight::InFlight;
use super::stage::{ConfigListener, Ready, Received};
use crate::channel::Channel;
use crate::lacking;
use crate::metrics::{CommitMetrics, Timing, field};
use crate::private::members::Members;
use crate::private::values::{BlockValues, Counts};

/// Most blocks that share one sync.
const MAX_GROUP: usize = 32;
/// Bytes of blocks from which on a group is synced.
const MAX_GROUP_BYTES: usize = 4 * 1024 * 1024;

/// The last stage.
pub(super) struct Writer<'a> {
    pub(super) channel: &'a Channel,
    pub(super) in_flight: &'a InFlight,
    pub(super) metrics: Option<CommitMetrics>,
    pub(super) history: bool,
    pub(super) listener: Arc<dyn ConfigListener>,
    pub(super) members: Members,
}

/// A block with the private values that the transient store has.
struct Prepared {
    ready: Ready,
    values: BlockValues,
    /// Time spent on the search.
    took: Duration,
}

/// A block that is written and not yet published.
struct Written {
    number: BlockNumber,
    committed: Committed,
    next: Option<Bundle>,
    tx_ids: Vec<String>,
    codes: Vec<ValidationCode>,
    counts: Counts,
    timing: Timing,
}

/// A block could not be written.
#[derive(Debug, thiserror::Error)]
enum WriteError {
    #[error("failed to search the transient store")]
    Transient(#[source] KvError),
    #[error("failed to prepare private values")]
    Private(#[source] PrivateError),
    #[error("failed to write the block")]
    Ledger(#[source] LedgerError),
}

impl Writer<'_> {
    pub(super) fn run(self, blocks: &Receiver<Ready>) {
        if let Err((block, error)) = self.write_all(blocks) {
            self.channel.stop(block, report(&error));
        }
    }

    fn write_all(&self, blocks: &Receiver<Ready>) -> Result<(), (BlockNumber, WriteError)> {
        let mut group = Group::default();
        let mut next = blocks.recv().ok().map(|ready| self.prepare(ready)).transpose()?;
        while let Some(prepared) = next {
            let number = prepared.ready.received.block.number;
            // Queued blocks share one sync, and none is published before it. A block whose successor
            // has to pull private values is synced at once, so that its publication does not wait.
            next = blocks.try_recv().ok().map(|ready| self.prepare(ready)).transpose()?;
            let follows = next.as_ref().is_some_and(|next| !next.values.wants());
            let durability = match follows && group.has_room() {
                true => Durability::Buffered,
                false => Durability::Synced,
            };
            let written = self.write(prepared, durability);
            group.push(written.map_err(|error| (number, error))?);
            if durability == Durability::Synced {
                group.drain().for_each(|written| self.publish(written));
            }
            if next.is_none() {
                debug_assert!(
                    group.blocks.is_empty(),
                    "no block waits for its sync without a next"
                );
                next = blocks.recv().ok().map(|ready| self.prepare(ready)).transpose()?;
            }
        }
        Ok(())
    }

    fn prepare(&self, ready: Ready) -> Result<Prepared, (BlockNumber, WriteError)> {
        let started = Instant::now();
        let (number, ledger) = (ready.received.block.number, self.channel.ledger());
        let validated = (ready.transactions.as_slice(), ready.validated.codes.as_slice());
        let holds = |collection: &Collection| self.members.holds(self.channel, collection);
        let private = &ready.validated.private;
        let values = BlockValues::collect(ledger, number, validated, private, &holds)
            .map_err(|error| (number, WriteError::Transient(error)))?;
        Ok(Prepared { ready, values, took: started.elapsed() })
    }

    /// Pulls private values that are missing, and returns their number.
    fn complete(&self, values: &mut BlockValues) -> Result<u64, WriteError> {
        let ledger = self.channel.ledger();
        if !values.wants() {
            return Ok(0);
        }
        // Endorsers can push them while the block is queued, and while it waits for the pull.
        values.collect_again(ledger).map_err(WriteError::Transient)?;
        let found = self.members.pull(self.channel, values.wanted());
        let pulled = values.accept(found);
        if values.wants() {
            values.collect_again(ledger).map_err(WriteError::Transient)?;
        }
        Ok(pulled)
    }

    fn write(&self, prepared: Prepared, durability: Durability) -> Result<Written, WriteError> {
        let started = Instant::now();
        let Prepared { ready, mut values, took } = prepared;
        let pulled = self.complete(&mut values)?;
        let Ready { received, transactions, validated, mut timing } = ready;
        let Received { block: VerifiedBlock { block, number, config, .. }, share } = received;
        let ledger = self.channel.ledger();
        let writing = self.channel.writes_private();
        let (extra, counts) = values
            .into_batch(ledger, number, &validated.updates, &validated.private)
            .map_err(WriteError::Private)?;
        let tx_ids: Vec<String> = transactions.into_iter().map(|tx| tx.tx_id).collect();
        let input = CommitInput {
            block,
            codes: TxFilter::from_codes(&validated.codes),
            tx_ids: &tx_ids,
            updates: &validated.updates,
            history: if self.history { &validated.history } else { &[] },
            extra,
        };
        let committed = ledger.commit_with(input, durability).map_err(WriteError::Ledger)?;
        debug_assert_eq!(committed.tip.height, number + 1, "blocks are written in order");
        drop(writing);
        if counts.missing > 0 {
            lacking::begin_search(self.channel, self.metrics.as_ref());
        }
        let identity = &self.members.identity;
        match validated.updates.namespaces().contains_key(LIFECYCLE) {
            true => lacking::update_with_memberships(self.channel, identity, self.metrics.as_ref()),
            false => lacking::update(self.channel, identity, self.metrics.as_ref()),
        }
        self.channel.snapshots().written(number);
        timing.write = took + started.elapsed();
        self.in_flight.written(number);
        // The block's share of the receive buffer is free now.
        drop(share);
        let next = match (config, validated.codes.first()) {
            (Some(ConfigVerdict::Next(next)), Some(ValidationCode::Valid)) => Some(next),
            _ => None,
        };
        let counts = Counts { pulled, ..counts };
        Ok(Written { number, committed, next, tx_ids, codes: validated.codes, counts, timing })
    }

    /// Publishes a synced block: first its configuration, then the block, then its transactions.
    fn publish(&self, written: Written) {
        let Written { number, committed, next, tx_ids, codes, counts, timing } = written;
        let channel = self.channel;
        self.count_private(number, counts);
        if let Some(next) = next {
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
            listener.on_block(&channel.bundle(), number, &tx_ids, &codes);
        }
        channel.recent().push(number, committed.encoded.len(), committed.block);
        channel.set_height(committed.tip.height);
        let statuses = tx_ids.iter().map(String::as_str).zip(codes.iter().copied());
        channel.waiters().notify(number, statuses);
        tracing::debug!(
            { field::CHANNEL } = %channel.id(), { field::BLOCK } = number,
            transactions = codes.len(), verify = ?timing.verify, validate = ?timing.validate,
            write = ?timing.write, "committed a block"
        );
        if let Some(metrics) = &self.metrics {
            metrics.height(channel.id(), committed.tip.height);
            metrics.committed(channel.id(), codes.iter().copied(), timing);
            metrics.dequeued(channel.id());
        }
    }

    fn count_private(&self, block: BlockNumber, counts: Counts) {
        let channel = self.channel.id();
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

/// Written blocks that share one sync.
#[derive(Default)]
struct Group {
    blocks: Vec<Written>,
    bytes: usize,
}

impl Group {
    /// Whether another block may wait for the sync.
    fn has_room(&self) -> bool {
        self.blocks.len() < MAX_GROUP && self.bytes < MAX_GROUP_BYTES
    }

    fn push(&mut self, written: Written) {
        self.bytes = self.bytes.saturating_add(written.committed.encoded.len());
        self.blocks.push(written);
    }

    fn drain(&mut self) -> impl Iterator<Item = Written> + '_ {
        self.bytes = 0;
        self.blocks.drain(..)
    }
}
