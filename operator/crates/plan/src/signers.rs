//! Who still has to sign a proposal. Pure.

use std::collections::BTreeSet;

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
