//! Blocks in words: golden cases, and blocks with faults.

use std::path::Path;

use bytes::Bytes;
use prost::Message;
use serde_json::json;
use weft_client::inspect;
use weft_crypto::Suite;
use weft_msp::policy::dsl;
use weft_protos::common::{
    Block, Config, ConfigEnvelope, ConfigGroup, ConfigUpdate, ConfigUpdateEnvelope, Envelope,
    HeaderType,
};
use weft_protos::kvrwset::range_query_info::ReadsInfo;
use weft_protos::kvrwset::{
    HashedRwSet, KvMetadataEntry, KvMetadataWrite, KvRead, KvReadHash, KvWrite, KvWriteHash,
    KvrwSet, QueryReads, RangeQueryInfo, Version,
};
use weft_protos::msp::SerializedIdentity;
use weft_protos::peer::{ChaincodeEvent, ChaincodeId, Response};
use weft_protos::rwset::{CollectionHashedReadWriteSet, NsReadWriteSet, TxReadWriteSet};
use weft_types::block::metadata::{self, OrdererMetadata};
use weft_types::block::{self, TxFilter};
use weft_types::envelope::EnvelopeSpec;
use weft_types::proposal::{self, ParsedProposal, ProposalSpec, Simulation};
use weft_types::{ChannelId, Nonce, SignError, Signer, Timestamp, ValidationCode, transaction};

const SUITE: Suite = Suite::P256Sha256;
const NONCE: Nonce = [9; 24];

/// Always signs alike, so that a block has the same bytes in every run.
struct Member(&'static str);

impl Signer for Member {
    fn serialized_identity(&self) -> Bytes {
        let pem = Bytes::from_static(include_bytes!("data/user.pem"));
        SerializedIdentity { mspid: self.0.to_owned(), id_bytes: pem }.encode_to_vec().into()
    }

    fn suite(&self) -> Suite {
        SUITE
    }

    fn sign(&self, _: &[u8]) -> Result<Bytes, SignError> {
        Ok(Bytes::from_static(b"signature"))
    }
}

fn channel() -> ChannelId {
    ChannelId::new("supply").unwrap()
}

fn now() -> Timestamp {
    Timestamp::new(1_767_225_600, 0).unwrap()
}

fn encoded(message: impl Message) -> Bytes {
    message.encode_to_vec().into()
}

fn public_set() -> KvrwSet {
    let seen = Some(Version { block_num: 3, tx_num: 1 });
    let read = |key: &str, version| KvRead { key: key.into(), version };
    let found = QueryReads { kv_reads: vec![read("b1", seen)] };
    let write = |key: &str, is_delete, value: &'static [u8]| KvWrite {
        key: key.into(),
        is_delete,
        value: Bytes::from_static(value),
    };
    let policy = encoded(dsl::parse("AND('Org1MSP.peer', 'Org2MSP.peer')").unwrap());
    let policy = KvMetadataEntry { name: "VALIDATION_PARAMETER".into(), value: policy };
    KvrwSet {
        reads: vec![read("asset7", None), read("\u{0}color\u{0}red\u{0}", seen)],
        range_queries_info: vec![RangeQueryInfo {
            start_key: "b".into(),
            end_key: "c".into(),
            itr_exhausted: true,
            reads_info: Some(ReadsInfo::RawReads(found)),
        }],
        writes: vec![
            write("asset7", false, br#"{"size":1.10}"#),
            write("blob", false, &[0xff, 0]),
            write("old", true, b""),
        ],
        metadata_writes: vec![KvMetadataWrite { key: "asset7".into(), entries: vec![policy] }],
    }
}

fn private_set() -> CollectionHashedReadWriteSet {
    let hash = |byte| Bytes::from(vec![byte; 32]);
    let read = KvReadHash { key_hash: hash(1), version: None };
    let write = |byte, is_delete, is_purge| KvWriteHash {
        key_hash: hash(byte),
        is_delete,
        value_hash: if is_delete { Bytes::new() } else { hash(0xee) },
        is_purge,
    };
    let set = HashedRwSet {
        hashed_reads: vec![read],
        hashed_writes: vec![write(1, false, false), write(2, true, false), write(3, true, true)],
        metadata_writes: Vec::new(),
    };
    CollectionHashedReadWriteSet {
        collection_name: "prices".into(),
        hashed_rwset: encoded(set),
        pvt_rwset_hash: hash(0xaa),
    }
}

/// An endorsed transaction of the contract `asset`.
fn call(is_init: bool, args: &[&'static [u8]], set: TxReadWriteSet) -> Bytes {
    let spec = ProposalSpec {
        channel_id: Some(channel()),
        chaincode: "asset".into(),
        args: args.iter().copied().map(Bytes::from_static).collect(),
        transient: Default::default(),
        is_init,
        timestamp: now(),
        nonce: NONCE,
    };
    let creator = Member("Org1MSP");
    let built = spec.sign(SUITE, &creator).unwrap();
    let parsed = ParsedProposal::parse(built.signed).unwrap();
    let event = ChaincodeEvent {
        chaincode_id: "asset".into(),
        event_name: "Created".into(),
        payload: Bytes::from_static(b"asset7"),
        ..ChaincodeEvent::default()
    };
    let simulation = Simulation {
        results: encoded(set),
        events: if is_init { Bytes::new() } else { encoded(event) },
        response: Response {
            status: 200,
            payload: Bytes::from_static(b"done"),
            ..Default::default()
        },
        chaincode_id: ChaincodeId {
            name: "asset".into(),
            version: "1.0".into(),
            ..ChaincodeId::default()
        },
    };
    let responses = ["Org1MSP", "Org2MSP"]
        .map(|org| proposal::endorse(&parsed, simulation.clone(), &Member(org)).unwrap());
    encoded(transaction::assemble_signed(&built.proposal, &responses, &creator).unwrap())
}

fn block_of(number: u64, data: Vec<Bytes>, codes: &[ValidationCode]) -> Block {
    let mut block = block::new(SUITE, number, Bytes::from(vec![7; 32]), data);
    let statement = OrdererMetadata { last_config: 2, ..OrdererMetadata::default() };
    metadata::sign(&mut block, &statement, &Member("OrdererMSP"), NONCE).unwrap();
    metadata::set_filter(&mut block, TxFilter::from_codes(codes));
    block
}

fn calls() -> Block {
    let namespace = NsReadWriteSet {
        namespace: "asset".into(),
        rwset: encoded(public_set()),
        collection_hashed_rwset: vec![private_set()],
    };
    let set = TxReadWriteSet { ns_rwset: vec![namespace], ..TxReadWriteSet::default() };
    let create = call(false, &[b"CreateAsset", b"asset7", b"\x08\x01"], set);
    let init = call(true, &[b"InitLedger"], TxReadWriteSet::default());
    block_of(7, vec![create, init], &[ValidationCode::Valid, ValidationCode::MvccReadConflict])
}

/// Compares with a file; `WEFT_UPDATE=1` writes it.
fn check(name: &str, found: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(name);
    if std::env::var_os("WEFT_UPDATE").is_some() {
        std::fs::write(&path, found).unwrap();
    }
    assert_eq!(found, std::fs::read_to_string(&path).unwrap(), "{name}");
}

#[test]
fn a_block_says_who_did_what_and_what_came_of_it() {
    let view = inspect::block(encoded(calls())).unwrap();
    check("block.txt", &view.to_string());
    check("block.json", &format!("{}\n", serde_json::to_string_pretty(&view).unwrap()));
}

fn envelope(header_type: HeaderType, data: Bytes) -> Envelope {
    let spec = EnvelopeSpec {
        header_type,
        channel_id: Some(channel()),
        data,
        timestamp: now(),
        nonce: NONCE,
        tls_cert_hash: Bytes::new(),
    };
    spec.sign(&Member("Org1MSP")).unwrap()
}

#[test]
fn a_config_is_shown_as_by_channel_inspect() {
    let group = ConfigGroup { mod_policy: "Admins".into(), ..ConfigGroup::default() };
    let config = Config { sequence: 4, channel_group: Some(group.clone()) };
    let content = ConfigEnvelope { config: Some(config.clone()), ..ConfigEnvelope::default() };
    let envelope_of_config = envelope(HeaderType::Config, encoded(content));
    let block = block_of(2, vec![encoded(envelope_of_config)], &[ValidationCode::Valid]);
    let view = inspect::view(&block).unwrap();
    let expected = weft_config::inspect::view(&channel(), &config);
    assert_eq!(view.problems, [""; 0]);
    assert_eq!(view.transactions[0].config.as_ref(), Some(&expected));
    let text = view.to_string();
    assert!(text.contains("\n  channelId: supply\n  sequence: 4\n"), "{text}");

    let update = ConfigUpdate {
        channel_id: "supply".into(),
        write_set: Some(group),
        ..ConfigUpdate::default()
    };
    let signed = ConfigUpdateEnvelope { config_update: encoded(update), signatures: Vec::new() };
    let proposed = envelope(HeaderType::ConfigUpdate, encoded(signed));
    let view = inspect::envelope(encoded(proposed)).unwrap();
    assert_eq!(view.update.unwrap().writes.channel, expected.channel);
}

/// What is wrong with a block: its own problems, then each transaction's.
fn faults(block: &Block) -> Vec<String> {
    let view = inspect::view(block).unwrap();
    let of_transactions = view.transactions.into_iter().filter_map(|one| one.problem);
    view.problems.into_iter().chain(of_transactions).collect()
}

#[test]
fn a_fault_is_named_with_its_place_and_the_rest_is_shown() {
    assert_eq!(faults(&calls()), [""; 0]);

    let mut cut = calls();
    let data = &mut cut.data.as_mut().unwrap().data;
    let half = data[1].len() / 2;
    data[1].truncate(half);
    let found = faults(&cut);
    assert_eq!(found[0], "failed to check block 7: the data's hash is not the header's");
    assert!(found[1].starts_with("failed to read an envelope: failed to decode envelope: "));
    assert_eq!(found.len(), 2);
    let view = inspect::view(&cut).unwrap();
    assert_eq!(view.transactions[0], inspect::view(&calls()).unwrap().transactions[0]);

    let mut unsigned = calls();
    unsigned.metadata = None;
    let found = faults(&unsigned);
    assert_eq!(found, ["failed to read a block's metadata: slot SIGNATURES is empty"]);

    let bad = envelope(HeaderType::EndorserTransaction, Bytes::from_static(b"\xff"));
    let view = inspect::envelope(encoded(bad)).unwrap();
    assert_eq!(view.creator.unwrap().common_name.as_deref(), Some("user"));
    assert!(view.problem.unwrap().starts_with("failed to read a transaction: "));

    let error = inspect::block(Bytes::new()).unwrap_err().to_string();
    assert_eq!(error, "failed to check a block: it has no header");
    let error = inspect::block(Bytes::from_static(b"{}")).unwrap_err().to_string();
    assert!(error.starts_with("failed to decode block"), "{error}");
}

#[test]
fn a_message_of_another_type_is_shown_as_data() {
    let view = inspect::envelope(encoded(envelope(HeaderType::Message, "hello".into()))).unwrap();
    assert_eq!((view.r#type.as_str(), view.data), ("MESSAGE", Some(json!("hello"))));
}

#[test]
fn a_sender_cannot_write_over_what_a_terminal_shows() {
    let mut view = inspect::view(&calls()).unwrap();
    let (forged, first) = ("\u{1b}[9A\r\nVALID", &mut view.transactions[0]);
    (first.id, first.channel) = (forged.into(), forged.into());
    let shown = view.to_string();
    assert!(!shown.contains(['\u{1b}', '\r']) && !shown.contains("\nVALID"), "{shown:?}");
    assert!(shown.contains(r"\u{1b}[9A\r\nVALID"), "{shown}");
}
