//! Messages that no honest consenter sends.

use bytes::Bytes;
use proptest::prelude::*;
use weft_engine::leaderless::{Batch, Marks};
use weft_engine::{Engine, EngineError, Event};
use weft_sim::config_envelope;

use super::scripts::check;
use super::table::{Table, batch, solve};
use crate::block::Block;
use crate::message::{Body, Heartbeat};
use crate::options::Bug;
use crate::pool::{Pool, WINDOW};
use crate::target::Target;
use crate::{seal, store};

/// Whether a message is refused for this reason, and changes nothing.
fn refuses(table: &mut Table, body: &Body, why: &str) -> bool {
    let tip = table.chain(1, &[2, 0]).remove(1);
    let before = (table.engine.status(), table.records.clone(), table.actions.len());
    let refused = table.say(&tip, body);
    matches!(&refused, Err(error @ EngineError::BadMessage { .. }) if error.to_string().contains(why))
        && before == (table.engine.status(), table.records.clone(), table.actions.len())
}

/// The same for a first block that was changed.
fn refuses_block(bug: Option<Bug>, why: &str, change: impl Fn(Block) -> Block) -> bool {
    let mut table = Table::new(bug);
    let block = change(Table::child(&table.origin, 1, vec![batch(2, 0, "x")]));
    refuses(&mut table, &Body::Blocks(vec![block]), why)
}

fn without_work(mut block: Block) -> Block {
    while block.header.has_work() {
        block.header.nonce += 1;
    }
    block
}

#[test]
fn a_block_without_its_work() {
    check(|bug| refuses_block(bug, "does not meet", without_work), Bug::WorkNotVerified);
}

#[test]
fn a_block_with_an_easier_target() {
    fn easier(mut block: Block) -> Block {
        block.header.bits = Target::of_difficulty(2).bits();
        solve(block)
    }
    check(|bug| refuses_block(bug, "its target does not follow", easier), Bug::TargetNotVerified);
}

#[test]
fn blocks_against_the_rules() {
    let config =
        Batch { config: true, envelopes: vec![config_envelope(1, &[])], ..batch(3, 0, "") };
    let contents = [
        ("confirms nothing", vec![]),
        ("out of turn", vec![batch(2, 1, "x")]),
        ("out of turn", vec![batch(2, 0, "x"), batch(2, 0, "x")]),
        ("out of turn", vec![batch(9, 0, "x")]),
        ("out of turn", vec![Batch { epoch: 1, ..batch(2, 0, "x") }]),
        ("among other batches", vec![batch(2, 0, "x"), config.clone()]),
        ("another kind", vec![Batch { config: false, ..config }]),
        ("is empty", vec![batch(2, 0, "")]),
    ];
    for (why, batches) in contents {
        let change = |block| solve(Block { batches: batches.clone(), ..block });
        assert!(refuses_block(None, why, change), "{why}");
    }
    assert!(refuses_block(None, "Merkle root", |block| Block { coinbase: (3, 0), ..block }));
    let late = |mut block: Block| {
        block.header.time = u32::MAX;
        solve(block)
    };
    assert!(refuses_block(None, "its time", late));
}

#[test]
fn other_messages_against_the_rules() {
    let mut table = Table::new(None);
    let [first, second] = table.chain(1, &[2, 0]).try_into().unwrap();
    let (first, second) = (first.block, second.block);
    let bodies = [
        ("does not meet", Body::Blocks(vec![first.clone(), without_work(second.clone())])),
        ("names node 3", Body::Batches(vec![batch(2, 0, "x"), batch(3, 0, "x")])),
        ("another kind", Body::Batches(vec![Batch { config: true, ..batch(2, 0, "x") }])),
        ("items", Body::Locator(vec![first.header.hash(); 1_000])),
        ("headers", Body::Headers(vec![])),
        ("headers", Body::Headers(vec![first.header])),
        ("headers", Body::Headers(vec![second.header, second.header])),
    ];
    for (why, body) in bodies {
        assert!(refuses(&mut table, &body, why), "{why}");
    }
    assert!(table.puzzle.is_none());
}

#[test]
fn a_flood_of_batches_does_not_fill_the_pool() {
    for (size, most) in [(1, WINDOW), (16 << 20, 2)] {
        let (mut pool, marks) = (Pool::default(), Marks::default());
        let envelopes = vec![Bytes::from(vec![1; size])];
        for sequence in 0..1_000 {
            let batch = Batch { envelopes: envelopes.clone(), ..batch(2, sequence, "") };
            if pool.wants(&batch, &marks) {
                pool.add(batch);
            }
        }
        assert_eq!(pool.first_missing(2, &marks), most as u64);
    }
}

proptest! {
    #[test]
    fn changed_bytes_never_panic(kind in 0..7usize, changes: Vec<(usize, u8)>, count in 0..4usize) {
        let mut table = Table::new(None);
        let chain = table.chain(1, &[2, 0, 0]);
        let blocks: Vec<Block> = chain.iter().map(|link| link.block.clone()).collect();
        let bodies = [
            Body::Heartbeat(Heartbeat { sequence: u64::MAX, ..Heartbeat::default() }),
            Body::Batches(vec![batch(2, 0, "x"), batch(2, u64::MAX, "y")]),
            Body::Locator(vec![chain[0].hash]),
            Body::Headers(blocks.iter().map(|block| block.header).collect()),
            Body::Blocks(blocks),
        ];
        let mut bytes = match bodies.get(kind) {
            Some(body) => Table::encode(&chain[2], body).to_vec(),
            None if kind == 5 => seal::encode(&chain[0]).to_vec(),
            None => chain[0].block.to_bytes().to_vec(),
        };
        for (at, byte) in changes.into_iter().take(count) {
            let at = at % bytes.len();
            bytes[at] = byte;
        }
        let message = Bytes::from(bytes);
        let _ = seal::verify(&message, &["x".into()]);
        let _ = store::read(vec![("evidence".into(), message.clone())]);
        let _ = store::read(vec![("block".into(), message.clone())]);
        let heard = table.give(Event::Message { from: 2, message });
        let is_typed = matches!(heard, Ok(()) | Err(EngineError::BadMessage { .. }));
        prop_assert!(is_typed);
    }
}
