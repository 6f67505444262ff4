//! The other peers: bounded tables that only newer messages change.
//!
//! A signed `AliveMessage` does not prove when it was made: its time is the start of the peer and the
//! number of messages since (Fabric: gossip/discovery). A stored one can be replayed long after the peer
//! is gone. So a peer is a member only after it has proved its presence: it sent a message on a stream of
//! its own, or authenticated itself at the address that the message names; both are tied to the current
//! TLS connection (see `open`). Until then it is unproven, and worth a probe. Relayed messages keep a
//! member alive, but not for longer than `PROOF`; then it has to prove itself again. Nothing is stored
//! of peers that are gone, and none of their messages brings them back.
//!
//! Each organization has a fair share of either table ([`Shares`]).
//!
//! A peer whose certificate is renewed returns under another id at the same address. The newer of two
//! members of one organization at one address replaces the other and inherits its channel states until it
//! announces its own; otherwise both would be listed until the old one expires.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use weft_base::shares::{Share, Shares};
use weft_msp::Authenticated;
use weft_protos::gossip::Envelope;
use weft_types::{ChannelId, MspId};

use super::message::{PkiId, Time};

/// The endpoint of a peer, and its organization.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PeerAddress {
    /// The organization.
    pub org: MspId,
    /// `host:port` of the peer's services.
    pub endpoint: String,
}

/// A peer.
#[derive(Debug, Clone)]
pub struct Member {
    /// Its id.
    pub id: PkiId,
    /// Its identity. Its role on a channel is decided by the channel's MSPs.
    pub identity: Authenticated,
    /// `host:port` of its services.
    pub endpoint: String,
    /// Its signed `AliveMessage`.
    pub alive: Envelope,
    /// Whether it is this peer.
    pub is_self: bool,
}

impl Member {
    /// Its address.
    #[must_use]
    pub fn address(&self) -> PeerAddress {
        PeerAddress { org: self.identity.claimed_msp_id().clone(), endpoint: self.endpoint.clone() }
    }
}

/// A chaincode that a peer can run, as its channel defines it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct InstalledChaincode {
    /// Its name.
    pub name: String,
    /// The definition's sequence in decimal, which Fabric's peers announce as version.
    pub version: String,
}

/// A peer's state of a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChannelState {
    /// Blocks committed.
    pub height: u64,
    /// Chaincodes that it can run.
    pub chaincodes: Vec<InstalledChaincode>,
    /// Its signed `StateInfo`.
    pub envelope: Envelope,
}

impl ChannelState {
    /// Whether the peer has the chaincode, in any version.
    #[must_use]
    pub fn has(&self, chaincode: &str) -> bool {
        self.chaincodes.iter().any(|one| one.name == chaincode)
    }

    /// Whether the peer has the chaincode as defined by `version`.
    #[must_use]
    pub fn has_version(&self, chaincode: &str, version: &str) -> bool {
        self.chaincodes.iter().any(|one| one.name == chaincode && one.version == version)
    }
}

/// A peer of a channel.
#[derive(Debug, Clone)]
pub struct ChannelPeer {
    /// The peer.
    pub member: Arc<Member>,
    /// Its state of the channel.
    pub state: Arc<ChannelState>,
}

/// Validity of a proof of presence, in expiries.
const PROOF: u32 = 10;

/// A channel's states by their time.
type Channels = BTreeMap<ChannelId, (Time, Arc<ChannelState>)>;

/// The sender of an `AliveMessage`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The peer that it is about.
    Own,
    /// Another peer.
    Relayed,
}

struct Entry {
    member: Arc<Member>,
    time: Time,
    seen: Instant,
    proved: Instant,
    probed: Option<Instant>,
    channels: Channels,
    share: Share<MspId>,
}

/// A peer that has not proved its presence.
struct Unproven {
    member: Member,
    time: Time,
    seen: Instant,
    probed: Option<Instant>,
    _share: Share<MspId>,
}

/// A newer member has the same address.
struct Superseded;

/// The tables. Messages are verified before they get here.
pub struct Table {
    entries: BTreeMap<PkiId, Entry>,
    unproven: BTreeMap<PkiId, Unproven>,
    member_shares: Shares<MspId>,
    unproven_shares: Shares<MspId>,
    expiry: Duration,
}

impl Table {
    /// A table of at most `capacity` members, and as many unproven peers. A peer without a sign of life
    /// for `expiry` is dropped.
    pub fn new(capacity: usize, expiry: Duration) -> Self {
        Self {
            entries: BTreeMap::new(),
            unproven: BTreeMap::new(),
            member_shares: Shares::new(capacity),
            unproven_shares: Shares::new(capacity),
            expiry,
        }
    }

    /// Whether a message of that time is new, and so worth verifying.
    pub fn is_news(&self, id: PkiId, source: Source, time: Time) -> bool {
        let unproven = self.unproven.get(&id).map(|peer| peer.time);
        // A relayed message is new once more when the peer itself sends it.
        let unproven = unproven.filter(|_| source == Source::Relayed);
        let known = self.entries.get(&id).map(|entry| entry.time).max(unproven);
        known.is_none_or(|known| known < time)
    }

    /// Whether a channel's state of that time is new. Its peer must be a member.
    pub fn is_state_news(&self, id: PkiId, channel: &ChannelId, time: Time) -> bool {
        self.entries
            .get(&id)
            .is_some_and(|entry| entry.channels.get(channel).is_none_or(|(known, _)| *known < time))
    }

    /// The member of that id.
    pub fn member(&self, id: PkiId) -> Option<&Arc<Member>> {
        self.entries.get(&id).map(|entry| &entry.member)
    }

    /// The identity of a peer, unproven ones included.
    pub fn identity(&self, id: PkiId) -> Option<&Authenticated> {
        let member = self.entries.get(&id).map(|entry| &*entry.member);
        let unproven = self.unproven.get(&id).map(|peer| &peer.member);
        member.or(unproven).map(|member| &member.identity)
    }

    /// Processes an `AliveMessage`; returns whether the members have changed.
    pub fn alive(&mut self, member: Member, time: Time, source: Source, now: Instant) -> bool {
        if !self.is_news(member.id, source, time) {
            return false;
        }
        if let Some(entry) = self.entries.get_mut(&member.id)
            && entry.member.endpoint == member.endpoint
        {
            entry.member = Arc::new(member);
            (entry.time, entry.seen) = (time, now);
            return false;
        }
        match source {
            // A peer that replaces another one is probed first.
            Source::Own if !self.has_other(&member) => self.admit(member, time, now),
            Source::Own | Source::Relayed => {
                self.note(member, time, now);
                false
            }
        }
    }

    /// Whether another member has this one's address.
    fn has_other(&self, member: &Member) -> bool {
        self.occupant(&member.address()).is_some_and(|(id, _)| id != member.id)
    }

    /// Admits a member, if there is room; returns whether the members have changed.
    fn admit(&mut self, member: Member, time: Time, now: Instant) -> bool {
        let id = member.id;
        self.unproven.remove(&id);
        if let Some(entry) = self.entries.get_mut(&id) {
            entry.member = Arc::new(member);
            (entry.time, entry.seen, entry.proved) = (time, now, now);
            return true;
        }
        let Ok(before) = self.supersede(&member, time) else { return false };
        let (share, channels) = match before {
            Some(Entry { share, channels, .. }) => (Ok(share), channels),
            None => {
                (self.member_shares.try_take(member.identity.claimed_msp_id(), 1), Channels::new())
            }
        };
        let Ok(share) = share else { return false };
        let (member, probed) = (Arc::new(member), None);
        let entry = Entry { member, time, seen: now, proved: now, probed, channels, share };
        self.entries.insert(id, entry);
        true
    }

    /// Removes the member that this one replaces; an error if that one is newer.
    fn supersede(&mut self, member: &Member, time: Time) -> Result<Option<Entry>, Superseded> {
        let Some((id, entry)) = self.occupant(&member.address()) else { return Ok(None) };
        if entry.time >= time {
            return Err(Superseded);
        }
        Ok(self.entries.remove(&id))
    }

    /// The member at an address.
    fn occupant(&self, address: &PeerAddress) -> Option<(PkiId, &Entry)> {
        let is_there = |entry: &Entry| {
            entry.member.endpoint == address.endpoint
                && *entry.member.identity.claimed_msp_id() == address.org
        };
        let mut entries = self.entries.iter();
        entries.find(|(_, entry)| is_there(entry)).map(|(id, entry)| (*id, entry))
    }

    /// Records an unproven peer, unless a newer member has its address.
    fn note(&mut self, member: Member, time: Time, now: Instant) {
        let is_replaced = self
            .occupant(&member.address())
            .is_some_and(|(id, occupant)| id != member.id && occupant.time >= time);
        if is_replaced {
            return;
        }
        if let Some(peer) = self.unproven.get_mut(&member.id) {
            (peer.member, peer.time, peer.seen) = (member, time, now);
            return;
        }
        let share = self.unproven_shares.try_take(member.identity.claimed_msp_id(), 1);
        let Ok(share) = share else { return };
        let (id, probed) = (member.id, None);
        self.unproven.insert(id, Unproven { member, time, seen: now, probed, _share: share });
    }

    /// Records a message on a stream of this peer, which proves its presence.
    pub fn heard(&mut self, id: PkiId, now: Instant) {
        if let Some(entry) = self.entries.get_mut(&id) {
            entry.proved = now;
        }
    }

    /// Records that a peer has authenticated itself at an endpoint; returns whether the members have
    /// changed.
    pub fn confirm(&mut self, id: PkiId, endpoint: &str, now: Instant) -> bool {
        if let Some(entry) = self.entries.get_mut(&id)
            && entry.member.endpoint == endpoint
        {
            entry.proved = now;
        }
        let is_there = |peer: &mut Unproven| peer.member.endpoint == endpoint;
        let is_there = self.unproven.get_mut(&id).is_some_and(is_there);
        let unproven = if is_there { self.unproven.remove(&id) } else { None };
        unproven.is_some_and(|Unproven { member, time, .. }| {
            // The peer's own messages since then take precedence.
            self.is_news(id, Source::Own, time) && self.admit(member, time, now)
        })
    }

    /// The peers to probe, whose proof is missing or old, each with a permit from `permit`. Unproven
    /// peers are probed once in an expiry.
    pub fn probes<R>(
        &mut self,
        now: Instant,
        permit: impl Fn(&PeerAddress) -> Option<R>,
    ) -> BTreeMap<PeerAddress, R> {
        let (expiry, old) = (self.expiry, self.expiry * (PROOF / 2));
        let is_over = |since: Instant, limit| now.saturating_duration_since(since) > limit;
        let mut probes = BTreeMap::new();
        let members = self.entries.values_mut().filter(|entry| is_over(entry.proved, old));
        let members = members.map(|entry| (entry.member.address(), &mut entry.probed));
        let unproven = self.unproven.values_mut();
        let unproven = unproven.map(|peer| (peer.member.address(), &mut peer.probed));
        for (address, probed) in unproven.chain(members) {
            if probed.is_none_or(|at| is_over(at, expiry))
                && let Some(permit) = permit(&address)
            {
                *probed = Some(now);
                probes.insert(address, permit);
            }
        }
        probes
    }

    /// Records that a stream is being opened to an address, which is a probe as well.
    pub fn probed(&mut self, address: &PeerAddress, now: Instant) {
        let unproven = self.unproven.values_mut();
        for peer in unproven.filter(|peer| peer.member.address() == *address) {
            peer.probed = Some(now);
        }
    }

    /// Stores a peer's state of a channel; returns whether more than the height has changed.
    pub fn state(
        &mut self,
        id: PkiId,
        channel: &ChannelId,
        time: Time,
        state: ChannelState,
    ) -> bool {
        if !self.is_state_news(id, channel, time) {
            return false;
        }
        let Some(entry) = self.entries.get_mut(&id) else { return false };
        let before = entry.channels.insert(channel.clone(), (time, Arc::new(state.clone())));
        before.is_none_or(|(_, before)| before.chaincodes != state.chaincodes)
    }

    /// Drops a peer's state of a channel that it has left; returns whether there was one.
    pub fn left(&mut self, id: PkiId, channel: &ChannelId) -> bool {
        let entry = self.entries.get_mut(&id);
        entry.is_some_and(|entry| entry.channels.remove(channel).is_some())
    }

    /// Drops peers whose last message or proof is too old; returns whether there were members among them.
    pub fn expire(&mut self, now: Instant) -> bool {
        let expiry = self.expiry;
        let within = |since: Instant, limit| now.saturating_duration_since(since) <= limit;
        self.unproven.retain(|_, peer| within(peer.seen, expiry));
        let before = self.entries.len();
        self.entries
            .retain(|_, entry| within(entry.seen, expiry) && within(entry.proved, expiry * PROOF));
        self.entries.len() != before
    }

    /// All members.
    pub fn members(&self) -> impl Iterator<Item = &Arc<Member>> {
        self.entries.values().map(|entry| &entry.member)
    }

    /// The addresses of all peers, unproven ones included.
    pub fn addresses(&self) -> impl Iterator<Item = PeerAddress> {
        let unproven = self.unproven.values().map(|peer| peer.member.address());
        self.entries.values().map(|entry| entry.member.address()).chain(unproven)
    }

    /// The members on a channel.
    pub fn peers_of(&self, channel: &ChannelId) -> impl Iterator<Item = ChannelPeer> {
        self.entries.values().filter_map(|entry| {
            let (_, state) = entry.channels.get(channel)?;
            Some(ChannelPeer { member: Arc::clone(&entry.member), state: Arc::clone(state) })
        })
    }
}

#[cfg(test)]
#[path = "table_tests.rs"]
mod tests;
