//! The engine's core as a model that is checked exhaustively: every order of events within bounds,
//! not a choice of them as in the simulation.
//!
//! Four consenters decide the first block of a channel; one of them lies. The three honest ones are
//! the [engine](super::super::BftEngine) itself, not a description of it:
//!
//! * A **consenter** is what it is after a restart: the records of its log, or a decided block. So
//!   it restarts between any two steps, and no step may rely on what a restart forgets.
//! * A **step** gives one consenter just the messages that can change its log: the leader's
//!   proposal, the Prepares for it, the complaints that end a view, reports, a new view, a quorum's
//!   signatures. The engine handles them to the end. The same consenter and messages have the same
//!   result, so it is computed once.
//! * The **network** is the set of all messages so far. One that a node ignores is lost; any may
//!   come late. One that can have no effect any more is removed, which makes many states equal.
//! * **Time** is left out: each consenter may leave its view at any moment.
//! * The **liar** needs no state. It votes for everything, proposes any block, and reports whatever
//!   could be true of some consenter. If it leads the next view, each node may get another
//!   beginning, of any reports.
//!
//! Blocks are symmetric, so the first one that is adopted is always `A`, the second one `B`.
//!
//! Checked in every state: honest consenters decided the same block; and those that wait for a view
//! can begin it without the liar, whatever it reports (the argument of [`bft`](super::super), "Why
//! it continues"). Planted faults must be found.
//!
//! What depends on volatile state (votes counted one by one, kept messages, timers), on more than
//! one block or on a change of the consenters is left to the simulation.

mod choices;
mod table;
mod tests;

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard};

use stateright::{Model, Property};

use self::table::{Id, Input, Table};
use weft_engine::units::NodeId;

/// A planted fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// A quorum lacks one vote.
    SmallQuorum,
    /// A node that leaves a view does not report the block that it prepared.
    CertificateDropped,
    /// A report names the block in flight only, not all that the node adopted.
    AdoptionsConcealed,
    /// SmartBFT's rule: a block in flight is committed in its old view, not proposed again.
    OldViewCommitted,
}

/// What is explored.
#[derive(Clone, Copy, Debug)]
struct Bounds {
    /// The consenter that lies.
    liar: NodeId,
    /// The last view.
    last_view: u64,
    /// The number of different blocks.
    blocks: usize,
    fault: Option<Fault>,
}

/// The honest consenters and the network.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    /// By node, from node 1 on; the liar's does not change.
    consenters: [Id; 4],
    sent: BTreeSet<Id>,
    /// How many blocks were adopted. The next one is the only new one that anybody names.
    blocks: usize,
}

/// A consenter handles an input.
#[derive(Clone, Debug, PartialEq)]
struct Step {
    node: NodeId,
    input: Input,
}

struct BftModel(Mutex<Table>);

impl BftModel {
    fn new(bounds: Bounds) -> Self {
        Self(Mutex::new(Table::new(bounds)))
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock().expect("no step panicked")
    }
}

impl Model for BftModel {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![self.table().start()]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        let mut table = self.table();
        for node in table.honest() {
            let inputs = table.inputs(state, node);
            steps.extend(inputs.into_iter().map(|input| Step { node, input }));
        }
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        self.table().next(state, step)
    }

    fn format_action(&self, step: &Step) -> String {
        self.table().describe(step)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("agreement", |model, state| model.table().agrees(state)),
            Property::always("continues", |model, state| model.table().continues(state)),
            Property::sometimes("decides", |model, state| !model.table().decided(state).is_empty()),
        ]
    }
}
