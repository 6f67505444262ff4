//! What nodes report: health, channels, heights, leader, certificate in use. What is absent is not
//! known.

use std::collections::{BTreeMap, BTreeSet};

pub use weft_report::{Doubt, Role};

/// An orderer's report on a channel that it has joined.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrdererChannel {
    /// Number of blocks.
    pub height: u64,
    /// `consenter`, `follower` or `other`.
    pub relation: String,
    /// `active`, `onboarding` or `failed`.
    pub status: String,
    /// Whether it leads.
    pub is_leader: bool,
    /// Its role, if it reports one.
    pub role: Option<Role>,
    /// Its term; 0 when it has none or does not report it.
    pub term: u64,
    /// Hash of the header of block 0, hexadecimal, if it is reported.
    pub genesis: Option<String>,
    /// Why it has failed, if it has.
    pub failure: Option<String>,
    /// Why it runs and orders nothing, such as a password that Kafka's brokers refuse.
    pub unavailable: Option<String>,
    /// Whether its ledger may be an old copy.
    pub doubt: Option<Doubt>,
    /// The number of a verified block that a peer has offered, and that its ledger lacks.
    pub offered: Option<u64>,
    /// The peers that it compares its ledger with; `None` if it cannot.
    pub peers: Option<Vec<String>>,
}

/// What is known of an orderer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrdererFacts {
    /// Whether it reports to be healthy.
    pub healthy: bool,
    /// The channels that it has joined; `None` when it does not answer.
    pub channels: Option<BTreeMap<String, OrdererChannel>>,
    /// Of those that were set aside: the hash of the genesis block that they begin with.
    pub foreign: BTreeMap<String, String>,
    /// Whether it runs elsewhere and refuses to deliver to the organization that asks.
    pub forbids: bool,
    /// Hash of the TLS certificate that it serves with.
    pub served_tls: Option<weft_crypto::Digest>,
    /// What is wrong with it, or why something is not known.
    pub problem: Option<String>,
}

/// What is known of a peer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerFacts {
    /// Whether it reports to be healthy.
    pub healthy: bool,
    /// Heights of the channels that it has joined, 0 for one whose height is not known yet; `None`
    /// when it does not answer.
    pub heights: Option<BTreeMap<String, u64>>,
    /// Channels that have failed there, each with the reason.
    pub failures: BTreeMap<String, String>,
    /// Those of them that have forked.
    pub forks: BTreeSet<String>,
    /// Channels that were set aside: the hash of the genesis block that they begin with.
    pub foreign: BTreeMap<String, String>,
    /// Hash of the TLS certificate that it serves with.
    pub served_tls: Option<weft_crypto::Digest>,
    /// What is wrong with it, or why something is not known.
    pub problem: Option<String>,
}

impl PeerFacts {
    /// The peer's own report that a channel has forked.
    pub fn fork(&self, channel: &str) -> Option<&str> {
        self.failures.get(channel).map(String::as_str).filter(|_| self.forks.contains(channel))
    }
}

/// What is known of several nodes, by their names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observation {
    /// Orderers.
    pub orderers: BTreeMap<String, OrdererFacts>,
    /// Peers.
    pub peers: BTreeMap<String, PeerFacts>,
}

impl Observation {
    /// Whether a node answered.
    pub fn answered(&self, node: &str) -> bool {
        self.orderers.get(node).is_some_and(|facts| facts.channels.is_some())
            || self.peers.get(node).is_some_and(|facts| facts.heights.is_some())
    }

    /// Whether a peer has reported the height of each of its ledgers.
    pub fn has_all_heights(&self, peer: &str) -> bool {
        let facts = self.peers.get(peer);
        facts.is_some_and(|facts| {
            // A forked channel still serves its height and its blocks.
            let serves = |channel: &String| facts.fork(channel).is_some();
            facts.heights.is_some() && facts.failures.keys().all(serves)
        })
    }

    /// Whether a peer has reported its height of a channel, or that it lacks the channel.
    pub fn has_height(&self, peer: &str, channel: &str) -> bool {
        self.peers.get(peer).is_some_and(|facts| {
            let has_failed = facts.failures.contains_key(channel) && facts.fork(channel).is_none();
            !has_failed && facts.heights.as_ref().is_some_and(|all| all.get(channel) != Some(&0))
        })
    }

    /// An orderer's ledger of a channel.
    pub fn chain(&self, orderer: &str, channel: &str) -> Option<&OrdererChannel> {
        self.orderers.get(orderer)?.channels.as_ref()?.get(channel)
    }

    /// Whether a node has a channel in service.
    pub fn serves_any(&self, node: &str) -> bool {
        let orders = self.orderers.get(node).and_then(|facts| facts.channels.as_ref());
        let commits = self.peers.get(node).is_some_and(|facts| {
            facts.heights.iter().flatten().any(|(channel, _)| !facts.failures.contains_key(channel))
        });
        commits || orders.is_some_and(|all| !all.is_empty()) && !self.orders_nothing(node)
    }

    /// The orderer that leads a channel. Of several that claim to, the one with the latest term.
    pub fn leader(&self, channel: &str) -> Option<&str> {
        let leaders = self.of_channel(channel).filter(|(_, facts)| facts.is_leader);
        leaders.max_by_key(|(_, facts)| facts.term).map(|(name, _)| name)
    }

    /// The latest term of a channel.
    pub fn term(&self, channel: &str) -> Option<u64> {
        self.of_channel(channel).map(|(_, facts)| facts.term).max().filter(|term| *term > 0)
    }

    /// Heights of a channel at the nodes that have joined it.
    pub fn heights(&self, channel: &str) -> BTreeMap<String, u64> {
        let orderers = self.of_channel(channel).map(|(name, facts)| (name, facts.height));
        let peers = self.peers.iter().filter_map(|(name, facts)| {
            Some((name.as_str(), *facts.heights.as_ref()?.get(channel)?))
        });
        orderers.chain(peers).map(|(name, height)| (name.to_owned(), height)).collect()
    }

    /// The greatest height of a channel at any node.
    pub fn height(&self, channel: &str) -> u64 {
        self.heights(channel).into_values().max().unwrap_or(0)
    }

    /// The greatest height of a channel at any peer.
    pub fn height_at_peers(&self, channel: &str) -> u64 {
        let heights = self.peers.values().filter_map(|facts| facts.heights.as_ref());
        heights.filter_map(|heights| heights.get(channel)).copied().max().unwrap_or(0)
    }

    /// Sets aside the ledgers of a channel that do not start with the genesis block of this hash:
    /// they belong to an earlier channel of that name. Their heights and configs are ignored, and
    /// they do not count as missing. `peers` are the hashes that peers' ledgers begin with.
    pub fn set_aside(&mut self, channel: &str, genesis: &str, peers: &BTreeMap<String, String>) {
        for facts in self.orderers.values_mut() {
            let own = facts.channels.as_ref().and_then(|all| all.get(channel)?.genesis.clone());
            if let Some(own) = own.filter(|own| own != genesis) {
                facts.channels.as_mut().and_then(|all| all.remove(channel));
                facts.foreign.insert(channel.to_owned(), own);
            }
        }
        for (name, facts) in &mut self.peers {
            if let Some(own) = peers.get(name).filter(|own| *own != genesis) {
                facts.heights.as_mut().and_then(|all| all.remove(channel));
                facts.foreign.insert(channel.to_owned(), own.clone());
            }
        }
    }

    /// Lowers the heights that these orderers claim to one that is certain, if at most
    /// `max_byzantine` of them are Byzantine.
    pub fn discount(&mut self, channel: &str, unproven: &BTreeSet<String>, max_byzantine: usize) {
        let (claimed, known): (Vec<_>, Vec<_>) =
            self.heights(channel).into_iter().partition(|(name, _)| unproven.contains(name));
        let mut claimed: Vec<u64> = claimed.into_iter().map(|(_, height)| height).collect();
        claimed.sort_unstable_by(|left, right| right.cmp(left));
        let known = known.into_iter().map(|(_, height)| height);
        let certain = known.chain(claimed.get(max_byzantine).copied()).max();
        let Some(certain) = certain.or(claimed.last().copied()) else { return };
        for (_, facts) in self.orderers.iter_mut().filter(|(name, _)| unproven.contains(*name)) {
            if let Some(chain) = facts.channels.as_mut().and_then(|all| all.get_mut(channel)) {
                chain.height = chain.height.min(certain);
            }
        }
    }

    /// Whether an orderer leads any channel.
    pub fn leads(&self, node: &str) -> bool {
        self.orderers
            .get(node)
            .and_then(|facts| facts.channels.as_ref())
            .is_some_and(|channels| channels.values().any(|channel| channel.is_leader))
    }

    /// Whether an orderer has channels, and each of them has failed or is unavailable.
    pub fn orders_nothing(&self, node: &str) -> bool {
        let channels = self.orderers.get(node).and_then(|facts| facts.channels.as_ref());
        let is_out = |one: &OrdererChannel| one.has_failed() || one.unavailable.is_some();
        channels.is_some_and(|all| !all.is_empty() && all.values().all(is_out))
    }

    fn of_channel(&self, channel: &str) -> impl Iterator<Item = (&str, &OrdererChannel)> {
        self.orderers.iter().filter_map(move |(name, facts)| {
            Some((name.as_str(), facts.channels.as_ref()?.get(channel)?))
        })
    }
}

impl OrdererChannel {
    /// The number of an offered block in whose place it has another.
    pub fn contradicted(&self) -> Option<u64> {
        self.offered.filter(|number| *number < self.height)
    }

    /// How many blocks a node may lack and still count as up to date: the ledger grows while nodes
    /// are asked.
    pub const LAG: u64 = 16;

    /// Whether the orderer has about `height` blocks and works.
    pub fn keeps_up(&self, height: u64) -> bool {
        self.status == "active" && self.height.saturating_add(Self::LAG) >= height
    }

    /// Whether it is out of service. It may have more blocks than it reports.
    pub fn has_failed(&self) -> bool {
        self.status == "failed"
    }

    /// Whether it is a consenter whose vote and log count.
    pub fn takes_part(&self, height: u64) -> bool {
        let votes = !matches!(self.role, Some(Role::Quarantined | Role::Observer));
        self.is_consenter()
            && votes
            && self.doubt.is_none_or(|it| it == Doubt::Asking)
            && self.keeps_up(height)
    }

    /// Whether it takes itself for a consenter, by the blocks that it has.
    pub fn is_consenter(&self) -> bool {
        self.relation == "consenter"
    }

    /// Sets its role and term.
    pub fn set_role(&mut self, role: Option<Role>, term: u64) {
        self.term = term;
        self.role = role;
        self.is_leader = role == Some(Role::Leader);
    }
}

#[cfg(test)]
#[path = "facts_tests.rs"]
mod tests;
