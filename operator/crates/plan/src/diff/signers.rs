//! Who still has to sign a proposal, once this owner has.

use std::collections::BTreeSet;

use weft_msp::Principal;
use weft_protos::common::signature_policy::{NOutOf, Type};
use weft_protos::common::{SignaturePolicy, SignaturePolicyEnvelope};

/// Whom these policies need besides the `signed` organizations, such as `1 of B, C and D`. `None` if
/// they need nobody.
pub(super) fn awaited(
    policies: &[SignaturePolicyEnvelope],
    signed: &BTreeSet<String>,
) -> Option<String> {
    let mut parts: Vec<String> = Vec::new();
    for part in policies.iter().filter_map(|policy| awaited_by(policy, signed)) {
        if !parts.contains(&part) {
            parts.push(part);
        }
    }
    (!parts.is_empty()).then(|| parts.join(" and "))
}

fn awaited_by(policy: &SignaturePolicyEnvelope, signed: &BTreeSet<String>) -> Option<String> {
    let msp_id = |principal: Principal| principal.msp_id().map(str::to_owned);
    let principals = policy.identities.iter().map(|identity| Principal::decode(identity).ok());
    let named: Vec<Option<String>> = principals.map(|principal| msp_id(principal?)).collect();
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
