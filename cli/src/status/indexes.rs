//! The indexes in `weft status`: the peers of each channel are compared.

use std::time::Duration;

use futures::future::join_all;
use serde::Serialize;
use tokio::time::timeout;
use weft_client::ClientError;
use weft_client::inspect::printable;
use weft_local::certificates::access::Access;
use weft_local::nodes::Node;
use weft_model::text::report;
use weft_model::{Network, NodeKind};
use weft_plan::indexes::{Concern, PeerIndexes, Warning, compare};
use weft_types::ChannelId;

/// Time for a peer to list its indexes.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

/// One thing that is wrong with a chaincode's indexes.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct IndexWarning {
    /// `CHANNEL.NAME`.
    pub chaincode: String,
    /// `differ`, `building`, `leftover` or `unknown`.
    pub concern: &'static str,
    /// The index, the peers, and what to do.
    pub message: String,
}

impl IndexWarning {
    pub(super) fn line(&self) -> String {
        printable(&format!("! chaincode {}: {}", self.chaincode, self.message))
    }
}

/// The warnings of every chaincode, from the peers among `nodes`.
pub(super) async fn warnings(
    network: &Network,
    nodes: &[&Node],
    access: &Access,
) -> Vec<IndexWarning> {
    let mut all = Vec::new();
    for channel in &network.channels {
        let mut peers = nodes.to_vec();
        peers.retain(|node| {
            node.kind == NodeKind::Peer && channel.organizations.contains(&node.organization)
        });
        for chaincode in &channel.chaincodes {
            let found = of_chaincode(&peers, access, &channel.id, &chaincode.name).await;
            all.extend(found.into_iter().map(|Warning { concern, message }| IndexWarning {
                chaincode: format!("{}.{}", channel.id, chaincode.name),
                concern: word(concern),
                message,
            }));
        }
    }
    all
}

async fn of_chaincode(
    peers: &[&Node],
    access: &Access,
    channel: &ChannelId,
    chaincode: &str,
) -> Vec<Warning> {
    let asked: Vec<_> = peers.iter().map(|node| list(node, access, channel, chaincode)).collect();
    let mut compared = Vec::new();
    let mut unknown = Vec::new();
    for (answer, node) in join_all(asked).await.into_iter().zip(peers) {
        match answer {
            Ok(indexes) => compared.extend(indexes),
            Err(error) => {
                let message =
                    format!("failed to list the indexes of {}: {}", node.name, report(&error));
                unknown.push(Warning { concern: Concern::Unknown, message });
            }
        }
    }
    [compare(&compared), unknown].concat()
}

/// `None` for a peer without the chaincode's package, which endorses nothing.
async fn list(
    node: &Node,
    access: &Access,
    channel: &ChannelId,
    chaincode: &str,
) -> Result<Option<PeerIndexes>, ClientError> {
    let client = access.peer(node)?;
    let Ok(answer) = timeout(LIST_TIMEOUT, client.indexes(channel, Some(chaincode))).await else {
        let seconds = LIST_TIMEOUT.as_secs();
        return Err(ClientError::Timeout { node: node.address(), what: "its indexes", seconds });
    };
    let list = answer?;
    let peer = node.name.clone();
    Ok((!list.package_id.is_empty()).then_some(PeerIndexes { peer, indexes: list.indexes }))
}

fn word(concern: Concern) -> &'static str {
    match concern {
        Concern::Differ => "differ",
        Concern::Building => "building",
        Concern::Leftover => "leftover",
        Concern::Unknown => "unknown",
    }
}
