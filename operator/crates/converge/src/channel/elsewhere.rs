//! Nodes that nobody here runs: the consenters of a channel that was created by other means, and the
//! orderers and peers of other owners. The newest config names them and their TLS CAs.

use weft_config::{Bundle, Endpoint, Organization};
use weft_crypto::Certificate;
use weft_model::NodeKind;
use weft_model::channel_config;
use weft_model::sharing::Invitation;
use weft_plan::Waiting;
use weft_plan::consortium::review::is_known;
use weft_plan::consortium::tolerance::{Refusal, refusal_of};
use weft_protos::common::Block;
use weft_types::ChannelId;

use super::run::{ChannelOutcome, ConfigState, Run, hash_of};
use crate::access::Access;
use crate::node_ref::NodeRef;
use crate::observe::refresh;

/// The most addresses of one organization that are dialled.
pub(super) const MAX_ADDRESSES: usize = 25;
/// How often in a row a newer config is followed to other orderers. A member can change its addresses
/// without end.
const MAX_ROUNDS: usize = 3;

impl Run<'_> {
    /// The orderers that are run here, and those that are not.
    pub(super) fn orderers(&self) -> impl Iterator<Item = &NodeRef> {
        self.input.orderers.iter().chain(&self.elsewhere)
    }

    /// Whether an orderer is run here.
    pub(super) fn runs(&self, node: &NodeRef) -> bool {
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
    pub(super) fn trust_config(&mut self) {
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

    /// Why the other owners' orderers do not serve this one, if they refuse it.
    pub(super) fn exclusion(&self) -> Option<Waiting> {
        let others = self.orderers().filter(|node| node.participation.is_none());
        let facts: Vec<_> = others.filter_map(|node| self.seen.orderers.get(&node.name)).collect();
        let is_served = facts.iter().any(|facts| facts.channels.is_some());
        if is_served || !facts.iter().any(|facts| facts.forbids) {
            return None;
        }
        let desired = self.input.desired;
        let Some(own) = desired.own_ordering(self.bundle()).filter(|_| self.has_own_config) else {
            return Some(not_a_member());
        };
        match refusal_of(self.bundle(), &own.org.msp_id) {
            Refusal::MayBeRemoved => Some(not_a_member()),
            Refusal::Stalemate => Some(stalemate()),
            Refusal::Outvoted => None,
        }
    }
}

impl ChannelOutcome {
    /// Whether the other owners' orderers refuse this one, and it cannot order without them.
    pub fn is_refused(&self) -> bool {
        self.is_excluded() || self.config == ConfigState::Waiting(stalemate())
    }

    /// Whether they may also have removed it. Its own nodes then have an earlier config.
    pub fn is_excluded(&self) -> bool {
        self.config == ConfigState::Waiting(not_a_member())
    }
}

/// The orderers that the organizations of a config name. [`Access::trusting`] reaches them.
pub(crate) fn config_orderers(access: &Access, bundle: &Bundle) -> Vec<NodeRef> {
    let orgs = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    let orderers = orgs.flat_map(|found| {
        let endpoints = found.endpoints.iter().take(MAX_ADDRESSES);
        endpoints.map(move |at| access.elsewhere(at.clone(), found.org.msp_id.clone()))
    });
    orderers.collect()
}

/// The state of an owner that the channel does not have.
pub(super) fn not_a_member() -> Waiting {
    let message = "the channel's orderers refuse this owner: the members have not admitted it yet, \
                   or have removed it";
    Waiting::new("NotAMember", message)
}

fn stalemate() -> Waiting {
    let message = "the other owners' orderers refuse this owner, although they cannot have removed it \
                   without its consenters; ask whether they were restored from before its admission";
    Waiting::new("NotAMember", message)
}

/// The anchor peers of the members for which `is_elsewhere` holds. [`Access::trusting`] reaches them.
pub fn anchor_peers(
    access: &Access,
    bundle: &Bundle,
    is_elsewhere: impl Fn(&Organization) -> bool,
) -> Vec<NodeRef> {
    let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    let members = members.filter(|member| is_elsewhere(&member.org));
    let peers = members.flat_map(|member| {
        let addresses = member.anchor_peers.iter().take(MAX_ADDRESSES);
        let endpoints = addresses.filter_map(|peer| peer.address().parse::<Endpoint>().ok());
        endpoints.map(|at| access.elsewhere_as(NodeKind::Peer, at, member.org.msp_id.clone()))
    });
    peers.collect()
}

/// The genesis block that an invitation names, from one of its orderers. They give it only to members,
/// so `asking` is one of the newcomer's organizations.
///
/// # Errors
/// What the newcomer waits for.
pub async fn invited_genesis(
    access: &Access,
    channel: &ChannelId,
    invitation: &Invitation,
    asking: &str,
) -> Result<Block, Waiting> {
    let roots: Vec<Certificate> = invitation.tls_roots.clone();
    let access = access.asking_elsewhere(asking, roots);
    let unreachable = |why: String| {
        Waiting::new("OrderersNotReady", format!("no orderer of the invitation answers: {why}"))
    };
    let Some(msp_id) = access.msp_id(asking) else {
        return Err(unreachable(format!("{asking} has no administrator here")));
    };
    let asked = invitation.orderers.iter().map(|at| {
        let node = access.elsewhere(at.clone(), msp_id.clone());
        let access = &access;
        async move {
            let call = async { access.node(&node)?.block(channel, 0).await };
            access.within(&node, "the genesis block", call).await
        }
    });
    let mut waiting = unreachable("it names none".to_owned());
    for answer in futures::future::join_all(asked).await {
        match answer {
            Ok(block) if is_genesis(&block, &invitation.genesis_hash) => return Ok(block),
            Err(error) if crate::observe::is_forbidden(&error) => waiting = not_a_member(),
            _ if waiting == not_a_member() => {}
            Ok(_) => waiting = unreachable("one has another channel of this name".to_owned()),
            Err(error) => waiting = unreachable(weft_model::text::report(&error)),
        }
    }
    Err(waiting)
}

/// Whether a block has this header, and the content that the header names.
pub fn is_genesis(block: &Block, hash: &str) -> bool {
    let bundle = weft_config::block::bundle_from_block(block);
    hash_of(block) == hash
        && bundle.is_ok_and(|bundle| weft_types::block::check(bundle.suite(), block).is_ok())
}
