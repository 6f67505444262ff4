//! What the tasks of one channel and its requests share.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::{Duration, Instant};

use lru::LruCache;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::sync::{Notify, watch};
use weft_converge::review::Review;
use weft_crypto::Certificate;
use weft_plan::verdict::Verdict;
use weft_types::ChannelId;

use crate::network::Network;
use crate::problem::Problem;
use crate::profile::Node;
use crate::running::Contracts;

/// After this long, a peer's lower height replaces a greater one: the ledger may have been restored.
const HEIGHT_LIFETIME: Duration = Duration::from_secs(30);

/// The open proposals that a peer knows.
#[derive(Clone)]
pub(crate) struct KnownProposals {
    pub open: Vec<Review>,
    /// MSP ids of the organizations whose proposals and decisions may be missing.
    pub unheard: Vec<String>,
}

/// How many summaries of config versions are kept.
const SUMMARIES: NonZeroUsize = NonZeroUsize::new(1000).unwrap();

/// A channel that the console follows.
pub(crate) struct Channel {
    pub id: ChannelId,
    /// The height of the index, after each commit.
    pub height: watch::Sender<u64>,
    /// Why the index gets no blocks.
    pub failure: Mutex<Option<String>>,
    /// What the nodes answered last; `None` until they were asked.
    pub survey: watch::Sender<Option<Arc<Survey>>>,
    /// Somebody looks at the nodes, so they are asked more often.
    pub viewed: Notify,
    /// The open proposals, or why no peer gave them; `None` until the peers were asked.
    pub proposals: watch::Sender<Option<Result<KnownProposals, Problem>>>,
    /// Where the contracts run; `None` until the peers were asked.
    pub contracts: watch::Sender<Option<Arc<Contracts>>>,
    /// A contract whose state is unknown has committed a call, so the peers are asked again.
    pub contract_ran: Notify,
    pub webhooks_changed: Notify,
    /// Whether this replica holds its lease.
    pub is_held: watch::Sender<bool>,
    /// Whether the organization's peers have another ledger than the index.
    pub is_other_ledger: watch::Sender<bool>,
    /// Counts the times that the index was replaced by that of another ledger.
    pub ledger_changes: watch::Sender<u64>,
    /// The summaries of config versions, by `ledger_changes` and block.
    pub summaries: Mutex<LruCache<(u64, u64), Vec<String>>>,
    /// The greatest height that was noted lately, and when.
    ledger_height: Mutex<Option<(u64, Instant)>>,
}

/// The nodes of a channel at one moment.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    pub nodes: Vec<NodeStatus>,
    /// The height of the index before the nodes were asked.
    pub indexed_before: u64,
    /// When the first node was asked.
    pub started: Option<Instant>,
    /// The verdict by the reports of the profile's peers. Fabric's give none.
    pub verdict: Option<Verdict>,
}

/// A peer or an orderer of a channel.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeStatus {
    /// Its name in the connection profile, or else its address.
    pub name: String,
    /// What it is.
    pub kind: NodeKind,
    /// Its organization; empty if that is unknown.
    pub msp_id: String,
    /// `host:port`.
    pub address: String,
    /// How it is.
    pub state: NodeState,
    /// Its ledger height; for a node that is down, the last one known.
    pub height: Option<u64>,
    /// How many blocks it lacks, if it is behind or down.
    pub blocks_behind: u64,
    /// Whether it leads the ordering service; `null` where its metrics cannot be read.
    pub is_leader: Option<bool>,
    /// Whether the console asks it directly. Other peers are known by gossip.
    pub is_asked: bool,
    /// Why it does not answer; or that an orderer answers, and orders nothing.
    pub error: Option<String>,
    /// Whether it refuses the console's identity.
    #[serde(skip)]
    pub is_denied: bool,
    /// The certificate that it serves in TLS, or with which it gossips.
    #[serde(skip)]
    pub certificate: Option<Certificate>,
}

/// What a node is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum NodeKind {
    Orderer,
    Peer,
}

/// How a node is, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum NodeState {
    /// It answers, and has the blocks that others had some seconds ago.
    Up,
    /// It answers, and lacks such blocks.
    Behind,
    /// It is not in the profile, and has never answered: its address may be for another network.
    Unknown,
    /// It does not answer.
    Down,
}

impl Channel {
    pub(crate) fn new(id: ChannelId, height: u64) -> Self {
        Self {
            id,
            height: watch::Sender::new(height),
            failure: Mutex::default(),
            survey: watch::Sender::new(None),
            viewed: Notify::new(),
            summaries: Mutex::new(LruCache::new(SUMMARIES)),
            proposals: watch::Sender::new(None),
            contracts: watch::Sender::new(None),
            contract_ran: Notify::new(),
            webhooks_changed: Notify::new(),
            is_held: watch::Sender::new(false),
            is_other_ledger: watch::Sender::new(false),
            ledger_changes: watch::Sender::new(0),
            ledger_height: Mutex::default(),
        }
    }

    pub(crate) fn height(&self) -> u64 {
        *self.height.borrow()
    }

    /// Takes note of a height that the ledger has.
    pub(crate) fn note_ledger_height(&self, height: u64) {
        let mut known = self.ledger_height.lock();
        if known.is_none_or(|(greatest, at)| height >= greatest || at.elapsed() > HEIGHT_LIFETIME) {
            *known = Some((height, Instant::now()));
        }
    }

    /// Takes note that the index was replaced by that of another ledger.
    pub(crate) fn note_replacement(&self) {
        *self.ledger_height.lock() = None;
        self.ledger_changes.send_modify(|count| *count += 1);
    }

    /// The height that the index should have, as far as the console knows.
    pub(crate) fn ledger_height(&self) -> u64 {
        self.ledger_height.lock().map_or(0, |(height, _)| height)
    }

    pub(crate) fn survey(&self) -> Arc<Survey> {
        self.survey.borrow().clone().unwrap_or_default()
    }

    /// The channel's peers in the order in which they are tried. With `only_own`, other organizations'
    /// peers are left out if the organization has some: they must not get private data, nor have it.
    pub(crate) fn peers<'a>(&self, network: &'a Network, only_own: bool) -> Vec<&'a Node> {
        let mut peers = network.peers_of(self.id.as_str());
        let is_own = |peer: &&Node| peer.msp_id == network.profile().msp_id;
        if only_own && peers.iter().any(is_own) {
            peers.retain(is_own);
        }
        let survey = self.survey();
        peers.sort_by_key(|peer| {
            survey.peer(&peer.name).map_or(NodeState::Unknown, |status| status.state)
        });
        peers
    }
}

impl Survey {
    /// The height that the index should have: the greatest at the organization's peers. While no peer
    /// answers it is the orderers' median, so that one of several cannot raise it.
    pub(crate) fn ledger_height(&self, own_msp_id: &str) -> Option<u64> {
        let mut peers = self.asked_peers().filter(|peer| peer.answers()).peekable();
        if peers.peek().is_some() {
            return peers
                .filter(|peer| peer.msp_id == own_msp_id)
                .filter_map(|peer| peer.height)
                .max();
        }
        let orderers = self.nodes.iter().filter(|node| node.kind == NodeKind::Orderer);
        let mut heights: Vec<u64> =
            orderers.filter(|node| node.answers()).filter_map(|node| node.height).collect();
        heights.sort_unstable();
        heights.get(heights.len().checked_sub(1)? / 2).copied()
    }

    pub(crate) fn peer(&self, name: &str) -> Option<&NodeStatus> {
        self.asked_peers().find(|peer| peer.name == name)
    }

    pub(crate) fn asked_peers(&self) -> impl Iterator<Item = &NodeStatus> {
        self.nodes.iter().filter(|node| node.kind == NodeKind::Peer && node.is_asked)
    }
}

impl NodeStatus {
    pub(crate) fn answers(&self) -> bool {
        matches!(self.state, NodeState::Up | NodeState::Behind)
    }
}
