//! Labels and selectors.
//!
//! Selectors are made of labels that never change for an object's life, because the selector of
//! a StatefulSet or Deployment is immutable: the network, the organization, the node, the
//! program; no version, image or role that a spec could change.
//!
//! A label's value has at most 63 characters; the names of objects may have 253. [`value`] cuts
//! what is longer, in labels and selectors alike.

use std::collections::BTreeMap;

use kube::Resource;
use weft_model::NodeKind;

use super::hash;
use crate::names::{Group, MANAGER, component, label};
use crate::topology::Node;

/// Labels by key.
pub type Labels = BTreeMap<String, String>;

/// Value of [`label::NAME`] on nodes and what belongs to them.
pub const NODE_PROGRAM: &str = "weft-node";
/// Value of [`label::NAME`] on the programs of contracts.
pub const CHAINCODE_PROGRAM: &str = "chaincode";
/// Value of [`label::NAME`] on a console: policies that admit nodes do not admit it.
pub const CONSOLE_PROGRAM: &str = "weft-console";
/// Longest value of a label, and longest name of a Service, in characters (RFC 1123 label).
pub const MAX_VALUE: usize = 63;

/// A name as the value of a label: itself when it fits, else its beginning and a hash of it.
pub fn value(name: &str) -> String {
    shortened(name, MAX_VALUE)
}

/// A name of at most `max` characters: itself when it fits, else its beginning, a dash and eight
/// hexadecimal digits of its SHA-256.
pub(super) fn shortened(name: &str, max: usize) -> String {
    if name.len() <= max {
        return name.to_owned();
    }
    let digest = hash::short(name.as_bytes());
    let room = max.saturating_sub(digest.len() + 1);
    let kept: String = name.chars().take(room).collect();
    format!("{}-{digest}", kept.trim_end_matches(|c: char| !c.is_ascii_alphanumeric()))
}

fn labels<const N: usize>(pairs: [(&str, &str); N]) -> Labels {
    pairs.into_iter().map(|(key, name)| (key.to_owned(), value(name))).collect()
}

/// Of everything that belongs to one node.
pub fn for_node(node: &Node) -> Labels {
    let mut labels = for_part(&node.group, &node.network, node.kind.word());
    labels.insert(label::NODE.to_owned(), value(&node.name));
    labels
}

/// The pods of one node.
pub fn selector_for_node(node: &Node) -> Labels {
    let mut selector = selector_for_group(&node.group, &node.network);
    selector.insert(label::NODE.to_owned(), value(&node.name));
    selector
}

/// Of what all nodes of a group share.
pub fn for_group(group: &Group, network: &str) -> Labels {
    for_part(group, network, kind(group).word())
}

/// The pods of a group's nodes.
pub fn selector_for_group(group: &Group, network: &str) -> Labels {
    let mut selector = labels([
        (label::NAME, NODE_PROGRAM),
        (label::COMPONENT, kind(group).word()),
        (label::NETWORK, network),
    ]);
    selector.extend(organization(group));
    selector
}

/// The pods of all nodes of a network, orderers and peers.
pub fn selector_for_network(network: &str) -> Labels {
    labels([(label::NAME, NODE_PROGRAM), (label::NETWORK, network)])
}

/// Of what belongs to a group: CAs, MSP, users. `component` is one of `names::component`.
pub fn for_part(group: &Group, network: &str, component: &str) -> Labels {
    let instance = match group {
        Group::Ordering(network) => network,
        Group::Organization(name) => name,
    };
    let mut labels = for_network(network, component);
    labels.insert(label::INSTANCE.to_owned(), value(instance));
    labels.extend(organization(group));
    labels
}

/// Of what belongs to an organization's console.
pub fn for_console(group: &Group, network: &str) -> Labels {
    let mut labels = for_part(group, network, component::CONSOLE);
    labels.insert(label::NAME.to_owned(), CONSOLE_PROGRAM.to_owned());
    labels
}

/// Of a user's identity.
pub fn for_user(group: &Group, network: &str, user: &str) -> Labels {
    let mut labels = for_part(group, network, component::USER);
    labels.insert(label::USER.to_owned(), value(user));
    labels
}

/// Of the certificate with which a contract registers with an organization's peers.
pub fn for_contract(group: &Group, network: &str, channel: &str, chaincode: &str) -> Labels {
    let mut labels = for_part(group, network, component::CONTRACT);
    labels.extend(self::labels([(label::CHANNEL, channel), (label::CHAINCODE, chaincode)]));
    labels
}

/// Of what belongs to a channel. `component` is one of `names::component`.
pub fn for_channel(channel: &str, network: &str, component: &str) -> Labels {
    let mut labels = for_network(network, component);
    labels.insert(label::INSTANCE.to_owned(), value(channel));
    labels.insert(label::CHANNEL.to_owned(), value(channel));
    labels
}

/// Of what belongs to a `Chaincode`: its programs of all versions.
pub fn for_chaincode(chaincode: &str, channel: &str, network: &str) -> Labels {
    let mut labels = for_channel(channel, network, component::CHAINCODE);
    labels.extend(self::labels([
        (label::NAME, CHAINCODE_PROGRAM),
        (label::INSTANCE, chaincode),
        (label::CHAINCODE, chaincode),
    ]));
    labels
}

/// The pods of one program of a `Chaincode`: those of an earlier version belong to another program.
pub fn selector_for_program(chaincode: &str, program: &str) -> Labels {
    labels([
        (label::NAME, CHAINCODE_PROGRAM),
        (label::COMPONENT, component::CHAINCODE),
        (label::CHAINCODE, chaincode),
        (label::PROGRAM, program),
    ])
}

/// The pod of a package for one peer.
pub fn selector_for_package(program: &str) -> Labels {
    labels([
        (label::NAME, CHAINCODE_PROGRAM),
        (label::COMPONENT, component::CHAINCODE),
        (label::PROGRAM, program),
    ])
}

/// A list of labels as the text that the API server takes as a selector: `a=b,c=d`.
pub fn selector_text(labels: &Labels) -> String {
    let pairs: Vec<_> = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    pairs.join(",")
}

fn for_network(network: &str, component: &str) -> Labels {
    labels([
        (label::NAME, NODE_PROGRAM),
        (label::COMPONENT, component),
        (label::PART_OF, network),
        (label::MANAGED_BY, MANAGER),
        (label::NETWORK, network),
    ])
}

fn organization(group: &Group) -> Option<(String, String)> {
    match group {
        Group::Ordering(_) => None,
        Group::Organization(name) => Some((label::ORGANIZATION.to_owned(), value(name))),
    }
}

/// The kind of a group's nodes.
pub(super) fn kind(group: &Group) -> NodeKind {
    match group {
        Group::Ordering(_) => NodeKind::Orderer,
        Group::Organization(_) => NodeKind::Peer,
    }
}

/// The value of a label.
pub fn label_of<'a, K: Resource>(object: &'a K, name: &str) -> Option<&'a str> {
    object.meta().labels.as_ref()?.get(name).map(String::as_str)
}

/// Whether an annotation of that name says `true`.
pub fn is_set<K: Resource>(object: &K, annotation: &str) -> bool {
    let annotations = object.meta().annotations.as_ref();
    annotations.and_then(|all| all.get(annotation)).is_some_and(|value| value == "true")
}

/// Whether an object belongs to the nodes of a group.
pub fn in_group<K: Resource>(
    object: &K,
    network: &str,
    organization: Option<&str>,
    component: &str,
) -> bool {
    label_of(object, label::NETWORK) == Some(network)
        && label_of(object, label::ORGANIZATION) == organization
        && label_of(object, label::COMPONENT) == Some(component)
}
