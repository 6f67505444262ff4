//! The threads that prune all channels in turn, and scrub their archive.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use prometheus::{IntGaugeVec, Opts, Registry};
use weft_ledger::BlockStore;
use weft_ledger::pruning::Pruner;
use weft_ops::field::CHANNEL;
use weft_ops::health::Health;
use weft_types::ChannelId;

use super::metrics;
use super::repair::OtherNodes;
use super::rules::{Pruning, with};
use super::scrubber::Scrubber;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// How long a shutdown waits for a turn. A longer one waits for the archive, and can be cut off.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

type List<L> = dyn Fn() -> Vec<(ChannelId, Weak<L>)> + Send + Sync;

/// The running threads.
pub struct Worker<L> {
    /// Metrics and health have no strong reference, so that they keep no store open at the end.
    list: Arc<List<L>>,
    stops: [Sender<()>; 2],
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

impl<L: AsRef<BlockStore> + Send + Sync + 'static> Worker<L> {
    /// Prunes the ledgers that `list` returns at each round, if there are limits, and scrubs their
    /// segments, if there is an archive.
    pub fn start(
        pruning: Pruning,
        registry: &Registry,
        health: &Health,
        others: OtherNodes,
        list: impl Fn() -> Vec<(ChannelId, Weak<L>)> + Send + Sync + 'static,
    ) -> anyhow::Result<Self> {
        let list: Arc<List<L>> = Arc::new(list);
        let shown = Arc::downgrade(&list);
        metrics::register(registry, health, move || {
            let ledgers = shown.upgrade().map(|list| list()).unwrap_or_default();
            let statuses = ledgers.into_iter().filter_map(|(channel, ledger)| {
                Some((channel, with(&ledger, BlockStore::archive_status).ok()??))
            });
            statuses.collect()
        })?;
        let (running, ended) = mpsc::channel::<()>();
        let (stop_scrubbing, stopped) = mpsc::channel::<()>();
        if pruning.archive.is_some() {
            let mut scrubber = Scrubber::<L>::new(pruning.check_bytes_per_second, others);
            let running = running.clone();
            let list = Arc::clone(&list);
            std::thread::Builder::new().name("scrubbing".to_owned()).spawn(move || {
                let _running = running;
                let mut pause = Duration::ZERO;
                while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                    pause = scrubber.round(list());
                }
            })?;
        }

        let gauge = |name: &str, help: &str| {
            let gauge = IntGaugeVec::new(Opts::new(name, help), &[CHANNEL])?;
            registry.register(Box::new(gauge.clone())).map(|()| gauge)
        };
        let mut channels = Channels::<L> {
            pruning,
            states: BTreeMap::new(),
            first_kept: gauge("ledger_first_kept_block", "The first block that is not pruned.")?,
            failing: gauge("ledger_pruning_failing", "1 while blocks cannot be pruned.")?,
        };
        let (stop_pruning, stopped) = mpsc::channel::<()>();
        if channels.pruning.is_on() {
            let list = Arc::clone(&list);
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
        Ok(Self { list, stops: [stop_pruning, stop_scrubbing], ended })
    }

    pub async fn stop(self) {
        let Self { list, stops, ended } = self;
        drop(stops);
        drop(list);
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
