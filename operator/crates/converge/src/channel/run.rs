//! The state of a channel during one call: read from its nodes, kept while it is changed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;
use weft_api::{ManifestRecord, ProposalStatus};
use weft_client::ClientError;
use weft_config::{Bundle, Endpoint};
use weft_model::SnapshotJoin;
use weft_model::channel_config::DesiredChannel;
use weft_model::channel_config::succession::Successor;
use weft_model::sharing::ProposalId;
use weft_model::text::report;
use weft_plan::consortium::Review;
use weft_plan::facts::{Observation, OrdererChannel};
use weft_plan::signatures::{NeedsSignatures, SignedUpdate};
use weft_plan::{Refused, Waiting};
use weft_protos::common::Block;
use weft_types::{ChannelId, MspId};

use super::newest::{Current, read_config, read_later};
use crate::access::Access;
use crate::board::Boards;
use crate::node_ref::NodeRef;
use crate::observe::again;
use crate::proposals::Open;

/// Time for a config update to get on the ledger, and for a peer that has just joined to catch up,
/// before the call returns.
pub(super) const SETTLE: Duration = Duration::from_secs(3);
/// How often a pending change is polled for.
pub(super) const POLL: Duration = Duration::from_millis(50);

/// A channel, and everything that concerns it here.
#[derive(Clone, Copy)]
pub struct ChannelInput<'a> {
    /// What the channel should be. Its orderers are all that should be consenters in the end.
    pub desired: &'a DesiredChannel,
    /// Its genesis block.
    pub genesis: &'a Block,
    /// Every running orderer, those included that are to be removed.
    pub orderers: &'a [NodeRef],
    /// Peers of the members that are run here.
    pub peers: &'a [NodeRef],
    /// The members whose peers join by snapshots.
    pub snapshot_joins: &'a BTreeMap<MspId, SnapshotJoin>,
    /// Name of the ordering service, as [`Access`] has it.
    pub ordering: &'a str,
    /// Organizations whose administrators sign, beside the ordering service: all that run here and that
    /// the manifest or the ledger has as members. One that the config does not have signs nothing.
    pub signers: &'a [String],
    /// The greatest height that was ever reported, 0 for none. A channel that had blocks is not
    /// created a second time when no orderer has it.
    pub known_height: u64,
    /// Whether no node ever had the channel: the caller made its genesis block and has kept a
    /// record since.
    pub never_created: bool,
    /// The last outcome's record of the manifest.
    pub record: Option<&'a ManifestRecord>,
    /// The organization that the orderers here are to give the channel to.
    pub successor: Option<&'a Successor>,
}

/// The config on the ledger, compared with what is wanted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigState {
    /// They are the same.
    InSync,
    /// It waits for something that happens by itself.
    Waiting(Waiting),
    /// Others have to sign.
    NeedsSignatures(NeedsSignatures),
    /// The change would do harm.
    Refused(Refused),
}

/// What was found and done.
#[derive(Clone, Debug)]
pub struct ChannelOutcome {
    /// What was done, a sentence each.
    pub did: Vec<String>,
    /// The config.
    pub config: ConfigState,
    /// What keeps orderers from serving the channel; `None` where nothing does.
    pub orderers: Option<Waiting>,
    /// What the peers lack; `None` when every one has joined and keeps up.
    pub peers: Option<Waiting>,
    /// Nodes that have different blocks, here or at other owners.
    pub fork: Option<Waiting>,
    /// The consenters here whose present certificates need no change of the config.
    pub recognized: BTreeSet<String>,
    /// Number of the config on the ledger.
    pub sequence: Option<u64>,
    /// MSP ids of the members by the config on the ledger.
    pub members: Vec<String>,
    /// Names of the consenters by the config on the ledger; the endpoint of one that is not
    /// known here.
    pub consenters: Vec<String>,
    /// Number of blocks at each node that has joined.
    pub heights: BTreeMap<String, u64>,
    /// The orderer that leads, if the consensus type has a leader.
    pub leader: Option<String>,
    /// The term in which it does.
    pub term: Option<u64>,
    /// Nodes that have joined.
    pub joined: BTreeSet<String>,
    /// Those of them that did so now, each with a remark if it was to use a snapshot.
    pub newly_joined: Vec<String>,
    /// Surplus orderers that are no longer consenters: this channel does not need them.
    pub removable: Vec<String>,
    /// The record of the manifest, to be kept for the next call.
    pub record: Option<ManifestRecord>,
    /// The lines to change in a manifest that lags behind the ledger.
    pub behind: Vec<String>,
    /// The open proposals of all owners.
    pub proposals: Vec<ProposalStatus>,
    /// MSP ids of the organizations whose proposals and decisions may be missing among them.
    pub unheard: Vec<String>,
    /// The updates of the open proposals that this owner makes. `None` if it did not get to its turn:
    /// then `behind` and `proposals` may be incomplete.
    pub proposed: Option<BTreeMap<ProposalId, NeedsSignatures>>,
    /// MSP ids of the config's organizations whose administrators sign here.
    pub own: BTreeSet<MspId>,
    /// The public addresses that the config does not have yet, or a warning about those that it has.
    pub addresses: Option<Waiting>,
    /// The config on the ledger.
    pub bundle: Option<Bundle>,
    /// The last answers of all nodes, about this channel.
    pub observation: Observation,
}

/// The result of one step.
pub(super) enum Progress {
    /// Something changed: read the state again.
    Changed,
    /// Nothing more can be done now.
    Settled(ConfigState),
}

impl From<Waiting> for Progress {
    fn from(waiting: Waiting) -> Self {
        Progress::Settled(ConfigState::Waiting(waiting))
    }
}

/// One call: what is known of the channel, and what was done.
pub(super) struct Run<'a> {
    pub(super) access: Access,
    /// The organization in whose name other owners' nodes are asked.
    pub(super) asking: &'a str,
    pub(super) input: ChannelInput<'a>,
    pub(super) id: &'a ChannelId,
    pub(super) founders: Bundle,
    /// Hash of the header of the genesis block, hexadecimal.
    pub(super) genesis_hash: String,
    /// The same of each peer's ledger.
    pub(super) peers_genesis: BTreeMap<String, String>,
    pub(super) seen: Observation,
    /// Orderers that are not run here.
    pub(super) elsewhere: Vec<NodeRef>,
    pub(super) current: Option<Current>,
    /// Whether a node here has a later config than the first.
    pub(super) has_own_config: bool,
    /// The manifest compared with the present config.
    pub(super) review: Option<Review>,
    pub(super) boards: Option<Boards>,
    pub(super) proposals: Vec<Open>,
    pub(super) proposed: Option<BTreeMap<ProposalId, NeedsSignatures>>,
    /// Signatures that the caller has collected.
    pub(super) collected: &'a [SignedUpdate],
    /// A failure that the state of the config does not show yet.
    pub(super) trouble: Option<String>,
    pub(super) did: Vec<String>,
    pub(super) newly_joined: Vec<String>,
    pub(super) deadline: Instant,
    /// Whether nothing but the set of consenters is changed.
    pub(super) consenters_only: bool,
    /// What the peers that join by a snapshot wait for.
    pub(super) joining: BTreeMap<String, Waiting>,
}

impl Run<'_> {
    /// Ledgers of an earlier channel of this name are ignored.
    pub(super) fn set_aside(&mut self) {
        self.seen.set_aside(self.id.as_str(), &self.genesis_hash, &self.peers_genesis);
    }

    pub(super) async fn refresh(&mut self) {
        self.ask_again().await;
        self.ask_others().await;
    }

    /// Asks the nodes that have answered in this call once more.
    pub(super) async fn ask_again(&mut self) {
        let nodes: Vec<NodeRef> = self.orderers().chain(self.input.peers).cloned().collect();
        again(&mut self.seen, &self.access, &nodes, self.id).await;
        self.set_aside();
        self.read().await;
    }

    /// Reads the newest config: at the nodes here, then at the orderers elsewhere.
    pub(super) async fn read(&mut self) {
        let having = self.orderers().filter(|node| self.chain(node).is_some());
        let (mut own, others): (Vec<&NodeRef>, Vec<&NodeRef>) =
            having.partition(|node| node.participation.is_some());
        // A restored founder has no record, and its orderers may have no ledger. Its manifest need not
        // name the members that it has admitted.
        let may_be_shared = self.input.record.map_or(own.is_empty(), |record| record.shared);
        if may_be_shared || self.input.desired.sharing.names_others() {
            let heights = self.seen.heights(self.id.as_str());
            own.extend(self.input.peers.iter().filter(|node| heights.contains_key(&node.name)));
        }
        let here = read_config(&self.access, &own, self.id).await.ok();
        let has_own_config = here.as_ref().is_some_and(|here| here.bundle.sequence() > 0);
        let known = self.current.clone().into_iter().chain(here);
        let known = known.max_by_key(|known| known.bundle.sequence());
        let trusted = known.as_ref().map_or(&self.founders, |known| &known.bundle);
        let later = read_later(&self.access, &others, trusted).await;
        self.current = later
            .filter(|later| known.is_none() || later.bundle.sequence() > trusted.sequence())
            .or(known);
        self.has_own_config = has_own_config;
        self.discount_claims();
    }

    /// A Byzantine orderer cannot raise the channel's height alone.
    fn discount_claims(&mut self) {
        let bundle = self.bundle();
        let Some(orderer) = bundle.orderer().filter(|group| group.consensus.bft().is_some()) else {
            return;
        };
        let max_byzantine = orderer.consenters.len().saturating_sub(1) / 3;
        let others = self.orderers().filter(|node| node.participation.is_none());
        let others: BTreeSet<String> = others.map(|node| node.name.clone()).collect();
        self.seen.discount(self.id.as_str(), &others, max_byzantine);
    }

    pub(super) fn chain(&self, node: &NodeRef) -> Option<&OrdererChannel> {
        self.seen.chain(&node.name, self.id.as_str())
    }

    pub(super) fn height(&self) -> u64 {
        self.seen.height(self.id.as_str())
    }

    pub(super) fn is_wanted(&self, endpoint: &Endpoint) -> bool {
        self.input.desired.orderers.iter().any(|one| one.endpoint == *endpoint)
    }

    pub(super) fn has_joined(&mut self, name: String) {
        self.did.push(format!("Joined {name} to channel {}", self.id));
        self.newly_joined.push(name);
    }

    /// A node's refusal is shown with its other facts.
    pub(super) fn note(&mut self, node: &str, error: &ClientError) {
        let problem = report(error);
        if let Some(facts) = self.seen.orderers.get_mut(node) {
            facts.problem = Some(problem);
        } else if let Some(facts) = self.seen.peers.get_mut(node) {
            facts.problem = Some(problem);
        }
    }
}

/// Hash of a block's header, hexadecimal.
pub(super) fn hash_of(block: &Block) -> String {
    weft_types::block::config_block_hash(block).map(|hash| hash.to_string()).unwrap_or_default()
}

pub(super) fn members_of(bundle: &Bundle) -> Vec<String> {
    let application = bundle.application().into_iter();
    application.flat_map(|one| one.msp_ids()).map(ToString::to_string).collect()
}
