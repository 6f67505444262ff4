//! Whether a peer gets a chaincode's calls endorsed.
//!
//! Gossip takes a peer for alive for many seconds after its end, and knows nothing of its contracts. So
//! the owner's peers count only if they themselves can endorse now.

use std::collections::BTreeSet;

use weft_report::Endorsers;

use super::commits::Commits;
use super::finding::Finding;
use super::witness::Witness;

/// Whether a peer's `known` endorsers satisfy the chaincode's policy without the ones that are down.
pub(super) fn endorsed(
    channel: &str,
    chaincode: &str,
    known: &Endorsers,
    witnesses: &[Witness],
) -> Commits {
    let is_unable = |witness: &&Witness| match witness.serving(channel) {
        Ok(_) | Err(Finding::Unreported { .. }) => witness.stopped_contracts.contains(chaincode),
        Err(_) => true,
    };
    let unable = witnesses.iter().filter(is_unable).map(|witness| witness.address.clone());
    let unable: BTreeSet<String> = unable.collect();
    let able: Vec<usize> =
        known.groups.iter().map(|group| group.difference(&unable).count()).collect();
    let has = |(group, needed): (&usize, &usize)| able.get(*group) >= Some(needed);
    let chaincode = chaincode.to_owned();
    if known.layouts.iter().any(|layout| layout.iter().all(has)) {
        Commits::Yes
    } else if known.has_more {
        Commits::Unknown(Finding::EndorsersUncertain { chaincode })
    } else {
        Commits::No(Finding::NoEndorsers { chaincode })
    }
}
