//! One organization's part of a config.

use prost::Message as _;
use weft_msp::Principal;
use weft_protos::common::{ConfigGroup, ConfigPolicy, SignaturePolicyEnvelope};
use weft_types::MspId;

use crate::{Bundle, Organization, keys};

/// The name of the policy that names an orderer organization's company.
pub const OWNER_POLICY: &str = "WeftOwner";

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

    /// Whether it has the MSP id of another group in its section.
    #[must_use]
    pub fn repeats(&self, other: &Part<'_>) -> bool {
        (self.section, &self.org.msp_id) == (other.section, &other.org.msp_id) && !self.is(other)
    }

    /// The members that it names as its company. Some may have left.
    #[must_use]
    pub fn company(&self) -> Vec<MspId> {
        self.group.policies.get(OWNER_POLICY).map(named_by).unwrap_or_default()
    }
}

/// The MSP ids of a signature policy's principals.
fn named_by(policy: &ConfigPolicy) -> Vec<MspId> {
    let encoded = policy.policy.as_ref().map(|policy| policy.value.clone()).unwrap_or_default();
    let principals = SignaturePolicyEnvelope::decode(encoded).unwrap_or_default().identities;
    let principals = principals.iter().filter_map(|named| Principal::decode(named).ok());
    principals.filter_map(|principal| MspId::new(principal.msp_id()?).ok()).collect()
}

pub(super) fn group_of<'a>(bundle: &'a Bundle, section: &str) -> Option<&'a ConfigGroup> {
    bundle.config().channel_group.as_ref()?.groups.get(section)
}
