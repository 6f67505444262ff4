//! Peers that join a channel by a snapshot. [`weft_plan::snapshots`] decides each step.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::sleep;
use weft_client::ClientError;
use weft_model::SnapshotJoin;
use weft_model::text::report;
use weft_plan::Waiting;
use weft_plan::endorsers::would_do;
use weft_plan::snapshots::{Chain, Holder, Step, decide};
use weft_protos::snapshots::{Completed, JoinRequest, JoinStatus};

use super::newest::Current;
use super::view::View;
use crate::node_ref::NodeRef;

/// The reason of a wait during which a snapshot is written or read.
pub const JOINING_BY_SNAPSHOT: &str = "JoiningBySnapshot";

/// How long a failed join is shown before it is tried again.
const RETRY_SECONDS: u64 = 30;

/// How long the heights are watched to see whether a channel is busy.
const WATCH: Duration = Duration::from_millis(500);

/// How far a peer's join has come.
pub(super) enum Joining {
    /// No snapshot is wanted, or the channel is new.
    FromGenesis,
    /// One is wanted and not to be had, so the peer begins with the genesis block.
    NoSource,
    /// The peer has begun to read the snapshot at this block.
    Begun(u64),
    Waiting(Waiting),
}

fn waits(node: &NodeRef, why: &str) -> Joining {
    let message = format!("{} joins by a snapshot: {why}", node.name);
    Joining::Waiting(Waiting::new(JOINING_BY_SNAPSHOT, message))
}

fn stuck(node: &NodeRef, why: &str) -> Joining {
    let message = format!("{} cannot join by a snapshot: {why}", node.name);
    Joining::Waiting(Waiting::new("SnapshotFailed", message))
}

/// The joins by a snapshot on one channel.
pub(super) struct SnapshotJoins<'r> {
    pub(super) view: &'r View<'r>,
}

impl SnapshotJoins<'_> {
    /// Takes the next step for a peer that lacks the channel.
    pub(super) async fn join(&self, node: &NodeRef) -> Joining {
        let Some(wanted) = self.view.input.snapshot_joins.get(&node.msp_id) else {
            return Joining::FromGenesis;
        };
        let Some(current) = self.view.current.as_ref().filter(|_| self.view.height() > 1) else {
            return Joining::FromGenesis;
        };
        let stepped = self.snapshot_step(node, wanted, current).await;
        stepped.unwrap_or_else(|error| stuck(node, &report(&error)))
    }

    async fn snapshot_step(
        &self,
        node: &NodeRef,
        wanted: &SnapshotJoin,
        current: &Current,
    ) -> Result<Joining, ClientError> {
        let peer = self.view.access.peer(node)?;
        let status =
            self.view.access.within(node, "its join", peer.snapshot_join(self.view.id)).await?;
        if status.in_progress {
            let why = format!("it has read {} MiB from {}", status.read >> 20, status.source);
            return Ok(waits(node, &why));
        }
        if !status.failure.is_empty() && status.failed_seconds_ago < RETRY_SECONDS {
            let JoinStatus { failure, source, block, .. } = status;
            let why = format!(
                "{failure}; after `weft snapshot delete {block}` at {source}, a new one is written"
            );
            return Ok(stuck(node, &why));
        }
        if status.block > 0 && status.failure.is_empty() {
            return Ok(waits(node, "it has read all of it"));
        }
        let suffice = |msp_ids: &[String]| {
            msp_ids.iter().any(|id| id == node.msp_id.as_str())
                || (!msp_ids.is_empty()
                    && wanted.policy.as_ref().is_some_and(|policy| would_do(policy, msp_ids)))
        };
        let mut sources: Vec<&NodeRef> = (self.view.input.peers.iter())
            .filter(|other| other.msp_id == node.msp_id || wanted.names(&other.msp_id))
            .filter(|other| self.has_channel(other) != Some(false))
            .collect();
        if !suffice(&msp_ids(&sources)) {
            return Ok(Joining::NoSource);
        }
        // A join from the genesis block cannot be taken back, so a silent peer is waited for.
        let silent = sources.iter().copied().find(|other| self.has_channel(other).is_none());
        sources.retain(|other| self.has_channel(other).is_some());
        if let Some(silent) = silent.filter(|_| !suffice(&msp_ids(&sources))) {
            return Ok(waits(node, &format!("{} does not answer", silent.name)));
        }
        if sources.iter().any(|other| other.msp_id == node.msp_id) {
            sources.retain(|other| other.msp_id == node.msp_id);
        } else {
            sleep(WATCH).await;
        }
        // The source of a failed join comes last.
        sources.sort_by_key(|other| other.endpoint.to_string() == status.source);
        let (holders, refusal) = self.holders(&sources).await;
        sources.retain(|other| holders.iter().any(|holder| holder.name == other.name));
        if let Some(refusal) = refusal.filter(|_| !suffice(&msp_ids(&sources))) {
            return Err(refusal);
        }
        let chain = Chain {
            height: self.view.height(),
            config_block: current.block.header.as_ref().map_or(0, |header| header.number),
            is_busy: holders.iter().any(|holder| holder.listing.height > self.view.height()),
        };
        Ok(match decide(&holders, chain, suffice) {
            Step::Wait(why) => waits(node, &why),
            Step::Stuck(why) => stuck(node, &why),
            Step::Request(asked, block) => {
                let asked: Vec<&NodeRef> = asked.into_iter().map(|index| sources[index]).collect();
                waits(node, &self.request_snapshots(&asked, block).await)
            }
            Step::Join(index, snapshot) => {
                let block = snapshot.block;
                let request = join_request(current, sources[index], snapshot);
                self.view
                    .access
                    .within(node, "joining the channel", peer.join_from_peer(&request))
                    .await?;
                Joining::Begun(block)
            }
        })
    }

    /// `None` if the peer does not answer.
    fn has_channel(&self, node: &NodeRef) -> Option<bool> {
        let heights = self.view.seen.peers.get(&node.name)?.heights.as_ref()?;
        Some(heights.get(self.view.id.as_str()).is_some_and(|height| *height > 0))
    }

    /// Those that list their snapshots, and the error of one that does not.
    async fn holders(&self, nodes: &[&NodeRef]) -> (Vec<Holder>, Option<ClientError>) {
        let asked = nodes.iter().map(|node| async move {
            let call = async { self.view.access.peer(node)?.snapshots(self.view.id).await };
            let listing = self.view.access.within(node, "its snapshots", call).await?;
            Ok(Holder { name: node.name.clone(), msp_id: node.msp_id.to_string(), listing })
        });
        let mut holders = Vec::new();
        let mut refusal = None;
        for answer in join_all(asked).await {
            match answer {
                Ok(holder) => holders.push(holder),
                Err(error) => refusal = Some(error),
            }
        }
        (holders, refusal)
    }

    /// Says what came of it. A peer refuses if it has passed the block meanwhile, which the next
    /// step makes good.
    async fn request_snapshots(&self, nodes: &[&NodeRef], block: u64) -> String {
        let asked = nodes.iter().map(|node| async move {
            let call =
                async { self.view.access.peer(node)?.request_snapshot(self.view.id, block).await };
            match self.view.access.within(node, "a snapshot", call).await {
                Ok(()) => format!("{} writes one", node.name),
                Err(error) => report(&error),
            }
        });
        join_all(asked).await.join(", ")
    }
}

fn msp_ids(nodes: &[&NodeRef]) -> Vec<String> {
    nodes.iter().map(|node| node.msp_id.to_string()).collect()
}

fn join_request(current: &Current, source: &NodeRef, snapshot: Completed) -> JoinRequest {
    let config = &current.bundle;
    let member = config.application().and_then(|members| members.org_of(&source.msp_id));
    let tls_roots = member
        .map(|member| [member.org.tls_root_certs(), member.org.tls_intermediate_certs()].concat());
    JoinRequest {
        channel: config.channel_id().to_string(),
        hash_algorithm: config.suite().hash_name().to_owned(),
        address: source.endpoint.to_string(),
        tls_roots: tls_roots.unwrap_or_default(),
        snapshot: Some(snapshot),
    }
}
