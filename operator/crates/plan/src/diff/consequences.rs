//! What a changed field does, where that stops, deletes or exposes something, or cannot be undone.
//!
//! A field without an entry here still has its line in the plan.

use serde_json::Value;
use weft_model::Place;

use super::fields::FieldEdit::{Add, Exclude, Include, Remove, Set};
use super::fields::{FieldChange, shown};
use crate::restore::request;

/// The beginnings of the fields that a machine accepts and does not follow.
const OF_CLUSTERS: [&str; 4] =
    ["spec.console", "spec.deletionPolicy", "spec.hibernate", "spec.paused"];

/// The object whose field changes.
pub(super) struct Owner<'a> {
    pub(super) kind: &'a str,
    /// Its new spec.
    pub(super) spec: &'a Value,
    pub(super) place: Place,
    pub(super) is_new: bool,
}

pub(super) fn of_field(owner: &Owner<'_>, change: &FieldChange) -> Option<&'static str> {
    if change.field.ends_with("node.address") || change.field.ends_with("node.addressByIndex") {
        return of_address(owner, change);
    }
    let is_ignored = OF_CLUSTERS.iter().any(|field| change.field.starts_with(*field));
    match (owner.place, owner.is_new) {
        (Place::Machine, true) => None,
        (Place::Machine, false) if is_ignored => Some("weft up ignores it"),
        (Place::Machine, false) => on_ledgers(change),
        (Place::Cluster, true) => in_cluster(owner, change),
        (Place::Cluster, false) => in_cluster(owner, change).or_else(|| on_ledgers(change)),
    }
}

fn of_address(owner: &Owner<'_>, change: &FieldChange) -> Option<&'static str> {
    let Set { value, .. } = &change.edit else { return None };
    Some(match (owner.place, owner.is_new) {
        _ if value.is_null() => {
            "a node that is left without an address cannot be reached from outside"
        }
        (Place::Machine, _) => {
            "without the setting listen, the nodes listen at these ports on all addresses of the \
             machine, or on the loopback address that they announce"
        }
        (Place::Cluster, true) => "the nodes' gRPC ports are open to everyone",
        (Place::Cluster, false) => {
            "the nodes' gRPC ports are open to everyone, and all callers have to reach the new \
             addresses once the channels name them"
        }
    })
}

/// Consequences for a network that exists, wherever it runs.
fn on_ledgers(change: &FieldChange) -> Option<&'static str> {
    Some(match (change.field.as_str(), &change.edit) {
        ("spec.peers.encryption", Add | Remove) | ("spec.peers.encryption.scope", _) => {
            "a peer that has ledgers will not start"
        }
        ("spec.ca.revoked" | "spec.ordering.ca.revoked", Exclude(_)) => {
            "the certificate stays revoked"
        }
        (
            "spec.ca.rollover.generation" | "spec.ordering.ca.rollover.generation",
            Set { was, value, .. },
        ) if value.as_u64() > Some(was.as_u64().unwrap_or(0)) => {
            "both CAs are replaced, and applications need the new roots and certificates"
        }
        ("spec.ca.rollover.newKeys" | "spec.ordering.ca.rollover.newKeys", Set { value, .. })
            if *value == true =>
        {
            "the next rollover replaces all keys, and the secrets of the CA server"
        }
        ("spec.users.role", Set { value, .. }) if value == "Admin" => {
            "the user can approve chaincodes and sign changes of channels"
        }
        ("spec.organizations", Include(_)) => "it can read the channel's whole ledger",
        ("spec.organizations", Exclude(_)) => "it can no longer read or write the channel",
        ("spec.external", Add) => "its peers here stop, and its administrator no longer signs here",
        ("spec.genesisHash", Set { value, .. }) if *value == "new" => {
            "a new ledger is founded whenever none is here"
        }
        ("spec.standingConsent", Set { value, .. }) if value.is_null() => {
            "other owners' changes of their consenters wait for an approval here"
        }
        ("spec.standingConsent", _) => {
            "other owners' changes of their consenters are signed here without a question"
        }
        ("spec.decisions.approve", Set { value, .. }) if !value.is_null() => {
            "the administrators here sign that proposal"
        }
        ("spec.decisions.reject", Set { value, .. }) if !value.is_null() => {
            "that proposal is rejected, or withdrawn if it is this owner's"
        }
        (
            "spec.policies.weftValidationV1" | "spec.policies.weftValidationV2",
            Set { value, .. },
        ) if *value == true => "this cannot be undone",
        ("spec.policies.weftValidationV2", Set { was, .. }) if *was == false => {
            "an older channel then gets new rules of validation, which cannot be undone"
        }
        ("spec.plaintext" | "spec.ordering.kafka.plaintext", Set { value, .. })
            if *value == true =>
        {
            "anybody on the way can read and change what the link carries"
        }
        ("spec.dropLeftoverIndexes", Set { value, .. }) if *value == true => {
            "peers drop the indexes that the package lacks"
        }
        ("spec.collections.organizations", Include(_)) => {
            "its peers get the private values, also earlier ones"
        }
        ("spec.collections.organizations", Exclude(_)) => "its peers get no new private values",
        _ => return None,
    })
}

fn in_cluster(owner: &Owner<'_>, change: &FieldChange) -> Option<&'static str> {
    Some(match (change.field.as_str(), &change.edit) {
        ("spec.hibernate", Set { value, .. }) => hibernation(*value == true),
        ("spec.paused", Set { value, .. }) => pause(*value == true),
        ("spec.deletionPolicy", Set { value, .. }) if value == "Delete" => match owner.kind {
            "Channel" => "deleting the object will delete the orderers' ledgers of the channel",
            _ => "deleting the object will delete its volumes and CA keys",
        },
        ("spec.restoreFrom", Remove) => "a restore that has begun still finishes",
        ("spec.ordering.external.handOver", Set { value, .. }) if *value == true => {
            "that service takes over the ordering of all channels for good"
        }
        ("spec.ordering.replicas", Set { was, value, .. }) if is_lowered(owner, was, value) => {
            "an orderer that leaves deletes its ledgers"
        }
        (field, _) if field.starts_with("spec.addresses") && !owner.is_new => {
            "the nodes restart one at a time"
        }
        (field, Set { value, .. })
            if field.ends_with("node.service.type") && value != "ClusterIP" =>
        {
            "the nodes can be reached from outside the cluster"
        }
        ("spec.keep", Set { was, value, .. }) if is_lowered(owner, was, value) => {
            "older backups are deleted, also at the destination"
        }
        ("spec.suspend", Set { value, .. }) if *value == true => "no backups are taken",
        _ => return in_console(owner, change),
    })
}

fn in_console(owner: &Owner<'_>, change: &FieldChange) -> Option<&'static str> {
    Some(match (change.field.strip_prefix("spec.console")?, &change.edit) {
        ("", Add) => "a console starts",
        ("", Remove) if owner.spec["deletionPolicy"] == "Delete" => {
            "the console stops, and its volume with the audit log is deleted"
        }
        ("", Remove) => "the console stops, and its volume stays",
        (".database", Add | Remove) => "the index and the audit log are not copied",
        (".replaceOtherLedger", Set { value, .. }) if *value == true => {
            "the console deletes the index of a channel whose peers have another ledger"
        }
        (".oidc.trustUnverifiedEmail", Set { value, .. }) if *value == true => {
            "whoever claims an address at the provider gets its roles"
        }
        (".collections", Include(_)) => "the console stores the collection's private values",
        (".tokens", Remove) => "the token stops working",
        (".roles", Remove) => "its holders lose its access",
        (".roles.people" | ".roles.groups" | ".roles.tokens", Include(_)) => "this grants the role",
        (".roles.people" | ".roles.groups" | ".roles.tokens", Exclude(_)) => {
            "this takes the role away"
        }
        (".roles.allow" | ".roles.channels" | ".roles.collections", Include(_)) => {
            "the role's holders gain this access"
        }
        (".roles.allow" | ".roles.channels" | ".roles.collections", Exclude(_)) => {
            "the role's holders lose this access"
        }
        (".roles.identity", Set { value, .. }) if !value.is_null() => {
            "this user signs the role's calls"
        }
        _ => return None,
    })
}

/// A new object has no earlier value: `was` is the default there.
fn is_lowered(owner: &Owner<'_>, was: &Value, value: &Value) -> bool {
    !owner.is_new && value.as_u64() < was.as_u64()
}

fn hibernation(is_on: bool) -> &'static str {
    if is_on { "every pod stops, and the volumes stay" } else { "the pods start again" }
}

fn pause(is_on: bool) -> &'static str {
    match is_on {
        true => "the operator stops changing it and renewing its certificates",
        false => "the operator carries out what has changed meanwhile",
    }
}

/// The consequence of an annotation or a label.
pub(super) fn of_mark(change: &FieldChange) -> Option<&'static str> {
    let Set { was, value, .. } = &change.edit else { return None };
    let is_on = value == "true";
    let is_switched = is_on != (was == "true");
    Some(match change.path.split('"').nth(1)? {
        "weft.dev/hibernate" if is_switched => hibernation(is_on),
        "weft.dev/paused" if is_switched => pause(is_on),
        "weft.dev/discard" if is_on => "the backup is deleted at its destination",
        "weft.dev/force-delete" if is_on => "a deletion no longer waits for the channels",
        key if key.starts_with("approve.weft.dev/") && !value.is_null() => {
            "that organization's administrator signs the update"
        }
        _ => return None,
    })
}

/// The restore that a new spec asks for.
pub(super) fn of_restore(was: &Value, spec: &Value) -> Option<String> {
    let from = &spec["restoreFrom"];
    if from.is_null() || request(from) == request(&was["restoreFrom"]) {
        return None;
    }
    let backup = match &from["backup"] {
        Value::Null => "the newest backup".to_owned(),
        id => format!("backup {}", shown(id)),
    };
    if from["ifFound"] == true {
        return Some(format!("restore it from {backup}, if it has no volumes and there is one"));
    }
    let Some(names) = from["replace"].as_array() else {
        return Some(format!("restore what it lacks from {backup}"));
    };
    let is_console = |name: &Value| name.as_str().is_some_and(|name| name.ends_with("-console"));
    let (consoles, nodes): (Vec<_>, Vec<_>) = names.iter().cloned().partition(is_console);
    let listed = |names: Vec<Value>| (!names.is_empty()).then(|| shown(&names.into()));
    let replace = listed(nodes)
        .map(|nodes| format!("delete the volumes of {nodes}, and fill new ones from {backup}"));
    let add = listed(consoles).map(|consoles| format!("add records to {consoles} from {backup}"));
    replace.into_iter().chain(add).reduce(|first, second| format!("{first}; {second}"))
}

/// What stays of an object that a manifest no longer has.
pub(super) fn of_removal(kind: &str) -> &'static str {
    match kind {
        "Channel" => "the nodes keep its ledger, but its config no longer follows the manifest",
        "Chaincode" => "its definition and its state stay on the channel",
        _ => "its keys and ledgers stay",
    }
}
