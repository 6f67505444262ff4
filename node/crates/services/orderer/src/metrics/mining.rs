//! The metrics of channels that proof of work orders.

use prometheus::{GaugeVec, IntCounterVec, Opts, Registry};
use weft_engine::Mining;
use weft_ops::field;

/// A gauge: its name, its help, and its value.
type Figure = (&'static str, &'static str, fn(&Mining) -> f64);

const FIGURES: [Figure; 6] = [
    ("consensus_work_difficulty", "Expected hashes for the next block.", |it| it.difficulty as f64),
    ("consensus_work_blocks", "Blocks of all miners since consensus started.", |it| {
        it.blocks as f64
    }),
    ("consensus_work_mined_blocks", "Those of this orderer.", |it| it.mined as f64),
    ("consensus_work_orphaned_blocks", "Those left on a side branch.", |it| it.orphaned as f64),
    ("consensus_work_orphan_rate", "Their share of all blocks, 0 to 1.", |it| {
        it.orphaned as f64 / it.blocks.max(1) as f64
    }),
    ("consensus_work_deepest_reorganization", "Most blocks that left the chain at once.", |it| {
        it.deepest_reorganization as f64
    }),
];

/// Only channels that mine have these series.
#[derive(Clone)]
pub(crate) struct MiningMetrics {
    figures: Vec<GaugeVec>,
    hash_rate: GaugeVec,
    hashes: IntCounterVec,
}

impl MiningMetrics {
    pub fn register(registry: &Registry) -> Result<Self, prometheus::Error> {
        let gauge = |name: &str, help: &str| {
            let gauge = GaugeVec::new(Opts::new(name, help), &[field::CHANNEL])?;
            registry.register(Box::new(gauge.clone())).map(|()| gauge)
        };
        let options = Opts::new("consensus_work_hashes_count", "Hashes of this orderer.");
        let hashes = IntCounterVec::new(options, &[field::CHANNEL])?;
        registry.register(Box::new(hashes.clone()))?;
        let figures = FIGURES.iter().map(|(name, help, _)| gauge(name, help));
        Ok(Self {
            figures: figures.collect::<Result<_, _>>()?,
            hash_rate: gauge(
                "consensus_work_hash_rate",
                "Hashes of this orderer in the last second.",
            )?,
            hashes,
        })
    }

    /// Shows the figures of a channel's engine.
    pub fn show(&self, channel: &str, mining: &Mining) {
        for (gauge, (_, _, value)) in self.figures.iter().zip(FIGURES) {
            gauge.with_label_values(&[channel]).set(value(mining));
        }
    }

    /// Records further hashes of a channel's miner, and their rate.
    pub fn hashes_of(&self, channel: &str) -> impl Fn(u64, f64) + use<> {
        let hashes = self.hashes.with_label_values(&[channel]);
        let hash_rate = self.hash_rate.with_label_values(&[channel]);
        move |count, rate| {
            hashes.inc_by(count);
            hash_rate.set(rate.round());
        }
    }

    /// Removes the series of a channel.
    pub fn forget(&self, channel: &str) {
        for gauge in self.figures.iter().chain([&self.hash_rate]) {
            let _ = gauge.remove_label_values(&[channel]);
        }
        let _ = self.hashes.remove_label_values(&[channel]);
    }
}
