//! Whether this orderer's ledger is an old copy, as after the restore of a volume's snapshot. Its next
//! block would fork the channel.
//!
//! An orderer that starts asks the members' peers for the block after its own. It orders nothing until
//! they have answered, a quorum is known to run, or [`HOLD`] has passed. A block that continues its chain
//! and has the orderers' signatures stops it until it has that block, which its log or the other
//! orderers usually give at once. A height that a peer merely reports stops nothing.
//!
//! Its log may have a proposal that the channel dropped after the copy was made. So it hears no other
//! consenter before its owner's peers have answered, and suspends itself rather than write another block
//! than a peer has shown.
//!
//! While a quorum runs, another owner's peer gets to show one block: in a busy channel it could otherwise
//! always be a moment early, and keep this orderer in doubt. With BFT it then gets to show none, because a
//! Byzantine leader can have a block that it withholds from all others.
//!
//! A peer that the config does not name can [offer](super::offer) a block.

use tracing::warn;
use weft_config::PeerAddress;
use weft_config::block::verify_signatures;
use weft_engine::Millis;
use weft_msp::ValidAt;
use weft_protos::common::Block;

use super::inquiry::{HOLD, Inquiry};
use super::io::{Effect, PeerAnswer, PeerAnswers};
use super::state::Core;
use super::status::Doubt;

/// The pause between two questions during that wait, and after it.
const PAUSE: (u64, u64) = (250, 5_000);
/// The bounds of the time in which the log or the other orderers may still give a block.
const GRACE: (u64, u64) = (3_000, 15_000);
/// The time after which a follower that still lacks that block gives up its log.
const STUCK: u64 = 60_000;

impl Core {
    /// Why this orderer orders nothing, if its ledger is in doubt.
    pub(super) fn doubt(&self) -> Option<Doubt> {
        match &self.inquiry.later {
            _ if self.is_suspended => Some(Doubt::Suspended),
            Some((header, since)) if since.plus(self.grace()) <= self.now.at => {
                Some(Doubt::Outdated { block: header.number })
            }
            Some(_) => Some(Doubt::Asking),
            None => self.inquiry.hold.map(|_| Doubt::Asking),
        }
    }

    /// Whether it drops the other consenters' messages, with which it could decide a block.
    pub(super) fn is_deaf(&self) -> bool {
        self.inquiry.hold.is_some() && !self.inquiry.is_heard
    }

    /// Suspends this orderer if a peer has shown another block in the place of this one.
    pub(super) fn refuses(&mut self, block: &Block) -> bool {
        let mut shown = self.inquiry.later.iter().chain(&self.offered).map(|(header, _)| header);
        let differs = (block.header.as_ref())
            .is_some_and(|own| shown.any(|shown| shown.number == own.number && shown != own));
        if differs {
            warn!(channel = %self.channel, "a peer has another block than this orderer would write");
            self.suspend();
        }
        differs
    }

    pub(super) fn is_byzantine(&self) -> bool {
        self.published.orderer().is_some_and(|it| it.consensus.bft().is_some())
    }

    /// From when on its log counts as useless: it follows a leader, and never gets the block that a peer
    /// has shown. The log may be of an earlier id, or have decisions that old copies took among themselves.
    pub(super) fn stuck_at(&self) -> Option<Millis> {
        let (_, since) = self.inquiry.later.as_ref()?;
        let follows = self.leader.is_some_and(|leader| Some(leader) != self.node());
        (follows && self.pulling.is_none()).then(|| since.plus(STUCK))
    }

    pub(super) fn grace(&self) -> u64 {
        self.election_timeout().saturating_mul(3).clamp(GRACE.0, GRACE.1)
    }

    /// Asks the peers if that is due.
    pub(super) fn inquire(&mut self) {
        let now = self.now.at;
        let inquiry = &mut self.inquiry;
        if inquiry.later.take_if(|(header, _)| header.number < self.tip.height).is_some() {
            // The peer may have further blocks.
            inquiry.hold = Some(now.plus(HOLD));
        }
        if inquiry.hold.is_some() {
            inquiry.held_to = self.tip.height;
        }
        inquiry.hold.take_if(|until| *until <= now || inquiry.open.is_empty());
        if self.next_question().is_some_and(|at| at <= now) {
            self.inquiry.next = None;
            let peers = self.inquiry.open.iter().cloned().collect();
            self.effects.push(Effect::AskPeers { peers, number: self.tip.height });
        }
    }

    fn next_question(&self) -> Option<Millis> {
        let Inquiry { open, later, next, .. } = &self.inquiry;
        next.filter(|_| !open.is_empty() && later.is_none() && !self.is_suspended)
    }

    pub(super) fn inquiry_wakeup(&self) -> Option<Millis> {
        let outdated = self.inquiry.later.as_ref().map(|(_, since)| since.plus(self.grace()));
        let coming = [outdated, self.offer_due()].map(|at| at.filter(|at| *at > self.now.at));
        [self.next_question(), self.inquiry.hold].into_iter().chain(coming).flatten().min()
    }

    pub(super) fn peers_answered(&mut self, found: PeerAnswers) {
        let PeerAnswers { number, answers, quorum_height } = found;
        let has_grown = number < self.tip.height;
        let is_byzantine = self.is_byzantine();
        // A quorum with more blocks may be one that has gone on without this orderer.
        self.inquiry.hold.take_if(|_| quorum_height.is_some_and(|at| at <= self.tip.height));
        let is_awaited = |(peer, answer): &(PeerAddress, PeerAnswer)| {
            peer.is_own && matches!(answer, PeerAnswer::Silent)
        };
        self.inquiry.is_heard |= quorum_height.is_some() || !answers.iter().any(is_awaited);
        for (peer, answer) in answers {
            let is_limited = quorum_height.is_some() && !peer.is_own;
            let stays_open = match answer {
                _ if is_limited && is_byzantine => false,
                PeerAnswer::Block(_) if has_grown => !is_limited,
                PeerAnswer::Block(block) if self.continues_chain(&block) => {
                    warn!(channel = %self.channel, %peer, block = number, "a peer has a later block");
                    self.inquiry.later = block.header.map(|header| (header, self.now.at));
                    !is_limited
                }
                PeerAnswer::Block(_) | PeerAnswer::Nothing => false,
                // Once the channel has gone on, its answer could prevent nothing.
                PeerAnswer::Silent => {
                    self.inquiry.hold.is_some() || self.tip.height <= self.inquiry.held_to
                }
            };
            if !stays_open {
                self.inquiry.open.remove(&peer);
            }
        }
        let is_waiting = self.inquiry.hold.is_some() || self.inquiry.later.is_some();
        self.inquiry.next = Some(self.now.at.plus(if is_waiting { PAUSE.0 } else { PAUSE.1 }));
    }

    fn continues_chain(&self, block: &Block) -> bool {
        let follows = block.header.as_ref().is_some_and(|header| {
            header.number == self.tip.height && header.previous_hash == self.tip.last_hash
        });
        let is_signed = |bundle| verify_signatures(bundle, block, ValidAt::Issuance).is_ok();
        follows && self.bundle.as_deref().is_some_and(is_signed)
    }
}
