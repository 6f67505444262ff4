//! A draft of a transaction that can be spoilt in one place.

#![allow(missing_docs)]

use bytes::Bytes;
use prost::Message;
use weft_ledger::Version;
use weft_ledger::state::metadata;
use weft_msp::SigningIdentity;
use weft_msp::policy::application::ApplicationPolicy;
use weft_msp::policy::dsl;
use weft_protos::common::{ChannelHeader, Envelope, Header, HeaderType, Payload, SignatureHeader};
use weft_protos::kvrwset::{
    HashedRwSet, KvMetadataEntry, KvMetadataWrite, KvMetadataWriteHash, KvRead, KvWrite,
    KvWriteHash, KvrwSet,
};
use weft_protos::peer::{
    ChaincodeAction, ChaincodeActionPayload, ChaincodeEndorsedAction, ChaincodeEvent,
    ChaincodeHeaderExtension, ChaincodeId, ChaincodeProposalPayload, Endorsement,
    ProposalResponsePayload, Response, Transaction, TransactionAction,
};
use weft_protos::rwset::{CollectionHashedReadWriteSet, NsReadWriteSet, TxReadWriteSet};
use weft_types::{Signer, Timestamp, TxId};

pub const CHANNEL: &str = "supply";
pub const CHAINCODE: &str = "asset";

/// Everything a transaction is made of, before it is signed.
#[derive(Clone)]
pub struct Draft {
    pub creator: SigningIdentity,
    pub endorsers: Vec<SigningIdentity>,
    pub channel_header: ChannelHeader,
    pub nonce: Bytes,
    pub tx_id: Option<String>,
    pub set: SetDraft,
    pub results: Option<Bytes>,
    pub events: Bytes,
    pub executed: Option<ChaincodeId>,
    pub extension: Option<Bytes>,
    pub actions: usize,
    pub proposal_hash: Option<Bytes>,
    pub action_header: Option<Bytes>,
    pub response_extension: Option<Bytes>,
    pub data: Option<Bytes>,
}

impl Draft {
    pub fn new(creator: SigningIdentity) -> Self {
        let now = Timestamp::from_seconds(1_700_000_000);
        let invoked = ChaincodeId { name: CHAINCODE.to_owned(), ..Default::default() };
        let extension = ChaincodeHeaderExtension { chaincode_id: Some(invoked.clone()) };
        Self {
            creator,
            endorsers: Vec::new(),
            channel_header: ChannelHeader {
                r#type: HeaderType::EndorserTransaction.into(),
                timestamp: Some(now.into()),
                channel_id: CHANNEL.to_owned(),
                extension: extension.encode_to_vec().into(),
                ..Default::default()
            },
            nonce: Bytes::copy_from_slice(&crate::tx::nonce()),
            tx_id: None,
            set: SetDraft::default(),
            results: None,
            events: Bytes::new(),
            executed: Some(ChaincodeId { version: "1.0".to_owned(), ..invoked }),
            extension: None,
            actions: 1,
            proposal_hash: None,
            action_header: None,
            response_extension: None,
            data: None,
        }
    }

    pub fn id(&self) -> String {
        let creator = self.creator.serialized_identity();
        TxId::compute(crate::suite(), &self.nonce, &creator).to_string()
    }

    pub fn event(&mut self, chaincode: &str) {
        let event = ChaincodeEvent { chaincode_id: chaincode.to_owned(), ..Default::default() };
        self.events = event.encode_to_vec().into();
    }

    pub fn invoke(&mut self, chaincode: &str) {
        let id = ChaincodeId { name: chaincode.to_owned(), ..Default::default() };
        let extension = ChaincodeHeaderExtension { chaincode_id: Some(id.clone()) };
        self.channel_header.extension = extension.encode_to_vec().into();
        self.executed = Some(ChaincodeId { version: "1.0".to_owned(), ..id });
    }

    pub fn payload(&self) -> Payload {
        let mut channel_header = self.channel_header.clone();
        channel_header.tx_id = self.tx_id.clone().unwrap_or_else(|| self.id());
        if let Some(extension) = &self.extension {
            channel_header.extension = extension.clone();
        }
        let channel_header: Bytes = channel_header.encode_to_vec().into();
        let signature_header: Bytes = SignatureHeader {
            creator: self.creator.serialized_identity(),
            nonce: self.nonce.clone(),
        }
        .encode_to_vec()
        .into();
        let data = self
            .data
            .clone()
            .unwrap_or_else(|| self.transaction(&channel_header, &signature_header));
        Payload { header: Some(Header { channel_header, signature_header }), data }
    }

    fn transaction(&self, channel_header: &Bytes, signature_header: &Bytes) -> Bytes {
        let proposal: Bytes =
            ChaincodeProposalPayload { input: "input".into(), ..Default::default() }
                .encode_to_vec()
                .into();
        let header = self.action_header.clone().unwrap_or_else(|| signature_header.clone());
        let hash = crate::suite().hash_parts([channel_header, &header, &proposal]);
        let action = ChaincodeAction {
            results: self.results.clone().unwrap_or_else(|| self.set.encode()),
            events: self.events.clone(),
            response: Some(Response { status: 200, ..Default::default() }),
            chaincode_id: self.executed.clone(),
        };
        let extension =
            self.response_extension.clone().unwrap_or_else(|| action.encode_to_vec().into());
        let response: Bytes = ProposalResponsePayload {
            proposal_hash: self.proposal_hash.clone().unwrap_or(Bytes::copy_from_slice(&hash)),
            extension,
        }
        .encode_to_vec()
        .into();
        let endorse = |endorser: &SigningIdentity| {
            let identity = endorser.serialized_identity();
            let signed = [response.as_ref(), identity.as_ref()].concat();
            Endorsement { signature: endorser.sign(&signed).unwrap(), endorser: identity }
        };
        let payload = ChaincodeActionPayload {
            chaincode_proposal_payload: proposal,
            action: Some(ChaincodeEndorsedAction {
                endorsements: self.endorsers.iter().map(endorse).collect(),
                proposal_response_payload: response.clone(),
            }),
        };
        let action = TransactionAction { header, payload: payload.encode_to_vec().into() };
        Transaction { actions: vec![action; self.actions] }.encode_to_vec().into()
    }

    pub fn envelope(&self) -> Envelope {
        self.sign(self.payload().encode_to_vec().into())
    }

    pub fn sign(&self, payload: Bytes) -> Envelope {
        Envelope { signature: self.creator.sign(&payload).unwrap(), payload }
    }

    pub fn raw(&self) -> Bytes {
        self.envelope().encode_to_vec().into()
    }
}

/// A read-write set to be.
#[derive(Clone, Default)]
pub struct SetDraft {
    pub namespaces: Vec<(String, KvrwSet, Vec<CollectionDraft>)>,
}

#[derive(Clone, Default)]
pub struct CollectionDraft {
    pub name: String,
    pub private_hash: Bytes,
    pub hashed: HashedRwSet,
}

impl SetDraft {
    pub fn namespace(&mut self, name: &str) -> &mut (String, KvrwSet, Vec<CollectionDraft>) {
        if let Some(at) = self.namespaces.iter().position(|(known, ..)| known == name) {
            return &mut self.namespaces[at];
        }
        self.namespaces.push((name.to_owned(), KvrwSet::default(), Vec::new()));
        self.namespaces.last_mut().unwrap()
    }

    pub fn read(&mut self, namespace: &str, key: &str, version: Option<(u64, u64)>) {
        let version = version.map(|(block, tx)| Version::new(block, tx).to_proto());
        self.namespace(namespace).1.reads.push(KvRead { key: key.to_owned(), version });
    }

    pub fn write(&mut self, namespace: &str, key: &str, value: &str) {
        let write =
            KvWrite { key: key.to_owned(), value: value.to_owned().into(), is_delete: false };
        self.namespace(namespace).1.writes.push(write);
    }

    pub fn write_policy(&mut self, namespace: &str, key: &str, policy: &str) {
        let entries = vec![policy_entry(policy)];
        let write = KvMetadataWrite { key: key.to_owned(), entries };
        self.namespace(namespace).1.metadata_writes.push(write);
    }

    pub fn collection(&mut self, namespace: &str, name: &str) -> &mut HashedRwSet {
        let collections = &mut self.namespace(namespace).2;
        if let Some(at) = collections.iter().position(|known| known.name == name) {
            return &mut collections[at].hashed;
        }
        collections.push(CollectionDraft { name: name.to_owned(), ..Default::default() });
        &mut collections.last_mut().unwrap().hashed
    }

    pub fn write_hash(&mut self, namespace: &str, collection: &str, key: &str) {
        let write = KvWriteHash {
            key_hash: Bytes::copy_from_slice(&crate::suite().hash(key.as_bytes())),
            value_hash: Bytes::copy_from_slice(&crate::suite().hash(b"private")),
            ..Default::default()
        };
        self.collection(namespace, collection).hashed_writes.push(write);
    }

    pub fn write_hash_policy(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
        policy: &str,
    ) {
        let write = KvMetadataWriteHash {
            key_hash: Bytes::copy_from_slice(&crate::suite().hash(key.as_bytes())),
            entries: vec![policy_entry(policy)],
        };
        self.collection(namespace, collection).metadata_writes.push(write);
    }

    pub fn encode(&self) -> Bytes {
        let ns_rwset = self.namespaces.iter().map(|(namespace, public, collections)| {
            let collection_hashed_rwset = collections
                .iter()
                .map(|collection| CollectionHashedReadWriteSet {
                    collection_name: collection.name.clone(),
                    hashed_rwset: collection.hashed.encode_to_vec().into(),
                    pvt_rwset_hash: collection.private_hash.clone(),
                })
                .collect();
            NsReadWriteSet {
                namespace: namespace.clone(),
                rwset: public.encode_to_vec().into(),
                collection_hashed_rwset,
            }
        });
        TxReadWriteSet { ns_rwset: ns_rwset.collect(), ..Default::default() }.encode_to_vec().into()
    }
}

pub fn policy_entry(policy: &str) -> KvMetadataEntry {
    let envelope = dsl::parse(policy).unwrap();
    KvMetadataEntry {
        name: metadata::VALIDATION_PARAMETER.to_owned(),
        value: envelope.encode_to_vec().into(),
    }
}

pub fn application_policy(policy: &str) -> Bytes {
    match policy.starts_with('/') {
        true => ApplicationPolicy::ChannelReference(policy.to_owned()).encode(),
        false => ApplicationPolicy::Signature(dsl::parse(policy).unwrap()).encode(),
    }
}
