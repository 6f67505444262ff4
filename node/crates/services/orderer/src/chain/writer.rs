//! Signs, encodes and writes large blocks beside the channel's thread, one at a time.

use std::sync::Arc;
use std::time::Instant;

use tokio::task::JoinHandle;
use weft_ordering::chain::{ChainError, Effect, carry};
use weft_types::BlockNumber;

use super::published::Published;
use crate::context::nonce;

/// Writing a smaller block takes less time than waking another thread twice.
const MIN_LAGGING_BYTES: usize = 64 << 10;

/// Executes a channel's effects on its store.
pub(super) struct Writer {
    channel: Arc<Published>,
    lagging: Option<(BlockNumber, JoinHandle<Result<(), ChainError>>)>,
}

impl Writer {
    pub fn new(channel: Arc<Published>) -> Self {
        Self { channel, lagging: None }
    }

    /// Executes or begins an effect on the store; returns any other effect once it is its turn.
    pub async fn execute(&mut self, effect: Effect) -> Result<Option<Effect>, ChainError> {
        if !effect.may_overtake() {
            self.finish().await?;
        }
        if !effect.may_lag() || block_bytes(&effect) < MIN_LAGGING_BYTES {
            return store(&self.channel, effect);
        }
        debug_assert!(self.lagging.is_none());
        let number = self.channel.store.height();
        let channel = Arc::clone(&self.channel);
        let write = move || store(&channel, effect).map(|_| channel.set_height());
        self.lagging = Some((number, self.channel.context.runtime.spawn_blocking(write)));
        Ok(None)
    }

    /// Whether a block was begun, and its result is not known yet.
    pub fn is_lagging(&self) -> bool {
        self.lagging.is_some()
    }

    /// Waits until all blocks are written. Cancelling it loses nothing.
    pub async fn finish(&mut self) -> Result<(), ChainError> {
        let Some((number, task)) = &mut self.lagging else { return Ok(()) };
        let number = *number;
        let written = task.await;
        self.lagging = None;
        written.map_err(|error| ChainError::Block { number, what: error.to_string() })?
    }
}

fn block_bytes(effect: &Effect) -> usize {
    let Effect::Append { block, .. } = effect else { return 0 };
    weft_types::block::transactions(&block.block).iter().map(|envelope| envelope.len()).sum()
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
