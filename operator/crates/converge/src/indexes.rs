//! The indexes of a chaincode at the peers that are run here: listed, compared, and dropped where
//! the chaincode asks for that. [`weft_plan::indexes`] compares.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use weft_client::ClientError;
use weft_model as model;
use weft_model::text::report;
use weft_plan::chaincode::Packages;
use weft_plan::indexes::{Concern, PeerIndexes, Warning, compare, describe, name_of};
use weft_protos::inspection::{IndexList, IndexName, IndexStatus};
use weft_types::ChannelId;

use super::chaincode::{ChaincodeInput, ChaincodeOutcome, ChaincodeState};
use crate::access::Access;
use crate::node_ref::NodeRef;

/// Time for peers to receive a new definition, and to build the indexes of a small state.
pub const SETTLE: Duration = Duration::from_secs(3);
/// How often they are asked meanwhile.
const POLL: Duration = Duration::from_millis(100);

/// A committed chaincode and its peers.
#[derive(Clone, Copy)]
pub struct IndexesInput<'a> {
    /// The channel.
    pub channel: &'a ChannelId,
    /// What the chaincode should be.
    pub chaincode: &'a model::Chaincode,
    /// Its packages.
    pub packages: &'a Packages,
    /// Peers of the members that are run here. One without a package is left out.
    pub peers: &'a [NodeRef],
}

/// What was found and done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IndexesOutcome {
    /// What was done, a sentence each.
    pub did: Vec<String>,
    /// What is wrong, the gravest first.
    pub warnings: Vec<Warning>,
}

/// Drops leftovers if the chaincode asks for that, and compares the peers. It waits up to
/// `patience` for what passes by itself.
pub async fn converge(
    access: &Access,
    input: &IndexesInput<'_>,
    patience: Duration,
) -> IndexesOutcome {
    let deadline = Instant::now() + patience;
    let mut did = Vec::new();
    loop {
        let mut visits = Vec::new();
        for node in input.peers {
            if let Some(package) = input.packages.of(&node.msp_id) {
                visits.push(visit(access, input, node, &package.id));
            }
        }
        let mut compared = Vec::new();
        let mut others = Vec::new();
        for Visit { dropped, found } in join_all(visits).await {
            did.extend(dropped);
            match found {
                Ok(indexes) => compared.push(indexes),
                Err(warning) => others.push(warning),
            }
        }
        let mut warnings = compare(&compared);
        warnings.append(&mut others);
        if !warnings.iter().any(passes_by_itself) || Instant::now() >= deadline {
            return IndexesOutcome { did, warnings };
        }
        sleep(POLL).await;
    }
}

/// Does the same for a chaincode that was found ready, and adds to the outcome what came of it.
pub async fn complete(access: &Access, input: &ChaincodeInput<'_>, outcome: &mut ChaincodeOutcome) {
    if outcome.state != ChaincodeState::Ready {
        return;
    }
    let ChaincodeInput { channel, chaincode, packages, peers, .. } = *input;
    let input = IndexesInput { channel, chaincode, packages, peers };
    let patience = if outcome.did.is_empty() { Duration::ZERO } else { SETTLE };
    let IndexesOutcome { did, warnings } = converge(access, &input, patience).await;
    outcome.did.extend(did);
    outcome.index_warnings = warnings;
}

/// A chaincode's indexes at each of these peers that answers, whatever package it runs.
pub async fn list(
    access: &Access,
    peers: &[NodeRef],
    channel: &ChannelId,
    chaincode: &str,
) -> Vec<PeerIndexes> {
    let mut found = Vec::new();
    let asked: Vec<_> = peers.iter().map(|node| ask(access, node, channel, chaincode)).collect();
    for (answer, node) in join_all(asked).await.into_iter().zip(peers) {
        if let Ok(IndexList { indexes, .. }) = answer {
            found.push(PeerIndexes { peer: node.name.clone(), indexes });
        }
    }
    found
}

fn passes_by_itself(warning: &Warning) -> bool {
    matches!(warning.concern, Concern::Building | Concern::Unknown)
}

/// What was done at one peer, and what it has afterwards.
struct Visit {
    dropped: Vec<String>,
    found: Result<PeerIndexes, Warning>,
}

async fn visit(
    access: &Access,
    input: &IndexesInput<'_>,
    node: &NodeRef,
    package_id: &str,
) -> Visit {
    let mut dropped = Vec::new();
    let indexes = match current_indexes(access, input, node, package_id).await {
        Ok(indexes) => indexes,
        Err(warning) => return Visit { dropped, found: Err(warning) },
    };
    let mut kept = Vec::new();
    for status in indexes {
        if !(status.is_leftover && input.chaincode.drops_leftover_indexes) {
            kept.push(status);
            continue;
        }
        let name = name_of(&status);
        let what = format!("{} at {}", describe(&name), node.name);
        match drop_at(access, node, input.channel, &name).await {
            Ok(true) => dropped.push(format!("Dropped {what}")),
            Ok(false) => {}
            Err(error) => {
                let failure = unknown(format!("failed to drop {what}: {}", report(&error)));
                return Visit { dropped, found: Err(failure) };
            }
        }
    }
    Visit { dropped, found: Ok(PeerIndexes { peer: node.name.clone(), indexes: kept }) }
}

/// The indexes of a peer that runs this package. What another package lacks says nothing about it.
async fn current_indexes(
    access: &Access,
    input: &IndexesInput<'_>,
    node: &NodeRef,
    package_id: &str,
) -> Result<Vec<IndexStatus>, Warning> {
    let peer = &node.name;
    match ask(access, node, input.channel, &input.chaincode.name).await {
        Ok(list) if list.package_id == package_id => Ok(list.indexes),
        Ok(_) => Err(unknown(format!(
            "{peer} does not report the indexes of the current package: it is catching up, or runs \
             an earlier release"
        ))),
        Err(error) => {
            Err(unknown(format!("failed to list the indexes of {peer}: {}", report(&error))))
        }
    }
}

fn unknown(message: String) -> Warning {
    Warning { concern: Concern::Unknown, message }
}

async fn ask(
    access: &Access,
    node: &NodeRef,
    channel: &ChannelId,
    chaincode: &str,
) -> Result<IndexList, ClientError> {
    let peer = access.peer(node)?;
    access.within(node, "its indexes", peer.indexes(channel, Some(chaincode))).await
}

async fn drop_at(
    access: &Access,
    node: &NodeRef,
    channel: &ChannelId,
    index: &IndexName,
) -> Result<bool, ClientError> {
    let peer = access.peer(node)?;
    access.within(node, "dropping an index", peer.drop_index(channel, index)).await
}
