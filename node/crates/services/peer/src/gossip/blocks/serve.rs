//! Blocks for Fabric's peers, which take them only over gossip. Access is checked for every message,
//! by the rule of the Deliver service.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::stream::{self, StreamExt as _};
use prost::Message as _;
use tokio::sync::Semaphore;
use tokio::time::sleep;
use weft_committer::Channel;
use weft_committer::receive::{Routed, ServerEndpoint};
use weft_endorsing::acl::EVENT_BLOCK;
use weft_endorsing::gossip::message;
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::{Envelope, GossipMessage, Payload};
use weft_rpc::clock;
use weft_types::{BlockNumber, ChannelId};

use crate::gossip::inner::Gossip;
use crate::gossip::link::Link;
use crate::gossip::remote::Remote;

/// Blocks that are pushed beyond a peer's height. Fabric drops those from its `blockBufferSize` on, 20
/// by default, and ignores them for minutes if they are sent again.
const WINDOW: u64 = 10;

/// Pushed blocks that may wait to be sent to one peer.
const QUEUED: usize = 4;

/// How often a push looks for a new announced height, and when it restarts without one.
const LOOK: Duration = Duration::from_millis(200);
const REPEAT: Duration = Duration::from_secs(15);

/// Most blocks of one answer, and the bytes beyond which it gets no second one.
const ANSWER_BLOCKS: usize = 100;
const ANSWER_BYTES: usize = 2 * 1024 * 1024;

/// Bytes of a message beside its block.
const OVERHEAD: usize = 1024;

impl Gossip {
    /// Sends a peer the blocks after its height, until the link ends or the peer takes none.
    pub(super) async fn push_blocks(
        self,
        id: ChannelId,
        link: Arc<Link>,
        source: Arc<Routed>,
        peer: ServerEndpoint,
    ) {
        let Some(mut committed) = self.announced_height(&id, &link.remote) else { return };
        // Its announcements come every 4 s, which would allow only one window in that time.
        let mut commits = source.peer_heights(&id, &peer, committed).await.chain(stream::pending());
        let room = Arc::new(Semaphore::new(QUEUED));
        let mut next = 0;
        let mut last_height = 0;
        let mut moved = Instant::now();
        while let Ok(permit) = Arc::clone(&room).acquire_owned().await {
            let Some(channel) = self.readable(&link.remote, id.as_str().as_bytes()) else { return };
            let Some(announced) = self.announced_height(&id, &link.remote) else { return };
            let height = announced.max(committed);
            if height != last_height || height >= next {
                last_height = height;
                moved = Instant::now();
            }
            if !link.is_open() || !self.keeps(&link) || moved.elapsed() > REPEAT {
                return;
            }
            next = next.max(height);
            let mut heights = channel.height_watch();
            if next - height < WINDOW && next < channel.height() {
                let Some(block) = self.payload(&channel, next).await else { return };
                self.answer(&link, message::block(&id, block), permit);
                next += 1;
                continue;
            }
            tokio::select! {
                Some(reached) = commits.next() => committed = reached,
                Ok(()) = heights.changed() => {}
                () = sleep(LOOK) => {}
            }
        }
    }

    /// Answers a request for a range of blocks with the first of them.
    pub(in crate::gossip) async fn answer_blocks(
        &self,
        remote: &Remote,
        message: GossipMessage,
    ) -> Option<Envelope> {
        let Some(Content::StateRequest(range)) = message.content else { return None };
        let Some(channel) = self.readable(remote, &message.channel) else {
            return Some(message::blocks_response(message.nonce, message.channel, Vec::new()));
        };
        let _turn = self.0.limits.turn(&remote.org).await?;
        let mut blocks = Vec::new();
        let mut bytes = 0;
        for number in (range.start_seq_num..=range.end_seq_num).take(ANSWER_BLOCKS) {
            let Some(block) = self.payload(&channel, number).await else { break };
            bytes += block.data.len();
            if bytes > ANSWER_BYTES.min(self.message_limit() / 2) && !blocks.is_empty() {
                break;
            }
            blocks.push(block);
        }
        Some(message::blocks_response(message.nonce, message.channel, blocks))
    }

    fn readable(&self, remote: &Remote, name: &[u8]) -> Option<Arc<Channel>> {
        let channel = self.common_channel(remote, name)?;
        let acl = &self.0.deps.acl;
        acl.check_authenticated(&channel.bundle(), EVENT_BLOCK, &remote.identity, clock::now())
            .ok()?;
        Some(channel)
    }

    fn announced_height(&self, channel: &ChannelId, remote: &Remote) -> Option<u64> {
        let table = self.0.table.lock();
        table
            .peers_of(channel)
            .find(|peer| peer.member.id == remote.id)
            .map(|peer| peer.state.height)
    }

    /// `None` for a block that this peer lacks, or that would end the stream by its size.
    async fn payload(&self, channel: &Channel, number: BlockNumber) -> Option<Payload> {
        let data = channel.read_block(number).await.ok()??.block().encode_to_vec();
        if data.len() + OVERHEAD > self.message_limit() {
            weft_rpc::sampled!(warn, "large block", channel = %channel.id(), number, "a block is too large for gossip");
            return None;
        }
        Some(Payload { seq_num: number, data: data.into(), private_data: Vec::new() })
    }
}
