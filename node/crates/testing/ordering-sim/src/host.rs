//! One orderer: its disk, and the channel that runs on it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use weft_config::Bundle;
use weft_engine::NodeId;
use weft_testkit::network::OrdererNode;
use weft_types::Signer as _;

use super::disk::Disk;
use weft_ordering::chain::{Core, Effect, Input, Submit, Ticket};
use weft_ordering::consenters::ClusterView;
use weft_ordering::protocol::NodeIdentity;
use weft_ordering::pull::{Pull, Source};
use weft_ordering::store::ChainStore;

/// Blocks that are being fetched.
pub struct Fetch {
    pub ticket: Ticket,
    pub pull: Pull,
    /// The present source, and the time by which it has to answer.
    pub asked: Option<(Source, u64)>,
}

/// An orderer asks peers for a block.
pub struct Question {
    pub host: u64,
    pub life: u64,
    pub peers: Vec<weft_config::PeerAddress>,
    pub number: u64,
}

/// An envelope on its way to the leader.
pub struct Handed {
    pub from: u64,
    pub life: u64,
    /// For an envelope that was accepted already.
    pub ticket: Option<Ticket>,
    pub to: u64,
    pub envelope: Bytes,
    pub sequence: u64,
}

/// A channel that runs.
pub struct Running {
    pub core: Core,
    pub store: Arc<ChainStore>,
    /// The effects to execute.
    pub effects: VecDeque<Effect>,
    /// A block that later effects overtake, with the time at which it is written.
    pub lagging: Option<(Effect, u64)>,
    /// Answers to effects, which come first, and other inputs.
    pub answers: VecDeque<Input>,
    pub inbox: VecDeque<Input>,
    /// Accepted envelopes.
    pub queue: VecDeque<Submit>,
    pub bundle: Arc<Bundle>,
    pub view: ClusterView,
    pub node: Option<NodeId>,
    pub fetch: Option<Fetch>,
    pub timer: Option<u64>,
    /// The writes that the disk is syncing.
    pub syncing: Option<usize>,
    pub stopping: bool,
}

impl Running {
    /// The lagging block, if it is due or the next effect has to wait for it.
    pub fn due_block(&mut self, now: u64) -> Option<Effect> {
        let is_needed = self.effects.front().is_some_and(|next| !next.may_overtake());
        self.lagging.take_if(|(_, due)| is_needed || *due <= now).map(|(block, _)| block)
    }
}

/// Why no channel runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Down {
    /// It was never joined.
    NotJoined,
    /// The process is down.
    Crashed,
    /// The channel failed, and is opened again after a while.
    Failed,
}

/// An orderer.
pub struct Host {
    pub node: OrdererNode,
    pub identity: NodeIdentity,
    pub disk: Disk,
    pub running: Option<Running>,
    pub down: Down,
    /// Why the channel has stopped last.
    pub failure: String,
    /// The number of this process, or of this opening of the channel: events for earlier ones are
    /// dropped.
    pub life: u64,
    pub paused: bool,
    /// Whether it drops all envelopes that it answers with SUCCESS.
    pub censors: bool,
    /// Whether it signs two blocks.
    pub lies: bool,
    /// Its id in a Raft channel, with the term and the index that it acknowledged last.
    pub held: Option<(NodeId, (u64, u64))>,
    /// Envelopes that were accepted here in this life and are in no block yet.
    pub holds: BTreeSet<Bytes>,
}

impl Host {
    /// Gives it other certificates.
    pub fn certify(&mut self, node: OrdererNode) {
        self.identity = identity_of(&node);
        self.node = node;
    }

    pub fn new(node: OrdererNode) -> Self {
        Self {
            identity: identity_of(&node),
            node,
            disk: Disk::default(),
            running: None,
            down: Down::NotJoined,
            failure: String::new(),
            life: 0,
            paused: false,
            censors: false,
            lies: false,
            held: None,
            holds: BTreeSet::new(),
        }
    }

    /// The channel, unless its process is stalled.
    pub fn awake(&mut self) -> Option<&mut Running> {
        self.running.as_mut().filter(|_| !self.paused)
    }

    /// Number of blocks.
    pub fn height(&self) -> u64 {
        self.running.as_ref().map_or(0, |running| running.store.height())
    }

    /// Its present state, for failures.
    pub fn describe(&self) -> String {
        let Some(running) = &self.running else { return format!("{:?}", self.down) };
        let view = running.core.view();
        let engine = view.engine.map(|engine| {
            let consenters: Vec<_> = engine.consenters.ids().collect();
            let log = (engine.first_index, engine.last_index, engine.committed, engine.applied);
            (engine.role, log, engine.catching_up_to, consenters, engine.followers)
        });
        format!(
            "height {}, {:?}, engine {engine:?}, effects {}, inbox {}, timer {:?} (due {:?}), queue {}, fetches {}, syncing {}, paused {}",
            running.store.height(),
            view.status,
            running.effects.len(),
            running.inbox.len(),
            running.timer,
            running.core.wakeup(),
            running.queue.len(),
            running.fetch.is_some(),
            running.syncing.is_some(),
            self.paused,
        )
    }
}

fn identity_of(node: &OrdererNode) -> NodeIdentity {
    NodeIdentity {
        tls_key: node.tls.certificate.public_key().spki_der().to_vec(),
        msp_identity: node.identity.serialized_identity(),
    }
}
