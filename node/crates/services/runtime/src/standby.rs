//! The processes of packages that pods run. One process of a package serves, and a further one stands
//! by until that is gone: it has sent REGISTER and gets no answer yet.
//!
//! So a new pod can show that its contract starts and reaches the peer while the old pod still serves.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use tokio::sync::watch;

/// The package of each process that has a stream, by the process's number.
type Streams = BTreeMap<u64, String>;

/// The processes that serve or stand by.
pub(crate) struct Processes {
    streams: watch::Sender<Streams>,
    next: AtomicU64,
}

impl Default for Processes {
    fn default() -> Self {
        // A pod must not take a process from before the peer's restart for one from after it.
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let first = u64::try_from(now.as_micros()).unwrap_or_default();
        Self { streams: watch::Sender::new(Streams::new()), next: AtomicU64::new(first) }
    }
}

impl Processes {
    /// Lists a process of `package` until the result is dropped.
    pub(crate) fn add(&self, package: &str) -> Listed {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        self.streams.send_modify(|streams| {
            streams.insert(number, package.to_owned());
        });
        Listed { streams: self.streams.clone(), number }
    }

    /// The numbers of a package's processes.
    pub(crate) fn of(&self, package: &str) -> Vec<u64> {
        let streams = self.streams.borrow();
        streams.iter().filter(|(_, own)| *own == package).map(|(number, _)| *number).collect()
    }
}

/// A process in the list.
pub(crate) struct Listed {
    streams: watch::Sender<Streams>,
    number: u64,
}

impl Listed {
    /// Waits until the earlier processes of its package are gone.
    pub(crate) async fn turn(&self) {
        let is_first = |streams: &Streams| {
            let own = streams.get(&self.number);
            streams.range(..self.number).all(|(_, package)| Some(package) != own)
        };
        let mut streams = self.streams.subscribe();
        // It fails only without a sender, and this has one.
        let _ = streams.wait_for(is_first).await;
    }
}

impl Drop for Listed {
    fn drop(&mut self) {
        self.streams.send_modify(|streams| {
            streams.remove(&self.number);
        });
    }
}
