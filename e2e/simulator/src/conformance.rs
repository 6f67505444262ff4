//! One sequence of calls with the answers that the control plane relies on. It runs on the nodes in memory
//! and on real ones, so that they cannot drift apart.

use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use tokio::time::{Instant, sleep};
use weft_client::{ClientError, Resumption};
use weft_converge::nodes::{Command, Node};
use weft_converge::{Access, NodeRef, reports};
use weft_msp::SigningIdentity;
use weft_plan::verdict::{self, Commits, Finding};
use weft_protos::board;
use weft_protos::common::{Block, Envelope, HeaderType, Status};
use weft_report::{Doubt, Fault, Role};
use weft_types::ChannelId;
use weft_types::block::config_block_hash;
use weft_types::envelope::EnvelopeSpec;
use weft_types::seek::Position;

const PATIENCE: Duration = Duration::from_secs(60);

/// Two nodes that lack a Raft channel, whose only consenter is the orderer.
pub struct Subject<'a> {
    /// Their administrators.
    pub access: &'a Access,
    /// The orderer.
    pub orderer: &'a NodeRef,
    /// A member's peer.
    pub peer: &'a NodeRef,
    /// The channel's genesis block.
    pub genesis: &'a Block,
}

/// Runs the sequence.
///
/// # Panics
/// At the first answer that differs.
pub async fn check(subject: Subject<'_>) {
    let (id, _) = weft_config::block::config_from_block(subject.genesis).unwrap();
    let (orderer, peer) = (subject.access.node(subject.orderer), subject.access.node(subject.peer));
    let suite = Suite { subject, id, orderer: orderer.unwrap(), peer: peer.unwrap() };
    suite.before_the_join().await;
    suite.join().await;
    let block = suite.order().await;
    suite.suspend(&block).await;
    suite.leave().await;
}

struct Suite<'a> {
    subject: Subject<'a>,
    id: ChannelId,
    orderer: Box<dyn Node>,
    peer: Box<dyn Node>,
}

impl Suite<'_> {
    async fn before_the_join(&self) {
        let Self { id, orderer, peer, .. } = self;
        for node in [orderer, peer] {
            assert!(!node.channels().await.unwrap().contains(&id.to_string()));
            assert_eq!(status(node.header(id, Position::Newest).await), Some(Status::NotFound));
            assert!(node.board(id, &board::Request::default(), None).await.is_err());
        }
        assert!(orderer.channel(id).await.unwrap().is_none());
        assert!(orderer.config_block(id).await.unwrap().is_none());
        assert!(peer.chain_info(id).await.is_err());
        let node = self.subject.peer.name.clone();
        assert_eq!(self.commits().await, Commits::No(Finding::NotJoined { node }));
    }

    async fn join(&self) {
        let Self { id, orderer, peer, subject } = self;
        for node in [orderer, peer] {
            node.join(subject.genesis).await.unwrap();
            assert!(node.join(subject.genesis).await.is_err(), "a second join");
            assert!(node.channels().await.unwrap().contains(&id.to_string()));
        }
        eventually("a verdict of yes", async || self.commits().await == Commits::Yes).await;
        let info = orderer.channel(id).await.unwrap().unwrap();
        assert_eq!((&*info.consensus_relation, &*info.status), ("consenter", "active"));
        assert_eq!((info.height, info.doubt, info.peers), (1, None, Some(Vec::new())));
        let hash = config_block_hash(subject.genesis).unwrap();
        assert_eq!(info.genesis_hash, Some(hash.to_string()));
        assert_eq!(orderer.role_and_term(id).await.unwrap().0, Role::Leader as u64);
        assert_eq!(peer.chain_info(id).await.unwrap().current_block_hash, Bytes::from(hash));
        assert_eq!(peer.config(id).await.unwrap().sequence, 0);
        assert_eq!(peer.first_block(id).await.unwrap(), 0);
        for node in [orderer, peer] {
            assert_eq!(node.config_block(id).await.unwrap().unwrap().data, subject.genesis.data);
            assert_eq!(status(node.header(id, Position::Block(1)).await), Some(Status::NotFound));
            let read = node.board(id, &board::Request::default(), None).await.unwrap();
            assert_eq!(read, Some(board::Answer::default()));
        }
    }

    async fn order(&self) -> Block {
        let Self { id, orderer, peer, .. } = self;
        let outsider = weft_testkit::Org::new("OutsiderMSP");
        let refusal = orderer.broadcast(&self.transaction(&outsider.client)).await;
        assert_eq!(status(refusal), Some(Status::Forbidden));
        let mut blocks = peer.blocks(id, Position::Block(0)).await.unwrap().skip(1);
        orderer.broadcast(&self.transaction(self.member())).await.unwrap();
        let block = blocks.next().await.unwrap().unwrap();
        assert_eq!(orderer.led_height(id).await.unwrap(), 2);
        assert_eq!(orderer.doubt(id).await.unwrap(), None);
        for node in [orderer, peer] {
            assert_eq!(node.block(id, 1).await.unwrap().data, block.data);
            let header = node.header(id, Position::Newest).await.unwrap();
            assert_eq!((header.header, header.data), (block.header.clone(), None));
        }
        block
    }

    async fn suspend(&self, known: &Block) {
        let Self { id, orderer, subject, .. } = self;
        let peers = [format!("own:{}@{}", subject.peer.msp_id, subject.peer.address)];
        orderer.command(id, Command::Peers(&peers)).await.unwrap();
        let resume = Command::Resume(Resumption::default());
        assert!(orderer.command(id, resume).await.is_err(), "it is not suspended");
        orderer.command(id, Command::Suspend).await.unwrap();
        let is_stuck =
            |commits| matches!(commits, Commits::No(Finding::Stuck { fault: Fault::Outdated, .. }));
        eventually("a verdict of no", async || is_stuck(self.commits().await)).await;
        let info = orderer.channel(id).await.unwrap().unwrap();
        assert_eq!((info.doubt.as_deref(), info.peers), (Some("suspended"), Some(peers.into())));
        assert_eq!(orderer.doubt(id).await.unwrap(), Some(Doubt::Suspended));
        assert_eq!(status(orderer.led_height(id).await), Some(Status::ServiceUnavailable));
        let refusal = orderer.broadcast(&self.transaction(self.member())).await;
        assert_eq!(status(refusal), Some(Status::ServiceUnavailable));
        assert_eq!(orderer.header(id, Position::Newest).await.unwrap().header, known.header);
        assert!(orderer.command(id, Command::Append(known)).await.is_err(), "it has that block");

        orderer.command(id, resume).await.unwrap();
        eventually("a verdict of yes", async || self.commits().await == Commits::Yes).await;
        orderer.broadcast(&self.transaction(self.member())).await.unwrap();
        let has_next = async || self.peer.chain_info(id).await.unwrap().height == 3;
        eventually("the next block", has_next).await;
    }

    async fn leave(&self) {
        let Self { id, orderer, .. } = self;
        orderer.command(id, Command::Leave).await.unwrap();
        eventually("its end", async || orderer.channel(id).await.unwrap().is_none()).await;
        let lacks = Commits::No(Finding::NotJoined { node: self.subject.orderer.name.clone() });
        eventually("a verdict of no", async || self.commits().await == lacks).await;
    }

    fn member(&self) -> &SigningIdentity {
        &self.subject.access.admin(&self.subject.peer.organization).unwrap().signer
    }

    fn transaction(&self, signer: &SigningIdentity) -> Envelope {
        let spec = EnvelopeSpec {
            header_type: HeaderType::EndorserTransaction,
            channel_id: Some(self.id.clone()),
            data: Bytes::new(),
            timestamp: self.subject.access.now(),
            nonce: weft_testkit::tx::nonce(),
            tls_cert_hash: Bytes::new(),
        };
        spec.sign(signer).unwrap()
    }

    async fn commits(&self) -> Commits {
        let mut witnesses = Vec::new();
        for node in [self.subject.orderer, self.subject.peer] {
            let testimony = reports::testimony(self.subject.access, node).await;
            witnesses.push(reports::witness(node, testimony));
        }
        verdict::of(self.id.as_str(), &witnesses, &[]).commits
    }
}

fn status<T>(answer: Result<T, ClientError>) -> Option<Status> {
    match answer {
        Err(ClientError::Deliver { status, .. } | ClientError::Broadcast { status, .. }) => {
            Some(status)
        }
        _ => None,
    }
}

async fn eventually(what: &str, holds: impl AsyncFn() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds().await {
        assert!(Instant::now() < deadline, "waited in vain for {what}");
        sleep(Duration::from_millis(50)).await;
    }
}
