//! The newest config of a channel.
//!
//! The nodes here have validated their configs. The config of another company's orderer must follow
//! from a trusted one, unless one company runs a crash-tolerant ordering service. Until the nodes here
//! have more than the genesis block, any crash-tolerant service is believed.

use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use futures::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::timeout;
use weft_client::ClientError;
use weft_config::{Bundle, block};
use weft_model::text::report;
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_types::ChannelId;

use crate::access::Access;
use crate::node_ref::NodeRef;

/// The most config blocks that are fetched to verify one.
const MAX_STEPS: usize = 200;
/// The time for that. A Byzantine orderer may also answer slowly on purpose.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(10);

/// The config on the ledger.
#[derive(Clone)]
pub(crate) struct Current {
    pub(crate) block: Block,
    pub(crate) bundle: Bundle,
}

/// The newest config that any of these nodes has.
pub(crate) async fn read_config(
    access: &Access,
    nodes: &[&NodeRef],
    channel: &ChannelId,
) -> Result<Current, ClientError> {
    let (mut found, failure) = read_all(access, nodes, channel).await;
    found.pop().map(|(_, current)| current).ok_or(failure)
}

/// The newest config of these orderers that is later than `trusted` and follows from it.
pub(crate) async fn read_later(
    access: &Access,
    orderers: &[&NodeRef],
    trusted: &Bundle,
) -> Option<Current> {
    let channel = trusted.channel_id();
    let (found, _) = read_all(access, orderers, channel).await;
    let mut claims = Vec::new();
    for (node, claimed) in found {
        claims.push((RemoteLedger { access, node, channel }, claimed));
    }
    newest_proven(&claims, trusted).await
}

/// The blocks with which an orderer proves its config.
trait BlockSource {
    fn block(&self, number: u64) -> BoxFuture<'_, Option<Block>>;
}

struct RemoteLedger<'a> {
    access: &'a Access,
    node: &'a NodeRef,
    channel: &'a ChannelId,
}

impl BlockSource for RemoteLedger<'_> {
    fn block(&self, number: u64) -> BoxFuture<'_, Option<Block>> {
        Box::pin(async move {
            let orderer = self.access.node(self.node).ok()?;
            let call = orderer.block(self.channel, number);
            self.access.within(self.node, "a block", call).await.ok()
        })
    }
}

/// The newest of the claimed configs that counts. `claims` has the newest last.
async fn newest_proven<S: BlockSource>(
    claims: &[(S, Current)],
    trusted: &Bundle,
) -> Option<Current> {
    let newest_claimed = claims.last()?.1.bundle.sequence();
    let mut checks = FuturesUnordered::new();
    for (source, claimed) in claims.iter().rev() {
        checks.push(proven(source, trusted, claimed));
    }
    let mut newest: Option<&Current> = None;
    while let Some(checked) = checks.next().await {
        newest = checked.into_iter().chain(newest).max_by_key(|found| found.bundle.sequence());
        // One proof is enough, and the other orderers may never give theirs.
        if newest.is_some_and(|found| found.bundle.sequence() == newest_claimed) {
            break;
        }
    }
    newest.cloned()
}

/// The claimed config, unless it is earlier than `trusted` or lacks a proof that it needs.
async fn proven<'a>(
    source: &impl BlockSource,
    trusted: &Bundle,
    claimed: &'a Current,
) -> Option<&'a Current> {
    if claimed.bundle.sequence() < trusted.sequence() {
        return None;
    }
    let is_shared = trusted.orderer().is_some_and(|orderer| orderer.orgs.len() > 1);
    let needs_proof = is_byzantine(trusted) || (is_shared && trusted.sequence() > 0);
    if !needs_proof || claimed.bundle.config() == trusted.config() {
        return Some(claimed);
    }
    let verdict = timeout(VERIFY_TIMEOUT, follows(source, trusted, &claimed.block)).await;
    matches!(verdict, Ok(true)).then_some(claimed)
}

/// The config of each node, the newest last, and why one of them has none.
async fn read_all<'a>(
    access: &Access,
    nodes: &[&'a NodeRef],
    channel: &ChannelId,
) -> (Vec<(&'a NodeRef, Current)>, ClientError) {
    let silent = |node: &NodeRef, what| ClientError::Answer { node: node.name.clone(), what };
    let asked = nodes.iter().map(|node| async move {
        let asked = async { access.node(node)?.config_block(channel).await };
        let newest = access.within(node, "the config", asked).await?;
        newest.ok_or_else(|| silent(node, "it has no block of the channel".to_owned()))
    });
    let mut found: Vec<(&NodeRef, Current)> = Vec::new();
    let mut failure = ClientError::Answer {
        node: channel.to_string(),
        what: "no orderer has the channel".to_owned(),
    };
    for (node, answer) in nodes.iter().zip(join_all(asked).await) {
        match answer {
            Ok(block) => {
                let parsed = match found.iter().find(|(_, known)| known.block.data == block.data) {
                    Some((_, known)) => Ok(known.bundle.clone()),
                    None => block::bundle_from_block(&block),
                };
                match parsed {
                    Ok(bundle) => found.push((node, Current { block, bundle })),
                    Err(error) => failure = silent(node, report(&error)),
                }
            }
            Err(error) => failure = error,
        }
    }
    // Among equals the first node counts.
    found.reverse();
    found.sort_by_key(|(_, current)| current.bundle.sequence());
    (found, failure)
}

fn is_byzantine(bundle: &Bundle) -> bool {
    bundle.orderer().is_some_and(|orderer| orderer.consensus.bft().is_some())
}

/// Whether a config block follows by valid updates from `trusted`, or from a config that a Byzantine
/// quorum of its consenters has signed.
async fn follows(source: &impl BlockSource, trusted: &Bundle, claimed: &Block) -> bool {
    let mut later: Vec<Block> = Vec::new();
    let mut block = claimed.clone();
    let base = loop {
        let Ok(bundle) = block::bundle_from_block(&block) else { return false };
        if bundle.sequence() <= trusted.sequence() || later.len() >= MAX_STEPS {
            return false;
        }
        if is_byzantine(trusted) && block::verify(trusted, &block, ValidAt::Issuance).is_ok() {
            break bundle;
        }
        if bundle.sequence() == trusted.sequence() + 1 {
            later.push(block);
            break trusted.clone();
        }
        let Some(earlier) = config_before(source, &block).await else {
            return false;
        };
        later.push(std::mem::replace(&mut block, earlier));
    };
    let next = |bundle: Bundle, block: &Block| {
        block::verify(&bundle, block, ValidAt::Issuance).ok()?;
        block::next_bundle(&bundle, block, ValidAt::Issuance).ok()
    };
    later.iter().rev().try_fold(base, next).is_some()
}

async fn config_before(source: &impl BlockSource, block: &Block) -> Option<Block> {
    let previous = source.block(block.header.as_ref()?.number.checked_sub(1)?).await?;
    if block::is_config_block(&previous) {
        return Some(previous);
    }
    source.block(block::last_config_index(&previous).ok()?).await
}

#[cfg(test)]
#[path = "newest_tests.rs"]
mod tests;
