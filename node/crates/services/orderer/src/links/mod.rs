//! Connections to the other consenters of a channel (Fabric: `orderer/common/cluster`).
//!
//! A node opens up to three streams to every other consenter, each with its first message: one for
//! each [`Lane`] of the engine, and one for envelopes that are forwarded to the leader, which shares
//! the connection for data. Queues are bounded, and broken streams are opened again.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `keyed` | streams of `orderer.Cluster`, for consenters that are known by their TLS keys |
//! | `signed` | streams of `orderer.ClusterNodeService`, for those that sign |
//! | `target` | what both share |

mod keyed;
mod signed;
mod target;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};
use tracing::debug;
use weft_base::Backoff;
use weft_base::shares::Shares;
use weft_engine::{Lane, NodeId};
use weft_ordering::consenters::{ClusterView, Node};
use weft_protos::orderer::{SubmitRequest, SubmitResponse};
use weft_rpc::budget::counted;
use weft_rpc::connect::{ChannelPool, ClientIdentity, Endpoint, EndpointTls, Roots};
use weft_rpc::tls::certificates_from_pem;
use weft_types::ChannelId;

pub(crate) use target::{LinkOptions, SilentNodes};
use target::{Lost, Outgoing, Target};

use crate::budgets::SMALL_MESSAGE_BYTES;

/// Envelopes that may wait to be forwarded to one node.
const SUBMIT_QUEUE: usize = 1024;
/// First and longest wait before a stream is opened again.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_millis(500));

struct Link {
    /// This node's id, and the other node.
    ends: (NodeId, Node),
    data: mpsc::Sender<Outgoing>,
    control: mpsc::Sender<Outgoing>,
    submits: mpsc::Sender<Outgoing>,
    channel: ChannelId,
    /// The large messages of all channels that wait for the other node.
    unsent: Shares<ChannelId>,
}

impl Link {
    fn send(&self, lane: Lane, mut message: Bytes) -> bool {
        if message.len() > SMALL_MESSAGE_BYTES {
            let bytes = self.unsent.fitted(message.len());
            let Ok(share) = self.unsent.try_take(&self.channel, bytes) else { return false };
            message = counted(message, share);
        }
        let queue = match lane {
            Lane::Data => &self.data,
            Lane::Control => &self.control,
        };
        queue.try_send(Outgoing::Message(message)).is_ok()
    }
}

/// The future answer to a forwarded envelope. An error means that there is none: the connection was
/// lost, or the consenters of the channel do not answer.
pub type Submitted = oneshot::Receiver<SubmitResponse>;

/// Links to the other consenters of a channel.
#[derive(Default)]
pub struct Links {
    links: BTreeMap<NodeId, Arc<Link>>,
}

impl Links {
    /// Links to all nodes of `view` except `node`. Links of `before` to unchanged nodes are kept.
    pub(crate) fn new(
        channel: &ChannelId,
        node: NodeId,
        view: &ClusterView,
        before: &Links,
        options: &LinkOptions,
    ) -> Self {
        let others = view.nodes().iter().filter(|(id, _)| **id != node);
        let links = others.map(|(&id, other)| {
            let ends = (node, other.clone());
            let kept = before.links.get(&id).filter(|link| link.ends == ends);
            let link = kept.cloned().unwrap_or_else(|| Arc::new(open(channel, id, ends, options)));
            (id, link)
        });
        Self { links: links.collect() }
    }

    /// Queues a message of the engine; `false` if the node is unknown or its queue is full.
    pub(crate) fn send(&self, to: NodeId, lane: Lane, message: Bytes) -> bool {
        self.links.get(&to).is_some_and(|link| link.send(lane, message))
    }

    /// Queues an envelope for the leader; `None` if the node is unknown or its queue is full.
    pub fn submit(&self, to: NodeId, request: SubmitRequest) -> Option<Submitted> {
        let (sender, receiver) = oneshot::channel();
        let link = self.links.get(&to)?;
        link.submits.try_send(Outgoing::Submit(request, sender)).ok()?;
        Some(receiver)
    }
}

fn open(channel: &ChannelId, id: NodeId, ends: (NodeId, Node), options: &LinkOptions) -> Link {
    let (own_id, node) = &ends;
    let start = |pool: &ChannelPool, buffer: usize| {
        let (sender, queue) = mpsc::channel(buffer.max(1));
        let target = Target {
            channel: channel.clone(),
            own_id: *own_id,
            id,
            endpoint: endpoint(node),
            pool: pool.clone(),
            recent_bytes: AtomicUsize::new(0),
            options: options.clone(),
        };
        let task = Task { target, signs: node.identity.is_some(), queue };
        options.runtime.spawn(task.run());
        sender
    };
    let data = start(&options.pool, options.send_buffer);
    let control = start(&options.control_pool, options.send_buffer);
    let submits = start(&options.pool, SUBMIT_QUEUE);
    let unsent = options.budgets.outgoing(&node.endpoint.to_string());
    Link { ends, data, control, submits, channel: channel.clone(), unsent }
}

/// The node in the configuration: its address, and its pinned certificate.
pub(crate) fn endpoint(node: &Node) -> Endpoint {
    let pinned = certificates_from_pem(&node.server_tls_cert, "a consenter's certificate").ok();
    let tls = EndpointTls {
        server_name: None,
        roots: Roots::Node,
        pinned: pinned.and_then(|certificates| certificates.into_iter().next()),
        client: ClientIdentity::Node,
    };
    Endpoint { address: node.endpoint.to_string(), tls: Some(tls) }
}

struct Task {
    target: Target,
    /// Whether the consenters of the channel sign their streams.
    signs: bool,
    queue: mpsc::Receiver<Outgoing>,
}

/// Why a stream ended.
enum Ended {
    /// The queue is closed.
    Closed,
    /// It broke after this time.
    Broken(Duration),
}

impl Task {
    async fn run(mut self) {
        let mut backoff = BACKOFF.first;
        while let Some(first) = self.queue.recv().await {
            // Boxed, because most links never open their stream.
            match Box::pin(self.stream(first)).await {
                Ended::Closed => return,
                Ended::Broken(after) if after > BACKOFF.longest => backoff = BACKOFF.first,
                Ended::Broken(_) => backoff = BACKOFF.after(backoff),
            }
            let _ = self.target.options.unreachable.try_send(self.target.id);
            if self.queue.is_closed() {
                // The last messages are tried once.
                return;
            }
            sleep(backoff).await;
        }
    }

    async fn stream(&mut self, first: Outgoing) -> Ended {
        let opened = Instant::now();
        let Self { target, signs, queue } = self;
        let exchanged = match signs {
            true => signed::exchange(target, first, queue).await,
            false => keyed::exchange(target, first, queue).await,
        };
        match exchanged {
            Ok(()) => Ended::Closed,
            Err(Lost { error, stale }) => {
                let Target { channel, id: node, endpoint, .. } = target;
                debug!(%channel, node, address = endpoint.address, error, "lost a stream");
                if stale {
                    target.pool.forget(endpoint);
                }
                Ended::Broken(opened.elapsed())
            }
        }
    }
}
