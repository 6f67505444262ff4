//! Shows the state of the ledgers' archived blocks, in the node's metrics, health and report. Each asks
//! the ledgers every time, so a failed read shows at once.

use std::ops::Range;
use std::sync::Arc;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntGaugeVec, Opts, Registry};
use weft_ledger::block_store::ArchiveStatus;
use weft_ops::field::CHANNEL;
use weft_ops::health::Health;
use weft_report::Archive;
use weft_types::{BlockNumber, ChannelId};

type Statuses = Arc<dyn Fn() -> Vec<(ChannelId, ArchiveStatus)> + Send + Sync>;

struct ArchiveCollector {
    statuses: Statuses,
    /// For their descriptions.
    empty: [IntGaugeVec; 2],
}

/// `statuses` returns the ledgers that have archived blocks. It must not block.
pub(super) fn register(
    registry: &Registry,
    health: &Health,
    statuses: impl Fn() -> Vec<(ChannelId, ArchiveStatus)> + Send + Sync + 'static,
) -> prometheus::Result<()> {
    let statuses: Statuses = Arc::new(statuses);
    let collector = ArchiveCollector { statuses: Arc::clone(&statuses), empty: gauges()? };
    let reported = Arc::clone(&statuses);
    health.reporter().add(move |report| {
        for (channel, status) in reported() {
            report.channel(channel.as_str()).holdings.archive = Some(summary(&status));
        }
    });
    // Not a health check: a restart repairs no archive, and the channel serves without it.
    health.register_parts("archive", move || {
        let all = statuses().into_iter();
        all.filter_map(|(channel, status)| Some((channel.to_string(), reason(&status)?))).collect()
    });
    registry.register(Box::new(collector))
}

fn gauges() -> prometheus::Result<[IntGaugeVec; 2]> {
    let gauge = |name: &str, help: &str| IntGaugeVec::new(Opts::new(name, help), &[CHANNEL]);
    Ok([
        gauge("ledger_archive_damaged_segments", "Archived segments that are missing or altered.")?,
        gauge("ledger_archive_failing", "1 while the archive is down or refuses the node's keys.")?,
    ])
}

impl Collector for ArchiveCollector {
    fn desc(&self) -> Vec<&Desc> {
        self.empty.iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let Ok([damaged, failing]) = gauges() else { return Vec::new() };
        for (channel, status) in (self.statuses)() {
            let labels = [channel.as_str()];
            let Archive { damaged_segments, is_failing } = summary(&status);
            damaged.with_label_values(&labels).set(damaged_segments.cast_signed());
            failing.with_label_values(&labels).set(i64::from(is_failing));
        }
        [damaged, failing].iter().flat_map(Collector::collect).collect()
    }
}

fn summary(status: &ArchiveStatus) -> Archive {
    Archive {
        damaged_segments: status.damaged.len() as u64 + u64::from(status.without_archive.is_some()),
        is_failing: !status.unavailable.is_empty(),
    }
}

/// It quotes no answer of a server, because anyone may ask for the health.
fn reason(status: &ArchiveStatus) -> Option<String> {
    let unset = status
        .without_archive
        .as_ref()
        .map(|blocks| format!("{} are archived, and storage.archive is not set", describe(blocks)));
    let damaged = status.damaged.first().map(|blocks| match status.damaged.len() {
        1 => format!("the segment of {} is missing or altered", describe(blocks)),
        count => format!("{count} segments are missing or altered, first {}", describe(blocks)),
    });
    let unavailable = status.unavailable.first().map(|blocks| {
        format!("the archive is down, or refuses the node's keys for {}", describe(blocks))
    });
    let faults: Vec<String> = [unset, damaged, unavailable].into_iter().flatten().collect();
    (!faults.is_empty()).then(|| faults.join("; "))
}

fn describe(blocks: &Range<BlockNumber>) -> String {
    format!("blocks {} to {}", blocks.start, blocks.end - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn each_kind_of_fault_shows_and_the_node_stays_healthy() {
        let registry = Registry::new();
        let health = Health::new();
        let sound = ArchiveStatus::default;
        let statuses = [
            ("a", sound()),
            ("b", ArchiveStatus { damaged: vec![3..5, 7..9], ..sound() }),
            ("c", ArchiveStatus { unavailable: vec![3..5, 7..9], ..sound() }),
            ("d", ArchiveStatus { without_archive: Some(0..9), ..sound() }),
        ];
        let statuses = statuses.map(|(name, status)| (ChannelId::new(name).unwrap(), status));
        register(&registry, &health, move || statuses.to_vec()).unwrap();

        let page = prometheus::TextEncoder::new().encode_to_string(&registry.gather()).unwrap();
        let samples = page.lines().filter(|line| !line.starts_with('#'));
        let values: String = samples.filter_map(|line| line.chars().last()).collect();
        assert_eq!(values, "02010010", "{page}");
        let parts = health.degraded().into_iter();
        assert_eq!(
            Vec::from_iter(parts.map(|part| format!("{}: {}", part.component, part.reason))),
            [
                "archive/b: 2 segments are missing or altered, first blocks 3 to 4",
                "archive/c: the archive is down, or refuses the node's keys for blocks 3 to 4",
                "archive/d: blocks 0 to 8 are archived, and storage.archive is not set",
            ]
        );
        assert!(health.run().await.is_empty());
    }
}
