//! What `_lifecycle` reads and writes, against Fabric's keys.

use bytes::Bytes;
use prost::Message;
use weft_ledger::rwset::TxRwSet;
use weft_protos::peer::{ChaincodeAction, ProposalResponsePayload};

use crate::world::{Draft, World};

/// What an approval and a commit read and write is part of what endorsers sign, so it must be the
/// same at Fabric's peers.
#[tokio::test(flavor = "multi_thread")]
async fn the_read_write_sets_are_those_of_fabric() {
    let world = World::new().await;
    let peer = world.peer(1).await;
    let response = peer.send(&Draft::new("asset").approve(world.admin(1), "label:ab")).await;
    let set = rwset(response);
    let read: Vec<&str> = reads(&set, "_lifecycle");
    assert_eq!(read, ["namespaces/fields/asset/Sequence", "namespaces/metadata/asset"]);
    assert_eq!(reads(&set, "lscc"), ["asset"]);
    let part = set.namespace("_lifecycle").unwrap();
    assert!(part.public.writes.is_empty());
    let [collection] = part.collections.as_slice() else { panic!("{part:?}") };
    assert_eq!(collection.collection, "_implicit_org_Org1MSP");
    let hash = |key: &str| Bytes::copy_from_slice(&weft_testkit::suite().hash(key.as_bytes()));
    let mut written: Vec<Bytes> =
        collection.hashed.hashed_writes.iter().map(|write| write.key_hash.clone()).collect();
    let mut expected = [
        "namespaces/metadata/asset#1",
        "namespaces/fields/asset#1/EndorsementInfo",
        "namespaces/fields/asset#1/ValidationInfo",
        "namespaces/fields/asset#1/Collections",
        "chaincode-sources/metadata/asset#1",
        "chaincode-sources/fields/asset#1/PackageID",
    ]
    .map(hash);
    written.sort();
    expected.sort();
    assert_eq!(written, expected);
    let package = collection
        .hashed
        .hashed_writes
        .iter()
        .find(|write| write.key_hash == hash("chaincode-sources/fields/asset#1/PackageID"));
    assert_eq!(package.unwrap().value_hash, hash("\u{1a}\u{8}label:ab"));
    let read = collection.hashed.hashed_reads.len();
    assert_eq!(read, 2, "the types of both structures");
}

fn reads<'a>(set: &'a TxRwSet, namespace: &str) -> Vec<&'a str> {
    let part = set.namespace(namespace).unwrap();
    part.public.reads.iter().map(|read| read.key.as_str()).collect()
}

pub fn rwset(response: weft_protos::peer::ProposalResponse) -> TxRwSet {
    assert!(response.endorsement.is_some(), "{:?}", response.response);
    let payload = ProposalResponsePayload::decode(response.payload).unwrap();
    let action = ChaincodeAction::decode(payload.extension).unwrap();
    TxRwSet::parse(action.results).unwrap()
}
