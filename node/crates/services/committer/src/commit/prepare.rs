//! Between validation and write: the hashes, encodings and keys of a block, which do not depend on
//! the write of the block before.

use std::mem::take;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;
use weft_ledger::{PreparedBlock, Preparer};
use weft_protos::common::Block;
use weft_types::TxFilter;
use weft_validation::transaction::{Checked, Outcome};
use weft_validation::{ValidatedBlock, has_private_writes};

use super::pool::{AheadPermit, Pool};

/// Up to this size of a block, another thread's wake-up costs more than the work that it takes over.
pub(super) const SMALL_BYTES: usize = 32 * 1024;

/// A block with the results of its validation.
pub(super) struct Unprepared {
    pub(super) preparer: Preparer,
    pub(super) block: Block,
    pub(super) transactions: Vec<Checked>,
    pub(super) validated: ValidatedBlock,
}

/// A block that lacks only its private data and its place in the chain.
pub(super) struct Prepared {
    pub(super) block: PreparedBlock,
    pub(super) tx_ids: Vec<String>,
    /// The checked transactions; none unless one has private writes.
    pub(super) transactions: Vec<Checked>,
    /// Without its history, which is in `block`.
    pub(super) validated: ValidatedBlock,
    pub(super) took: Duration,
    /// Released when the block is written.
    pub(super) memory: Option<AheadPermit>,
}

/// The preparation of a block.
pub(super) enum Preparation {
    /// The writer does it: the block is small, or there is no memory to do it earlier.
    Deferred(Box<Unprepared>),
    /// A worker of the pool does it.
    Started(oneshot::Receiver<Prepared>),
}

impl Preparation {
    /// Starts the preparation of a block whose transactions have this many `bytes`, if that is of use.
    pub(super) fn begin(block: Unprepared, bytes: usize, pool: &Pool) -> Self {
        match (bytes > SMALL_BYTES).then(|| pool.reserve(bytes)).flatten() {
            Some(memory) => Self::Started(pool.spawn(move || block.prepare(Some(memory)))),
            None => Self::Deferred(Box::new(block)),
        }
    }

    /// Does the work, or waits for it. `None` if the worker has panicked.
    pub(super) fn finish(self) -> Option<Prepared> {
        match self {
            Self::Deferred(block) => Some(block.prepare(None)),
            Self::Started(result) => result.blocking_recv().ok(),
        }
    }
}

impl Unprepared {
    /// Also frees what the write does not need, which is a noticeable part of the work.
    fn prepare(self, memory: Option<AheadPermit>) -> Prepared {
        let started = Instant::now();
        let Self { preparer, block, mut transactions, mut validated } = self;
        let codes = TxFilter::from_codes(&validated.codes);
        let history = take(&mut validated.history);
        let block = preparer.prepare(block, codes, &validated.updates, &history);
        let tx_ids = if transactions.iter().any(writes_private) {
            transactions.iter().map(|transaction| transaction.tx_id.clone()).collect()
        } else {
            take(&mut transactions).into_iter().map(|transaction| transaction.tx_id).collect()
        };
        Prepared { block, tx_ids, transactions, validated, took: started.elapsed(), memory }
    }
}

fn writes_private(transaction: &Checked) -> bool {
    matches!(&transaction.outcome, Outcome::Endorsed(Ok(endorsed)) if has_private_writes(&endorsed.rwset))
}
