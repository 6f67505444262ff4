//! Which restored orderers get the ledger of a channel, and whether they may begin.
//!
//! A restored orderer has forgotten its votes. A *survivor* is a consenter of another owner that
//! answers and has no doubt of its ledger, and so has kept its own.
//!
//! 1. If the survivors have a quorum, no restored orderer gets the ledger. Each is removed from the
//!    consenters, and returns under a new id. No block can be lost, so no answer is awaited.
//! 2. Otherwise the channel stands still, and the restored orderers continue its chain. They need every
//!    block that any node has. Each other member must answer, or a person accepts the loss. That
//!    includes members of which there are only [`Signs`].
//! 3. Without survivors, all restored orderers begin again together.
//! 4. With survivors, only as many get the ledger as a quorum needs besides them. Every quorum then
//!    includes all survivors, and nothing is decided against a promise that one of them made. The
//!    other restored orderers return as in rule 1.
//! 5. Several owners may restore at once. Their orderers wait suspended, and answer for their blocks. Once
//!    all old copies are suspended, the owners follow rules 1 to 4 one at a time, in the order of their
//!    consenters in the config. Those that have begun again are the next one's survivors.
//!
//! In rules 2 to 4, a node whose ledger is on another branch has blocks that the restored chain can
//! never get. A person accepts that loss too, and such a consenter must not run.
//!
//! In rule 4, Raft and Paxos continue a survivor's log. That log must have the newest block, and only
//! the survivor's ledger can show it. No survivor may have a leader, which would count on what the lost
//! orderers acknowledged. A consenter of BFT fetches the blocks that it lacks.

use std::collections::{BTreeMap, BTreeSet};

use weft_config::Bundle;
use weft_config::company::is_former;
use weft_crypto::Certificate;
use weft_model::Quorum;
use weft_model::channel_config::seats::{self, Consenter};
use weft_model::text::escaped;
use weft_types::{ChannelId, MspId};

use super::chain::ChainEnd;
use super::obstacle::{Obstacle, unknown_members};
use super::others::{Others, Source};
use super::signs::Signs;
use crate::consortium::seating::quorum_of;
use crate::facts::{Doubt, OrdererChannel};

/// The most characters of another node's error that are shown.
const MAX_REASON: usize = 200;

/// What asking the nodes of a channel has shown.
#[derive(Clone, Debug)]
pub struct Findings {
    /// The MSP ids of the restored owner.
    pub own: BTreeSet<MspId>,
    /// The end of the backup's chain with all later blocks that were verified.
    pub end: ChainEnd,
    /// The greatest height at the owner's peers.
    pub at_own_peers: u64,
    /// The heights that the others' nodes report.
    pub heights: BTreeMap<Source, u64>,
    /// Their orderers that have a leader.
    pub led: BTreeSet<Source>,
    /// Their orderers whose ledgers may be old copies too.
    pub doubts: BTreeMap<Source, Doubt>,
    /// Why a node reported no height, or why its next block was not taken.
    pub failures: BTreeMap<Source, String>,
    /// The nodes on another branch, the owner's peers included, each with a block that differs.
    pub forked: BTreeMap<Source, u64>,
}

/// What the restored owner brings.
#[derive(Clone, Copy)]
pub struct Owner<'a> {
    /// The TLS certificates of its restored orderers, by their names.
    pub orderers: &'a BTreeMap<String, Certificate>,
    /// What it knows of other owners, apart from the chain.
    pub signs: &'a Signs,
    /// The MSP ids whose blocks a person has given up; `unknown.CHANNEL` for unknown members.
    pub accept_loss_at: &'a [String],
}

/// How the restored orderers return to a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Restart {
    /// None gets the ledger.
    WithoutLedger,
    /// All get the ledger, and begin again together.
    Together,
    /// These get the ledger, and continue beside the survivors.
    BesideOthers(BTreeSet<String>),
    /// All get the ledger, and only [answer for it](Findings::is_awaited_suspended). The rest is decided
    /// while they run.
    Suspended,
}

/// Decides by the rules of this module.
///
/// # Errors
/// [`Obstacle`].
pub fn decide(findings: &Findings, owner: Owner<'_>) -> Result<Restart, Obstacle> {
    let bundle = findings.end.bundle();
    let others = findings.others();
    let consenters = seats::consenters(bundle);
    let has_survived = |consenter: &&Consenter| {
        let answer = findings.height_of(consenter);
        answer.is_some_and(|(_, source)| !findings.doubts.contains_key(&source))
    };
    let mut survivors: Vec<&Consenter> = consenters.iter().filter(has_survived).collect();
    // A Byzantine consenter may answer and never vote. The person's word then counts, not its own.
    let is_trusted = |it: &&Consenter| it.owner.as_ref().is_none_or(|id| !owner.has_given_up(id));
    if quorum_of(bundle) != Quorum::Majority && survivors.iter().any(is_trusted) {
        survivors.retain(is_trusted);
    }
    if can_replace_others(bundle, &consenters, &survivors) {
        return Ok(Restart::WithoutLedger);
    }
    findings.check_complete(owner)?;
    let own: Vec<&Consenter> =
        consenters.iter().filter(|consenter| others.source_of(consenter).is_none()).collect();
    if own.is_empty() && !orders_solo(others, &consenters) {
        return Ok(Restart::WithoutLedger);
    }
    findings.check_turn(&consenters, owner)?;
    if survivors.is_empty() {
        return Ok(Restart::Together);
    }
    findings.check_survivors(&survivors)?;
    Ok(Restart::BesideOthers(complete_quorum(bundle, &consenters, survivors, own, owner)))
}

/// Checks that a restored owner may found a channel of its manifest that the backup lacks.
///
/// # Errors
/// [`Obstacle::FoundedLater`].
pub fn check_founding(
    channel: &ChannelId,
    signs: &Signs,
    accept_loss_at: &[String],
) -> Result<(), Obstacle> {
    match signs.first().filter(|_| !accept_loss_at.contains(&unknown_members(channel))) {
        Some(sign) => Err(Obstacle::FoundedLater { channel: channel.clone(), sign }),
        None => Ok(()),
    }
}

/// Checks that an orderer may drop its ledger, with which it would drop its proof of a fork.
///
/// # Errors
/// [`Obstacle::Offered`].
pub fn check_leaving(
    channel: &ChannelId,
    chain: &OrdererChannel,
    accept_loss_at: &[String],
) -> Result<(), Obstacle> {
    match chain.contradicted().filter(|_| !accept_loss_at.contains(&unknown_members(channel))) {
        Some(number) => Err(Obstacle::Offered { channel: channel.clone(), number }),
        None => Ok(()),
    }
}

/// How many blocks the others can have beyond an orderer that was only stopped. With more, its ledger
/// is an old copy. `None` if they can order without it.
pub fn usual_lead(others: Others<'_>) -> Option<u64> {
    let consenters = seats::consenters(others.bundle);
    let theirs: Vec<&Consenter> =
        consenters.iter().filter(|consenter| others.source_of(consenter).is_some()).collect();
    if theirs.is_empty() {
        return Some(0);
    }
    // It may have voted for blocks that it has not written yet.
    (!has_quorum(others.bundle, &consenters, &theirs)).then_some(OrdererChannel::LAG)
}

impl Restart {
    /// Whether the orderer of this name gets the ledger.
    pub fn includes(&self, orderer: &str) -> bool {
        match self {
            Restart::WithoutLedger => false,
            Restart::Together | Restart::Suspended => true,
            Restart::BesideOthers(names) => names.contains(orderer),
        }
    }
}

impl Owner<'_> {
    fn has_given_up(self, msp_id: &MspId) -> bool {
        self.accept_loss_at.iter().any(|id| id == msp_id.as_str())
    }
}

impl Findings {
    /// Whether the restored orderers start suspended in spite of this obstacle: other owners may be
    /// waiting for their answer too. Only what the config shows can be decided later, without the signs.
    pub fn is_awaited_suspended(&self, obstacle: &Obstacle) -> bool {
        let organizations = self.end.bundle().organizations();
        let is_known = |msp_id: &MspId| organizations.iter().any(|org| org.msp_id == *msp_id);
        match obstacle {
            Obstacle::Unheard { members, .. } => members.keys().all(is_known),
            Obstacle::Comparing { .. } | Obstacle::Awaited { .. } => true,
            _ => false,
        }
    }

    /// Checks that no other owner has a step of rule 5 to take first.
    fn check_turn(&self, consenters: &[Consenter], owner: Owner<'_>) -> Result<(), Obstacle> {
        let channel = self.end.bundle().channel_id().clone();
        let sources = consenters.iter().map(|consenter| self.others().source_of(consenter));
        let sources: Vec<Option<Source>> = sources.collect();
        let before: BTreeSet<&MspId> =
            sources.iter().map_while(|source| Some(&source.as_ref()?.msp_id)).collect();
        for source in sources.iter().flatten().filter(|it| !owner.has_given_up(&it.msp_id)) {
            let orderer = source.clone();
            match self.doubts.get(source) {
                None => {}
                Some(Doubt::Suspended) if !before.contains(&source.msp_id) => {}
                Some(Doubt::Asking) => return Err(Obstacle::Comparing { channel, orderer }),
                Some(_) => return Err(Obstacle::Awaited { channel, orderer }),
            }
        }
        Ok(())
    }

    fn others(&self) -> Others<'_> {
        Others { bundle: self.end.bundle(), own: &self.own }
    }

    /// A survivor with its height.
    fn height_of(&self, consenter: &Consenter) -> Option<(u64, Source)> {
        let source = self.others().source_of(consenter)?;
        let height = *self.heights.get(&source)?;
        Some((height, source))
    }

    /// Checks that no node has a block that the chain lacks, but for those whose loss is accepted.
    fn check_complete(&self, owner: Owner<'_>) -> Result<(), Obstacle> {
        let channel = self.end.bundle().channel_id().clone();
        let height = self.end.height();
        let matters = |msp_id: &MspId| !owner.has_given_up(msp_id);
        let forked = self.forked.iter().filter(|(source, _)| matters(&source.msp_id));
        let forked = forked.map(|(Source { msp_id, endpoint, .. }, number)| {
            (msp_id.clone(), escaped(&format!("{endpoint} has another block {number}")))
        });
        let members: BTreeMap<MspId, String> = forked.collect();
        if !members.is_empty() {
            return Err(Obstacle::Forked { channel, members });
        }
        let mut members = self.unheard(owner.signs);
        members.retain(|msp_id, _| matters(msp_id));
        if !members.is_empty() {
            let may_be_locked_out = self.heights.is_empty() && !self.failures.is_empty();
            let is_awaited = self.doubts.values().any(|doubt| *doubt == Doubt::Suspended);
            return Err(Obstacle::Unheard {
                channel,
                height,
                members,
                may_be_locked_out,
                is_awaited,
            });
        }
        if self.at_own_peers > height {
            return Err(Obstacle::Gap { channel, first: height, last: self.at_own_peers - 1 });
        }
        if owner.accept_loss_at.contains(&unknown_members(&channel)) {
            return Ok(());
        }
        if let Some(number) = owner.signs.lacking_offer(height) {
            return Err(Obstacle::Offered { channel, number });
        }
        if let Some(sign) = owner.signs.of_unknown_members(self.others()) {
            return Err(Obstacle::UnknownMembers { channel, height, sign: sign.to_owned() });
        }
        Ok(())
    }

    /// The members that may have later blocks, each with the reason.
    fn unheard(&self, signs: &Signs) -> BTreeMap<MspId, String> {
        let others = self.others();
        let mut members = signs.admitted_later(others);
        // The nodes that answer may be old copies too, so their chain proves no absence: only a removal.
        members.retain(|msp_id, _| self.heights.is_empty() || !is_former(others.bundle, msp_id));
        for msp_id in others.without_address() {
            let reason = format!("{msp_id} has no anchor peer");
            members.insert(msp_id, reason);
        }
        let witnesses = others.witnesses();
        for source in others.sources() {
            let what = match self.heights.get(&source) {
                Some(height) if *height > self.end.height() => format!("reports {height} blocks"),
                None if witnesses.contains(&source) => "reports no height".to_owned(),
                _ => continue,
            };
            let mut reason = format!("{} {what}", source.endpoint);
            if let Some(failure) = self.failures.get(&source) {
                reason.push_str(": ");
                reason.extend(failure.chars().take(MAX_REASON));
            }
            members.entry(source.msp_id).or_insert_with(|| escaped(&reason));
        }
        members
    }

    fn check_survivors(&self, survivors: &[&Consenter]) -> Result<(), Obstacle> {
        let bundle = self.end.bundle();
        let channel = bundle.channel_id().clone();
        let height = self.end.height();
        let survivors: BTreeSet<(u64, Source)> =
            survivors.iter().filter_map(|survivor| self.height_of(survivor)).collect();
        let mut sources = survivors.iter().map(|(_, source)| source);
        if let Some(orderer) = sources.find(|source| self.forked.contains_key(source)) {
            return Err(Obstacle::ForkedSurvivor { channel, orderer: orderer.clone() });
        }
        if quorum_of(bundle) != Quorum::Majority {
            return Ok(());
        }
        if let Some((_, orderer)) = survivors.iter().find(|(_, source)| self.led.contains(source)) {
            let are_lagging = survivors.iter().all(|(has, _)| *has < height);
            return Err(Obstacle::Led { channel, orderer: orderer.clone(), are_lagging });
        }
        match survivors.last().cloned() {
            Some((has, orderer)) if has < height => {
                Err(Obstacle::Lagging { channel, height, orderer, has })
            }
            _ => Ok(()),
        }
    }
}

/// The config of Solo names no consenter.
fn orders_solo(others: Others<'_>, consenters: &[Consenter]) -> bool {
    let mut orgs = others.bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    consenters.is_empty() && orgs.any(|found| others.own.contains(&found.org.msp_id))
}

pub(super) fn has_quorum(bundle: &Bundle, all: &[Consenter], voters: &[&Consenter]) -> bool {
    match bundle.orderer().and_then(|orderer| orderer.consensus.stake()) {
        Some(stake) => voters.iter().map(|voter| voter.weight).sum::<u64>() >= stake.quorum(),
        None => voters.len() >= quorum_of(bundle).of(all.len()),
    }
}

/// A lost consenter is removed by the count of votes, also where they have weights.
pub(super) fn can_replace_others(
    bundle: &Bundle,
    all: &[Consenter],
    voters: &[&Consenter],
) -> bool {
    has_quorum(bundle, all, voters) && voters.len() >= quorum_of(bundle).of(all.len())
}

/// The names of the fewest orderers with which the `voters` can change the consenters; all of them if
/// more owners have to return for that.
fn complete_quorum<'a>(
    bundle: &Bundle,
    all: &[Consenter],
    mut voters: Vec<&'a Consenter>,
    mut own: Vec<&'a Consenter>,
    owner: Owner<'_>,
) -> BTreeSet<String> {
    own.sort_by_key(|consenter| std::cmp::Reverse(consenter.weight));
    let mut chosen = BTreeSet::new();
    for consenter in own {
        if can_replace_others(bundle, all, &voters) {
            break;
        }
        if let Some(name) = name_of(consenter, owner.orderers) {
            chosen.insert(name.clone());
            voters.push(consenter);
        }
    }
    chosen
}

/// Nodes recognize a consenter by its key, whatever its address is now.
fn name_of<'a>(
    consenter: &Consenter,
    orderers: &'a BTreeMap<String, Certificate>,
) -> Option<&'a String> {
    let pinned = Certificate::from_channel_pem(&consenter.client_tls_cert).ok()?;
    let found = orderers.iter().find(|(_, tls)| tls.public_key() == pinned.public_key());
    found.map(|(name, _)| name)
}
