//! Whether a shared channel may have something new for this owner.
//!
//! A turn reads and verifies configs and statements at every owner's nodes. In between, a supervisor
//! only compares a few answers with the last ones. They decide nothing, so they are not verified.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{join, join_all};
use prost::Message as _;
use tokio::time::timeout;
use weft_converge::channel::{ChannelOutcome, anchor_peers};
use weft_converge::{Access, NodeRef};
use weft_crypto::{Digest, sha256};
use weft_model::NodeKind;
use weft_protos::board::Request;
use weft_types::ChannelId;

/// A node that takes longer counts as having no news in this poll.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// The nodes that are polled, and their last answers.
#[derive(Default)]
pub(crate) struct News {
    access: Access,
    /// The nodes here, then one peer of each other member.
    nodes: Vec<NodeRef>,
    /// By the name of the node.
    boards: BTreeMap<String, Digest>,
    /// The number of the first node's newest config block.
    config: Option<u64>,
}

impl News {
    /// Polls `own` nodes and the other members of an outcome from now on. Those are asked in the name
    /// of the first own node's organization.
    pub(crate) fn follow(&mut self, access: &Access, own: Vec<NodeRef>, outcome: &ChannelOutcome) {
        self.access = access.clone();
        self.nodes = own;
        self.nodes.retain(|node| outcome.joined.contains(&node.name));
        let (Some(first), Some(bundle)) = (self.nodes.first(), &outcome.bundle) else { return };
        self.access = access.trusting(&first.organization, bundle);
        let mut others =
            anchor_peers(&self.access, bundle, |member| !outcome.own.contains(&member.msp_id));
        others.dedup_by(|later, earlier| later.msp_id == earlier.msp_id);
        self.nodes.extend(others);
    }

    /// Whether an answer differs from the last one.
    pub(crate) async fn has_any(&mut self, channel: &ChannelId) -> bool {
        let mut asked = Vec::new();
        for node in &self.nodes {
            asked.push(board_digest(&self.access, node, channel));
        }
        let config = config_number(&self.access, self.nodes.first(), channel);
        let (boards, config) = join(join_all(asked), config).await;
        let mut has_news = config.is_some() && config != self.config;
        self.config = config.or(self.config);
        for (node, digest) in self.nodes.iter().zip(boards) {
            let Some(digest) = digest else { continue };
            has_news |= self.boards.insert(node.name.clone(), digest) != Some(digest);
        }
        self.boards.retain(|name, _| self.nodes.iter().any(|node| node.name == *name));
        has_news
    }
}

async fn board_digest(access: &Access, node: &NodeRef, channel: &ChannelId) -> Option<Digest> {
    let board = access.board(node).ok()?;
    let request = Request::default();
    let answer = timeout(ANSWER_TIMEOUT, board.exchange(channel, &request)).await.ok()?.ok()??;
    Some(sha256(&answer.encode_to_vec()))
}

async fn config_number(
    access: &Access,
    node: Option<&NodeRef>,
    channel: &ChannelId,
) -> Option<u64> {
    let node = node?;
    let block = match node.kind {
        NodeKind::Peer => {
            let peer = access.peer(node).ok()?;
            timeout(ANSWER_TIMEOUT, peer.config_block(channel)).await.ok()?.ok()?
        }
        NodeKind::Orderer => {
            let participation = access.participation(node).ok()?;
            timeout(ANSWER_TIMEOUT, participation.config_block(channel)).await.ok()?.ok()??
        }
    };
    block.header.map(|header| header.number)
}
