//! Connections that the header streams of several channels share. Each idle channel opens such a
//! stream twice a minute, and a handshake costs more than the stream.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::transport::Channel as Transport;

use super::source::ServerEndpoint;

const MAX_STREAMS: usize = 16;

/// An older connection gets no new stream, so that one that is dead or no longer trusted runs out.
const MAX_AGE: Duration = Duration::from_secs(5);

/// What streams must have in common to share a connection.
#[derive(PartialEq, Eq)]
pub(super) struct Ends {
    pub(super) server: ServerEndpoint,
    /// The hash of this peer's TLS certificate, which a request names.
    pub(super) certificate: Bytes,
}

struct Shared {
    ends: Ends,
    transport: Weak<Transport>,
    opened: Instant,
}

/// The connections that can take another stream of headers. Each ends with its last stream.
#[derive(Default)]
pub struct SharedConnections(Mutex<Vec<Shared>>);

impl SharedConnections {
    pub(super) fn find(&self, ends: &Ends, now: Instant) -> Option<Arc<Transport>> {
        let mut all = self.0.lock();
        all.retain(|shared| now.duration_since(shared.opened) < MAX_AGE);
        all.iter()
            .filter(|shared| shared.ends == *ends && shared.transport.strong_count() < MAX_STREAMS)
            .find_map(|shared| shared.transport.upgrade())
    }

    pub(super) fn add(&self, ends: Ends, transport: &Arc<Transport>, opened: Instant) {
        self.0.lock().push(Shared { ends, transport: Arc::downgrade(transport), opened });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ends(address: &str, certificate: &'static str) -> Ends {
        let server = ServerEndpoint { address: address.to_owned(), roots: Vec::new() };
        Ends { server, certificate: certificate.into() }
    }

    #[tokio::test]
    async fn a_connection_is_shared_while_it_is_young_in_use_and_not_full() {
        let connect = || Arc::new(Transport::from_static("http://127.0.0.1:1").connect_lazy());
        let connections = SharedConnections::default();
        let now = Instant::now();
        let find = |at| connections.find(&ends("a:1", "own"), at);
        connections.add(ends("a:1", "own"), &connect(), now);
        assert!(find(now).is_none(), "its only stream has ended");

        let first = connect();
        connections.add(ends("a:1", "own"), &first, now);
        assert!(connections.find(&ends("b:1", "own"), now).is_none());
        assert!(connections.find(&ends("a:1", "renewed"), now).is_none());
        let others: Vec<_> = (0..100).filter_map(|_| find(now)).collect();
        assert_eq!(others.len(), MAX_STREAMS - 1);
        drop(others);
        assert!(find(now).is_some());
        assert!(find(now + MAX_AGE).is_none());
    }
}
