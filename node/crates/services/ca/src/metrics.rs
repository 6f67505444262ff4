//! The server's metrics. Those of requests have Fabric CA's names.

use std::time::Duration;

use prometheus::{HistogramOpts, HistogramVec, IntCounterVec, IntGaugeVec, Opts, Registry};
use weft_enrolling::{Authority, Response};

const LABELS: &[&str] = &["ca_name", "api_name", "status_code"];

pub(crate) struct Metrics {
    count: IntCounterVec,
    duration: HistogramVec,
}

impl Metrics {
    pub(crate) fn register(
        registry: &Registry,
        authorities: &[Authority],
    ) -> prometheus::Result<Self> {
        let count =
            IntCounterVec::new(Opts::new("api_request_count", "Requests answered."), LABELS)?;
        let duration = HistogramOpts::new("api_request_duration", "Time to answer, seconds.");
        let duration = HistogramVec::new(duration, LABELS)?;
        let expiry = Opts::new(
            "weft_ca_expiry_seconds",
            "Unix time at which a CA's first certificate expires.",
        );
        let expiry = IntGaugeVec::new(expiry, &["ca_name"])?;
        for one in authorities {
            let ends = one.issuer.chain().chain(one.tls_issuer.chain()).map(|ca| ca.not_after());
            expiry.with_label_values(&[&one.name]).set(ends.min().unwrap_or_default().seconds());
        }
        registry.register(Box::new(count.clone()))?;
        registry.register(Box::new(duration.clone()))?;
        registry.register(Box::new(expiry))?;
        Ok(Self { count, duration })
    }

    pub(crate) fn answered(&self, Response { status, audit, .. }: &Response, after: Duration) {
        let labels = [&*audit.ca, audit.call, &status.to_string()];
        self.count.with_label_values(&labels).inc();
        self.duration.with_label_values(&labels).observe(after.as_secs_f64());
    }
}
