//! The links to all peers: one for each, if possible.
//!
//! Fabric's peers keep one stream for each peer and close the older one when another is opened to them
//! (gossip/comm/conn.go, `onConnected`). So this peer opens a stream only where there is none, and uses
//! one that the other side has opened.
//!
//! When both sides open one at the same moment, both can be used. New messages go on the one that the
//! peer with the smaller id has opened, and the other one is closed when it has been idle. A Fabric peer
//! ends its own stream at once and keeps the accepted one: then requests on the ended one are repeated.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use weft_endorsing::gossip::message::PkiId;

use super::link::{Link, RequestError};
use super::stream::SendError;

/// Time in which a peer that failed is used after all others.
const SICK: Duration = Duration::from_secs(10);

pub(super) struct Links {
    peers: Mutex<BTreeMap<PkiId, Arc<PeerLinks>>>,
    /// Ends the links that this peer has opened.
    pub(super) stop: CancellationToken,
}

/// The links to one peer.
#[derive(Default)]
pub(super) struct PeerLinks {
    /// The newest one last.
    links: Mutex<Vec<Arc<Link>>>,
    /// Held while this peer opens a link.
    pub(super) opening: tokio::sync::Mutex<()>,
    failed: Mutex<Option<Instant>>,
}

impl Links {
    pub(super) fn new() -> Self {
        Self { peers: Mutex::default(), stop: CancellationToken::new() }
    }

    pub(super) fn of(&self, id: PkiId) -> Arc<PeerLinks> {
        Arc::clone(self.peers.lock().entry(id).or_default())
    }

    pub(super) fn add(&self, link: Link) -> Arc<Link> {
        let link = Arc::new(link);
        self.of(link.remote.id).links.lock().push(Arc::clone(&link));
        link
    }

    /// Whether a peer has failed recently.
    pub(super) fn is_sick(&self, id: PkiId) -> bool {
        self.peers.lock().get(&id).is_some_and(|peer| peer.is_sick())
    }

    /// Closes links that have been idle for `idle`, a peer's expiry: the other side closes them after twice
    /// as long. Forgets peers without any. `own` is this peer's current id.
    pub(super) fn sweep(&self, own: PkiId, idle: Duration) {
        self.peers.lock().retain(|_, peer| {
            peer.sweep(own, idle);
            !peer.links.lock().is_empty() || peer.is_sick() || Arc::strong_count(peer) > 1
        });
    }
}

impl PeerLinks {
    /// The link for new messages of this peer, whose id is `own`.
    pub(super) fn current(&self, own: PkiId) -> Option<Arc<Link>> {
        let links = self.links.lock();
        let usable = links.iter().filter(|link| link.is_open() && link.own_id == own);
        // Of several equal ones the last.
        usable.max_by_key(|link| link.opened_here == (own < link.remote.id)).cloned()
    }

    fn is_sick(&self) -> bool {
        self.failed.lock().is_some_and(|at| at.elapsed() < SICK)
    }

    /// Records the outcome of a request.
    pub(super) fn record<T>(&self, outcome: &Result<T, RequestError>) {
        match outcome {
            Ok(_) => *self.failed.lock() = None,
            Err(RequestError::Send(SendError::Busy)) => {}
            Err(_) => *self.failed.lock() = Some(Instant::now()),
        }
    }

    /// The side that has opened a link closes it when it is idle. After a renewal of its identity a peer
    /// closes all.
    fn sweep(&self, own: PkiId, idle: Duration) {
        self.links.lock().retain(|link| {
            let is_former = link.own_id != own;
            let idle = if is_former { Duration::ZERO } else { idle };
            if (link.opened_here || is_former) && link.is_idle(idle) {
                link.close();
            }
            link.is_open()
        });
    }
}

#[cfg(test)]
#[path = "links_tests.rs"]
mod tests;
