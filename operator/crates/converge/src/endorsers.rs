//! Which of the peers that are here satisfy a signature policy.

use weft_msp::Principal;
use weft_msp::policy::plan;
use weft_plan::endorsers::possible;
use weft_protos::common::SignaturePolicyEnvelope;

use crate::node_ref::NodeRef;

/// The fewest of these peers that satisfy a policy together, by name. Members without any of them
/// are left out of the search first: in a large channel it would end among their combinations.
pub(crate) fn choose_endorsers<'a>(
    policy: &SignaturePolicyEnvelope,
    peers: &[&'a NodeRef],
) -> Option<Vec<&'a str>> {
    let is_of =
        |principal: &Principal, node: &NodeRef| principal.msp_id() == Some(node.msp_id.as_str());
    let is_here = |principal: Principal| peers.iter().any(|node| is_of(&principal, node));
    let here: Vec<bool> =
        policy.identities.iter().map(|one| Principal::decode(one).is_ok_and(is_here)).collect();
    let rule = possible(policy.rule.as_ref()?, &here)?;
    let policy = SignaturePolicyEnvelope { rule: Some(rule), ..policy.clone() };
    let sets = plan::combinations(&policy, plan::DEFAULT_LIMIT).ok()?;
    sets.iter().find_map(|set| {
        let mut chosen: Vec<&'a str> = Vec::new();
        for needed in set {
            let principal = Principal::decode(&needed.principal).ok()?;
            let free: Vec<&str> = peers
                .iter()
                .filter(|node| is_of(&principal, node))
                .map(|node| node.name.as_str())
                .filter(|name| !chosen.contains(name))
                .take(needed.count)
                .collect();
            if free.len() < needed.count {
                return None;
            }
            chosen.extend(free);
        }
        Some(chosen)
    })
}
