//! Engines with a planted bug. The simulation has to find each.

use std::sync::Arc;

use super::super::engine::Question;
use super::super::{BftEngine, Options};
use super::restore;
use weft_engine::consenter_set::{ConsenterSet, ConsenterSetError};
use weft_engine::engine::{Action, Engine, Event, LogWrite, Persist, Properties, Status};
use weft_engine::error::EngineError;
use weft_engine::units::Millis;
use weft_sim::Make;

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A quorum lacks one vote.
    SmallQuorum,
    /// The adopted proposal is not persisted before the Prepare.
    AdoptionForgotten,
    /// A signature does not survive a restart.
    SignatureForgotten,
    /// Messages overtake the write that they rely on.
    SentTooEarly,
    /// A report does not say that the node signed a block.
    SignatureConcealed,
    /// The signatures of reports are not verified.
    ReportsUnverified,
    /// The seeds of drawn leaders are not verified.
    SeedsUnverified,
}

/// Makes engines with the bug.
#[must_use]
pub fn with_bug(options: Options, bug: Bug) -> Make {
    Arc::new(move |spec| {
        let mut engine = restore(options, spec)?;
        if bug == Bug::SignatureForgotten {
            engine.promises.prepared = None;
        }
        Ok(Box::new(Buggy { engine, bug }) as Box<dyn Engine>)
    })
}

struct Buggy {
    engine: BftEngine,
    bug: Bug,
}

/// Whether a write has a proposal, so that it belongs to a Prepare.
fn adopts(persist: &Persist) -> bool {
    let is_proposal =
        |write: &LogWrite| matches!(write, LogWrite::Put { key, .. } if key.starts_with(b"p"));
    persist.writes.iter().any(is_proposal)
}

impl Engine for Buggy {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        let engine = &mut self.engine;
        match (self.bug, event) {
            (Bug::SmallQuorum, event) => {
                engine.voters = engine.options.voters(&engine.applied.consenters).weakened();
                engine.receive(now, event)
            }
            (Bug::SignatureConcealed, event @ Event::Recalled { .. }) => {
                engine.promises.prepared = None;
                engine.receive(now, event)
            }
            (Bug::ReportsUnverified, Event::Verified { ticket, valid }) => {
                engine.receive(now, Event::Verified { ticket, valid: vec![true; valid.len()] })
            }
            (Bug::SeedsUnverified, Event::Verified { ticket, .. })
                if matches!(engine.asked.get(&ticket), Some((_, Question::Seeded))) =>
            {
                engine.receive(now, Event::Verified { ticket, valid: vec![true] })
            }
            (_, event) => engine.receive(now, event),
        }
    }

    fn drain(&mut self) -> Vec<Action> {
        let mut actions = self.engine.drain();
        match self.bug {
            Bug::AdoptionForgotten => {
                actions.retain(|action| !matches!(action, Action::Persist(p) if adopts(p)));
            }
            Bug::SentTooEarly => {
                actions.sort_by_key(|action| !matches!(action, Action::Send { .. }));
            }
            _ => {}
        }
        actions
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
