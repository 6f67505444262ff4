//! Asks nodes for their [reports](weft_report). A node without one has its metrics read instead.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use weft_client::{ClientError, Operations};
use weft_model::text::report as text_of;
use weft_plan::facts::Observation;
use weft_plan::measured;
use weft_plan::verdict::{self, Commits, Testimony, Verdict, Witness};
use weft_report::NodeReport;

use crate::access::{Access, NodeRef, RECENT};

/// The oldest report that may say that a channel does not work.
const LATEST: Duration = Duration::from_millis(250);

/// A node's report, with what it knows now.
///
/// # Errors
/// [`ClientError`] when the node does not answer, or its answer cannot be read.
pub async fn read(operations: &Operations) -> Result<NodeReport, ClientError> {
    ask(operations, false).await
}

/// A node's report after it has asked the orderers again, which may take three seconds.
pub async fn testimony(operations: &Operations) -> Testimony {
    match ask(operations, true).await {
        Ok(report) => Testimony::Report(Arc::new(report)),
        Err(error) => Testimony::Silent(text_of(&error)),
    }
}

async fn ask(operations: &Operations, is_live: bool) -> Result<NodeReport, ClientError> {
    let Some(json) = operations.report(is_live).await? else {
        return Ok(measured::report(&operations.metrics().await?));
    };
    serde_json::from_str(&json).map_err(|error| ClientError::Answer {
        node: operations.address().to_owned(),
        what: error.to_string(),
    })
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
pub async fn verdict(
    access: &Access,
    nodes: &[NodeRef],
    seen: &Observation,
    channel: &str,
    contracts: &[&str],
) -> Verdict {
    let by_reports_within = async |age: Duration| {
        let own = nodes.iter().filter(|node| node.operations.is_some());
        let asked = own.map(|node| async move {
            // Another request would only cost the time again.
            let testimony = match seen.answered(&node.name) {
                true => recent(access, node, age).await,
                false => Testimony::Silent("it is down or unreachable".to_owned()),
            };
            witness(node, testimony)
        });
        verdict::of(channel, &join_all(asked).await, contracts)
    };
    match by_reports_within(RECENT).await {
        verdict if verdict.commits == Commits::Yes => verdict,
        _ => by_reports_within(LATEST).await,
    }
}

/// A node's testimony, at most of this age. A port that does not answer is not asked again meanwhile.
pub(crate) async fn recent(access: &Access, node: &NodeRef, age: Duration) -> Testimony {
    if let Some(known) = access.recent_testimony(node, age) {
        return known;
    }
    let Some(operations) = access.operations(node) else {
        return Testimony::Silent("its operations port is unknown".to_owned());
    };
    let found = testimony(&operations).await;
    access.remember_testimony(node, found.clone());
    found
}
