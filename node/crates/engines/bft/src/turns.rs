//! Whose turn it is to lead: the seeds of [drawn](mod@super::draw) leaders, and leaders that do not
//! run.

use std::sync::Arc;

use bytes::Bytes;

use super::draw::draw;
use super::engine::{BftEngine, Question};
use super::options::Leaders;
use super::round::Stage;
use weft_engine::block::ConsenterSignature;
use weft_engine::engine::{Action, Statement};
use weft_engine::units::NodeId;

impl BftEngine {
    /// The leader of a view while the present block is next.
    pub(super) fn leader_of(&self, view: u64) -> Option<NodeId> {
        let height = self.applied.height;
        match self.options.leaders {
            Leaders::Stable => self.voters.leader(view),
            Leaders::Rotating(blocks) => self.voters.leader(view.wrapping_add(height / blocks)),
            Leaders::Drawn(hash) => draw(hash, &self.seed(), height, view, self.voters.votes()),
        }
    }

    /// The seed in the last block.
    fn seed(&self) -> Bytes {
        self.metadata_of_last().seed.map(|seed| seed.header).unwrap_or_default()
    }

    /// Whether this leader can propose a block with a seed, if blocks have one.
    pub(super) fn has_seed(&self) -> bool {
        !self.options.leaders.are_drawn() || self.next_seed.is_some()
    }

    /// Asks for the seed of this leader's next block.
    pub(super) fn prepare_seed(&mut self) {
        let slot = self.slot();
        let is_asked =
            |(at, question): &(_, Question)| *at == slot && matches!(question, Question::Seed);
        let waits = self.leads() && self.bound().is_none() && self.catch_up.is_none();
        if !waits || self.has_seed() || self.asked.values().any(is_asked) {
            return;
        }
        let statement = Statement::Seed(self.seed());
        self.ask(Question::Seed, |ticket| Action::Sign { ticket, statement });
    }

    /// Has the seed in the leader's proposal verified.
    pub(super) fn verify_seed(&mut self, seed: ConsenterSignature) {
        let checks = vec![(Statement::Seed(self.seed()), seed)];
        self.ask(Question::Seeded, |ticket| Action::Verify { ticket, checks });
    }

    pub(super) fn verified_seed(&mut self, is_valid: bool) {
        let Stage::Examining(proposal) = &self.round.stage else { return };
        match is_valid {
            true => self.examine_block(Arc::clone(proposal)),
            // It stays the only proposal of this slot.
            false => self.complain("its seed is not valid"),
        }
    }

    /// The time until the leader of the present view counts as silent, in milliseconds. Where
    /// leaders take turns, it may have been silent before its own.
    pub(super) fn patience_with_leader(&mut self) -> u64 {
        let (timeout, now) = (self.options.heartbeat_timeout_ms, self.clock.now());
        let leader = self.leader_of(self.promises.view).filter(|leader| *leader != self.node);
        match leader.filter(|_| self.options.leaders.take_turns()) {
            None => timeout,
            Some(leader) => {
                let heard = *self.heard.entry(leader).or_insert(now);
                timeout.saturating_sub(now.since(heard))
            }
        }
    }

    /// Complains about a leader that does not seem to run.
    pub(super) fn replace_silent(&mut self) {
        if self.catch_up.is_none() && self.patience_with_leader() == 0 {
            self.complain("it is silent");
        }
    }
}
