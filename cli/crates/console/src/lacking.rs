//! Which organizations a signature policy still asks for. Pure.

use std::collections::BTreeSet;

use weft_msp::Principal;
use weft_protos::common::signature_policy::Type;
use weft_protos::common::{MspPrincipal, SignaturePolicy, SignaturePolicyEnvelope};

/// The MSP ids in the rules that do not hold; `None` if the policy holds. One signer may stand for
/// several principals here, so a policy that asks for two of one organization holds too early.
pub(crate) fn organizations(
    policy: &SignaturePolicyEnvelope,
    is_present: &dyn Fn(&MspPrincipal) -> bool,
) -> Option<BTreeSet<String>> {
    match &policy.rule {
        Some(rule) => of_rule(rule, &policy.identities, is_present),
        None => Some(BTreeSet::new()),
    }
}

/// The organization that a principal names.
pub(crate) fn msp_id(principal: &MspPrincipal) -> Option<String> {
    Principal::decode(principal).ok()?.msp_id().map(str::to_owned)
}

fn of_rule(
    rule: &SignaturePolicy,
    principals: &[MspPrincipal],
    is_present: &dyn Fn(&MspPrincipal) -> bool,
) -> Option<BTreeSet<String>> {
    match &rule.r#type {
        Some(Type::SignedBy(index)) => {
            let principal = usize::try_from(*index).ok().and_then(|index| principals.get(index));
            let holds = principal.is_some_and(is_present);
            (!holds).then(|| principal.and_then(msp_id).into_iter().collect())
        }
        Some(Type::NOutOf(threshold)) => {
            let rules = threshold.rules.iter();
            let open: Vec<_> =
                rules.filter_map(|rule| of_rule(rule, principals, is_present)).collect();
            let needed = usize::try_from(threshold.n).unwrap_or_default();
            let holds = threshold.rules.len() - open.len() >= needed;
            (!holds).then(|| open.into_iter().flatten().collect())
        }
        None => Some(BTreeSet::new()),
    }
}

#[cfg(test)]
mod tests {
    use weft_msp::policy::dsl;

    use super::*;

    fn lacking(policy: &str, present: &[&str]) -> Option<String> {
        let is_present = |one: &MspPrincipal| present.contains(&msp_id(one).unwrap().as_str());
        let found = organizations(&dsl::parse(policy).unwrap(), &is_present)?;
        Some(Vec::from_iter(found).join(" "))
    }

    #[test]
    fn only_organizations_that_can_help_are_named() {
        let policy = "AND('A.peer', OR('B.peer', 'C.peer'))";
        assert_eq!(lacking(policy, &["B"]).as_deref(), Some("A"));
        assert_eq!(lacking(policy, &["A"]).as_deref(), Some("B C"));
        assert_eq!(lacking(policy, &["A", "C"]), None);
        assert_eq!(lacking("OutOf(2, 'A.peer', 'B.peer', 'C.peer')", &["B"]).unwrap(), "A C");
    }
}
