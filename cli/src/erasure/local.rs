//! The holders in a network of `weft up`.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use futures::future::join_all;
use weft_client::Operations;
use weft_local::checkpoint::{self, CONSOLE_INDEX};
use weft_local::nodes;
use weft_model::NodeKind;
use weft_model::text::report;

use super::holder::{Holder, Kind};
use crate::answer::CommandError;
use crate::local::network;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Its peers, the consoles' indexes in its directory, and its checkpoints.
pub(crate) async fn holders(dir: &Path) -> Result<Vec<Holder>, CommandError> {
    let mut all = stores(dir).await?;
    for summary in checkpoint::list(dir)? {
        let (name, erased_below) = match summary {
            Ok(summary) => (summary.name.to_string(), summary.erased_below),
            Err(error) => (report(&error), BTreeMap::new()),
        };
        all.push(Holder::copy(Kind::Checkpoint, name, erased_below, "you delete it".to_owned()));
    }
    Ok(all)
}

/// For each channel, the block below which all peers and consoles have erased every purged value.
pub(crate) async fn erased_below(dir: &Path) -> Result<BTreeMap<String, u64>, CommandError> {
    let mut least = BTreeMap::new();
    for holder in stores(dir).await? {
        for (channel, height) in holder.erased_below? {
            let least = least.entry(channel).or_insert(u64::MAX);
            *least = height.unwrap_or(0).min(*least);
        }
    }
    Ok(least)
}

async fn stores(dir: &Path) -> Result<Vec<Holder>, CommandError> {
    let (layout, mut state, network) = network(dir)?;
    let nodes = nodes::nodes(&network, &layout, &mut state)?;
    let peers = nodes.iter().filter(|node| node.kind == NodeKind::Peer);
    let ask = async |peer: &nodes::Node| {
        let port = Operations::new(peer.operations_address(), ANSWER_TIMEOUT);
        Holder::peer(&peer.name, peer.msp_id.as_str(), Ok(&port)).await
    };
    let mut all = join_all(peers.map(ask)).await;
    for organization in &network.organizations {
        let index = layout.organization(&organization.name).join(CONSOLE_INDEX);
        if index.exists() {
            let found = weft_console::erased_in_file(index).await.map_err(|error| report(&error));
            all.push(Holder::console(organization.name.clone(), found));
        }
    }
    Ok(all)
}
