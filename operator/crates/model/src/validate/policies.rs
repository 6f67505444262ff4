//! What the policies and ACLs of a channel name: members, roles, policies and resources that exist. A
//! name that does not exist would stand in the genesis block, and nobody could satisfy it.

use std::collections::{BTreeMap, BTreeSet};

use weft_api::{ChannelSpec, OrderingSpec, OrganizationSpec};
use weft_config::genesis::{
    ApplicationProfile, OrdererProfile, PolicyRule, ordering_policies, transacting_policies,
};
use weft_config::{Consensus, keys, resources};
use weft_msp::Principal;
use weft_msp::policy::application::DEFAULT_ENDORSEMENT;
use weft_msp::policy::dsl;
use weft_protos::common::SignaturePolicyEnvelope;
use weft_types::MspId;

use super::checker::Checker;
use crate::manifest::Object;
use crate::network::Endorsement;
use crate::problem::ObjectId;

/// The organizations of a channel, as its policies name them.
pub(super) struct ChannelMembers<'a> {
    pub(super) channel: &'a str,
    /// The ordering service.
    ordering: &'a OrderingSpec,
    /// All organizations of the network, members or not.
    known: Vec<&'a Object<OrganizationSpec>>,
    /// Members by name of their object.
    members: BTreeMap<&'a str, &'a OrganizationSpec>,
    /// Whether every organization that the channel names is there.
    is_complete: bool,
}

impl<'a> ChannelMembers<'a> {
    /// Those of `organizations` that the channel names.
    pub(super) fn new(
        channel: &'a Object<ChannelSpec>,
        ordering: &'a OrderingSpec,
        organizations: &[&'a Object<OrganizationSpec>],
    ) -> ChannelMembers<'a> {
        let named = &channel.spec.organizations;
        let members = organizations.iter().filter(|one| named.contains(&one.name));
        let members: BTreeMap<_, _> = members.map(|one| (one.name.as_str(), &one.spec)).collect();
        let is_complete = named.iter().all(|name| members.contains_key(name.as_str()));
        let known = organizations.to_vec();
        ChannelMembers { channel: &channel.name, ordering, known, members, is_complete }
    }

    /// Whether the manifest names an organization of orderers with this MSP id.
    fn is_orderer(&self, msp_id: &str) -> bool {
        let external = self.ordering.external.as_ref();
        self.ordering.msp_id == msp_id || external.is_some_and(|service| service.msp_id == msp_id)
    }

    /// How the `Organization` of that name becomes a member.
    pub(super) fn remedy_for_name(&self, name: &str) -> String {
        let list = format!("add {name:?} to spec.organizations of the Channel");
        if self.known.iter().any(|known| known.name == name) {
            return list;
        }
        format!("if another owner runs it, add an Organization with `external: {{}}`, and {list}")
    }

    /// How the organization with that MSP id becomes a member.
    fn remedy_for_id(&self, msp_id: &str) -> String {
        match self.known.iter().find(|known| known.spec.msp_id == msp_id) {
            Some(known) => self.remedy_for_name(&known.name),
            None => format!(
                "if another owner runs it, add an Organization with `mspId: {msp_id}` and \
                 `external: {{}}`, and add its name to spec.organizations of the Channel"
            ),
        }
    }

    /// MSP id of the member whose object has that name.
    pub(super) fn msp_id(&self, name: &str) -> Option<&'a str> {
        self.members.get(name).map(|one| one.msp_id.as_str())
    }

    /// The number of peers that some members run, by MSP id; `None` when one runs them elsewhere.
    pub(super) fn peers(&self, msp_ids: &BTreeSet<String>) -> Option<u32> {
        let members = self.members.values().filter(|one| msp_ids.contains(&one.msp_id));
        members.map(|one| one.external.is_none().then_some(one.peers.replicas)).sum()
    }

    /// The MSP ids that a policy names and that no member has. As long as a member's object is missing,
    /// any could be its own.
    pub(super) fn strangers(&self, policy: &SignaturePolicyEnvelope) -> Vec<String> {
        let is_member =
            |id: &String| !self.is_complete || self.members.values().any(|one| one.msp_id == *id);
        organizations(policy).into_iter().filter(|id| !is_member(id)).collect()
    }

    /// The MSP id in the path of a member's policy, if no member has it.
    fn stranger_in<'p>(&self, path: &'p str) -> Option<&'p str> {
        let (msp_id, _) = path.strip_prefix("/Channel/Application/")?.split_once('/')?;
        let is_member = self.members.values().any(|member| member.msp_id == msp_id);
        (!is_member && MspId::new(msp_id).is_ok()).then_some(msp_id)
    }

    /// Whether the channel's config has a policy at that path.
    fn has_policy(&self, path: &str) -> bool {
        let application = ApplicationProfile::new(Vec::new()).policies;
        let parts: Vec<&str> = path.split('/').skip(1).collect();
        match parts.as_slice() {
            [keys::CHANNEL, name] => [keys::READERS, keys::WRITERS, keys::ADMINS].contains(name),
            [keys::CHANNEL, keys::APPLICATION, name] => application.contains_key(*name),
            [keys::CHANNEL, keys::ORDERER, name] => {
                OrdererProfile::new(Consensus::Solo, Vec::new()).policies.contains_key(*name)
            }
            [keys::CHANNEL, keys::APPLICATION, id, name] => {
                let is_member = self.members.values().any(|one| one.msp_id == *id);
                let msp_id = MspId::new(id).ok().filter(|_| is_member);
                msp_id.is_some_and(|id| transacting_policies(&id).contains_key(*name))
            }
            [keys::CHANNEL, keys::ORDERER, id, name] => {
                // No manifest lists the organizations of other owners' consenters.
                let may_order = self.ordering.shared || self.is_orderer(id);
                let msp_id = MspId::new(id).ok().filter(|_| may_order);
                msp_id.is_some_and(|id| ordering_policies(&id).contains_key(*name))
            }
            _ => false,
        }
    }
}

/// MSP ids that a policy names.
pub(super) fn organizations(policy: &SignaturePolicyEnvelope) -> BTreeSet<String> {
    let principals = policy.identities.iter().filter_map(|one| Principal::decode(one).ok());
    principals.filter_map(|principal| principal.msp_id().map(str::to_owned)).collect()
}

impl Checker {
    /// Policies and ACLs that a channel sets.
    pub(super) fn policies(
        &mut self,
        object: &ObjectId,
        channel: &ChannelSpec,
        members: &ChannelMembers<'_>,
    ) {
        let policies = &channel.policies;
        for (field, text) in [
            ("spec.policies.endorsement", &policies.endorsement),
            ("spec.policies.lifecycleEndorsement", &policies.lifecycle_endorsement),
            ("spec.policies.admins", &policies.admins),
        ] {
            let rule =
                text.as_ref().and_then(|text| self.take(object, field, PolicyRule::parse(text)));
            match rule {
                Some(PolicyRule::Signature(policy)) => {
                    let strangers = members.strangers(&policy).into_iter();
                    let strangers = strangers.filter(|id| !members.is_orderer(id)).collect();
                    self.strangers(object, field, members, strangers);
                }
                Some(PolicyRule::ImplicitMeta { sub_policy, .. }) => {
                    self.sub_policy(object, field, &sub_policy);
                }
                None => {}
            }
        }
        for (resource, path) in &channel.acls {
            self.acl(object, members, resource, path);
        }
    }

    /// A policy that each member has, by name.
    fn sub_policy(&mut self, object: &ObjectId, field: &str, name: &str) {
        let Ok(any) = MspId::new("Any") else { return };
        let known = transacting_policies(&any);
        if !known.contains_key(name) {
            let known: Vec<_> = known.into_keys().collect();
            let message =
                format!("members have no policy {name:?}; they have {}", known.join(", "));
            self.problem(object, field, message);
        }
    }

    fn acl(&mut self, object: &ObjectId, members: &ChannelMembers<'_>, resource: &str, path: &str) {
        let field = format!("spec.acls[{resource:?}]");
        match resources::default_rule(resource) {
            Some(rule) if rule.is_replaceable() => {}
            Some(_) => {
                let message = "is for the peer's own organization; a channel cannot change that";
                self.problem(object, &field, message);
            }
            None => {
                let known: Vec<_> = resources::replaceable().collect();
                let message = format!("there is no such resource; there are {}", known.join(", "));
                self.problem(object, &field, message);
            }
        }
        let absolute = match path.starts_with('/') {
            true => path.to_owned(),
            false => format!("/{}/{}/{path}", keys::CHANNEL, keys::APPLICATION),
        };
        self.path(object, &field, members, &absolute);
    }

    /// The path of a channel's policy, or the text of one that members satisfy.
    pub(super) fn policy(
        &mut self,
        object: &ObjectId,
        field: &str,
        members: &ChannelMembers<'_>,
        text: &str,
    ) -> Option<Endorsement> {
        if text.starts_with('/') {
            return self
                .path(object, field, members, text)
                .then(|| Endorsement::ChannelPolicy(text.to_owned()));
        }
        if dsl::parse_implicit_meta(text).is_ok() {
            let message = format!(
                "{text:?} is for policies of channels; name one of those by its path, such as {DEFAULT_ENDORSEMENT}"
            );
            self.problem(object, field, message);
            return None;
        }
        let policy = self.take(object, field, dsl::parse(text))?;
        let known = self.strangers(object, field, members, members.strangers(&policy));
        known.then(|| Endorsement::Signature(text.to_owned()))
    }

    fn path(
        &mut self,
        object: &ObjectId,
        field: &str,
        members: &ChannelMembers<'_>,
        path: &str,
    ) -> bool {
        let is_known = members.has_policy(path);
        if !is_known {
            let channel = members.channel;
            let known = ApplicationProfile::new(Vec::new()).policies.into_keys();
            let known: Vec<_> = known.collect();
            let message = format!(
                "Channel {channel:?} has no policy {path:?}; below /{}/{} it has {}",
                keys::CHANNEL,
                keys::APPLICATION,
                known.join(", ")
            );
            let remedy = members.stranger_in(path).map(|id| members.remedy_for_id(id));
            let remedy = remedy.map(|remedy| format!(": {remedy}")).unwrap_or_default();
            self.problem(object, field, message + &remedy);
        }
        is_known
    }

    /// Reports the MSP ids of a policy that no member has; whether there are none.
    pub(super) fn strangers(
        &mut self,
        object: &ObjectId,
        field: &str,
        members: &ChannelMembers<'_>,
        strangers: Vec<String>,
    ) -> bool {
        for id in &strangers {
            let channel = members.channel;
            let known: Vec<_> = members.members.values().map(|one| one.msp_id.as_str()).collect();
            let message = format!(
                "{id} is not the MSP id of a member of Channel {channel:?}; those are {}: {}",
                known.join(", "),
                members.remedy_for_id(id)
            );
            self.waits(object, field, message);
        }
        strangers.is_empty()
    }
}
