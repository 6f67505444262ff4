//! The vectors that the verifier in TypeScript is tested with too. Proofs that users hold must stay
//! valid, so they are written anew only for a new form: `cargo test -p weft-proof -- --ignored`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{Kind, updated};
use proptest::prelude::*;
use prost::Message as _;
use serde_json::{Value, json};
use weft_base::report;
use weft_proof::{Demand, Proof, ProofError, Trust};
use weft_protos::common::Block;

const RAFT: &str = include_str!("vectors/raft.json");
const BFT: &str = include_str!("vectors/bft.json");

fn genesis(vectors: &Value) -> Block {
    Block::decode(&*hex::decode(vectors["genesis"].as_str().unwrap()).unwrap()).unwrap()
}

fn read(proof: &Value) -> Result<Proof, ProofError> {
    Proof::from_json(proof.to_string().as_bytes())
}

/// The proof with the values of a case's `set`, which names them by JSON pointers.
fn apply(vectors: &Value, case: &Value) -> Value {
    let mut proof = vectors["proof"].clone();
    for (pointer, value) in case["set"].as_object().unwrap() {
        *proof.pointer_mut(pointer).unwrap() = value.clone();
    }
    proof
}

fn trust(proof: &Proof, genesis: &Block) -> Value {
    let proved = proof.verify(genesis, &Demand::default()).unwrap();
    let signers = proved.orderers.iter().chain(&proved.peers);
    let nodes = Vec::from_iter(signers.map(|one| one.certificate().clone()));
    json!(Trust::new(&proof.history(genesis).unwrap(), &Demand::default(), &nodes).unwrap())
}

#[test]
fn the_vectors_have_their_results() {
    for text in [RAFT, BFT] {
        let vectors: Value = serde_json::from_str(text).unwrap();
        let genesis = genesis(&vectors);
        assert_eq!(trust(&read(&vectors["proof"]).unwrap(), &genesis), vectors["trust"]);
        for case in vectors["cases"].as_array().unwrap() {
            let proof = read(&apply(&vectors, case));
            let found = proof.and_then(|proof| proof.verify(&genesis, &Demand::default()));
            match (found, case["refused"].as_str()) {
                (Ok(proved), None) => assert_eq!(json!(proved.code as i32), case["code"]),
                (Err(error), Some(reason)) if report(&error).contains(reason) => {}
                (found, _) => panic!("{}: {found:?}", case["name"]),
            }
        }
    }
}

#[test]
fn version_1_is_not_written_and_a_newer_proof_is_refused() {
    let mut file = serde_json::from_str::<Value>(RAFT).unwrap()["proof"].take();
    let proof = read(&file).unwrap();
    assert_eq!(json!(proof.stamped()), file);
    file["version"] = json!(1);
    assert_eq!(read(&file).unwrap(), proof);
    let newer = json!({"version": 2, "writtenBy": "9.0.0", "links": []});
    assert!(report(&read(&newer).unwrap_err()).contains("use Weft 9.0.0"));
}

#[test]
fn under_stake_the_keys_have_weights() {
    let (channel, ids) = updated(Kind::Stake);
    let trust = trust(&channel.prove(&ids[0]), &channel.genesis);
    let rule = &trust["configs"][1]["orderers"];
    let weights = Vec::from_iter(rule["of"].as_array().unwrap().iter().map(|one| &one["weight"]));
    assert_eq!(json!([rule["need"], weights]), json!([67, [30, 30, 20, 20]]));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn no_file_does_harm(junk: Vec<u8>, number: u64, at in 0..6_usize) {
        prop_assert!(Proof::from_json(&junk).is_err());
        let vectors: Value = serde_json::from_str(BFT).unwrap();
        let (bytes, number) = (json!(hex::encode(junk)), json!(number));
        let set = [
            json!({"/block/metadata": bytes}),
            json!({"/block/signatures/0/header": bytes}),
            json!({"/configs/0/envelope": bytes}),
            json!({"/path/0/hash": bytes, "/transaction/index": number}),
            json!({"/block/number": number}),
            json!({"/configs/0/block/number": number}),
        ];
        let proof = read(&apply(&vectors, &json!({"set": set[at]}))).unwrap();
        prop_assert!(proof.verify(&genesis(&vectors), &Demand::default()).is_err());
    }
}

fn cases(proof: &Value, invalid: &Value) -> Vec<Value> {
    let at = |pointer: &str| proof.pointer(pointer).unwrap();
    let case =
        |name: &str, set: Value, refused| json!({"name": name, "set": set, "refused": refused});
    let flip = |pointer: &str, refused| {
        let mut text = at(pointer).as_str().unwrap().to_owned();
        let last = text.pop().unwrap();
        text.push(if last == '0' { '1' } else { '0' });
        case(&format!("a changed {pointer}"), json!({pointer: text}), refused)
    };
    let other = json!({"/transaction": invalid["transaction"], "/path": invalid["path"]});
    let mut whitewashed = other.clone();
    whitewashed["/transaction"]["code"] = json!(0);
    let (signatures, statement) =
        (at("/block/signatures").as_array().unwrap(), at("/statements/0"));
    let mut repeated = signatures.clone();
    *repeated.last_mut().unwrap() = signatures[0].clone();
    let capitals = at("/tree/root").as_str().unwrap().to_uppercase();
    let (metadata, header) = ("/block/metadata", "/block/signatures/0/header");
    let joined = [metadata, header].map(|one| at(one).as_str().unwrap()).concat();
    let (orderers, peers) = ("the orderers' signatures", "the peers' statements");
    let mut all = vec![
        json!({"name": "a valid transaction", "set": {}, "code": 0}),
        json!({"name": "an invalid transaction", "set": other, "code": 11}),
        case("an invalid transaction called valid", whitewashed, "the path"),
        case("another index", json!({"/transaction/index": 3}), "the path"),
        case("another side", json!({"/path/0/side": "left"}), "the path"),
        case("another size", json!({"/tree/size": 6}), peers),
        case("another number", json!({"/block/number": 3}), orderers),
        case("an unknown config", json!({"/block/metadata": "0a020802"}), "names config block 2"),
        case("signed bytes cut early", json!({metadata: "", header: joined}), "config"),
        case("signed bytes cut late", json!({metadata: joined, header: ""}), orderers),
        case("an orderer too few", json!({"/block/signatures": signatures[1..]}), orderers),
        case("one peer", json!({"/statements": [statement]}), peers),
        case("one peer twice", json!({"/statements/1": statement}), peers),
        case("capital digits", json!({"/tree/root": capitals}), "lower-case"),
        flip("/channel", "it is of channel"),
        flip("/transaction/id", "the transaction's id"),
        flip("/transaction/envelope", "the path"),
        flip("/path/1/hash", "the path"),
    ];
    if signatures.len() > 1 {
        all.push(case("one orderer twice", json!({"/block/signatures": repeated}), orderers));
    }
    let signed = ["previousHash", "dataHash", "signatures/0/header", "signatures/0/signature"];
    all.extend(signed.map(|field| flip(&format!("/block/{field}"), orderers)));
    all.extend(["root", "chain"].map(|field| flip(&format!("/tree/{field}"), peers)));
    let stated = ["mspId", "certificate", "signature"];
    all.extend(stated.map(|field| flip(&format!("/statements/0/{field}"), peers)));
    all
}

#[test]
#[ignore = "writes the vectors, with new keys"]
fn write_the_vectors() {
    for (kind, name) in [(Kind::Raft, "raft"), (Kind::Bft, "bft")] {
        let (channel, ids) = updated(kind);
        let proof = channel.prove(&ids[2]);
        let vectors = json!({
            "genesis": hex::encode(channel.genesis.encode_to_vec()),
            "trust": trust(&proof, &channel.genesis),
            "proof": proof,
            "cases": cases(&json!(proof), &json!(channel.prove(&ids[4]))),
        });
        std::fs::write(format!("tests/vectors/{name}.json"), format!("{vectors:#}\n")).unwrap();
    }
}
