//! The snapshots of a channel: requests for them, and their export beside the commits
//! (Fabric: core/ledger/kvledger/snapshot_mgmt.go).
//!
//! A request for a later block is stored with the ledger. When that block is written, the writer
//! takes a view of the store and goes on; another thread exports the view.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Instant;

use parking_lot::Mutex;
use weft_base::report;
use weft_ledger::Ledger;
use weft_ledger::base::LedgerView;
use weft_ledger::kv::column::SNAPSHOT_REQUESTS;
use weft_ledger::kv::{Batch, Durability, KvError};
use weft_snapshot::{Directory, Progress, SnapshotError};
use weft_types::BlockNumber;

/// Most requests of a channel. Each one whose block has come holds a view of the store.
const MAX_REQUESTS: usize = 64;

/// A request is refused. The texts are Fabric's where it has the case.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// The ledger has moved on.
    #[error(
        "requested snapshot for block number {block} cannot be less than the last committed block number {last}"
    )]
    Passed {
        /// The requested block.
        block: BlockNumber,
        /// The newest block.
        last: BlockNumber,
    },
    /// The snapshot exists.
    #[error("snapshot already generated for block number {0}")]
    Exists(BlockNumber),
    /// It is requested already.
    #[error("duplicate snapshot request for block number {0}")]
    Duplicate(BlockNumber),
    /// There is nothing to cancel.
    #[error("no snapshot request exists for block number {0}")]
    Unknown(BlockNumber),
    /// Its export has begun.
    #[error("cannot cancel the snapshot request because it is under processing")]
    Begun,
    /// The limit of requests is reached.
    #[error("{MAX_REQUESTS} snapshots of this channel are pending: cancel one, or wait")]
    TooMany,
    /// The peer has no directory for snapshots.
    #[error(
        "this peer encrypts its state, and a snapshot has it in plain: set ledger.snapshotDir to allow snapshots"
    )]
    NoDirectory,
    /// The channel has stopped.
    #[error("the channel has stopped at this peer")]
    Closed,
    /// The ledger's store failed.
    #[error("failed to store the requests for snapshots")]
    Store(#[from] KvError),
}

/// The snapshots of one channel. All methods may block.
pub struct Snapshots {
    ledger: Arc<Ledger>,
    directory: Option<Directory>,
    queue: Mutex<Queue>,
    /// Held during an export, so that they follow one another.
    turn: Mutex<()>,
}

#[derive(Default)]
struct Queue {
    /// As stored. A block stays here until its export has ended.
    requested: BTreeSet<BlockNumber>,
    exports: BTreeMap<BlockNumber, Arc<Progress>>,
    threads: Vec<JoinHandle<()>>,
    failure: Option<(BlockNumber, String)>,
    is_closed: bool,
}

impl Snapshots {
    pub(crate) fn new(ledger: Arc<Ledger>, root: Option<&Path>) -> Arc<Self> {
        let directory = root.map(|root| Directory::new(root, ledger.channel_id()));
        Arc::new(Self { ledger, directory, queue: Mutex::default(), turn: Mutex::new(()) })
    }

    /// Takes up the requests of an earlier run, before any block is committed.
    pub(crate) fn resume(self: &Arc<Self>) -> Result<(), KvError> {
        let Some(directory) = &self.directory else { return Ok(()) };
        if let Err(error) = directory.clean() {
            tracing::warn!(error = report(&error), "failed to delete unfinished snapshots");
        }
        let mut queue = self.queue.lock();
        queue.requested = SNAPSHOT_REQUESTS.get(&**self.ledger.kv())?.unwrap_or_default();
        let last = self.ledger.height().saturating_sub(1);
        for block in Vec::from_iter(queue.requested.range(..=last).copied()) {
            if directory.path(block).exists() {
                self.end(&mut queue, block, None);
            } else if block == last {
                self.begin(&mut queue, LedgerView::of(&self.ledger)?);
            } else {
                let reason = "the export was interrupted, and later blocks are committed";
                self.end(&mut queue, block, Some(reason.to_owned()));
            }
        }
        Ok(())
    }

    /// The completed snapshots.
    ///
    /// # Errors
    /// [`RequestError::NoDirectory`].
    pub fn directory(&self) -> Result<&Directory, RequestError> {
        self.directory.as_ref().ok_or(RequestError::NoDirectory)
    }

    /// Asks for a snapshot after a block; 0 stands for the newest one. Returns that block.
    ///
    /// # Errors
    /// [`RequestError`].
    pub fn request(self: &Arc<Self>, block: BlockNumber) -> Result<BlockNumber, RequestError> {
        let directory = self.directory()?;
        // Under the lock, so that the writer cannot pass the block unnoticed.
        let mut queue = self.queue.lock();
        let view = LedgerView::of(&self.ledger)?;
        let last = view.last_block();
        let block = if block == 0 { last } else { block };
        match () {
            () if queue.is_closed => return Err(RequestError::Closed),
            () if block < last => return Err(RequestError::Passed { block, last }),
            () if directory.path(block).exists() => return Err(RequestError::Exists(block)),
            () if queue.requested.contains(&block) => return Err(RequestError::Duplicate(block)),
            () if queue.requested.len() >= MAX_REQUESTS => return Err(RequestError::TooMany),
            () => {}
        }
        let mut requested = queue.requested.clone();
        requested.insert(block);
        self.store(&requested, Durability::Synced)?;
        queue.requested = requested;
        queue.failure = None;
        if block == last {
            self.begin(&mut queue, view);
        }
        Ok(block)
    }

    /// Takes back the request for a block that has not come yet.
    ///
    /// # Errors
    /// [`RequestError`].
    pub fn cancel(&self, block: BlockNumber) -> Result<(), RequestError> {
        let mut queue = self.queue.lock();
        if queue.exports.contains_key(&block) {
            return Err(RequestError::Begun);
        }
        let mut requested = queue.requested.clone();
        if !requested.remove(&block) {
            return Err(RequestError::Unknown(block));
        }
        self.store(&requested, Durability::Synced)?;
        queue.requested = requested;
        Ok(())
    }

    /// The requested blocks, each with the bytes that its export has written.
    #[must_use]
    pub fn pending(&self) -> BTreeMap<BlockNumber, u64> {
        let queue = self.queue.lock();
        let written = |block| queue.exports.get(block).map_or(0, |progress| progress.bytes());
        queue.requested.iter().map(|block| (*block, written(block))).collect()
    }

    /// The block and the error of an export that has failed since the last request.
    #[must_use]
    pub fn failure(&self) -> Option<(BlockNumber, String)> {
        self.queue.lock().failure.clone()
    }

    /// Called by the writer after each block, before it writes the next one.
    pub(crate) fn written(self: &Arc<Self>, block: BlockNumber) {
        let mut queue = self.queue.lock();
        if queue.requested.contains(&block) && !queue.exports.contains_key(&block) {
            match LedgerView::of(&self.ledger) {
                Ok(view) => self.begin(&mut queue, view),
                Err(error) => self.end(&mut queue, block, Some(report(&error))),
            }
        }
    }

    /// Stops the exports, and waits until they have released the ledger. Their requests stay.
    pub(crate) fn close(&self) {
        let mut queue = self.queue.lock();
        queue.is_closed = true;
        queue.exports.values().for_each(|progress| progress.stop());
        let threads = std::mem::take(&mut queue.threads);
        drop(queue);
        for thread in threads {
            // A panic has been logged.
            let _ = thread.join();
        }
    }

    fn begin(self: &Arc<Self>, queue: &mut Queue, view: LedgerView) {
        let block = view.last_block();
        let progress = Arc::new(Progress::default());
        queue.exports.insert(block, Arc::clone(&progress));
        queue.threads.retain(|thread| !thread.is_finished());
        let snapshots = Arc::clone(self);
        let builder = thread::Builder::new().name(format!("snapshot-{}", self.ledger.channel_id()));
        match builder.spawn(move || snapshots.export(&view, &progress)) {
            Ok(thread) => queue.threads.push(thread),
            Err(error) => {
                self.end(queue, block, Some(format!("failed to start a thread: {error}")))
            }
        }
    }

    fn export(&self, view: &LedgerView, progress: &Progress) {
        let Some(directory) = &self.directory else { return };
        let _turn = self.turn.lock();
        let started = Instant::now();
        let block = view.last_block();
        let failure = match directory.export(view, progress) {
            Ok(stored) => {
                tracing::info!(
                    channel = %self.ledger.channel_id(), block, hash = %stored.metadata.hash,
                    bytes = stored.bytes, took = ?started.elapsed(), "wrote a snapshot"
                );
                None
            }
            Err(SnapshotError::Stopped) => return,
            Err(error) => Some(report(&error)),
        };
        self.end(&mut self.queue.lock(), block, failure);
    }

    fn end(&self, queue: &mut Queue, block: BlockNumber, failure: Option<String>) {
        let channel = self.ledger.channel_id();
        queue.exports.remove(&block);
        queue.requested.remove(&block);
        if let Some(reason) = failure {
            tracing::error!(%channel, block, reason, "failed to write a snapshot");
            queue.failure = Some((block, reason));
        }
        // If this write is lost, the next start ends the request.
        if let Err(error) = self.store(&queue.requested, Durability::Buffered) {
            tracing::warn!(%channel, error = report(&error), "failed to end a snapshot request");
        }
    }

    fn store(&self, blocks: &BTreeSet<BlockNumber>, durability: Durability) -> Result<(), KvError> {
        let mut batch = Batch::new();
        batch.put_record(SNAPSHOT_REQUESTS, blocks.clone());
        self.ledger.kv().write(batch, durability)
    }
}
