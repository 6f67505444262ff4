//! Checks, signs, encodes and writes large blocks beside the channel's thread, one at a time.

use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Instant;

use bytes::Bytes;
use tokio::sync::oneshot;
use weft_ordering::chain::{ChainError, Effect, carry};
use weft_types::BlockNumber;

use super::published::Published;
use crate::context::nonce;

/// Hashing or writing a smaller block takes less time than waking another thread twice.
const MIN_LARGE_BYTES: usize = 64 << 10;

type Written = Result<(), ChainError>;
type Job = (Effect, oneshot::Sender<Written>);

/// Executes a channel's effects on its store.
pub(super) struct Writer {
    channel: Arc<Published>,
    /// The first large block starts it, so an idle channel has none.
    thread: Option<(mpsc::Sender<Job>, JoinHandle<()>)>,
    lagging: Option<(BlockNumber, oneshot::Receiver<Written>)>,
}

impl Writer {
    pub fn new(channel: Arc<Published>) -> Self {
        Self { channel, thread: None, lagging: None }
    }

    /// Executes or begins an effect on the store; returns any other effect once it is its turn.
    pub async fn execute(&mut self, effect: Effect) -> Result<Option<Effect>, ChainError> {
        if !effect.may_overtake() {
            self.finish().await?;
        }
        if !effect.may_lag() || is_small(envelopes_of(&effect)) {
            return store(&self.channel, effect);
        }
        debug_assert!(self.lagging.is_none());
        let thread = self.thread.take().map_or_else(|| start(&self.channel), Ok)?;
        let (jobs, _) = self.thread.insert(thread);
        let (done, written) = oneshot::channel();
        self.lagging = Some((self.channel.store.height(), written));
        // If the thread has ended, `finish` says so.
        let _ = jobs.send((effect, done));
        Ok(None)
    }

    /// Whether a block was begun, and its result is not known yet.
    pub fn is_lagging(&self) -> bool {
        self.lagging.is_some()
    }

    /// Waits until all blocks are written. Cancelling it loses nothing.
    pub async fn finish(&mut self) -> Written {
        let Some((number, written)) = &mut self.lagging else { return Ok(()) };
        let number = *number;
        let written = written.await;
        self.lagging = None;
        written.map_err(|_| ChainError::Block { number, what: "its writer ended".to_owned() })?
    }
}

impl Drop for Writer {
    /// The thread holds the store, which must be closed when the channel has stopped.
    fn drop(&mut self) {
        if let Some((jobs, thread)) = self.thread.take() {
            drop(jobs);
            let _ = thread.join();
        }
    }
}

/// Whether the channel's thread hashes and writes the block of these envelopes itself.
pub(super) fn is_small(envelopes: &[Bytes]) -> bool {
    envelopes.iter().map(Bytes::len).sum::<usize>() < MIN_LARGE_BYTES
}

fn envelopes_of(effect: &Effect) -> &[Bytes] {
    let Effect::Append { block, .. } = effect else { return &[] };
    weft_types::block::transactions(&block.block)
}

fn start(channel: &Arc<Published>) -> Result<(mpsc::Sender<Job>, JoinHandle<()>), ChainError> {
    let (jobs, received) = mpsc::channel::<Job>();
    let thread = std::thread::Builder::new().name(format!("store-{}", channel.id));
    let channel = Arc::clone(channel);
    let write_all = move || {
        for (effect, done) in received {
            let _ = done.send(store(&channel, effect).map(|_| channel.set_height()));
        }
    };
    Ok((jobs, thread.spawn(write_all).map_err(ChainError::Thread)?))
}

/// Executes an effect on the store, and measures it; returns any other effect.
fn store(channel: &Published, effect: Effect) -> Result<Option<Effect>, ChainError> {
    let started = Instant::now();
    let synced_log = matches!(effect, Effect::Persist { .. }) && effect.syncs();
    let transactions = match &effect {
        Effect::Append { block, .. } => Some(weft_types::block::transactions(&block.block).len()),
        _ => None,
    };
    let context = &channel.context;
    let signer = context.identity.current();
    let rest = carry::out(effect, &channel.store, &*signer, nonce)?;
    let took = started.elapsed().as_secs_f64();
    if let Some(transactions) = transactions {
        context.metrics.block_written(channel.id.as_str(), transactions, took);
    } else if synced_log {
        context.metrics.log_write.observe(took);
    }
    Ok(rest)
}
