//! What is known of a channel during one call: its nodes' answers and its newest config. It only reads.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use weft_client::ClientError;
use weft_config::{Bundle, Endpoint, block as config_block};
use weft_model::channel_config;
use weft_model::text::report;
use weft_msp::SigningIdentity;
use weft_plan::consenters::Standing;
use weft_plan::consortium::exclusion::Exclusion;
use weft_plan::consortium::review::is_known;
use weft_plan::facts::{Observation, OrdererChannel};
use weft_plan::standings::{self, Asked};
use weft_types::ChannelId;

use super::elsewhere::{MAX_ADDRESSES, hash_of};
use super::input::ChannelInput;
use super::newest::{Current, read_config, read_later};
use crate::LedgerError;
use crate::access::{Access, ELSEWHERE};
use crate::node_ref::NodeRef;
use crate::observe::{again, observe_channel, refresh};

/// How often in a row a newer config is followed to other orderers. A member can change its addresses
/// without end.
const MAX_ROUNDS: usize = 3;

/// A channel, as its nodes have last described it.
pub(super) struct View<'a> {
    pub(super) access: Access,
    /// The organization in whose name other owners' nodes are asked.
    pub(super) asking: &'a str,
    pub(super) input: ChannelInput<'a>,
    pub(super) id: &'a ChannelId,
    founders: Bundle,
    /// Hash of the header of the genesis block, hexadecimal.
    pub(super) genesis_hash: String,
    /// The same of each peer's ledger.
    peers_genesis: BTreeMap<String, String>,
    pub(super) seen: Observation,
    /// Orderers that are not run here.
    pub(super) elsewhere: Vec<NodeRef>,
    pub(super) current: Option<Current>,
    /// Whether a node here has a later config than the first.
    has_own_config: bool,
}

impl<'a> View<'a> {
    /// Asks the nodes here.
    pub(super) async fn observe(
        access: &Access,
        input: ChannelInput<'a>,
    ) -> Result<View<'a>, LedgerError> {
        let id = &input.desired.id;
        let founders = config_block::bundle_from_block(input.genesis).map_err(|source| {
            LedgerError::Genesis { channel: id.clone(), source: source.into() }
        })?;
        let number = input.genesis.header.as_ref().map_or(0, |header| header.number);
        if number > 0 {
            return Err(LedgerError::NotFirst { channel: id.clone(), number });
        }
        let mut nodes = [input.orderers, input.peers].concat();
        nodes.retain(|node| node.organization != ELSEWHERE);
        let access = access
            .asking_elsewhere(input.ordering, Vec::new())
            .trusting_invitation(input.ordering, input.desired.sharing.invitation.as_ref())
            .for_one_turn();
        let seen = observe_channel(&access, &nodes, id).await;
        let genesis_hash = hash_of(input.genesis);
        let peers_genesis = first_blocks(&access, input.peers, &seen, id).await;
        let mut view = View {
            access,
            asking: input.ordering,
            input,
            id,
            founders,
            genesis_hash,
            peers_genesis,
            seen,
            elsewhere: Vec::new(),
            current: None,
            has_own_config: false,
        };
        view.set_aside();
        view.read().await;
        // The config here says in whose name, and under which CAs, the others are asked.
        view.trust_config();
        Ok(view)
    }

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
        let before = self.current.as_ref().map(|current| current.bundle.sequence());
        self.current = later
            .filter(|later| known.is_none() || later.bundle.sequence() > trusted.sequence())
            .or(known);
        let after = self.current.as_ref().map(|current| current.bundle.sequence());
        debug_assert!(after >= before, "no answer takes a known config back");
        self.has_own_config = has_own_config;
        self.discount_claims();
    }

    /// The orderers that are run here, and those that are not.
    pub(super) fn orderers(&self) -> impl Iterator<Item = &NodeRef> {
        self.input.orderers.iter().chain(&self.elsewhere)
    }

    /// Whether an orderer is run here.
    fn runs(&self, node: &NodeRef) -> bool {
        self.input.orderers.contains(node)
    }

    /// The newest config that is known.
    pub(super) fn bundle(&self) -> &Bundle {
        self.current.as_ref().map_or(&self.founders, |current| &current.bundle)
    }

    /// Asks the orderers that are not run here. They may have a newer config, with others.
    pub(super) async fn ask_others(&mut self) {
        self.trust_config();
        for _ in 0..MAX_ROUNDS {
            let mut others = self.unasked_orderers();
            if others.is_empty() {
                return;
            }
            refresh(&mut self.seen, &self.access, &others, Some(self.id), |_| true).await;
            others.retain(|node| !self.runs(node));
            self.elsewhere.extend(others);
            self.read().await;
            self.trust_config();
        }
    }

    /// Has the nodes of the newest config asked in the name of an organization that it has.
    fn trust_config(&mut self) {
        let bundle = self.bundle().clone();
        let is_member = |name: &&str| {
            self.access.admin(name).is_some_and(|admin| is_known(&bundle, &admin.signer))
        };
        let members = self.input.signers.iter().map(String::as_str);
        let members: Vec<&str> = members.filter(|name| *name != self.input.ordering).collect();
        let mut all = std::iter::once(self.input.ordering).chain(members.iter().copied());
        let asking = all.find(is_member).or(members.first().copied());
        self.asking = asking.unwrap_or(self.input.ordering);
        self.access = self.access.trusting(self.asking, &bundle);
    }

    /// The orderers of the manifest and of the newest config that this call has not asked yet.
    pub(super) fn unasked_orderers(&self) -> Vec<NodeRef> {
        let bundle = self.bundle();
        let desired = self.input.desired;
        let mut named = channel_config::consenters(bundle);
        if !desired.orders_alone(bundle) {
            let orgs = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
            named.extend(orgs.flat_map(|org| org.endpoints.iter().take(MAX_ADDRESSES)).cloned());
        }
        // Orderers of an invitation may have left since.
        if let (Some(invitation), false) = (&desired.sharing.invitation, self.has_own_config) {
            named.extend(invitation.orderers.iter().cloned());
        }
        let mut others = self.input.orderers.to_vec();
        others.retain(|node| !self.seen.orderers.contains_key(&node.name));
        // Without a config here, the manifest's orderers know better than the genesis block.
        if !others.is_empty() && !self.has_own_config {
            return others;
        }
        for at in named {
            if !self.orderers().chain(&others).any(|node| node.endpoint == at) {
                others.push(self.access.elsewhere(at, desired.orderer_msp_id.clone()));
            }
        }
        others
    }

    /// The administrators who sign here, the one who sends first.
    pub(super) fn admins(&self) -> Vec<&SigningIdentity> {
        let mut names = vec![self.asking];
        for name in std::iter::once(self.input.ordering)
            .chain(self.input.signers.iter().map(String::as_str))
        {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        // The certificate of an organization that is no member stays out of the channel's blocks.
        let admins = names.into_iter().filter_map(|name| {
            let signer = self.access.admin(name)?.signer.as_ref();
            (name == self.asking || is_known(self.bundle(), signer)).then_some(signer)
        });
        admins.collect()
    }

    /// Every orderer that runs, is wanted or is a consenter.
    pub(super) fn standings(&self) -> Vec<Standing> {
        let asked = self.orderers().map(|node| Asked {
            name: &node.name,
            endpoint: &node.endpoint,
            here: self.runs(node),
        });
        standings::of(self.bundle(), self.input.desired, &self.seen, asked)
    }

    /// Whether the other owners' orderers refuse this one.
    pub(super) fn exclusion(&self) -> Option<Exclusion> {
        let others = self.orderers().filter(|node| node.participation.is_none());
        let facts: Vec<_> = others.filter_map(|node| self.seen.orderers.get(&node.name)).collect();
        Exclusion::of(&facts, self.has_own_config.then(|| self.bundle()), self.input.desired)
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

pub(super) fn members_of(bundle: &Bundle) -> Vec<String> {
    let application = bundle.application().into_iter();
    application.flat_map(|one| one.msp_ids()).map(ToString::to_string).collect()
}

/// The hash of the first block at each peer that has joined and answers.
async fn first_blocks(
    access: &Access,
    peers: &[NodeRef],
    seen: &Observation,
    channel: &ChannelId,
) -> BTreeMap<String, String> {
    let joined = |node: &&NodeRef| {
        let heights = seen.peers.get(&node.name).and_then(|facts| facts.heights.as_ref());
        heights.is_some_and(|heights| heights.contains_key(channel.as_str()))
    };
    let asked = peers.iter().filter(joined).map(|node| async move {
        let call = async { access.node(node)?.block(channel, 0).await };
        let first = access.within(node, "its first block", call).await.ok()?;
        Some((node.name.clone(), hash_of(&first)))
    });
    join_all(asked).await.into_iter().flatten().collect()
}
