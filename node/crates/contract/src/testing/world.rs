//! The shared data of a ledger in memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use weft_crypto::Suite;
use weft_protos::peer::{ChaincodeProposalPayload, Proposal, SignedProposal};
use weft_protos::{common, msp};
use weft_types::TxId;

use super::collection::MockCollection;
use super::search::Indexes;
use super::state::State;
use crate::Contract;

/// The creator, time and transient data of the next transaction.
#[derive(Debug, Clone)]
pub(super) struct Surroundings {
    pub(super) channel: String,
    pub(super) suite: Suite,
    pub(super) msp_id: String,
    pub(super) certificate: Bytes,
    /// The organization of the peer.
    pub(super) peer: String,
    pub(super) seconds: i64,
    pub(super) transient: BTreeMap<String, Bytes>,
    pub(super) transactions: u64,
}

/// The contracts, their data and their surroundings.
pub(super) struct World {
    pub(super) contracts: Mutex<BTreeMap<String, Arc<dyn Contract>>>,
    /// By contract and name.
    pub(super) collections: Mutex<BTreeMap<(String, String), MockCollection>>,
    /// By contract and collection, which is empty for public keys.
    pub(super) indexes: Mutex<BTreeMap<(String, String), Indexes>>,
    pub(super) state: Mutex<State>,
    pub(super) surroundings: Mutex<Surroundings>,
}

impl World {
    pub(super) fn new(surroundings: Surroundings) -> Self {
        Self {
            contracts: Mutex::default(),
            collections: Mutex::default(),
            indexes: Mutex::default(),
            state: Mutex::default(),
            surroundings: Mutex::new(surroundings),
        }
    }

    pub(super) fn collection(&self, namespace: &str, name: &str) -> Option<MockCollection> {
        let key = (namespace.to_owned(), name.to_owned());
        let defined = self.collections.lock().get(&key).cloned();
        defined.or_else(|| MockCollection::implicit(name))
    }

    pub(super) fn peer(&self) -> String {
        self.surroundings.lock().peer.clone()
    }

    pub(super) fn next_id(&self) -> String {
        let mut surroundings = self.surroundings.lock();
        surroundings.transactions += 1;
        format!("{:064x}", surroundings.transactions)
    }

    /// A proposal with the present settings, and its time; advances the clock.
    pub(super) fn propose(&self) -> (i64, SignedProposal, String) {
        let mut surroundings = self.surroundings.lock();
        let seconds = surroundings.seconds;
        surroundings.seconds += 1;
        let creator = msp::SerializedIdentity {
            mspid: surroundings.msp_id.clone(),
            id_bytes: surroundings.certificate.clone(),
        };
        let signature_header = common::SignatureHeader {
            creator: creator.encode_to_vec().into(),
            nonce: surroundings.transactions.to_be_bytes().to_vec().into(),
        };
        // The header's id tells the suite; the one that a contract sees counts the transactions.
        let tx_id =
            TxId::compute(surroundings.suite, &signature_header.nonce, &signature_header.creator);
        let channel_header = common::ChannelHeader {
            channel_id: surroundings.channel.clone(),
            tx_id: tx_id.to_string(),
            timestamp: Some(prost_types::Timestamp { seconds, nanos: 0 }),
            ..Default::default()
        };
        let header = common::Header {
            channel_header: channel_header.encode_to_vec().into(),
            signature_header: signature_header.encode_to_vec().into(),
        };
        let payload = ChaincodeProposalPayload {
            transient_map: surroundings.transient.clone(),
            ..Default::default()
        };
        let proposal = Proposal {
            header: header.encode_to_vec().into(),
            payload: payload.encode_to_vec().into(),
            ..Default::default()
        };
        let signed = SignedProposal {
            proposal_bytes: proposal.encode_to_vec().into(),
            ..Default::default()
        };
        (seconds, signed, surroundings.channel.clone())
    }
}
