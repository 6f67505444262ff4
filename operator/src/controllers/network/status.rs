//! Status of a `LedgerNetwork`: its ordering service, and everything in the network.

use std::sync::Arc;
use std::time::Duration;

use kube::ResourceExt;
use weft_api::{Channel, LedgerNetwork, LedgerNetworkStatus};
use weft_model::text::counted;
use weft_objects::conditions::{self, Finding, kind};
use weft_objects::resources::labels::selector_text;

use super::delete;
use crate::controllers::context::Context;
use crate::controllers::group::apply::Applied;
use crate::controllers::group::objects::Objects;
use crate::controllers::group::signer::CHECK_INTERVAL;
use crate::controllers::group::status as group;
use crate::controllers::report::{self, Managed, Report, status_of};
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::select;
use crate::events::Note;

/// When a network that is ready is reconciled again although nothing changed.
pub(super) const QUIET: Duration = Duration::from_secs(60);
/// When one is reconciled again that waits for something no watch shows.
pub(super) const SOON: Duration = Duration::from_secs(3);

/// The status that follows from what was applied. `waiting` says why a surplus orderer is still
/// there.
pub(super) fn report(
    context: &Context,
    object: &LedgerNetwork,
    snapshot: &Snapshot,
    objects: &Objects<Applied>,
    rollover: Option<Finding>,
    waiting: Option<String>,
) -> Report<LedgerNetworkStatus> {
    let Objects { spec, cas, stage } = objects;
    let orderers = counted(stage.nodes.wanted as usize, "orderer");
    let mut parts = Vec::from_iter(cas.signer.clone());
    parts.extend([group::certificates(objects), group::nodes(objects)]);
    parts.extend(progress(context, object, objects, waiting));
    parts.extend(cas.server.clone());
    let more = stage.routes.iter().cloned().chain(rollover).collect();
    let whole = whole(context, object, snapshot, &orderers, (parts, more));
    let again = report::until(context.now(), stage.identities.renew_at);
    // A hibernating network resumes by a change of its object, which is watched.
    // No watch shows what a CA server revokes.
    let calm =
        if whole.again == QUIET && cas.server.is_none() || spec.hibernated { QUIET } else { SOON };
    let calm = if cas.signer.is_some() { calm.min(CHECK_INTERVAL) } else { calm };
    let removed = stage.removed.iter();
    let removed = removed.map(|name| Note::normal("OrdererRemoved", format!("removed {name}")));
    Report {
        status: LedgerNetworkStatus {
            orderers: Some(format!("{}/{}", stage.nodes.ready, stage.nodes.wanted)),
            replicas: Some(stage.nodes.pods),
            selector: Some(selector_text(&spec.node_group().selector())),
            endpoints: spec.nodes.iter().map(|node| (node.name.clone(), node.address())).collect(),
            soonest_expiry: stage.identities.soonest.map(report::rfc3339),
            ca_fingerprint: cas.recorded.identity.clone(),
            tls_ca_fingerprint: cas.recorded.tls.clone(),
            ca_expiries: group::ca_expiries(objects),
            ca_generation: cas.rollover.as_ref().map(|last| last.generation),
            ..whole.status
        },
        notes: [cas.notes.clone(), stage.identities.notes.clone(), removed.collect()].concat(),
        again: again.map_or(calm, |renewal| renewal.min(calm)),
        ..whole
    }
}

/// The status of a network without orderers of its own.
pub(super) fn external(
    context: &Context,
    object: &LedgerNetwork,
    snapshot: &Snapshot,
    bundle: Finding,
) -> Report<LedgerNetworkStatus> {
    let held = delete::held_by(context, object);
    let held = held.map(|text| Finding::no(kind::PROGRESSING, "HoldsChannels", text));
    let parts = [bundle].into_iter().chain(held).collect();
    let mut report = whole(context, object, snapshot, "external orderers", (parts, Vec::new()));
    report.status.orderers = Some("external".to_owned());
    report.status.endpoints.clear();
    report
}

/// What is in the network, around the `parts` of its ordering service and `more` conditions of that.
fn whole(
    context: &Context,
    object: &LedgerNetwork,
    snapshot: &Snapshot,
    orderers: &str,
    (parts, more): (Vec<Finding>, Vec<Finding>),
) -> Report<LedgerNetworkStatus> {
    let (namespace, name) = (&snapshot.namespace, object.name_any());
    let organizations =
        select(&context.stores.organizations, namespace, |one| one.spec.network_ref == name);
    let channels = context.stores.channels_of(namespace, &name);
    let is_here = |name: &str| channels.iter().any(|channel| channel.name_any() == name);
    let chaincodes =
        select(&context.stores.chaincodes, namespace, |one| is_here(&one.spec.channel_ref));
    let parts: Vec<Finding> = snapshot.restored().into_iter().chain(parts).collect();
    // One wrong object is no reason to hold up those who wait for the network: each has a `Ready` of
    // its own.
    let mut others = vec![
        members(kind::PEERS, "organizations", &organizations),
        members(kind::CHANNELS, "channels", &channels),
        config(&channels),
        members(kind::CHAINCODES, "chaincodes", &chaincodes),
    ];
    others.extend(more);
    let late = others.iter().find(|one| one.status != Some(true));
    let all_well = late.is_none() && parts.iter().all(|part| part.status == Some(true));
    let ready = match late {
        Some(late) => format!("{orderers} ready; {}", late.message),
        None => format!(
            "{orderers}, {}, {} and {} are ready",
            counted(organizations.len(), "organization"),
            counted(channels.len(), "channel"),
            counted(chaincodes.len(), "chaincode")
        ),
    };
    let (leader, term) = leader(&channels);
    let status = LedgerNetworkStatus {
        organizations: u32::try_from(organizations.len()).ok(),
        channels: u32::try_from(channels.len()).ok(),
        consensus: snapshot.consensus.map(|consensus| consensus.to_string()),
        leader,
        term,
        ..status_of(object)
    };
    Report {
        status,
        parts,
        others,
        ready,
        notes: Vec::new(),
        again: if all_well { QUIET } else { SOON },
    }
}

/// Whether all objects of a kind in the network are ready; the first that is not says why.
fn members<K: Managed>(kind: &'static str, word: &str, objects: &[Arc<K>]) -> Finding {
    let ready = |one: &Arc<K>| {
        let status = one.status().cloned().unwrap_or_default();
        conditions::is_true(K::conditions(&status), kind::READY)
    };
    let total = objects.len();
    let count = objects.iter().filter(|one| ready(one)).count();
    let text = format!("{count} of {total} {word} are ready");
    let Some(first) = objects.iter().find(|one| !ready(one)) else {
        return Finding::yes(kind, "Ready", text);
    };
    let status = first.status().cloned().unwrap_or_default();
    let conditions = K::conditions(&status);
    let why = conditions.iter().find(|one| one.type_ == kind::READY);
    let why = why.map_or("is new", |one| one.message.as_str());
    Finding::no(kind, "NotReady", format!("{text}; {}: {why}", first.name_any()))
}

/// Whether the config of every channel matches its spec.
fn config(channels: &[Arc<Channel>]) -> Finding {
    let in_sync = |one: &&Arc<Channel>| {
        one.status
            .as_ref()
            .is_some_and(|status| conditions::is_true(&status.conditions, kind::CONFIG))
    };
    match channels.iter().find(|one| !in_sync(one)) {
        None => {
            Finding::yes(kind::CONFIG, "InSync", "the config of every channel matches its spec")
        }
        Some(channel) => Finding::no(
            kind::CONFIG,
            "OutOfSync",
            format!("the config of channel {} does not match its spec", channel.name_any()),
        ),
    }
}

fn progress(
    context: &Context,
    object: &LedgerNetwork,
    objects: &Objects<Applied>,
    waiting: Option<String>,
) -> Option<Finding> {
    if let Some(text) = delete::held_by(context, object) {
        return Some(Finding::no(kind::PROGRESSING, "HoldsChannels", text));
    }
    let scaling_down =
        |message| Finding { kind: kind::PROGRESSING, status: None, reason: "ScalingDown", message };
    waiting.map(scaling_down).or_else(|| group::progress(objects))
}

/// The leader and term of the first channel that has one: channels mostly share their leader.
fn leader(channels: &[Arc<Channel>]) -> (Option<String>, Option<u64>) {
    let status = |channel: &Arc<Channel>| {
        let status = channel.status.as_ref()?;
        Some((status.leader.clone()?, status.term))
    };
    match channels.iter().find_map(status) {
        Some((leader, term)) => (Some(leader), term),
        None => (None, None),
    }
}
