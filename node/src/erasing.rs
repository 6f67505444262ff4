//! The thread that erases purged values, in one channel after another.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use weft_committer::private::erasure::Eraser;
use weft_ledger::Ledger;
use weft_ledger::kv::KvError;
use weft_ops::health::Health;
use weft_types::{BlockNumber, ChannelId};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The open ledgers. Nothing here keeps one open between two turns.
type Ledgers = Vec<(ChannelId, Weak<Ledger>)>;
/// [`Eraser::erased_below`] of each open ledger, at its last turn.
type Erased = Arc<Mutex<BTreeMap<ChannelId, BlockNumber>>>;

/// The thread ends after its present turn when this is dropped.
pub struct Erasing {
    _stop: Sender<()>,
}

impl Erasing {
    /// Erases in the ledgers that `list` returns, and adds the outcome to the node's report.
    pub fn start(
        interval: Duration,
        health: &Health,
        list: impl Fn() -> Ledgers + Send + 'static,
    ) -> std::io::Result<Self> {
        let mut erasers = Erasers { interval, open: BTreeMap::new(), erased: Erased::default() };
        let erased = Arc::clone(&erasers.erased);
        health.reporter().add(move |report| {
            for (channel, height) in &*erased.lock() {
                if let Some(own) = report.channels.get_mut(channel.as_str()) {
                    own.holdings.erased_below = Some(own.height.min(*height));
                }
            }
        });
        let (stop, stopped) = mpsc::channel();
        std::thread::Builder::new().name("erasing".to_owned()).spawn(move || {
            while stopped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                erasers.round(list());
            }
        })?;
        Ok(Self { _stop: stop })
    }
}

struct Erasers {
    interval: Duration,
    open: BTreeMap<ChannelId, (Weak<Ledger>, Eraser)>,
    erased: Erased,
}

impl Erasers {
    fn round(&mut self, ledgers: Ledgers) {
        self.open.retain(|_, (ledger, _)| ledger.strong_count() > 0);
        self.erased.lock().retain(|channel, _| self.open.contains_key(channel));
        for (channel, ledger) in ledgers {
            let Some(ledger) = ledger.upgrade() else { continue };
            if let Err(error) = self.turn(&channel, &ledger) {
                tracing::warn!(%channel, error = weft_base::report(&error), "failed to erase purged values");
            }
        }
    }

    fn turn(&mut self, channel: &ChannelId, ledger: &Arc<Ledger>) -> Result<(), KvError> {
        let (_, eraser) = match self.open.entry(channel.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                new.insert((Arc::downgrade(ledger), Eraser::new(ledger, self.interval)?))
            }
        };
        eraser.turn(ledger, Instant::now)?;
        let height = eraser.erased_below(ledger)?;
        self.erased.lock().insert(channel.clone(), height);
        Ok(())
    }
}
