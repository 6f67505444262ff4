//! Starts a network's nodes, restarts them in turn, and stops those that the manifest no longer has.

use std::collections::BTreeSet;

use futures::future::join_all;

use super::ca_server::ca_servers;
use super::restarts::Restarts;
use super::restore::Restore;
use super::starting::{await_ready, start_node};
use crate::error::{LocalError, Unready};
use crate::network::{LocalNetwork, programs};
use crate::progress::Step;

/// Starts the nodes, and returns those that do not get ready.
pub(crate) async fn start_nodes(local: &mut LocalNetwork) -> Result<Vec<Unready>, LocalError> {
    Restore::new(local).resume_copies().await?;
    let step_progress = local.progress.clone();
    let step = Step::begin(step_progress.as_ref(), "nodes");
    let mut started = 0;
    let mut nodes = local.nodes.clone();
    // A restart waits for a quorum, which may need the orderers here that are stopped.
    nodes.sort_by_key(|node| local.network.ordering.shared && local.is_running(&node.name));
    for node in nodes {
        if Restarts::new(local).defers_restart(&node, started > 0).await {
            continue;
        }
        let was_running = local.is_running(&node.name);
        let is_new = start_node(local, &node).await?;
        started += usize::from(is_new);
        // One at a time, so that the others keep the network available.
        if is_new
            && was_running
            && let Err(unready) = await_ready(local, &node).await
        {
            return Ok(vec![unready]);
        }
    }
    let waited = join_all(local.nodes.iter().map(|node| await_ready(local, node))).await;
    let unready: Vec<Unready> = waited.into_iter().filter_map(Result::err).collect();
    let running = local.nodes.len() - started;
    step.end(format!(
        "{started} started, {running} running already, {}",
        match unready.len() {
            0 => "all ready".to_owned(),
            count => format!("{count} not ready"),
        }
    ));
    Ok(unready)
}

/// The names of the nodes and CA servers that the manifest has.
pub(crate) fn wanted_nodes(local: &LocalNetwork) -> BTreeSet<String> {
    local.nodes.iter().map(|node| node.name.clone()).chain(ca_servers(local)).collect()
}

/// Stops nodes that the manifest no longer has, but no consenter. Their ledgers stay on disk.
pub(crate) async fn stop_removed_nodes(local: &mut LocalNetwork) -> Result<(), LocalError> {
    let mut wanted = wanted_nodes(local);
    wanted.extend(Restarts::new(local).needed_surplus().await);
    let keep = |name: &str| wanted.contains(name) || name.starts_with("chaincode/");
    programs::stop_others(&mut local.state, local.progress.as_ref(), keep).await
}
