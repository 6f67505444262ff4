//! What a replica counts for its metrics.

use axum::http::StatusCode;
use prometheus::{IntCounterVec, Opts};

/// The counters of this replica.
pub(crate) struct Counters {
    pub requests: IntCounterVec,
    pub submits: IntCounterVec,
}

impl Counters {
    pub(crate) fn new() -> prometheus::Result<Self> {
        let requests = Opts::new("weft_console_requests_total", "Answered requests.");
        let submits = Opts::new("weft_console_submits_total", "Submits, by what came of them.");
        Ok(Self {
            requests: IntCounterVec::new(requests, &["status"])?,
            submits: IntCounterVec::new(submits, &["channel", "outcome"])?,
        })
    }

    pub(crate) fn count_request(&self, status: StatusCode) {
        self.requests.with_label_values(&[status.as_str()]).inc();
    }

    pub(crate) fn count_submit(&self, channel: &str, outcome: &str) {
        self.submits.with_label_values(&[channel, outcome]).inc();
    }
}
