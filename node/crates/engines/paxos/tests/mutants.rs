//! Planted bugs: each breaks one rule of Paxos or of the engine's contract, and the simulation has
//! to find it within a thousand seeds, for the right reason.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::common::{chaos, decode, duel, message, options, restore};
use prost::Message as _;
use weft_engine::{
    Action, ConsenterSet, ConsenterSetError, Engine, EngineError, Event, LogWrite, Millis, NodeId,
    Persist, Properties, Spec, Start, Status,
};
use weft_paxos::message::{Accepted, Body, Message, Promise};
use weft_paxos::store::Head;
use weft_paxos::testing::overlook_predecessors;
use weft_paxos::{Options, PaxosEngine};
use weft_sim::{Failure, Make, Violation as V, explore};

/// Seeds within which a bug has to be found.
const SEEDS: u64 = 1_000;

/// The list: a name, the violations that the bug causes, and a simulation with it.
macro_rules! planted {
    ($($name:ident: $right:pat, $run:expr;)*) => {
        $(#[test]
        fn $name() {
            find(|seed| $run(seed), |violation| matches!(violation, $right));
        })*
    };
}

planted! {
    promise_not_persisted: V::ForgotTerm { .. } | V::Restart { .. },
        persisting(forget_promise);
    promise_not_synced: V::ForgotTerm { .. },
        persisting(|persist| persist.sync &= persist.writes.len() > 1);
    nothing_synced: V::ForgotTerm { .. } | V::ForgotLog { .. } | V::Incomplete { .. },
        persisting(|persist| persist.sync = false);
    send_before_persist: V::ForgotTerm { .. } | V::ForgotLog { .. },
        acting(|_, actions| first(actions, is_send));
    deliver_before_persist: V::Restart { .. } | V::Incomplete { .. } | V::Fork { .. },
        acting(|_, actions| first(actions, is_delivery));
    accept_below_the_promise: V::WentBack { .. } | V::Fork { .. },
        mutant(Bug { hear: vote_anyway, ..NONE });
    phase_1_ignores_accepted_values: V::Fork { .. } | V::Incomplete { .. },
        contested(Bug { hear: drop_votes, ..NONE });
    phase_1_ignores_the_highest_ballot: V::Fork { .. } | V::Incomplete { .. },
        contested(Bug { hear: invert_ballots, ..NONE });
    phase_1_quorum_off_by_one: V::Fork { .. } | V::Incomplete { .. },
        mutant(Bug { forge: forge_promise, ..NONE });
    phase_2_quorum_off_by_one: V::Fork { .. } | V::Incomplete { .. },
        mutant(Bug { forge: forge_votes, hear: overlook_held, ..NONE });
    promise_counted_for_chosen_slots: V::Fork { .. } | V::Incomplete { .. },
        mutant(Bug { hear: hide_chosen, ..NONE });
    batch_behind_another_block: V::Expected(_),
        contested(Bug { tamper: overlook_predecessors, ..NONE });
    // A node that has learned another value in a slot passes over all later batches.
    reconfiguration_at_once: V::Fork { .. } | V::Incomplete { .. } | V::Lost { .. },
        simulate(without_a_window());
    log_end_forgotten: V::ForgotLog { .. } | V::Restart { .. },
        restoring(forget_log_end);
    dropped_slots_kept: V::Restart { .. },
        persisting(|persist| persist.writes.retain(|it| matches!(it, LogWrite::Put { .. })));
    consenters_stale_after_restart: V::Consenters { .. },
        simulate(stale_consenters());
    promises_with_a_lost_log: V::ForgotTerm { .. },
        restoring(join_instead_of_rejoining);
    delivery_lost: V::Number { .. } | V::Restart { .. },
        acting(|it, actions| without(actions, it.status().height % 50 == 49, is_delivery));
    delivered_twice: V::Number { .. },
        acting(|_, actions| [actions.clone(), without(actions, true, |a| !is_delivery(a))].concat());
    catch_up_not_asked_for: V::Stuck { .. } | V::Lost { .. },
        acting(|_, actions| without(actions, true, |a| matches!(a, Action::CatchUp { .. })));
    silent_after_losing_office: V::Stuck { .. } | V::Lost { .. },
        acting(|it, actions| without(actions, it.status().term > 20_000, is_send));
}

/// Runs seeds until one fails. Each has new engines, since some mutants have a memory.
fn find(run: impl Fn(u64) -> Option<Failure>, is_right: impl Fn(&V) -> bool) {
    let found = (0..SEEDS).find_map(&run);
    let failure = found.unwrap_or_else(|| panic!("{SEEDS} seeds did not find the bug"));
    println!("{failure}");
    assert!(is_right(&failure.violation), "found, but for another reason: {failure}");
    // The seed replays the failure.
    assert_eq!(run(failure.seed), Some(failure));
}

/// Where a mutant differs from the correct engine.
#[derive(Clone, Copy)]
struct Bug {
    /// Changes what it is restored from.
    restore: fn(Spec) -> Spec,
    /// Changes a message that it receives, and may answer it.
    hear: fn(&Status, &mut Message) -> Option<Message>,
    /// Makes up the answer of one acceptor to a message that it sends.
    forge: fn(Message) -> Option<Message>,
    /// Changes its state before it acts.
    tamper: fn(&mut PaxosEngine),
    /// Changes its writes.
    persist: fn(&mut Persist),
    /// Changes its actions.
    act: fn(&PaxosEngine, Vec<Action>) -> Vec<Action>,
}

const NONE: Bug = Bug {
    restore: |spec| spec,
    hear: |_, _| None,
    forge: |_| None,
    tamper: |_| {},
    persist: |_| {},
    act: |_, actions| actions,
};

struct Mutant {
    engine: PaxosEngine,
    bug: Bug,
    answers: Vec<Action>,
}

impl Engine for Mutant {
    fn receive(&mut self, now: Millis, mut event: Event) -> Result<(), EngineError> {
        if let Event::Message { from, message } = &mut event {
            let mut heard = decode(message);
            let answer = (self.bug.hear)(&self.status(), &mut heard);
            self.answers
                .extend(answer.map(|it| Action::Send { to: *from, message: it.to_bytes() }));
            *message = heard.to_bytes();
        }
        self.engine.receive(now, event)
    }
    fn drain(&mut self) -> Vec<Action> {
        (self.bug.tamper)(&mut self.engine);
        let mut actions = self.engine.drain();
        let Status { node, consenters, .. } = self.status();
        let forged = consenters.ids().find(|id| *id != node);
        for action in &mut actions {
            match action {
                Action::Persist(persist) => (self.bug.persist)(persist),
                Action::Send { to, message } if Some(*to) == forged => {
                    let Some(answer) = (self.bug.forge)(decode(message)) else { continue };
                    let event = Event::Message { from: *to, message: answer.to_bytes() };
                    let _ = self.engine.receive(Millis(0), event);
                }
                _ => {}
            }
        }
        actions.append(&mut self.answers);
        (self.bug.act)(&self.engine, actions)
    }
    fn wakeup(&self) -> Option<Millis> {
        self.engine.wakeup()
    }
    fn properties(&self) -> Properties {
        self.engine.properties()
    }
    fn status(&self) -> Status {
        self.engine.status()
    }
    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        self.engine.check_change(next)
    }
}

/// Runs a seed.
trait Run: FnOnce(u64) -> Option<Failure> {}
impl<T: FnOnce(u64) -> Option<Failure>> Run for T {}

fn simulate(make: Make) -> impl Run {
    move |seed| explore(&chaos(make), seed).err()
}

fn engines(options: Options, bug: Bug) -> Make {
    Arc::new(move |spec| {
        let engine = restore(options.clone(), (bug.restore)(spec))?;
        Ok(Box::new(Mutant { engine, bug, answers: Vec::new() }) as Box<dyn Engine>)
    })
}

fn mutant(bug: Bug) -> impl Run {
    simulate(engines(options(), bug))
}

/// For bugs that show only where ballots compete for a slot.
fn contested(bug: Bug) -> impl Run {
    move |seed| duel(|options| engines(options, bug), seed).err()
}

fn restoring(restore: fn(Spec) -> Spec) -> impl Run {
    mutant(Bug { restore, ..NONE })
}

fn persisting(persist: fn(&mut Persist)) -> impl Run {
    mutant(Bug { persist, ..NONE })
}

fn acting(act: fn(&PaxosEngine, Vec<Action>) -> Vec<Action>) -> impl Run {
    mutant(Bug { act, ..NONE })
}

fn is_send(action: &Action) -> bool {
    matches!(action, Action::Send { .. })
}

fn is_delivery(action: &Action) -> bool {
    matches!(action, Action::Deliver(_))
}

/// Some actions before all others.
fn first(actions: Vec<Action>, some: fn(&Action) -> bool) -> Vec<Action> {
    let (first, rest): (Vec<_>, Vec<_>) = actions.into_iter().partition(some);
    [first, rest].concat()
}

fn without(mut actions: Vec<Action>, now: bool, some: fn(&Action) -> bool) -> Vec<Action> {
    actions.retain(|action| !(now && some(action)));
    actions
}

/// Writes a promise only together with a vote.
fn forget_promise(persist: &mut Persist) {
    if let [LogWrite::Put { value, .. }] = &persist.writes[..]
        && Head::decode(value.clone()).unwrap().promised > 0
    {
        persist.writes.clear();
    }
}

fn forget_log_end(mut spec: Spec) -> Spec {
    spec.records.pop_if(|(key, _)| key.starts_with(b"v"));
    spec
}

fn join_instead_of_rejoining(spec: Spec) -> Spec {
    let start = if spec.start == Start::Rejoin { Start::Join } else { spec.start };
    Spec { start, ..spec }
}

fn vote_anyway(status: &Status, heard: &mut Message) -> Option<Message> {
    forge_votes(heard.clone()).filter(|_| heard.ballot < status.term)
}

fn drop_votes(_: &Status, heard: &mut Message) -> Option<Message> {
    if let Some(Body::Promise(promise)) = &mut heard.body {
        *promise = Promise { from: promise.from, ..Promise::default() };
    }
    None
}

/// The lowest-numbered proposal wins, and the proposer's own vote before all.
fn invert_ballots(_: &Status, heard: &mut Message) -> Option<Message> {
    if let Some(Body::Promise(promise)) = &mut heard.body {
        promise.votes.iter_mut().for_each(|vote| vote.ballot = (heard.ballot - vote.ballot) / 100);
    }
    None
}

/// Takes an acceptor's silence about chosen slots to mean that it has not voted in them.
fn hide_chosen(_: &Status, heard: &mut Message) -> Option<Message> {
    if matches!(heard.body, Some(Body::Promise(_))) {
        heard.chosen = 0;
    }
    None
}

/// Else the acceptor with the forged votes would take them for a loss of its log, and stop the run.
fn overlook_held(_: &Status, heard: &mut Message) -> Option<Message> {
    if let Some(Body::Accept(accept)) = &mut heard.body {
        accept.held = 0;
    }
    None
}

fn forge_promise(sent: Message) -> Option<Message> {
    let body = match sent.body? {
        Body::Probe(probe) => Body::Support(probe.ballot),
        Body::Prepare(from) => Body::Promise(Promise { from, ..Promise::default() }),
        _ => return None,
    };
    Some(message(sent.ballot, 0, body))
}

fn forge_votes(sent: Message) -> Option<Message> {
    let Body::Accept(accept) = sent.body? else { return None };
    let votes = Accepted { first: accept.first, count: accept.values.len() as u32 };
    (votes.count > 0).then(|| message(sent.ballot, 0, Body::Accepted(votes)))
}

/// The first consenter counts the new acceptors from the slot behind a config entry on.
fn without_a_window() -> Make {
    Arc::new(|spec| {
        let window = if spec.node == 1 { 1 } else { options().window };
        Ok(Box::new(restore(Options { window, ..options() }, spec)?) as Box<dyn Engine>)
    })
}

/// A restarted node uses the consenters from before a change, as if the config block were missing.
fn stale_consenters() -> Make {
    let first = Mutex::new(BTreeMap::<NodeId, Arc<ConsenterSet>>::new());
    Arc::new(move |mut spec| {
        let mut first = first.lock().unwrap();
        let present = Arc::clone(&spec.applied.consenters);
        spec.applied.consenters = Arc::clone(first.entry(spec.node).or_insert(present));
        Ok(Box::new(restore(options(), spec)?) as Box<dyn Engine>)
    })
}
