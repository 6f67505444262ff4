//! Whether all nodes of a channel have the same chain: then it is ready.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use weft_client::ClientError;
use weft_converge::Access;
use weft_converge::channel::find_fork;
use weft_model::{Channel, Network, NodeKind};
use weft_protos::common::Block;
use weft_types::seek::Position;

use super::founding::fingerprint;
use crate::directory::layout::{Layout, ORDERING};
use crate::error::LocalError;
use crate::network::LocalNetwork;
use crate::network::reach::own_nodes;
use crate::nodes::{Node, node_ref};
use crate::wait::Patience;

/// Time for a node that is behind to get its next block.
const PATIENCE: Duration = Duration::from_secs(30);

/// The wait for the nodes of one channel.
pub(crate) struct Agreement<'a> {
    local: &'a LocalNetwork,
    access: &'a Access,
    channel: &'a Channel,
}

impl<'a> Agreement<'a> {
    pub(crate) fn new(local: &'a LocalNetwork, access: &'a Access, channel: &'a Channel) -> Self {
        Self { local, access, channel }
    }

    /// Waits until every orderer and peer of a channel has the blocks that the furthest one had
    /// when this began, and every orderer serves them. [`weft_converge::channel::converge`] has
    /// compared their chains.
    pub(crate) async fn await_agreement(&self, genesis: &Block) -> Result<(), LocalError> {
        let mut nodes: Vec<&Node> = self.local.nodes_of(NodeKind::Orderer).collect();
        nodes.extend(self.local.channel_peers(self.channel));
        let heights = self.heights(&nodes).await;
        let target = heights.iter().flatten().copied().max().unwrap_or(0);
        let behind = nodes.iter().zip(heights).filter(|(_, height)| *height != Some(target));
        try_join_all(behind.map(|(node, _)| self.await_height(node, target))).await?;
        nodes.retain(|node| node.kind == NodeKind::Orderer);
        try_join_all(nodes.iter().map(|node| self.await_genesis(node, genesis))).await?;
        Ok(())
    }

    /// The heights that nodes report.
    pub(crate) async fn heights(&self, nodes: &[&Node]) -> Vec<Option<u64>> {
        let asked = nodes.iter().map(|node| async { self.height(node).await.ok() });
        join_all(asked).await
    }

    async fn height(&self, node: &Node) -> Result<u64, ClientError> {
        if node.kind == NodeKind::Peer {
            return Ok(self
                .access
                .peer(&node_ref(node))?
                .chain_info(&self.channel.id)
                .await?
                .height);
        }
        let found = self.access.participation(&node_ref(node))?.channel(&self.channel.id).await?;
        Ok(found.map_or(0, |info| info.height))
    }

    /// A peer that has not yet seen the block which makes its organization a member does not
    /// answer its own administrator: errors are waited through, too.
    async fn await_height(&self, node: &Node, target: u64) -> Result<(), LocalError> {
        let mut patience = Patience::new(PATIENCE);
        loop {
            let found = self.height(node).await;
            match &found {
                Ok(height) if *height >= target => return Ok(()),
                Ok(height) => patience.follow(&node.name, *height, target),
                Err(_) => {}
            }
            if patience.lasts().await {
                continue;
            }
            let step = format!("read the height of {} at {}", self.channel.id, node.name);
            let height = found.map_err(LocalError::step(step))?;
            let what = format!("{} has {height} of {target} blocks", node.name);
            return Err(LocalError::Channel { channel: self.channel.id.clone(), what });
        }
    }

    /// Waits until an orderer serves the channel, and checks that it is the directory's.
    async fn await_genesis(&self, node: &Node, genesis: &Block) -> Result<(), LocalError> {
        let failed =
            || LocalError::step(format!("read block 0 of {} at {}", self.channel.id, node.name));
        let orderer = self.access.orderer(&node_ref(node), ORDERING).map_err(failed())?;
        let mut patience = Patience::new(PATIENCE);
        let found = loop {
            match orderer.block(&self.channel.id, Position::Block(0)).await {
                Ok(block) => break fingerprint(&block),
                // An orderer without a leader delivers no blocks for a moment.
                Err(error) if error.can_retry() && patience.lasts().await => {}
                Err(error) => return Err(failed()(error)),
            }
        };
        let expected = fingerprint(genesis);
        if found == expected {
            return Ok(());
        }
        let what = format!(
            "block 0 is {found} at {} and {expected} in the directory: they are different chains; \
             stop the network, and keep a copy of its directory before you change it",
            node.name
        );
        Err(LocalError::Apart { channel: self.channel.id.clone(), what })
    }
}

/// The channels that have forked, here or at other owners, each with the nodes that differ. Of the
/// nodes here, only those that are `answering` are asked.
pub async fn find_forks(
    layout: &Layout,
    network: &Network,
    answering: &[&Node],
) -> BTreeMap<String, String> {
    let mut asked = Vec::new();
    for channel in &network.channels {
        let Ok((access, mut nodes)) = own_nodes(layout, network, &channel.id) else { continue };
        nodes.retain(|node| answering.iter().any(|known| known.name == node.name));
        asked.push(async move {
            let fork = find_fork(&access, &nodes, &channel.id).await?;
            Some((channel.id.to_string(), fork.message))
        });
    }
    join_all(asked).await.into_iter().flatten().collect()
}
