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
mod part;

use std::collections::BTreeSet;

use weft_protos::common::ConfigPolicy;
use weft_types::MspId;

use self::bounds::Excess;
use self::part::group_of;
pub use self::part::{OWNER_POLICY, Part, parts};
use crate::{Bundle, keys};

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
    /// It lists an organization again, which would vote twice.
    #[error("{0} would have two groups in one section")]
    Twice(MspId),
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

/// Whether a channel is a consortium's: it has seats. Any other has only Fabric's rules.
#[must_use]
pub fn has_records(bundle: &Bundle) -> bool {
    let mut names = group_of(bundle, keys::ORDERER).into_iter().flat_map(|it| it.policies.keys());
    names.any(|name| name.starts_with(SEATS_PREFIX))
}

/// The organizations of orderers that name a member as their company, each with the first such member.
/// There are none where they could name any member alone.
#[must_use]
pub fn of_orderers(bundle: &Bundle) -> Vec<(&MspId, MspId)> {
    let is_member = |id: &MspId| bundle.application().is_some_and(|it| it.org_of(id).is_some());
    let is_checked = has_records(bundle);
    let ordering = parts(bundle).into_iter().filter(|it| is_checked && it.section == keys::ORDERER);
    let named = |part: Part<'_>| part.company().into_iter().find(is_member);
    ordering.filter_map(|part| Some((&part.org.msp_id, named(part)?))).collect()
}

/// Checks an update from `current` to `next`. `is_signed` says whether its signatures satisfy the policy
/// at a path.
///
/// # Errors
/// The first [`Breach`].
pub fn check(
    current: &Bundle,
    next: &Bundle,
    is_signed: impl Fn(&str) -> bool,
) -> Result<(), Breach> {
    if !has_records(current) {
        return Ok(());
    }
    let earlier = parts(current);
    let all = parts(next);
    for after in &all {
        let msp_id = &after.org.msp_id;
        let Some(before) = earlier.iter().find(|before| before.is(after)) else {
            if is_former(next, msp_id) {
                return Err(Breach::Former(msp_id.clone()));
            }
            if all.iter().any(|other| after.repeats(other)) {
                return Err(Breach::Twice(msp_id.clone()));
            }
            continue;
        };
        if before.group == after.group {
            continue;
        }
        let fixed = fixed_change(before, after)
            .or_else(|| (!may_name(current, before, after, &is_signed)).then_some("the company"));
        let breach =
            fixed.map(|what| Breach::Fixed { msp_id: msp_id.clone(), what }).or_else(|| {
                let excess = bounds::excess(current, Some(before), after)?;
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
