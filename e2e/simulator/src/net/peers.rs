//! A peer without contracts: it verifies and keeps blocks, and its gateway submits.

use std::collections::BTreeMap;
use std::sync::Arc;

use weft_config::block::{bundle_from_block, is_config_block, next_bundle, verify};
use weft_config::relation::{Answer, Refusal, refusal};
use weft_msp::ValidAt;
use weft_protos::common::{Block, Envelope};
use weft_types::block::header_hash;

use super::ledger::Peer;
use super::{Duty, Id, Net};

impl Net {
    pub(super) fn peer(&self, id: Id) -> Option<&Peer> {
        match &self.machines[id].duty {
            Duty::Peer(peer) => peer.as_ref(),
            Duty::Orderer(_) => None,
        }
    }

    fn peer_mut(&mut self, id: Id) -> Option<&mut Peer> {
        match &mut self.machines[id].duty {
            Duty::Peer(peer) => peer.as_mut(),
            Duty::Orderer(_) => None,
        }
    }

    /// Whether the peer accepts this genesis block.
    pub(super) fn join_peer(&mut self, id: Id, genesis: &Block) -> bool {
        let Ok(bundle) = bundle_from_block(genesis) else { return false };
        let peer = Peer { blocks: Vec::new(), bundle: Arc::new(bundle), refusal: None };
        self.machines[id].duty = Duty::Peer(Some(peer));
        self.commit(id, genesis.clone());
        true
    }

    /// The orderers of a peer's config that it reaches.
    fn reached(&self, id: Id) -> impl Iterator<Item = Id> {
        let listed = self.bundle(id).into_iter().flat_map(|bundle| bundle.orderer_endpoints());
        let listed = listed.filter_map(|(_, endpoint)| self.at(&endpoint.to_string()));
        listed.filter(move |orderer| self.reaches(id, *orderer))
    }

    /// The ones that have a leader.
    fn orderers_of(&self, id: Id) -> Vec<Id> {
        self.reached(id).filter(|orderer| self.is_available(*orderer)).collect()
    }

    /// The orderers that would send blocks to a peer. With BFT, one without a leader is the last resort.
    pub(super) fn sources(&self, id: Id) -> Vec<Id> {
        let serves = |orderer: &Id| self.serves(*orderer, self.machines[id].node.msp_id.as_str());
        let led = Vec::from_iter(self.orderers_of(id).into_iter().filter(serves));
        let orderer = self.bundle(id).and_then(|bundle| bundle.orderer());
        match led.is_empty() && orderer.is_some_and(|it| it.consensus.bft().is_some()) {
            true => self.reached(id).filter(serves).collect(),
            false => led,
        }
    }

    /// Has a peer commit the blocks that it can get.
    pub(super) fn receive(&mut self, id: Id) {
        // A stream goes on past a config that removes its orderer.
        let mut streaming = None;
        while let Some((orderer, block)) = self.next_block(id, streaming) {
            streaming = Some(orderer);
            self.commit(id, block);
        }
    }

    fn next_block(&self, id: Id, streaming: Option<Id>) -> Option<(Id, Block)> {
        let peer = self.peer(id)?;
        let has_more = |orderer: Id| {
            self.running(orderer).is_some_and(|running| running.store.height() > peer.height())
                && self.reaches(id, orderer)
        };
        (0..self.machines.len()).find(|orderer| has_more(*orderer))?;
        let follows = |(_, block): &(Id, Block)| {
            let link = block.header.as_ref().map(|header| &header.previous_hash);
            link == Some(&peer.info().current_block_hash)
                && verify(&peer.bundle, block, ValidAt::Issuance).is_ok()
        };
        let offered = self.sources(id).into_iter().chain(streaming);
        offered.filter_map(|from| Some((from, self.block(from, peer.height())?))).find(follows)
    }

    fn commit(&mut self, id: Id, block: Block) {
        let Some(mut bundle) = self.peer(id).map(|peer| Arc::clone(&peer.bundle)) else { return };
        let header = block.header.clone().unwrap_or_default();
        if header.number == self.committed.len() as u64 {
            self.committed.push(header_hash(bundle.suite(), &header));
        }
        if header.number > 0 && is_config_block(&block) {
            let next = || next_bundle(&bundle, &block, ValidAt::Issuance).map(Arc::new);
            let known = self.configs.entry(header.data_hash);
            bundle = Arc::clone(known.or_insert_with(|| next().expect("peers accept each config")));
        }
        if let Some(peer) = self.peer_mut(id) {
            peer.blocks.push(block);
            peer.bundle = bundle;
        }
    }

    /// Why a peer refuses submits. The orderers' silence ends no refusal.
    pub(super) fn refusal(&mut self, id: Id) -> Option<Refusal> {
        let peer = self.peer(id).filter(|_| !self.flaw.overlooks_old_copies)?;
        let answer = |orderer: Id| {
            let answer = match self.serves(orderer, self.machines[id].node.msp_id.as_str()) {
                true => Answer::Height(self.height(orderer)),
                false => Answer::Forbidden,
            };
            (self.machines[orderer].node.endpoint.to_string(), answer)
        };
        let answers: BTreeMap<String, Answer> =
            self.orderers_of(id).into_iter().map(answer).collect();
        let is_served = answers.values().any(|answer| *answer != Answer::Forbidden);
        let known = peer.refusal.filter(|_| !is_served);
        let found = refusal(&peer.bundle, peer.height(), &answers).or(known);
        self.peer_mut(id)?.refusal = found;
        found
    }

    /// A client gives a transaction to a peer's gateway. Whether an orderer has taken it.
    pub(crate) fn submit(&mut self, id: Id, envelope: &Envelope) -> bool {
        let Some(bundle) = self.bundle(id).cloned().filter(|_| self.refusal(id).is_none()) else {
            return false;
        };
        let is_byzantine = bundle.orderer().is_some_and(|it| it.consensus.bft().is_some());
        let mut is_taken = false;
        // A follower does not tell here whether the leader took it, so each attempt begins elsewhere.
        let mut endpoints = bundle.orderer_endpoints();
        let first = self.world.rng.range(0, endpoints.len() as u64);
        endpoints.rotate_left(first as usize);
        for (_, endpoint) in endpoints {
            let orderer = self.at(&endpoint.to_string()).filter(|it| self.reaches(id, *it));
            if let Some(orderer) = orderer.filter(|_| is_byzantine || !is_taken) {
                is_taken |= self.broadcast(orderer, envelope).is_ok();
            }
        }
        is_taken
    }
}
