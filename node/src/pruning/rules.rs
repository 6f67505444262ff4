//! A node's limits and archive, applied to one ledger.

use std::sync::{Arc, Weak};
use std::time::SystemTime;

use anyhow::Context as _;
use weft_ledger::BlockStore;
use weft_ledger::archive::Archive;
use weft_ledger::pruning::{Keep, Pruner, Step, reclaim};
use weft_settings::Storage;
use weft_types::ChannelId;

use super::archive::Destination;

/// Steps of a turn, each for up to one segment. A long backlog so delays no other channel.
const TURN_STEPS: usize = 8;

/// What a node prunes, and where it goes. The default prunes nothing.
#[derive(Clone, Default)]
pub struct Pruning {
    keep: Keep,
    pub archive: Option<Arc<Archive>>,
    pub(super) check_bytes_per_second: u64,
}

impl Pruning {
    /// The settings are valid: limits without an archive are asked for explicitly.
    pub fn load(storage: &Storage, node_address: &str) -> anyhow::Result<Self> {
        let limit = |amount: u64| (amount > 0).then_some(amount);
        let age = storage.keep.age;
        let keep = Keep {
            blocks: limit(storage.keep.blocks),
            bytes: limit(storage.keep.bytes),
            seconds: (!age.is_zero()).then_some(age.as_secs().max(1)),
        };
        let settings = &storage.archive;
        let destination = settings.is_set().then(|| Destination::open(settings, node_address));
        let destination = destination.transpose().context("failed to use storage.archive")?;
        let archive = destination.map(Archive::new);
        Ok(Self { keep, archive, check_bytes_per_second: settings.check_bytes_per_second })
    }

    pub(super) fn is_on(&self) -> bool {
        self.keep != Keep::default()
    }

    /// Prunes some of a ledger's blocks, and returns whether more are due. It blocks. `resumed` is
    /// the state between turns.
    pub fn turn<L: AsRef<BlockStore>>(
        &self,
        channel: &ChannelId,
        ledger: &Weak<L>,
        resumed: &mut Option<Pruner>,
    ) -> anyhow::Result<bool> {
        if !self.is_on() {
            return Ok(false);
        }
        // A crash or a failure may have come between a removal and its compaction.
        let mut has_garbage = resumed.is_none();
        if resumed.is_none() && self.archive.is_some() {
            // A wrong bucket or directory would split the chain over two archives.
            with(ledger, BlockStore::check_archive)??;
        }
        let mut pruner = match resumed.take() {
            Some(pruner) => pruner,
            None => with(ledger, |blocks| Pruner::new(blocks, self.keep))??,
        };
        let mut has_more = true;
        for _ in 0..TURN_STEPS {
            let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
            let removal = match (with(ledger, |blocks| pruner.step(blocks, now))??, &self.archive) {
                (Step::Due(due), Some(archive)) => due.archive(archive, channel)?,
                (Step::Due(due), None) => due.discard(),
                (Step::Measuring, _) => continue,
                (Step::Idle, _) => {
                    has_more = false;
                    break;
                }
            };
            with(ledger, |blocks| removal.apply(blocks))??;
            has_garbage = true;
        }
        if has_garbage {
            with(ledger, reclaim)?;
        }
        *resumed = Some(pruner);
        Ok(has_more)
    }
}

/// A ledger is open only for the work on it, so that no upload keeps its channel from being reopened
/// or removed.
pub(super) fn with<L: AsRef<BlockStore>, T>(
    ledger: &Weak<L>,
    work: impl FnOnce(&BlockStore) -> T,
) -> anyhow::Result<T> {
    let ledger = ledger.upgrade().context("the channel was closed")?;
    Ok(work((*ledger).as_ref()))
}
