//! Current values are pulled by the hashes of their keys, whichever writes the other peer has.

use std::collections::BTreeMap;
use std::slice::from_ref;

use bytes::Bytes;
use weft_committer::private::Wanted;
use weft_ledger::kv::Batch;
use weft_ledger::private::WritesProof;
use weft_ledger::updates::{PrivateUpdate, Update};
use weft_ledger::{UpdateBatch, Version};
use weft_protos::gossip::PvtDataDigest;
use weft_testkit::draft::CHANNEL;

use super::hostile::{Raw, digest, peer_of};
use super::{CHAINCODE, implicit, meet, only, push, start, wanted, writes};
use crate::node::Node;
use crate::world::World;

fn hash(bytes: &[u8]) -> Bytes {
    weft_testkit::suite().hash(bytes).into()
}

/// Puts values into a peer's state of Org1's implicit collection, without the writes of any
/// transaction. Returns the request for them.
fn hold(node: &Node, values: &[(String, Bytes)]) -> Wanted {
    let collection = implicit(1).name;
    let version = Version::new(7, 0);
    let mut updates = UpdateBatch::new();
    let mut batch = Batch::new();
    let mut hashes = BTreeMap::new();
    for (key, value) in values {
        let key_hash = hash(key.as_bytes());
        let value_hash = hash(value);
        hashes.insert(key_hash.clone(), value_hash.clone());
        let update = Update { value: Some(value_hash), metadata: Bytes::new(), version };
        updates.put_hash(CHAINCODE, &collection, key_hash, update);
        let update = PrivateUpdate {
            namespace: CHAINCODE.to_owned(),
            collection: collection.clone(),
            key: key.clone(),
            value: Some(value.clone()),
            version,
        };
        update.write_to(&mut batch);
    }
    updates.write_to(&mut batch);
    node.peer.channel().ledger().write_late(batch).unwrap();
    let proof = WritesProof::of_values(weft_testkit::suite(), hashes);
    Wanted { proof, ..wanted(&push(implicit(1), ""), 0, &[]) }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_member_that_names_a_key_gets_its_value() {
    let world = World::new().await;
    let node = start(&world, 1, "peer0", &[]).await;
    let asked = hold(&node, &[("key".to_owned(), Bytes::from_static(b"value"))]);
    let mut stranger = Raw::open(&node, &peer_of(&world, 2, "peer7")).await;
    assert!(stranger.pull(CHANNEL, vec![digest(&asked)]).await.is_empty());

    let mut member = Raw::open(&node, &peer_of(&world, 1, "peer7")).await;
    let mut payloads = async |digest: PvtDataDigest| -> Vec<Bytes> {
        let elements = member.pull(CHANNEL, vec![digest]).await;
        elements.into_iter().flat_map(|element| element.payload).collect()
    };
    assert_eq!(payloads(digest(&asked)).await, only(&writes("value")));
    // Beside the transaction's own writes, unless these have it.
    node.store(&asked, &writes("other"));
    assert_eq!(payloads(digest(&asked)).await, [writes("other"), writes("value")]);
    let of_fabric = PvtDataDigest { weft_key_hashes: Vec::new(), ..digest(&asked) };
    assert_eq!(payloads(of_fabric).await, only(&writes("other")));
    node.store(&asked, &writes("value"));
    assert_eq!(payloads(digest(&asked)).await, only(&writes("value")));
}

#[tokio::test(flavor = "multi_thread")]
async fn many_and_large_values_come_by_their_keys_in_several_answers() {
    let world = World::new().await;
    let asking = start(&world, 1, "peer0", &[]).await;
    let holding = start(&world, 1, "peer1", &[&asking]).await;
    meet(&[&asking, &holding]).await;
    let many = (0..1100).map(|n| (format!("small{n}"), Bytes::from_static(b"1")));
    let large = (0..2_u8).map(|n| (format!("large{n}"), Bytes::from(vec![n; 3 << 20])));
    let asked = hold(&holding, &many.chain(large).collect::<Vec<_>>());
    let parts = asking.pulls(from_ref(&asked)).await;
    assert!(parts.len() > 1);
    let mut proof = asked.proof;
    assert!(parts.iter().all(|part| proof.take(part)));
    assert!(proof.is_satisfied());
}
