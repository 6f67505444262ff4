//! The conformance suite: the duties of every ordering engine, whatever its protocol.
//!
//! It uses engines through [`Engine`] only, in a [`World`] without faults except
//! those that a case names. [`run`] takes an engine with its cluster sizes and its [`Claims`]:
//! properties that not every protocol has. The suite tests each claim that an engine makes.

use bytes::Bytes;

use crate::{Make, Violation, World, WorldOptions, config_envelope};
use weft_engine::block::Applied;
use weft_engine::consenter_set::{Change, ConsenterSet};
use weft_engine::engine::{Action, Engine, Event, Spec, Start};
use weft_engine::entry::{Entry, EntryKind};
use weft_engine::error::{EngineError, MessageError, Severity};
use weft_engine::units::{Millis, NodeId};

/// An engine under test.
#[derive(Clone)]
pub struct Subject {
    /// Makes the engine.
    pub make: Make,
    /// The numbers of nodes to test.
    pub sizes: Vec<u64>,
    /// The longest time to elect a leader, in milliseconds.
    pub election_ms: u64,
    /// What the engine promises in addition to the duties of all engines.
    pub claims: Claims,
}

/// Properties that not every protocol has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claims {
    /// A quorum continues without a lost leader.
    pub replaces_lost_leader: bool,
    /// Every block is delivered with the signatures of a quorum. An engine without this claim
    /// delivers no signatures.
    pub signs_blocks: bool,
    /// A term has one leader. Otherwise the lead passes on within it, or there is no leader.
    pub one_leader_a_term: bool,
}

/// A failed case.
#[derive(Debug, thiserror::Error)]
#[error("{case} with {size} nodes: {violation}")]
pub struct CaseFailed {
    /// The case.
    pub case: &'static str,
    /// The number of nodes.
    pub size: u64,
    /// The violation.
    #[source]
    pub violation: Violation,
}

type Case = fn(&Subject, u64) -> Result<(), Violation>;

const CASES: [(&str, Case); 13] = [
    ("total order", total_order),
    ("config entries", config_entries),
    ("proposals during a config entry", proposals_during_a_config),
    ("bounded proposals", bounded_proposals),
    ("bad entries", bad_entries),
    ("bad messages", bad_messages),
    ("unsolicited answers", unsolicited_answers),
    ("time", time),
    ("repeated and reordered messages", repeated_messages),
    ("restart of one", restart_of_one),
    ("restart of all", restart_of_all),
    ("loss of the leader", loss_of_the_leader),
    ("signed blocks", signed_blocks),
];

/// Runs every case with every size.
///
/// # Errors
/// The first case that failed.
pub fn run(subject: &Subject) -> Result<(), CaseFailed> {
    for &size in &subject.sizes {
        for (case, check) in CASES {
            check(subject, size).map_err(|violation| CaseFailed { case, size, violation })?;
        }
    }
    Ok(())
}

fn expect(met: bool, what: &str) -> Result<(), Violation> {
    if met { Ok(()) } else { Err(Violation::Expected(what.to_owned())) }
}

fn world(subject: &Subject, size: u64) -> Result<World, Violation> {
    let elected = subject.claims.one_leader_a_term;
    let options = WorldOptions { elected, ..WorldOptions::default() };
    let mut world = World::new(subject.make.clone(), size, 7, options)?;
    elect(subject, &mut world)?;
    Ok(world)
}

fn elect(subject: &Subject, world: &mut World) -> Result<NodeId, Violation> {
    world.run_until(subject.election_ms, "a leader", |world| world.leader().is_some())?;
    leader(world)
}

fn leader(world: &World) -> Result<NodeId, Violation> {
    world.leader().ok_or_else(|| Violation::Expected("a leader".into()))
}

/// Proposes at a node as soon as it does not wait for its disk.
fn offer(
    world: &mut World,
    node: NodeId,
    entry: &Entry,
) -> Result<Result<(), EngineError>, Violation> {
    for _ in 0..1000 {
        match world.propose(node, entry.clone()) {
            Ok(()) => return Ok(Ok(())),
            Err(Some(error)) => return Ok(Err(error)),
            Err(None) => world.run(1)?,
        }
    }
    Err(Violation::Expected("a node that is not always busy".into()))
}

/// Proposes at the leader until the entry is accepted.
fn propose(world: &mut World, entry: &Entry) -> Result<(), Violation> {
    for _ in 0..1000 {
        if let Some(leader) = world.proposer() {
            match world.propose(leader, entry.clone()) {
                Ok(()) => return Ok(()),
                Err(Some(error)) if error.severity() != Severity::Retry => {
                    return Err(Violation::Expected(format!("an accepted proposal: {error}")));
                }
                Err(_) => {}
            }
        }
        world.run(10)?;
    }
    Err(Violation::Expected("an accepted proposal".into()))
}

/// Waits until all nodes have these entries.
fn spread(world: &mut World, entries: &[Entry]) -> Result<(), Violation> {
    world.run_until(20_000, "all entries on all nodes", |world| {
        entries.iter().all(|entry| world.is_ordered(entry)) && world.check_complete().is_ok()
    })
}

/// Waits until all nodes have the proposed entries, and checks that they have no others. Behind a
/// leader each is a block, in the order of the proposals.
fn complete(world: &mut World, proposed: &[Entry]) -> Result<(), Violation> {
    spread(world, proposed)?;
    let envelopes = |entries: &[Entry]| entries.iter().map(|e| e.envelopes.len()).sum::<usize>();
    for id in world.ids() {
        let entries = world.entries_of(id);
        expect(envelopes(&entries) == envelopes(proposed), "no other entries")?;
        let in_order = world.is_leaderless() || entries == proposed;
        expect(in_order, "the entries in the order of their proposals")?;
    }
    Ok(())
}

fn load(world: &mut World, count: usize) -> Result<Vec<Entry>, Violation> {
    let mut proposed = Vec::new();
    for _ in 0..count {
        let entry = world.batch();
        propose(world, &entry)?;
        proposed.push(entry);
    }
    Ok(proposed)
}

fn total_order(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    let proposed = load(&mut world, 60)?;
    complete(&mut world, &proposed)?;
    for id in world.ids() {
        let status = world.status(id).ok_or_else(|| Violation::Expected("a status".into()))?;
        expect(status.height == world.height(), "the height in the status")?;
        expect(status.applied <= status.committed, "nothing applied that is not committed")?;
        expect(status.in_flight == 0, "nothing in flight")?;
        let leader = if world.is_leaderless() { Some(id) } else { world.leader() };
        expect(status.leader == leader, "all to know the leader")?;
    }
    Ok(())
}

fn config_entries(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    let mut proposed = load(&mut world, 3)?;
    let leader = elect(subject, &mut world)?;
    let config = Entry::config(config_envelope(0, &[]), Change::None);
    propose(&mut world, &config)?;
    proposed.push(config);
    // A proposal while it is in flight is refused, or ordered after it.
    let next = world.batch();
    match offer(&mut world, leader, &next)? {
        Ok(()) => {}
        Err(EngineError::ConfigInFlight { .. }) => propose(&mut world, &next)?,
        Err(other) => return Err(Violation::Expected(format!("ConfigInFlight: {other}"))),
    }
    proposed.push(next);
    proposed.extend(load(&mut world, 3)?);
    complete(&mut world, &proposed)
}

/// Where all consenters propose, one's config entry overtakes the others' proposals. They are
/// returned, and ordered under the new config.
fn proposals_during_a_config(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    let mut proposed = Vec::new();
    for number in 0..4 {
        let config = Entry::config(config_envelope(number, &[]), Change::None);
        propose(&mut world, &config)?;
        proposed.push(config);
        proposed.extend(load(&mut world, 8)?);
        complete(&mut world, &proposed)?;
    }
    world.check_accepted()
}

/// Without the others' answers a leader accepts a bounded number of proposals.
fn bounded_proposals(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    let leader = leader(&world)?;
    world.partition(&[leader].into());
    let mut proposed = Vec::new();
    let mut busy = false;
    for _ in 0..100_000 {
        let entry = world.batch();
        match world.propose(leader, entry.clone()) {
            Ok(()) => proposed.push(entry),
            Err(Some(EngineError::Busy { .. })) => {
                busy = true;
                break;
            }
            Err(Some(other)) => return Err(Violation::Expected(format!("Busy: {other}"))),
            Err(None) => world.run(1)?,
        }
        if world.height_of(leader) > 1 {
            break;
        }
    }
    expect(busy == (size > 1 || world.is_leaderless()), "a bound if others have to agree")?;
    world.heal();
    complete(&mut world, &proposed)
}

fn bad_entries(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    let leader = leader(&world)?;
    let (some, none) = (Bytes::from_static(b"envelope"), Bytes::new());
    let config = EntryKind::Config { change: Change::None };
    let bad = [
        Entry::normal(vec![]),
        Entry::normal(vec![some.clone(), none]),
        Entry { kind: config.clone(), ..Entry::normal(vec![]) },
        Entry { kind: config, ..Entry::normal(vec![some.clone(), some]) },
    ];
    for entry in bad {
        let refused = offer(&mut world, leader, &entry)?;
        expect(matches!(refused, Err(EngineError::Entry(_))), "a bad entry to be refused")?;
    }
    let proposed = load(&mut world, 2)?;
    complete(&mut world, &proposed)
}

/// One engine without a world.
fn alone(subject: &Subject) -> Result<Box<dyn Engine>, Violation> {
    let size = subject.sizes.iter().copied().max().unwrap_or(1);
    let identities: Vec<Bytes> = (1..=size).map(crate::identity).collect();
    let consenters =
        ConsenterSet::genesis(&identities).map_err(|e| Violation::Expected(e.to_string()))?;
    let spec = Spec {
        node: 1,
        applied: Applied::genesis(consenters),
        records: Vec::new(),
        start: Start::Bootstrap,
        seed: 1,
        now: Millis(0),
    };
    (subject.make)(spec).map_err(|error| Violation::Restart { node: 1, error })
}

fn bad_messages(subject: &Subject, _size: u64) -> Result<(), Violation> {
    let mut engine = alone(subject)?;
    engine.drain();
    let before = engine.status();
    let bad: [&'static [u8]; 6] = [b"", b"\0", b"\x01", b"\x01\xff", b"\xff\xff\xff", b"nonsense"];
    for bytes in bad {
        for from in [0, 1, 2, 99, u64::MAX] {
            let event = Event::Message { from, message: Bytes::from_static(bytes) };
            let refused = engine.receive(Millis(0), event);
            let typed = matches!(&refused, Err(EngineError::BadMessage { from: named, reason })
                if *named == from && (!bytes.is_empty() || *reason == MessageError::Empty
                    || *reason == MessageError::UnknownSender));
            expect(typed, "a bad message to be refused by name")?;
        }
    }
    expect(engine.drain().is_empty(), "no answer to bad messages")?;
    expect(engine.status() == before, "bad messages to change nothing")
}

fn unsolicited_answers(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut engine = alone(subject)?;
    engine.drain();
    let applied = Applied { height: 9, ..Applied::genesis((*engine.status().consenters).clone()) };
    let refused = engine.receive(Millis(0), Event::CaughtUp { applied });
    let mismatch = matches!(refused, Err(EngineError::CatchUpMismatch { height: 9, .. }));
    expect(mismatch, "an unsolicited catch-up to be refused")?;
    let verified = engine.receive(Millis(0), Event::Verified { ticket: 1, valid: vec![true] });
    expect(verified.is_err(), "an unsolicited verification to be refused")?;
    engine.receive(Millis(0), Event::Unreachable { node: 77 }).map_err(|e| {
        Violation::Expected(format!("an unknown unreachable node to be ignored: {e}"))
    })?;
    let mut world = world(subject, size)?;
    let proposed = load(&mut world, 2)?;
    complete(&mut world, &proposed)
}

/// Time that does not advance has no effect.
fn time(subject: &Subject, _size: u64) -> Result<(), Violation> {
    let mut engine = alone(subject)?;
    engine.drain();
    let before = engine.status();
    for now in [0, 0, 0] {
        engine
            .receive(Millis(now), Event::Tick)
            .map_err(|e| Violation::Expected(format!("an accepted tick: {e}")))?;
    }
    expect(engine.drain().is_empty(), "no actions while no time passes")?;
    expect(engine.status() == before, "no change while no time passes")?;
    let Some(wakeup) = engine.wakeup() else { return Ok(()) };
    expect(wakeup > Millis(0), "a wakeup in the future")?;
    for now in [wakeup.0, 0, wakeup.0, 3, u64::MAX, 5] {
        engine
            .receive(Millis(now), Event::Tick)
            .map_err(|e| Violation::Expected(format!("an accepted tick: {e}")))?;
        let actions = engine.drain();
        expect(!actions.iter().any(|a| matches!(a, Action::Evicted)), "no eviction by time")?;
    }
    Ok(())
}

fn repeated_messages(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    world.options.network.repeated = 1000;
    world.options.network.max_delay = 80;
    let proposed = load(&mut world, 40)?;
    complete(&mut world, &proposed)
}

fn restart_of_one(subject: &Subject, size: u64) -> Result<(), Violation> {
    for victim in 1..=size {
        let mut world = world(subject, size)?;
        let mut proposed = load(&mut world, 20)?;
        complete(&mut world, &proposed)?;
        world.crash(victim);
        world.run(100)?;
        world.start(victim);
        elect(subject, &mut world)?;
        proposed.extend(load(&mut world, 10)?);
        complete(&mut world, &proposed)?;
    }
    Ok(())
}

/// Every delivered entry survives a crash of all nodes at once, even if the disks lose unsynced
/// writes. Entries that were not delivered may survive or not.
fn restart_of_all(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    for _ in 0..5 {
        load(&mut world, 8)?;
        let delivered = world.height();
        world.ids().into_iter().for_each(|id| world.crash(id));
        world.run(50)?;
        world.ids().into_iter().for_each(|id| world.start(id));
        elect(subject, &mut world)?;
        let next = load(&mut world, 1)?;
        spread(&mut world, &next)?;
        expect(world.height() > delivered, "the old entries and a new one")?;
    }
    Ok(())
}

fn loss_of_the_leader(subject: &Subject, size: u64) -> Result<(), Violation> {
    if size < 3 || !subject.claims.replaces_lost_leader {
        return Ok(());
    }
    let mut world = world(subject, size)?;
    load(&mut world, 10)?;
    let lost = elect(subject, &mut world)?;
    world.crash(lost);
    world.run_until(2 * subject.election_ms, "another leader", |world| {
        world.leader().is_some_and(|leader| leader != lost)
    })?;
    let follower = world.ids().into_iter().find(|id| *id != lost && Some(*id) != world.leader());
    if let Some(follower) = follower.filter(|_| !world.is_leaderless()) {
        world.run_until(subject.election_ms, "a follower that knows the leader", |world| {
            world.status(follower).is_some_and(|status| status.leader == world.leader())
        })?;
        let batch = world.batch();
        let refused = offer(&mut world, follower, &batch)?;
        let named = matches!(&refused, Err(EngineError::NotLeader { leader, .. })
            if *leader == world.leader());
        expect(named, "a follower to name the leader")?;
    }
    let later = load(&mut world, 10)?;
    world.start(lost);
    spread(&mut world, &later)
}

fn signed_blocks(subject: &Subject, size: u64) -> Result<(), Violation> {
    let mut world = world(subject, size)?;
    let proposed = load(&mut world, 20)?;
    complete(&mut world, &proposed)?;
    let expected = Some(subject.claims.signs_blocks);
    expect(world.signs_blocks() == expected, "signatures of a quorum on all blocks, or on none")
}
