//! Which snapshot a new peer joins a channel by, and who has to write one first.

use std::collections::BTreeSet;

use weft_protos::snapshots::{Completed, Listing};

/// How many blocks ahead several peers of a busy channel are asked for a snapshot, so that the
/// request reaches all of them in time.
const AHEAD: u64 = 50;

/// A snapshot that exists is used if it lacks no more than this many blocks, or a tenth of the chain.
const MAX_LAG: u64 = 1000;

/// A peer that has the channel.
#[derive(Clone, Debug)]
pub struct Holder {
    /// Its name.
    pub name: String,
    /// Its organization.
    pub msp_id: String,
    /// Its snapshots.
    pub listing: Listing,
}

/// What is known of the channel.
#[derive(Clone, Copy, Debug)]
pub struct Chain {
    /// The number of its blocks.
    pub height: u64,
    /// Its newest config block. An older snapshot may know neither the new peer nor the orderers.
    pub config_block: u64,
    /// Whether blocks have come during the last moments.
    pub is_busy: bool,
}

/// The next step of a join. Holders are named by their index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Join by this snapshot of this holder.
    Join(usize, Completed),
    /// Ask these holders for a snapshot at this block; 0 is the newest.
    Request(Vec<usize>, u64),
    /// Wait for what this says.
    Wait(String),
    /// Somebody has to repair what this says.
    Stuck(String),
}

/// The next step towards a snapshot whose hashes are reported by organizations that `suffice`.
pub fn decide(holders: &[Holder], chain: Chain, suffice: impl Fn(&[String]) -> bool) -> Step {
    let lag = MAX_LAG.max(chain.height / 10);
    let oldest = chain.config_block.max(chain.height.saturating_sub(lag));
    let enough = |is_among: &dyn Fn(&Listing) -> bool| {
        let among = holders.iter().filter(|holder| is_among(&holder.listing));
        suffice(&among.map(|holder| holder.msp_id.clone()).collect::<Vec<_>>())
    };
    let mut offers: Vec<(usize, &Completed)> = (holders.iter().enumerate())
        .flat_map(|(index, holder)| holder.listing.completed.iter().map(move |one| (index, one)))
        .filter(|(_, offer)| offer.block >= oldest)
        .collect();
    offers.sort_by_key(|(_, offer)| std::cmp::Reverse(offer.block));
    for (index, offer) in &offers {
        if enough(&|listing| listing.completed.iter().any(|other| agree(offer, other))) {
            return Step::Join(*index, (*offer).clone());
        }
    }
    let works = |listing: &Listing| listing.failed.iter().all(|failed| failed.block < oldest);
    let blocking_failure = failure(holders, oldest).filter(|_| !enough(&works));
    if let Some(trouble) = disagreement(holders, &offers).or(blocking_failure) {
        return Step::Stuck(trouble);
    }
    let heights = holders.iter().map(|holder| holder.listing.height);
    let newest = heights.max().unwrap_or(0).saturating_sub(1);
    if newest < oldest {
        return Step::Wait(format!("no peer has block {oldest} yet"));
    }
    let target = if chain.is_busy { newest + AHEAD } else { newest };
    for holder in holders {
        for pending in &holder.listing.pending {
            let block = pending.block;
            // A running export is always waited for, so that requests cannot pile up.
            let is_running = block < holder.listing.height;
            let is_near = (oldest..=target).contains(&block);
            if is_running || (is_near && enough(&|listing| will_have(listing, block))) {
                return Step::Wait(format!(
                    "{} has written {} MiB of the snapshot at block {block}",
                    holder.name,
                    pending.written >> 20
                ));
            }
        }
    }
    request(holders, target, works)
}

fn agree(one: &Completed, other: &Completed) -> bool {
    one.block == other.block && one.hash == other.hash && one.commit_hash == other.commit_hash
}

fn will_have(listing: &Listing, block: u64) -> bool {
    listing.completed.iter().any(|one| one.block == block)
        || listing.pending.iter().any(|one| one.block == block)
}

fn disagreement(holders: &[Holder], offers: &[(usize, &Completed)]) -> Option<String> {
    offers.iter().zip(offers.iter().skip(1)).find_map(|((first, one), (second, other))| {
        (one.block == other.block && !agree(one, other)).then(|| {
            format!(
                "{} and {} report different snapshots at block {}: see `weft snapshot compare`",
                holders[*first].name, holders[*second].name, one.block
            )
        })
    })
}

/// A failed export is not repeated unasked: each attempt could fill a disk again.
fn failure(holders: &[Holder], oldest: u64) -> Option<String> {
    holders.iter().find_map(|holder| {
        let failed = holder.listing.failed.iter().find(|failed| failed.block >= oldest)?;
        Some(format!(
            "the snapshot of {} at block {} has failed: {}; `weft snapshot create` with its --org and --peer tries again",
            holder.name, failed.block, failed.reason
        ))
    })
}

/// Asks the peer with most blocks in each organization.
fn request(holders: &[Holder], block: u64, works: impl Fn(&Listing) -> bool) -> Step {
    let mut chosen: Vec<usize> =
        (0..holders.len()).filter(|index| works(&holders[*index].listing)).collect();
    chosen.sort_by_key(|index| std::cmp::Reverse(holders[*index].listing.height));
    let mut organizations = BTreeSet::new();
    chosen.retain(|index| organizations.insert(&holders[*index].msp_id));
    if chosen.len() == 1 {
        return Step::Request(chosen, 0);
    }
    chosen.retain(|index| !will_have(&holders[*index].listing, block));
    Step::Request(chosen, block)
}

#[cfg(test)]
#[path = "snapshots_tests.rs"]
mod tests;
