//! A run on a channel with other owners: it does what it can, waits briefly for what passes by itself,
//! and notes the rest.

use std::time::Duration;

use prost::Message as _;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use weft_converge::channel::{ChannelOutcome, JOINING_BY_SNAPSHOT, invited_genesis};
use weft_converge::{Access, NodeRef};
use weft_model::text::{escaped, report};
use weft_model::{Channel, NodeKind};
use weft_plan::Waiting;
use weft_types::ChannelId;

use super::channels::{Founded, node_ref};
use super::error::LocalError;
use super::files;
use super::layout::ORDERING;
use super::owners::own_members;
use super::runner::Runner;
use super::standing::{ChannelFacts, FAULTS_IF_LASTING, Standing, channel_notes};
use super::state::State;
use super::wait::Patience;

/// How long a run waits without progress. The other owners' supervisors need a few turns to sign.
const PATIENCE: Duration = Duration::from_secs(15);
/// Each attempt asks the nodes of all owners.
pub(super) const PAUSE: Duration = Duration::from_millis(300);

impl Runner {
    /// Whether [`bring_up`](Self::bring_up) has left a channel on which the peers here cannot transact
    /// until other owners act or return.
    pub fn waits_for_others(&self) -> bool {
        self.network.channels.iter().any(|channel| {
            let facts = self.reached.get(&channel.id);
            facts.is_some_and(|facts| facts.is_stalled || !facts.serves)
                && !self.channel_peers(channel).is_empty()
        })
    }

    /// The channels that [`bring_up`](Self::bring_up) has left without the newest MSPs of this owner,
    /// and so without its newest revocations.
    pub fn outdated_channels(&self) -> Vec<ChannelId> {
        let outdated = self.reached.iter().filter(|(_, facts)| facts.lacks_msp);
        outdated.map(|(id, _)| id.clone()).collect()
    }

    /// The time for what passes by itself on a shared channel.
    pub(super) fn brief_patience(&self) -> Patience {
        let limit = PATIENCE + 2 * self.network.ordering.consensus.delay();
        Patience::new(if self.takes_turns { Duration::ZERO } else { limit })
    }

    /// Stores the genesis block of an invitation. Until the orderers give it, returns why they do not.
    pub(super) async fn fetch_genesis(
        &self,
        access: &Access,
        channel: &Channel,
    ) -> Result<Option<Waiting>, LocalError> {
        let path = self.layout.genesis(&channel.id);
        let Some(invitation) = channel.sharing.invitation.as_ref().filter(|_| !path.exists())
        else {
            return Ok(None);
        };
        let members = own_members(&self.network, channel);
        let mut asking: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
        if asking.is_empty() {
            asking.push(ORDERING);
        }
        let mut refusal = None;
        for name in asking {
            match invited_genesis(access, &channel.id, invitation, name).await {
                Ok(block) => {
                    files::write(&path, &block.encode_to_vec())?;
                    return Ok(None);
                }
                Err(waiting) => refusal = Some(waiting),
            }
        }
        Ok(refusal)
    }

    /// Returns the summary of the step, which begins with what it `did` before.
    pub(super) async fn ensure_shared_channel(
        &self,
        access: &Access,
        channel: &Channel,
        founded: &Founded,
        state: &Mutex<State>,
        mut did: Vec<String>,
    ) -> Result<(String, ChannelFacts), LocalError> {
        let mut patience = self.brief_patience();
        let mut known_height = self.known_height(channel);
        let mut last_join = None;
        let (outcome, standing) = loop {
            let outcome = match self.converge(access, channel, founded, known_height).await {
                Ok(outcome) => outcome,
                Err(LocalError::Ledger(error)) if error.can_retry() && patience.lasts().await => {
                    continue;
                }
                Err(error) => return Err(error),
            };
            did.extend(outcome.did.iter().cloned());
            let newest = outcome.heights.values().copied().max().unwrap_or(0);
            for (node, height) in self.own_heights(&outcome) {
                patience.follow(node, height, newest);
                known_height = known_height.max(height);
            }
            state.lock().await.record_height(&self.layout, &channel.id, known_height)?;
            // The message has the bytes that are written or read so far.
            let join = outcome.peers.clone().filter(|wait| wait.reason == JOINING_BY_SNAPSHOT);
            if !outcome.did.is_empty() || (join.is_some() && join != last_join) {
                patience.renew();
            }
            last_join = join.or(last_join);
            let standing = Standing::of(&outcome);
            if !matches!(standing, Standing::Passing(_)) || !patience.lasts().await {
                break (outcome, standing);
            }
            sleep(PAUSE).await;
        };
        match &standing {
            Standing::Failed(fault) => return Err(failure(channel, fault)),
            Standing::Passing(fault) if FAULTS_IF_LASTING.contains(&fault.reason) => {
                return Err(failure(channel, fault));
            }
            _ => {}
        }
        let (facts, notes) = self.assess(channel, founded, &outcome, &standing);
        for note in notes {
            self.note(&format!("channel {}: {}", channel.id, note.message));
        }
        if facts.serves && !facts.is_stalled {
            self.await_own_nodes(access, channel, founded, &outcome).await?;
        }
        if standing != Standing::Settled {
            did.push("waits".to_owned());
        }
        let summary = if did.is_empty() { "unchanged".to_owned() } else { did.join("; ") };
        Ok((summary, facts))
    }

    /// The heights of the nodes here. Those of other owners are only claims.
    pub(super) fn own_heights(&self, outcome: &ChannelOutcome) -> Vec<(&str, u64)> {
        let mut heights = Vec::new();
        for node in self.nodes.iter().chain(&self.leaving) {
            if let Some(height) = outcome.heights.get(&node.name) {
                heights.push((node.name.as_str(), *height));
            }
        }
        heights
    }

    /// What follows from an outcome, and the notes on it.
    pub(super) fn assess(
        &self,
        channel: &Channel,
        founded: &Founded,
        outcome: &ChannelOutcome,
        standing: &Standing,
    ) -> (ChannelFacts, Vec<Waiting>) {
        let peers: Vec<NodeRef> = self.channel_peers(channel).into_iter().map(node_ref).collect();
        let orderers = self.nodes_of(NodeKind::Orderer);
        let orderers: Vec<&str> = orderers.map(|node| node.name.as_str()).collect();
        let facts = ChannelFacts::of(outcome, &founded.desired, &peers);
        (facts, channel_notes(outcome, standing, &orderers))
    }

    /// Waits briefly until the nodes here have the same blocks. Without the other owners' orderers
    /// they may not deliver any, so only different chains are a failure.
    async fn await_own_nodes(
        &self,
        access: &Access,
        channel: &Channel,
        founded: &Founded,
        outcome: &ChannelOutcome,
    ) -> Result<(), LocalError> {
        let mut nodes = self.channel_peers(channel);
        nodes.extend(self.nodes_of(NodeKind::Orderer));
        let have_joined = nodes.iter().all(|node| outcome.joined.contains(&node.name));
        if self.takes_turns || !have_joined {
            return Ok(());
        }
        let id = &channel.id;
        match timeout(PATIENCE, self.await_agreement(access, channel, &founded.genesis)).await {
            Ok(Ok(())) => {}
            Ok(Err(fork @ LocalError::Apart { .. })) => return Err(fork),
            Ok(Err(error)) => self.note(&escaped(&report(&error))),
            Err(_) => self.note(&format!("channel {id}: the nodes here are still catching up")),
        }
        Ok(())
    }
}

/// The error for something that this owner has to fix.
pub(super) fn failure(channel: &Channel, fault: &Waiting) -> LocalError {
    let what = format!("{}: {}", fault.reason, escaped(&fault.message));
    LocalError::Channel { channel: channel.id.clone(), what }
}
