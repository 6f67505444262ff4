//! Planted bugs: each breaks one rule of the engine, and the simulation has to find it, for the right
//! reason.

use std::sync::Arc;

use prost::Message as _;
use weft_engine::leaderless::{Batch, Verdict};
use weft_engine::partition::{Reply, Request};
use weft_engine::{
    Action, ConsenterSet, ConsenterSetError, Engine, EngineError, Event, Millis, Properties, Spec,
    Status,
};
use weft_sim::{Make, Violation as V, explore};

use crate::engine::KafkaEngine;
use crate::testing;
use crate::wire::{Body, Record};

/// Seeds within which a bug has to be found.
const SEEDS: u64 = 200;

/// The list: a name, the violations that the bug causes, and the bug.
macro_rules! planted {
    ($($name:ident: $right:pat, $field:ident = $twist:expr;)*) => {
        $(#[test]
        fn $name() {
            find(Bug { $field: $twist, ..NONE }, |violation| matches!(violation, $right));
        })*
    };
}

planted! {
    duplicates_counted: V::Foreign { .. }, before = count_duplicates;
    stale_config_accepted: V::Stale { .. }, keeps = propose_again;
    cut_by_the_own_clock: V::Fork { .. }, before = cut_on_tick;
    limits_of_the_own_choice: V::Fork { .. },
        started = |engine| engine.cutter.limits.envelopes = 6;
    offset_off_by_one_after_a_restart: V::Stuck { .. } | V::Lost { .. } | V::Forgotten { .. },
        started = skip_a_record;
    marks_forgotten_after_a_restart: V::Fork { .. } | V::Foreign { .. },
        started = forget_marks;
    gap_not_closed: V::Lost { .. } | V::Stuck { .. },
        keeps = |_, action| !matches!(action, Action::CatchUp { .. });
    void_batches_not_returned: V::Forgotten { .. },
        keeps = |_, action| !matches!(action, Action::Returned(_));
    no_time_to_cut: V::Forgotten { .. } | V::Stuck { .. }, keeps = |_, action| !is_cut(action);
}

fn find(bug: Bug, is_right: impl Fn(&V) -> bool) {
    let chaos = testing::chaos(bug.make());
    let found = (0..SEEDS).find_map(|seed| explore(&chaos, seed).err());
    let failure = found.unwrap_or_else(|| panic!("{SEEDS} seeds did not find the bug"));
    println!("{failure}");
    assert!(is_right(&failure.violation), "found, but for another reason: {failure}");
    assert_eq!(explore(&chaos, failure.seed), Err(failure));
}

#[derive(Clone, Copy)]
struct Bug {
    /// Changes an engine that was just restored.
    started: fn(&mut KafkaEngine),
    /// Changes an engine, or the event that it is about to receive.
    before: fn(&mut KafkaEngine, &mut Event),
    /// Says which actions are executed.
    keeps: fn(&mut KafkaEngine, &Action) -> bool,
}

const NONE: Bug = Bug { started: |_| {}, before: |_, _| {}, keeps: |_, _| true };

impl Bug {
    fn make(self) -> Make {
        Arc::new(move |spec: Spec| {
            let mut engine = testing::restore(spec)?;
            (self.started)(&mut engine);
            Ok(Box::new(Mutant(engine, self)) as Box<dyn Engine>)
        })
    }
}

struct Mutant(KafkaEngine, Bug);

impl Engine for Mutant {
    fn receive(&mut self, now: Millis, mut event: Event) -> Result<(), EngineError> {
        (self.1.before)(&mut self.0, &mut event);
        self.0.receive(now, event)
    }
    fn drain(&mut self) -> Vec<Action> {
        let actions = self.0.drain().into_iter();
        actions.filter(|action| (self.1.keeps)(&mut self.0, action)).collect()
    }
    fn wakeup(&self) -> Option<Millis> {
        self.0.wakeup()
    }
    fn properties(&self) -> Properties {
        self.0.properties()
    }
    fn status(&self) -> Status {
        self.0.status()
    }
    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        self.0.check_change(next)
    }
}

/// The copy of a batch gets the next number.
fn count_duplicates(engine: &mut KafkaEngine, event: &mut Event) {
    let Event::Partition { reply: Reply::Record { offset, value }, .. } = event else { return };
    let Ok(mut record) = Record::decode(value.clone()) else { return };
    let Some(Body::Batch(encoded)) = &mut record.body else { return };
    let Ok(batch) = Batch::from_bytes(encoded.clone()) else { return };
    let marks = &engine.cutter.marks;
    if *offset == engine.cutter.next && marks.verdict(&batch) == Verdict::Past {
        *encoded = Batch { sequence: marks.next_of(batch.origin), ..batch }.to_bytes();
        *value = record.encode_to_vec().into();
    }
}

/// A batch that a config entry overtook is appended again, without a new validation.
fn propose_again(engine: &mut KafkaEngine, action: &Action) -> bool {
    let Action::Returned(entry) = action else { return true };
    engine.receive(Millis(0), Event::Propose(entry.clone())).is_err()
}

fn forget_marks(engine: &mut KafkaEngine) {
    (engine.cutter.marks, engine.cutter.settled) = Default::default();
}

fn cut_on_tick(engine: &mut KafkaEngine, event: &mut Event) {
    if let Some(formed) = (*event == Event::Tick).then(|| engine.cutter.cut()).flatten() {
        engine.deliver(formed);
    }
}

/// The digest does not match then, so the engine refuses the partition instead of forking.
fn skip_a_record(engine: &mut KafkaEngine) {
    engine.cutter.next += u64::from(engine.cutter.next > 0);
}

fn is_cut(action: &Action) -> bool {
    let Action::Partition(Request::Append(value)) = action else { return false };
    matches!(Record::decode(value.clone()), Ok(Record { body: Some(Body::Cut(_)), .. }))
}
