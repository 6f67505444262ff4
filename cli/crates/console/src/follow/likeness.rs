//! Whether the index is of the ledger that the peers have. A network that was made anew, or restored
//! to an earlier state, has the same names and may have the same height.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::{Instant, timeout_at};
use tracing::{info, warn};
use weft_client::{Connection, Orderer, Peer};
use weft_index::read::Paging;
use weft_index::{IndexError, Reader};
use weft_protos::common::BlockchainInfo;
use weft_types::seek::Position;

use crate::app::App;
use crate::channel::Channel;
use crate::profile::Node;

/// When the peers must have answered, and when the orderers.
const PEERS_TIME: Duration = Duration::from_secs(2);
const WHOLE_TIME: Duration = Duration::from_secs(3);

/// How a node's ledger compares with the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Likeness {
    /// The index has no block.
    Empty,
    /// The block of this number is the same, and so are all before it.
    Same(u64),
    /// The block of this number is another one.
    Other(u64),
    /// They have no block in common.
    Unknown,
}

/// What a node has answered.
#[derive(Clone, Copy, Debug)]
struct Answer {
    height: u64,
    likeness: Likeness,
}

/// Asks the organization's peers, and sets whether the channel's index is of another ledger. That stays
/// as it was if no node can tell.
pub(crate) async fn compare(app: &App, channel: &Channel) {
    let start = Instant::now();
    // Before the nodes are asked, because the index may grow past their answers.
    let newest = timeout_at(start + PEERS_TIME, newest_indexed(app, channel, u64::MAX)).await;
    let Ok(Ok(newest)) = newest else { return };
    let last_block = newest.map_or(0, |(number, _)| number);
    let network = app.network();
    let own = channel.peers(&network, true);
    let ask = |node| {
        let peer = network.reader.peer(node);
        timeout_at(start + PEERS_TIME, async move {
            let info = peer?.chain_info(&channel.id).await.ok()?;
            let likeness = of_peer(app, channel, peer?, &info).await.ok()?;
            if !matches!(likeness, Likeness::Other(_)) {
                channel.note_ledger_height(info.height);
            }
            Some(Answer { height: info.height, likeness })
        })
    };
    let peers = join_all(own.into_iter().map(ask).collect::<Vec<_>>()).await;
    let peers: Vec<_> = peers.into_iter().map(|answer| answer.ok().flatten()).collect();
    let mut verdict = is_other(&peers, last_block);
    // Peers that begin after the index's last block, or end before it, cannot tell.
    if verdict.is_none() && peers.iter().any(Option::is_some) {
        let ask = |node| timeout_at(start + WHOLE_TIME, of_orderer(app, channel, node));
        let orderers = network.profile().orderers.iter().map(ask).collect::<Vec<_>>();
        let orderers = join_all(orderers).await.into_iter();
        let orderers: Vec<_> = orderers.map(|answer| answer.ok().flatten()).collect();
        let was_restored = all_lack(&peers, last_block) && all_lack(&orderers, last_block);
        verdict = was_restored.then_some(true).or(is_other(&orderers, last_block));
    }
    if let Some(is_other) = verdict {
        note(channel, is_other);
    }
}

pub(super) fn note(channel: &Channel, is_other: bool) {
    let change = |was_other: &mut bool| std::mem::replace(was_other, is_other) != is_other;
    match channel.is_other_ledger.send_if_modified(change) {
        false => {}
        true if is_other => warn!(
            channel = %channel.id,
            "the index is of another ledger than the peers have"
        ),
        true => info!(channel = %channel.id, "the index is of the peers' ledger again"),
    }
}

/// A node that is behind may agree on the blocks before a fork, which says nothing against the fork.
/// So only agreement on the index's last block shows that the ledger is the same.
fn is_other(answers: &[Option<Answer>], last_block: u64) -> Option<bool> {
    let mut same = None;
    let mut other = None;
    for answer in answers.iter().flatten() {
        match answer.likeness {
            Likeness::Empty => return Some(false),
            Likeness::Same(block) if block >= last_block => return Some(false),
            Likeness::Same(block) => same = same.max(Some(block)),
            Likeness::Other(block) => other = Some(other.unwrap_or(block).min(block)),
            Likeness::Unknown => {}
        }
    }
    (other > same).then_some(true)
}

/// Whether there are nodes, and each has answered that its ledger ends before a block.
fn all_lack(answers: &[Option<Answer>], block: u64) -> bool {
    let lacks = |answer: &Option<Answer>| answer.is_some_and(|answer| answer.height <= block);
    !answers.is_empty() && answers.iter().all(lacks)
}

/// Compares the newest block that both the index and a peer know.
pub(super) async fn of_peer(
    app: &App,
    channel: &Channel,
    peer: &Peer,
    info: &BlockchainInfo,
) -> Result<Likeness, IndexError> {
    let peers_last = info.height.saturating_sub(1);
    let Some((number, indexed)) = newest_indexed(app, channel, peers_last).await? else {
        return Ok(Likeness::Empty);
    };
    let hash = match peers_last - number {
        0 => Some(info.current_block_hash.clone()),
        1 => Some(info.previous_block_hash.clone()),
        // The next block, because it may be the peer's first.
        _ => {
            let next = peer.header(&channel.id, Position::Block(number + 1));
            let next = tokio::time::timeout(PEERS_TIME, next).await;
            next.ok().and_then(|next| Some(next.ok()?.header?.previous_hash))
        }
    };
    Ok(likeness(number, indexed, hash))
}

async fn of_orderer(app: &App, channel: &Channel, node: &Node) -> Option<Answer> {
    let network = app.network();
    let connection = Connection::new(&network.reader.spec(node).ok()?).ok()?;
    let orderer = Orderer::new(connection, network.reader.signer.clone());
    let newest = orderer.header(&channel.id, Position::Newest).await.ok()?.header?.number;
    // Each block names the hash of the one before.
    let (number, indexed) = newest_indexed(app, channel, newest.saturating_sub(1)).await.ok()??;
    let next = orderer.header(&channel.id, Position::Block(number + 1)).await;
    let next = next.ok().and_then(|next| next.header);
    let likeness = likeness(number, indexed, next.map(|next| next.previous_hash));
    Some(Answer { height: newest.saturating_add(1), likeness })
}

fn likeness(number: u64, indexed: Option<Bytes>, hash: Option<Bytes>) -> Likeness {
    match indexed.zip(hash.filter(|hash| !hash.is_empty())) {
        Some((indexed, hash)) if indexed == hash => Likeness::Same(number),
        Some(_) => Likeness::Other(number),
        None => Likeness::Unknown,
    }
}

/// The number of the newest indexed block, or `at_most`, with its hash unless that is in a gap.
async fn newest_indexed(
    app: &App,
    channel: &Channel,
    at_most: u64,
) -> Result<Option<(u64, Option<Bytes>)>, IndexError> {
    let read = move |reader: &mut Reader<'_>| {
        let Some(newest) = reader.blocks(&Paging::first(1))?.items.pop() else { return Ok(None) };
        let number = newest.number.min(at_most);
        Ok(Some((number, reader.hash_of(number)?)))
    };
    app.index.read(channel.id.as_str(), read).await
}

#[cfg(test)]
mod tests {
    use super::Likeness::{Empty, Other, Same, Unknown};
    use super::*;

    #[test]
    fn the_ledger_is_another_one_unless_a_node_agrees_on_the_block_that_differs() {
        for (found, expected) in [
            (&[][..], None),
            (&[Unknown], None),
            (&[Empty], Some(false)),
            (&[Same(8)], None),
            (&[Unknown, Same(9)], Some(false)),
            (&[Unknown, Other(0)], Some(true)),
            (&[Other(9), Same(9)], Some(false)),
            (&[Other(3), Same(7)], None),
            (&[Other(7), Same(3)], Some(true)),
        ] {
            let answer = |likeness: &Likeness| Some(Answer { height: 10, likeness: *likeness });
            let answers: Vec<_> = found.iter().map(answer).collect();
            assert_eq!(is_other(&answers, 9), expected, "{found:?}");
        }
    }

    #[test]
    fn a_node_that_does_not_answer_may_have_the_last_block() {
        let at = |height| Some(Answer { height, likeness: Unknown });
        assert!(all_lack(&[at(9), at(3)], 9));
        for answers in [&[][..], &[at(9), None], &[at(9), at(10)]] {
            assert!(!all_lack(answers, 9), "{answers:?}");
        }
    }
}
