//! Missing writes, requested from other peers (Fabric: gossip/privdata/pull.go).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;
use weft_committer::Channel;
use weft_committer::private::{Found, Wanted};
use weft_endorsing::gossip::message::{self, PkiId};
use weft_endorsing::gossip::table::Member;
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::{PvtDataDigest, PvtDataElement};

use super::plan::{self, Plan, PullRequest};
use super::push::random;
use crate::gossip::inner::Gossip;
use crate::gossip::link::Request;
use crate::gossip::scope::Scope;

/// Most peers that are asked concurrently.
const AT_ONCE: usize = 4;
/// Time for a pull that no block waits for.
const UNHURRIED: Duration = Duration::from_secs(5);
/// Shortest useful time for a pull.
const SHORTEST: Duration = Duration::from_secs(1);

impl Gossip {
    /// Each peer gets `allowance` beyond the settings' time.
    pub(super) async fn pull_private(
        &self,
        channel: &Channel,
        wanted: Vec<Wanted>,
        allowance: Duration,
    ) -> Vec<Found> {
        let mut plan = self.plan(channel, wanted);
        let mut found = Vec::new();
        let limit = pull_limit(self.0.options.private_data.pull_timeout) + 2 * allowance;
        let asking = async {
            let mut under_way = FuturesUnordered::new();
            loop {
                while under_way.len() < AT_ONCE
                    && let Some(question) = plan.next()
                {
                    under_way.push(self.ask_for(channel, question, limit / 2));
                }
                let Some((question, answer)) = under_way.next().await else { return };
                let peer = Arc::clone(&question.peer);
                let taken = plan.take(question, answer);
                // That is no fault of a peer that joined by a snapshot, or has seen a later purge.
                if let Some(digest) = taken.wrong.first() {
                    tracing::debug!(
                        peer = %peer.endpoint, org = %peer.identity.claimed_msp_id(),
                        channel = %channel.id(), chaincode = digest.namespace,
                        collection = digest.collection, tx_id = digest.tx_id, block = digest.block,
                        dropped = taken.wrong.len(),
                        "dropped private data from a peer: it is a part of the writes, or has another hash"
                    );
                }
                found.extend(taken.found);
            }
        };
        let _ = timeout(limit, asking).await;
        let missing = plan.missing();
        tracing::debug!(channel = %channel.id(), found = found.len(), missing, "pulled private data");
        found
    }

    /// The peers to ask: first the endorsers, then those of members.
    fn plan(&self, channel: &Channel, wanted: Vec<Wanted>) -> Plan {
        let bundle = channel.bundle();
        let peers = self.channel_peers(channel).into_iter().map(|peer| peer.member);
        let mut peers: Vec<_> = peers.filter(|peer| !peer.is_self).collect();
        // One order for all writes, so that those for one peer share a request.
        peers.sort_by_cached_key(|peer| (self.0.links.is_sick(peer.id), random()));
        let by_id: BTreeMap<PkiId, &Arc<Member>> =
            peers.iter().map(|peer| (peer.id, peer)).collect();
        let mut plan = Plan::default();
        for wanted in wanted {
            let endorsers = wanted.endorsers.iter().filter_map(|it| PkiId::of(it).ok());
            let endorsers: Vec<_> = endorsers.filter_map(|id| by_id.get(&id).copied()).collect();
            let others = peers.iter().filter(|peer| {
                wanted.collection.admits(bundle.msps(), &peer.identity)
                    && endorsers.iter().all(|endorser| endorser.id != peer.id)
            });
            // An endorser that has failed comes last, as others do.
            let sick = |peer: &&Arc<Member>| self.0.links.is_sick(peer.id);
            let (sick, well): (Vec<_>, Vec<_>) = endorsers.iter().copied().partition(sick);
            let order: Vec<_> = well.into_iter().chain(others).chain(sick).cloned().collect();
            plan.add(wanted, order);
        }
        plan
    }

    async fn ask_for(
        &self,
        channel: &Channel,
        pull: PullRequest,
        limit: Duration,
    ) -> (PullRequest, Vec<PvtDataElement>) {
        let nonce = random();
        let digests = pull.digests.iter().map(|(id, keys)| PvtDataDigest {
            weft_key_hashes: keys.clone(),
            ..plan::encode(id.clone())
        });
        let message = message::private_request(nonce, channel.id(), digests.collect());
        let peer = &pull.peer;
        let request = Request { scope: Scope::of(channel), nonce, message: &message };
        let answer = match self.ask_peer(peer, request, limit).await {
            Ok(Content::PrivateRes(response)) => response.elements,
            Ok(_) => {
                tracing::warn!(peer = %peer.endpoint, "a peer sent another answer than was requested");
                Vec::new()
            }
            Err(error) => {
                tracing::debug!(peer = %peer.endpoint, %error, "failed to ask a peer for private data");
                Vec::new()
            }
        };
        (pull, answer)
    }
}

/// Time for a whole pull. It ends before the block's `timeout`, so that the writes found by then are not
/// lost.
fn pull_limit(timeout: Duration) -> Duration {
    if timeout < SHORTEST { UNHURRIED } else { timeout / 10 * 9 }
}
