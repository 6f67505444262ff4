//! The processes of packages that pods run, by number. With the numbers, a pod finds out whether its
//! own process has reached the peer, and has it drained before it stops.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;

use crate::connection::Connection;

/// The processes that have a stream.
pub(crate) struct Processes {
    streams: Mutex<BTreeMap<u64, Arc<Connection>>>,
    next: AtomicU64,
}

impl Default for Processes {
    fn default() -> Self {
        // A pod must not take a process from before the peer's restart for one from after it.
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let first = u64::try_from(now.as_micros()).unwrap_or_default();
        Self { streams: Mutex::default(), next: AtomicU64::new(first) }
    }
}

impl Processes {
    /// Lists a process until the result is dropped.
    pub(crate) fn add(&self, connection: &Arc<Connection>) -> Listed<'_> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        self.streams.lock().insert(number, Arc::clone(connection));
        Listed { processes: self, number }
    }

    /// The processes of a package.
    pub(crate) fn of(&self, package: &str) -> BTreeMap<u64, Arc<Connection>> {
        let streams = self.streams.lock();
        let own = streams.iter().filter(|(_, connection)| connection.id() == package);
        own.map(|(number, connection)| (*number, Arc::clone(connection))).collect()
    }
}

/// A process in the list.
pub(crate) struct Listed<'a> {
    processes: &'a Processes,
    number: u64,
}

impl Drop for Listed<'_> {
    fn drop(&mut self) {
        self.processes.streams.lock().remove(&self.number);
    }
}

/// The host of `IP:PORT`.
pub(crate) fn host_of(address: &str) -> Option<IpAddr> {
    Some(address.parse::<SocketAddr>().ok()?.ip().to_canonical())
}

/// Whether `IP:PORT` is known to be on another host than the caller. A pod may have an address of
/// each family.
pub(crate) fn is_elsewhere(address: &str, caller: IpAddr) -> bool {
    let caller = caller.to_canonical();
    host_of(address).is_some_and(|host| host.is_ipv4() == caller.is_ipv4() && host != caller)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_address_of_the_same_family_is_another_pod() {
        let caller: IpAddr = "::ffff:10.0.0.7".parse().unwrap();
        assert!(is_elsewhere("10.0.0.8:4000", caller));
        assert!(!is_elsewhere("10.0.0.7:4000", caller));
        assert!(!is_elsewhere("[::ffff:10.0.0.7]:4000", caller));
        assert!(!is_elsewhere("[fd00::8]:4000", caller));
    }
}
