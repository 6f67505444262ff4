//! When a node is asked to end.

use anyhow::Context;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// SIGTERM (what Kubernetes sends) and SIGINT (Ctrl-C). From when this is made on neither is lost:
/// a process that is the first of its container and waits for none is not ended by them at all.
pub struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    /// Begins to listen.
    pub fn listen() -> anyhow::Result<Self> {
        let of = |kind| signal(kind).context("failed to listen for signals");
        // Fabric's nodes log their stacks at SIGUSR1, so runbooks send it. It must not end a node.
        drop(of(SignalKind::user_defined1())?);
        Ok(Self {
            terminate: of(SignalKind::terminate())?,
            interrupt: of(SignalKind::interrupt())?,
        })
    }

    /// Completes on a signal and says which it was.
    pub async fn requested(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}
