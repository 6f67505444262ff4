//! A peer's relation to a channel's orderers, by their answers to a request for the newest block.

use std::collections::{BTreeMap, BTreeSet};

use weft_types::{BlockNumber, MspId};

use crate::bundle::Bundle;

/// The answer of an orderer that has a leader. Other orderers count as silent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// It has so many blocks.
    Height(BlockNumber),
    /// It does not count the peer among the channel's members.
    Forbidden,
}

/// Why a peer refuses calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The next transaction would fork the channel.
    #[error(
        "this peer has more blocks than the orderers, which have {height}; it submits nothing until \
         they have them, see docs/runbooks/OrderersOutdated.md"
    )]
    Ahead {
        /// The greatest height at an orderer.
        height: BlockNumber,
    },
    /// The peer's state stays as it is, while the channel goes on.
    #[error(
        "the orderers refuse this peer, as after the removal of its organization; it runs no contract, \
         and `weft state` and `weft block` show its last view"
    )]
    Excluded,
}

/// What follows from the `answers`, by address, for a peer that had `height` blocks before it asked.
#[must_use]
pub fn refusal(
    bundle: &Bundle,
    height: BlockNumber,
    answers: &BTreeMap<String, Answer>,
) -> Option<Refusal> {
    let heights = answers.values().filter_map(|answer| match answer {
        Answer::Height(height) => Some(*height),
        Answer::Forbidden => None,
    });
    match heights.max() {
        Some(theirs) if theirs > height => None,
        _ if is_excluded(bundle, answers) => Some(Refusal::Excluded),
        theirs => theirs.filter(|theirs| *theirs < height).map(|height| Refusal::Ahead { height }),
    }
}

/// Organizations count, because each can list any number of addresses. The orderers of a removed one
/// lack the last config too, and go on serving its peers.
fn is_excluded(bundle: &Bundle, answers: &BTreeMap<String, Answer>) -> bool {
    let mut serving: BTreeSet<Option<&MspId>> = BTreeSet::new();
    let mut forbidding = BTreeSet::new();
    for (owner, endpoint) in bundle.orderer_endpoints() {
        match answers.get(&endpoint.to_string()) {
            Some(Answer::Height(_)) => serving.insert(owner),
            Some(Answer::Forbidden) => forbidding.insert(owner),
            None => false,
        };
    }
    let forbidding = forbidding.difference(&serving).count();
    let owners = bundle.orderer().map_or(0, |orderer| orderer.orgs.len());
    let untrusted = if owners > 1 { ((owners - 1) / 3).max(1) } else { 0 };
    forbidding > serving.len().max(untrusted)
}
