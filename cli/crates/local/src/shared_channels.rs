//! A run on a channel with other owners: it does what it can, waits briefly for what passes by itself,
//! and notes the rest.

use std::collections::BTreeSet;
use std::time::Duration;

use prost::Message as _;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use weft_converge::channel::{
    ChannelOutcome, JOINING_BY_SNAPSHOT, current_config, invited_genesis,
};
use weft_converge::{Access, NodeRef};
use weft_model::text::{escaped, report};
use weft_model::{Channel, NodeKind};
use weft_plan::Waiting;
use weft_types::ChannelId;

use super::channels::Founded;
use super::error::LocalError;
use super::files;
use super::layout::ORDERING;
use super::nodes::node_ref;
use super::overview::{open_proposals, unendorsed};
use super::owners::{is_shared, own_members};
use super::records;
use super::runner::Runner;
use super::standing::{ChannelFacts, FAULTS_IF_LASTING, Standing, awaits_you, channel_notes};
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
            facts.is_some_and(|facts| facts.is_stalled || !facts.serves || facts.lacks_endorsers)
                && !self.channel_peers(channel).is_empty()
        })
    }

    /// Notes the contracts of shared channels that too few members can endorse.
    pub(super) async fn note_unendorsed(&mut self) {
        let access = self.ledger_access();
        for channel in self.network.channels.clone() {
            let serves = self.reached.get(&channel.id).is_some_and(|facts| facts.serves);
            if !serves || !is_shared(&self.layout, &channel) {
                continue;
            }
            let peers = Vec::from_iter(self.channel_peers(&channel).into_iter().map(node_ref));
            for sentence in unendorsed(&access, &peers, &channel).await {
                self.note(&format!("channel {}: {sentence}", channel.id));
                self.reached.entry(channel.id.clone()).or_default().lacks_endorsers = true;
            }
        }
    }

    /// Whether the orderers of a channel refuse this owner, as after its leave or removal.
    pub fn is_refused(&self) -> bool {
        self.network.channels.iter().any(|channel| records::is_refused(&self.layout, &channel.id))
    }

    /// Notes the definitions that wait for this owner, and its own that are rejected. They are read
    /// after the run's approvals.
    pub(super) async fn note_open_definitions(&self) {
        for channel in &self.network.channels {
            let id = &channel.id;
            let serves = self.reached.get(id).is_some_and(|facts| facts.serves);
            if self.takes_turns || !serves || !is_shared(&self.layout, channel) {
                continue;
            }
            let access = self.ledger_access();
            let peers: Vec<NodeRef> =
                self.channel_peers(channel).into_iter().map(node_ref).collect();
            // A note is not worth a failure: `weft status` reports a peer that does not answer.
            let Ok(bundle) = current_config(&access, &peers, id).await else { continue };
            let Ok(listed) = open_proposals(&access, &peers, &bundle).await else { continue };
            let is_own =
                |msp_id: &String| peers.iter().any(|peer| peer.msp_id.as_str() == msp_id.as_str());
            let open = listed.open.iter().map(|open| &open.status);
            for proposal in open.filter(|proposal| proposal.chaincode.is_some()) {
                if proposal.awaited.iter().any(is_own) {
                    self.note(&format!("channel {id}: {}", awaits_you(proposal).message));
                } else if proposal.proposers.iter().any(is_own) && !proposal.rejected.is_empty() {
                    let who = escaped(&proposal.rejected.join(", "));
                    self.note(&format!(
                        "channel {id}: proposal {} is rejected by {who}",
                        proposal.id
                    ));
                }
            }
        }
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
        let (mut outcome, standing) = loop {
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
        // The run may yet approve a definition, so those are noted at its end.
        outcome.proposals.retain(|proposal| proposal.chaincode.is_none());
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
        // One setting may take several updates, as the endpoints do while consenters change.
        let mut said = BTreeSet::new();
        did.retain(|sentence| said.insert(sentence.clone()));
        let summary = if did.is_empty() { "unchanged".to_owned() } else { did.join("; ") };
        Ok((summary, facts))
    }

    /// The heights of the nodes here. Other owners' heights are only claims.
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
