//! The thread that prunes all channels in turn.

use std::collections::BTreeMap;
use std::sync::Weak;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use prometheus::{IntGaugeVec, Opts, Registry};
use weft_ledger::BlockStore;
use weft_ledger::pruning::Pruner;
use weft_ops::field::CHANNEL;
use weft_types::ChannelId;

use super::rules::{Pruning, with};

const POLL_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// How long a shutdown waits for a turn. A longer one waits for the archive, and can be cut off.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// The running thread.
pub struct Worker {
    stop: Sender<()>,
    ended: Receiver<()>,
}

struct Channels<L> {
    pruning: Pruning,
    states: BTreeMap<ChannelId, State<L>>,
    first_kept: IntGaugeVec,
    failing: IntGaugeVec,
}

struct State<L> {
    ledger: Weak<L>,
    pruner: Option<Pruner>,
    failed: Option<Instant>,
}

impl Worker {
    /// Prunes the ledgers that `list` returns at each round, if there are limits.
    pub fn start<L: AsRef<BlockStore> + Send + Sync + 'static>(
        pruning: Pruning,
        registry: &Registry,
        list: impl Fn() -> Vec<(ChannelId, Weak<L>)> + Send + 'static,
    ) -> anyhow::Result<Self> {
        let gauge = |name: &str, help: &str| {
            let gauge = IntGaugeVec::new(Opts::new(name, help), &[CHANNEL])?;
            registry.register(Box::new(gauge.clone())).map(|()| gauge)
        };
        let mut channels = Channels {
            pruning,
            states: BTreeMap::new(),
            first_kept: gauge("ledger_first_kept_block", "The first block that is not pruned.")?,
            failing: gauge("ledger_pruning_failing", "1 while blocks cannot be pruned.")?,
        };
        let (stop, stopped) = mpsc::channel();
        let (running, ended) = mpsc::channel();
        if channels.pruning.is_on() {
            std::thread::Builder::new().name("pruning".to_owned()).spawn(move || {
                let _running = running;
                let waits = |pause| stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout);
                let mut has_more = true;
                while waits(if has_more { Duration::ZERO } else { POLL_INTERVAL }) {
                    channels.forget_closed();
                    has_more = false;
                    for (channel, ledger) in
                        list().into_iter().take_while(|_| waits(Duration::ZERO))
                    {
                        has_more |= channels.turn(&channel, ledger);
                    }
                }
            })?;
        }
        Ok(Self { stop, ended })
    }

    pub async fn stop(self) {
        let Self { stop, ended } = self;
        drop(stop);
        let _ = tokio::task::spawn_blocking(move || ended.recv_timeout(STOP_TIMEOUT)).await;
    }
}

impl<L: AsRef<BlockStore>> Channels<L> {
    fn forget_closed(&mut self) {
        self.states.retain(|channel, state| {
            let is_open = state.ledger.strong_count() > 0;
            for gauge in [&self.first_kept, &self.failing].into_iter().filter(|_| !is_open) {
                let _ = gauge.remove_label_values(&[channel.as_str()]);
            }
            is_open
        });
    }

    fn turn(&mut self, channel: &ChannelId, ledger: Weak<L>) -> bool {
        let state = self.states.entry(channel.clone()).or_insert(State {
            ledger,
            pruner: None,
            failed: None,
        });
        if state.failed.is_some_and(|at| at.elapsed() < RETRY_AFTER) {
            return false;
        }
        let has_more = self.pruning.turn(channel, &state.ledger, &mut state.pruner);
        let Ok(first_kept) = with(&state.ledger, BlockStore::first_kept) else { return false };
        if let Err(error) = &has_more {
            tracing::warn!(%channel, error = format!("{error:#}"), "failed to prune blocks; they stay on the node");
        }
        state.failed = has_more.is_err().then(Instant::now);
        self.first_kept.with_label_values(&[channel.as_str()]).set(first_kept.cast_signed());
        self.failing.with_label_values(&[channel.as_str()]).set(has_more.is_err().into());
        has_more.unwrap_or(false)
    }
}
