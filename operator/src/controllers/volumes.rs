//! The volumes of a group over the years: whether they have room, and their move to another class.
//!
//! The class of a claim never changes. So one node at a time loses its claim, gets an empty one, and
//! fetches its ledgers as after a lost volume: only while another node holds all that it holds
//! ([`weft_plan::holdings`]).

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use weft_converge::observe::observe;
use weft_converge::quorum::Quorums;
use weft_converge::{Access, NodeRef, holdings, reports};
use weft_model::storage::discards_blocks;
use weft_model::text::report;
use weft_objects::conditions::{Finding, kind};
use weft_objects::group::GroupSpec;
use weft_objects::names::{self, Group, component, label};
use weft_objects::packages::MAX_COPIED_BYTES;
use weft_objects::resources::labels::{self, label_of};
use weft_objects::topology::Node;
use weft_plan::facts::Observation;
use weft_plan::holdings::Needs;

use super::context::Context;
use super::endpoints;
use super::group::apply::Applied;
use super::group::objects::Objects;
use super::packages::irreplaceable;
use super::report::Report;
use super::snapshot::Snapshot;
use super::stores::find;
use crate::apply::ApplyError;

/// The longest wait for a node's report.
const PATIENCE: Duration = Duration::from_secs(2);

/// When a move is reconciled again.
const SOON: Duration = Duration::from_secs(2);

/// What is to be said of a group's volumes.
pub enum Volumes {
    /// Nothing.
    Fine,
    /// One is almost full. The group is ready all the same.
    Full(Finding),
    /// They are not yet of the wanted class.
    Moving(Finding),
}

impl Volumes {
    /// The report with it.
    pub fn add_to<S>(self, mut report: Report<S>) -> Report<S> {
        match self {
            Volumes::Fine => {}
            Volumes::Full(finding) => report.others.push(finding),
            Volumes::Moving(finding) => {
                report.parts.push(finding);
                report.again = report.again.min(SOON);
            }
        }
        report
    }
}

/// Moves the next volume if that is due and safe.
///
/// # Errors
/// An [`ApplyError`] that a retry may solve.
pub async fn advance(
    context: &Context,
    snapshot: &Snapshot,
    objects: &Objects<Applied>,
) -> Result<Volumes, ApplyError> {
    match move_next(context, snapshot, objects).await {
        Err(error) if !error.can_retry() => {
            Ok(Volumes::Moving(Finding::no(kind::VOLUMES, "Refused", error.to_string())))
        }
        moved => moved,
    }
}

async fn move_next(
    context: &Context,
    snapshot: &Snapshot,
    objects: &Objects<Applied>,
) -> Result<Volumes, ApplyError> {
    let (spec, nodes) = (&objects.spec, &objects.stage.nodes);
    let Some(network) = snapshot.network.as_ref().filter(|_| !spec.hibernated) else {
        return Ok(Volumes::Fine);
    };
    let access = endpoints::access(context, snapshot, network);
    let claim = |node: &Node| find(&context.stores.volumes, &spec.namespace, &node.name);
    let is_misplaced = |node: &&Node| {
        let wanted = node.spec.storage.as_ref().and_then(|storage| storage.class_name.as_ref());
        let class = claim(node)
            .map(|claim| claim.spec.as_ref().and_then(|one| one.storage_class_name.clone()));
        wanted.zip(class).is_some_and(|(wanted, class)| class.as_ref() != Some(wanted))
    };
    let misplaced: Vec<&Node> = spec.nodes.iter().filter(is_misplaced).collect();
    // Nodes move out of their order, so one whose move has begun comes first.
    let is_untouched = |node: &&Node| {
        claim(node).is_some_and(|claim| {
            claim.metadata.deletion_timestamp.is_none()
                && claim.spec.as_ref().is_some_and(|spec| spec.volume_name.is_some())
        })
    };
    let Some(next) = misplaced.iter().copied().min_by_key(is_untouched) else {
        return Ok(room(context, &access, spec).await);
    };
    let moving = |why: &str| Ok(under_way(&next.name, why));
    let pod = format!("{}-0", next.name);
    if claim(next).is_some_and(|claim| claim.metadata.deletion_timestamp.is_some()) {
        // A claim goes with the last pod that has used it. One that was never placed does not hold it.
        let live = context.applier.get::<Pod>(&spec.namespace, &pod).await?;
        if live.and_then(|pod| pod.spec?.node_name).is_some() {
            context.applier.delete::<Pod>(&spec.namespace, &pod).await?;
        }
        return moving("it is its turn");
    }
    // It has nothing, for example because its class was misspelt.
    let live = context.applier.get::<PersistentVolumeClaim>(&spec.namespace, &next.name).await?;
    if live.is_some_and(|claim| claim.spec.is_some_and(|one| one.volume_name.is_none()))
        && !snapshot.is_restoring()
    {
        context.applier.delete::<PersistentVolumeClaim>(&spec.namespace, &next.name).await?;
        return moving("it is its turn");
    }
    if !spec.can_move_volumes() {
        let text = format!(
            "{} keeps its volume: too few others have its ledgers; add nodes first",
            next.name
        );
        return Ok(Volumes::Moving(Finding::no(kind::VOLUMES, "Refused", text)));
    }
    if nodes.ready < nodes.wanted || !nodes.rollout.waiting.is_empty() {
        return moving("when all nodes serve");
    }
    if let Some(node) = without_volume(context, spec).await? {
        return moving(&format!("when {node} has its volume"));
    }
    let refs: Vec<NodeRef> =
        spec.nodes.iter().map(|node| endpoints::node_ref(context, node)).collect();
    // Twice: under load each has to have in the end what any had in the beginning.
    let before = observe(&access, &refs).await;
    let after = observe(&access, &refs).await;
    let mut heights = wanted_heights(context, spec, &refs, &before);
    if let Some(why) = behind(&refs, &heights, &after) {
        return moving(&why);
    }
    // No peer joins a retained channel again.
    let retained = retained_channels(context, spec).into_iter();
    let retained = retained.map(|channel| (before.height(&channel), channel));
    heights
        .extend(retained.filter_map(|(height, channel)| (height > 0).then_some((channel, height))));
    let needs = Needs { heights, discards_blocks: discards_blocks(&spec.node) };
    let candidates: Vec<&str> = misplaced.iter().map(|node| node.name.as_str()).collect();
    let account = holdings::account(&access, &refs, &after).await;
    let chosen = match account.next_to_empty(&candidates, &needs) {
        Ok(chosen) => refs.iter().find(|node| Some(node.name.as_str()) == chosen),
        Err(shortfall) if shortfall.is_lasting() => {
            let text = format!(
                "{} keeps its volume, which may have the last copy: {shortfall}; add a node that \
                 joins from block 0, or delete the claim yourself",
                next.name
            );
            return Ok(Volumes::Moving(Finding::no(kind::VOLUMES, "Refused", text)));
        }
        Err(shortfall) => return moving(&format!("not while {shortfall}")),
    };
    let Some(chosen) = chosen else { return Ok(Volumes::Fine) };
    if let Err(shortfall) = holdings::check_unforked(&after, &chosen.name) {
        return Ok(under_way(&chosen.name, &format!("not while {shortfall}")));
    }
    let quorums = Quorums::of(&access, &refs, &after).await;
    let turn = async {
        quorums.may_lose(&chosen.name)?;
        quorums.claim_turn(&chosen.name).await
    };
    if let Err(refused) = turn.await {
        return Ok(under_way(&chosen.name, &format!("not while {}", refused.message)));
    }
    if spec.quorum.is_none() {
        let others: Vec<NodeRef> = refs.iter().filter(|node| *node != chosen).cloned().collect();
        if let Some(why) = hand_over(context, snapshot, &access, chosen, &others).await {
            return Ok(under_way(&chosen.name, &format!("not while {why}")));
        }
    }
    context.applier.delete::<PersistentVolumeClaim>(&spec.namespace, &chosen.name).await?;
    Ok(under_way(&chosen.name, "it is its turn"))
}

fn under_way(node: &str, why: &str) -> Volumes {
    let text = format!("{node} gets a volume of another class: {why}");
    Volumes::Moving(Finding::unknown(kind::VOLUMES, "MovingVolumes", text))
}

/// A node whose claim is missing, or not the cached one: a cache may not show the last move.
async fn without_volume(context: &Context, spec: &GroupSpec) -> Result<Option<String>, ApplyError> {
    for node in &spec.nodes {
        let live = lasting_claim(context, node).await?;
        let seen = find(&context.stores.volumes, &spec.namespace, &node.name);
        if live.is_none_or(|live| live.uid() != seen.and_then(|one| one.uid())) {
            return Ok(Some(node.name.clone()));
        }
    }
    Ok(None)
}

/// Those of the `nodes` whose ledgers count as copies when another node's are deleted. A pod still
/// answers while its claim is being deleted, and the ledgers then go with the pod.
///
/// # Errors
/// [`ApplyError`] if a claim cannot be read.
pub async fn staying(context: &Context, nodes: &[Node]) -> Result<Vec<NodeRef>, ApplyError> {
    let mut found = Vec::new();
    for node in nodes {
        if lasting_claim(context, node).await?.is_some() {
            found.push(endpoints::node_ref(context, node));
        }
    }
    Ok(found)
}

/// A node's claim as the API server has it now, unless it is being deleted.
async fn lasting_claim(
    context: &Context,
    node: &Node,
) -> Result<Option<PersistentVolumeClaim>, ApplyError> {
    let live = context.applier.get::<PersistentVolumeClaim>(&node.namespace, &node.name).await?;
    Ok(live.filter(|claim| claim.metadata.deletion_timestamp.is_none()))
}

/// The channels that every node of the group should have, each with the greatest height `seen`.
fn wanted_heights(
    context: &Context,
    spec: &GroupSpec,
    nodes: &[NodeRef],
    seen: &Observation,
) -> BTreeMap<String, u64> {
    let described = described_channels(context, spec).into_iter();
    let mut wanted: BTreeMap<String, u64> = described.map(|channel| (channel, 1)).collect();
    for (channel, (_, height)) in weft_converge::copies::highest(seen, nodes) {
        // A peer is never joined again to a channel that its organization has left.
        if spec.quorum.is_some() || wanted.contains_key(channel.as_str()) {
            wanted.insert(channel.to_string(), height);
        }
    }
    wanted
}

/// Which node has yet to catch up with these heights.
fn behind(nodes: &[NodeRef], wanted: &BTreeMap<String, u64>, seen: &Observation) -> Option<String> {
    for node in nodes {
        for (channel, height) in wanted {
            let ordered =
                seen.orderers.get(&node.name).map(|facts| facts.channels.as_ref()?.get(channel));
            let takes_part =
                ordered.is_none_or(|facts| facts.is_some_and(|facts| facts.takes_part(*height)));
            if !takes_part || seen.heights(channel).get(&node.name) < Some(height) {
                return Some(format!("when {} has caught up with {channel}", node.name));
            }
        }
    }
    None
}

/// The channels whose ledgers a group must not lose.
pub fn kept_channels(context: &Context, spec: &GroupSpec) -> Vec<String> {
    [described_channels(context, spec), retained_channels(context, spec)].concat()
}

fn described_channels(context: &Context, spec: &GroupSpec) -> Vec<String> {
    let mut channels = context.stores.channels_of(&spec.namespace, &spec.network);
    if let Group::Organization(name) = &spec.group {
        channels.retain(|channel| channel.spec.organizations.contains(name));
    }
    channels.iter().map(|channel| channel.name_any()).collect()
}

/// The channels that were deleted with the policy `Retain`, which leaves their genesis blocks.
fn retained_channels(context: &Context, spec: &GroupSpec) -> Vec<String> {
    let network = labels::value(&spec.network);
    let maps = context.select(&spec.namespace, |map: &ConfigMap| {
        label_of(map, label::COMPONENT) == Some(component::GENESIS)
            && label_of(map, label::NETWORK) == Some(&network)
    });
    let suffix = names::genesis("");
    let channels =
        maps.iter().filter_map(|map| Some(map.name_any().strip_suffix(&suffix)?.to_owned()));
    channels
        .filter(|name| find(&context.stores.channels, &spec.namespace, name).is_none())
        .collect()
}

/// Copies the packages that only `leaving` has to the first of the `others`. Returns why one would
/// still be lost with its volume.
pub async fn hand_over(
    context: &Context,
    snapshot: &Snapshot,
    access: &Access,
    leaving: &NodeRef,
    others: &[NodeRef],
) -> Option<String> {
    let name = &leaving.name;
    let mut packages = match irreplaceable(context, snapshot, access, leaving).await {
        Ok(packages) => packages,
        Err(error) => {
            return Some(format!("{name} does not list its packages: {}", report(&error)));
        }
    };
    let listings = weft_converge::packages::stored(access, others).await;
    for installed in listings.into_iter().flatten().flatten() {
        packages.retain(|package| package.package_id != installed.package_id);
    }
    for package in packages {
        let id = &package.package_id;
        let Some(other) = others.first().filter(|_| package.size <= MAX_COPIED_BYTES) else {
            return Some(format!("only {name} has the package {id}: install it at another peer"));
        };
        // The package is in memory several times, like a segment of a backup.
        let _permit = context.transfers.acquire().await;
        if let Err(error) = weft_converge::packages::copy(access, id, leaving, other).await {
            return Some(format!("only {name} has the package {id}: {}", report(&error)));
        }
    }
    None
}

async fn room(context: &Context, access: &Access, spec: &GroupSpec) -> Volumes {
    let runs = |node: &&Node| {
        let pod = find(&context.stores.pods, &spec.namespace, &format!("{}-0", node.name));
        pod.is_some_and(|pod| pod.status.as_ref().is_some_and(|status| status.pod_ip.is_some()))
    };
    let asked = spec.nodes.iter().filter(runs).map(async |node| {
        let dialled = endpoints::node_ref(context, node);
        let report = tokio::time::timeout(PATIENCE, reports::read(access, &dialled)).await;
        let volume = report.ok()?.ok()?.volume?;
        (volume.available_bytes < volume.capacity_bytes / 10).then_some(node.name.as_str())
    });
    let full: Vec<&str> = join_all(asked).await.into_iter().flatten().collect();
    if full.is_empty() {
        return Volumes::Fine;
    }
    let text = format!(
        "less than a tenth is free of the volume of {}: raise storage.size",
        full.join(", ")
    );
    Volumes::Full(Finding::no(kind::VOLUMES, "VolumeAlmostFull", text))
}
