//! The memory that all channels of an orderer share, as parts of the node's limit. Limits for each
//! channel alone would add up to any amount.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use prometheus::{PullingGauge, Registry};
use tokio::time::timeout;
use weft_base::memory::{PROCESS, Size};
use weft_base::shares::{Group, Share, Shares};
use weft_engine::NodeId;
use weft_rpc::budget::{Holder, ReceivedParts};
use weft_settings::OrdererSettings;
use weft_types::ChannelId;

use crate::allowance::Allowances;
use crate::throttle::Throttle;

/// Messages of clients and other orderers while they arrive.
pub(crate) static RECEIVED: ReceivedParts = ReceivedParts {
    organizations: PROCESS.part(12).yielding(),
    strangers: PROCESS.part(4).yielding(),
};
/// Envelopes from their admission until a block has them. Consensus makes a few copies of each.
static ENVELOPES: Size = PROCESS.part(3);
/// The same for config updates, so that no flood of transactions shuts a revocation out.
static CONFIGS: Size = PROCESS.part(1);
/// The longest wait for a share of those.
const ROOM_TIMEOUT: Duration = Duration::from_secs(5);
/// Large messages of consensus that wait for their channels; as much again may wait for the
/// connection to each other orderer. A leader stays well below this unless a node falls behind.
static MESSAGES: Size = PROCESS.part(6);
/// Delivered entries that engines keep for followers that fall behind.
static LOGS: Size = PROCESS.part(6);
/// A shorter log would send a follower to the ledger after every hiccup.
const LEAST_LOG_BYTES: usize = 4 << 20;
/// Blocks while they are read from the disk for readers of the chain.
static READS: Size = PROCESS.part(4).yielding();
/// A block's size is known only afterwards. This is a usual one, as it is stored and decoded.
const READ_BYTES: usize = 4 << 20;
/// Smaller messages, such as heartbeats and votes, are limited by their number alone.
pub(crate) const SMALL_MESSAGE_BYTES: usize = weft_engine::link::SMALL_BYTES;

/// Whose envelopes share a part of the queues. So neither a busy organization nor a channel without a
/// quorum stops another.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Submitter {
    pub(crate) channel: ChannelId,
    pub(crate) sender: Holder,
    /// An envelope from another consenter cannot wait, so it does not compete with those that can.
    pub(crate) is_forwarded: bool,
    /// A company's channels of consortia count together. Elsewhere stuck channels should leave more.
    pub(crate) is_of_consortium: bool,
}

impl Submitter {
    fn group(&self) -> Option<Group> {
        self.sender.group().filter(|_| self.is_of_consortium)
    }
}

/// The consenter whose messages share a part of the queues.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Speaker {
    pub(crate) node: NodeId,
    /// Its organization, where consenters may lie.
    pub(crate) owner: Option<Holder>,
}

impl Speaker {
    pub(crate) fn group(&self) -> Option<Group> {
        self.owner.as_ref()?.group()
    }
}

/// An envelope's share of the queues.
pub struct Room {
    pub(crate) sender: Holder,
    pub(crate) _share: Share<Submitter>,
}

/// An envelope's request for [`Room`].
pub struct Claim {
    budget: Shares<Submitter>,
    submitter: Submitter,
    bytes: usize,
}

impl Claim {
    /// The room, if it is free.
    #[must_use]
    pub fn now(&self) -> Option<Room> {
        let share = self.budget.try_take(&self.submitter, self.budget.fitted(self.bytes));
        share.ok().map(|share| self.room(share))
    }

    fn room(&self, share: Share<Submitter>) -> Room {
        Room { sender: self.submitter.sender.clone(), _share: share }
    }

    /// Waits for the room, but not for long. After a wait in vain, the submitter's envelopes do not
    /// wait until some of its earlier ones have left: a gateway's stream has other channels too.
    pub(crate) async fn soon(&self) -> Option<Room> {
        if self.budget.is_stalled(&self.submitter) {
            return self.now();
        }
        let room = timeout(ROOM_TIMEOUT, self.budget.take(&self.submitter, self.bytes)).await.ok();
        if room.is_none() {
            self.budget.mark_stalled(&self.submitter);
        }
        room.map(|share| self.room(share))
    }
}

/// The budgets of an orderer.
#[derive(Debug)]
pub struct Budgets {
    envelopes: Shares<Submitter>,
    configs: Shares<Submitter>,
    pub(crate) incoming: Shares<(ChannelId, Speaker)>,
    /// By the address of the other orderer.
    outgoing: Mutex<HashMap<String, Shares<ChannelId>>>,
    reads: Shares<()>,
    /// Readers wait in line, so that the end of a read wakes only the first.
    readers: tokio::sync::Mutex<()>,
    /// Each running channel has a clone.
    logs: Arc<Size>,
    pub(crate) throttle: Throttle,
    pub(crate) allowances: Allowances,
}

/// A running channel's part of the memory for logs.
pub(crate) struct LogPart(Arc<Size>);

impl Budgets {
    /// Unused budgets. They leave room for what the operator has chosen for a channel.
    #[must_use]
    pub fn new(settings: &OrdererSettings) -> Self {
        let queue_bytes = settings.orderer_limits.queue_bytes;
        let is_chosen = queue_bytes != OrdererSettings::default().orderer_limits.queue_bytes;
        let chosen_bytes = if is_chosen { queue_bytes.saturating_mul(2) } else { 0 };
        let logs = settings.raft.snapshot_interval_bytes.map_or(LOGS, |_| Size::fixed(usize::MAX));
        Self {
            envelopes: Shares::sized(ENVELOPES.at_least(chosen_bytes)).grouped(Submitter::group),
            configs: Shares::sized(CONFIGS).grouped(Submitter::group),
            incoming: Shares::sized(MESSAGES).grouped(|(_, from): &(_, Speaker)| from.group()),
            outgoing: Mutex::default(),
            reads: Shares::sized(READS),
            readers: tokio::sync::Mutex::default(),
            logs: Arc::new(logs),
            throttle: Throttle::new(settings.orderer_limits.broadcast_rate),
            allowances: Allowances::default(),
        }
    }

    /// Registers the gauge of the queues.
    pub(crate) fn register(&self, registry: &Registry) -> Result<(), prometheus::Error> {
        let help = "Bytes of envelopes that this orderer has admitted and no block has yet.";
        let pools = [self.envelopes.clone(), self.configs.clone()];
        let read = Box::new(move || pools.iter().map(Shares::used).sum::<usize>() as f64);
        registry.register(Box::new(PullingGauge::new("broadcast_queued_bytes", help, read)?))
    }

    pub(crate) fn claim(&self, submitter: Submitter, is_config: bool, bytes: usize) -> Claim {
        let budget = if is_config { &self.configs } else { &self.envelopes };
        Claim { budget: budget.clone(), submitter, bytes }
    }

    /// The budget of large messages to the orderer at this address.
    pub(crate) fn outgoing(&self, address: &str) -> Shares<ChannelId> {
        let mut all = self.outgoing.lock();
        all.entry(address.to_owned()).or_insert_with(|| Shares::sized(MESSAGES)).clone()
    }

    /// Waits until a block may be read from the disk.
    pub(crate) async fn read(&self) -> Share<()> {
        let _first = self.readers.lock().await;
        self.reads.take(&(), READ_BYTES).await
    }

    pub(crate) fn log_part(&self) -> LogPart {
        LogPart(Arc::clone(&self.logs))
    }
}

impl LogPart {
    /// Its bytes, with the channels that run at present.
    pub(crate) fn bytes(&self) -> usize {
        let channels = Arc::strong_count(&self.0).saturating_sub(1).max(1);
        (self.0.total() / channels).max(LEAST_LOG_BYTES)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    async fn time_to_refuse(claim: &Claim) -> Duration {
        let started = Instant::now();
        assert!(claim.soon().await.is_none());
        started.elapsed()
    }

    #[test]
    fn a_flood_on_many_channels_leaves_room_for_others_and_for_config_updates() {
        let budgets = Budgets::new(&OrdererSettings::default());
        let room = |sender: &str, channel: usize, is_config: bool, bytes: usize| {
            let channel = ChannelId::new(&format!("c{channel}")).unwrap();
            let sender = Holder::Organization(sender.into());
            budgets
                .claim(
                    Submitter { channel, sender, is_forwarded: false, is_of_consortium: true },
                    is_config,
                    bytes,
                )
                .now()
        };
        let unit = budgets.envelopes.total() / 10_000;
        let flood = |channel| std::iter::from_fn(move || room("FloodMSP", channel, false, unit));
        let _held = Vec::from_iter((0..20).flat_map(flood));
        assert!(room("OtherMSP", 0, false, 800 * unit).is_some());
        assert!(room("FloodMSP", 0, true, unit).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_stuck_channel_delays_a_stream_once_until_it_moves_again() {
        let budget = Shares::new(100);
        let claim = |channel: &str, bytes: usize| {
            let channel = ChannelId::new(channel).unwrap();
            let submitter = Submitter {
                channel,
                sender: Holder::signer(&[]),
                is_forwarded: false,
                is_of_consortium: true,
            };
            Claim { budget: budget.clone(), submitter, bytes }
        };
        let stuck = claim("stuck", 35);
        let first = stuck.now().unwrap();
        let _second = stuck.now().unwrap();
        assert!(time_to_refuse(&stuck).await >= ROOM_TIMEOUT);
        assert_eq!(time_to_refuse(&stuck).await, Duration::ZERO);

        // Envelopes that come and go beside the stuck ones are no progress.
        drop(claim("healthy", 10).soon().await.unwrap());
        drop(claim("stuck", 1).soon().await.unwrap());
        assert_eq!(time_to_refuse(&stuck).await, Duration::ZERO);

        // A channel that orders again slows its clients down, however soon its share is full.
        drop(first);
        let _third = stuck.now().unwrap();
        assert!(time_to_refuse(&stuck).await >= ROOM_TIMEOUT);
    }
}
