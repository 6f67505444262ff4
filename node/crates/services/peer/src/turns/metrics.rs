//! Metrics of turns on hot keys.

use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, Opts, Registry,
};
use weft_ops::field::CHANNEL;

const WAIT_BUCKETS: [f64; 9] = [0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];

pub(super) struct Metrics {
    waits: HistogramVec,
    repeats: IntCounterVec,
    unscheduled: IntCounterVec,
    lapses: IntCounterVec,
}

pub(super) struct ChannelMetrics {
    pub waits: Histogram,
    pub repeats: IntCounter,
    pub unscheduled: IntCounter,
    pub lapses: IntCounter,
}

impl Metrics {
    pub fn register(registry: &Registry) -> Result<Self, prometheus::Error> {
        let counter = |name: &str, help: &str| {
            let counter = IntCounterVec::new(Opts::new(name, help), &[CHANNEL])?;
            registry.register(Box::new(counter.clone())).map(|()| counter)
        };
        let waits =
            HistogramOpts::new("gateway_hot_key_wait_seconds", "Waits for a turn on hot keys.");
        let waits = HistogramVec::new(waits.buckets(WAIT_BUCKETS.to_vec()), &[CHANNEL])?;
        registry.register(Box::new(waits.clone()))?;
        Ok(Self {
            waits,
            repeats: counter(
                "gateway_hot_key_repeats_total",
                "Simulations that were discarded and repeated.",
            )?,
            unscheduled: counter(
                "gateway_hot_key_unscheduled_total",
                "Transactions that were endorsed without a turn.",
            )?,
            lapses: counter(
                "gateway_hot_key_lapses_total",
                "Endorsed transactions that were not submitted in time while others waited.",
            )?,
        })
    }

    pub fn of(&self, channel: &str) -> ChannelMetrics {
        ChannelMetrics {
            waits: self.waits.with_label_values(&[channel]),
            repeats: self.repeats.with_label_values(&[channel]),
            unscheduled: self.unscheduled.with_label_values(&[channel]),
            lapses: self.lapses.with_label_values(&[channel]),
        }
    }
}
