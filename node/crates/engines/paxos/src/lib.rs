//! Multi-Paxos as an ordering [`Engine`](weft_engine::Engine). It survives the crash of a
//! minority, as Raft does. The terms and the names of the requirements are those of Lamport, "Paxos
//! Made Simple" (2001); his proposal number is called a *ballot*, his instance a *slot*.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `proposer` | one ballot: its promises, the values that it may propose, the votes for them |
//! | `acceptor` | promises and votes |
//! | `learner` | chosen values, and which of them become blocks |
//! | [`ballot`], [`value`], [`message`] | what consenters exchange |
//! | `log`, [`store`] | the votes and chosen values, in memory and on disk |
//! | `rejoin` | the return of an acceptor that lost its log |
//! | [`options`] | times and limits |
//! | `state`, `start`, `engine` | the three agents of one consenter ([`PaxosEngine`]), their start, and events |
//! | `election`, `lead`, `exchange`, `drain` | who proposes, what it sends, what each message does, and the order of actions |
//!
//! # Choosing a value
//!
//! Every consenter is *proposer*, *acceptor* and *learner*. A *proposal* is a ballot with a value,
//! and no two proposers use the same ballot ([`ballot::after`]). A value is **chosen** for a slot
//! once a majority of the acceptors has accepted one proposal with it (`Proposer::take_chosen`).
//!
//! 1. The proposer sends *prepare* with its ballot n. An acceptor that has promised no higher one
//!    *promises* n, and reports the highest-numbered proposal that it has accepted.
//! 2. With the promises of a majority, the proposer sends *accept* for n and the value of the
//!    highest-numbered proposal reported, or for a value of its own if there was none.
//!
//! | | Requirement | Where |
//! | --- | --- | --- |
//! | P1 | An acceptor accepts the first proposal that reaches it. | follows from P1a |
//! | P1a | It accepts a proposal numbered n exactly if it has promised no ballot above n. | `Acceptor::accept` |
//! | P2 | Once a proposal with value v is chosen, all higher ones that are chosen have v. | follows from P2a |
//! | P2a | … all higher ones that an acceptor accepts have v. | follows from P2b |
//! | P2b | … all higher ones that a proposer issues have v. | follows from P2c |
//! | P2c | For a proposal (n, v) there is a majority in which nobody accepts a proposal below n, or in which the highest one accepted below n has v. | `Acceptor::prepare`, `Proposer::promised`, `Proposer::recover` |
//!
//! **Proof** that P2c gives P2b, by induction on n. Let (m, v) be chosen by the majority C, and let
//! all proposals issued from m to n − 1 have v. The majority S of P2c for n shares an acceptor with
//! C. That one accepted m before it promised n, as P1a forbids it afterwards. So the highest
//! proposal reported by S lies in m..n − 1 and has v, and so has proposal n. ∎ What is accepted was
//! issued and what is chosen was accepted, which gives P2a and P2: a slot has one chosen value.
//!
//! The proof needs acceptors that remember. Promises and votes are synced before they are sent
//! (`drain`). An acceptor may ignore any request, and does so for slots more than 2α beyond those
//! that it knows as chosen. For a slot that it knows as chosen it reports that fact instead of a
//! vote, and its promise does not count there: the proposer has to learn the value. So it can answer
//! an accept for such a slot without storing it, and can drop old slots.
//!
//! # A log of values
//!
//! **Phase 1 only on a change.** One prepare covers all slots from the first that the proposer does
//! not know as chosen. With a majority it is the *leader*: it proposes what was reported, a *no-op*
//! for every gap and one behind the end. When these are chosen it accepts batches, each for one
//! round trip of phase 2, up to α ([`Options::window`]) slots beyond the last that it has applied.
//!
//! **Learning.** The leader counts the votes, and its messages say how far the log is chosen. An
//! acceptor that voted in the leader's ballot has the value. Whoever is behind asks a consenter
//! that is ahead. It gets values, or, if they were dropped, the height of the ledger to fetch
//! ([`Action::CatchUp`](weft_engine::Action::CatchUp)). The older half of the log is dropped
//! when it exceeds [`Options::snapshot_interval_bytes`], except for the last 2α slots.
//!
//! **The predecessor rule.** Slots are chosen independently. A batch that an old leader proposed for
//! slot 6 may be chosen although slot 5 got a no-op, another batch or a config entry. But its
//! header has one number, and the hash of one block. So a batch names the block
//! that it was proposed behind, by slot and first ballot, which identify a value. *A chosen batch
//! becomes a block only if it names the last block before it; otherwise it is a no-op*
//! (`Learner::next`). All learners decide alike, from chosen values alone. By induction a block
//! follows the very chain that its proposer saw. A batch is only ever chosen in the slot that it was
//! first proposed for, so an orderer that has applied that slot knows whether to submit it again.
//!
//! **Reconfiguration.** The consenters of a config entry chosen in slot c are the acceptors from
//! slot c + α on. A proposer stays within α slots of what it has applied, so it knows the acceptors
//! of every slot for which it proposes. The leader fills the slots up to c + α with no-ops, and
//! phase 1 is repeated if its promises are no majority of the new acceptors. The config block is
//! delivered once c + α − 1 is chosen: the newest block of a ledger always names the acceptors of
//! the next slot. Acceptors vote in slot c + α only when they know
//! all slots before it. So when it is chosen, every majority of the new acceptors can do without a
//! removed one, which stays in contact until then and is
//! [evicted](weft_engine::Action::Evicted).
//!
//! # Progress
//!
//! Safety needs no leader; progress needs a single one. A consenter that has not heard from it for
//! `[1, 1.5)` election timeouts first *probes*, which binds nobody. Others support it unless they
//! still hear a leader or are more than α slots ahead, and only with a majority does it prepare. So a
//! consenter that was cut off disturbs nobody. Of two candidates the higher ballot wins: no vote is
//! split. A leader that does not hear a majority for an election timeout steps down. To hand over, it
//! waits until its proposals are chosen, and names a successor whose probe all support.
//!
//! Values have one [lane](weft_engine::Lane), and votes and elections another. A heartbeat follows the
//! proposals, so that its answer shows a lost one. While large values travel, the leader also sends a
//! *pulse* in the other lane: a heartbeat that names no slot.
//!
//! # A lost log
//!
//! An acceptor that lost its log has forgotten promises and votes. It returns in quarantine, where
//! it learns, but neither promises nor proposes:
//!
//! 1. It asks a majority, not counting itself, for the highest ballot that they have seen. Supporters
//!    of a probe persist its ballot, so a majority has seen every ballot that was ever prepared. It
//!    promises a ballot above the answers, the *barrier*, and so keeps all forgotten promises (P1a).
//! 2. Its answers make the leader prepare a ballot beyond the barrier, with a majority of the
//!    others. That phase 1 finds every value which a forgotten vote can have helped to choose.
//! 3. When it has learned all that this leader recovered, its forgotten votes matter to no later
//!    phase 1 (P2c), and it is a full acceptor again.
//!
//! This holds for one lost log at a time, and needs three consenters or more.

pub mod ballot;
pub mod message;
pub mod options;
pub mod store;
#[cfg(feature = "sim")]
pub mod testing;
pub mod value;

mod acceptor;
mod drain;
mod election;
mod engine;
mod exchange;
mod lead;
mod learner;
mod log;
mod proposer;
mod rejoin;
mod start;
mod state;

pub use options::{Options, OptionsError};
pub use state::PaxosEngine;
pub use store::RestoreError;
