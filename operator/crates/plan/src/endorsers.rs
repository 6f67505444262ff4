//! Whether some organizations can satisfy a signature policy.

use weft_config::Bundle;
use weft_msp::Principal;
use weft_protos::common::signature_policy::{NOutOf, Type};
use weft_protos::common::{SignaturePolicy, SignaturePolicyEnvelope};

/// The path of the policy by which definitions are committed.
pub const LIFECYCLE_POLICY: &str = "/Channel/Application/LifecycleEndorsement";

/// A channel's policy as a signature policy; `None` if it, or one that it depends on, is missing.
pub fn policy_at(bundle: &Bundle, path: &str) -> Option<SignaturePolicyEnvelope> {
    bundle.policies().get(path).ok()?.to_envelope().ok()
}

/// Whether these organizations together can satisfy a policy.
pub fn would_do(policy: &SignaturePolicyEnvelope, msp_ids: &[String]) -> bool {
    let is_there = |principal: Principal| msp_ids.iter().any(|id| principal.msp_id() == Some(id));
    let there: Vec<bool> = policy
        .identities
        .iter()
        .map(|identity| Principal::decode(identity).is_ok_and(is_there))
        .collect();
    policy.rule.as_ref().is_some_and(|rule| possible(rule, &there).is_some())
}

/// A rule without the parts that nobody here can satisfy; `None` when the rest is not enough.
/// `here` says of each principal whether somebody is.
pub fn possible(rule: &SignaturePolicy, here: &[bool]) -> Option<SignaturePolicy> {
    match rule.r#type.as_ref()? {
        Type::SignedBy(index) => {
            let is_here = here.get(usize::try_from(*index).ok()?)?;
            is_here.then(|| rule.clone())
        }
        Type::NOutOf(NOutOf { n, rules }) => {
            let rules: Vec<_> = rules.iter().filter_map(|rule| possible(rule, here)).collect();
            let enough = usize::try_from(*n).is_ok_and(|n| rules.len() >= n);
            let rule = Type::NOutOf(NOutOf { n: *n, rules });
            enough.then_some(SignaturePolicy { r#type: Some(rule) })
        }
    }
}
