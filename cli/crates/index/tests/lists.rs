//! The pages of a list have each of its items once, also where stored keys are shortened.

use std::time::Duration;

use weft_config::edit;
use weft_index::IndexError;
use weft_index::Time;
use weft_index::read::{Expiry, KeyFilter, Name, Page, Paging, Space};
use weft_testkit::draft::{CHANNEL, Draft};
use weft_testkit::{Network, tx};
use weft_types::TxFilter;
use weft_types::ValidationCode::{BadCreatorSignature, DuplicateTxid, Valid};
use weft_types::block::metadata;

use crate::ledger::Ledger;

fn all<T>(mut list: impl FnMut(&Paging) -> Result<Page<T>, IndexError>) -> Vec<T> {
    let mut paging = Paging::first(2);
    let mut items = Vec::new();
    loop {
        let page = list(&paging).unwrap();
        items.extend(page.items);
        paging.cursor = page.next;
        if paging.cursor.is_none() {
            return items;
        }
    }
}

#[tokio::test]
async fn a_long_prefix_finds_only_its_keys_and_each_has_an_id() {
    let mut ledger = Ledger::new().await;
    let long = "世".repeat(1000);
    let keys: Vec<String> = (0..40).map(|number| format!("{long}{}{number}", number % 2)).collect();
    ledger.append(keys.iter().map(|key| (ledger.write(key, "1"), Valid)).collect::<Vec<_>>());
    ledger.catch_up().await;
    let check = move |reader: &mut weft_index::Reader<'_>| {
        let space = Space { chaincode: "asset".to_owned(), collection: None };
        let filter = KeyFilter { prefix: format!("{long}1"), ..KeyFilter::default() };
        assert_eq!(all(|paging| reader.keys(&space, &filter, paging)).len(), 20);
        let found = all(|paging| Ok(reader.keys_starting(&filter.prefix, paging)?.0));
        assert_eq!(found.len(), 20);
        for key in found {
            assert!(key.key.starts_with(&filter.prefix));
            assert_eq!(reader.key_by_id(&space, &key.key_id.unwrap())?, Some(key.key));
        }
        Ok(())
    };
    ledger.read(check).await;
}

#[tokio::test]
async fn a_past_state_is_whole_behind_thousands_of_deleted_and_later_keys() {
    let mut ledger = Ledger::new().await;
    let key = |number: u32| format!("{number:05}");
    let is_kept = |number: &u32| number.is_multiple_of(499);
    let blocks = [
        ((0..3000).chain(9000..9500).collect::<Vec<_>>(), "1"),
        ((0..9500).filter(|it| !is_kept(it) && !(3000..9000).contains(it)).collect(), ""),
        ((0..9000).collect(), "later"),
    ];
    for (numbers, value) in &blocks {
        let mut draft = ledger.draft();
        numbers.iter().for_each(|number| draft.set.write("asset", &key(*number), value));
        ledger.append([(draft.envelope(), Valid)]);
    }
    ledger.catch_up().await;
    let expected = Vec::from_iter(blocks[0].0.iter().copied().filter(is_kept).map(key));
    let check = move |reader: &mut weft_index::Reader<'_>| {
        let space = Space { chaincode: "asset".to_owned(), collection: None };
        let filter = KeyFilter { block: Some(2), ..KeyFilter::default() };
        let listed = all(|paging| reader.keys(&space, &filter, paging));
        assert_eq!(Vec::from_iter(listed.into_iter().map(|it| it.key.key)), expected);
        Ok(())
    };
    ledger.read(check).await;
}

#[tokio::test]
async fn certificates_that_expire_in_one_second_come_once_each() {
    let mut ledger = Ledger::new().await;
    let creators: Vec<_> = (0..20).map(|_| Network::new(1, 1).org(1).client.clone()).collect();
    let name = creators[0].certificate().subject_cn().unwrap().to_owned();
    ledger.append(creators.into_iter().map(|it| (Draft::new(it).envelope(), BadCreatorSignature)));
    ledger.catch_up().await;
    let check = move |reader: &mut weft_index::Reader<'_>| {
        let own = all(|paging| reader.identities_of(&Name::new("Org1MSP", &name), paging));
        let made = all(|paging| reader.transactions_of(&name, &Default::default(), paging));
        assert_eq!((own.len(), made.len()), (20, 20));
        let expiring = all(|paging| reader.expiring(Time::default(), paging));
        let places: Vec<Expiry> = expiring.iter().map(|it| it.expiry()).collect();
        assert!(places.len() > 2 && places.is_sorted_by(|one, other| one < other));
        let recorded = vec![Name::new("Org1MSP", &name), Name::new("Org1MSP", "unseen")];
        let names = all(|paging| reader.names("", recorded.clone(), paging));
        assert!(recorded.iter().all(|name| names.iter().filter(|it| *it == name).count() == 1));
        let lasts = reader.last_identities(&names, 8)?;
        assert!(lasts.keys().eq(&names));
        for (name, last) in lasts {
            let own = reader.identities_of(&name, &Paging::first(8))?.items;
            assert!(last.iter().map(|it| &it.signer).eq(own.iter().map(|it| &it.signer)));
        }
        Ok(())
    };
    ledger.read(check).await;
}

#[tokio::test]
async fn config_versions_come_once_each_also_by_their_signer() {
    let mut ledger = Ledger::new().await;
    let mut bundle = ledger.network.bundle(CHANNEL);
    let admin = ledger.network.orderer_org.admin.clone();
    for seconds in 11..=30 {
        let mut wanted = bundle.config().clone();
        edit::set_batch_timeout(&mut wanted, Duration::from_secs(seconds)).unwrap();
        let update = tx::config_update(&bundle, &wanted, &[&admin]);
        let (last, orderer) = (ledger.blocks.last().unwrap(), &ledger.network.orderers[0].identity);
        let (mut block, next) = tx::config_block(&bundle, last, &update, orderer);
        metadata::set_filter(&mut block, TxFilter::from_codes(&[Valid]));
        ledger.blocks.push(block);
        bundle = next;
    }
    ledger.catch_up().await;
    let check = move |reader: &mut weft_index::Reader<'_>| {
        let name = admin.certificate().subject_cn().unwrap();
        let signed = all(|paging| reader.configs_signed_by(name, None, paging));
        assert!(signed.iter().map(|it| it.block).eq((1..=20).rev()));
        assert!(all(|paging| reader.configs(paging)).iter().map(|it| it.block).eq((0..=20).rev()));
        Ok(())
    };
    ledger.read(check).await;
}

#[tokio::test]
async fn one_wrong_clock_does_not_move_a_date_to_another_block() {
    let mut ledger = Ledger::new().await;
    ledger.now = Time::from_millis(i64::MAX);
    let start = 2_000_000_000;
    for seconds in [start + 1, start * 2, start + 3, start + 4, start + 5, start + 6, 7] {
        let mut draft = ledger.draft();
        draft.channel_header.timestamp.as_mut().unwrap().seconds = seconds;
        ledger.append([(draft.envelope(), Valid)]);
    }
    ledger.catch_up().await;
    for (end, block) in [(start + 5, 4), (start, 0)] {
        let end = Time::from_millis(end * 1000);
        assert_eq!(ledger.read(move |reader| reader.last_block_before(end)).await, Some(block));
    }
}

#[tokio::test]
async fn a_duplicate_names_its_original() {
    let mut ledger = Ledger::new().await;
    let envelope = ledger.write("a", "1");
    ledger.append([(envelope.clone(), Valid), (envelope, DuplicateTxid)]);
    ledger.catch_up().await;
    let original = async |name: &'static str| {
        let detail = ledger.read(move |reader| reader.transaction_detail(name, None)).await;
        detail.unwrap().original.map(|at| at.to_string())
    };
    assert_eq!((original("1.0").await, original("1.1").await), (None, Some("1.0".to_owned())));
}
