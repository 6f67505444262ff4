//! Sets values and policies in groups, and builds the messages in values.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use prost::Message;
use weft_protos::{
    common::{self, ConfigGroup, ConfigPolicy, ConfigValue},
    ext::decode,
    msp, orderer, peer,
};

use crate::{
    application::AnchorPeer, consensus::Consensus, endpoint::Endpoint, keys,
    orderer::ConsensusState, org::MSP_TYPE_X509,
};

/// Sets a value, keeping the version and mod_policy of an existing one.
pub(crate) fn put_value<M>(group: &mut ConfigGroup, key: &'static str, value: &M)
where
    M: Message + Default + PartialEq,
{
    put_encoded(group, key, value, value.encode_to_vec());
}

/// Sets the capabilities of a group. A group without any needs no value.
///
/// Go writes an empty message in a map and prost leaves it out. A value as prost writes it would
/// come back from `configtxlator` with other bytes, and so as a change that needs signatures.
pub(crate) fn put_capabilities(group: &mut ConfigGroup, names: &BTreeSet<String>) {
    if names.is_empty() && !group.values.contains_key(keys::CAPABILITIES) {
        return;
    }
    let all = names.iter().map(|name| (name.clone(), common::Capability {}));
    let value = common::Capabilities { capabilities: all.collect() };
    let capability = |key: &String| CapabilityEntry { key: key.clone(), value: Some(Empty {}) };
    let encoded = CapabilityEntries { entries: names.iter().map(capability).collect() };
    put_encoded(group, keys::CAPABILITIES, &value, encoded.encode_to_vec());
}

/// [`common::Capabilities`] as a list (Protocol Buffers: a map is a list of its entries).
#[derive(Clone, PartialEq, prost::Message)]
struct CapabilityEntries {
    #[prost(message, repeated, tag = "1")]
    entries: Vec<CapabilityEntry>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct CapabilityEntry {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(message, optional, tag = "2")]
    value: Option<Empty>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Empty {}

/// Sets a value of this encoding. An equal one keeps its bytes: others would count as a change.
fn put_encoded<M>(group: &mut ConfigGroup, key: &'static str, value: &M, encoded: Vec<u8>)
where
    M: Message + Default + PartialEq,
{
    let encoded = Bytes::from(encoded);
    match group.values.get_mut(key) {
        Some(existing) => {
            if decode::<M>(key, existing.value.clone()).ok().as_ref() != Some(value) {
                existing.value = encoded;
            }
        }
        None => {
            let mod_policy = keys::ADMINS.into();
            let value = ConfigValue { version: 0, value: encoded, mod_policy };
            group.values.insert(key.to_owned(), value);
        }
    }
}

/// Sets a policy, keeping the version and mod_policy of an existing one.
pub(crate) fn put_policy(group: &mut ConfigGroup, name: &str, policy: common::Policy) {
    match group.policies.get_mut(name) {
        Some(existing) => existing.policy = Some(policy),
        None => {
            let mod_policy = keys::ADMINS.into();
            let policy = ConfigPolicy { version: 0, policy: Some(policy), mod_policy };
            group.policies.insert(name.to_owned(), policy);
        }
    }
}

pub(crate) fn consensus_type(
    consensus: &Consensus,
    state: ConsensusState,
) -> orderer::ConsensusType {
    orderer::ConsensusType {
        r#type: consensus.name().to_owned(),
        metadata: consensus.metadata(),
        state: state.to_number(),
    }
}

pub(crate) fn acls(acls: &BTreeMap<String, String>) -> peer::AcLs {
    let resource = |policy: &String| peer::ApiResource { policy_ref: policy.clone() };
    peer::AcLs {
        acls: acls.iter().map(|(name, policy)| (name.clone(), resource(policy))).collect(),
    }
}

pub(crate) fn endpoints(endpoints: &[Endpoint]) -> common::OrdererAddresses {
    common::OrdererAddresses { addresses: endpoints.iter().map(Endpoint::to_string).collect() }
}

pub(crate) fn anchor_peers(peers: &[AnchorPeer]) -> peer::AnchorPeers {
    let peer = |at: &AnchorPeer| peer::AnchorPeer { host: at.host.clone(), port: at.port };
    peer::AnchorPeers { anchor_peers: peers.iter().map(peer).collect() }
}

/// The MSP value of an organization; a signing identity never goes into a channel.
pub(crate) fn msp_value(definition: &msp::FabricMspConfig) -> msp::MspConfig {
    let public = msp::FabricMspConfig { signing_identity: None, ..definition.clone() };
    msp::MspConfig { r#type: MSP_TYPE_X509, config: public.encode_to_vec().into() }
}
