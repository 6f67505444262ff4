//! What a run leaves to a channel's other owners, and its notes on that.

use weft_converge::NodeRef;
use weft_converge::channel::current_config;
use weft_model::text::escaped;
use weft_types::ChannelId;

use super::Runner;
use crate::channels::overview::{open_proposals, unendorsed};
use crate::channels::standing::awaits_you;
use crate::directory::records;
use crate::manifest::owners::is_shared;
use crate::nodes::node_ref;

impl Runner {
    /// Whether [`bring_up`](Self::bring_up) has left a channel on which the peers here cannot transact
    /// until other owners act or return.
    pub fn waits_for_others(&self) -> bool {
        self.local.network.channels.iter().any(|channel| {
            let facts = self.reached.get(&channel.id);
            facts.is_some_and(|facts| facts.is_stalled || !facts.serves || facts.lacks_endorsers)
                && !self.local.channel_peers(channel).is_empty()
        })
    }

    /// Notes the contracts of shared channels that too few members can endorse.
    pub(crate) async fn note_unendorsed(&mut self) {
        let access = self.local.ledger_access();
        for channel in self.local.network.channels.clone() {
            let serves = self.reached.get(&channel.id).is_some_and(|facts| facts.serves);
            if !serves || !is_shared(&self.local.layout, &channel) {
                continue;
            }
            let peers =
                Vec::from_iter(self.local.channel_peers(&channel).into_iter().map(node_ref));
            for sentence in unendorsed(&access, &peers, &channel).await {
                self.local.note(&format!("channel {}: {sentence}", channel.id));
                self.reached.entry(channel.id.clone()).or_default().lacks_endorsers = true;
            }
        }
    }

    /// Whether the orderers of a channel refuse this owner, as after its leave or removal.
    pub fn is_refused(&self) -> bool {
        self.local
            .network
            .channels
            .iter()
            .any(|channel| records::is_refused(&self.local.layout, &channel.id))
    }

    /// Notes the definitions that wait for this owner, and its own that are rejected. They are read
    /// after the run's approvals.
    pub(crate) async fn note_open_definitions(&self) {
        for channel in &self.local.network.channels {
            let id = &channel.id;
            let serves = self.reached.get(id).is_some_and(|facts| facts.serves);
            if self.local.takes_turns || !serves || !is_shared(&self.local.layout, channel) {
                continue;
            }
            let access = self.local.ledger_access();
            let peers: Vec<NodeRef> =
                self.local.channel_peers(channel).into_iter().map(node_ref).collect();
            // A note is not worth a failure: `weft status` reports a peer that does not answer.
            let Ok(bundle) = current_config(&access, &peers, id).await else { continue };
            let Ok(listed) = open_proposals(&access, &peers, &bundle).await else { continue };
            let is_own =
                |msp_id: &String| peers.iter().any(|peer| peer.msp_id.as_str() == msp_id.as_str());
            let open = listed.open.iter().map(|open| &open.status);
            for proposal in open.filter(|proposal| proposal.chaincode.is_some()) {
                if proposal.awaited.iter().any(is_own) {
                    self.local.note(&format!("channel {id}: {}", awaits_you(proposal).message));
                } else if proposal.proposers.iter().any(is_own) && !proposal.rejected.is_empty() {
                    let who = escaped(&proposal.companies(&proposal.rejected).join(", "));
                    self.local.note(&format!(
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
}
