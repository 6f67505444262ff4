//! What nodes hold of their channels, and what follows for copying and deleting a ledger.
//!
//! A node's report is the account. A number that a node does not report is unknown: it never
//! permits a deletion, and never prevents a copy.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use weft_model::NodeKind;
use weft_report::NodeReport;

/// What a node holds of one channel. `None` is unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Holdings {
    /// Number of blocks.
    pub height: u64,
    /// The block from which on it serves all.
    pub first_block: Option<u64>,
    /// Private writes that it is entitled to and lacks.
    pub private_writes: Option<u64>,
    /// Segments of its archive that are lost or altered.
    pub damaged_segments: Option<u64>,
    /// Whether its archive is down or refuses it.
    pub is_archive_failing: bool,
    /// Indexes that it is still building.
    pub indexes: u64,
    /// Committed definitions whose approved package is not installed.
    pub packages: u64,
    /// It has no private value that a block below this number has purged.
    pub erased_below: Option<u64>,
}

impl Holdings {
    /// The holdings of a node with that height. `report` is `None` if it cannot be read.
    pub fn read(kind: NodeKind, channel: &str, height: u64, report: Option<&NodeReport>) -> Self {
        let own = report.and_then(|report| report.channels.get(channel));
        let held = own.map(|own| own.holdings).unwrap_or_default();
        // The count leaves out overwritten values and approvals, which others may still have. A peer of
        // 0.2.0 shows its first block last, once it has measured the channel.
        let is_complete = held.first_block.is_some() && !held.is_searching;
        let (first_block, private_writes) = match kind {
            NodeKind::Orderer => (Some(0), Some(0)),
            NodeKind::Peer => (
                held.first_block,
                held.private_values_lacking.filter(|count| is_complete || *count > 0),
            ),
        };
        let archive = held.archive.unwrap_or_default();
        Self {
            height,
            first_block,
            private_writes,
            damaged_segments: report.map(|_| archive.damaged_segments),
            is_archive_failing: archive.is_failing,
            indexes: held.indexes_building,
            packages: held.packages_lacking,
            erased_below: held.erased_below,
        }
    }

    /// What the node is known to lack, for people; `None` if that is nothing.
    pub fn summary(&self) -> Option<String> {
        let lacks = [
            (self.first_block, Lack::History(self.first_block)),
            (self.private_writes, Lack::PrivateWrites(self.private_writes)),
            (self.damaged_segments, Lack::Segments(self.damaged_segments)),
            (Some(u64::from(self.is_archive_failing)), Lack::Archive),
            (Some(self.indexes), Lack::Indexes(self.indexes)),
            (Some(self.packages), Lack::Packages(self.packages)),
        ];
        let known = lacks.iter().filter(|(count, _)| *count > Some(0));
        let texts: Vec<String> = known.map(|(_, lack)| lack.to_string()).collect();
        (!texts.is_empty()).then(|| texts.join(", "))
    }

    /// The same, with the private values that it may lack. They matter where a peer that no manifest
    /// knows may have the only copy, and somebody deletes it on this word.
    pub fn cautious_summary(&self) -> Option<String> {
        let unsure = self.private_writes.is_none().then(|| Lack::PrivateWrites(None).to_string());
        let texts = Vec::from_iter(self.summary().into_iter().chain(unsure));
        (!texts.is_empty()).then(|| texts.join(", "))
    }

    /// What the ledger lacks, or may lack, of the blocks from `first_block` up to `height` and of
    /// their private data. The lack that takes longest to repair comes first.
    fn lacks(&self, first_block: u64, height: u64) -> Vec<Lack> {
        let begins_later = self.first_block.is_none_or(|own| own > first_block);
        let lacks = [
            (begins_later, Lack::History(self.first_block)),
            (self.damaged_segments != Some(0), Lack::Segments(self.damaged_segments)),
            (self.is_archive_failing, Lack::Archive),
            (self.private_writes != Some(0), Lack::PrivateWrites(self.private_writes)),
            (self.height < height, Lack::Newest(height.saturating_sub(self.height))),
        ];
        lacks.into_iter().filter_map(|(applies, lack)| applies.then_some(lack)).collect()
    }
}

/// A part of a channel that a node lacks. With `None` the node does not report that part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lack {
    /// The blocks before this one.
    History(Option<u64>),
    /// So many of the newest blocks.
    Newest(u64),
    /// So many private writes.
    PrivateWrites(Option<u64>),
    /// So many segments of its archive.
    Segments(Option<u64>),
    /// Its whole archive, for as long as that fails.
    Archive,
    /// So many indexes.
    Indexes(u64),
    /// So many packages.
    Packages(u64),
}

impl fmt::Display for Lack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (count, singular, plural) = match *self {
            Self::History(Some(first)) if first > 1 => {
                return write!(f, "blocks 0 to {}", first - 1);
            }
            Self::Archive => return f.write_str("a readable archive"),
            Self::History(count) => (count, "early block", "early blocks"),
            Self::Newest(count) => (Some(count), "recent block", "recent blocks"),
            Self::PrivateWrites(count) => (count, "private value", "private values"),
            Self::Segments(count) => (count, "archive segment", "archive segments"),
            Self::Indexes(count) => (Some(count), "index (being built)", "indexes (being built)"),
            Self::Packages(count) => (Some(count), "package", "packages"),
        };
        match count {
            Some(1) => write!(f, "1 {singular}"),
            Some(count) => write!(f, "{count} {plural}"),
            None => write!(f, "an unknown number of {plural}"),
        }
    }
}

/// Why a ledger is no whole copy, or may not be deleted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Shortfall {
    /// A node does not report which ledgers it has.
    #[error("{node} does not answer")]
    Silent {
        /// The node.
        node: String,
    },
    /// None of the nodes that stay has the channel in service.
    #[error("no other node serves {channel}")]
    Unserved {
        /// The channel.
        channel: String,
    },
    /// A peer has other blocks than the orderers, so no other node is known to have them.
    #[error("{node} has a forked ledger of {channel}")]
    Forked {
        /// The peer.
        node: String,
        /// The channel.
        channel: String,
    },
    /// A node lacks a part of the channel.
    #[error("{node} lacks {lack} of {channel}")]
    Lacks {
        /// The node.
        node: String,
        /// The channel.
        channel: String,
        /// The part.
        lack: Lack,
    },
}

impl Shortfall {
    /// Whether no node repairs it by itself.
    pub fn is_lasting(&self) -> bool {
        matches!(
            self,
            Self::Unserved { .. }
                | Self::Forked { .. }
                | Self::Lacks { lack: Lack::History(Some(_)), .. }
        )
    }

    /// Whether it usually passes within seconds.
    pub fn is_brief(&self) -> bool {
        matches!(
            self,
            Self::Lacks {
                lack: Lack::Newest(_) | Lack::PrivateWrites(_) | Lack::History(None),
                ..
            }
        )
    }

    fn of(node: &str, channel: &str, lack: Lack) -> Self {
        Self::Lacks { node: node.to_owned(), channel: channel.to_owned(), lack }
    }
}

/// What must not be lost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// The channels, each with its number of blocks.
    pub heights: BTreeMap<String, u64>,
    /// Whether the nodes prune without an archive. They then differ by a few blocks, which their
    /// owner has given up, so only a chain that begins with block 0 is worth more than another.
    pub discards_blocks: bool,
}

/// The holdings of a group's nodes, by node and channel. A channel that a node does not serve is
/// absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account(pub BTreeMap<String, BTreeMap<String, Holdings>>);

/// A node as the source of a copy; the least is the best. Private values go before history, which
/// the orderers have too.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank<'a> {
    newest_blocks: u64,
    private_writes: u64,
    history: u64,
    is_unsure: bool,
    damaged_segments: u64,
    is_other_than_earlier: bool,
    first_blocks: u64,
    heights: Reverse<u64>,
    node: &'a str,
}

impl Account {
    /// What a node holds of a channel.
    pub fn of(&self, node: &str, channel: &str) -> Option<&Holdings> {
        self.0.get(node)?.get(channel)
    }

    /// For each channel, the block below which all its nodes have erased every purged value.
    pub fn erased_below(&self) -> BTreeMap<String, u64> {
        let mut least = BTreeMap::new();
        for (channel, holdings) in self.0.values().flatten() {
            let height = holdings.erased_below.unwrap_or(0);
            let least = least.entry(channel.clone()).or_insert(height);
            *least = height.min(*least);
        }
        least
    }

    /// The greatest height of a channel; at least 1.
    pub fn height(&self, channel: &str) -> u64 {
        let ledgers = self.0.values().filter_map(|ledgers| ledgers.get(channel));
        ledgers.map(|holdings| holdings.height).fold(1, u64::max)
    }

    /// The best source of a copy, of the nodes that serve all needed channels. The `earlier` source
    /// wins among equals, because other nodes store other bytes.
    pub fn best(&self, needs: &Needs, earlier: Option<&str>) -> Option<&str> {
        self.ranks(needs, earlier).into_iter().min().map(|rank| rank.node)
    }

    /// Whether a short wait may give a better source than [`best`](Self::best), or a better copy.
    pub fn may_improve(&self, needs: &Needs, earlier: Option<&str>) -> bool {
        let ranks = self.ranks(needs, earlier).into_iter();
        let caught_up = ranks.map(|rank| Rank {
            newest_blocks: 0,
            private_writes: 0,
            is_unsure: false,
            ..rank
        });
        caught_up
            .min()
            .is_some_and(|rank| self.shortfalls(rank.node, needs).iter().any(Shortfall::is_brief))
    }

    /// What a copy of a node's ledgers lacks. Indexes and packages are no part of a ledger's copy,
    /// and neither are early blocks that their owner has given up.
    pub fn shortfalls(&self, node: &str, needs: &Needs) -> Vec<Shortfall> {
        let first_block = if needs.discards_blocks { u64::MAX } else { 0 };
        let mut found = Vec::new();
        for (channel, height) in &needs.heights {
            let lacks =
                self.of(node, channel).copied().unwrap_or_default().lacks(first_block, *height);
            found.extend(lacks.into_iter().map(|lack| Shortfall::of(node, channel, lack)));
        }
        found
    }

    /// Checks that nothing needed is lost with the ledgers of `node`: for each channel, one of those
    /// `staying` is known to hold all that `node` may hold.
    ///
    /// # Errors
    /// What the nearest of them lacks.
    pub fn check_deletion(
        &self,
        node: &str,
        staying: &[&str],
        needs: &Needs,
    ) -> Result<(), Shortfall> {
        for (channel, height) in &needs.heights {
            let own = self.of(node, channel).and_then(|own| own.first_block).unwrap_or(0);
            let first_block = if needs.discards_blocks && own > 0 { u64::MAX } else { own };
            let shortfall = |other: &&str| {
                let lacks = self.of(other, channel)?.lacks(first_block, *height);
                Some(lacks.first().map(|lack| Shortfall::of(other, channel, *lack)))
            };
            let nearest = staying.iter().filter_map(shortfall).min_by_key(|found| {
                found.as_ref().map(|found| (found.is_lasting(), !found.is_brief()))
            });
            match nearest {
                None => return Err(Shortfall::Unserved { channel: channel.clone() }),
                Some(Some(shortfall)) => return Err(shortfall),
                Some(None) => {}
            }
        }
        Ok(())
    }

    /// The first of the `candidates` that can start again with an empty volume: nothing is lost with
    /// its ledgers, and every other node has all its private data and indexes.
    ///
    /// # Errors
    /// Why none can; a reason that passes, if there is one.
    pub fn next_to_empty<'a>(
        &self,
        candidates: &[&'a str],
        needs: &Needs,
    ) -> Result<Option<&'a str>, Shortfall> {
        let mut shortfalls = Vec::new();
        for node in candidates.iter().copied() {
            let others: Vec<&str> =
                self.0.keys().map(String::as_str).filter(|other| *other != node).collect();
            let checked = self.check_deletion(node, &others, needs);
            match checked.and_then(|()| self.check_settled(&others, needs)) {
                Ok(()) => return Ok(Some(node)),
                Err(shortfall) => shortfalls.push(shortfall),
            }
        }
        shortfalls.into_iter().min_by_key(Shortfall::is_lasting).map_or(Ok(None), Err)
    }

    fn check_settled(&self, nodes: &[&str], needs: &Needs) -> Result<(), Shortfall> {
        for node in nodes {
            for channel in needs.heights.keys() {
                let Some(holdings) = self.of(node, channel) else { continue };
                if holdings.private_writes != Some(0) {
                    let lack = Lack::PrivateWrites(holdings.private_writes);
                    return Err(Shortfall::of(node, channel, lack));
                }
                if holdings.indexes > 0 {
                    return Err(Shortfall::of(node, channel, Lack::Indexes(holdings.indexes)));
                }
            }
        }
        Ok(())
    }

    fn ranks(&self, needs: &Needs, earlier: Option<&str>) -> Vec<Rank<'_>> {
        self.0.keys().filter_map(|node| self.rank(node, needs, earlier)).collect()
    }

    fn rank<'a>(&self, node: &'a str, needs: &Needs, earlier: Option<&str>) -> Option<Rank<'a>> {
        let mut rank = Rank {
            newest_blocks: 0,
            private_writes: 0,
            history: 0,
            is_unsure: false,
            damaged_segments: 0,
            is_other_than_earlier: earlier != Some(node),
            first_blocks: 0,
            heights: Reverse(0),
            node,
        };
        let add = |sum: &mut u64, more: u64| *sum = sum.saturating_add(more);
        for (channel, height) in &needs.heights {
            let holdings = self.of(node, channel)?;
            let first_block = holdings.first_block.unwrap_or(holdings.height);
            let history = if needs.discards_blocks { first_block.min(1) } else { first_block };
            add(&mut rank.newest_blocks, height.saturating_sub(holdings.height));
            add(&mut rank.private_writes, holdings.private_writes.unwrap_or(0));
            add(&mut rank.history, history);
            rank.is_unsure |= holdings.private_writes.is_none();
            add(&mut rank.damaged_segments, holdings.damaged_segments.unwrap_or(0));
            add(&mut rank.damaged_segments, u64::from(holdings.is_archive_failing));
            add(&mut rank.first_blocks, first_block);
            add(&mut rank.heights.0, holdings.height);
        }
        Some(rank)
    }
}

#[cfg(test)]
#[path = "holdings_tests.rs"]
mod tests;
