//! What this peer lacks of each channel, for its report and its gauges: early blocks, private values,
//! indexes and packages.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use prometheus::{IntGaugeVec, Opts, Registry};
use tokio_util::sync::CancellationToken;
use weft_committer::{Channel, Channels};
use weft_endorsing::lifecycle::Sources;
use weft_ops::field::CHANNEL;
use weft_report::Holdings;
use weft_types::ChannelId;
use weft_validation::lifecycle::definitions;

/// Interval of the measurements.
const INTERVAL: Duration = Duration::from_secs(1);

/// The gauges. Clones share them.
#[derive(Clone)]
pub(crate) struct Gauges {
    first_block: IntGaugeVec,
    indexes: IntGaugeVec,
    packages: IntGaugeVec,
}

/// What a channel's count of packages depends on: its height, and the number of installed packages.
type Version = (u64, usize);

impl Gauges {
    pub(crate) fn register(registry: &Registry) -> Result<Self, prometheus::Error> {
        let gauge = |name: &str, help: &str| {
            let gauge = IntGaugeVec::new(Opts::new(name, help), &[CHANNEL])?;
            registry.register(Box::new(gauge.clone())).map(|()| gauge)
        };
        Ok(Self {
            first_block: gauge("ledger_first_block", "The block from which on all are served.")?,
            indexes: gauge("ledger_indexes_incomplete", "Indexes that are still being built.")?,
            packages: gauge(
                "chaincode_packages_lacking",
                "Committed definitions whose approved package is not installed.",
            )?,
        })
    }

    /// Measures the open channels until `stop`.
    pub(crate) async fn run(
        self,
        channels: Arc<Channels>,
        sources: Arc<Sources>,
        stop: CancellationToken,
    ) {
        let mut counted: HashMap<ChannelId, Option<Version>> = HashMap::new();
        while !stop.is_cancelled() {
            let installed = sources.installed().len();
            let mut closed = std::mem::take(&mut counted);
            for channel in channels.list() {
                let id = channel.id().clone();
                let first_block = channel.ledger().blocks().first_block();
                let version = Some((channel.height(), installed));
                let mut last = closed.remove(&id).flatten();
                if last != version || channel.ledger().indexes().are_unfinished() {
                    let gauges = self.clone();
                    let sources = Arc::clone(&sources);
                    let count = move || gauges.count(&sources, &channel);
                    let is_final = tokio::task::spawn_blocking(count).await.unwrap_or(false);
                    last = version.filter(|_| is_final);
                }
                // Last, because readers take it as the sign that the others are there.
                self.first_block.with_label_values(&[id.as_str()]).set(first_block.cast_signed());
                counted.insert(id, last);
            }
            for id in closed.keys() {
                for gauge in [&self.first_block, &self.indexes, &self.packages] {
                    let _ = gauge.remove_label_values(&[id.as_str()]);
                }
            }
            stop.run_until_cancelled(tokio::time::sleep(INTERVAL)).await;
        }
    }

    /// Counts indexes and packages, and says whether the numbers last until the next block, install or
    /// new index. It blocks.
    fn count(&self, sources: &Sources, channel: &Channel) -> bool {
        let building = indexes_building(channel);
        set(&self.indexes, channel, building);
        let Some(lacking) = packages_lacking(sources, channel) else { return false };
        set(&self.packages, channel, lacking);
        building == 0
    }
}

/// Adds a channel's numbers to its report. It blocks.
pub(crate) fn add(sources: &Sources, channel: &Channel, to: &mut Holdings) {
    let private = channel.private_lack();
    to.first_block = Some(channel.ledger().blocks().first_block());
    to.private_values_lacking = private.values;
    to.is_searching = private.is_searching;
    to.indexes_building = indexes_building(channel) as u64;
    to.packages_lacking = packages_lacking(sources, channel).unwrap_or(0) as u64;
}

fn indexes_building(channel: &Channel) -> usize {
    channel.ledger().indexes().list().iter().filter(|index| index.keys_read.is_some()).count()
}

/// `None` if the definitions cannot be read, which gossip and the endorser report.
fn packages_lacking(sources: &Sources, channel: &Channel) -> Option<usize> {
    let state = channel.ledger().state();
    let defined = definitions(&state).ok()?;
    let lacking =
        defined.iter().filter(|definition| sources.lacks_package(channel.id(), &state, definition));
    Some(lacking.count())
}

fn set(gauge: &IntGaugeVec, channel: &Channel, count: usize) {
    gauge.with_label_values(&[channel.id().as_str()]).set(count.try_into().unwrap_or(i64::MAX));
}
