//! The open connections.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::caller::PeerCertificates;

/// The open connections of a listener. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct Connections(Arc<Mutex<Open>>);

#[derive(Debug, Default)]
struct Open {
    next: u64,
    entries: HashMap<u64, (PeerCertificates, CancellationToken)>,
}

impl Connections {
    /// The number of open connections, without those in the handshake.
    pub fn len(&self) -> usize {
        self.0.lock().entries.len()
    }

    /// Whether none is open.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Closes all, without waiting for calls to end.
    pub fn close_all(&self) {
        self.close_if(|_| true);
    }

    pub(super) fn close_if(&self, refused: impl Fn(&PeerCertificates) -> bool) {
        // Verification is slow, so it happens outside the lock.
        let entries: Vec<_> = self.0.lock().entries.values().cloned().collect();
        for (certificates, token) in entries {
            if refused(&certificates) {
                token.cancel();
            }
        }
    }

    pub(super) fn add(&self, certificates: PeerCertificates) -> Entry {
        let token = CancellationToken::new();
        let mut open = self.0.lock();
        let id = open.next;
        open.next += 1;
        open.entries.insert(id, (certificates, token.clone()));
        Entry { id, token, connections: self.clone() }
    }
}

/// A connection among the open ones.
pub(super) struct Entry {
    id: u64,
    pub(super) token: CancellationToken,
    connections: Connections,
}

impl Drop for Entry {
    fn drop(&mut self) {
        self.connections.0.lock().entries.remove(&self.id);
    }
}
