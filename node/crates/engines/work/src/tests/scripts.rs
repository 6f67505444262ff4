//! Single rules, with chains that are made for them.

use weft_engine::{Action, Change, Engine, EngineError, Entry, Event};
use weft_sim::config_envelope;

use super::table::{Table, batch};
use crate::link::Link;
use crate::message::Body;
use crate::options::Bug;
use crate::tree::TRAIL;
use crate::{BlockError, Options, RestoreError, seal};

const STEP: u32 = super::INTERVAL_MS as u32;

/// A rule holds, and the same script shows its planted bug.
pub fn check(holds: fn(Option<Bug>) -> bool, bug: Bug) {
    assert!(holds(None) && !holds(Some(bug)));
}

fn headers(chain: &[Link]) -> Body {
    Body::Headers(chain.iter().map(|link| link.block.header).collect())
}

#[test]
fn a_block_is_delivered_with_its_confirmations() {
    let holds = |bug| {
        let mut table = Table::new(bug);
        let chain = table.chain(STEP, &[2, 0, 0]);
        table.show(&chain[..2]);
        let waited = table.ledger.is_empty();
        table.show(&chain[2..]);
        waited && table.sizes() == [1] && table.puzzle.is_none()
    };
    check(holds, Bug::EarlyDelivery);
}

#[test]
fn the_heaviest_chain_wins_and_not_the_longest() {
    let holds = |bug| {
        let options = Options { confirmations: 9, ..Table::new(bug).options };
        let mut table = Table::with(options);
        let (slow, fast) = (table.chain(4 * STEP, &[2, 0, 0, 0, 0]), table.chain(1, &[3, 0, 0]));
        table.show(&slow);
        table.show(&fast);
        let deepest = table.engine.mining().unwrap().deepest_reorganization;
        (table.engine.status().last_index, deepest) == (3, 5)
    };
    check(holds, Bug::LongestChain);
}

/// Node 3 has gone, and this node saw its batch in the orphan only.
#[test]
fn the_batches_of_an_orphan_are_mined_again() {
    let holds = |bug| {
        let mut table = Table::new(bug);
        table.show(&table.chain(STEP, &[3]));
        table.show(&table.chain(STEP, &[2, 0]));
        table.mine();
        table.sizes() == [1, 1] && table.engine.mining().unwrap().orphaned == 1
    };
    check(holds, Bug::OrphansForgotten);
}

#[test]
fn a_missing_parent_is_asked_for() {
    let mut table = Table::new(None);
    table.actions.clear();
    table.show(&table.chain(STEP, &[2, 0])[1..]);
    let message = Table::encode(&table.origin, &Body::Locator(vec![table.origin.hash]));
    assert_eq!(table.actions, [Action::Send { to: 2, message }]);
}

#[test]
fn blocks_keep_to_the_batch_size_and_a_config_entry_is_alone() {
    let mut table = Table::new(None);
    table.engine.limit_blocks(3, 10);
    let envelopes = ["a", "b", "c", "d", "eeeeeeeeeeee", "f"];
    let batches = (0..).zip(envelopes).map(|(sequence, one)| batch(2, sequence, one)).collect();
    table.say(&table.origin.clone(), &Body::Batches(batches)).unwrap();
    table.mine();
    assert_eq!(table.sizes(), [3, 1, 1, 1]);
    let config = Entry::config(config_envelope(1, &[]), Change::None);
    table.give(Event::Propose(Entry::normal(vec!["g".into()]))).unwrap();
    table.give(Event::Propose(config.clone())).unwrap();
    table.mine();
    assert_eq!((table.ledger.len(), &table.ledger[5].entry), (6, &config));
}

#[test]
fn anybody_can_check_the_work_of_a_ledger_block() {
    let mut table = Table::new(None);
    let chain = table.chain(STEP, &[2, 0, 0]);
    table.show(&chain);
    let verify = |envelopes: &[&'static str]| {
        let envelopes: Vec<_> = envelopes.iter().map(|one| (*one).into()).collect();
        seal::verify(&table.ledger[0].engine_data, &envelopes)
    };
    assert_eq!(verify(&["x"]), Ok(chain[0].block.header));
    for other in [&["y"][..], &["x", "x"], &[]] {
        assert_eq!(verify(other), Err(BlockError::MerkleRoot));
    }
}

#[test]
fn a_heavier_chain_below_the_ledger_stops_the_engine_for_good() {
    let mut table = Table::new(None);
    let (own, other) = (table.chain(STEP, &[2, 2, 0, 0]), table.chain(STEP, &[2, 3, 0, 0, 3]));
    table.show(&own);
    let ledger = table.ledger.clone();
    // As heavy is not enough, and neither is a claim.
    table.say(&other[3], &headers(&other[..4])).unwrap();
    table.say(&Link { work: u128::MAX, ..other[3].clone() }, &headers(&other[..4])).unwrap();
    table.give(Event::Tick).unwrap();

    table.say(&other[4], &headers(&other)).unwrap();
    let error = table.give(Event::Tick).unwrap_err();
    assert!(
        matches!(&error, EngineError::Forked { evidence } if evidence.contains("below block 2"))
    );
    table.show(&other);
    let Err(RestoreError::Forked(evidence)) = table.restart() else { panic!("it started") };
    assert_eq!(Body::Headers(evidence.own), headers(&own[1..]));
    assert_eq!(Body::Headers(evidence.other), headers(&other[1..]));
    assert_eq!(table.ledger, ledger);
}

/// The other consenter has forgotten the headers at this ledger's end, and has no blocks to fetch.
#[test]
fn a_fork_below_the_other_headers_stops_the_engine() {
    let mut table = Table::new(None);
    let other = table.chain(STEP, &[3, 0, 0, 3, 0, 0, 3, 0, 0]);
    table.show(&table.chain(STEP, &[2, 2, 0, 0]));
    table.say(&other[8], &headers(&other[3..])).unwrap();
    assert!(matches!(table.restart(), Err(RestoreError::Forked(_))));
}

#[test]
fn a_stale_branch_does_not_stop_a_node_that_lost_its_confirmations() {
    let mut table = Table::new(None);
    let stale = table.chain(STEP, &[3, 0]);
    table.show(&table.chain(STEP, &[2, 0, 0]));
    table.records.clear();
    table.restart().unwrap();
    table.greet();
    table.say(&stale[1], &headers(&stale)).unwrap();
    table.give(Event::Tick).unwrap();
    assert!(table.engine.status().accepts_proposals);
}

#[test]
fn the_log_is_bounded_and_restores_the_chain() {
    let mut table = Table::new(None);
    let first = table.chain(STEP, &[2, 2]);
    table.show(&first);
    for step in 0..200 {
        table.show(&table.chain(step, &[3]));
    }
    assert_eq!(table.records.len(), table.options.max_blocks());
    let long = table.chain(STEP, &[2; TRAIL + 50]);
    long.chunks(5).for_each(|blocks| table.show(blocks));
    // The trail, the root and its two confirmations.
    assert_eq!((table.records.len(), table.ledger.len()), (TRAIL + 3, TRAIL + 48));
    table.restart().unwrap();
    assert_eq!(table.engine.status().last_index, long.len() as u64);
    table.records.values_mut().take(1).for_each(|value| value.truncate(50));
    assert_eq!(table.restart(), Err(RestoreError::Damaged));
}
