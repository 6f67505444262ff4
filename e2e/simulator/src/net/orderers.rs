//! What an orderer's process adds to its simulated channel.

use std::sync::Arc;

use weft_client::ChannelInfo;
use weft_config::PeerAddress;
use weft_ops::report::rules;
use weft_ordering::chain::{Input, PeerAnswer, PeerAnswers};
use weft_ordering::msgprocessor::classify;
use weft_ordering::outcome::Outcome;
use weft_ordering::standing::quorum_height;
use weft_ordering::store::ChainStore;
use weft_ordering_sim::{Down, Question, Running, fixture};
use weft_protos::common::{Envelope, Status};
use weft_types::ParsedEnvelope;
use weft_types::block::config_block_hash;

use super::{Id, Net};

impl Net {
    pub(super) fn running(&self, id: Id) -> Option<&Running> {
        self.world.hosts[self.host(id)? as usize].running.as_ref()
    }

    /// An orderer's blocks, also while it is down.
    pub(super) fn store(&self, id: Id) -> Option<Arc<ChainStore>> {
        let host = &self.world.hosts[self.host(id)? as usize];
        match &host.running {
            Some(running) => Some(Arc::clone(&running.store)),
            None if host.disk.is_kept() => {
                ChainStore::open(Arc::new(host.disk.clone())).ok().map(Arc::new)
            }
            None => None,
        }
    }

    /// Whether an orderer delivers blocks to a reader who insists on a leader.
    pub(super) fn is_available(&self, id: Id) -> bool {
        self.running(id).is_some_and(|running| running.core.view().available)
    }

    /// Why a node's channel has stopped.
    pub(crate) fn failure(&self, id: Id) -> Option<String> {
        if self.machines[id].is_full && self.has_channel(id) {
            return Some("the disk is full".to_owned());
        }
        let host = &self.world.hosts[self.host(id)? as usize];
        (host.running.is_none() && host.down == Down::Failed).then(|| host.failure.clone())
    }

    /// The channel in an orderer's participation API.
    pub(super) fn info(&self, id: Id) -> Option<ChannelInfo> {
        let status = self.running(id).map(|running| running.core.view().status);
        let status = status.as_ref();
        let doubt = status.and_then(|status| status.doubt).map(|doubt| doubt.reported().word());
        let genesis = self.block(id, 0).and_then(|block| config_block_hash(&block));
        self.has_channel(id).then(|| ChannelInfo {
            name: fixture::channel().to_string(),
            consensus_relation: status.map_or("other", |it| it.relation.as_str()).to_owned(),
            status: match status {
                None => "failed",
                Some(status) if status.onboarding => "onboarding",
                Some(_) => "active",
            }
            .to_owned(),
            height: self.height(id),
            genesis_hash: genesis.map(|hash| hash.to_string()),
            failure: self.failure(id),
            unavailable: status.and_then(|status| status.trouble.clone()),
            doubt: doubt.map(str::to_owned),
            offered_block: status.and_then(|status| status.offered),
            peers: status.map(|status| status.peers.iter().map(ToString::to_string).collect()),
        })
    }

    pub(super) fn broadcast(&mut self, id: Id, envelope: &Envelope) -> Result<(), Outcome> {
        let host = self.host(id).filter(|_| self.has_channel(id));
        let host = host.ok_or((Status::NotFound, "the channel does not exist".to_owned()))?;
        let parsed = ParsedEnvelope::from_envelope(envelope.clone());
        let parsed = parsed.map_err(|error| (Status::BadRequest, error.to_string()))?;
        let class = classify(&parsed).map_err(|error| (error.status(), error.to_string()))?;
        self.world.submit(host, envelope.clone(), class)
    }

    /// Has an orderer drop every transaction that it is given, or not.
    pub(crate) fn set_censoring(&mut self, id: Id, censors: bool) {
        let Some(host) = self.host(id) else { return };
        self.world.host(host).censors = censors;
    }

    /// Has an orderer propose and vote for two blocks at once, until it restarts.
    pub(crate) fn equivocate(&mut self, id: Id) {
        let Some(host) = self.host(id) else { return };
        let host = self.world.host(host);
        host.lies = true;
        host.running.iter_mut().for_each(|running| running.core.lie());
    }

    /// Asks the peers for the blocks that the orderers may lack.
    pub(super) fn answer_questions(&mut self) {
        for Question { host, life, peers, number } in std::mem::take(&mut self.world.questions) {
            let id = (0..self.machines.len()).find(|id| self.host(*id) == Some(host));
            let Some(id) = id.filter(|_| self.world.lives(host, life)) else { continue };
            let answer = |address: PeerAddress| {
                let answer = self.answer_of_peer(id, &address, number);
                (address, answer)
            };
            let answers = peers.into_iter().map(answer).collect();
            let rules = self.bundle(id).and_then(|bundle| rules(bundle)).unwrap_or_default();
            let own = self.machines[id].node.endpoint.to_string();
            let quorum_height = quorum_height(&rules, &own, |address| self.sighting(id, address));
            let answers = PeerAnswers { number, answers, quorum_height };
            self.world.give(host, Input::PeersAnswered(answers));
        }
    }

    fn answer_of_peer(&self, orderer: Id, address: &PeerAddress, number: u64) -> PeerAnswer {
        let address = address.endpoint.to_string();
        let peer = self.at(&address).filter(|peer| self.reaches(orderer, *peer));
        let Some(peer) = peer.filter(|peer| self.bundle(*peer).is_some()) else {
            return PeerAnswer::Silent;
        };
        let shows = self.serves(peer, self.machines[orderer].node.msp_id.as_str())
            && !self.flaw.overlooks_old_copies;
        self.block(peer, number).filter(|_| shows).map_or(PeerAnswer::Nothing, PeerAnswer::Block)
    }
}
