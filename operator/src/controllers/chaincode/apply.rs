//! Apply: the programs' objects, and once they serve, packages and definition on the ledger. The
//! programs of earlier versions serve until then.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::{Deployment, DeploymentCondition};
use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Resource, ResourceExt};
use weft_converge::chaincode::{self as ledger, ChaincodeInput, ChaincodeOutcome, ChaincodeState};
use weft_converge::{LedgerError, NodeRef, init};
use weft_model::Organization;
use weft_model::text::report;
use weft_objects::conditions::{self, Finding, kind};
use weft_objects::names::label;
use weft_objects::resources::labels::label_of;
use weft_objects::topology::Node;
use weft_plan::PlanError;
use weft_plan::chaincode::Packages;
use weft_types::MspId;

use super::plan::{Planned, ProgramObjects};
use super::validate::Subject;
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::pods::{self, Workload};
use crate::controllers::stores::{find, select};

/// What was found and done.
pub(super) struct Applied {
    /// Its programs; none for one that runs elsewhere.
    pub programs: Vec<Program>,
    /// Id of each member's package, by MSP id.
    pub packages: BTreeMap<String, String>,
    /// Id of the package of the oldest member that has one: the first program runs it.
    pub first_package: Option<String>,
    /// The definition on the ledger, or the condition that says what it waits for.
    pub ledger: Result<ChaincodeOutcome, Finding>,
}

/// A program that runs in the cluster.
#[derive(Clone, Debug)]
pub(super) struct Program {
    /// Name of its objects.
    pub name: String,
    /// Whether a pod of it serves.
    pub serves: bool,
    /// Why one does not, where that is known.
    pub trouble: Option<String>,
}

/// Applies what is possible now.
///
/// # Errors
/// [`ApplyError`] naming the object.
pub(super) async fn apply(
    context: &Context,
    subject: &Subject<'_>,
    planned: Planned,
) -> Result<Applied, ApplyError> {
    let mut programs = Vec::new();
    for objects in &planned.programs {
        programs.push(run(context, subject, objects).await?);
    }
    let members = msp_ids(subject);
    let ledger = match hindrance(subject, &programs) {
        Some(finding) => Err(finding),
        None => converge(context, subject, &planned.packages, &members).await,
    };
    if ledger.as_ref().is_ok_and(|outcome| matches!(outcome.state, ChaincodeState::Ready)) {
        remove_orphans(context, subject, &programs).await?;
    }
    let package = |id: &MspId| Some((id.to_string(), planned.packages.of(id)?.id.clone()));
    let packages = members.iter().filter_map(package).collect();
    let first_package = members.iter().find_map(package).map(|(_, id)| id);
    Ok(Applied { programs, packages, first_package, ledger })
}

/// The channel's members.
fn msp_ids(subject: &Subject<'_>) -> Vec<MspId> {
    let is_member = |one: &&Organization| subject.members.organizations.contains(&one.name);
    let members = subject.network.organizations.iter().filter(is_member);
    members.map(|one| one.msp_id.clone()).collect()
}

async fn run(
    context: &Context,
    subject: &Subject<'_>,
    objects: &ProgramObjects,
) -> Result<Program, ApplyError> {
    context.write(&objects.service).await?;
    context.write(&objects.policy).await?;
    context.write(&objects.deployment).await?;
    let name = objects.deployment.name_any();
    let live = find(&context.stores.deployments, &subject.snapshot.namespace, &name);
    let is_whole = live.as_deref().is_some_and(is_whole) || subject.snapshot.is_hibernated();
    let trouble = match is_whole {
        true => None,
        false => trouble(context, subject, &name, live.as_deref()).await,
    };
    Ok(Program { serves: live.as_deref().is_some_and(serves), name, trouble })
}

async fn trouble(
    context: &Context,
    subject: &Subject<'_>,
    name: &str,
    live: Option<&Deployment>,
) -> Option<String> {
    let namespace = &subject.snapshot.namespace;
    let status = live.and_then(|live| live.status.as_ref());
    let refused = status.and_then(|status| {
        let conditions = status.conditions.iter().flatten();
        let is = |word: &Option<String>, expected| word.as_deref() == Some(expected);
        let failed = |one: &&DeploymentCondition| {
            is(&one.type_, "ReplicaFailure") && is(&one.status, "True")
        };
        conditions.filter(failed).find_map(|one| one.message.clone())
    });
    let program = |pod: &Pod| label_of(pod, label::PROGRAM) == Some(name);
    let workload = Workload {
        namespace,
        maker: name,
        since: live.and_then(|live| live.metadata.creation_timestamp.clone()),
        refused,
        pods: select(&context.stores.pods, namespace, program),
    };
    pods::trouble(context, &workload).await
}

fn serves(deployment: &Deployment) -> bool {
    let Some(status) = &deployment.status else { return false };
    status.observed_generation == deployment.metadata.generation
        && status.updated_replicas.unwrap_or(0) > 0
        && status.available_replicas.unwrap_or(0) > 0
}

/// Whether every pod of it serves. While a new one does not, an earlier one may.
fn is_whole(deployment: &Deployment) -> bool {
    let status = deployment.status.as_ref();
    serves(deployment) && status.is_some_and(|one| one.unavailable_replicas.unwrap_or(0) == 0)
}

/// Why the ledger is left alone for now.
fn hindrance(subject: &Subject<'_>, programs: &[Program]) -> Option<Finding> {
    if subject.snapshot.is_hibernated() {
        return Some(Finding::no(kind::COMMITTED, "Hibernated", "the network is hibernated"));
    }
    if let Some(program) = programs.iter().find(|program| !program.serves) {
        let text = format!("waits for {} to serve", program.name);
        return Some(Finding::no(kind::COMMITTED, "Waiting", text));
    }
    let status = subject.channel.status.clone().unwrap_or_default();
    let ready = conditions::is_true(&status.conditions, kind::READY)
        || conditions::is_true(&status.conditions, kind::PEERS);
    (!ready).then(|| {
        let text = format!("waits for channel {}", subject.channel.name_any());
        Finding::no(kind::COMMITTED, "Waiting", text)
    })
}

async fn converge(
    context: &Context,
    subject: &Subject<'_>,
    packages: &Packages,
    msp_ids: &[MspId],
) -> Result<ChaincodeOutcome, Finding> {
    let Subject { snapshot, network, members, model, .. } = *subject;
    let access = endpoints::access(context, snapshot, network);
    let refs = |nodes: &[Node]| -> Vec<NodeRef> {
        nodes.iter().map(|node| endpoints::node_ref(context, node)).collect()
    };
    let input = ChaincodeInput {
        channel: &members.id,
        chaincode: model,
        packages,
        peers: &refs(&endpoints::peers(snapshot, network, &members.organizations)),
        members: msp_ids,
        orderers: &endpoints::ordering(context, snapshot, network, &access),
    };
    let mut outcome = ledger::converge(&access, &input).await.map_err(|error| {
        let reason = match error {
            // The spec asks for something impossible; no node is at fault.
            LedgerError::Plan(PlanError::Chaincode { .. }) => "InvalidSpec",
            _ => "NodesUnreachable",
        };
        Finding::no(kind::COMMITTED, reason, report(&error))
    })?;
    init::complete(&access, &input, &mut outcome).await;
    Ok(outcome)
}

/// Deletes the programs of earlier versions, and those of organizations that no longer need one: no
/// peer calls them any more.
async fn remove_orphans(
    context: &Context,
    subject: &Subject<'_>,
    current: &[Program],
) -> Result<(), ApplyError> {
    let namespace = &subject.snapshot.namespace;
    let chaincode = subject.object.name_any();
    context.delete_where(namespace, |one: &Deployment| is_orphan(one, &chaincode, current)).await?;
    context.delete_where(namespace, |one: &Service| is_orphan(one, &chaincode, current)).await?;
    context
        .delete_where(namespace, |one: &NetworkPolicy| is_orphan(one, &chaincode, current))
        .await?;
    Ok(())
}

fn is_orphan<K: Resource>(object: &K, chaincode: &str, current: &[Program]) -> bool {
    label_of(object, label::CHAINCODE) == Some(chaincode)
        && !current.iter().any(|program| object.meta().name.as_ref() == Some(&program.name))
}
