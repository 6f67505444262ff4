//! Which peer of an organization takes a channel's blocks from the orderers, and which peer each of
//! the others follows (Fabric: gossip/election).
//!
//! A leader declares itself every few seconds; of two leaders, the one with the smaller id stays.
//! Safety does not depend on the outcome, as every block is verified. Nor does progress: a peer with
//! nobody to follow goes to the orderers itself.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::message::PkiId;

/// How long a declaration counts. Fabric's leaders repeat theirs every 5 s.
pub const DECLARATION_LASTS: Duration = Duration::from_secs(7);

/// Time for a peer that has just started to hear of a leader. One of Fabric needs up to 5 s to learn
/// of the peer, and as long until its next declaration.
const START_GRACE: Duration = Duration::from_secs(12);

/// A candidate waits this long for each one with a smaller id, up to [`MAX_RANK`] of them.
const TURN: Duration = Duration::from_millis(500);
const MAX_RANK: usize = 6;

/// A peer is behind once it has lacked a block of another one for this long.
const BEHIND: Duration = Duration::from_secs(2);

/// How long a peer is not followed after it could not deliver, and after it has withheld blocks.
const AVOID_FAILED: Duration = Duration::from_secs(30);
const AVOID_WITHHOLDING: Duration = Duration::from_secs(600);

/// Whether a peer may lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Candidacy {
    /// If no other one does.
    Elected,
    /// It always leads.
    Always,
    /// It never does.
    Never,
}

/// Another peer of the organization that has the channel, and a link to this one.
#[derive(Clone, Copy, Debug)]
pub struct Neighbor {
    /// Its id.
    pub id: PkiId,
    /// The height that it has announced.
    pub height: u64,
    /// Whether it has declared itself the leader lately.
    pub leads: bool,
}

/// Where a peer takes blocks from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// From the orderers, for the organization.
    Leader,
    /// From the orderers, for itself.
    Alone,
    /// From this peer.
    Follower(PkiId),
}

/// Why the followed peer is left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Complaint {
    /// It cannot be reached, lacks the block, or has sent an invalid one.
    Failed,
    /// The orderers have blocks that it does not pass on.
    Withholds,
}

/// One peer's view of one channel.
#[derive(Debug)]
pub struct Election {
    candidacy: Candidacy,
    role: Role,
    /// Since when there is no leader; at the start, a time still to come.
    vacant_since: Instant,
    /// A neighbor's height that this peer has not reached, and when it was seen.
    lacks: Option<(u64, Instant)>,
    /// Until when each is not followed.
    avoided: BTreeMap<PkiId, Instant>,
}

impl Election {
    /// A peer that has just opened the channel.
    #[must_use]
    pub fn new(candidacy: Candidacy, now: Instant) -> Self {
        let vacant_since = now + START_GRACE;
        Self { candidacy, role: Role::Alone, vacant_since, lacks: None, avoided: BTreeMap::new() }
    }

    /// Stops following a peer for a while.
    pub fn complain(&mut self, peer: PkiId, complaint: Complaint, now: Instant) {
        let time = match complaint {
            Complaint::Failed => AVOID_FAILED,
            Complaint::Withholds => AVOID_WITHHOLDING,
        };
        self.avoided.insert(peer, now + time);
    }

    /// The role from now on, for the peer `own` with `height` blocks.
    pub fn decide(
        &mut self,
        own: PkiId,
        height: u64,
        neighbors: &[Neighbor],
        now: Instant,
    ) -> Role {
        self.avoided.retain(|_, until| *until > now);
        let is_behind = self.is_behind(height, neighbors, now);
        let usable =
            || neighbors.iter().filter(|neighbor| !self.avoided.contains_key(&neighbor.id));
        let leader = usable().filter(|neighbor| neighbor.leads).map(|neighbor| neighbor.id).min();
        let followed = usable().find(|neighbor| self.role == Role::Follower(neighbor.id));
        let highest = usable().max_by_key(|neighbor| neighbor.height);
        let ahead = followed.into_iter().chain(highest).find(|neighbor| neighbor.height > height);
        let rank = usable().filter(|neighbor| neighbor.id < own).take(MAX_RANK).count() as u32;
        if leader.is_some() {
            self.vacant_since = now;
        } else if is_behind {
            self.vacant_since = self.vacant_since.max(now);
        }
        let stays =
            self.role == Role::Leader && !is_behind && leader.is_none_or(|other| own < other);
        self.role = match (self.candidacy, leader) {
            (Candidacy::Always, _) => Role::Leader,
            _ if stays => Role::Leader,
            (_, Some(leader)) => Role::Follower(leader),
            _ if is_behind => ahead.map_or(Role::Alone, |neighbor| Role::Follower(neighbor.id)),
            (Candidacy::Elected, None) if now >= self.vacant_since + TURN * rank => Role::Leader,
            _ => Role::Alone,
        };
        self.role
    }

    /// Avoided neighbors count too: a peer that blames others for its own slowness must not lead.
    fn is_behind(&mut self, height: u64, neighbors: &[Neighbor], now: Instant) -> bool {
        let highest = neighbors.iter().map(|neighbor| neighbor.height).max().unwrap_or(0);
        let earlier = self.lacks.filter(|(lacked, _)| height < *lacked && *lacked <= highest);
        self.lacks = earlier.or((height < highest).then_some((highest, now)));
        self.lacks.is_some_and(|(_, since)| now >= since + BEHIND)
    }
}

/// The heights at one moment.
#[derive(Clone, Copy, Debug)]
pub struct Heights {
    /// That of an orderer, by a signed header.
    pub orderer: u64,
    /// This peer's.
    pub own: u64,
}

/// Whether a follower gets too few blocks, by two readings some seconds apart. One that catches up
/// still lacks blocks, but fewer than before.
#[must_use]
pub fn is_starved(before: Heights, after: Heights) -> bool {
    let lag = |heights: Heights| heights.orderer.saturating_sub(heights.own);
    after.own < before.orderer && lag(after) >= lag(before)
}

#[cfg(test)]
#[path = "election_tests.rs"]
mod tests;
