//! Changes after which nobody could administer a channel, or its peers would stop. No owner signs one.

use prost::Message as _;
use weft_config::keys;
use weft_model::text::escaped;
use weft_protos::common::policy::PolicyType;
use weft_protos::common::{Config, ConfigGroup, ImplicitMetaPolicy, SignaturePolicyEnvelope};
use weft_protos::msp::{FabricMspConfig, MspConfig};

use crate::endorsers::would_do;

/// Why a change from `before` to `after` would lock everybody out; `None` if it would not.
pub fn of(before: &Config, after: &Config) -> Option<String> {
    let known = unable_to_sign(before);
    if let Some((org, policy)) =
        unable_to_sign(after).into_iter().find(|unable| !known.contains(unable))
    {
        let [org, policy] = [org, policy].map(|name| escaped(&name));
        return Some(format!(
            "the peers would refuse the blocks of {org}'s orderers, because that organization lacks \
             the policy {policy}: give it one that its orderers satisfy"
        ));
    }
    let is_new = |group: &&str| !can_administer(after, group) && can_administer(before, group);
    let group = [keys::APPLICATION, keys::ORDERER].into_iter().find(is_new)?;
    Some(format!(
        "the remaining organizations could not satisfy the policy /Channel/{group}/Admins, and the \
         channel could never change again: change that policy first"
    ))
}

/// The orderer organizations that lack the policy which `BlockValidation` asks of each, with its name.
fn unable_to_sign(config: &Config) -> Vec<(String, String)> {
    let group = config.channel_group.as_ref().and_then(|root| root.groups.get(keys::ORDERER));
    let policy =
        group.and_then(|group| group.policies.get(keys::BLOCK_VALIDATION)?.policy.as_ref());
    let policy = policy.filter(|policy| policy.r#type == i32::from(PolicyType::ImplicitMeta));
    let rule = policy.and_then(|policy| ImplicitMetaPolicy::decode(policy.value.clone()).ok());
    let Some((group, rule)) = group.zip(rule) else { return Vec::new() };
    let lacking =
        group.groups.iter().filter(|(_, org)| !org.policies.contains_key(&rule.sub_policy));
    lacking.map(|(name, _)| (name.clone(), rule.sub_policy.clone())).collect()
}

fn can_administer(config: &Config, name: &str) -> bool {
    let Some(root) = &config.channel_group else { return false };
    let Some(group) = root.groups.get(name) else { return false };
    let Some(policy) = group.policies.get(keys::ADMINS).and_then(|admins| admins.policy.as_ref())
    else {
        return false;
    };
    if policy.r#type != i32::from(PolicyType::Signature) {
        return !group.groups.is_empty();
    }
    let orgs = root.groups.values().flat_map(|section| section.groups.values());
    let msp_ids: Vec<String> = orgs.filter_map(msp_id_of).collect();
    SignaturePolicyEnvelope::decode(policy.value.clone())
        .is_ok_and(|envelope| would_do(&envelope, &msp_ids))
}

fn msp_id_of(org: &ConfigGroup) -> Option<String> {
    let outer = MspConfig::decode(org.values.get(keys::MSP)?.value.clone()).ok()?;
    Some(FabricMspConfig::decode(outer.config).ok()?.name)
}
