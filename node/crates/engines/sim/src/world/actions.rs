//! The actions of an engine, as the orderer executes them.

use super::World;
use crate::blocks;
use crate::invariants::{Violation, order, signed_blocks};
use weft_engine::block::Delivered;
use weft_engine::engine::{Action, Event};
use weft_engine::units::NodeId;

impl World {
    /// Whether the block has to be durable before the next action.
    pub(super) fn deliver(&mut self, id: NodeId, delivered: Delivered) -> bool {
        let block = &delivered.block;
        self.mix(&[id, block.index, block.number]);
        let honest = self.nodes.get(&id).filter(|_| !self.is_liar(id));
        if let Some(last) = honest.and_then(|node| node.disk.applied()) {
            let signed = signed_blocks::check(id, &delivered, &last.consenters);
            signed.unwrap_or_else(|violation| self.fail(violation));
        }
        let is_signed = !delivered.signatures.is_empty();
        *(if is_signed { &mut self.signed } else { &mut self.unsigned }) += 1;
        let Some(node) = self.nodes.get_mut(&id) else { return false };
        let has_log = node.engine.as_ref().is_some_and(|engine| engine.properties().durable_log);
        if has_log && !self.options.sync_blocks {
            self.add_block(id, delivered);
            return false;
        }
        node.writing = Some(delivered);
        true
    }

    /// Whether all blocks so far were delivered with the signatures of a quorum; `None` if some
    /// were and others were not.
    #[must_use]
    pub fn signs_blocks(&self) -> Option<bool> {
        match (self.signed, self.unsigned) {
            (_, 0) => Some(true),
            (0, _) => Some(false),
            _ => None,
        }
    }

    pub(super) fn add_block(&mut self, id: NodeId, delivered: Delivered) {
        let is_liar = self.is_liar(id);
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let known = self.record.height();
        let block = delivered.block.clone();
        let last = node.disk.ledger().last().map(|last| last.block.clone());
        node.disk.write_block(delivered);
        if is_liar {
            return;
        }
        if self.allows_forks() {
            let ordered = order::check(id, &block, last.as_ref());
            return ordered.unwrap_or_else(|violation| self.fail(violation));
        }
        // Without a known leader, the term in which a block was decided is unknown.
        let moment = (self.calendar.now(), self.witness.last_term_led().unwrap_or(u64::MAX));
        if let Err(violation) = self.record.deliver(id, &block, last.as_ref(), moment) {
            return self.fail(violation);
        }
        if self.record.height() > known {
            self.start_newcomer(&block);
        }
    }

    pub(super) fn act(&mut self, id: NodeId, action: Action) {
        match action {
            Action::Send { to, message } => self.send(id, to, message),
            Action::Leading { term } if !self.is_liar(id) => {
                let leads = self.check_leader(id, term);
                leads.unwrap_or_else(|violation| self.fail(violation));
            }
            Action::CatchUp { from, height, .. } => {
                self.counts.catch_ups += 1;
                self.begin_fetch(id, from, height);
            }
            Action::Partition(request) => self.ask_brokers(id, request),
            Action::Returned(entry) => self.take_back(id, entry),
            Action::Mine(puzzle) => self.mine(id, puzzle),
            Action::LookAhead => self.look_ahead(id),
            Action::LeaderChanged { .. } => self.counts.leader_changes += 1,
            Action::Evicted => {
                self.counts.evictions += 1;
                self.stop(id);
                if let Some(node) = self.nodes.get_mut(&id) {
                    node.removed = true;
                }
            }
            Action::Persist(_) | Action::Deliver(_) | Action::Leading { .. } => {}
            question => self.answer(id, question),
        }
    }

    fn check_leader(&mut self, id: NodeId, term: u64) -> Result<(), Violation> {
        let ledger = self.nodes.get(&id).and_then(|node| node.disk.ledger().last());
        let last = ledger.map_or(0, |last| last.block.index);
        let alone = self.witness.leads(id, term).map(|_| ());
        if self.options.elected {
            alone?;
        }
        self.record.leads(id, term, last)
    }

    /// Answers a question of an engine that signs its blocks. The node processes the answer before
    /// it is idle.
    fn answer(&mut self, id: NodeId, question: Action) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let Some(last) = node.disk.ledger().last() else { return };
        let event = match question {
            Action::Assemble { ticket, block } => {
                Event::Assembled { ticket, proposal: blocks::assemble(&block).into() }
            }
            Action::Examine { ticket, proposal, .. } => {
                let block = blocks::examine(&proposal, &last.block.applied()).map(Box::new);
                Event::Examined { ticket, block }
            }
            Action::Sign { ticket, statement } => {
                Event::Signed { ticket, signature: blocks::sign(id, &statement) }
            }
            Action::Verify { ticket, checks } => {
                let valid = checks.iter().map(|(statement, by)| blocks::is_valid(by, statement));
                Event::Verified { ticket, valid: valid.collect() }
            }
            Action::Recall { ticket } => Event::Recalled { ticket, decision: blocks::recall(last) },
            _ => return,
        };
        node.inbox.push_back(event);
    }
}
