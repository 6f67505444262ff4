//! The policies that a simulated transaction falls under, and the endorsers that satisfy them all. The
//! gateway chooses peers by the same rules.

use weft_config::Bundle;
use weft_endorsing::discovery::analysis::{AnalysisError, ChaincodeRules, principal_sets};
use weft_endorsing::discovery::principals::{self, PrincipalSet};
use weft_ledger::state::StateReader;
use weft_msp::policy::dsl;
use weft_protos::common::{MspPrincipal, SignaturePolicyEnvelope};
use weft_protos::dryrun::{Endorsers, Policy, Principal};
use weft_protos::peer::{ChaincodeCall, ChaincodeInterest};

use crate::discovery::endorsers::rules;

/// The policies of a transaction, and the alternatives among endorsers.
pub(super) fn needed(
    bundle: &Bundle,
    state: &dyn StateReader,
    interest: &ChaincodeInterest,
) -> Result<(Vec<Policy>, Vec<Endorsers>), AnalysisError> {
    let lookup = |call: &ChaincodeCall| rules(bundle, state, call);
    let mut policies: Vec<Policy> = Vec::new();
    // For each collection that is read, the organizations whose peers hold it.
    let mut holders: Vec<Vec<String>> = Vec::new();
    for call in &interest.chaincodes {
        let rules = lookup(call)?;
        for policy in policies_of(call, &rules) {
            if !policies.contains(&policy) {
                policies.push(policy);
            }
        }
        let read = call.collection_names.iter().filter(|_| !call.no_private_reads);
        let read = read.filter_map(|name| rules.collections.get(name));
        holders.extend(read.map(|collection| {
            collection.members.iter().map(|member| described(member).msp_id).collect()
        }));
    }
    let sets = match principal_sets(interest, &lookup) {
        Err(AnalysisError::Unsatisfiable) => Vec::new(),
        sets => sets?,
    };
    let can_read = |endorsers: &Endorsers| {
        let mut principals = endorsers.principals.iter();
        principals
            .all(|principal| holders.iter().all(|members| members.contains(&principal.msp_id)))
    };
    Ok((policies, sets.iter().map(endorsers).filter(can_read).collect()))
}

fn policies_of(call: &ChaincodeCall, rules: &ChaincodeRules) -> Vec<Policy> {
    let policy = |rule: &SignaturePolicyEnvelope| Policy {
        chaincode: call.name.clone(),
        rule: dsl::describe(rule),
        ..Policy::default()
    };
    let mut policies = Vec::new();
    if call.collection_names.is_empty() && !call.disregard_namespace_policy {
        policies.push(policy(&rules.policy));
    }
    for name in &call.collection_names {
        match rules.collections.get(name).and_then(|collection| collection.policy.as_ref()) {
            Some(own) => policies.push(Policy { collection: name.clone(), ..policy(own) }),
            None => policies.push(policy(&rules.policy)),
        }
    }
    policies.extend(call.key_policies.iter().map(|own| Policy { is_of_keys: true, ..policy(own) }));
    policies
}

fn endorsers(set: &PrincipalSet) -> Endorsers {
    let each = set.iter().flat_map(|(key, count)| {
        std::iter::repeat_n(described(&principals::principal(key)), *count)
    });
    Endorsers { principals: each.collect() }
}

fn described(principal: &MspPrincipal) -> Principal {
    let decoded = weft_msp::Principal::decode(principal).ok();
    let msp_id = decoded.as_ref().and_then(weft_msp::Principal::msp_id).unwrap_or_default();
    let name = match &decoded {
        Some(weft_msp::Principal::Role { role, .. }) => format!("{msp_id}.{role}"),
        Some(weft_msp::Principal::OrganizationUnit { unit, .. }) => {
            format!("<unit {unit} of {msp_id}>")
        }
        _ => format!("<an identity of {msp_id}>"),
    };
    Principal { msp_id: msp_id.to_owned(), name }
}
