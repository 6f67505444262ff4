//! Announcements of this peer: its address, and its state of each channel.
//!
//! A peer's id is the hash of its certificate, so that a renewed certificate gives it another id. It
//! then reopens its streams and signs its announcements again; the others replace the member at the
//! same address (see `table`).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use weft_committer::Channel;
use weft_endorsing::gossip::message::{self, PkiId, Purpose};
use weft_endorsing::gossip::table::{ChannelState, InstalledChaincode, Member};
use weft_protos::gossip::Envelope;
use weft_rpc::tls::ReloadingTls;
use weft_types::{ChannelId, SignError};
use weft_validation::lifecycle::NAMESPACE;

use super::inner::{Gossip, REFRESH};
use super::remote::hash_of;
use super::self_info::{OwnState, introduce};

/// The version of the lifecycle system chaincode that Fabric's peers announce.
const LIFECYCLE_VERSION: &str = "1";

impl Gossip {
    /// This peer's signed state of a channel, its chaincodes as of at most `age` ago.
    pub(super) fn own_state(&self, channel: &Channel, age: Duration) -> Option<Arc<ChannelState>> {
        let known = self.0.own.lock().states.get(channel.id()).map(|own| {
            let fresh = own.checked.elapsed() < age;
            (Arc::clone(&own.state), fresh)
        });
        match known {
            Some((state, true)) => Some(state),
            _ => self.refresh(channel),
        }
    }

    /// Refreshes this peer's state of a channel after a block, or after a while.
    pub(super) fn refresh_if_due(&self, channel: &Channel) {
        let due = self.0.own.lock().states.get(channel.id()).is_none_or(|own| {
            let behind = own.state.height != channel.height() && own.signed.elapsed() >= REFRESH;
            own.height != channel.height() || behind || own.checked.elapsed() >= REFRESH
        });
        if due {
            let _ = self.refresh(channel);
        }
    }

    /// Looks up this peer's chaincodes and publishes changes: of chaincodes at once, of the height after
    /// a while, as it changes all the time.
    fn refresh(&self, channel: &Channel) -> Option<Arc<ChannelState>> {
        let height = channel.height();
        let chaincodes = self.chaincodes_of(channel);
        if let Some(own) = self.0.own.lock().states.get_mut(channel.id())
            && own.state.chaincodes == chaincodes
            && (own.state.height == height || own.signed.elapsed() < REFRESH)
        {
            own.checked = Instant::now();
            own.height = height;
            return Some(Arc::clone(&own.state));
        }
        self.publish(channel, height, chaincodes)
    }

    fn chaincodes_of(&self, channel: &Channel) -> Vec<InstalledChaincode> {
        let defined = self.0.deps.chaincodes.chaincodes(channel);
        let defined = defined
            .into_iter()
            .map(|(name, sequence)| InstalledChaincode { name, version: sequence.to_string() });
        // Every peer has the lifecycle; Fabric's peers announce it last, and in this form.
        let lifecycle = InstalledChaincode {
            name: NAMESPACE.to_owned(),
            version: LIFECYCLE_VERSION.to_owned(),
        };
        defined.collect::<BTreeSet<_>>().into_iter().chain([lifecycle]).collect()
    }

    fn publish(
        &self,
        channel: &Channel,
        height: u64,
        chaincodes: Vec<InstalledChaincode>,
    ) -> Option<Arc<ChannelState>> {
        let announced = chaincodes.iter().map(|one| weft_protos::gossip::Chaincode {
            name: one.name.clone(),
            version: one.version.clone(),
            metadata: Bytes::new(),
        });
        let signer = self.signer();
        let envelope = message::state_info(
            &*signer.key,
            signer.id,
            channel.id(),
            self.next_time(),
            height,
            announced.collect(),
        );
        let envelope = match envelope {
            Ok(envelope) => envelope,
            Err(error) => {
                tracing::error!(%error, "failed to sign an announcement of this peer");
                return None;
            }
        };
        let state = Arc::new(ChannelState { height, chaincodes, envelope });
        let before = self.store_own(channel.id(), signer.id, Arc::clone(&state));
        if before.is_none_or(|before| before.chaincodes != state.chaincodes) {
            self.changed();
        }
        self.0.published.send_modify(|count| *count += 1);
        Some(state)
    }

    /// Stores a signed state, unless this peer's identity was renewed since.
    fn store_own(
        &self,
        channel: &ChannelId,
        signed_by: PkiId,
        state: Arc<ChannelState>,
    ) -> Option<Arc<ChannelState>> {
        let (now, height) = (Instant::now(), state.height);
        let mut own = self.0.own.lock();
        if own.signer.id != signed_by {
            return None;
        }
        let entry = OwnState { state, signed: now, checked: now, height };
        own.states.insert(channel.clone(), entry).map(|before| before.state)
    }

    /// Adopts a renewed identity, if there is one, and signs all announcements again.
    pub(super) fn follow_identity(&self) {
        let current = self.0.deps.identity.current();
        if Arc::ptr_eq(&self.0.own.lock().seen, &current) {
            return;
        }
        let time = self.next_time();
        let introduced = introduce(&self.0.deps, &self.0.options, Arc::clone(&current), time);
        let mut own = self.0.own.lock();
        own.seen = current;
        match introduced {
            Ok((signer, member)) => {
                tracing::info!(peer = ?signer.id, before = ?own.signer.id, "announces a renewed identity");
                own.signer = signer;
                own.member = Arc::new(member);
                own.states.clear();
            }
            Err(error) => {
                tracing::error!(%error, "gossip keeps the previous identity");
                return;
            }
        }
        drop(own);
        self.changed();
        self.0.published.send_modify(|count| *count += 1);
    }

    /// Signs a new `AliveMessage` of this peer.
    pub(super) fn renew_alive(&self) -> Envelope {
        let (signer, time) = (self.signer(), self.next_time());
        let alive = message::alive(&*signer.key, signer.id, &self.0.options.endpoint, time);
        let mut own = self.0.own.lock();
        match alive {
            Ok(alive) if own.signer.id == signer.id => {
                let member = Member { alive: alive.clone(), ..Member::clone(&own.member) };
                own.member = Arc::new(member);
                alive
            }
            Ok(_) => own.member.alive.clone(),
            Err(error) => {
                tracing::error!(%error, "failed to sign an announcement of this peer");
                own.member.alive.clone()
            }
        }
    }

    /// The first message on a stream that another peer has opened, and the id in it.
    pub(super) fn hello(&self) -> Result<(PkiId, Envelope), SignError> {
        let signer = self.signer();
        let shows = self.0.deps.tls.as_ref().and_then(ReloadingTls::identity);
        let hash = hash_of(shows.as_ref());
        let hello = message::connect(&*signer.key, signer.id, hash, Purpose::Link)?;
        Ok((signer.id, hello))
    }
}
