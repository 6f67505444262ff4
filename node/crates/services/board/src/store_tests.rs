use weft_config::statement::MAX_BYTES;
use weft_config::{edit, update};
use weft_msp::NodeRole;
use weft_protos::common::Config;
use weft_testkit::Network;
use weft_testkit::board::{LIFETIME, body, padded, signed};
use weft_testkit::clock::{ALWAYS, NOW};

use super::*;

const KIB: usize = 1024;

/// A channel of three members, and the store of a node of the first.
fn node(memory_bytes: usize) -> (Network, Bundle, Store) {
    let network = Network::new(3, 1);
    let config = network.bundle("supply");
    let store = Store::new(network.org(1).msp_id.clone(), Size::fixed(memory_bytes), 4 * MAX_BYTES);
    (network, config, store)
}

fn post(store: &mut Store, config: &Bundle, statement: &SignedStatement) -> Option<Refusal> {
    store.post(config, vec![statement.clone()], NOW).pop()
}

fn all(store: &mut Store, config: &Bundle, now: Timestamp) -> Vec<SignedStatement> {
    store.read(config, &[], now).statements
}

fn next_config(config: &Bundle, change: impl FnOnce(&mut Config)) -> Bundle {
    let mut changed = config.config().clone();
    change(&mut changed);
    let update = update::compute(config.channel_id(), config.config(), &changed).unwrap();
    Bundle::new(config.channel_id().clone(), config.preview(&update).unwrap().config).unwrap()
}

#[test]
fn the_highest_serial_stays_and_a_replay_changes_nothing() {
    let (network, config, mut store) = node(64 * KIB);
    let org = network.org(2);
    let on_asset = signed(org, body("asset", 1, NOW));
    let old = signed(org, body("", 1, NOW));
    let new = signed(org, body("", 2, NOW));
    let rival = signed(org, padded(body("", 2, NOW), 1));
    for statement in [&old, &on_asset, &new, &old, &rival] {
        assert!(post(&mut store, &config, statement).is_none());
    }
    assert_eq!(all(&mut store, &config, NOW), [new.clone(), on_asset.clone()]);
    let bytes = new.encoded_len() + on_asset.encoded_len();
    assert_eq!(store.usage(config.channel_id()), Usage { statements: 2, bytes });
    assert_eq!(store.memory.used(), bytes);

    let known = |serial| Known { author: "Org2MSP".to_owned(), topic: String::new(), serial };
    assert_eq!(store.read(&config, &[known(1)], NOW).statements.len(), 2);
    assert_eq!(store.read(&config, &[known(2)], NOW).statements, [on_asset]);
    assert!(all(&mut store, &network.bundle("other"), NOW).is_empty());
}

#[test]
fn a_statement_ends_with_its_time_or_its_signers_certificate() {
    let (network, config, mut store) = node(64 * KIB);
    let org = network.org(2);
    let mut validity = ALWAYS;
    validity.not_after = NOW.saturating_add(LIFETIME / 4);
    let admin = org.identity_valid("leaving", NodeRole::Admin, validity);
    let brief = Statement::sign(&org.msp_id, body("", u64::MAX, NOW), &admin).unwrap();
    let lasting = signed(org, body("asset", 1, NOW));
    assert!(store.post(&config, vec![brief.signed().clone(), lasting.clone()], NOW).is_empty());
    assert_eq!(all(&mut store, &config, NOW).len(), 2);
    assert_eq!(all(&mut store, &config, NOW.saturating_add(LIFETIME / 2)), [lasting]);
    assert!(store.sweep(|_| true, NOW.saturating_add(LIFETIME)).is_empty());
    assert_eq!(store.memory.used(), 0);
}

#[test]
fn a_new_config_ends_the_statements_of_removed_members_and_revoked_administrators() {
    let (network, config, mut store) = node(64 * KIB);
    let mut robbed = network.org(2).clone();
    let thief = robbed.identity("thief", NodeRole::Admin);
    let stolen = Statement::sign(&robbed.msp_id, body("", u64::MAX, NOW), &thief).unwrap();
    let own = signed(network.org(1), body("", 1, NOW));
    let leaving = signed(network.org(3), body("", 1, NOW));
    let posted = vec![own.clone(), stolen.signed().clone(), leaving.clone()];
    assert!(store.post(&config, posted, NOW).is_empty());

    robbed.revoke(std::slice::from_ref(thief.certificate()));
    let config = next_config(&config, |config| {
        edit::set_msp(config, &robbed.msp_id, &robbed.msp_config()).unwrap();
        edit::remove_application_org(config, "Org3MSP").unwrap();
    });
    assert_eq!(all(&mut store, &config, NOW), std::slice::from_ref(&own));
    let refusal = post(&mut store, &config, &leaving);
    assert!(matches!(refusal, Some(Refusal::Statement(StatementError::NotAMember))));
    let honest = signed(&robbed, body("", 1, NOW));
    assert!(post(&mut store, &config, &honest).is_none());
    assert_eq!(all(&mut store, &config, NOW), [own, honest]);

    assert_eq!(store.sweep(|_| false, NOW), std::slice::from_ref(config.channel_id()));
    assert_eq!(store.memory.used(), 0);
}

#[test]
fn a_flood_displaces_nobody() {
    let (network, config, mut store) = node(100 * KIB);
    let honest = |serial| signed(network.org(2), padded(body("", serial, NOW), 40 * KIB));
    assert!(post(&mut store, &config, &honest(1)).is_none());
    let flood = (0..100).map(|number| signed(network.org(3), body(&format!("t{number}"), 1, NOW)));
    let refusals = store.post(&config, flood.collect(), NOW);
    assert!((1..100).contains(&refusals.len()), "{}", refusals.len());
    assert!(refusals.iter().all(|refusal| matches!(refusal, Refusal::NoRoom { .. })));

    let wanted = [
        honest(2),
        signed(&network.orderer_org, body("", 1, NOW)),
        signed(network.org(1), padded(body("", 1, NOW), 200 * KIB)),
    ];
    assert!(store.post(&config, wanted.to_vec(), NOW).is_empty());
    let kept = all(&mut store, &config, NOW);
    assert!(wanted.iter().all(|statement| kept.contains(statement)));
}

#[test]
fn a_refused_replacement_still_ends_the_earlier_statement() {
    let (network, config, mut store) = node(16 * MAX_BYTES);
    let on = |topic, serial, bytes| signed(network.org(2), padded(body(topic, serial, NOW), bytes));
    let large = on("coin", 1, 600 * KIB);
    assert!(store.post(&config, vec![large.clone(), on("asset", 1, 0)], NOW).is_empty());
    let refusal = post(&mut store, &config, &on("asset", 2, 600 * KIB));
    assert!(matches!(refusal, Some(Refusal::Statement(StatementError::TooMany { .. }))));
    assert_eq!(store.usage(config.channel_id()).bytes, large.encoded_len());
}

#[test]
fn only_the_newest_sources_count_and_not_for_good() {
    let (_, config, mut store) = node(KIB);
    assert!(!store.takes_sources(&config, 0, NOW), "the ledger has that config");
    assert!(store.takes_sources(&config, 9, NOW));
    assert!(store.takes_sources(&config, 9, NOW), "the node may have lost them");
    assert!(!store.takes_sources(&config, 5, NOW));
    assert!(store.takes_sources(&config, 5, NOW.saturating_add(SOURCES_LIFETIME)));
}
