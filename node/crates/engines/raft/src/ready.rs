//! Actions: what follows from the decisions of the `raft` crate, in an order that keeps promises.

use prost::Message as _;
use raft::eraftpb::{Entry as RaftEntry, EntryType, Message, MessageType};
use raft::{Ready, StateRole};

use super::engine::RaftEngine;
use super::log::{Base, block_in};
use super::store::{Quarantine, Writer};
use super::voters::VoterChange;
use weft_engine::block::Delivered;
use weft_engine::engine::Action;
use weft_engine::entry::{EntryError, LoggedBlock};
use weft_engine::units::Index;

impl RaftEngine {
    /// Turns all decisions of the `raft` crate into actions.
    pub(super) fn process(&mut self) {
        loop {
            // An entry may have waited until other nodes know that it is committed.
            self.deliver();
            self.propose_change();
            if self.evicted || self.broken.is_some() || !self.raw.has_ready() {
                break;
            }
            let ready = self.raw.ready();
            if let Err(what) = self.process_ready(ready) {
                self.broken = Some(what);
            }
        }
        if !self.evicted && self.broken.is_none() {
            self.announce();
            self.compact();
        }
    }

    fn process_ready(&mut self, mut ready: Ready) -> Result<(), String> {
        let commits_change = self.commits_change(ready.hs().map_or(0, |state| state.commit));
        let (early, late) = self.sort_messages(&mut ready, commits_change);
        self.send(early);
        let mut writer = Writer::default();
        let installed = self.install_snapshot(&ready, &mut writer)?;
        self.append(&mut ready, &mut writer, commits_change);
        let committed = ready.take_committed_entries();
        let mut light = self.raw.advance_append(ready);
        self.check_release(&mut writer);
        if self.commits_change(light.commit_index().unwrap_or(0)) {
            writer.hard_state(&self.raw.raft.hard_state());
            writer.sync();
        }
        if !writer.is_empty() {
            self.actions.push(Action::Persist(writer.finish()));
        }
        self.send(late);
        self.send(light.take_messages());
        if let Some(base) = installed {
            self.raw.advance_apply_to(base.index);
            self.adopt(base);
        }
        self.pending.extend(committed);
        self.pending.extend(light.take_committed_entries());
        self.deliver();
        Ok(())
    }

    /// Splits messages into those that a leader may send before it has synced its own log, and
    /// those that contain a promise. All messages count as promises while the term, the vote or the
    /// commit of a consenter change is not synced.
    fn sort_messages(
        &mut self,
        ready: &mut Ready,
        commits_change: bool,
    ) -> (Vec<Message>, Vec<Message>) {
        let promises = ready.hs().map_or(self.promised, |state| (state.term, state.vote));
        let mut late = ready.take_persisted_messages();
        let free = ready.take_messages();
        if promises != self.promised || commits_change {
            self.promised = promises;
            late.extend(free);
            return (Vec::new(), late);
        }
        let (early, rest) = free.into_iter().partition(|message| {
            message.msg_type == MessageType::MsgAppend as i32
                || message.msg_type == MessageType::MsgHeartbeat as i32
        });
        late.extend::<Vec<Message>>(rest);
        (early, late)
    }

    fn send(&mut self, messages: Vec<Message>) {
        for mut message in messages.into_iter().filter(|message| message.to != self.node) {
            let to = message.to;
            if let Some(metadata) = message.snapshot.as_mut().and_then(|s| s.metadata.as_mut()) {
                // A node that was added behind the snapshot has to find itself among the voters. If
                // its change is not in the log yet, the snapshot is sent again later.
                if !self.voters.contains(to) {
                    continue;
                }
                metadata.conf_state = Some(self.voters.to_conf_state());
            }
            self.transit.on_send(&mut message, self.now);
            self.actions.push(Action::Send { to, message: message.encode_to_vec().into() });
        }
    }

    fn install_snapshot(
        &mut self,
        ready: &Ready,
        writer: &mut Writer,
    ) -> Result<Option<Base>, String> {
        if ready.snapshot().is_empty() {
            return Ok(None);
        }
        let base = Base::of(ready.snapshot().clone()).map_err(|e| e.to_string())?;
        writer.delete(self.raw.mut_store().install(base.clone()));
        writer.base(&base);
        writer.sync();
        Ok(Some(base))
    }

    /// Whether advancing to `commit` commits a change of the voters. Other nodes may rely on
    /// this node's knowledge of that commit: see [`RaftEngine::may_leave`].
    fn commits_change(&mut self, commit: Index) -> bool {
        let from = self.commit_seen;
        self.commit_seen = from.max(commit);
        let log = &self.raw.raft.raft_log;
        let unstable = log.unstable_entries();
        let first_unstable = unstable.first().map_or(Index::MAX, |entry| entry.index);
        (log.first_index().max(from + 1)..=commit).any(|index| {
            let entry = match index.checked_sub(first_unstable) {
                Some(at) => unstable.get(at as usize),
                None => log.store.entry(index),
            };
            entry.is_some_and(|e| e.entry_type == EntryType::EntryConfChange as i32)
        })
    }

    fn append(&mut self, ready: &mut Ready, writer: &mut Writer, commits_change: bool) {
        let entries = ready.take_entries();
        writer.entries(&entries);
        writer.delete(self.raw.mut_store().append(entries));
        let sync = ready.must_sync() || commits_change;
        if let Some(state) = ready.hs().filter(|_| sync) {
            writer.hard_state(state);
        }
        if sync {
            writer.sync();
        }
        if let (Quarantine::Barrier(_), Some(_)) = (self.quarantine, ready.hs()) {
            self.write_meta(writer);
        }
    }

    fn write_meta(&self, writer: &mut Writer) {
        writer.meta(self.node, self.quarantine, self.joined_at);
        writer.sync();
    }

    /// Ends the quarantine once an entry of a term beyond the barrier is committed here: then this
    /// log contains every entry that was ever committed.
    fn check_release(&mut self, writer: &mut Writer) {
        let Quarantine::Barrier(barrier) = self.quarantine else { return };
        let log = &self.raw.raft.raft_log;
        let term = self.raw.raft.store().term_at(log.committed.min(log.persisted));
        if term.is_some_and(|term| term > barrier) {
            self.quarantine = Quarantine::None;
            self.write_meta(writer);
        }
    }

    /// Continues from an installed base. Requests the blocks before it unless the ledger has them.
    fn adopt(&mut self, base: Base) {
        self.pending.clear();
        (self.voters, self.configured) = (base.voters.clone(), base.index);
        self.catch_up = None;
        if self.delivered.height < base.height {
            let leader = self.leader();
            self.catch_up = Some(base);
            self.ask_for_blocks(leader);
        } else {
            self.delivered.index = self.delivered.index.max(base.index);
        }
    }

    /// Delivers committed entries, unless earlier blocks are missing.
    pub(super) fn deliver(&mut self) {
        while self.catch_up.is_none() && !self.evicted {
            if !self.pending.front().is_none_or(|entry| self.may_leave(entry)) {
                return;
            }
            let Some(entry) = self.pending.pop_front() else { return };
            if let Err(what) = self.deliver_one(entry) {
                self.broken = Some(what);
                return;
            }
        }
    }

    fn deliver_one(&mut self, mut entry: RaftEntry) -> Result<(), String> {
        let index = entry.index;
        let malformed = |e: EntryError| format!("entry {index} is malformed: {e}");
        let change = VoterChange::of(&entry).map_err(malformed)?;
        let block = std::mem::take(block_in(&mut entry));
        if !block.is_empty() && index > self.delivered.index {
            let block = LoggedBlock::decode(block.into()).map_err(malformed)?;
            self.deliver_block(index, block)?;
        }
        if let Some(change) = change {
            self.change_voters(index, change)?;
        }
        if self.evicted {
            return Ok(());
        }
        self.in_flight.delivered(index);
        self.raw.advance_apply_to(index);
        self.delivered.index = self.delivered.index.max(index);
        Ok(())
    }

    fn deliver_block(&mut self, index: Index, block: LoggedBlock) -> Result<(), String> {
        let (number, height) = (block.number, self.delivered.height);
        if number < height {
            // The ledger has it from another node.
            return Ok(());
        }
        if number > height {
            return Err(format!("entry {index} is block {number}, the ledger has {height} blocks"));
        }
        let entry = block.into_entry(self.read_kind, &self.delivered.consenters);
        let entry = entry.map_err(|e| format!("entry {index} is malformed: {e}"))?;
        let block = self.delivered.next_block(index, entry);
        self.delivered = block.applied();
        self.actions.push(Action::Deliver(Delivered { block, signatures: Vec::new() }));
        Ok(())
    }

    fn announce(&mut self) {
        let (leader, term) = (self.leader(), self.raw.raft.term);
        let (known, known_term) = self.announced;
        if leader != known || (leader.is_some() && term != known_term) {
            self.announced = (leader, term);
            self.actions.push(Action::LeaderChanged { leader, term });
        }
        if self.raw.raft.state != StateRole::Leader {
            self.leading = None;
            self.in_flight.clear();
        } else if self.leading != Some(term) {
            self.announce_leading(term);
        }
    }

    /// The first entry of a term is the new leader's own. Once it is applied, so are all entries
    /// from before the term. The voters are those of the newest block by then.
    fn announce_leading(&mut self, term: u64) {
        if self.leading.is_some() {
            self.leading = None;
            self.in_flight.clear();
        }
        let ready = self.raw.raft.apply_to_current_term() && self.is_settled();
        if self.catch_up.is_none() && ready {
            self.leading = Some(term);
            self.actions.push(Action::Leading { term });
        }
    }

    /// Drops old entries, but not while blocks are missing.
    fn compact(&mut self) {
        if self.catch_up.is_some() {
            return;
        }
        let applied = self.raw.raft.raft_log.applied;
        let limit = match self.raw.raft.store().missing_start() {
            Some(end) if applied > end => 0,
            Some(_) => return,
            None => self.options.snapshot_interval_bytes.min(self.log_bytes),
        };
        if let Some(dropped) = self.raw.mut_store().compact(limit, applied) {
            let mut writer = Writer::default();
            writer.base(self.raw.raft.store().base());
            writer.delete(dropped);
            self.actions.push(Action::Persist(writer.finish()));
        }
    }
}
