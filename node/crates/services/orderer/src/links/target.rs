//! The other end of a stream, and what the streams of both services share.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use parking_lot::RwLock;
use prost::Message;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use weft_engine::{NodeId, transfer_ms};
use weft_msp::CurrentIdentity;
use weft_protos::etcdraft::ClusterMetadata;
use weft_protos::orderer::{SubmitRequest, SubmitResponse};
use weft_rpc::connect::{ChannelPool, Endpoint};
use weft_types::ChannelId;

use crate::budgets::Budgets;
use crate::context::Context;

/// Messages handed to the transport ahead of it.
pub(super) const STREAM_BUFFER: usize = 16;
/// Time for the last messages of a stream to get out.
pub(super) const LAST_WORDS: Duration = Duration::from_secs(1);

/// The nodes that do not answer forwarded envelopes: Fabric's. Their own streams show it, so it is
/// known before one of them can lead.
#[derive(Clone, Default)]
pub(crate) struct SilentNodes(Arc<RwLock<BTreeSet<NodeId>>>);

impl SilentNodes {
    pub fn contains(&self, node: NodeId) -> bool {
        self.0.read().contains(&node)
    }

    pub fn set(&self, node: NodeId, silent: bool) {
        if self.contains(node) == silent {
            return;
        }
        let mut nodes = self.0.write();
        let _ = if silent { nodes.insert(node) } else { nodes.remove(&node) };
    }
}

/// The options of all links of a channel.
#[derive(Clone)]
pub(crate) struct LinkOptions {
    pub(super) pool: ChannelPool,
    pub(super) control_pool: ChannelPool,
    pub(super) identity: CurrentIdentity,
    pub(super) budgets: Arc<Budgets>,
    pub(super) send_buffer: usize,
    pub(super) rpc_timeout: Duration,
    pub(super) max_message: usize,
    /// The nodes that the leader hears, as `etcdraft.ClusterMetadata`; empty on other nodes. Fabric's
    /// orderers refuse changes of the consenters without it.
    pub(super) metadata: Arc<ArcSwap<Bytes>>,
    pub(super) silent: SilentNodes,
    pub(super) unreachable: mpsc::Sender<NodeId>,
    pub(super) runtime: tokio::runtime::Handle,
}

impl LinkOptions {
    /// Options by the orderer's settings. `unreachable` receives nodes whose stream broke.
    pub fn new(context: &Context, silent: SilentNodes, unreachable: mpsc::Sender<NodeId>) -> Self {
        let settings = &context.settings;
        Self {
            pool: context.pool.clone(),
            control_pool: context.control_pool.clone(),
            identity: context.identity.clone(),
            budgets: Arc::clone(&context.budgets),
            send_buffer: settings.cluster.send_buffer,
            rpc_timeout: settings.cluster.rpc_timeout,
            max_message: settings.limits.max_message_bytes,
            metadata: Arc::default(),
            silent,
            unreachable,
            runtime: context.runtime.clone(),
        }
    }

    /// Sets the nodes that this leader hears; none on other nodes.
    pub fn set_active(&self, active_nodes: Vec<NodeId>) {
        let metadata = Bytes::from(ClusterMetadata { active_nodes }.encode_to_vec());
        if **self.metadata.load() != metadata {
            self.metadata.store(Arc::new(metadata));
        }
    }
}

/// What a link sends.
pub(super) enum Outgoing {
    Message(Bytes),
    Submit(SubmitRequest, oneshot::Sender<SubmitResponse>),
}

/// How a stream was lost.
pub(super) struct Lost {
    pub error: String,
    /// Whether the connection must not be used again.
    pub stale: bool,
}

impl Lost {
    pub fn broken(error: String) -> Self {
        Self { error, stale: false }
    }

    pub fn stuck(error: &str) -> Self {
        Self { error: error.to_owned(), stale: true }
    }
}

/// Another consenter of a channel.
pub(super) struct Target {
    pub channel: ChannelId,
    /// This node's id.
    pub own_id: NodeId,
    pub id: NodeId,
    pub endpoint: Endpoint,
    /// The connections of this stream's lane.
    pub pool: ChannelPool,
    /// About the size of the largest request that the transport may still have.
    pub recent_bytes: AtomicUsize,
    pub options: LinkOptions,
}

impl Target {
    /// The time after which a stream without progress counts as stuck.
    pub fn patience(&self) -> Duration {
        let bytes = self.recent_bytes.load(Ordering::Relaxed);
        self.options.rpc_timeout.saturating_add(Duration::from_millis(transfer_ms(bytes)))
    }

    /// The time that a limit adds for the node's distance.
    pub fn allowance(&self) -> Duration {
        self.pool.connector().round_trips().allowance(&self.endpoint.address, 0)
    }

    /// Hands a request to the transport.
    pub async fn hand_over<T: Message>(
        &self,
        request: T,
        stream: &mpsc::Sender<T>,
    ) -> Result<(), Lost> {
        let earlier = self.recent_bytes.load(Ordering::Relaxed);
        let faded = earlier - earlier / (4 * STREAM_BUFFER);
        self.recent_bytes.store(faded.max(request.encoded_len()), Ordering::Relaxed);
        match timeout(self.patience(), stream.send(request)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(Lost::broken("the connection is closed".to_owned())),
            Err(_) => Err(Lost::stuck("the stream makes no progress")),
        }
    }
}
