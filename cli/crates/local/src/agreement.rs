//! Whether all nodes of a channel have the same chain: then it is ready.

use std::time::Duration;

use futures::future::{join_all, try_join_all};
use weft_client::ClientError;
use weft_converge::Access;
use weft_model::{Channel, NodeKind};
use weft_protos::common::{Block, Status};
use weft_types::seek::Position;

use super::channels::{fingerprint, node_ref};
use super::error::LocalError;
use super::layout::ORDERING;
use super::nodes::Node;
use super::runner::Runner;
use super::wait::Patience;

/// Time for a node that is behind to get its next block.
const PATIENCE: Duration = Duration::from_secs(30);

impl Runner {
    /// Waits until every orderer and peer of a channel has the blocks that the furthest one had
    /// when this began; then their first and their newest common blocks must be the same.
    pub(super) async fn await_agreement(
        &self,
        access: &Access,
        channel: &Channel,
        genesis: &Block,
    ) -> Result<(), LocalError> {
        let mut nodes: Vec<&Node> = self.nodes_of(NodeKind::Orderer).collect();
        nodes.extend(self.channel_peers(channel));
        let heights = self.heights(access, channel, &nodes).await;
        let target = heights.iter().flatten().copied().max().unwrap_or(0);
        let behind = nodes.iter().zip(heights).filter(|(_, height)| *height != Some(target));
        try_join_all(behind.map(|(node, _)| self.await_height(access, channel, node, target)))
            .await?;
        let newest = target.saturating_sub(1);
        let genesis = fingerprint(genesis);
        self.compare(
            access,
            channel,
            &nodes,
            0,
            Some(("the genesis block in the folder", genesis)),
        )
        .await?;
        if newest == 0 { Ok(()) } else { self.compare(access, channel, &nodes, newest, None).await }
    }

    /// The heights that nodes report.
    pub(super) async fn heights(
        &self,
        access: &Access,
        channel: &Channel,
        nodes: &[&Node],
    ) -> Vec<Option<u64>> {
        let asked =
            nodes.iter().map(|node| async { self.height(access, channel, node).await.ok() });
        join_all(asked).await
    }

    async fn height(
        &self,
        access: &Access,
        channel: &Channel,
        node: &Node,
    ) -> Result<u64, ClientError> {
        if node.kind == NodeKind::Peer {
            return Ok(access.peer(&node_ref(node))?.chain_info(&channel.id).await?.height);
        }
        let found = access.participation(&node_ref(node))?.channel(&channel.id).await?;
        Ok(found.map_or(0, |info| info.height))
    }

    /// A peer that has not yet seen the block which makes its organization a member does not
    /// answer its own administrator: errors are waited through, too.
    async fn await_height(
        &self,
        access: &Access,
        channel: &Channel,
        node: &Node,
        target: u64,
    ) -> Result<(), LocalError> {
        let mut patience = Patience::new(PATIENCE);
        loop {
            let found = self.height(access, channel, node).await;
            match &found {
                Ok(height) if *height >= target => return Ok(()),
                Ok(height) => patience.follow(&node.name, *height, target),
                Err(_) => {}
            }
            if patience.lasts().await {
                continue;
            }
            let step = format!("read the height of {} at {}", channel.id, node.name);
            let height = found.map_err(LocalError::step(step))?;
            let what = format!("{} has {height} of {target} blocks", node.name);
            return Err(LocalError::Channel { channel: channel.id.clone(), what });
        }
    }

    async fn compare(
        &self,
        access: &Access,
        channel: &Channel,
        nodes: &[&Node],
        number: u64,
        mut expected: Option<(&str, String)>,
    ) -> Result<(), LocalError> {
        let asked = nodes.iter().map(|node| self.block_at(access, channel, node, number));
        for (node, block) in nodes.iter().zip(try_join_all(asked).await?) {
            let Some(found) = block.as_ref().map(fingerprint) else { continue };
            let (name, expected) = expected.get_or_insert_with(|| (&node.name, found.clone()));
            if *expected != found {
                return Err(LocalError::Apart {
                    channel: channel.id.clone(),
                    number,
                    node: node.name.clone(),
                    found,
                    other: (*name).to_owned(),
                    expected: expected.clone(),
                });
            }
        }
        Ok(())
    }

    /// `None` at a peer that begins after this block, or that lacks it and cannot read its archive.
    async fn block_at(
        &self,
        access: &Access,
        channel: &Channel,
        node: &Node,
        number: u64,
    ) -> Result<Option<Block>, LocalError> {
        let mut patience = Patience::new(PATIENCE);
        loop {
            match self.ask_for_block(access, channel, node, number).await {
                Ok(block) => return Ok(block),
                // An orderer without a leader delivers no blocks for a moment.
                Err(error) if error.can_retry() && patience.lasts().await => {}
                Err(error) => {
                    let step = format!("read block {number} of {} at {}", channel.id, node.name);
                    return Err(LocalError::step(step)(error));
                }
            }
        }
    }

    async fn ask_for_block(
        &self,
        access: &Access,
        channel: &Channel,
        node: &Node,
        number: u64,
    ) -> Result<Option<Block>, ClientError> {
        if node.kind == NodeKind::Peer {
            let peer = access.peer(&node_ref(node))?;
            let refusal = match peer.block(&channel.id, number).await {
                Ok(block) => return Ok(Some(block)),
                Err(refusal) => refusal,
            };
            return match peer.first_block(&channel.id).await {
                Ok(first) if number < first => Ok(None),
                Err(ClientError::Deliver { status: Status::ServiceUnavailable, .. })
                    if !refusal.can_retry() =>
                {
                    Ok(None)
                }
                Ok(_) => Err(refusal),
                Err(error) => Err(error),
            };
        }
        let orderer = access.orderer(&node_ref(node), ORDERING)?;
        orderer.block(&channel.id, Position::Block(number)).await.map(Some)
    }
}
