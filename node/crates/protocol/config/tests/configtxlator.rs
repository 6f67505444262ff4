//! A config block survives `configtxlator`: decoded to JSON and encoded again it has the same bytes.
//! Otherwise an administrator who edits one value would change others too, and need more signatures.
//!
//! The tool re-encodes every message as Go does: fields in the order of their numbers, none that is
//! unknown or has its default, maps sorted by key, and key and value in each entry of a map.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeSet;

use bytes::Bytes;
use prost::Message;
use weft_config::capabilities::Scope;
use weft_config::genesis::{self, ChannelProfile};
use weft_config::{AnchorPeer, Bundle, edit, keys};
use weft_protos::common::{
    BlockDataHashingStructure, Capabilities, ChannelHeader, ConfigEnvelope, ConfigGroup,
    ConfigPolicy, Envelope, HashingAlgorithm, ImplicitMetaPolicy, OrdererAddresses, Orderers,
    Payload, SignatureHeader, SignaturePolicyEnvelope, policy::PolicyType,
};
use weft_protos::etcdraft::ConfigMetadata;
use weft_protos::msp::{FabricMspConfig, MspConfig};
use weft_protos::orderer::{BatchSize, BatchTimeout, ChannelRestrictions, ConsensusType};
use weft_protos::peer::{AcLs, AnchorPeers};
use weft_protos::{smartbft, stake};
use weft_testkit::Network;
use weft_types::{ChannelId, block};

/// An entry of a map, whatever its value.
#[derive(Clone, PartialEq, prost::Message)]
struct Entry {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(bytes = "bytes", optional, tag = "2")]
    value: Option<Bytes>,
}

/// The map in `Capabilities` and `ACLs`.
#[derive(Clone, PartialEq, prost::Message)]
struct Map {
    #[prost(message, repeated, tag = "1")]
    entries: Vec<Entry>,
}

/// The maps of a group.
#[derive(Clone, PartialEq, prost::Message)]
struct Group {
    #[prost(message, repeated, tag = "2")]
    groups: Vec<Entry>,
    #[prost(message, repeated, tag = "3")]
    values: Vec<Entry>,
    #[prost(message, repeated, tag = "4")]
    policies: Vec<Entry>,
}

/// Decodes a message and checks that it encodes to the same bytes.
fn again<M: Message + Default>(what: &str, bytes: &Bytes) -> M {
    let message = M::decode(bytes.clone()).unwrap();
    assert_eq!(Bytes::from(message.encode_to_vec()), *bytes, "{what}");
    message
}

fn check_entries(what: &str, entries: &[Entry]) {
    assert!(entries.iter().all(|entry| entry.value.is_some()), "{what}: {entries:?}");
    assert!(entries.is_sorted_by(|a, b| a.key < b.key), "{what}: {entries:?}");
}

fn check_value(path: &str, key: &str, bytes: &Bytes) {
    let what = format!("{path}/{key}");
    match key {
        keys::HASHING_ALGORITHM => _ = again::<HashingAlgorithm>(&what, bytes),
        keys::BLOCK_DATA_HASHING_STRUCTURE => _ = again::<BlockDataHashingStructure>(&what, bytes),
        keys::BATCH_SIZE => _ = again::<BatchSize>(&what, bytes),
        keys::BATCH_TIMEOUT => _ = again::<BatchTimeout>(&what, bytes),
        keys::CHANNEL_RESTRICTIONS => _ = again::<ChannelRestrictions>(&what, bytes),
        keys::ORDERERS => _ = again::<Orderers>(&what, bytes),
        keys::ENDPOINTS => _ = again::<OrdererAddresses>(&what, bytes),
        keys::ANCHOR_PEERS => _ = again::<AnchorPeers>(&what, bytes),
        keys::CONSENSUS_TYPE => {
            let kind: ConsensusType = again(&what, bytes);
            match kind.r#type.as_str() {
                "etcdraft" => _ = again::<ConfigMetadata>(&what, &kind.metadata),
                "BFT" => _ = again::<smartbft::Options>(&what, &kind.metadata),
                "ProofOfStake" => _ = again::<stake::Metadata>(&what, &kind.metadata),
                _ => assert!(kind.metadata.is_empty(), "{what}"),
            }
        }
        keys::MSP => {
            let msp: MspConfig = again(&what, bytes);
            again::<FabricMspConfig>(&what, &msp.config);
        }
        keys::CAPABILITIES => {
            let map: Map = again(&what, bytes);
            check_entries(&what, &map.entries);
            let known = Capabilities::decode(bytes.clone()).unwrap().capabilities;
            assert!(known.keys().eq(map.entries.iter().map(|entry| &entry.key)), "{what}");
        }
        keys::ACLS => {
            again::<AcLs>(&what, bytes);
            check_entries(&what, &again::<Map>(&what, bytes).entries);
        }
        other => panic!("{path} has the unknown value {other}"),
    }
}

fn check_policy(what: &str, policy: &ConfigPolicy) {
    let policy = policy.policy.as_ref().unwrap();
    match PolicyType::try_from(policy.r#type).unwrap() {
        PolicyType::Signature => _ = again::<SignaturePolicyEnvelope>(what, &policy.value),
        PolicyType::ImplicitMeta => _ = again::<ImplicitMetaPolicy>(what, &policy.value),
        other => panic!("{what} has a policy of type {other:?}"),
    }
}

fn check_group(path: &str, group: &ConfigGroup) {
    let maps = Group::decode(group.encode_to_vec().as_slice()).unwrap();
    for entries in [&maps.groups, &maps.values, &maps.policies] {
        check_entries(path, entries);
    }
    for (key, value) in &group.values {
        check_value(path, key, &value.value);
    }
    for (name, policy) in &group.policies {
        check_policy(&format!("{path}: {name}"), policy);
    }
    for (name, child) in &group.groups {
        check_group(&format!("{path}/{name}"), child);
    }
}

fn profiles() -> [ChannelProfile; 4] {
    let network = Network::new(2, 4);
    let mut profiles = [
        network.profile("supply"),
        network.solo_profile("supply"),
        network.bft_profile("supply"),
        network.stake_profile("supply", &[4, 3, 2, 1]),
    ];
    for profile in &mut profiles {
        let application = profile.application.as_mut().unwrap();
        application.orgs[0].anchor_peers =
            vec![AnchorPeer { host: "peer0.org1".into(), port: 7051 }];
        for resource in ["qscc/GetChainInfo", "cscc/GetChannelConfig"] {
            application.acls.insert(resource.into(), "/Channel/Application/Admins".into());
        }
    }
    profiles
}

#[test]
fn a_genesis_block_encodes_to_the_same_bytes() {
    for profile in profiles() {
        let genesis = genesis::block(&profile).unwrap();
        let envelope: Envelope = again("envelope", &block::transactions(&genesis)[0]);
        let payload: Payload = again("payload", &envelope.payload);
        let header = payload.header.unwrap();
        again::<ChannelHeader>("channel header", &header.channel_header);
        again::<SignatureHeader>("signature header", &header.signature_header);
        let config: ConfigEnvelope = again("config", &payload.data);
        check_group("/Channel", &config.config.unwrap().channel_group.unwrap());
    }
}

/// Channels that other tools made, and those that went through `configtxlator`.
#[test]
fn an_edit_that_changes_nothing_keeps_the_bytes() {
    let names: BTreeSet<String> = ["V2_0".to_owned(), "V2_5".to_owned()].into();
    let mut config = Network::new(1, 1).config("supply");
    edit::set_capabilities(&mut config, Scope::Application, &names).unwrap();
    let application = |config: &weft_protos::common::Config| {
        let root = config.channel_group.as_ref().unwrap();
        root.groups[keys::APPLICATION].values[keys::CAPABILITIES].value.clone()
    };
    // In another order, as Go may write them.
    let mut reversed: Map = again("capabilities", &application(&config));
    reversed.entries.reverse();
    let other: Bytes = reversed.encode_to_vec().into();
    let root = config.channel_group.as_mut().unwrap();
    let group = root.groups.get_mut(keys::APPLICATION).unwrap();
    group.values.get_mut(keys::CAPABILITIES).unwrap().value = other.clone();
    edit::set_capabilities(&mut config, Scope::Application, &names).unwrap();
    assert_eq!(application(&config), other);
    let fewer: BTreeSet<String> = ["V2_5".to_owned()].into();
    edit::set_capabilities(&mut config, Scope::Application, &fewer).unwrap();
    let bundle = Bundle::new(ChannelId::new("supply").unwrap(), config).unwrap();
    check_value("", keys::CAPABILITIES, &application(bundle.config()));
}
