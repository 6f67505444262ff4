//! The parts that all transactions and connections of a runtime share.

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use crate::config::RuntimeConfig;
use crate::metrics::RuntimeMetrics;
use crate::package::PackageStore;
use crate::registry::Registry;
use crate::resolver::Resolver;

/// The parts of a runtime that its tasks use.
pub(crate) struct Shared {
    pub(crate) config: RuntimeConfig,
    pub(crate) packages: PackageStore,
    pub(crate) registry: Registry,
    pub(crate) resolver: Arc<dyn Resolver>,
    pub(crate) metrics: Option<RuntimeMetrics>,
    pub(crate) shutdown: CancellationToken,
}
