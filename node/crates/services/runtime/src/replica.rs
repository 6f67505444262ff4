//! One of the processes that the peer runs for a package, and its stream. Each process has a
//! certificate of its own, by which its registration is recognized.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::connection::Connection;

/// What a process's supervisor and its registration know of each other.
#[derive(Default)]
pub(crate) struct Replica(Mutex<State>);

#[derive(Default)]
struct State {
    /// DER; `None` while no process runs.
    certificate: Option<Vec<u8>>,
    /// The last stream since the process started.
    stream: Option<Arc<Connection>>,
}

impl Replica {
    /// A process with this certificate is about to start.
    pub(crate) fn on_starting(&self, certificate: Vec<u8>) {
        *self.0.lock() = State { certificate: Some(certificate), stream: None };
    }

    /// The process has exited.
    pub(crate) fn on_exited(&self) {
        self.0.lock().certificate = None;
    }

    /// Takes a stream that shows the process's certificate, unless the process has one already.
    pub(crate) fn takes(&self, connection: &Arc<Connection>, certificate: &[u8]) -> bool {
        let mut state = self.0.lock();
        let is_own = state.certificate.as_deref() == Some(certificate)
            && !state.stream.as_ref().is_some_and(|stream| stream.is_open());
        if is_own {
            state.stream = Some(Arc::clone(connection));
        }
        is_own
    }

    /// Counts a stream as the process's, whatever its certificate.
    pub(crate) fn adopt(&self, connection: &Arc<Connection>) {
        self.0.lock().stream = Some(Arc::clone(connection));
    }

    /// The last stream, open or not.
    pub(crate) fn stream(&self) -> Option<Arc<Connection>> {
        self.0.lock().stream.clone()
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.stream().is_some_and(|stream| stream.is_open())
    }

    /// Whether a process that the peer has started is connected.
    pub(crate) fn serves(&self) -> bool {
        let has_process = self.0.lock().certificate.is_some();
        has_process && self.is_connected()
    }
}
