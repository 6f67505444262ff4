//! A channel of three organizations on a real ledger, whose blocks all of its orderers sign.
#![allow(dead_code)]

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use weft_config::{Bundle, edit, genesis};
use weft_ledger::kv::{Batch, memory::MemoryKv};
use weft_ledger::{CommitInput, Ledger, UpdateBatch};
use weft_msp::SigningIdentity;
use weft_proof::Proof;
use weft_protos::common::{Block, Config, IdentifierHeader, MetadataSignature};
use weft_testkit::{Network, tx};
use weft_types::block::metadata::{self, OrdererMetadata};
use weft_types::{Signer, TxFilter, ValidationCode, block};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Raft,
    Bft,
    Stake,
}

pub struct Channel {
    pub network: Network,
    pub genesis: Block,
    pub configs: Vec<Block>,
    pub ledger: Ledger,
    kind: Kind,
    bundle: Bundle,
    last: Block,
}

impl Channel {
    pub fn new(kind: Kind) -> Self {
        let network = Network::new(3, 4);
        let profile = match kind {
            Kind::Raft => network.profile("supply"),
            Kind::Bft => network.bft_profile("supply"),
            Kind::Stake => network.stake_profile("supply", &[30, 30, 20, 20]),
        };
        let (genesis, bundle) =
            (genesis::block(&profile).unwrap(), weft_testkit::network::bundle(&profile));
        let ledger = Ledger::open(Arc::new(MemoryKv::new()), profile.channel_id).unwrap();
        let last = genesis.clone();
        let mut channel = Self { network, genesis, configs: vec![], ledger, kind, bundle, last };
        channel.commit(channel.genesis.clone(), &[ValidationCode::Valid], &[String::new()]);
        channel
    }

    /// Commits a block of transactions with these codes, and returns their ids.
    pub fn transact(&mut self, codes: &[ValidationCode]) -> Vec<String> {
        let (id, org) = (self.bundle.channel_id(), self.network.org(1));
        let make =
            |_| tx::endorser_transaction(id, "asset", Bytes::new(), &org.client, &[&org.peer]);
        let (ids, all): (Vec<_>, Vec<_>) = codes.iter().map(make).unzip();
        let ids = Vec::from_iter(ids.iter().map(ToString::to_string));
        let last_config = self.ledger.blocks().tip().last_config;
        let block = tx::next_block(&self.last, last_config, &all, self.orderer());
        self.commit(self.signed(block), codes, &ids);
        ids
    }

    /// Commits a config block.
    pub fn reconfigure(&mut self, change: impl FnOnce(&mut Config)) {
        let mut config = self.bundle.config().clone();
        change(&mut config);
        let admins =
            Vec::from_iter(self.network.admins().into_iter().map(|one| one as &dyn Signer));
        let update = tx::config_update(&self.bundle, &config, &admins);
        let (block, next) = tx::config_block(&self.bundle, &self.last, &update, self.orderer());
        let envelope = weft_types::ParsedEnvelope::parse(block::transactions(&block)[0].clone());
        let id = envelope.unwrap().header().tx_id_text(next.suite());
        self.commit(self.signed(block), &[ValidationCode::Valid], &[id]);
        self.configs.push(self.last.clone());
        self.bundle = next;
    }

    pub fn set_timeout(&mut self, seconds: u64) {
        self.reconfigure(|config| {
            edit::set_batch_timeout(config, Duration::from_secs(seconds)).unwrap();
        });
    }

    /// The proof of the peers of the first two organizations: a majority.
    pub fn prove(&self, id: &str) -> Proof {
        self.prove_by(id, &[&self.network.org(1).peer, &self.network.org(2).peer])
    }

    pub fn prove_by(&self, id: &str, peers: &[&SigningIdentity]) -> Proof {
        let mut parts = peers.iter().map(|peer| Proof::issue(&self.ledger, id, peer).unwrap());
        let mut proof = parts.next().unwrap();
        parts.for_each(|part| proof.join(part).unwrap());
        proof.complete(&self.genesis, &self.configs).unwrap();
        proof
    }

    fn orderer(&self) -> &SigningIdentity {
        &self.network.orderers[0].identity
    }

    fn signed(&self, mut block: Block) -> Block {
        if self.kind == Kind::Raft {
            return block;
        }
        let last_config = metadata::last_config(&block).unwrap();
        let said = OrdererMetadata { last_config, consenter_metadata: Bytes::from_static(b"view") };
        let sign = |(identifier, orderer): (u32, &weft_testkit::OrdererNode)| {
            let own = IdentifierHeader { identifier, nonce: tx::nonce().to_vec().into() };
            let own = own.encode_to_vec();
            let bytes =
                metadata::signed_bytes(&said.to_value(), &own, block::header(&block).unwrap());
            let signature = orderer.identity.sign(&bytes).unwrap();
            MetadataSignature { identifier_header: own.into(), signature, ..Default::default() }
        };
        let signatures = (1..).zip(&self.network.orderers).map(sign).collect();
        metadata::set_signatures(&mut block, &said, signatures);
        block
    }

    fn commit(&mut self, block: Block, codes: &[ValidationCode], tx_ids: &[String]) {
        let (codes, updates) = (TxFilter::from_codes(codes), &UpdateBatch::default());
        let input =
            CommitInput { block, codes, tx_ids, updates, history: &[], extra: Batch::new() };
        self.last = self.ledger.commit(input).unwrap().block;
    }
}

/// A channel after a config update, and the ids of a block of five of which the last is invalid.
pub fn updated(kind: Kind) -> (Channel, Vec<String>) {
    let mut channel = Channel::new(kind);
    channel.set_timeout(3);
    let mut codes = [ValidationCode::Valid; 5];
    codes[4] = ValidationCode::MvccReadConflict;
    let ids = channel.transact(&codes);
    (channel, ids)
}
