//! What to do about running orderers whose ledgers are old copies.
//!
//! Such orderers say so themselves, because a peer has shown them a later block. If the other consenters
//! are a quorum, they get the blocks from those. Otherwise the owner's consenters begin again as after a
//! restore, and [`decide`](super::decide) says how. They also do if some have lost their logs, and the rest
//! are too few to end that quarantine.

use weft_config::Bundle;
use weft_model::channel_config::seats::{self, Consenter};

use super::restart::{can_replace_others, has_quorum};
use crate::Waiting;
use crate::consenters::{Chain, Standing};
use crate::facts::{Doubt, OrdererChannel};

/// The reason of a channel whose orderers lack blocks that peers have.
pub const OUTDATED: &str = "OrderersOutdated";

/// The next step for outdated orderers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Renewal {
    /// There are none, or they catch up by themselves.
    Needless,
    /// More has to be known.
    Wait(Waiting),
    /// The channel goes on without these orderers, which cannot catch up. They return under new ids.
    Leave(Vec<String>),
    /// These begin again with the later blocks. The one with most blocks comes first.
    Restart(Vec<String>),
}

/// The next step. `at_peers` is the greatest height at the owner's peers, and `silent_peer` one of them
/// that reports none.
pub fn renewal(
    bundle: &Bundle,
    orderers: &[Standing],
    at_peers: u64,
    silent_peer: Option<&str>,
) -> Renewal {
    let own: Vec<&Standing> = orderers.iter().filter(|one| one.here && one.listed).collect();
    let with = |doubt: Doubt| {
        let has = move |one: &&&Standing| chain(one).is_some_and(|it| it.doubt == Some(doubt));
        Vec::from_iter(own.iter().filter(has).map(|one| one.name.clone()))
    };
    let suspended = with(Doubt::Suspended);
    let wait =
        |why: String| Renewal::Wait(Waiting::new(OUTDATED, format!("{SITUATION}, and {why}")));
    if suspended.is_empty() && with(Doubt::Outdated).is_empty() && !are_stranded(bundle, &own) {
        let are_shorter = orderers.iter().filter_map(chain).all(|chain| chain.height < at_peers);
        let has_offer = own.iter().filter_map(|one| chain(one)).any(|it| it.offered.is_some());
        return match with(Doubt::Asking).first().filter(|_| are_shorter || has_offer) {
            Some(name) => Renewal::Wait(Waiting::new(
                "OrderersNotReady",
                format!("{name} compares its ledger with the peers'"),
            )),
            None => Renewal::Needless,
        };
    }
    if let Some(peer) = silent_peer {
        return wait(format!("{peer} does not report which blocks it has"));
    }
    let known = own.iter().filter_map(|one| Some(chain(one)?.height)).fold(at_peers, u64::max);
    // A suspended orderer returns under a new id only if the others can remove its earlier one.
    let suffice = if suspended.is_empty() { has_quorum } else { can_replace_others };
    if goes_on(bundle, orderers, known, suffice) {
        // One that leads by an old config takes no blocks from the present leader. A true leader
        // may lack one block, if it stopped before it wrote what it had proposed.
        let is_apart = |it: &OrdererChannel| {
            it.is_leader && it.doubt == Some(Doubt::Outdated) && it.height.saturating_add(1) < known
        };
        let leads_apart = |one: &&&Standing| chain(one).is_some_and(is_apart);
        let mut leaving = suspended;
        leaving.extend(own.iter().filter(leads_apart).map(|one| one.name.clone()));
        return if leaving.is_empty() { Renewal::Needless } else { Renewal::Leave(leaving) };
    }
    if let Some(silent) = own.iter().find(|one| one.chain == Chain::Unknown) {
        return wait(format!("{} does not answer", silent.name));
    }
    let mut holders: Vec<(&Standing, &OrdererChannel)> =
        own.iter().filter_map(|one| Some((*one, chain(one)?))).collect();
    if let Some((failed, _)) = holders.iter().find(|(_, chain)| chain.has_failed()) {
        return wait(format!("the channel has failed at {}", failed.name));
    }
    holders.sort_by_key(|(_, chain)| std::cmp::Reverse(chain.height));
    Renewal::Restart(holders.into_iter().map(|(one, _)| one.name.clone()).collect())
}

/// What every message about such a channel begins with.
pub const SITUATION: &str = "the orderers' ledgers are old copies";

fn chain(orderer: &Standing) -> Option<&OrdererChannel> {
    match &orderer.chain {
        Chain::Has(chain) => Some(chain),
        Chain::Unknown | Chain::Missing | Chain::Foreign(_) => None,
    }
}

/// Whether the quarantine of some of these orderers cannot end, even if all other consenters run.
fn are_stranded(bundle: &Bundle, own: &[&Standing]) -> bool {
    let consenters = seats::consenters(bundle);
    let mut voters = Vec::from_iter(&consenters);
    voters.retain(|it| !own.iter().any(|one| one.endpoint == it.endpoint && one.is_quarantined()));
    voters.len() < consenters.len() && !has_quorum(bundle, &consenters, &voters)
}

/// Whether the consenters without a doubt `suffice`, and one of them has all `known` blocks.
fn goes_on(
    bundle: &Bundle,
    orderers: &[Standing],
    known: u64,
    suffice: fn(&Bundle, &[Consenter], &[&Consenter]) -> bool,
) -> bool {
    let is_sure = |chain: &&OrdererChannel| chain.doubt.is_none() && chain.takes_part(known);
    let sure = orderers.iter().filter_map(|one| Some((one, chain(one).filter(is_sure)?)));
    let sure: Vec<(&Standing, &OrdererChannel)> = sure.collect();
    let consenters = seats::consenters(bundle);
    let mut voters = Vec::from_iter(&consenters);
    voters.retain(|consenter| sure.iter().any(|(one, _)| one.endpoint == consenter.endpoint));
    sure.iter().any(|(_, chain)| chain.height >= known) && suffice(bundle, &consenters, &voters)
}
