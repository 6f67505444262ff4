//! BFT as a subject of the simulation.

mod bugs;
mod liars;
#[cfg(test)]
mod model;
mod node;
#[cfg(test)]
mod scripts;

use std::num::NonZeroU64;
use std::sync::Arc;

use bytes::Bytes;

pub use bugs::{Bug, with_bug};
pub use liars::{Lie, with_liars};
pub use node::{Node, Records};

use super::message::{Message, Metadata};
use super::{BftEngine, Leaders, Options, ViewChanges};
use weft_engine::block::{ConsenterSignature, ProposedBlock};
use weft_engine::engine::{Engine, Spec, Statement};
use weft_engine::entry::LoggedBlock;
use weft_engine::units::NodeId;
use weft_sim::{Make, Promise, blocks, digest, random};

/// Options for simulations, with short times.
#[must_use]
pub fn options() -> Options {
    Options {
        digest,
        leaders: Leaders::Stable,
        view_changes: ViewChanges::Own,
        heartbeat_timeout_ms: 400,
        heartbeat_count: 4,
        view_change_resend_ms: 100,
        view_change_timeout_ms: 400,
    }
}

/// The same with votes weighted by stake, and drawn leaders.
#[must_use]
pub fn drawing() -> Options {
    Options { leaders: Leaders::Drawn(random), ..options() }
}

/// The same with a leader for every three blocks.
#[must_use]
pub fn rotating() -> Options {
    Options { leaders: Leaders::Rotating(NonZeroU64::MIN.saturating_add(2)), ..options() }
}

/// The same with SmartBFT's view changes.
#[must_use]
pub fn smart() -> Options {
    Options { view_changes: ViewChanges::SmartBft, ..options() }
}

/// Makes BFT engines.
#[must_use]
pub fn make() -> Make {
    make_with(options())
}

/// Makes BFT engines with these options.
#[must_use]
pub fn make_with(options: Options) -> Make {
    Arc::new(move |spec| Ok(Box::new(restore(options, spec)?) as Box<dyn Engine>))
}

/// One BFT engine, for wrapping.
///
/// # Errors
/// The text of the [`RestoreError`](super::RestoreError).
pub fn restore(options: Options, spec: Spec) -> Result<BftEngine, String> {
    BftEngine::restore(options, spec).map_err(|error| error.to_string())
}

/// The seeds in the blocks behind the genesis block.
///
/// # Errors
/// The first block without a seed that follows from the one before.
pub fn seeds(blocks: &[ProposedBlock]) -> Result<Vec<ConsenterSignature>, u64> {
    let mut last = Bytes::new();
    let seeds = blocks.iter().map(|block| {
        let metadata = Metadata::decode(&block.engine_data).unwrap_or_default();
        let seed = metadata.seed.ok_or(block.number)?;
        let input = Statement::Seed(std::mem::replace(&mut last, seed.header.clone()));
        if blocks::is_valid(&seed, &input) { Ok(seed) } else { Err(block.number) }
    });
    seeds.collect()
}

/// What a message says, as far as an account of a run needs it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Said {
    /// PrePrepare: the block's digest, and its envelopes.
    Proposes(String, Vec<Bytes>),
    /// Prepare, for the block with this digest.
    Adopts(String),
    /// Commit, for the block with this digest.
    Signs(String),
    /// ViewChange: the sender wants this view.
    Complains(u64),
    /// NewView: the sender leads this view.
    Begins(u64),
    /// The sender's last block with its signatures, for a node that lacks it.
    Shows(String),
}

/// Reads a message; `None` for heartbeats, reports and what cannot be read.
#[must_use]
pub fn said(from: NodeId, message: &Bytes) -> Option<Said> {
    Some(match Message::decode(from, message.clone(), digest).ok()? {
        Message::PrePrepare { proposal, .. } => {
            let block = LoggedBlock::decode(proposal.payload.clone()).ok()?;
            Said::Proposes(proposal.digest.clone(), block.envelopes)
        }
        Message::Prepare { digest, .. } => Said::Adopts(digest),
        Message::Commit { digest, .. } => Said::Signs(digest),
        Message::ViewChange { next_view } => Said::Complains(next_view),
        Message::NewView(reports) => Said::Begins(reports.first()?.report.next_view),
        Message::ViewData(signed) if !signed.is_signed() => {
            Said::Shows(signed.report.last.proposal.digest.clone())
        }
        _ => return None,
    })
}

/// The promise in a message of the BFT engine. A report binds its sender to the view that it names,
/// and so to that view's leader; a vote says that the proposal is durable.
#[must_use]
pub fn promises(from: NodeId, to: NodeId, message: &Bytes) -> Option<Promise> {
    match Message::decode(from, message.clone(), |_| String::new()).ok()? {
        Message::PrePrepare { slot, .. } => Some(Promise::Lead { term: slot.view }),
        Message::NewView(reports) => {
            Some(Promise::Lead { term: reports.first()?.report.next_view })
        }
        // Without a signature it has a block for a node that is behind, and promises nothing.
        Message::ViewData(signed) if signed.is_signed() => {
            Some(Promise::Vote { term: signed.report.next_view, candidate: to })
        }
        Message::Prepare { slot, .. } | Message::Commit { slot, .. } => {
            Some(Promise::Hold { term: slot.view, index: slot.sequence })
        }
        _ => None,
    }
}

/// The same with SmartBFT's view changes, where a node may sign a block of a view that it left.
#[must_use]
pub fn smart_promises(from: NodeId, to: NodeId, message: &Bytes) -> Option<Promise> {
    let is_commit = Message::decode(from, message.clone(), |_| String::new())
        .is_ok_and(|message| matches!(message, Message::Commit { .. }));
    promises(from, to, message).filter(|_| !is_commit)
}
