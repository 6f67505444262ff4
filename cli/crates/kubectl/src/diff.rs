//! `kubectl weft diff`: what the operator would do if a manifest were applied. It only reads.
//!
//! This file gathers what the cluster and its ledgers have; [`words`] compares.

#[cfg(test)]
mod tests;
mod words;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt;
use kube::core::object::HasSpec;
use weft_cli::call::Wanted;
use weft_cli::network::DiffArgs;
use weft_cli::{CommandError, Output, put};
use weft_client::lifecycle;
use weft_config::Bundle;
use weft_model::manifest::{Manifest, Object};
use weft_model::text::report;
use weft_model::{Channel, Network};
use weft_objects::identity::bundle;
use weft_objects::names::Group;
use weft_plan::preview::{Effect, Plan};
use words::{Facts, Ledger};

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
    let plan = plan(context, args.read()?).await?;
    put(&output.structured(&plan.to_json())?.unwrap_or_else(|| plan.to_string()))?;
    if plan.has(Effect::Refused) {
        return Err("the change cannot be carried out as a whole".into());
    }
    Ok(())
}

async fn plan(context: &Context, given: Manifest) -> Result<Plan, CommandError> {
    let objects = Objects::read(context).await?;
    let live = Manifest {
        networks: specs(&objects.networks),
        organizations: specs(&objects.organizations),
        channels: specs(&objects.channels),
        chaincodes: specs(&objects.chaincodes),
    };
    let is_committed =
        |one: &&weft_api::Chaincode| one.status.as_ref().is_some_and(|it| it.sequence.is_some());
    let committed = objects.chaincodes.iter().filter(is_committed);
    let committed = committed.map(|one| (one.name_any(), weft_model::fixed(&one.spec))).collect();
    let mut plan = Plan::default();
    let next = words::applied(&live, given);
    let networks = words::admit(&mut plan, &live, &committed, &next);
    let (earlier, _) = weft_model::admissible(live.clone());
    for network in &networks {
        let before = earlier.iter().find(|one| one.name == network.name);
        let facts = facts(context, &objects, network).await?;
        words::network(&mut plan, before, network, &facts);
        words::programs(&mut plan, network, &live, &next);
    }
    Ok(plan)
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
        let name = external.map_or_else(|| group.msp(), |one| one.bundle_ref.name.clone());
        let map = context.api::<ConfigMap>().get_opt(&name).await;
        let map = map.map_err(ClusterError::at(format!("read ConfigMap {name}")))?;
        facts.msps.extend(map.and_then(|map| bundle::parse(&map.data?).ok()));
        if external.is_none()
            && let Some(admin) =
                Identity::of_group(context, &group, msp_id.as_str(), "admin").await?
        {
            facts.admins.insert(msp_id.clone(), admin.signer()?);
        }
    }
    for channel in &network.channels {
        let object = objects.channels.iter().find(|one| one.name_any() == channel.id.as_str());
        let status = object.and_then(|one| one.status.as_ref());
        if status.is_some_and(|status| status.genesis_hash.is_some()) {
            let ledger = ledger(context, channel).await.map_err(|error| report(&*error));
            facts.ledgers.insert(channel.id.clone(), ledger);
        }
    }
    Ok(facts)
}

async fn ledger(context: &Context, channel: &Channel) -> Result<Ledger, CommandError> {
    let id = Some(channel.id.to_string());
    let wanted = Wanted { channel: id, as_admin: true, any_member: true, ..Wanted::default() };
    // It keeps the way to the peer open.
    let reached = invoke::reach(context, &wanted).await?;
    let peer = reached.peer();
    let config = Bundle::new(channel.id.clone(), peer.config(&channel.id).await?)?;
    let mut ledger = Ledger { config, definitions: Default::default() };
    for chaincode in &channel.chaincodes {
        let committed = lifecycle::committed(&peer, &channel.id, &chaincode.name).await?;
        ledger.definitions.extend(committed.map(|one| (chaincode.name.clone(), one)));
    }
    Ok(ledger)
}
