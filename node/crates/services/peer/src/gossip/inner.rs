//! The state of gossip, and the questions that the rest of the peer asks it.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use lru::LruCache;
use parking_lot::Mutex;
use tokio::sync::watch;
use weft_committer::Channel;
use weft_crypto::Digest;
use weft_endorsing::gossip::message::{PkiId, Time};
use weft_endorsing::gossip::table::{ChannelPeer, ChannelState, Member, Table};
use weft_msp::Identity;
use weft_types::ChannelId;

use super::limits::Limits;
use super::links::Links;
use super::options::{Deps, GossipError, Options};
use super::remote::{Refusal, Remote};
use super::scope::Scope;
use super::self_info::{GossipSigner, SelfInfo};

/// Interval of announcements of a new height, and of lookups of the chaincodes without a new block.
pub(super) const REFRESH: Duration = Duration::from_millis(500);

/// Most pairs of a peer and a channel whose hashes are remembered.
const MAX_NAMED: NonZeroUsize = NonZeroUsize::MIN.saturating_add(16_383);
/// Largest age of the list of this peer's chaincodes in a query.
const TOLERATED: Duration = Duration::from_secs(2);
/// Largest age of the list when a chaincode is missing in it.
const REFRESH_MISSING: Duration = Duration::from_millis(20);

/// The peers of the network. Clones share everything.
#[derive(Clone)]
pub struct Gossip(pub(super) Arc<Inner>);

pub(super) struct Inner {
    pub(super) deps: Deps,
    pub(super) options: Options,
    started: u64,
    sequence: AtomicU64,
    pub(super) table: Mutex<Table>,
    /// The channels that peers have named by these hashes.
    pub(super) named: Mutex<LruCache<(PkiId, Digest), ChannelId>>,
    pub(super) own: Mutex<SelfInfo>,
    generation: AtomicU64,
    /// Counts the changes of this peer's announcements.
    pub(super) published: watch::Sender<u64>,
    pub(super) links: Links,
    pub(super) limits: Limits,
}

impl Gossip {
    /// Gossip that knows this peer only; [`run`](Self::run) finds others.
    ///
    /// # Errors
    /// [`GossipError`] when the peer's own identity cannot be used.
    pub fn new(deps: Deps, options: Options) -> Result<Self, GossipError> {
        let started = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
        let started = started.map_or(1, |since| u64::try_from(since.as_nanos()).unwrap_or(1));
        let own = SelfInfo::new(&deps, &options, Time { started, sequence: 0 })?;
        Ok(Self(Arc::new(Inner {
            table: Mutex::new(Table::new(options.max_members, options.expiry)),
            named: Mutex::new(LruCache::sparse(MAX_NAMED)),
            own: Mutex::new(own),
            deps,
            options,
            started,
            sequence: AtomicU64::new(1),
            generation: AtomicU64::new(1),
            published: watch::Sender::new(0),
            links: Links::new(),
            limits: Limits::new(),
        })))
    }

    /// Changes whenever a peer appears, expires or moves, or the chaincodes of one change.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.0.generation.load(Ordering::Acquire)
    }

    /// Largest message from another peer, bytes: one collection's writes of a transaction and their
    /// names, or a block.
    #[must_use]
    pub fn message_limit(&self) -> usize {
        let options = &self.0.options;
        options
            .max_message_bytes
            .saturating_add(options.private_data.max_bytes)
            .max(options.max_block_bytes)
    }

    /// This peer.
    #[must_use]
    pub fn own(&self) -> Arc<Member> {
        Arc::clone(&self.0.own.lock().member)
    }

    /// All peers that are alive, this one first.
    #[must_use]
    pub fn peers(&self) -> Vec<Arc<Member>> {
        let mut peers = vec![self.own()];
        peers.extend(self.0.table.lock().members().cloned());
        peers
    }

    /// The peers of a channel by the channel's MSPs, this one first, with its current height.
    #[must_use]
    pub fn channel_peers(&self, channel: &Channel) -> Vec<ChannelPeer> {
        let mut peers = Vec::new();
        if let Some(state) = self.own_state(channel, TOLERATED) {
            peers.push(ChannelPeer { member: self.own(), state: live(&state, channel) });
        }
        peers.extend(self.others_of(channel));
        peers
    }

    /// As [`channel_peers`](Self::channel_peers), with an up-to-date list of this peer's chaincodes: for
    /// a chaincode that may just have been defined or installed.
    #[must_use]
    pub fn fresh_channel_peers(&self, channel: &Channel) -> Vec<ChannelPeer> {
        let _ = self.own_state(channel, REFRESH_MISSING);
        self.channel_peers(channel)
    }

    /// The other peers of a channel.
    pub(crate) fn others_of(&self, channel: &Channel) -> Vec<ChannelPeer> {
        let scope = Scope::of(channel);
        let peers: Vec<_> = self.0.table.lock().peers_of(channel.id()).collect();
        peers.into_iter().filter(|peer| scope.includes(&peer.member.identity)).collect()
    }

    /// The channel of a message, if both peers are in it now.
    pub(super) fn common_channel(&self, remote: &Remote, name: &[u8]) -> Option<Arc<Channel>> {
        let channel = self.0.deps.channels.get_str(std::str::from_utf8(name).ok()?)?;
        Scope::of(&channel).includes(&remote.identity).then_some(channel)
    }

    pub(super) fn signer(&self) -> GossipSigner {
        self.0.own.lock().signer.clone()
    }

    pub(super) fn id(&self) -> PkiId {
        self.0.own.lock().signer.id
    }

    /// All scopes of this peer.
    pub(super) fn scopes(&self) -> Vec<Scope> {
        let channels = self.0.deps.channels.list();
        let channels = channels.iter().map(|channel| Scope::of(channel));
        std::iter::once(Scope::Own(self.0.deps.acl.local())).chain(channels).collect()
    }

    /// Reads the identity of a peer, which must be valid now in some scope.
    pub(super) fn peer_identity(
        &self,
        id: PkiId,
        serialized: &Bytes,
    ) -> Result<Arc<Identity>, Refusal> {
        let mut refusal = Refusal::Stranger;
        for scope in self.scopes() {
            match scope.read_peer(id, serialized) {
                Err(Refusal::Stranger) => {}
                Err(other) => refusal = other,
                found => return found,
            }
        }
        Err(refusal)
    }

    /// The time of this peer's next message.
    pub(super) fn next_time(&self) -> Time {
        let sequence = self.0.sequence.fetch_add(1, Ordering::Relaxed);
        Time { started: self.0.started, sequence }
    }

    /// A number that changes with every message of this peer.
    pub(super) fn turn(&self) -> usize {
        usize::try_from(self.0.sequence.load(Ordering::Relaxed)).unwrap_or(0)
    }

    pub(super) fn changed(&self) {
        self.0.generation.fetch_add(1, Ordering::AcqRel);
    }
}

/// The state with the current height.
fn live(state: &Arc<ChannelState>, channel: &Channel) -> Arc<ChannelState> {
    let height = channel.height();
    if state.height == height {
        return Arc::clone(state);
    }
    Arc::new(ChannelState { height, ..ChannelState::clone(state) })
}
