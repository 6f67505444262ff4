//! Metrics of the runtime, with Fabric's names (core/chaincode/metrics.go). The label
//! `chaincode` is the id that the contract registers under.

use std::collections::HashMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use prometheus::core::{Collector, MetricVec, MetricVecBuilder};
use prometheus::proto::Metric;
use prometheus::{
    GaugeVec, HistogramOpts, HistogramVec, IntCounterVec, IntGaugeVec, Opts, Registry,
};
use weft_protos::peer::chaincode_message::Type;

use weft_ops::field::CHANNEL;
use weft_report::NodeReport;

use crate::query_metrics::QueryMetrics;

/// The id of a contract's registration, in labels and fields.
pub const CHAINCODE: &str = "chaincode";
/// Kind of a request, in labels and fields.
const TYPE: &str = "type";
/// Whether a request succeeded.
const SUCCESS: &str = "success";

const BUCKETS: [f64; 12] =
    [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1.0, 5.0, 30.0];
/// Builds take minutes.
const BUILD_BUCKETS: [f64; 8] = [1.0, 5.0, 15.0, 30.0, 60.0, 120.0, 300.0, 600.0];

/// Metrics of a runtime. Clones share them.
#[derive(Debug, Clone)]
pub struct RuntimeMetrics {
    connected: IntGaugeVec,
    unresponsive: IntGaugeVec,
    last_hang: GaugeVec,
    build_duration: HistogramVec,
    restarts: IntCounterVec,
    launch_duration: HistogramVec,
    launch_failures: IntCounterVec,
    execute_duration: HistogramVec,
    execute_timeouts: IntCounterVec,
    requests: IntCounterVec,
    pub(crate) queries: QueryMetrics,
}

impl RuntimeMetrics {
    /// Registers the metrics.
    ///
    /// # Errors
    /// Fails when the registry has metrics of these names.
    pub fn register(registry: &Registry) -> Result<Self, prometheus::Error> {
        let counter = |name: &str, help: &str, labels: &[&str]| {
            let counter = IntCounterVec::new(Opts::new(name, help), labels)?;
            registry.register(Box::new(counter.clone())).map(|()| counter)
        };
        let histogram = |name: &str, help: &str, labels: &[&str]| {
            let options = HistogramOpts::new(name, help).buckets(BUCKETS.to_vec());
            let histogram = HistogramVec::new(options, labels)?;
            registry.register(Box::new(histogram.clone())).map(|()| histogram)
        };
        let connected = Opts::new("chaincode_connections", "Streams to the chaincode.");
        let connected = IntGaugeVec::new(connected, &[CHAINCODE])?;
        registry.register(Box::new(connected.clone()))?;
        let unresponsive =
            Opts::new("chaincode_unresponsive", "1 while the contract does not answer.");
        let unresponsive = IntGaugeVec::new(unresponsive, &[CHAINCODE])?;
        registry.register(Box::new(unresponsive.clone()))?;
        let last_hang = Opts::new(
            "chaincode_last_hang_timestamp_seconds",
            "When the peer last gave up on a process of the contract; 0 if never.",
        );
        let last_hang = GaugeVec::new(last_hang, &[CHAINCODE])?;
        registry.register(Box::new(last_hang.clone()))?;
        let builds = HistogramOpts::new(
            "chaincode_build_duration",
            "Time to build a chaincode package, in seconds.",
        );
        let builds = builds.buckets(BUILD_BUCKETS.to_vec());
        let build_duration = HistogramVec::new(builds, &[CHAINCODE, SUCCESS])?;
        registry.register(Box::new(build_duration.clone()))?;
        Ok(Self {
            connected,
            unresponsive,
            last_hang,
            queries: QueryMetrics::register(registry)?,
            build_duration,
            restarts: counter(
                "chaincode_restarts",
                "Restarts of a contract that the peer runs.",
                &[CHAINCODE],
            )?,
            launch_duration: histogram(
                "chaincode_launch_duration",
                "Time to connect to a chaincode, in seconds.",
                &[CHAINCODE, SUCCESS],
            )?,
            launch_failures: counter(
                "chaincode_launch_failures",
                "Failed attempts to connect to a chaincode.",
                &[CHAINCODE],
            )?,
            execute_duration: histogram(
                "chaincode_execute_duration",
                "Time of a chaincode's transaction, in seconds.",
                &[CHANNEL, CHAINCODE],
            )?,
            execute_timeouts: counter(
                "chaincode_execute_timeouts",
                "Transactions that a chaincode did not answer in time.",
                &[CHAINCODE],
            )?,
            requests: counter(
                "chaincode_shim_requests_completed",
                "Requests of chaincodes that were answered.",
                &[TYPE, CHANNEL, CHAINCODE, SUCCESS],
            )?,
        })
    }

    /// Adds the contracts to the peer's report.
    pub fn add_contracts(&self, report: &mut NodeReport) {
        let contracts = &mut report.contracts;
        for (id, series) in by_contract(&self.connected) {
            contracts.entry(id).or_default().connections =
                Some(series.get_gauge().get_value() as u64);
        }
        for (id, series) in by_contract(&self.launch_failures) {
            contracts.entry(id).or_default().launch_failures =
                series.get_counter().get_value() as u64;
        }
        for (id, series) in by_contract(&self.unresponsive) {
            contracts.entry(id).or_default().is_unresponsive = series.get_gauge().get_value() > 0.0;
        }
        for (id, series) in by_contract(&self.last_hang) {
            contracts.entry(id).or_default().last_hang_ms =
                (series.get_gauge().get_value() * 1e3) as u64;
        }
    }

    pub(super) fn connected(&self, chaincode: &str) {
        self.connected.with_label_values(&[chaincode]).inc();
    }

    pub(super) fn disconnected(&self, chaincode: &str) {
        self.connected.with_label_values(&[chaincode]).dec();
    }

    pub(super) fn set_outage(
        &self,
        chaincode: &str,
        is_unresponsive: bool,
        last_hang: Option<SystemTime>,
    ) {
        self.unresponsive.with_label_values(&[chaincode]).set(i64::from(is_unresponsive));
        let since_epoch = last_hang.and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let seconds = since_epoch.unwrap_or_default().as_secs_f64();
        self.last_hang.with_label_values(&[chaincode]).set(seconds);
    }

    pub(super) fn built(&self, chaincode: &str, took: Duration, success: bool) {
        let labels = [chaincode, text(success)];
        self.build_duration.with_label_values(&labels).observe(took.as_secs_f64());
    }

    /// Removes the series of a contract that no longer runs.
    pub(super) fn forget(&self, chaincode: &str) {
        remove_series(&self.connected, chaincode);
        remove_series(&self.unresponsive, chaincode);
        remove_series(&self.last_hang, chaincode);
        for histogram in [&self.build_duration, &self.launch_duration, &self.execute_duration] {
            remove_series(histogram, chaincode);
        }
        for counter in
            [&self.restarts, &self.launch_failures, &self.execute_timeouts, &self.requests]
        {
            remove_series(counter, chaincode);
        }
    }

    pub(super) fn restarted(&self, chaincode: &str) {
        self.restarts.with_label_values(&[chaincode]).inc();
    }

    pub(super) fn launched(&self, chaincode: &str, took: Duration, success: bool) {
        let labels = [chaincode, text(success)];
        self.launch_duration.with_label_values(&labels).observe(took.as_secs_f64());
        if !success {
            self.launch_failures.with_label_values(&[chaincode]).inc();
        }
    }

    pub(super) fn executed(&self, channel: &str, chaincode: &str, took: Duration) {
        let labels = [channel, chaincode];
        self.execute_duration.with_label_values(&labels).observe(took.as_secs_f64());
    }

    pub(super) fn timed_out(&self, chaincode: &str) {
        self.execute_timeouts.with_label_values(&[chaincode]).inc();
    }

    pub(super) fn answered(&self, kind: Type, channel: &str, chaincode: &str, success: bool) {
        let labels = [kind.as_str_name(), channel, chaincode, text(success)];
        self.requests.with_label_values(&labels).inc();
    }
}

/// The series of a metric whose only label is the contract's id.
fn by_contract<T: MetricVecBuilder>(metric: &MetricVec<T>) -> Vec<(String, Metric)> {
    let families = metric.collect();
    let all = families.iter().flat_map(|family| family.get_metric());
    all.filter_map(|series| Some((series.get_label().first()?.value().to_owned(), series.clone())))
        .collect()
}

fn remove_series<T: MetricVecBuilder>(metric: &MetricVec<T>, chaincode: &str) {
    for family in metric.collect() {
        for series in family.get_metric() {
            let pairs = series.get_label().iter().map(|label| (label.name(), label.value()));
            let labels: HashMap<&str, &str> = pairs.collect();
            if labels.get(CHAINCODE) == Some(&chaincode) {
                // It fails only for a series that is gone already.
                let _ = metric.remove(&labels);
            }
        }
    }
}

fn text(value: bool) -> &'static str {
    if value { "true" } else { "false" }
}
