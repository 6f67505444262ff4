//! Asks nodes for their [reports](weft_report), and gives a channel's verdict by them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use weft_client::ClientError;
use weft_model::text::report as text_of;
use weft_plan::facts::Observation;
use weft_plan::verdict::{self, Commits, Testimony, Verdict, Witness};
use weft_report::NodeReport;

use crate::access::Access;
use crate::node_ref::NodeRef;
use crate::testimonies::RECENT;

/// The oldest report that may say that a channel does not work.
const LATEST: Duration = Duration::from_millis(250);

/// A node's report, with what it knows now.
///
/// # Errors
/// [`ClientError`] when the node does not answer, or its answer cannot be read.
pub async fn read(access: &Access, node: &NodeRef) -> Result<NodeReport, ClientError> {
    ask(access, node, false).await
}

/// A node's report after it has asked the orderers again, which may take three seconds.
pub async fn testimony(access: &Access, node: &NodeRef) -> Testimony {
    match ask(access, node, true).await {
        Ok(report) => Testimony::Report(Arc::new(report)),
        Err(error) => Testimony::Silent(text_of(&error)),
    }
}

async fn ask(access: &Access, node: &NodeRef, is_live: bool) -> Result<NodeReport, ClientError> {
    let operations = node.operations.as_deref().ok_or_else(|| ClientError::Answer {
        node: node.name.clone(),
        what: "its operations port is unknown".to_owned(),
    })?;
    access.nodes().report(operations, is_live).await
}

/// A node with its testimony, and without knowledge of its contracts.
pub fn witness(node: &NodeRef, testimony: Testimony) -> Witness {
    let address = node.endpoint.to_string();
    Witness {
        name: node.name.clone(),
        kind: node.kind,
        address,
        testimony,
        stopped_contracts: BTreeSet::new(),
    }
}

/// The verdict on a channel whose nodes were `seen` just now. All channels share a node's recent report.
/// `contracts` has each chaincode's name, with the peers for which no process of it runs.
pub async fn verdict(
    access: &Access,
    nodes: &[NodeRef],
    seen: &Observation,
    channel: &str,
    contracts: &BTreeMap<String, BTreeSet<String>>,
) -> Verdict {
    let names: Vec<&str> = contracts.keys().map(String::as_str).collect();
    let by_reports_within = async |age: Duration| {
        let own = nodes.iter().filter(|node| node.operations.is_some());
        let asked = own.map(|node| async move {
            // Another request would only cost the time again.
            let testimony = match seen.answered(&node.name) {
                true => recent(access, node, age).await,
                false => Testimony::Silent("it is down or unreachable".to_owned()),
            };
            let stopped = contracts.iter().filter(|(_, peers)| peers.contains(&node.name));
            let stopped_contracts = stopped.map(|(name, _)| name.clone()).collect();
            Witness { stopped_contracts, ..witness(node, testimony) }
        });
        verdict::of(channel, &join_all(asked).await, &names)
    };
    match by_reports_within(RECENT).await {
        verdict if verdict.commits == Commits::Yes => verdict,
        _ => by_reports_within(LATEST).await,
    }
}

/// A node's testimony, at most of this age. A port that does not answer is not asked again meanwhile.
pub(crate) async fn recent(access: &Access, node: &NodeRef, age: Duration) -> Testimony {
    let operations = node.operations.as_deref().unwrap_or(&node.name);
    access.testimonies().recent(operations, age, testimony(access, node)).await
}
