//! The links that this peer keeps to all others, and its periodic requests on them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::{MissedTickBehavior, interval, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};
use weft_base::Backoff;
use weft_base::shares::{Share, Shares};
use weft_blocking::blocking;
use weft_committer::Channel;
use weft_endorsing::gossip::message;
use weft_endorsing::gossip::table::{ChannelState, Member, PeerAddress};
use weft_types::{ChannelId, MspId};

use super::inner::{Gossip, REFRESH};
use super::link::Link;
use super::scope::Scope;
use super::stream::{OpenError, SendError};

/// Interval at which this peer checks for changes to announce.
const CHECK: Duration = Duration::from_millis(100);
/// Waits between attempts to connect.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(10));
/// Most concurrent probes.
const PROBES: usize = 32;

/// The reason for which a link to a peer is left.
#[derive(Debug, thiserror::Error)]
enum SessionError {
    #[error("{0}")]
    Open(#[source] OpenError),
    #[error("{0}")]
    Send(#[source] SendError),
    #[error("no answer in time")]
    Timeout,
}

/// A link that is kept open until this is dropped.
struct Kept {
    _stop: DropGuard,
    _share: Share<MspId>,
}

impl Gossip {
    /// Finds other peers and stays connected to them until `shutdown` is cancelled.
    pub async fn run(self, shutdown: CancellationToken) {
        let _links = self.0.links.stop.clone().drop_guard();
        tokio::join!(self.publish_changes(&shutdown), self.keep_links(&shutdown));
    }

    /// Publishes changes of this peer's state, and drops expired peers.
    async fn publish_changes(&self, shutdown: &CancellationToken) {
        let mut ticks = interval(CHECK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                () = shutdown.cancelled() => return,
            }
            self.follow_identity();
            // Looks up definitions in the state. What it finds serves the calls in between.
            let channels = self.0.deps.channels.list();
            blocking(move || channels.iter().for_each(|channel| self.refresh_if_due(channel)))
                .await;
            if self.0.table.lock().expire(Instant::now()) {
                self.changed();
            }
            self.0.links.sweep(self.id(), self.0.options.expiry);
        }
    }

    /// Keeps a link to every known peer, within its organization's share. Further peers are probed
    /// from time to time, by which they prove their presence.
    async fn keep_links(&self, shutdown: &CancellationToken) {
        let mut links: BTreeMap<PeerAddress, Kept> = BTreeMap::new();
        let shares = Shares::new(self.0.options.max_streams);
        let probes = Shares::new(PROBES);
        let mut ticks = interval(Duration::from_secs(1).min(self.0.options.interval));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                () = shutdown.cancelled() => return,
            }
            let mut targets = self.targets();
            links.retain(|address, _| targets.contains(address));
            targets.retain(|address| !links.contains_key(address));
            for address in targets {
                let Ok(share) = shares.try_take(&address.org, 1) else { continue };
                let token = shutdown.child_token();
                tokio::spawn(self.clone().keep_link(address.clone(), token.clone()));
                self.0.table.lock().probed(&address, Instant::now());
                links.insert(address, Kept { _stop: token.drop_guard(), _share: share });
            }
            self.probe(&probes, shutdown);
        }
    }

    /// Probes peers without a recent proof of presence. An open link to the same address is no proof: it
    /// can be older than the peer's certificate.
    fn probe(&self, probes: &Shares<MspId>, shutdown: &CancellationToken) {
        let room = |address: &PeerAddress| probes.try_take(&address.org, 1).ok();
        let due = self.0.table.lock().probes(Instant::now(), room);
        for (address, share) in due {
            let (gossip, shutdown) = (self.clone(), shutdown.clone());
            tokio::spawn(async move {
                let _share = share;
                let probed = tokio::select! {
                    probed = gossip.identify(&address) => probed,
                    () = shutdown.cancelled() => return,
                };
                if let Err(error) = probed {
                    let PeerAddress { org, endpoint } = &address;
                    tracing::debug!(address = %endpoint, %org, %error, "found no peer");
                }
            });
        }
    }

    /// The addresses to connect to: configured peers, anchor peers, and all announced ones.
    fn targets(&self) -> BTreeSet<PeerAddress> {
        let mut targets: BTreeSet<_> = self.0.options.known.iter().cloned().collect();
        for channel in self.0.deps.channels.list() {
            let bundle = channel.bundle();
            let orgs = bundle.application().into_iter().flat_map(|all| all.orgs.values());
            targets.extend(orgs.flat_map(|org| {
                org.anchor_peers.iter().map(|anchor| PeerAddress {
                    org: org.org.msp_id.clone(),
                    endpoint: anchor.address(),
                })
            }));
        }
        targets.extend(self.0.table.lock().addresses());
        targets.retain(|address| address.endpoint != self.0.options.endpoint);
        targets
    }

    async fn keep_link(self, address: PeerAddress, shutdown: CancellationToken) {
        let endpoint = &address.endpoint;
        let mut backoff = BACKOFF.first;
        loop {
            let mut opened = false;
            let ended = tokio::select! {
                ended = self.session(&address, &mut opened) => ended,
                () = shutdown.cancelled() => return,
            };
            backoff = if opened { BACKOFF.first } else { BACKOFF.after(backoff) };
            match ended {
                // An address can lead elsewhere later, so it is tried again, but rarely.
                Err(SessionError::Open(OpenError::Own)) => backoff = BACKOFF.longest * 6,
                Err(error) => {
                    tracing::debug!(address = %endpoint, %error, "left the link to a peer");
                }
                Ok(()) => tracing::debug!(address = %endpoint, "the link to a peer ended"),
            }
            tokio::select! {
                () = sleep(backoff) => {}
                () = shutdown.cancelled() => return,
            }
        }
    }

    /// Sends this peer's announcements and requests until the link ends or another one replaces it.
    async fn session(&self, address: &PeerAddress, opened: &mut bool) -> Result<(), SessionError> {
        let own = &self.0;
        let link = self.link_at(address).await.map_err(SessionError::Open)?;
        *opened = true;
        let mut ticks = interval(own.options.interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut published = own.published.subscribe();
        let mut sent = BTreeMap::new();
        loop {
            let current = own.links.of(link.remote.id).current(self.id());
            if !current.is_some_and(|current| Arc::ptr_eq(&current, &link)) {
                return Ok(());
            }
            tokio::select! {
                _ = ticks.tick() => {
                    if link.silence() > own.options.expiry {
                        link.close();
                        return Err(SessionError::Timeout);
                    }
                    self.request(&link).await.map_err(SessionError::Send)?;
                }
                _ = published.changed() => {
                    self.send_states(&link, &mut sent).await.map_err(SessionError::Send)?;
                }
                () = link.closed() => return Ok(()),
            }
        }
    }

    /// The link to the peer at an address.
    async fn link_at(&self, address: &PeerAddress) -> Result<Arc<Link>, OpenError> {
        let is_there = |member: &&Arc<Member>| member.address() == *address;
        let known = self.0.table.lock().members().find(is_there).map(|member| member.id);
        let id = match known {
            Some(id) => id,
            None => self.identify(address).await?,
        };
        self.link(id, address).await
    }

    /// Requests the other peer's view of members and channels.
    async fn request(&self, link: &Link) -> Result<(), SendError> {
        link.send(message::membership_request(self.renew_alive()))?;
        for (channel, state) in self.own_states().await {
            if let Some(state) = state {
                link.send(state.envelope.clone())?;
            }
            link.send(message::state_request(self.id(), channel.id()))?;
        }
        Ok(())
    }

    /// Sends this peer's new states of the channels that the other one is in.
    async fn send_states(
        &self,
        link: &Link,
        sent: &mut BTreeMap<ChannelId, Arc<ChannelState>>,
    ) -> Result<(), SendError> {
        for (channel, state) in self.own_states().await {
            let Some(state) = state else { continue };
            let is_new = sent.get(channel.id()).is_none_or(|last| !Arc::ptr_eq(last, &state));
            if is_new && Scope::of(&channel).includes(&link.remote.identity) {
                link.send(state.envelope.clone())?;
                sent.insert(channel.id().clone(), state);
            }
        }
        Ok(())
    }

    /// In one piece of blocking work, because each piece wakes or starts a thread.
    async fn own_states(&self) -> Vec<(Arc<Channel>, Option<Arc<ChannelState>>)> {
        let channels = self.0.deps.channels.list();
        let with_state =
            |channel: &Arc<Channel>| (Arc::clone(channel), self.own_state(channel, REFRESH));
        blocking(|| channels.iter().map(with_state).collect()).await
    }
}
