//! Merkle trees: the published vectors, paths, and the index of a ledger.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common;

use std::sync::Arc;

use crate::common::{Fault, FaultyKv, SUITE, channel, commit, simulate};
use bytes::Bytes;
use weft_crypto::Digest;
use weft_ledger::kv::column::{BlockTree, TREES};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Durability, Kv};
use weft_ledger::{Ledger, merkle};
use weft_types::{ValidationCode, block};

/// The leaves and roots of Certificate Transparency's reference implementation.
#[test]
fn roots_are_those_of_rfc_6962() {
    let data = "/00/10/2021/3031/40414243/5051525354555657/606162636465666768696a6b6c6d6e6f";
    let leaf = |data| SUITE.hash_parts([vec![0], hex::decode(data).unwrap()]);
    let leaves: Vec<Digest> = data.split('/').map(leaf).collect();
    assert_eq!(leaves[3], merkle::leaf(SUITE, 0x20, &[0x21]));
    for (size, root) in [
        (1, "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d"),
        (3, "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77"),
        (5, "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4"),
        (7, "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c"),
        (8, "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328"),
    ] {
        assert_eq!(merkle::root(SUITE, &leaves[..size]).to_string(), root, "{size}");
    }
}

#[test]
fn every_leaf_has_a_path_of_its_own_to_the_root() {
    let all: Vec<Digest> = (0..40).map(|byte| merkle::leaf(SUITE, 0, &[byte])).collect();
    for size in 1..=all.len() {
        let (leaves, mut seen) = (&all[..size], Vec::new());
        for (index, leaf) in leaves.iter().enumerate() {
            let path = merkle::path(SUITE, leaves, index).unwrap();
            assert_eq!(merkle::climb(SUITE, *leaf, path), merkle::root(SUITE, leaves));
            let sides = merkle::sides(index, size).unwrap();
            assert!(!seen.contains(&sides));
            seen.push(sides);
        }
        assert_eq!(merkle::path(SUITE, leaves, size), None);
    }
    assert_eq!(merkle::sides(0, usize::MAX).unwrap().len(), usize::BITS as usize);
}

/// Commits a block whose second transaction conflicts with its first.
fn conflict(ledger: &Ledger) -> weft_ledger::Committed {
    let results = simulate(ledger, |tx| {
        tx.get_state("cc", "k").unwrap();
        tx.put_state("cc", "k", Bytes::from_static(b"v")).unwrap();
    });
    commit(ledger, &[results.clone(), results]).1
}

fn trees(ledger: &Ledger) -> Vec<BlockTree> {
    (0..ledger.height()).map(|number| ledger.tree(number).unwrap().unwrap()).collect()
}

#[test]
fn a_tree_covers_the_codes_and_its_chain_the_commit_hashes() {
    let ledger = common::memory_ledger();
    let mut chain = [0; 32].into();
    for number in 0..3 {
        let committed = conflict(&ledger);
        let [first, second] = block::transactions(&committed.block) else { panic!() };
        let code = ValidationCode::MvccReadConflict as u8;
        let leaves = vec![merkle::leaf(SUITE, 0, first), merkle::leaf(SUITE, code, second)];
        let root = merkle::node(SUITE, &leaves[0], &leaves[1]);
        chain = SUITE.hash_parts::<&[u8]>([
            &[2][..],
            Digest::as_bytes(&chain),
            &root,
            &committed.commit_hash,
        ]);
        assert_eq!(ledger.tree(number).unwrap(), Some(BlockTree { chain, root, leaves }));
    }
}

#[test]
fn an_older_store_gets_the_same_trees_even_if_the_power_fails_meanwhile() {
    let (kv, reference) = (Arc::new(MemoryKv::new()), common::memory_ledger());
    let ledger = Ledger::open(kv.clone(), channel()).unwrap();
    let mut forget = Batch::new();
    for number in 0..5_u64 {
        conflict(&ledger);
        conflict(&reference);
        forget.delete(TREES, number);
    }
    kv.write(forget, Durability::Synced).unwrap();

    let failing = Arc::new(FaultyKv::new(kv.clone(), 2, Fault::Before));
    assert!(Ledger::open(failing, channel()).is_err());
    let ledger = Ledger::open(kv, channel()).unwrap();
    conflict(&ledger);
    conflict(&reference);
    assert_eq!(trees(&ledger), trees(&reference));
}
