use std::fs;

use weft_ledger::kv::column::{BASE, TIP};
use weft_snapshot::{Item, Progress, compare};
use weft_testkit::draft::CHAINCODE;

use super::open;
use crate::world::{BOTH, World};

#[tokio::test(flavor = "multi_thread")]
async fn no_damage_to_any_file_gives_a_ledger() {
    let mut world = World::new().await;
    world.order(&[world.tx(BOTH, &[("a", Some("1"))]).envelope()]);
    let directory = world.peer(1).await.snapshot(&world).await;
    let whole = open(&directory);
    assert_eq!(whole.metadata().file_names().count(), 10);
    for name in whole.metadata().file_names() {
        let path = directory.join(name);
        let bytes = fs::read(&path).unwrap();
        let flipped = |at: usize| [&bytes[..at], &[bytes[at] ^ 1], &bytes[at + 1..]].concat();
        let damages = [
            None,
            Some(Vec::new()),
            Some(bytes[..bytes.len() - 1].to_vec()),
            Some([&bytes[..], b"x"].concat()),
            Some(flipped(0)),
            Some(flipped(bytes.len() * 2 / 5)),
            Some(flipped(bytes.len() - 1)),
            Some([&[1][..], &[0xff; 9], &[1]].concat()),
        ];
        for (index, damage) in damages.into_iter().enumerate() {
            damage.map_or_else(|| fs::remove_file(&path), |bytes| fs::write(&path, bytes)).unwrap();
            let refusal = world.join_by(&directory).await.err();
            let refusal = refusal.unwrap_or_else(|| panic!("damage {index} of {name} is accepted"));
            let stem = name.split('.').next().unwrap();
            assert!(refusal.contains(stem), "damage {index} of {name}: {refusal}");
            assert!(TIP.get(&*world.store).unwrap().is_none());
            assert!(BASE.get(&*world.store).unwrap().is_none());
        }
        fs::write(&path, bytes).unwrap();
    }
    assert_eq!(world.join_by(&directory).await.unwrap().channel.height(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_of_another_network_with_the_same_names_is_refused() {
    let other = World::new().await;
    let directory = other.peer(1).await.snapshot(&other).await;
    let refusal = World::new().await.join_by(&directory).await.err().unwrap();
    assert!(refusal.contains("it is of another network"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn records_are_in_the_order_of_fabric() {
    let mut world = World::new().await;
    world.order_other();
    world.define(&[(BOTH, &[1], 0)]);
    let odd_ids = ["z", "y", &"0".repeat(70), "00"].map(|id| {
        let mut draft = world.draft();
        draft.tx_id = Some(id.to_owned());
        draft.envelope()
    });
    world.order(&odd_ids);
    let snapshot = open(&world.peer(1).await.snapshot(&world).await);

    let mut ids = Vec::new();
    let mut namespaces = Vec::new();
    let mut definitions = Vec::new();
    let read = snapshot.read(&Progress::default(), |item| {
        match item {
            Item::Transaction(id) => ids.push((id.len(), id)),
            Item::Public(key, _) => namespaces.push(key.namespace.to_owned()),
            Item::Collections(defined) => definitions.push(defined.block),
            _ => {}
        }
        Ok(())
    });
    assert_eq!(read.unwrap().transactions, 8);
    assert!(ids.is_sorted(), "{ids:?}");
    namespaces.dedup();
    assert_eq!(namespaces, ["_lifecycle", CHAINCODE]);
    assert_eq!(definitions, [3, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_comparison_names_the_records_that_differ() {
    let mut world = World::new().await;
    world.order_other();
    let peer = world.peer(1).await;
    let before = open(&peer.snapshot(&world).await);
    let mut draft = world.draft();
    draft.set.write(CHAINCODE, "public", "changed");
    draft.set.write(CHAINCODE, "new\n", "value");
    world.order(&[draft.envelope()]);
    let after = open(&peer.snapshot(&world).await);

    let progress = Progress::default();
    assert!(compare([&after, &after], 3, &progress).unwrap().differences.is_empty());
    assert!(compare([&before, &after], 2, &progress).unwrap().has_more);
    let found = compare([&before, &after], 3, &progress).unwrap();
    assert!(!found.has_more);
    let found: Vec<_> =
        found.differences.iter().map(|one| (&*one.record, one.sides[0].is_some())).collect();
    let transaction = format!("transaction {}", draft.id());
    assert_eq!(
        found,
        [
            (r#"key "new\n" of asset"#, false),
            (r#"key "public" of asset"#, true),
            (&*transaction, false)
        ]
    );
}
