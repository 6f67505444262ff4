//! Whether the orderers here may stop. Each channel's config names its consenters, and those of other
//! owners are asked by Deliver. [`weft_plan::votes`] decides.

use std::collections::BTreeSet;

use futures::future::join_all;
use weft_model::channel_config::seats::{self, Consenter};
use weft_plan::Refused;
use weft_plan::consortium::seating::quorum_of;
use weft_plan::facts::{Observation, OrdererChannel};
use weft_plan::votes::{Voter, Votes};
use weft_types::ChannelId;

use crate::access::Access;
use crate::board::max_bytes;
use crate::channel::{Others, read_config};
use crate::node_ref::NodeRef;
use crate::observe::{observe, observe_channel};
use crate::restarts::{self, Consenters};

/// The consenters of every channel that an orderer here has.
#[derive(Clone, Default)]
pub struct Quorums {
    channels: Vec<Consenters>,
    /// A channel whose config no orderer returns, with an orderer that claims to be its consenter.
    unread: Vec<(String, String)>,
}

impl Quorums {
    /// Asks all orderers that run here, and the other consenters of their channels.
    pub async fn ask(access: &Access, orderers: &[NodeRef]) -> Quorums {
        Quorums::of(access, orderers, &observe(access, orderers).await).await
    }

    /// The same for orderers that were `seen` just now.
    pub async fn of(access: &Access, orderers: &[NodeRef], seen: &Observation) -> Quorums {
        let joined = seen.orderers.values().filter_map(|facts| facts.channels.as_ref());
        let channels: BTreeSet<ChannelId> =
            joined.flatten().filter_map(|(name, _)| ChannelId::new(name).ok()).collect();
        let asked: Vec<_> =
            channels.iter().map(|channel| of_channel(access, orderers, seen, channel)).collect();
        let mut all = Quorums::default();
        for found in join_all(asked).await {
            all.channels.extend(found.channels);
            all.unread.extend(found.unread);
        }
        all
    }

    /// Checks that enough consenters run for an orderer to restart.
    ///
    /// # Errors
    /// [`Refused`] names a channel that would stop.
    pub fn may_stop(&self, node: &str) -> Result<(), Refused> {
        self.check_known(node)?;
        self.votes().try_for_each(|votes| votes.may_stop(node))
    }

    /// Checks that [`claim_turn`](Self::claim_turn) is worth an attempt. It announces nothing.
    ///
    /// # Errors
    /// As [`may_stop`](Self::may_stop).
    pub async fn check_turn(&self, node: &str) -> Result<(), Refused> {
        self.may_stop(node)?;
        restarts::check(&self.contested(node), node).await
    }

    /// Checks that an orderer may restart, and keeps the other owners from counting on it. The caller
    /// then stops it at once. Without other owners it calls no node.
    ///
    /// # Errors
    /// As [`may_stop`](Self::may_stop).
    pub async fn claim_turn(&self, node: &str) -> Result<(), Refused> {
        self.may_stop(node)?;
        restarts::claim(&self.contested(node), node).await
    }

    /// Checks that an orderer may lose its ledgers now.
    ///
    /// # Errors
    /// As [`may_stop`](Self::may_stop).
    pub fn may_lose(&self, node: &str) -> Result<(), Refused> {
        self.check_known(node)?;
        self.votes().try_for_each(|votes| votes.may_lose(node))
    }

    /// The channels of which an orderer is a consenter, or may be one.
    pub fn channels_of(&self, node: &str) -> Vec<&str> {
        self.find(node, |_| true)
    }

    /// The channels among them that other owners order too, or may.
    pub fn shared_channels_of(&self, node: &str) -> Vec<&str> {
        self.find(node, Votes::is_shared)
    }

    fn votes(&self) -> impl Iterator<Item = &Votes> {
        self.channels.iter().map(|consenters| &consenters.votes)
    }

    /// The channels on which an orderer's restart competes with other owners' restarts.
    fn contested(&self, node: &str) -> Vec<&Consenters> {
        let shared = self.channels.iter().filter(|consenters| consenters.votes.is_shared());
        shared.filter(|consenters| consenters.votes.guards(node)).collect()
    }

    fn find(&self, node: &str, matches: impl Fn(&Votes) -> bool) -> Vec<&str> {
        let known = self.votes().filter(|votes| votes.has(node) && matches(votes));
        let unread = self.unread.iter().filter(|(_, orderer)| orderer == node);
        let known = known.map(|votes| votes.channel.as_str());
        known.chain(unread.map(|(channel, _)| channel.as_str())).collect()
    }

    fn check_known(&self, node: &str) -> Result<(), Refused> {
        let Some((channel, _)) = self.unread.iter().find(|(_, orderer)| orderer == node) else {
            return Ok(());
        };
        let message = format!("no orderer returns the config of channel {channel}");
        Err(Refused::new("QuorumAtRisk", message))
    }
}

async fn of_channel(
    access: &Access,
    orderers: &[NodeRef],
    seen: &Observation,
    channel: &ChannelId,
) -> Quorums {
    let serving = orderers.iter().filter(|node| served(seen, &node.name, channel).is_some());
    let highest =
        serving.max_by_key(|node| served(seen, &node.name, channel).map(|chain| chain.height));
    let Some(highest) = highest else { return Quorums::default() };
    let claimants: Vec<&NodeRef> = orderers
        .iter()
        .filter(|node| served(seen, &node.name, channel).is_some_and(OrdererChannel::is_consenter))
        .collect();
    let Ok(current) = read_config(access, &[highest], channel).await else {
        let unread = claimants.iter().map(|node| (channel.to_string(), node.name.clone()));
        return Quorums { channels: Vec::new(), unread: unread.collect() };
    };
    let consenters = seats::consenters(&current.bundle);
    let runners = runners(&consenters, orderers, claimants);
    let mut others = Others::of(access, &current.bundle, orderers);
    others.orderers.retain(|node| {
        let mut pairs = consenters.iter().zip(&runners);
        pairs.any(|(consenter, runner)| runner.is_none() && consenter.endpoint == node.endpoint)
    });
    let elsewhere = observe_channel(&others.access, &others.orderers, channel).await;
    let is_refused = elsewhere.orderers.values().any(|facts| facts.forbids)
        && elsewhere.heights(channel.as_str()).is_empty();
    let voters = consenters.iter().zip(&runners).map(|(consenter, runner)| {
        let name = runner.map_or_else(|| consenter.endpoint.to_string(), |node| node.name.clone());
        let reports = if runner.is_some() { seen } else { &elsewhere };
        let chain = served(reports, &name, channel).cloned();
        Voter {
            name,
            address: consenter.endpoint.to_string(),
            is_here: runner.is_some(),
            is_announced: false,
            weight: consenter.weight,
            chain,
        }
    });
    let quorum = quorum_of(&current.bundle);
    let votes = Votes { channel: channel.to_string(), quorum, voters: voters.collect() };
    // An owner that was removed while it was away never gets the block that says so.
    if is_refused && votes.others_can_order() {
        return Quorums::default();
    }
    let nodes = consenters.iter().zip(&runners).map(|(consenter, runner)| {
        let remote = || others.access.elsewhere(consenter.endpoint.clone(), highest.msp_id.clone());
        (runner.cloned().unwrap_or_else(remote), consenter.owner.clone())
    });
    let found = Consenters {
        channel: channel.clone(),
        votes,
        nodes: nodes.collect(),
        access: others.access,
        max_board_bytes: max_bytes(&current.bundle),
    };
    Quorums { channels: vec![found], unread: Vec::new() }
}

/// For each consenter, the orderer here that runs it. The config has an orderer that has just moved
/// under its earlier address: then it is one of the `claimants`, which take themselves for consenters.
fn runners<'a>(
    consenters: &[Consenter],
    orderers: &'a [NodeRef],
    mut claimants: Vec<&'a NodeRef>,
) -> Vec<Option<&'a NodeRef>> {
    claimants.retain(|node| consenters.iter().all(|listed| listed.endpoint != node.endpoint));
    let mut found = Vec::new();
    for consenter in consenters {
        let at_address = orderers.iter().find(|node| node.endpoint == consenter.endpoint);
        found.push(at_address.or_else(|| {
            let is_owner = |node: &&NodeRef| consenter.owner.as_ref() == Some(&node.msp_id);
            let position = claimants.iter().position(is_owner)?;
            Some(claimants.remove(position))
        }));
    }
    found
}

/// An orderer's report on a channel that has not failed there.
fn served<'a>(
    seen: &'a Observation,
    node: &str,
    channel: &ChannelId,
) -> Option<&'a OrdererChannel> {
    let chain = seen.orderers.get(node)?.channels.as_ref()?.get(channel.as_str());
    chain.filter(|chain| !chain.has_failed())
}
