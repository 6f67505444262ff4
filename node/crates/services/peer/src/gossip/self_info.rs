//! The identity and announcements of this peer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use weft_endorsing::gossip::message::{self, PkiId, Time};
use weft_endorsing::gossip::table::{ChannelState, Member};
use weft_msp::SigningIdentity;
use weft_types::{ChannelId, Signer as _};

use super::options::{Deps, GossipError, Options};

/// This peer's announcements.
pub(super) struct SelfInfo {
    pub(super) signer: GossipSigner,
    /// The identity that was last seen; differs from that of `signer` when it cannot be used.
    pub(super) seen: Arc<SigningIdentity>,
    pub(super) member: Arc<Member>,
    pub(super) states: BTreeMap<ChannelId, OwnState>,
}

/// This peer's state of a channel.
pub(super) struct OwnState {
    pub(super) state: Arc<ChannelState>,
    /// When the state was signed.
    pub(super) signed: Instant,
    /// Time and height of the last lookup of the chaincodes.
    pub(super) checked: Instant,
    pub(super) height: u64,
}

/// This peer's id and the key that signs for it, both of the same certificate.
#[derive(Clone)]
pub(super) struct GossipSigner {
    pub(super) id: PkiId,
    pub(super) key: Arc<SigningIdentity>,
}

impl SelfInfo {
    pub(super) fn new(deps: &Deps, options: &Options, time: Time) -> Result<Self, GossipError> {
        let key = deps.identity.current();
        let (signer, member) = introduce(deps, options, Arc::clone(&key), time)?;
        Ok(Self { signer, seen: key, member: Arc::new(member), states: BTreeMap::new() })
    }
}

/// This peer as a member, under the identity of `key`.
pub(super) fn introduce(
    deps: &Deps,
    options: &Options,
    key: Arc<SigningIdentity>,
    time: Time,
) -> Result<(GossipSigner, Member), GossipError> {
    let serialized = key.serialized_identity();
    let id = PkiId::of(&serialized).map_err(GossipError::Decode)?;
    let identity = key.authenticated();
    deps.acl.local().identity_of(&identity).map_err(GossipError::Identity)?;
    let alive = message::alive(&*key, id, &options.endpoint, time);
    let alive = alive.map_err(GossipError::Sign)?;
    let endpoint = options.endpoint.clone();
    let member = Member { id, identity, endpoint, alive, is_self: true };
    Ok((GossipSigner { id, key }, member))
}
