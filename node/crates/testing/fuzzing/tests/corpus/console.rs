//! The inputs that the corpus of the index's blocks begins with, and changed copies of the console's
//! corpora. The console's other seeds are text files.

use prost::Message as _;
use weft_crypto::sha256;
use weft_fuzzing::index::{COLLECTION, part};
use weft_fuzzing::parts::join;
use weft_fuzzing::{TARGETS, run};
use weft_protos::kvrwset::{KvWrite, KvWriteHash, KvrwSet};
use weft_protos::peer::ChaincodeEvent;
use weft_protos::rwset::{CollectionPvtReadWriteSet, NsPvtReadWriteSet, TxPvtReadWriteSet};
use weft_testkit::draft::{CHAINCODE, Draft, SetDraft};
use weft_testkit::{Network, tx};
use weft_types::ChannelId;

use crate::{inputs, write};

/// Bytes that mean something to one of the parsers.
const SIGNS: [&str; 14] = [
    "\0",
    "\u{1}",
    "\n",
    "\"",
    "'",
    "\\",
    "%",
    "%00",
    ".",
    "世",
    "null",
    "[]",
    "{}",
    "18446744073709551615",
];

#[test]
fn the_blocks_can_be_made_again() {
    let network = Network::new(1, 1);
    let client = &network.org(1).client;
    let mut set = SetDraft::default();
    set.read(CHAINCODE, "a", Some((1, 0)));
    set.write(CHAINCODE, "\0color\0red\0", r#"{"size": 1}"#);
    set.write(CHAINCODE, "a", "");
    set.write_policy(CHAINCODE, "b", "OR('Org1MSP.peer')");
    set.collection(CHAINCODE, COLLECTION).hashed_writes.push(KvWriteHash {
        key_hash: sha256(b"vase").to_vec().into(),
        value_hash: sha256(b"12").to_vec().into(),
        ..KvWriteHash::default()
    });
    let event = ChaincodeEvent {
        chaincode_id: CHAINCODE.to_owned(),
        event_name: "sold".to_owned(),
        payload: "{}".into(),
        ..ChaincodeEvent::default()
    };
    let channel = ChannelId::new("supply").unwrap();
    let (_, call) = tx::endorser_transaction(&channel, CHAINCODE, set.encode(), client, &[client]);
    let state = [
        (part::RESULTS, set.encode().to_vec()),
        (part::PRIVATE, private_write("vase", "12").encode_to_vec()),
        (part::RESULTS | part::INVALID, set.encode().to_vec()),
        (part::EVENT, event.encode_to_vec()),
        (part::ID, b"1.0".to_vec()),
    ];
    let data = Draft::new(client.clone()).payload().data.to_vec();
    let seeds = [
        ("index_block", "state", join(0, &state)),
        ("index_block", "call", join(0, &[(part::ENVELOPE, call.encode_to_vec())])),
        ("index_block", "data", join(0, &[(part::DATA, data)])),
    ];
    if std::env::var_os("WEFT_UPDATE").is_some() {
        write(&seeds);
    }
}

fn private_write(key: &'static str, value: &'static str) -> TxPvtReadWriteSet {
    let write = KvWrite { key: key.into(), value: value.into(), is_delete: false };
    let collection = CollectionPvtReadWriteSet {
        collection_name: COLLECTION.to_owned(),
        rwset: KvrwSet { writes: vec![write], ..KvrwSet::default() }.encode_to_vec().into(),
    };
    let namespace = NsPvtReadWriteSet {
        namespace: CHAINCODE.to_owned(),
        collection_pvt_rwset: vec![collection],
    };
    TxPvtReadWriteSet { ns_pvt_rwset: vec![namespace], ..TxPvtReadWriteSet::default() }
}

/// The same changes in every run: `WEFT_MUTATIONS` (50) for each target. Unlike `make fuzz`, it
/// needs no instrumented build, and learns nothing.
#[test]
fn changed_inputs_of_the_console_are_survived() {
    let count = std::env::var("WEFT_MUTATIONS").map_or(50, |text| text.parse().unwrap());
    let names = TARGETS.iter().map(|(name, _)| *name);
    for target in names.filter(|name| name.starts_with("console_") || name.starts_with("index_")) {
        let mut paths = inputs(target);
        paths.sort();
        let corpus: Vec<_> = paths.iter().map(|path| std::fs::read(path).unwrap()).collect();
        for number in 0..count {
            let input = changed(&corpus, number);
            let outcome = std::panic::catch_unwind(|| run(target, &input));
            assert!(outcome.is_ok(), "{target} fails on {}", input.escape_ascii());
        }
    }
}

fn changed(corpus: &[Vec<u8>], number: u64) -> Vec<u8> {
    let mut state = sha256(&number.to_le_bytes());
    let mut below = |end: usize| {
        state = sha256(&state[..]);
        u32::from_le_bytes(state[..4].try_into().unwrap()) as usize % end.max(1)
    };
    let mut input = corpus[below(corpus.len())].clone();
    for _ in 0..=below(4) {
        let start = below(input.len());
        let other = &corpus[below(corpus.len())];
        let from = below(other.len());
        let borrowed = other.iter().skip(from).take(below(40)).copied();
        let (length, new): (usize, Vec<u8>) = match below(6) {
            0 | 1 => (1, vec![below(256) as u8]),
            2 => (below(12), Vec::new()),
            3 => (below(6), SIGNS[below(SIGNS.len())].into()),
            4 => (0, borrowed.collect::<Vec<_>>().repeat(1 + below(2) * below(100))),
            _ => (below(40), borrowed.collect()),
        };
        input.splice(start..input.len().min(start + length), new);
    }
    input
}
