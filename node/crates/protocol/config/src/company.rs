//! The record of a company in a consortium, which only a vote changes.
//!
//! The record is what the vote on its admission has put into the config. Policies that nothing evaluates
//! keep it in Fabric's format:
//!
//! | Part | Where |
//! | --- | --- |
//! | its MSP ids | [`OWNER_POLICY`] of its orderer organization names its members |
//! | its seats | a policy with [`SEATS_PREFIX`] in the orderer group |
//! | its policies | the groups of its organizations |
//! | the end of its membership | a policy in the application group, see [`former_policy`] |
//!
//! Fabric lets an organization change anything in its own group. Weft's orderers [`check`] that it changes
//! only its MSP and its addresses, within [`bounds`]. Nobody checks a block that is decided.

pub mod bounds;

use std::collections::BTreeSet;

use prost::Message as _;
use weft_msp::Principal;
use weft_protos::common::{ConfigGroup, ConfigPolicy, SignaturePolicyEnvelope};
use weft_types::MspId;

use self::bounds::Excess;
use crate::{Bundle, Organization, keys};

/// The name of the policy that names an orderer organization's company.
pub const OWNER_POLICY: &str = "WeftOwner";
/// The name of an organization's group follows this in the name of the policy with its seats.
pub const SEATS_PREFIX: &str = "WeftSeats.";

/// An update that goes beyond a company's record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Breach {
    /// It changes what the admission has fixed.
    #[error("only a vote of the members changes {what} of {msp_id}")]
    Fixed {
        /// The organization.
        msp_id: MspId,
        /// The part.
        what: &'static str,
    },
    /// It makes an organization's part too large.
    #[error("without a vote of the members, {msp_id} may not have {excess}")]
    Bound {
        /// The organization.
        msp_id: MspId,
        /// The bound.
        excess: Excess,
    },
    /// It gives a former member's id to a newcomer.
    #[error("{0} is the id of a former member, and the update does not say that it returns")]
    Former(MspId),
}

/// An organization with its group.
#[derive(Clone, Copy)]
pub struct Part<'a> {
    /// The name of the group above.
    pub section: &'static str,
    /// The organization.
    pub org: &'a Organization,
    /// Its group.
    pub group: &'a ConfigGroup,
    /// The number of its anchor peers, or of its orderers' addresses.
    pub addresses: usize,
}

/// The parts of all organizations.
#[must_use]
pub fn parts(bundle: &Bundle) -> Vec<Part<'_>> {
    let ordering = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    let ordering = ordering.map(|found| (keys::ORDERER, &found.org, found.endpoints.len()));
    let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    let members = members.map(|found| (keys::APPLICATION, &found.org, found.anchor_peers.len()));
    let parts = ordering.chain(members).filter_map(|(section, org, addresses)| {
        let group = group_of(bundle, section)?.groups.get(&org.name)?;
        Some(Part { section, org, group, addresses })
    });
    parts.collect()
}

impl Part<'_> {
    /// Whether both are the same organization's, in the same section.
    #[must_use]
    pub fn is(&self, other: &Part<'_>) -> bool {
        (self.section, &self.org.name) == (other.section, &other.org.name)
    }

    /// The members that it names as its company. Some may have left.
    #[must_use]
    pub fn company(&self) -> Vec<MspId> {
        self.group.policies.get(OWNER_POLICY).map(named_by).unwrap_or_default()
    }
}

/// The name of the policy that says that a member was removed. An MSP id need not be a valid name.
#[must_use]
pub fn former_policy(msp_id: &MspId) -> String {
    let digest = weft_crypto::sha256(msp_id.as_str().as_bytes()).to_string();
    format!("WeftFormer.{}", digest.chars().take(16).collect::<String>())
}

/// Whether a member with this id was removed, and has not returned.
#[must_use]
pub fn is_former(bundle: &Bundle, msp_id: &MspId) -> bool {
    let application = group_of(bundle, keys::APPLICATION);
    application.is_some_and(|group| group.policies.contains_key(&former_policy(msp_id)))
}

/// Checks an update from `current` to `next`. `is_signed` says whether its signatures satisfy the policy
/// at a path. A channel without seats is no consortium, and has only Fabric's rules.
///
/// # Errors
/// The first [`Breach`].
pub fn check(
    current: &Bundle,
    next: &Bundle,
    is_signed: impl Fn(&str) -> bool,
) -> Result<(), Breach> {
    let mut names = group_of(current, keys::ORDERER).into_iter().flat_map(|it| it.policies.keys());
    if !names.any(|name| name.starts_with(SEATS_PREFIX)) {
        return Ok(());
    }
    let earlier = parts(current);
    for after in parts(next) {
        let msp_id = &after.org.msp_id;
        let Some(before) = earlier.iter().find(|before| before.is(&after)) else {
            if is_former(next, msp_id) {
                return Err(Breach::Former(msp_id.clone()));
            }
            continue;
        };
        if before.group == after.group {
            continue;
        }
        let fixed = fixed_change(before, &after)
            .or_else(|| (!may_name(current, before, &after, &is_signed)).then_some("the company"));
        let breach =
            fixed.map(|what| Breach::Fixed { msp_id: msp_id.clone(), what }).or_else(|| {
                let excess = bounds::excess(current, Some(before), &after)?;
                Some(Breach::Bound { msp_id: msp_id.clone(), excess })
            });
        let vote = format!("/{}/{}/{}", keys::CHANNEL, after.section, keys::ADMINS);
        breach.filter(|_| !is_signed(&vote)).map_or(Ok(()), Err)?;
    }
    Ok(())
}

fn fixed_change(before: &Part<'_>, after: &Part<'_>) -> Option<&'static str> {
    let is_fixed = |(name, _): &(&String, &ConfigPolicy)| *name != OWNER_POLICY;
    let [old, new] = [before, after].map(|part| part.group.policies.iter().filter(is_fixed));
    let owner = after.group.policies.get(OWNER_POLICY);
    let keeps_guards = before.group.mod_policy == after.group.mod_policy
        && owner.is_none_or(|owner| {
            owner.mod_policy == keys::ADMINS
                || Some(owner) == before.group.policies.get(OWNER_POLICY)
        })
        && after.group.values.iter().all(|(name, value)| {
            let earlier = before.group.values.get(name).map(|earlier| &earlier.mod_policy);
            value.mod_policy == keys::ADMINS || earlier == Some(&value.mod_policy)
        });
    if !old.eq(new) || !keeps_guards {
        return Some("the policies");
    }
    // Peers stop at a kind of MSP whose signatures they cannot verify.
    (before.org.is_idemix != after.org.is_idemix).then_some("the kind of MSP")
}

/// Orderers leave with their company. So they join a member only with its signature, and never part
/// from one that stays.
fn may_name(
    current: &Bundle,
    before: &Part<'_>,
    after: &Part<'_>,
    is_signed: impl Fn(&str) -> bool,
) -> bool {
    let member = |msp_id: &MspId| Some(&current.application()?.org_of(msp_id)?.org.name);
    let has_signed = |msp_id: &MspId| {
        member(msp_id).is_some_and(|name| {
            is_signed(&format!("/{}/{}/{name}/{}", keys::CHANNEL, keys::APPLICATION, keys::ADMINS))
        })
    };
    let [old, new] = [before, after].map(|part| BTreeSet::from_iter(part.company()));
    old.difference(&new).all(|gone| member(gone).is_none()) && new.difference(&old).all(has_signed)
}

/// The MSP ids of a signature policy's principals.
fn named_by(policy: &ConfigPolicy) -> Vec<MspId> {
    let encoded = policy.policy.as_ref().map(|policy| policy.value.clone()).unwrap_or_default();
    let principals = SignaturePolicyEnvelope::decode(encoded).unwrap_or_default().identities;
    let principals = principals.iter().filter_map(|named| Principal::decode(named).ok());
    principals.filter_map(|principal| MspId::new(principal.msp_id()?).ok()).collect()
}

fn group_of<'a>(bundle: &'a Bundle, section: &str) -> Option<&'a ConfigGroup> {
    bundle.config().channel_group.as_ref()?.groups.get(section)
}
