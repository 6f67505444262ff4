//! Envelopes that were accepted with SUCCESS and are not in a block: waiting for a leader,
//! forwarded to it, or in flight in the engine. Each ends up in a block, or is counted with the
//! reason. An envelope that a leader did not confirm is forwarded again, to the next leader as soon
//! as there is one. Two copies are harmless: a transaction id is valid once, and a configuration
//! follows one sequence.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use weft_engine::{Index, Millis};

use super::io::{Answer, Submit, Ticket};
use crate::outcome::Loss;

/// Longest wait for a leader, milliseconds: several elections.
pub(super) const KEEP: u64 = 30_000;
/// Time before a retry with a leader that did not accept an envelope, milliseconds.
const AGAIN: u64 = 100;
/// Limits on unconfirmed forwarded envelopes, and on their bytes.
const SENT: usize = 512;
const SENT_BYTES: usize = 16 << 20;

/// An envelope with its expiry.
struct Kept {
    submit: Submit,
    until: Millis,
    /// Whether a leader may have it.
    handed: bool,
}

impl Kept {
    fn lost(self) -> (Submit, Loss) {
        (self.submit, if self.handed { Loss::Unanswered } else { Loss::NoLeader })
    }
}

/// A proposal in the engine.
struct Proposed {
    index: Index,
    envelopes: Vec<Bytes>,
    /// Their hash, if the engine's log needed it.
    data_hash: Option<Bytes>,
    config: bool,
    sequence: u64,
}

/// The accepted envelopes that are in no block; see the module.
pub(super) struct Custody {
    waiting: VecDeque<Kept>,
    sent: BTreeMap<Ticket, Kept>,
    sent_bytes: usize,
    proposed: VecDeque<Proposed>,
    /// The envelopes in a leaderless engine, and whether each is a configuration.
    entrusted: BTreeMap<Bytes, bool>,
    again: Millis,
    /// The time of the last leader's loss, while there is none.
    leaderless: Option<Millis>,
}

impl Custody {
    pub fn new(now: Millis) -> Self {
        Self {
            waiting: VecDeque::new(),
            sent: BTreeMap::new(),
            sent_bytes: 0,
            proposed: VecDeque::new(),
            entrusted: BTreeMap::new(),
            again: now,
            leaderless: Some(now),
        }
    }

    /// Whether no envelope waits or is forwarded. Proposals in the engine do not count.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.sent.is_empty()
    }

    pub fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub fn has_proposed(&self) -> bool {
        !self.proposed.is_empty()
    }

    /// Records a change of the leader, and whether there is one. Envelopes that the last leader did
    /// not confirm wait again.
    pub fn led(&mut self, now: Millis, led: bool) {
        self.again = now;
        self.leaderless = if led { None } else { self.leaderless.or(Some(now)) };
        for (_, kept) in std::mem::take(&mut self.sent).into_iter().rev() {
            self.waiting.push_front(Kept { handed: true, ..kept });
        }
        self.sent_bytes = 0;
    }

    /// Whether there has been no leader for so long that envelopes are dropped.
    pub fn gave_up(&self, now: Millis) -> bool {
        self.leaderless.is_some_and(|since| now.since(since) >= KEEP)
    }

    pub fn keep(&mut self, submit: Submit, now: Millis) {
        self.waiting.push_back(Kept { submit, until: now.plus(KEEP), handed: false });
    }

    pub fn next(&mut self) -> Option<Submit> {
        self.waiting.pop_front().map(|kept| kept.submit)
    }

    /// Removes expired envelopes, each with the reason to count.
    pub fn expired(&mut self, now: Millis) -> Vec<(Submit, Loss)> {
        let waiting = std::mem::take(&mut self.waiting).into_iter();
        let (late, kept) = waiting.partition::<Vec<_>, _>(|kept| kept.until <= now);
        self.waiting = kept.into();
        late.into_iter().map(Kept::lost).collect()
    }

    /// Removes the next waiting envelope, with the reason to count.
    pub fn next_lost(&mut self) -> Option<(Submit, Loss)> {
        self.waiting.pop_front().map(Kept::lost)
    }

    /// Whether another envelope may be forwarded.
    pub fn may_send(&self, now: Millis) -> bool {
        self.again <= now && self.sent.len() < SENT && self.sent_bytes < SENT_BYTES
    }

    /// The next envelope to forward; kept under `ticket` until its answer.
    pub fn send(&mut self, ticket: Ticket, now: Millis) -> Option<(Bytes, u64)> {
        if !self.may_send(now) {
            return None;
        }
        let kept = self.waiting.pop_front()?;
        let next = (kept.submit.envelope.clone(), kept.submit.sequence);
        self.sent_bytes += next.0.len();
        self.sent.insert(ticket, kept);
        Some(next)
    }

    /// Handles the leader's answer; returns the reason if the envelope is dropped.
    pub fn answered(&mut self, ticket: Ticket, answer: Answer, now: Millis) -> Option<Loss> {
        let kept = self.sent.remove(&ticket)?;
        self.sent_bytes -= kept.submit.envelope.len();
        debug_assert!(!self.sent.is_empty() || self.sent_bytes == 0);
        match answer {
            Answer::Taken => None,
            Answer::Refused => Some(Loss::Refused),
            Answer::NotNow | Answer::Unknown => {
                self.again = now.plus(AGAIN);
                let handed = kept.handed || answer == Answer::Unknown;
                self.waiting.push_front(Kept { handed, ..kept });
                None
            }
        }
    }

    /// Records a proposal that the engine accepted at `index`.
    pub fn proposed(
        &mut self,
        index: Index,
        envelopes: Vec<Bytes>,
        data_hash: Option<Bytes>,
        config: bool,
        sequence: u64,
    ) {
        // Proposals of an earlier term may have later places, which another leader took from this log.
        let place = self.proposed.partition_point(|earlier| earlier.index <= index);
        self.proposed.insert(place, Proposed { index, envelopes, data_hash, config, sequence });
    }

    /// The hash of these envelopes, if they are the oldest proposal. Comparing them is much cheaper
    /// than hashing them again.
    pub fn data_hash(&self, envelopes: &[Bytes]) -> Option<Bytes> {
        self.proposed.front().filter(|first| first.envelopes == envelopes)?.data_hash.clone()
    }

    /// Records that the block with these envelopes is at `index`. Other proposals of this node up
    /// to that index can never become a block: their envelopes wait for a leader again.
    pub fn ordered(&mut self, index: Index, envelopes: &[Bytes], now: Millis) {
        while let Some(first) = self.proposed.pop_front() {
            if first.index > index {
                self.proposed.push_front(first);
                return;
            }
            if first.index < index || first.envelopes != envelopes {
                self.superseded(first, now);
            }
        }
    }

    /// Records that all blocks up to `index` are known.
    pub fn applied(&mut self, index: Index, now: Millis) {
        while self.proposed.front().is_some_and(|first| first.index <= index) {
            if let Some(first) = self.proposed.pop_front() {
                self.superseded(first, now);
            }
        }
    }

    fn superseded(&mut self, lost: Proposed, now: Millis) {
        for envelope in lost.envelopes {
            let (config, sequence) = (lost.config, lost.sequence);
            let submit = Submit { envelope, config, sequence, reply: None };
            self.keep(submit, now);
        }
    }

    /// Records a proposal that a leaderless engine accepted.
    pub fn entrust(&mut self, envelopes: Vec<Bytes>, config: bool) {
        self.entrusted.extend(envelopes.into_iter().map(|envelope| (envelope, config)));
    }

    /// The envelopes in a leaderless engine.
    pub fn entrusted(&self) -> impl Iterator<Item = &Bytes> {
        self.entrusted.keys()
    }

    /// Records a block, of this node's engine or a fetched one.
    pub fn written(&mut self, envelopes: &[Bytes]) {
        for envelope in envelopes {
            self.entrusted.remove(envelope);
        }
    }

    /// Takes envelopes back from a leaderless engine, unless a block has them. The first sequence has
    /// them validated again.
    pub fn recall(&mut self, envelopes: Vec<Bytes>, now: Millis) {
        for envelope in envelopes {
            if let Some((envelope, config)) = self.entrusted.remove_entry(&envelope) {
                self.keep(Submit { envelope, config, sequence: 0, reply: None }, now);
            }
        }
    }

    /// Takes all back, because the engine ends.
    pub fn recall_all(&mut self, now: Millis) {
        self.recall(self.entrusted.keys().cloned().collect(), now);
    }

    /// Drops all waiting, forwarded and entrusted envelopes; returns their number.
    pub fn abandon(&mut self) -> usize {
        let gone = self.waiting.len() + self.sent.len() + self.entrusted.len();
        self.entrusted.clear();
        self.waiting.clear();
        self.sent.clear();
        self.sent_bytes = 0;
        gone
    }

    /// The envelopes in the engine.
    #[cfg(feature = "sim")]
    pub fn in_doubt(&self) -> impl Iterator<Item = &Bytes> {
        self.proposed.iter().flat_map(|proposed| &proposed.envelopes)
    }

    /// The next expiry or retry; `led`: whether there is a leader.
    pub fn wakeup(&self, now: Millis, led: bool) -> Option<Millis> {
        let late = self.waiting.iter().map(|kept| kept.until).min();
        let again = (led && self.has_waiting() && self.again > now).then_some(self.again);
        let leaderless = self.leaderless.map(|since| since.plus(KEEP)).filter(|at| *at > now);
        [late, again, leaderless].into_iter().flatten().min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Millis = Millis(1000);

    fn submit(envelope: &'static str) -> Submit {
        let envelope = Bytes::from_static(envelope.as_bytes());
        Submit { envelope, config: false, sequence: 3, reply: None }
    }

    fn waiting(custody: &mut Custody) -> Vec<Bytes> {
        std::iter::from_fn(|| custody.next()).map(|submit| submit.envelope).collect()
    }

    #[test]
    fn a_hash_is_reused_only_for_the_envelopes_that_were_hashed() {
        let mut custody = Custody::new(NOW);
        custody.proposed(4, vec!["a".into()], Some("hash of a".into()), false, 1);
        custody.proposed(5, vec!["b".into()], None, false, 1);
        assert_eq!(custody.data_hash(&["a".into()]), Some("hash of a".into()));
        assert_eq!(custody.data_hash(&["of another leader".into()]), None);
        assert_eq!(custody.data_hash(&["a".into(), "b".into()]), None);
        custody.ordered(4, &["a".into()], NOW);
        assert_eq!(custody.data_hash(&["b".into()]), None);
    }

    #[test]
    fn a_leader_that_returns_with_a_shorter_log_orders_nothing_twice() {
        let mut custody = Custody::new(NOW);
        custody.proposed(5, vec!["cut off".into()], None, false, 1);
        custody.proposed(6, vec!["cut off too".into()], None, false, 1);
        custody.proposed(5, vec!["new".into()], None, false, 1);
        custody.ordered(5, &["new".into()], NOW);
        custody.applied(6, NOW);
        assert_eq!(waiting(&mut custody), ["cut off", "cut off too"]);
    }

    #[test]
    fn what_the_leader_does_not_take_waits_for_the_next() {
        let mut custody = Custody::new(NOW);
        custody.led(NOW, true);
        custody.keep(submit("a"), NOW);
        assert_eq!(custody.send(1, NOW), Some(("a".into(), 3)));
        assert_eq!(custody.send(2, NOW), None);
        assert_eq!(custody.answered(1, Answer::NotNow, NOW), None);
        assert!(!custody.may_send(NOW));
        assert_eq!(custody.wakeup(NOW, true), Some(NOW.plus(AGAIN)));
        assert_eq!(custody.send(2, NOW.plus(AGAIN)), Some(("a".into(), 3)));
        assert_eq!(custody.answered(2, Answer::Taken, NOW), None);
        assert!(custody.is_empty());
    }

    #[test]
    fn what_got_no_answer_is_sent_again_until_it_is_counted() {
        let mut custody = Custody::new(NOW);
        custody.keep(submit("a"), NOW);
        custody.send(1, NOW);
        assert_eq!(custody.answered(1, Answer::Unknown, NOW), None);
        assert_eq!(custody.send(2, NOW.plus(AGAIN)), Some(("a".into(), 3)));
        assert_eq!(custody.answered(2, Answer::NotNow, NOW), None);
        assert_eq!(custody.answered(1, Answer::Taken, NOW), None);
        let late: Vec<Loss> =
            custody.expired(NOW.plus(KEEP)).into_iter().map(|(_, loss)| loss).collect();
        assert_eq!(late, [Loss::Unanswered]);
        assert!(custody.is_empty());
    }

    #[test]
    fn what_a_leader_did_not_answer_goes_to_the_next_at_once() {
        let mut custody = Custody::new(NOW);
        custody.led(NOW, true);
        for (ticket, envelope) in [(1, "a"), (2, "b"), (3, "c")] {
            custody.keep(submit(envelope), NOW);
            custody.send(ticket, NOW);
        }
        custody.keep(submit("d"), NOW);
        assert_eq!(custody.answered(2, Answer::Taken, NOW), None);
        custody.led(NOW, false);
        custody.led(NOW, true);
        // An answer that comes late is about a copy.
        assert_eq!(custody.answered(1, Answer::Taken, NOW), None);
        let again: Vec<_> =
            (4..).map_while(|ticket| custody.send(ticket, NOW)).map(|(sent, _)| sent).collect();
        assert_eq!(again, ["a", "c", "d"]);
    }

    #[test]
    fn nothing_waits_for_ever() {
        let mut custody = Custody::new(NOW);
        custody.keep(submit("a"), NOW);
        custody.keep(submit("b"), NOW.plus(1));
        assert_eq!(custody.wakeup(NOW, false), Some(NOW.plus(KEEP)));
        assert_eq!(custody.expired(NOW.plus(KEEP)).len(), 1);
        assert_eq!(waiting(&mut custody), ["b"]);
        assert!(custody.gave_up(NOW.plus(KEEP)));
    }

    #[test]
    fn proposals_that_others_superseded_are_kept_and_ordered_ones_are_not() {
        let mut custody = Custody::new(NOW);
        custody.proposed(4, vec!["a".into()], None, false, 1);
        custody.proposed(5, vec!["b".into()], None, false, 1);
        custody.proposed(6, vec!["c".into()], None, false, 1);
        custody.proposed(9, vec!["d".into()], None, false, 1);
        custody.ordered(4, &["a".into()], NOW);
        assert!(custody.is_empty());
        custody.ordered(6, &["x".into()], NOW);
        assert_eq!(waiting(&mut custody), ["b", "c"]);
        custody.applied(8, NOW);
        assert!(custody.is_empty());
        custody.applied(9, NOW);
        assert_eq!(waiting(&mut custody), ["d"]);
    }
}
