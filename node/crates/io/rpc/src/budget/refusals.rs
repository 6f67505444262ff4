//! The counter of refusals.

use prometheus::{IntCounterVec, Opts, Registry};

use crate::field;
use crate::holder::Holder;

/// Counts refusals by reason and kind of caller. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct Refusals(Option<IntCounterVec>);

impl Refusals {
    /// Registers the counter `grpc_server_refused`.
    ///
    /// # Errors
    /// When the registry has a metric of this name.
    pub fn register(registry: &Registry) -> Result<Self, prometheus::Error> {
        let help = "Connections, calls and messages that were refused for want of a share or time.";
        let labels = [field::REASON, field::CALLER];
        let refused = IntCounterVec::new(Opts::new("grpc_server_refused", help), &labels)?;
        registry.register(Box::new(refused.clone()))?;
        Ok(Self(Some(refused)))
    }

    pub(crate) fn count(&self, reason: &'static str, holder: &Holder) {
        if let Some(refused) = &self.0 {
            refused.with_label_values(&[reason, holder.class()]).inc();
        }
    }
}

/// The reasons of refusals, as labels of metrics.
pub(crate) mod reason {
    pub(crate) const CONNECTIONS: &str = "connections";
    pub(crate) const CALLS: &str = "calls";
    pub(crate) const RECEIVED: &str = "received_bytes";
    pub(crate) const SENT: &str = "sent_bytes";
    pub(crate) const MESSAGE_SIZE: &str = "message_size";
    pub(crate) const FIRST_MESSAGE: &str = "first_message_timeout";
    pub(crate) const MESSAGE: &str = "message_timeout";
}
