//! Messages of other peers about the members and the channels, and the answers to them.

use std::sync::Arc;
use std::time::Instant;

use weft_committer::Channel;
use weft_endorsing::gossip::message::{self, PkiId, Purpose, Time};
use weft_endorsing::gossip::table::{ChannelState, InstalledChaincode, Member, Source};
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::{AliveMessage, Envelope, GossipMessage, StateInfo};

use super::inner::{Gossip, REFRESH};
use super::remote::{Refusal, Remote, Shown};
use super::scope::Scope;

/// Most chaincodes of one peer on one channel.
const MAX_CHAINCODES: usize = 1024;
/// Longest endpoint, bytes.
const MAX_ENDPOINT: usize = 512;
/// Largest `AliveMessage`, with the identity, and largest `StateInfo`, bytes. They are kept for each
/// member.
const MAX_ALIVE: usize = 16 * 1024;
const MAX_STATE: usize = 128 * 1024;
/// Bytes of an envelope beside its parts.
const OVERHEAD: usize = 16;

impl Gossip {
    /// Verifies the first message of a stream, whose other side has `shown` its certificate. Returns what
    /// the stream is for as well.
    pub(super) fn authenticate(
        &self,
        envelope: &Envelope,
        shown: Shown,
    ) -> Result<(Remote, Purpose), Refusal> {
        let message = message::open(envelope).map_err(|_| Refusal::NoConnect)?;
        let Some(Content::Conn(connect)) = message.content else { return Err(Refusal::NoConnect) };
        if !shown.is(&connect.tls_cert_hash) {
            return Err(Refusal::Binding);
        }
        let id = PkiId::read(&connect.pki_id).ok_or(Refusal::Id)?;
        let identity = self.peer_identity(id, &connect.identity)?;
        let identity = identity.authenticate(&envelope.payload, &envelope.signature);
        let identity = identity.map_err(|_| Refusal::Signature)?;
        let purpose = if connect.probe { Purpose::Probe } else { Purpose::Link };
        let org = identity.claimed_msp_id().clone();
        let is_certified = self.is_certified(&org, &shown);
        let remote = Remote { id, org, identity, shown, is_certified };
        self.check_tls(&remote)?;
        Ok((remote, purpose))
    }

    /// Processes the message of an envelope and returns the answer. Messages about private data are
    /// ignored; they are for `private`.
    pub(super) fn receive(
        &self,
        from: &Remote,
        envelope: &Envelope,
        message: GossipMessage,
    ) -> Option<Envelope> {
        self.0.table.lock().heard(from.id, Instant::now());
        match message.content {
            Some(Content::AliveMsg(alive)) => self.take_alive(from, envelope, alive),
            Some(Content::StateInfo(state)) => self.take_state(envelope, state),
            Some(Content::MemReq(request)) => {
                if let Some(own) = &request.self_information {
                    self.take(from, own);
                }
                return Some(message::membership_response(message.nonce, self.visible_to(from)));
            }
            Some(Content::MemRes(response)) => {
                let relayed = response.alive.iter().take(self.0.options.max_members);
                relayed.for_each(|envelope| self.take(from, envelope));
            }
            Some(Content::StateSnapshot(snapshot)) => {
                let relayed = snapshot.elements.iter().take(self.0.options.max_members);
                relayed.for_each(|envelope| self.take(from, envelope));
            }
            Some(Content::StateInfoPullReq(request)) => {
                return self.snapshot(from, &request.channel_mac);
            }
            // Fabric's peers send further kinds, which have no effect here.
            _ => {}
        }
        None
    }

    /// Processes a signed message about a peer, direct or relayed.
    fn take(&self, from: &Remote, envelope: &Envelope) {
        match message::open(envelope) {
            Ok(GossipMessage { content: Some(Content::AliveMsg(alive)), .. }) => {
                self.take_alive(from, envelope, alive);
            }
            Ok(GossipMessage { content: Some(Content::StateInfo(state)), .. }) => {
                self.take_state(envelope, state);
            }
            _ => {}
        }
    }

    fn take_alive(&self, from: &Remote, envelope: &Envelope, alive: AliveMessage) {
        let Some(member) = alive.membership else { return };
        let Some(id) = PkiId::read(&member.pki_id) else { return };
        let time = Time::from(alive.timestamp.unwrap_or_default());
        let source = if id == from.id { Source::Own } else { Source::Relayed };
        if id == self.id()
            || member.endpoint.is_empty()
            || member.endpoint.len() > MAX_ENDPOINT
            || envelope.payload.len() > MAX_ALIVE
            || !self.0.table.lock().is_news(id, source, time)
        {
            return;
        }
        // Fabric's peers omit the identity some seconds after their start.
        let known = match source {
            Source::Own => Some(from.identity.serialized().clone()),
            Source::Relayed => {
                self.0.table.lock().identity(id).map(|known| known.serialized().clone())
            }
        };
        let serialized = if alive.identity.is_empty() { known } else { Some(alive.identity) };
        let Some(serialized) = serialized else { return };
        let identity = match self.peer_identity(id, &serialized) {
            Ok(identity) => identity,
            Err(error) => {
                tracing::debug!(endpoint = %member.endpoint, %error, "refused a sign of life");
                return;
            }
        };
        let Ok(identity) = identity.authenticate(&envelope.payload, &envelope.signature) else {
            weft_rpc::sampled!(
                warn,
                "sign of life",
                endpoint = %member.endpoint,
                "refused a sign of life: wrong signature"
            );
            return;
        };
        // This peer under an earlier certificate, which others may still relay.
        if member.endpoint == self.0.options.endpoint
            && identity.claimed_msp_id() == self.0.deps.acl.msp_id()
        {
            return;
        }
        let member = Member {
            id,
            identity,
            endpoint: member.endpoint,
            alive: without_secret(envelope),
            is_self: false,
        };
        let endpoint = member.endpoint.clone();
        if self.0.table.lock().alive(member, time, source, Instant::now()) {
            tracing::info!(peer = ?id, %endpoint, "found a peer");
            self.changed();
        }
    }

    fn take_state(&self, envelope: &Envelope, info: StateInfo) {
        let Some(id) = PkiId::read(&info.pki_id).filter(|id| *id != self.id()) else { return };
        let time = Time::from(info.timestamp.unwrap_or_default());
        let Some(channel) = self.named_channel(id, &info.channel_mac) else { return };
        let Some(member) = self.0.table.lock().member(id).cloned() else { return };
        let Some(identity) = Scope::of(&channel).peer(&member.identity) else { return };
        let properties = info.properties.unwrap_or_default();
        if !self.0.table.lock().is_state_news(id, channel.id(), time)
            || properties.chaincodes.len() > MAX_CHAINCODES
            || envelope.payload.len() > MAX_STATE
            || identity.verify(&envelope.payload, &envelope.signature).is_err()
        {
            return;
        }
        let chaincodes = properties.chaincodes.into_iter();
        let state = ChannelState {
            height: properties.ledger_height,
            chaincodes: chaincodes
                .map(|one| InstalledChaincode { name: one.name, version: one.version })
                .collect(),
            envelope: without_secret(envelope),
        };
        let mut table = self.0.table.lock();
        let changed = match properties.left_channel {
            true => table.left(id, channel.id()),
            false => table.state(id, channel.id(), time, state),
        };
        drop(table);
        if changed {
            self.changed();
        }
    }

    /// The channel that a peer's message names.
    fn named_channel(&self, peer: PkiId, mac: &[u8]) -> Option<Arc<Channel>> {
        let key = (peer, mac.try_into().ok()?);
        if let Some(known) = self.0.named.lock().get(&key) {
            return self.0.deps.channels.get(known);
        }
        // The search costs a hash for each channel.
        let mut channels = self.0.deps.channels.list().into_iter();
        let found = channels.find(|channel| message::channel_mac(peer, channel.id()) == *mac)?;
        self.0.named.lock().put(key, found.id().clone());
        Some(found)
    }

    /// The `AliveMessage`s that another peer may see: those of its own organization, where that is this
    /// peer's, and of the channels that both are in.
    fn visible_to(&self, remote: &Remote) -> Vec<Envelope> {
        let common: Vec<_> =
            self.scopes().into_iter().filter(|scope| scope.includes(&remote.identity)).collect();
        let peers = self.peers().into_iter().filter(|peer| peer.id != remote.id);
        let is_visible = |peer: &Member| common.iter().any(|scope| scope.includes(&peer.identity));
        let visible = peers.filter(|peer| is_visible(peer)).map(|peer| peer.alive.clone());
        self.as_many(visible.collect())
    }

    /// The states of a channel's peers, for another peer of it.
    fn snapshot(&self, remote: &Remote, mac: &[u8]) -> Option<Envelope> {
        let channel = self.named_channel(remote.id, mac)?;
        if !Scope::of(&channel).includes(&remote.identity) {
            return None;
        }
        let own = self.own_state(&channel, REFRESH);
        let others = self.others_of(&channel).into_iter();
        let others = others.filter(|peer| peer.member.id != remote.id);
        let others = self.as_many(others.map(|peer| peer.state.envelope.clone()).collect());
        let own = own.iter().map(|state| state.envelope.clone());
        Some(message::state_snapshot(own.chain(others).collect()))
    }

    /// As many messages as fit into an answer. If some do not, the next answer begins with others.
    fn as_many(&self, mut messages: Vec<Envelope>) -> Vec<Envelope> {
        let mut room = self.0.options.max_message_bytes / 2;
        let begin = self.turn().checked_rem(messages.len()).unwrap_or(0);
        messages.rotate_left(begin);
        messages.retain(|message| {
            let size = message.payload.len() + message.signature.len() + OVERHEAD;
            let fits = size <= room;
            room = room.saturating_sub(size);
            fits
        });
        messages
    }
}

/// Removes the endpoint that Fabric's peers announce to their own organization only.
fn without_secret(envelope: &Envelope) -> Envelope {
    Envelope { secret_envelope: None, ..envelope.clone() }
}
