//! What the status and the metrics say of a channel with other owners. None of it counts for `Ready`.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use weft_api::{Channel, ChannelStatus, ProposalStatus};
use weft_config::{Bundle, Organization};
use weft_crypto::Certificate;
use weft_model::Network;
use weft_model::channel_config::seats;
use weft_model::pki::RootUse;
use weft_model::text::counted;
use weft_objects::conditions::{Finding, kind};
use weft_plan::consortium::seating::quorum_of;
use weft_plan::consortium::tolerance::{self, Tolerance};
use weft_types::MspId;

use super::apply::Applied;
use super::status::SOON;
use crate::controllers::context::Context;
use crate::controllers::owners::{self, MAX_MESSAGE_BYTES, bounded};
use crate::controllers::report::Report;
use crate::metrics::{Consenters, Expiry};

// Other owners write the proposals, and the API server refuses a status that is too large.
const MAX_PROPOSALS: usize = 20;
const MAX_LINES: usize = 10;
const MAX_LINE_BYTES: usize = 200;
const MAX_NAMES: usize = 20;
const MAX_NAME_BYTES: usize = 64;

/// Adds proposals and conditions to the report, sets its pace, and updates the metrics.
pub(super) fn add_to(
    report: &mut Report<ChannelStatus>,
    context: &Context,
    object: &Channel,
    network: &Network,
    done: &Applied,
) {
    let outcome = &done.outcome;
    let key = context.key(object);
    let is_shared = outcome.record.as_ref().is_some_and(|record| record.shared);
    // The config of an owner that was removed is no longer the channel's.
    let bundle = outcome.bundle.as_ref().filter(|_| !outcome.is_excluded());
    let running = bundle.filter(|_| network.ordering.shared).map(|bundle| consenters(bundle, done));
    context.metrics.consenters(&key, &network.name, running);
    if !is_shared && !done.desired.sharing.names_others() && outcome.proposals.is_empty() {
        report.status.proposals.clear();
        report.status.unheard.clear();
        context.metrics.awaiting(&key, &network.name, None);
        return;
    }
    report.again = if outcome.did.is_empty() { owners::TURN } else { SOON };
    let awaits_us = |proposal: &&ProposalStatus| awaits(proposal, &done.signers);
    // An owner that was removed never gets another turn, and nobody awaits its signature.
    let awaiting = if outcome.proposed.is_some() || outcome.is_excluded() {
        report.status.proposals = shown(&outcome.proposals, &done.signers);
        report.status.unheard = names(&outcome.unheard, &done.signers);
        outcome.proposals.iter().filter(awaits_us).count()
    } else {
        report.status.proposals.iter().filter(awaits_us).count()
    };
    context.metrics.awaiting(&key, &network.name, Some(awaiting));
    if awaiting > 0 {
        report.ready +=
            &format!("; your signature is awaited on {}", counted(awaiting, "proposal"));
    }
    if let Some(manifest) = manifest(object, done) {
        if manifest.status == Some(false) {
            report.ready += &format!("; {}", owners::LAGS);
        }
        report.others.push(manifest);
    }
    let has_trouble = report.parts.iter().any(|part| part.kind == kind::ORDERERS);
    if let Some(seatless) = bundle.filter(|_| !has_trouble).and_then(|it| seatless(it, done)) {
        report.ready += "; an orderer waits for a seat";
        report.others.push(seatless);
    }
    let shared = bundle.filter(|_| is_shared);
    let tolerance = shared.map(|bundle| fault_tolerant(&tolerance::of(bundle)));
    let is_tolerant = tolerance.as_ref().map(|finding| finding.status == Some(true));
    context.metrics.fault_tolerant(&key, &network.name, is_tolerant);
    if is_tolerant == Some(false) {
        report.ready += "; it depends on one company";
    }
    report.others.extend(tolerance);
    let cas = shared.map(|bundle| partner_cas(bundle, &done.signers)).unwrap_or_default();
    context.metrics.partner_cas(&key, &cas);
}

fn manifest(object: &Channel, done: &Applied) -> Option<Finding> {
    if done.outcome.is_excluded() {
        return None;
    }
    if done.outcome.proposed.is_some() {
        return Some(owners::manifest(&done.outcome.behind));
    }
    owners::last_manifest(&object.status.as_ref()?.conditions, object.metadata.generation)
}

fn fault_tolerant(tolerance: &Tolerance) -> Finding {
    let sentences = std::iter::once(&tolerance.sentence).chain(&tolerance.warnings);
    let sentences: Vec<&str> = sentences.map(String::as_str).collect();
    let message = bounded(&sentences.join("; "), MAX_MESSAGE_BYTES);
    if tolerance.warnings.is_empty() {
        return Finding::yes(kind::FAULT_TOLERANT, "Tolerant", message);
    }
    Finding::no(kind::FAULT_TOLERANT, "DependsOnOne", message)
}

/// The condition of an owner that runs more orderers than the channel has given it seats.
fn seatless(bundle: &Bundle, done: &Applied) -> Option<Finding> {
    let desired = &done.desired;
    if desired.sharing.ordering_elsewhere || desired.orders_alone(bundle) {
        return None;
    }
    let granted = seats::seats(bundle, &seats::consenters(bundle), &desired.orderer_msp_id);
    (granted < desired.orderers.len()).then(|| {
        let message = format!(
            "{} has {} and {} among the consenters of channel {}: a vote gives more",
            desired.orderer_msp_id,
            counted(desired.orderers.len(), "orderer"),
            counted(granted, "seat"),
            desired.id
        );
        Finding::no(kind::ORDERERS, "NoSeat", message)
    })
}

fn consenters(bundle: &Bundle, done: &Applied) -> Consenters {
    let outcome = &done.outcome;
    let all = outcome.consenters.len();
    let up = outcome.consenters.iter().filter(|name| outcome.joined.contains(*name)).count();
    Consenters { all, needed: quorum_of(bundle).of(all), up }
}

fn awaits(proposal: &ProposalStatus, own: &BTreeSet<MspId>) -> bool {
    proposal.awaited.iter().any(|msp_id| own.contains(msp_id.as_str()))
}

/// The proposals that fit into a status. Those that wait for this owner come first, and the proposers
/// take turns, so that one cannot crowd out the others.
fn shown(proposals: &[ProposalStatus], own: &BTreeSet<MspId>) -> Vec<ProposalStatus> {
    let mut counts: BTreeMap<&[String], usize> = BTreeMap::new();
    let mut ranked = Vec::new();
    for proposal in proposals {
        let count = counts.entry(proposal.proposers.as_slice()).or_default();
        *count += 1;
        ranked.push(((!awaits(proposal, own), *count), proposal));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().take(MAX_PROPOSALS).map(|(_, proposal)| cut(proposal, own)).collect()
}

/// The MSP ids that fit into a status, this owner's first.
fn names(all: &[String], own: &BTreeSet<MspId>) -> Vec<String> {
    let mut all: Vec<&String> = all.iter().collect();
    all.sort_by_key(|name| !own.contains(name.as_str()));
    let shown = all.iter().take(MAX_NAMES).map(|name| {
        let is_own = own.contains(name.as_str());
        if is_own { (*name).clone() } else { bounded(name, MAX_NAME_BYTES) }
    });
    let more = all.len().checked_sub(MAX_NAMES).filter(|more| *more > 0);
    shown.chain(more.map(|more| format!("({more} more)"))).collect()
}

fn cut(proposal: &ProposalStatus, own: &BTreeSet<MspId>) -> ProposalStatus {
    let lines = proposal.changes.iter().take(MAX_LINES);
    let mut changes: Vec<String> = lines.map(|line| bounded(line, MAX_LINE_BYTES)).collect();
    if changes != proposal.changes {
        changes.push(format!("(cut short: `kubectl weft proposal show {}`)", proposal.id));
    }
    let is_short = |name: &String| name.len() <= MAX_NAME_BYTES;
    let companies = proposal.company_of.iter().filter(|(id, name)| is_short(id) && is_short(name));
    ProposalStatus {
        company_of: companies
            .take(MAX_NAMES)
            .map(|(id, name)| (id.clone(), name.clone()))
            .collect(),
        id: proposal.id.clone(),
        chaincode: proposal.chaincode.as_ref().map(|name| bounded(name, MAX_NAME_BYTES)),
        changes,
        proposers: names(&proposal.proposers, own),
        signed: names(&proposal.signed, own),
        rejected: names(&proposal.rejected, own),
        awaited: names(&proposal.awaited, own),
        needed: proposal.needed,
        awaited_companies: names(&proposal.awaited_companies, own),
        needed_companies: proposal.needed_companies,
    }
}

/// When the other owners' CAs expire, each with its MSP id.
fn partner_cas(bundle: &Bundle, own: &BTreeSet<MspId>) -> Vec<(String, Expiry)> {
    let mut all = Vec::new();
    for partner in bundle.organizations().into_iter().filter(|org| !own.contains(&org.msp_id)) {
        let expiries = RootUse::ALL.into_iter().filter_map(|use_| expiry(partner, use_));
        all.extend(expiries.map(|expiry| (partner.msp_id.to_string(), expiry)));
    }
    all
}

/// An MSP serves until its last root or its last intermediate expires. During a rollover it has both
/// the old CAs and the new ones.
fn expiry(organization: &Organization, use_: RootUse) -> Option<Expiry> {
    let last = |pems: &[Bytes]| {
        let cas = pems.iter().filter_map(|pem| Certificate::from_channel_pem(pem).ok());
        cas.max_by_key(Certificate::not_after)
    };
    let msp = &organization.msp;
    let (roots, intermediates) = match use_ {
        RootUse::Identity => (&msp.root_certs, &msp.intermediate_certs),
        RootUse::Tls => (&msp.tls_root_certs, &msp.tls_intermediate_certs),
    };
    let first =
        last(roots).into_iter().chain(last(intermediates)).min_by_key(Certificate::not_after)?;
    let life = first.not_after().since(first.not_before()).unwrap_or_default();
    Some(Expiry { which: use_.label().to_owned(), ends: first.not_after(), life })
}

#[cfg(test)]
#[path = "sharing_tests.rs"]
mod tests;
