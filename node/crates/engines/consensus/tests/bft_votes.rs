//! An honest consenter signs at most one block in a view and sequence, under random faults and
//! among liars. Two signatures of that kind are therefore proof against their signer, where blocks
//! are ordered.
//!
//! `WEFT_SIM_SEEDS=10000` runs more seeds, `WEFT_SIM_SEED=17` replays one.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::common::{bft_chaos, stake_chaos};
use bytes::Bytes;
use prost::Message;
use weft_bft::testing::{Lie, drawing, make, make_with, options, restore, with_liars};
use weft_engine::{
    Action, ConsenterSet, ConsenterSetError, Engine, EngineError, Event, Millis, NodeId,
    Properties, Proposal, Spec, Start, Statement, Status,
};
use weft_sim::{Chaos, Make, Rng, explore, no_promises};

/// `smartbftprotos.ViewMetadata`, as far as it names the attempt.
#[derive(Clone, PartialEq, Message)]
struct ViewMetadata {
    #[prost(uint64, tag = "1")]
    view: u64,
    #[prost(uint64, tag = "2")]
    sequence: u64,
}

/// What each consenter signed in all its lives: the header by node, view and sequence.
#[derive(Default)]
struct Votes {
    headers: BTreeMap<(NodeId, u64, u64), Bytes>,
    /// Those who signed another one, too.
    convicted: Vec<(NodeId, u64, u64)>,
}

impl Votes {
    fn add(&mut self, node: NodeId, proposal: &Proposal) {
        let ViewMetadata { view, sequence } = ViewMetadata::decode(&proposal.metadata[..]).unwrap();
        let place = (node, view, sequence);
        let first = self.headers.entry(place).or_insert_with(|| proposal.header.clone());
        if *first != proposal.header {
            self.convicted.push(place);
        }
    }
}

/// An engine whose signatures are recorded once they are made. A crash may come between the request
/// for one and the write before it.
struct Observed {
    engine: Box<dyn Engine>,
    node: NodeId,
    asked: BTreeMap<u64, Arc<Proposal>>,
    votes: Arc<Mutex<Votes>>,
}

impl Engine for Observed {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        if let Event::Signed { ticket, .. } = &event
            && let Some(proposal) = self.asked.remove(ticket)
        {
            self.votes.lock().unwrap().add(self.node, &proposal);
        }
        self.engine.receive(now, event)
    }

    fn drain(&mut self) -> Vec<Action> {
        let actions = self.engine.drain();
        for action in &actions {
            if let Action::Sign { ticket, statement: Statement::Proposal(proposal) } = action {
                self.asked.insert(*ticket, Arc::clone(proposal));
            }
        }
        actions
    }

    fn limit_entries(&mut self, bytes: usize) {
        self.engine.limit_entries(bytes);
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

#[allow(clippy::arc_with_non_send_sync)]
fn observed(make: Make, votes: &Arc<Mutex<Votes>>) -> Make {
    let votes = Arc::clone(votes);
    Arc::new(move |spec| {
        let (node, votes, asked) = (spec.node, Arc::clone(&votes), BTreeMap::new());
        Ok(Box::new(Observed { engine: make(spec)?, node, asked, votes }) as Box<dyn Engine>)
    })
}

/// Runs a seed; returns the number of signatures, and who gave two.
fn run(chaos: impl Fn(Make) -> Chaos, make: Make, seed: u64) -> (usize, Vec<(NodeId, u64, u64)>) {
    let votes = Arc::new(Mutex::new(Votes::default()));
    let outcome = explore(&chaos(observed(make, &votes)), seed);
    let votes = std::mem::take(&mut *votes.lock().unwrap());
    // What else goes wrong is the subject of other tests.
    if let (Err(failure), true) = (outcome, votes.convicted.is_empty()) {
        println!("{failure}");
    }
    (votes.headers.len(), votes.convicted)
}

/// Half of the runs have a liar.
fn among_liars(seed: u64, stake: bool) -> impl Fn(Make) -> Chaos {
    move |make| {
        let mut rng = Rng::new(!seed);
        let base = if stake { stake_chaos() } else { bft_chaos() };
        if seed.is_multiple_of(2) {
            return Chaos { make, ..base };
        }
        let size = [4, 7][rng.range(0, 2) as usize];
        let liars = 1 << rng.range(1, size + 1);
        let lies = Lie::ALL.into_iter().filter(|_| rng.range(0, 3) == 0).collect();
        let make = with_liars(make, if stake { drawing() } else { options() }, liars, lies);
        let (sizes, election_timeout_ms) = (vec![size], 2_000);
        Chaos { make, sizes, liars, election_timeout_ms, duration_ms: 8_000, ..base }
    }
}

#[test]
fn honest_consenters_convict_nobody() {
    let signatures = weft_testkit::seeds::explore(40, |seed| {
        let stake = seed % 4 >= 2;
        let make = if stake { make_with(drawing()) } else { make() };
        let (signed, convicted) = run(among_liars(seed, stake), make, seed);
        if convicted.is_empty() { Ok(signed) } else { Err(format!("convicted: {convicted:?}")) }
    });
    println!("{} signatures", signatures.into_iter().sum::<usize>());
}

/// The test above can fail: consenters that start without their promises, as from an old copy of the
/// disk, sign two blocks.
#[test]
fn consenters_that_forget_are_convicted() {
    let forgetful: Make = Arc::new(|spec| {
        let spec = Spec { records: Vec::new(), start: Start::Join, ..spec };
        Ok(Box::new(restore(options(), spec)?) as Box<dyn Engine>)
    });
    let promises = no_promises;
    let chaos = |make| Chaos { make, promises, sizes: vec![4], ..bft_chaos() };
    let found = (0..1_000).find(|seed| !run(chaos, forgetful.clone(), *seed).1.is_empty());
    println!("seed {found:?}");
    assert!(found.is_some());
}
