//! Collections of private data, and the rules of a channel for them (Fabric:
//! core/chaincode/lifecycle/scc.go, validateCollectionConfigs).
//!
//! A peer refuses a definition that breaks one of these rules. Here the same rules name the object
//! and the field, before anything is sent.

use std::collections::BTreeSet;

use weft_api::CollectionSpec;
use weft_msp::policy::{any_of, dsl};
use weft_msp::{Principal, PrincipalRole};
use weft_protos::common::signature_policy::Type;
use weft_protos::common::{SignaturePolicy, SignaturePolicyEnvelope};

use super::checker::Checker;
use super::policies::{ChannelMembers, organizations};
use crate::network::Collection;
use crate::problem::ObjectId;
use crate::text::counted;

impl Checker {
    pub(super) fn collections(
        &mut self,
        object: &ObjectId,
        members: &ChannelMembers<'_>,
        specs: &[CollectionSpec],
    ) -> Option<Vec<Collection>> {
        let all: Vec<_> = specs
            .iter()
            .enumerate()
            .map(|(index, spec)| {
                self.collection(object, members, &format!("spec.collections[{index}]"), spec)
            })
            .collect();
        all.into_iter().collect()
    }

    fn collection(
        &mut self,
        object: &ObjectId,
        members: &ChannelMembers<'_>,
        field: &str,
        spec: &CollectionSpec,
    ) -> Option<Collection> {
        let counts = self.counts(object, field, spec);
        let endorsement = match &spec.endorsement_policy {
            Some(text) => {
                let field = format!("{field}.endorsementPolicy");
                self.policy(object, &field, members, text).map(Some)
            }
            None => Some(None),
        };
        let policy = match (&spec.organizations, &spec.policy) {
            (Some(names), None) => self.named(object, members, field, names),
            (None, Some(text)) => self.written(object, members, field, text),
            _ => {
                self.problem(object, field, "set exactly one of organizations and policy");
                None
            }
        }?;
        let msp_ids = organizations(&policy);
        let others = members.peers(&msp_ids).map(|peers| peers.saturating_sub(1));
        if let Some(others) = others.filter(|others| spec.required_peer_count > *others) {
            let message = format!(
                "an endorser cannot pass the values on to {}: the collection's organizations have {} besides it",
                counted(spec.required_peer_count as usize, "other peer"),
                counted(others as usize, "peer"),
            );
            self.waits(object, format!("{field}.requiredPeerCount"), message);
        }
        let (required_peers, maximum) = counts?;
        let others = i32::try_from(msp_ids.len().saturating_sub(1)).ok()?;
        Some(Collection {
            name: spec.name.clone(),
            members: policy,
            required_peers,
            maximum_peers: maximum.unwrap_or_else(|| others.max(1).max(required_peers)),
            block_to_live: spec.block_to_live,
            member_only_read: spec.member_only_read,
            member_only_write: spec.member_only_write,
            endorsement: endorsement?,
        })
    }

    /// Peers that must, and peers that may get the values.
    fn counts(
        &mut self,
        object: &ObjectId,
        field: &str,
        spec: &CollectionSpec,
    ) -> Option<(i32, Option<i32>)> {
        let required_field = format!("{field}.requiredPeerCount");
        let required =
            self.take(object, &required_field, i32::try_from(spec.required_peer_count))?;
        let field = format!("{field}.maxPeerCount");
        let Some(maximum) = spec.max_peer_count else { return Some((required, None)) };
        let maximum = self.take(object, &field, i32::try_from(maximum))?;
        if maximum < required {
            let message = format!("must not be less than requiredPeerCount ({required})");
            self.problem(object, field, message);
        }
        Some((required, Some(maximum)))
    }

    /// Members by the names of their objects.
    fn named(
        &mut self,
        object: &ObjectId,
        members: &ChannelMembers<'_>,
        field: &str,
        names: &[String],
    ) -> Option<SignaturePolicyEnvelope> {
        // In order, so that the same members make the same definition however they are listed.
        let mut msp_ids = BTreeSet::new();
        let mut complete = true;
        for (index, name) in names.iter().enumerate() {
            let field = format!("{field}.organizations[{index}]");
            match members.msp_id(name) {
                Some(msp_id) => drop(msp_ids.insert(msp_id)),
                None => {
                    let message = format!(
                        "{name:?} is not a member of Channel {:?}: {}",
                        members.channel,
                        members.remedy_for_name(name)
                    );
                    self.waits(object, field, message);
                    complete = false;
                }
            }
        }
        complete.then(|| any_member(&msp_ids))
    }

    /// Members by policy text.
    fn written(
        &mut self,
        object: &ObjectId,
        members: &ChannelMembers<'_>,
        field: &str,
        text: &str,
    ) -> Option<SignaturePolicyEnvelope> {
        let field = format!("{field}.policy");
        let policy = self.take(object, &field, dsl::parse(text))?;
        if policy.rule.as_ref().is_none_or(|rule| !is_or(rule)) {
            self.problem(object, &field, "must be an OR of the channel's members");
            return None;
        }
        let known = self.strangers(object, &field, members, members.strangers(&policy));
        known.then_some(policy)
    }
}

/// Whether any one of the named principals is enough. Parsed text is of bounded depth.
fn is_or(rule: &SignaturePolicy) -> bool {
    match &rule.r#type {
        Some(Type::NOutOf(rules)) => rules.n == 1 && rules.rules.iter().all(is_or),
        Some(Type::SignedBy(_)) => true,
        None => false,
    }
}

/// `OR('A.member', 'B.member', …)`.
fn any_member(msp_ids: &BTreeSet<&str>) -> SignaturePolicyEnvelope {
    any_of(msp_ids.iter().map(|id| Principal::role(id, PrincipalRole::Member)).collect())
}

#[cfg(test)]
#[path = "collections_tests.rs"]
mod tests;
