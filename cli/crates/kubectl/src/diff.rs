//! `kubectl weft diff`: what the operator would do if a manifest were applied. It only reads.
//!
//! This file reads what the cluster and its ledgers have, [`cluster`] turns that into facts, and
//! [`weft_plan::diff`] compares.

mod cluster;
mod kept;
#[cfg(test)]
mod schema_tests;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use cluster::{Facts, Ledger, Records};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::DynamicObject;
use kube::core::object::HasSpec;
use kube::core::{ApiResource, GroupVersionKind};
use kube::{Api, ResourceExt};
use serde_json::Value;
use weft_api::{LedgerNetworkStatus, ManifestRecord};
use weft_cli::call::Wanted;
use weft_cli::network::DiffArgs;
use weft_cli::{CommandError, Output, put};
use weft_client::lifecycle;
use weft_config::Bundle;
use weft_model::bundle;
use weft_model::manifest::{Manifest, Object, Raw, Reading};
use weft_model::text::report;
use weft_model::{Channel, Network, Place, Problem};
use weft_objects::names::Group;
use weft_plan::diff::{compare, compare_written};
use weft_plan::preview::{Effect, Plan};

use super::context::Context;
use super::error::ClusterError;
use super::invoke;
use super::objects::Objects;
use super::secret::Identity;

/// Prints the plan.
///
/// # Errors
/// When the manifest or the cluster cannot be read, and when anything would be refused.
pub(super) async fn diff(
    context: &Context,
    args: DiffArgs,
    output: Output,
) -> Result<(), CommandError> {
    let given = args.read()?;
    for other in given.others.iter().filter(|other| other.is_foreign()) {
        eprintln!("note: {other}");
    }
    let plan = plan(context, given).await?;
    put(&output.structured(&plan.to_json())?.unwrap_or_else(|| plan.to_string()))?;
    if plan.has(Effect::Refused) {
        return Err("the change cannot be carried out as a whole".into());
    }
    Ok(())
}

async fn plan(context: &Context, given: Reading) -> Result<Plan, CommandError> {
    let mut plan = plan_networks(context, given.manifest).await?;
    for kind in kinds()? {
        for object in given.written.iter().filter(|object| object.id.kind == kind.resource.kind) {
            add_written(&mut plan, context, &kind, object).await?;
        }
    }
    Ok(plan)
}

async fn plan_networks(context: &Context, mut given: Manifest) -> Result<Plan, CommandError> {
    let objects = Objects::read(context).await?;
    kept::add(&mut given, &objects);
    let mut live = Manifest {
        networks: specs(&objects.networks),
        organizations: specs(&objects.organizations),
        channels: specs(&objects.channels),
        chaincodes: specs(&objects.chaincodes),
    };
    keep_consensus(&mut live, &objects.networks);
    keep_consensus(&mut given, &objects.networks);
    let is_committed =
        |one: &&weft_api::Chaincode| one.status.as_ref().is_some_and(|it| it.sequence.is_some());
    let committed = objects.chaincodes.iter().filter(is_committed);
    let committed = committed.map(|one| (one.name_any(), weft_model::fixed(&one.spec))).collect();
    let next = cluster::applied(&live, given);
    let problems = cluster::problems(&live, &committed, &next);
    if !problems.is_empty() {
        let mut plan = Plan::default();
        refuse(&mut plan, &problems);
        return Ok(plan);
    }
    let (earlier, _) = weft_model::admissible(live.clone());
    let mut networks = Vec::new();
    for network in weft_model::admissible(next.clone()).0 {
        let before = earlier.iter().find(|earlier| earlier.name == network.name);
        let facts = facts(context, &objects, &network).await?;
        networks.push(cluster::network(before, &network, &facts));
    }
    Ok(compare(&live, &next, Place::Cluster, &networks))
}

/// A spec that names no consensus type means the one that the network has.
fn keep_consensus(manifest: &mut Manifest, live: &[weft_api::LedgerNetwork]) {
    for network in &mut manifest.networks {
        let Some(live) = live.iter().find(|live| live.name_any() == network.name) else { continue };
        let recorded = live.status.as_ref().and_then(LedgerNetworkStatus::consensus_type);
        let running = live.spec.ordering.consensus.or(recorded);
        weft_model::keep_consensus(&mut network.spec.ordering, running, None);
    }
}

fn refuse(plan: &mut Plan, problems: &[Problem]) {
    for Problem { object, field, message, .. } in problems {
        plan.add(&object.to_string(), Effect::Refused, format!("{field}: {message}"));
    }
}

/// A kind of `weft.dev`.
struct Kind {
    resource: ApiResource,
    spec_schema: Value,
}

/// Every kind that has a CustomResourceDefinition.
fn kinds() -> Result<Vec<Kind>, serde_json::Error> {
    let mut kinds = Vec::new();
    for crd in weft_api::crds() {
        let Some(version) = crd.spec.versions.first() else { continue };
        let id = GroupVersionKind::gvk(&crd.spec.group, &version.name, &crd.spec.names.kind);
        let resource = ApiResource::from_gvk_with_plural(&id, &crd.spec.names.plural);
        let schema = serde_json::to_value(&version.schema)?;
        let spec_schema = schema["openAPIV3Schema"]["properties"]["spec"].clone();
        kinds.push(Kind { resource, spec_schema });
    }
    Ok(kinds)
}

/// Adds the changes of an object that a [`Manifest`] does not show.
async fn add_written(
    plan: &mut Plan,
    context: &Context,
    kind: &Kind,
    object: &Raw,
) -> Result<(), serde_json::Error> {
    // An object without a name cannot be asked for.
    if object.id.name.is_empty() {
        plan.add(&object.id.to_string(), Effect::Refused, "metadata.name: must be set");
        return Ok(());
    }
    let api: Api<DynamicObject> =
        Api::namespaced_with(context.client.clone(), &context.namespace, &kind.resource);
    let live = match api.get_opt(&object.id.name).await {
        Ok(live) => live.map(serde_json::to_value).transpose()?,
        // A caller may be allowed to read networks, but not their backups.
        Err(error) => {
            let why = ClusterError::at("read it")(error);
            plan.add(&object.id.to_string(), Effect::Unknown, report(&why));
            return Ok(());
        }
    };
    if !object.is_of_network() {
        let last_spec = live.as_ref().map_or(&Value::Null, |live| &live["spec"]);
        let problems = weft_model::refusals(object, &kind.spec_schema, last_spec);
        if !problems.is_empty() {
            refuse(plan, &problems);
            return Ok(());
        }
    }
    compare_written(plan, object, &kind.spec_schema, live.as_ref());
    Ok(())
}

/// By age, as the operator reads them: of two that claim a name, the older one has it.
fn specs<K: ResourceExt + HasSpec<Spec: Clone>>(objects: &[K]) -> Vec<Object<K::Spec>> {
    let mut objects: Vec<&K> = objects.iter().collect();
    objects.sort_by_key(|one| one.creation_timestamp().map(|time| time.0));
    objects.iter().map(|one| Object { name: one.name_any(), spec: one.spec().clone() }).collect()
}

async fn facts(
    context: &Context,
    objects: &Objects,
    network: &Network,
) -> Result<Facts, CommandError> {
    let mut facts = Facts::at(&context.namespace, weft_rpc::clock::now());
    let ordering = (Group::Ordering(network.name.clone()), &network.ordering.msp_id, None);
    let members = network
        .organizations
        .iter()
        .map(|one| (Group::Organization(one.name.clone()), &one.msp_id, one.external.as_ref()));
    for (group, msp_id, external) in std::iter::once(ordering).chain(members) {
        let name = match external.map(|external| &external.bundle_ref) {
            None => group.msp(),
            Some(Some(bundle)) => bundle.name.clone(),
            // Only the ledger has its MSP.
            Some(None) => continue,
        };
        let map = context.api::<ConfigMap>().get_opt(&name).await;
        let map = map.map_err(ClusterError::at(format!("read ConfigMap {name}")))?;
        facts.msps.extend(map.and_then(|map| bundle::parse(&map.data?).ok()));
        if external.is_none()
            && let Some(admin) =
                Identity::of_group(context, &group, msp_id.as_str(), "admin").await?
        {
            facts.admins.insert(msp_id.clone(), Arc::new(admin.signer(context).await?));
        }
    }
    for channel in &network.channels {
        let object = objects.channels.iter().find(|one| one.name_any() == channel.id.as_str());
        let status = object.and_then(|one| one.status.as_ref());
        if status.is_some_and(|status| status.genesis_hash.is_some()) {
            let ledger = ledger(context, channel).await.map_err(|error| report(&*error));
            facts.ledgers.insert(channel.id.clone(), ledger);
        }
        let records = Records {
            channel: status.and_then(|status| status.record.clone()),
            chaincodes: chaincode_records(objects, channel),
            proposals: status.map(|status| status.proposals.clone()).unwrap_or_default(),
        };
        facts.records.insert(channel.id.clone(), records);
    }
    Ok(facts)
}

/// The records of a channel's chaincodes, by their names on the channel.
fn chaincode_records(objects: &Objects, channel: &Channel) -> BTreeMap<String, ManifestRecord> {
    let own =
        objects.chaincodes.iter().filter(|object| object.spec.channel_ref == channel.id.as_str());
    let records = own.filter_map(|object| {
        let name = object.spec.name.clone().unwrap_or_else(|| object.name_any());
        Some((name, object.status.as_ref()?.record.clone()?))
    });
    records.collect()
}

async fn ledger(context: &Context, channel: &Channel) -> Result<Ledger, CommandError> {
    let id = Some(channel.id.to_string());
    let wanted = Wanted { channel: id, as_admin: true, any_member: true, ..Wanted::default() };
    // It keeps the way to the peer open.
    let reached = invoke::reach(context, &wanted).await?;
    let peer = reached.peer();
    let config = Bundle::ordered(channel.id.clone(), peer.config(&channel.id).await?)?;
    let mut ledger = Ledger { config, definitions: Default::default() };
    for chaincode in &channel.chaincodes {
        let committed = lifecycle::committed(&peer, &channel.id, &chaincode.name).await?;
        ledger.definitions.extend(committed.map(|one| (chaincode.name.clone(), one)));
    }
    Ok(ledger)
}
