//! `Organization`: CAs, identities, peers and the console. The steps are those of [`super::group`].

mod bindings;
mod console;
mod contracts;
mod leaving;
mod status;
mod validate;

use std::sync::Arc;
use std::time::Duration;

use kube::{Resource, ResourceExt};
use weft_api::{Channel, DeletionPolicy, Organization, OrganizationStatus};
use weft_model as model;
use weft_objects::conditions::{Finding, kind};
use weft_objects::names::{FINALIZER, Group, annotation};
use weft_objects::resources::labels::is_set;

use weft_converge::NodeRef;
use weft_converge::observe::observe;

use super::context::Context;
use super::endpoints;
use super::error::ReconcileError;
use super::group::apply::{Applied, ChannelState, apply};
use super::group::objects::Objects;
use super::group::{GroupError, cas, existing, sweep};
use super::report::{self, Report, status_of};
use super::snapshot::Snapshot;
use super::volumes;
use status::{QUIET, SOON};
use validate::Member;
use weft_objects::group::GroupSpec;

/// Reconciles an organization.
///
/// # Errors
/// [`ReconcileError`] when the API server did not do its part.
pub async fn reconcile(
    context: &Context,
    organization: &Arc<Organization>,
) -> Result<Duration, ReconcileError> {
    let snapshot = Snapshot::of_network(
        &context.stores,
        &organization.namespace().unwrap_or_default(),
        &organization.spec.network_ref,
    );
    if let Some(finding) = snapshot.hindrance(organization.as_ref(), organization.spec.paused) {
        let report = Report::held(organization.as_ref(), finding, QUIET);
        return Ok(report::conclude(context, organization.as_ref(), report).await?);
    }
    if organization.meta().deletion_timestamp.is_some() {
        return delete(context, organization, &snapshot).await;
    }
    // What has an owner is deleted with it. That is too little for the policy `Delete` and for Secrets in
    // other namespaces, and too early for a member that has to leave other owners.
    let wanted = organization.spec.deletion_policy == DeletionPolicy::Delete
        || bindings::reach_elsewhere(organization)
        || has_partners(context, organization, &snapshot);
    context.applier.set_finalizer(organization.as_ref(), FINALIZER, wanted).await?;
    let report = match validate::member(context, organization, &snapshot) {
        Err(finding) => Report::held(organization.as_ref(), finding, QUIET),
        Ok(Member::External(member)) => external(context, organization, member).await?,
        Ok(Member::Managed(spec)) => {
            let objects = managed(context, organization, &snapshot, *spec).await?;
            let rollover = super::rollover::advance(context, &snapshot, &objects).await?;
            let volumes = volumes::advance(context, &snapshot, &objects).await?;
            let packages = contracts::condition(context, organization).await;
            let console = console::apply(context, organization, &snapshot, &objects).await?;
            let Some(network) = &snapshot.network else { return Ok(SOON) };
            let delivered = bindings::deliver(context, organization, network, &objects).await;
            let others = rollover.into_iter().chain(packages).chain(console);
            let others = others.chain(delivered.finding).collect();
            let mut report = status::report(context, organization, &objects, others);
            if !delivered.secrets.is_empty() {
                // No watch shows another namespace's consent.
                report.again = report.again.min(SOON * 12);
            }
            report.status.bindings = delivered.secrets;
            volumes.add_to(report)
        }
    };
    Ok(report::conclude(context, organization.as_ref(), report).await?)
}

/// Nothing is issued, and no node is touched, unless the CAs are the recorded ones.
async fn managed(
    context: &Context,
    organization: &Organization,
    snapshot: &Snapshot,
    spec: GroupSpec,
) -> Result<Objects<Applied>, GroupError> {
    let cas = cas::ensure(context, &spec).await?;
    for warning in leaving::delete_volumes(context, snapshot, &spec).await? {
        context.events.publish(organization, &warning).await;
    }
    let existing = existing::of(context, &spec).await?;
    let peers: Vec<_> = spec.nodes.iter().map(|node| endpoints::node_ref(context, node)).collect();
    let objects = Objects::plan(spec, cas, &existing, &context.node_image);
    apply(context, objects, async || state(context, snapshot, &peers).await).await
}

/// Asks the peers which of them serve.
async fn state(context: &Context, snapshot: &Snapshot, peers: &[NodeRef]) -> ChannelState {
    let Some(network) = &snapshot.network else { return ChannelState::default() };
    let seen = observe(&endpoints::access(context, snapshot, network), peers).await;
    let serving = seen.peers.keys().filter(|name| seen.serves_any(name));
    ChannelState { serving: serving.cloned().collect(), ..ChannelState::default() }
}

/// An organization that runs elsewhere: its public bundle, if it has one, has to be valid.
async fn external(
    context: &Context,
    organization: &Organization,
    member: &model::Organization,
) -> Result<Report<OrganizationStatus>, ReconcileError> {
    let namespace = organization.namespace().unwrap_or_default();
    console::remove(context, organization).await?;
    context.metrics.runs_elsewhere(&context.key(organization));
    let bundle = super::msps::of_external(context, &namespace, member, None).await?;
    let part = bundle.map(|read| match read {
        Ok(_) => Finding::yes(kind::CERTIFICATES, "BundleRead", "the public bundle is valid"),
        Err(error) => Finding::no(kind::CERTIFICATES, "BundleUnusable", error.to_string()),
    });
    let status =
        OrganizationStatus { peers: Some("external".to_owned()), ..status_of(organization) };
    Ok(Report {
        status,
        parts: Vec::from_iter(part),
        others: Vec::new(),
        ready: "runs its peers elsewhere".to_owned(),
        notes: Vec::new(),
        again: SOON * 12,
    })
}

async fn delete(
    context: &Context,
    organization: &Organization,
    snapshot: &Snapshot,
) -> Result<Duration, ReconcileError> {
    if organization.finalizers().iter().any(|one| one == FINALIZER) {
        if let Some(channel) = leaves(context, organization, snapshot).await? {
            let text = format!(
                "is deleted once Channel {channel} has removed it, or with the annotation {}=true",
                annotation::FORCE_DELETE
            );
            let report = Report::held(organization, report::waiting(text), SOON);
            return Ok(report::conclude(context, organization, report).await?);
        }
        bindings::withdraw_all(context, organization).await?;
        if organization.spec.deletion_policy == DeletionPolicy::Delete {
            let namespace = organization.namespace().unwrap_or_default();
            let group = Group::Organization(organization.name_any());
            let network = &organization.spec.network_ref;
            sweep::retained(context, &namespace, network, &group).await?;
        }
        context.applier.set_finalizer(organization, FINALIZER, false).await?;
    }
    Ok(QUIET)
}

fn has_partners(context: &Context, organization: &Organization, snapshot: &Snapshot) -> bool {
    let channels = context.stores.channels_of(&snapshot.namespace, &organization.spec.network_ref);
    channels.iter().any(|channel| is_shared_with_others(channel, organization))
}

/// Whether the ledger of a channel has the organization beside other owners.
fn is_shared_with_others(channel: &Channel, organization: &Organization) -> bool {
    let name = organization.name_any();
    organization.spec.external.is_none()
        && channel.is_recorded_as_shared()
        && channel.ledger_members().iter().any(|member| member.name == name)
}

/// A channel that is removing the organization, for which its CA has to sign.
async fn leaves(
    context: &Context,
    organization: &Organization,
    snapshot: &Snapshot,
) -> Result<Option<String>, ReconcileError> {
    let is_forced = is_set(organization, annotation::FORCE_DELETE);
    if snapshot.object.is_none() || snapshot.is_ending() || is_forced {
        return Ok(None);
    }
    // The cache may not show yet a change that was made together with the deletion.
    let channels = context.applier.list::<Channel>(&snapshot.namespace, "").await?;
    let name = organization.name_any();
    let removes_it = |channel: &&Channel| {
        let is_leaving = channel.leaving().any(|member| member.name == name);
        channel.meta().deletion_timestamp.is_none()
            && (is_leaving || is_shared_with_others(channel, organization))
    };
    Ok(channels.iter().find(removes_it).map(ResourceExt::name_any))
}
