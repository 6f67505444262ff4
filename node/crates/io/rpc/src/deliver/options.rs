//! Limits, clock and metrics of a Deliver service.

use std::sync::Arc;
use std::time::Duration;

use prometheus::{IntCounter, IntCounterVec, Opts, Registry};
use tokio_util::sync::CancellationToken;
use weft_settings::Limits;
use weft_types::Timestamp;

use super::TlsBinding;
use crate::{clock, field};

/// The clock.
pub type Clock = Arc<dyn Fn() -> Timestamp + Send + Sync>;

/// The system's clock.
pub fn system_clock() -> Clock {
    Arc::new(clock::now)
}

/// Options of a Deliver service.
#[derive(Clone)]
pub struct DeliverOptions {
    /// Largest difference between a request's time and the node's.
    pub time_window: Duration,
    /// Whether requests are bound to the client's TLS certificate.
    pub binding: TlsBinding,
    /// Open calls with an authorized request, shared by organizations; more get RESOURCE_EXHAUSTED.
    pub max_streams: usize,
    /// Blocks read ahead for one call.
    pub buffer: usize,
    /// The clock.
    pub clock: Clock,
    /// Ends all calls with UNAVAILABLE, so that a server can stop.
    pub shutdown: CancellationToken,
    /// Metrics, if wanted.
    pub metrics: Option<DeliverMetrics>,
}

impl DeliverOptions {
    /// A node's limits, the system's clock, and no metrics.
    pub fn new(limits: &Limits, binding: TlsBinding, shutdown: CancellationToken) -> Self {
        Self {
            time_window: limits.time_window,
            binding,
            max_streams: limits.deliver_streams,
            buffer: limits.deliver_buffer,
            clock: system_clock(),
            shutdown,
            metrics: None,
        }
    }
}

impl std::fmt::Debug for DeliverOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DeliverOptions")
            .field("time_window", &self.time_window)
            .field("binding", &self.binding)
            .field("max_streams", &self.max_streams)
            .field("buffer", &self.buffer)
            .finish_non_exhaustive()
    }
}

/// Counters of Deliver calls, with the names of Fabric's.
#[derive(Debug, Clone)]
pub struct DeliverMetrics {
    pub(super) opened: IntCounter,
    pub(super) closed: IntCounter,
    pub(super) received: IntCounterVec,
    pub(super) completed: IntCounterVec,
    pub(super) blocks: IntCounterVec,
}

impl DeliverMetrics {
    /// Registers the counters `deliver_streams_opened`, `deliver_streams_closed`,
    /// `deliver_requests_received`, `deliver_requests_completed` and `deliver_blocks_sent`.
    ///
    /// # Errors
    /// When the registry has metrics of these names.
    pub fn register(registry: &Registry) -> Result<Self, prometheus::Error> {
        let request = [field::CHANNEL, field::DATA_TYPE];
        let ended = [field::CHANNEL, field::DATA_TYPE, field::STATUS];
        let vec = |name: &str, help: &str, labels: &[&str]| {
            IntCounterVec::new(Opts::new(name, help), labels)
        };
        let metrics = Self {
            opened: IntCounter::new("deliver_streams_opened", "Deliver calls begun.")?,
            closed: IntCounter::new("deliver_streams_closed", "Deliver calls ended.")?,
            received: vec("deliver_requests_received", "Seek requests received.", &request)?,
            completed: vec("deliver_requests_completed", "Seek requests answered.", &ended)?,
            blocks: vec("deliver_blocks_sent", "Blocks sent.", &request)?,
        };
        registry.register(Box::new(metrics.opened.clone()))?;
        registry.register(Box::new(metrics.closed.clone()))?;
        registry.register(Box::new(metrics.received.clone()))?;
        registry.register(Box::new(metrics.completed.clone()))?;
        registry.register(Box::new(metrics.blocks.clone()))?;
        Ok(metrics)
    }
}
