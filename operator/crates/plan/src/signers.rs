//! Who still has to sign a proposal. Pure.

use std::collections::{BTreeMap, BTreeSet};

use weft_api::ProposalStatus;
use weft_config::Bundle;
use weft_model::channel_config::seats;
use weft_msp::Principal;
use weft_protos::common::signature_policy::{NOutOf, Type};
use weft_protos::common::{SignaturePolicy, SignaturePolicyEnvelope};

/// Whom these policies need besides the `signed` organizations, such as `1 of B, C and D`. `None` if
/// they need nobody.
pub fn awaited(policies: &[SignaturePolicyEnvelope], signed: &BTreeSet<String>) -> Option<String> {
    let mut parts: Vec<String> = Vec::new();
    for part in policies.iter().filter_map(|policy| awaited_by(policy, signed)) {
        if !parts.contains(&part) {
            parts.push(part);
        }
    }
    (!parts.is_empty()).then(|| parts.join(" and "))
}

/// How many of the `awaited` organizations these policies need; `None` unless fewer than all can do.
pub fn needed(
    policies: &[SignaturePolicyEnvelope],
    signed: &BTreeSet<String>,
    awaited: &[String],
) -> Option<u32> {
    let mut all: BTreeSet<String> = BTreeSet::new();
    for policy in policies {
        let named = msp_ids(policy);
        all.extend(fewest(policy.rule.as_ref()?, &named, signed)?.into_iter().map(str::to_owned));
    }
    u32::try_from(all.len()).ok().filter(|_| (1..awaited.len()).contains(&all.len()))
}

/// A status that says whom these policies need besides its signers, as organizations and as companies.
pub fn with_counts(
    mut status: ProposalStatus,
    bundle: &Bundle,
    policies: &[SignaturePolicyEnvelope],
) -> ProposalStatus {
    let signed = BTreeSet::from_iter(status.signed.iter().cloned());
    status.needed = needed(policies, &signed, &status.awaited);
    let names = company_names(bundle);
    let mut companies: BTreeMap<&String, Vec<&String>> = BTreeMap::new();
    for msp_id in &status.awaited {
        companies.entry(names.get(msp_id).unwrap_or(msp_id)).or_default().push(msp_id);
    }
    let mut listed: Vec<String> = companies.keys().map(|name| (*name).clone()).collect();
    let mut count = needed_companies(policies, &signed, companies.into_values().collect());
    if listed == status.awaited {
        listed.clear();
        count = None;
    }
    let stances = [&status.proposers, &status.signed, &status.rejected];
    let mut company_of = names.clone();
    // A company that has not acted is never named for what its orderers' organization has done.
    company_of.retain(|msp_id, company| {
        let mut lists = stances.iter().filter(|list| list.contains(msp_id)).peekable();
        msp_id != company && lists.peek().is_some() && lists.all(|list| list.contains(company))
    });
    ProposalStatus { awaited_companies: listed, needed_companies: count, company_of, ..status }
}

/// The first member of each company that runs orderers, by each of the company's MSP ids.
fn company_names(bundle: &Bundle) -> BTreeMap<String, String> {
    let mut names = BTreeMap::new();
    for orderers in bundle.orderer().into_iter().flat_map(|group| group.orgs.values()) {
        let mut members = seats::company_of(bundle, &orderers.org.msp_id);
        members.retain(|id| bundle.application().is_some_and(|group| group.org_of(id).is_some()));
        let Some(first) = members.first() else { continue };
        for msp_id in members.iter().chain([&orderers.org.msp_id]) {
            names.entry(msp_id.to_string()).or_insert_with(|| first.to_string());
        }
    }
    names
}

/// How many of these companies can satisfy the policies; `None` unless fewer than all can do. Each signs
/// with all its organizations.
fn needed_companies(
    policies: &[SignaturePolicyEnvelope],
    signed: &BTreeSet<String>,
    mut companies: Vec<Vec<&String>>,
) -> Option<u32> {
    let named: Vec<_> = policies.iter().map(msp_ids).collect();
    let suffice = |companies: &[Vec<&String>]| {
        let signed = signed.iter().chain(companies.iter().flatten().copied()).cloned().collect();
        policies.iter().zip(&named).all(|(policy, named)| {
            let lacking = policy.rule.as_ref().and_then(|rule| fewest(rule, named, &signed));
            lacking.is_some_and(|lacking| lacking.is_empty())
        })
    };
    let all = companies.len();
    // Those with the fewest signatures are left out first.
    companies.sort_by_key(Vec::len);
    let mut index = 0;
    while index < companies.len() {
        let company = companies.remove(index);
        if !suffice(&companies) {
            companies.insert(index, company);
            index += 1;
        }
    }
    u32::try_from(companies.len()).ok().filter(|_| (1..all).contains(&companies.len()))
}

fn awaited_by(policy: &SignaturePolicyEnvelope, signed: &BTreeSet<String>) -> Option<String> {
    let named = msp_ids(policy);
    let needed = policy.rule.as_ref().and_then(|rule| fewest(rule, &named, signed));
    let mut unsigned: BTreeSet<&str> = named.iter().flatten().map(String::as_str).collect();
    unsigned.retain(|msp_id| !signed.contains(*msp_id));
    let names = Vec::from_iter(unsigned.iter().copied()).join(", ");
    match needed.map(|needed| needed.len()) {
        Some(0) => None,
        Some(count) if count < unsigned.len() => Some(format!("{count} of {names}")),
        _ => Some(names),
    }
}

/// The MSP id of each of a policy's principals.
fn msp_ids(policy: &SignaturePolicyEnvelope) -> Vec<Option<String>> {
    let principals = policy.identities.iter().map(|identity| Principal::decode(identity).ok());
    principals.map(|principal| Some(principal?.msp_id()?.to_owned())).collect()
}

/// Further organizations that satisfy a rule; `None` if none can. They are the fewest possible where
/// the rule names each organization once.
fn fewest<'a>(
    rule: &SignaturePolicy,
    named: &'a [Option<String>],
    signed: &BTreeSet<String>,
) -> Option<BTreeSet<&'a str>> {
    match rule.r#type.as_ref()? {
        Type::SignedBy(index) => {
            let msp_id = named.get(usize::try_from(*index).ok()?)?.as_deref()?;
            Some(BTreeSet::from_iter((!signed.contains(msp_id)).then_some(msp_id)))
        }
        Type::NOutOf(NOutOf { n, rules }) => {
            let mut ways: Vec<BTreeSet<&str>> =
                rules.iter().filter_map(|rule| fewest(rule, named, signed)).collect();
            ways.sort_by_key(BTreeSet::len);
            let cheapest = ways.get(..usize::try_from(*n).ok()?)?;
            Some(cheapest.iter().flatten().copied().collect())
        }
    }
}

#[cfg(test)]
mod tests {
    use weft_msp::policy::dsl;

    use super::*;
    use crate::consortium::fixture::{Consortium, Fields};

    #[test]
    fn a_company_counts_once_for_both_of_its_organizations() {
        let bundle = Consortium::new(Fields::default(), &[1, 1, 1, 1]).bundle;
        let ids = |kind: &str| [1, 2, 3, 4].map(|number| format!("{kind}{number}MSP"));
        let policies = ["Org", "Orderer"].map(|kind| {
            let admins = ids(kind).map(|id| format!("'{id}.admin'")).join(", ");
            dsl::parse(&format!("OutOf(3, {admins})")).unwrap()
        });
        let (signed, awaited) =
            [ids("Orderer"), ids("Org")].concat().into_iter().partition(|id| id.contains('1'));
        let status = ProposalStatus { signed, awaited, ..ProposalStatus::default() };
        let status = with_counts(status, &bundle, &policies);
        assert_eq!((status.awaited.len(), status.needed), (6, Some(4)));
        assert_eq!(status.waits_for(|names| names.join(", ")), "2 of Org2MSP, Org3MSP, Org4MSP");
    }

    #[test]
    fn a_majority_needs_only_some_of_those_that_it_waits_for() {
        let policies = ["OutOf(2, 'A.admin', 'B.admin', 'C.admin')", "AND('X.admin', 'Y.admin')"]
            .map(|text| dsl::parse(text).unwrap());
        let names = |text: &str| -> Vec<String> { text.chars().map(String::from).collect() };
        let signed = |text: &str| BTreeSet::from_iter(names(text));
        assert_eq!(awaited(&policies, &signed("AX")).unwrap(), "1 of B, C and Y");
        assert_eq!(needed(&policies, &signed("AX"), &names("BCY")), Some(2));
        assert_eq!(needed(&policies, &signed("AX"), &names("BY")), None, "C has rejected it");
        assert_eq!(awaited(&policies, &signed("ABXY")), None);
        assert_eq!(needed(&policies, &signed("ABXY"), &names("C")), None);
    }
}
