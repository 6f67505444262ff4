//! The newest config of a channel.
//!
//! The nodes here have validated their configs. The config of another company's orderer must follow
//! from a trusted one, unless one company runs a crash-tolerant ordering service. Until the nodes here
//! have more than the genesis block, any crash-tolerant service is believed.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::timeout;
use weft_client::ClientError;
use weft_config::{Bundle, block};
use weft_model::NodeKind;
use weft_model::text::report;
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_types::ChannelId;
use weft_types::seek::Position;

use crate::access::{Access, NodeRef};
use crate::served::config_block;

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
    let (found, _) = read_all(access, orderers, trusted.channel_id()).await;
    let is_shared = trusted.orderer().is_some_and(|orderer| orderer.orgs.len() > 1);
    let needs_proof = is_byzantine(trusted) || (is_shared && trusted.sequence() > 0);
    let mut checks = Vec::new();
    for (node, claimed) in found {
        if claimed.bundle.sequence() < trusted.sequence() {
            continue;
        }
        checks.push(async move {
            if !needs_proof || claimed.bundle.config() == trusted.config() {
                return Some(claimed);
            }
            let verdict =
                timeout(VERIFY_TIMEOUT, follows(access, node, trusted, &claimed.block)).await;
            matches!(verdict, Ok(true)).then_some(claimed)
        });
    }
    join_all(checks).await.into_iter().flatten().next_back()
}

/// The different configs that these nodes have, the newest last, and why one of them has none.
async fn read_all<'a>(
    access: &Access,
    nodes: &[&'a NodeRef],
    channel: &ChannelId,
) -> (Vec<(&'a NodeRef, Current)>, ClientError) {
    let silent = |node: &NodeRef, what| ClientError::Answer { node: node.name.clone(), what };
    let asked = nodes.iter().map(|node| async move {
        let asked = async {
            match node.kind {
                NodeKind::Orderer => config_block(access, node, channel).await,
                NodeKind::Peer => access.peer(node)?.config_block(channel).await.map(Some),
            }
        };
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
            Ok(block) if found.iter().any(|(_, known)| known.block.data == block.data) => {}
            Ok(block) => match block::bundle_from_block(&block) {
                Ok(bundle) => found.push((node, Current { block, bundle })),
                Err(error) => failure = silent(node, report(&error)),
            },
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
async fn follows(access: &Access, node: &NodeRef, trusted: &Bundle, claimed: &Block) -> bool {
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
        let Some(earlier) = config_before(access, node, trusted.channel_id(), &block).await else {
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

async fn config_before(
    access: &Access,
    node: &NodeRef,
    channel: &ChannelId,
    block: &Block,
) -> Option<Block> {
    let orderer = access.orderer(node, &node.organization).ok()?;
    let fetch =
        |number| access.within(node, "a block", orderer.block(channel, Position::Block(number)));
    let previous = fetch(block.header.as_ref()?.number.checked_sub(1)?).await.ok()?;
    if block::is_config_block(&previous) {
        return Some(previous);
    }
    fetch(block::last_config_index(&previous).ok()?).await.ok()
}
