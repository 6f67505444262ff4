//! What an orderer has of a channel. One that is run here says so at its participation API. That of
//! another one belongs to its operators: such an orderer is known by the blocks that it delivers.

use std::collections::BTreeMap;

use weft_client::ClientError;
use weft_model::NodeKind;
use weft_plan::facts::OrdererChannel;
use weft_protos::common::Block;
use weft_types::ChannelId;
use weft_types::seek::Position;

use crate::access::{Access, NodeRef};

/// The newest config block of a node; `None` when an orderer has not joined.
pub(crate) async fn config_block(
    access: &Access,
    node: &NodeRef,
    channel: &ChannelId,
) -> Result<Option<Block>, ClientError> {
    if node.kind == NodeKind::Peer {
        return access.peer(node)?.config_block(channel).await.map(Some);
    }
    if node.participation.is_some() {
        return access.participation(node)?.config_block(channel).await;
    }
    access.orderer(node, &node.organization)?.config_block(channel).await.map(Some)
}

/// A channel as a consenter without a participation API shows it. One that has no leader refuses to
/// deliver.
pub(crate) async fn delivered(
    access: &Access,
    node: &NodeRef,
    channel: &ChannelId,
) -> Result<BTreeMap<String, OrdererChannel>, ClientError> {
    let orderer = access.orderer(node, &node.organization)?;
    let newest = orderer.block(channel, Position::Newest).await?;
    let facts = OrdererChannel {
        height: newest.header.map_or(0, |header| header.number + 1),
        relation: "consenter".to_owned(),
        status: "active".to_owned(),
        ..OrdererChannel::default()
    };
    Ok(BTreeMap::from([(channel.to_string(), facts)]))
}
