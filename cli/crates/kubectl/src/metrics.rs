//! The metrics of nodes, read through port-forwards.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use weft_cli::CommandError;
use weft_client::Operations;
use weft_model::NodeKind;
use weft_objects::names::port;

use super::context::Context;
use super::forward::Forward;
use super::pods;

/// Time limit for a node's metrics.
const LIMIT: Duration = Duration::from_secs(10);

/// A node whose operations port is in reach.
pub(super) struct Scraped {
    /// Its name.
    pub node: String,
    operations: Operations,
    _forward: Forward,
}

impl Scraped {
    /// Opens the way to a node's operations port; `None` for a pod of something else.
    ///
    /// # Errors
    /// Why the port cannot be reached.
    pub(super) async fn open(
        context: &Context,
        pod: &Pod,
    ) -> Result<Option<Scraped>, CommandError> {
        let Some((node, kind)) = pods::node(pod).zip(kind(pod)) else { return Ok(None) };
        let forward = Forward::open(context, &pod.name_any(), port::operations(kind)).await?;
        let operations = Operations::new(forward.address(), LIMIT);
        Ok(Some(Scraped { node: node.to_owned(), operations, _forward: forward }))
    }

    /// The metrics, in Prometheus' text format.
    ///
    /// # Errors
    /// Why the node did not answer.
    pub(super) async fn read(&self) -> Result<String, CommandError> {
        Ok(self.operations.metrics().await?)
    }
}

fn kind(pod: &Pod) -> Option<NodeKind> {
    if pods::is_peer(pod) {
        Some(NodeKind::Peer)
    } else {
        pods::is_orderer(pod).then_some(NodeKind::Orderer)
    }
}
