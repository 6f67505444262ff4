//! Points each channel at the peer that it follows, or at the orderers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use weft_committer::Channel;
use weft_committer::receive::{Routed, ServerEndpoint};
use weft_endorsing::gossip::election::{Candidacy, Complaint, Election, Heights, Role, is_starved};
use weft_endorsing::gossip::message::PkiId;
use weft_rpc::tls::certificates_from_pem;
use weft_types::{ChannelId, MspId};

use super::leaders::Linked;
use crate::gossip::inner::Gossip;

const TICK: Duration = Duration::from_millis(200);
const DECLARE_EVERY: Duration = Duration::from_secs(2);

/// A followed peer is left after this long without a stream from it.
const CONNECT_WITHIN: Duration = Duration::from_secs(3);

/// How often a follower compares its height with an orderer's, and how long a block may then take.
/// The second is above a block's default wait for private data, at the leader.
const AUDIT_EVERY: Duration = Duration::from_secs(10);
const AUDIT_GRACE: Duration = Duration::from_secs(6);

/// One channel's election. Dropping a set of tasks ends them.
struct Steering {
    candidacy: Candidacy,
    election: Election,
    role: Role,
    declared: Option<Instant>,
    /// When a follower last had a stream from its peer, or began to follow it.
    connected: Instant,
    /// A follower's one task, which ends when it is starved.
    audit: JoinSet<()>,
    /// A leader's one task for each peer of Fabric.
    pushes: BTreeMap<PkiId, JoinSet<()>>,
}

impl Gossip {
    /// Takes part in the elections of all channels, and routes their blocks, until it is dropped.
    pub async fn steer(self, source: Arc<Routed>, candidacy: Candidacy) {
        let mut all: BTreeMap<ChannelId, Steering> = BTreeMap::new();
        loop {
            let mut channels = self.0.deps.channels.list();
            channels.retain(|channel| channel.fault().is_none());
            all.retain(|id, _| channels.iter().any(|channel| channel.id() == id));
            for channel in channels {
                let steering =
                    all.entry(channel.id().clone()).or_insert_with(|| Steering::new(candidacy));
                steering.step(&self, &source, &channel);
            }
            sleep(TICK).await;
        }
    }

    /// The other peers of a channel that are alive, of any organization.
    pub(crate) fn endpoints_of(&self, channel: &Channel) -> Vec<ServerEndpoint> {
        let members = self.others_of(channel).into_iter().map(|peer| peer.member);
        members
            .filter(|member| !member.is_self && !member.endpoint.is_empty())
            .map(|member| {
                endpoint_at(member.endpoint.clone(), member.identity.claimed_msp_id(), channel)
            })
            .collect()
    }

    /// Returns when the orderers have blocks that do not arrive here.
    async fn audit(self, source: Arc<Routed>, id: ChannelId) {
        let config = || self.0.deps.channels.get(&id).map(|channel| channel.bundle());
        let height = || self.0.deps.channels.get(&id).map(|channel| channel.height());
        let source = &source;
        let read = |turn| async move {
            let config = config()?;
            let orderer = timeout(CONNECT_WITHIN, source.ordered_height(&config, turn)).await;
            Some(Heights { orderer: orderer.ok()??, own: height()? })
        };
        for turn in self.turn().. {
            sleep(AUDIT_EVERY).await;
            let lagging = read(turn).await.filter(|heights| heights.own < heights.orderer);
            let Some(before) = lagging else { continue };
            sleep(AUDIT_GRACE).await;
            if height() < Some(before.orderer)
                && read(turn).await.is_some_and(|after| is_starved(before, after))
            {
                return;
            }
        }
    }
}

impl Steering {
    fn new(candidacy: Candidacy) -> Self {
        let now = Instant::now();
        Self {
            candidacy,
            election: Election::new(candidacy, now),
            role: Role::Alone,
            declared: None,
            connected: now,
            audit: JoinSet::new(),
            pushes: BTreeMap::new(),
        }
    }

    fn step(&mut self, gossip: &Gossip, source: &Arc<Routed>, channel: &Channel) {
        let now = Instant::now();
        let linked = gossip.linked(channel);
        let followed =
            |role| linked.iter().find(|other| role == Role::Follower(other.peer.member.id));
        if let Some(followed) = followed(self.role) {
            self.judge(followed, channel, now);
        }
        let by_pushes = self.candidacy == Candidacy::Never;
        let neighbors: Vec<_> =
            linked.iter().map(|other| other.as_neighbor(channel, by_pushes)).collect();
        let role = self.election.decide(gossip.id(), channel.height(), &neighbors, now);
        source.follow(channel.id(), followed(role).map(|other| endpoint(other, channel)));
        if role != self.role {
            self.role = role;
            self.declared = None;
            self.connected = now;
            self.audit = JoinSet::new();
            self.pushes.clear();
            if let Role::Follower(_) = role {
                self.audit.spawn(gossip.clone().audit(Arc::clone(source), channel.id().clone()));
            } else if role == Role::Leader {
                tracing::info!(channel = %channel.id(), "leads its organization");
            }
        }
        if role == Role::Leader {
            self.lead(gossip, source, channel, &linked, now);
        }
    }

    fn judge(&mut self, followed: &Linked, channel: &Channel, now: Instant) {
        let member = &followed.peer.member;
        if channel.source_watch().borrow().endpoint.is_some() {
            self.connected = now;
        }
        let complaint = match self.audit.try_join_next() {
            Some(_) => Complaint::Withholds,
            None if now > self.connected + CONNECT_WITHIN => Complaint::Failed,
            None => return,
        };
        tracing::warn!(
            channel = %channel.id(), peer = member.endpoint, ?complaint, "no longer follows a peer"
        );
        self.election.complain(member.id, complaint, now);
    }

    fn lead(
        &mut self,
        gossip: &Gossip,
        source: &Arc<Routed>,
        channel: &Channel,
        linked: &[Linked],
        now: Instant,
    ) {
        if !linked.is_empty() && self.declared.is_none_or(|at| now >= at + DECLARE_EVERY) {
            gossip.declare(channel, linked);
            self.declared = Some(now);
        }
        self.pushes.retain(|_, task| task.try_join_next().is_none());
        for other in linked.iter().filter(|other| other.link.signs.lock().wants_pushes) {
            let task = self.pushes.entry(other.peer.member.id).or_default();
            if task.is_empty() {
                task.spawn(gossip.clone().push_blocks(
                    channel.id().clone(),
                    Arc::clone(&other.link),
                    Arc::clone(source),
                    endpoint(other, channel),
                ));
            }
        }
    }
}

fn endpoint(other: &Linked, channel: &Channel) -> ServerEndpoint {
    endpoint_at(other.peer.member.endpoint.clone(), &other.link.remote.org, channel)
}

fn endpoint_at(address: String, org: &MspId, channel: &Channel) -> ServerEndpoint {
    let config = channel.bundle();
    let member = config.application().and_then(|members| members.org_of(org));
    let roots = (member.into_iter())
        .flat_map(|member| {
            member.org.tls_root_certs().iter().chain(member.org.tls_intermediate_certs())
        })
        .flat_map(|pem| certificates_from_pem(pem, &address).unwrap_or_default())
        .collect();
    ServerEndpoint { address, roots }
}
