//! The metrics of a check that follows a network.

use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};
use weft_ops::health::Health;
use weft_ops::metrics::{BuildInfo, registry};
use weft_ops::service::Operations;
use weft_rpc::https::HttpsOptions;
use weft_rpc::listen::Security;
use weft_settings::{Limits, Logging};
use weft_types::ChannelId;

use crate::answer::CommandError;

pub(super) struct Metrics {
    registry: Registry,
    build: BuildInfo,
    height: IntGaugeVec,
    differences: IntGaugeVec,
    connected: IntGaugeVec,
}

/// The gauges of one channel.
pub(super) struct ChannelMetrics {
    pub height: IntGauge,
    pub differences: IntGauge,
    pub connected: IntGauge,
}

impl Metrics {
    pub(super) fn new() -> Result<Self, prometheus::Error> {
        let build = BuildInfo {
            component: "migrate-check".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            commit: weft_ops::version::commit().to_owned(),
        };
        let registry = registry(&build)?;
        let gauge = |name: &str, help: &str| {
            let gauge = IntGaugeVec::new(Opts::new(name, help), &["channel"])?;
            registry.register(Box::new(gauge.clone())).map(|()| gauge)
        };
        Ok(Self {
            height: gauge("weft_migrate_height", "The height up to which the results are equal.")?,
            differences: gauge(
                "weft_migrate_differences",
                "1 once a block differs, or needs rules that Weft lacks.",
            )?,
            connected: gauge("weft_migrate_comparing", "1 while the peer's blocks are compared.")?,
            registry,
            build,
        })
    }

    pub(super) fn of(&self, channel: &ChannelId) -> ChannelMetrics {
        let labels = [channel.as_str()];
        ChannelMetrics {
            height: self.height.with_label_values(&labels),
            differences: self.differences.with_label_values(&labels),
            connected: self.connected.with_label_values(&labels),
        }
    }

    /// Serves them until the program ends.
    pub(super) async fn serve(&self, address: &str) -> Result<(), CommandError> {
        let logging = Logging { spec: "warn".to_owned(), ..Logging::default() };
        let operations = Operations {
            health: Health::new(),
            registry: self.registry.clone(),
            logging: weft_ops::logging::init(&logging)?,
            build: self.build.clone(),
        };
        let options = HttpsOptions::from(&Limits::default());
        let server = operations.bind(address, options, Security::Plain).await?;
        eprintln!("the metrics are at http://{}/metrics", server.local_addr());
        tokio::spawn(server.serve(std::future::pending()));
        Ok(())
    }
}
