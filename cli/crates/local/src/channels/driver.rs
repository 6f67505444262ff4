//! The driver of a channel. Each step does what can be done now.
//!
//! [`weft_converge`] decides, as in clusters: a channel is created once, an orderer that lost its ledger
//! returns as a new consenter, and a channel that no orderer has any more is not created again.

use futures::FutureExt as _;
use weft_converge::channel::{self, ChannelInput, ChannelOutcome};
use weft_converge::{Access, LedgerError, NodeRef};
use weft_model::{Channel, NodeKind};
use weft_plan::Waiting;
use weft_plan::consortium::Review;
use weft_protos::common::Block;
use weft_rpc::clock::now;

use super::founding::{Founded, fetch_genesis, found_channel};
use super::signers::{admins, find_signers, may_have_former_members};
use super::standing::{ChannelFacts, Standing, channel_notes};
use crate::certificates::issuing::follow_revocations;
use crate::directory::layout::ORDERING;
use crate::directory::records::{RecordFile, with_edits};
use crate::error::LocalError;
use crate::manifest::owners::has_other_owner;
use crate::network::LocalNetwork;
use crate::nodes::node_ref;

/// A channel whose genesis block is here.
pub(crate) struct ChannelDriver {
    channel: Channel,
    founded: Founded,
    /// The greatest height that a node here ever reported.
    known_height: u64,
}

/// A driver, or why the orderers of an invitation do not give the genesis block yet.
pub(crate) type Opened = Result<ChannelDriver, Waiting>;

impl ChannelDriver {
    /// Reads, fetches or makes the genesis block. The caller saves the network's record before a step.
    pub(crate) async fn open(
        local: &mut LocalNetwork,
        access: &Access,
        channel: &Channel,
    ) -> Result<Opened, LocalError> {
        if let Some(waiting) = fetch_genesis(local, access, channel).await? {
            return Ok(Err(waiting));
        }
        let founded = found_channel(local, channel)?;
        let known_height = local.known_height(channel);
        Ok(Ok(ChannelDriver { channel: channel.clone(), founded, known_height }))
    }

    pub(crate) fn genesis(&self) -> &Block {
        &self.founded.genesis
    }

    /// Whether the genesis block was made when this was opened.
    pub(crate) fn is_new(&self) -> bool {
        self.founded.made
    }

    pub(crate) fn known_height(&self) -> u64 {
        self.known_height
    }

    /// Does what can be done now, and keeps the record of the manifest.
    pub(crate) async fn step(
        &mut self,
        local: &LocalNetwork,
        access: &Access,
    ) -> Result<ChannelOutcome, LocalError> {
        debug_assert!(!local.only_plans(), "a channel changes only under the lock");
        debug_assert!(
            local.state.channels.contains_key(self.channel.id.as_str()),
            "no node joins with a genesis block that is not recorded"
        );
        let outcome = self.converge(local, access).await?;
        let heights = own_heights(local, &outcome).map(|(_, height)| height);
        self.known_height = heights.fold(self.known_height, u64::max);
        Ok(outcome)
    }

    /// What follows from an outcome on a shared channel, and the notes on it.
    pub(crate) fn assess(
        &self,
        local: &LocalNetwork,
        outcome: &ChannelOutcome,
        standing: &Standing,
    ) -> (ChannelFacts, Vec<Waiting>) {
        let peers: Vec<NodeRef> =
            local.channel_peers(&self.channel).into_iter().map(node_ref).collect();
        let orderers = local.nodes_of(NodeKind::Orderer);
        let orderers: Vec<&str> = orderers.map(|node| node.name.as_str()).collect();
        let facts = ChannelFacts::of(outcome, &self.founded.desired, &peers);
        (facts, channel_notes(&self.channel, outcome, standing, &orderers))
    }

    async fn converge(
        &self,
        local: &LocalNetwork,
        access: &Access,
    ) -> Result<ChannelOutcome, LocalError> {
        let ChannelDriver { channel, founded, .. } = self;
        let mut file = RecordFile::of_channel(&local.layout, &channel.id)?;
        let last = file.stored.manifest.clone();
        let is_shared = has_other_owner(&local.layout, channel);
        // Surplus orderers take part until they are removed.
        let orderers = local.nodes_of(NodeKind::Orderer).chain(&local.leaving);
        let orderers: Vec<NodeRef> = orderers.map(node_ref).collect();
        let snapshot_joins = local.network.snapshot_joins();
        let mut current = None;
        // A new channel has no former members who would have to sign.
        if !founded.made && may_have_former_members(local, channel) {
            let mut nodes = orderers.clone();
            if is_shared {
                nodes.extend(local.nodes_of(NodeKind::Peer).map(node_ref));
            }
            current = channel::current_config(access, &nodes, &channel.id).await.ok();
        }
        loop {
            let (signing, signers) = find_signers(local, access.clone(), channel, current.as_ref());
            // Other owners read at the peers of a member that asks to leave.
            let members = if is_shared { &signers } else { &channel.organizations };
            let peers: Vec<NodeRef> = local.peers_of(members).into_iter().map(node_ref).collect();
            let input = ChannelInput {
                desired: &founded.desired,
                genesis: &founded.genesis,
                orderers: &orderers,
                peers: &peers,
                snapshot_joins: &snapshot_joins,
                ordering: ORDERING,
                signers: &signers,
                known_height: self.known_height,
                never_created: founded.made,
                record: last.as_ref(),
                successor: None,
                accept_loss_at: &local.accept_loss_at,
            };
            let outcome = channel::converge(&signing, &input).boxed().await?;
            // A former member that did not sign would be recorded as another owner, for good.
            if current.is_none()
                && find_signers(local, access.clone(), channel, outcome.bundle.as_ref()).1
                    != signers
            {
                current = outcome.bundle;
                continue;
            }
            if let Some(config) = &outcome.bundle {
                follow_revocations(&local.layout, &local.organizations, config, &founded.desired)?;
            }
            let mut record = outcome.record.clone();
            // Without orderers nothing was reviewed, but the nodes here have a config.
            if let Some(bundle) = &outcome.bundle
                && is_shared
                && outcome.own.is_empty()
            {
                let admins = admins(&signing, &signers);
                let review = Review::of(bundle, &founded.desired, &admins, last.as_ref(), now());
                let review = review.map_err(LedgerError::from)?;
                record = Some(with_edits(last.as_ref(), review.record));
            }
            file.update(|stored| {
                stored.manifest = record;
                stored.refused = outcome.exclusion.is_some();
            })?;
            return Ok(outcome);
        }
    }
}

/// The heights of the nodes here. Other owners' heights are only claims.
pub(crate) fn own_heights<'a>(
    local: &'a LocalNetwork,
    outcome: &'a ChannelOutcome,
) -> impl Iterator<Item = (&'a str, u64)> {
    let names = local.nodes.iter().chain(&local.leaving).map(|node| node.name.as_str());
    names.filter_map(|name| Some((name, *outcome.heights.get(name)?)))
}
