//! Which contracts do not answer, over all their streams and between them: for health, metrics and the
//! programs that restart contracts. [`crate::runs`] decides it for one stream.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::config::RuntimeConfig;
use crate::metrics::RuntimeMetrics;
use crate::runs::Standing;

/// Most hangs that are remembered of a package.
const MAX_HANGS: usize = 32;

/// The peer has given up on a process of a contract, which should be restarted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hang {
    /// The process's end of the connection, `ip:port`.
    pub address: String,
    /// When the peer gave up.
    pub at: SystemTime,
}

/// The contracts of a runtime that do not answer.
#[derive(Debug)]
pub struct Outages {
    records: Mutex<BTreeMap<String, Record>>,
    /// Time after which a server that takes connections and never registers is hung.
    mute_limit: Duration,
    metrics: Option<RuntimeMetrics>,
}

#[derive(Debug, Default)]
struct Record {
    streams: usize,
    unresponsive_streams: usize,
    /// Whether a process has hung or was mute, and none has registered since.
    awaits_registration: bool,
    mute_since: Option<Instant>,
    /// The latest is last.
    hangs: Vec<Hang>,
}

impl Record {
    fn is_lost(&self) -> bool {
        self.awaits_registration && self.streams == 0
    }

    fn is_unresponsive(&self) -> bool {
        self.unresponsive_streams > 0 || self.is_lost()
    }

    fn add_hang(&mut self, address: &str) {
        self.awaits_registration = true;
        self.hangs.retain(|hang| hang.address != address);
        if self.hangs.len() == MAX_HANGS {
            self.hangs.remove(0);
        }
        self.hangs.push(Hang { address: address.to_owned(), at: SystemTime::now() });
    }
}

impl Outages {
    pub(crate) fn new(config: &RuntimeConfig, metrics: Option<RuntimeMetrics>) -> Self {
        let mute_limit = match config.development {
            true => Duration::MAX,
            false => config.execute_timeout.saturating_mul(2),
        };
        Self { records: Mutex::default(), mute_limit, metrics }
    }

    /// The ids of the contracts that do not answer at present.
    #[must_use]
    pub fn unresponsive(&self) -> Vec<String> {
        self.ids_where(Record::is_unresponsive)
    }

    /// The ids of those among them that have no stream.
    #[must_use]
    pub fn lost(&self) -> Vec<String> {
        self.ids_where(Record::is_lost)
    }

    /// The last hang of each process of a contract, the latest last.
    #[must_use]
    pub fn hangs(&self, id: &str) -> Vec<Hang> {
        self.records.lock().get(id).map(|record| record.hangs.clone()).unwrap_or_default()
    }

    /// Follows a stream whose contract has registered, until the result is dropped.
    pub(crate) fn watch<'a>(&'a self, id: &'a str, address: &'a str) -> Watched<'a> {
        self.update(id, |record| {
            record.streams += 1;
            record.awaits_registration = false;
            record.mute_since = None;
        });
        Watched { outages: self, id, address, is_unresponsive: false }
    }

    /// An attempt to dial has failed. `mute` is the address that took the connection and sent nothing,
    /// as the kernel does for a process that is stopped.
    pub(crate) fn on_dial_failed(&self, id: &str, mute: Option<&str>) {
        self.update(id, |record| {
            let Some(address) = mute else {
                record.mute_since = None;
                return;
            };
            record.awaits_registration = true;
            if record.mute_since.get_or_insert_with(Instant::now).elapsed() >= self.mute_limit {
                record.mute_since = None;
                record.add_hang(address);
            }
        });
    }

    /// Stops reporting the lost contracts that no definition uses.
    pub(crate) fn forget_unused(&self, used: &BTreeSet<String>) {
        for id in self.lost().iter().filter(|id| !used.contains(*id)) {
            self.update(id, |record| {
                record.awaits_registration = false;
                record.mute_since = None;
            });
        }
    }

    fn ids_where(&self, is_wanted: fn(&Record) -> bool) -> Vec<String> {
        let records = self.records.lock();
        records.iter().filter(|(_, record)| is_wanted(record)).map(|(id, _)| id.clone()).collect()
    }

    fn update(&self, id: &str, change: impl FnOnce(&mut Record)) {
        let mut records = self.records.lock();
        let record = records.entry(id.to_owned()).or_default();
        change(record);
        if let Some(metrics) = &self.metrics {
            let last_hang = record.hangs.last().map(|hang| hang.at);
            metrics.set_outage(id, record.is_unresponsive(), last_hang);
        }
    }
}

/// One stream's part in the record of its contract.
pub(crate) struct Watched<'a> {
    outages: &'a Outages,
    id: &'a str,
    address: &'a str,
    is_unresponsive: bool,
}

impl Watched<'_> {
    /// The stream's standing has changed.
    pub(crate) fn on_standing(&mut self, standing: Standing) {
        let chaincode = self.id;
        let address = self.address;
        match standing {
            Standing::Answering => tracing::info!(chaincode, address, "a contract answers again"),
            Standing::Unresponsive => {
                tracing::warn!(chaincode, address, "a contract does not answer");
            }
            Standing::Hung => {
                tracing::error!(chaincode, address, "closing the stream of a hung contract");
            }
        }
        let is_unresponsive = standing != Standing::Answering;
        let was_unresponsive = std::mem::replace(&mut self.is_unresponsive, is_unresponsive);
        self.outages.update(chaincode, |record| {
            record.unresponsive_streams += usize::from(is_unresponsive);
            record.unresponsive_streams -= usize::from(was_unresponsive);
            if standing == Standing::Hung {
                record.add_hang(address);
            }
        });
    }
}

impl Drop for Watched<'_> {
    fn drop(&mut self) {
        self.outages.update(self.id, |record| {
            record.streams -= 1;
            record.unresponsive_streams -= usize::from(self.is_unresponsive);
        });
    }
}
