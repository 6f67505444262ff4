//! `LedgerNetwork`: the ordering service, and the state of the whole network. The steps are those of
//! [`super::group`]; surplus orderers leave their channels before their objects are deleted.

mod delete;
mod egress;
mod external;
mod kept;
mod leaving;
mod orderers;
mod owners;
mod retained;
mod status;
mod turns;
mod validate;

use std::sync::Arc;
use std::time::Duration;

use kube::{Resource, ResourceExt};
use leaving::Leaving;
use weft_api::LedgerNetwork;
use weft_model::Network;
use weft_objects::names::FINALIZER;

use super::context::Context;
use super::endpoints::{self, Orderers};
use super::error::ReconcileError;
use super::group::apply::{Applied, apply};
use super::group::objects::Objects;
use super::group::{GroupError, cas, existing, signer};
use super::report::{self, Report};
use super::snapshot::Snapshot;
use super::volumes;
use crate::apply::Refusals;
use retained::Retained;
use status::{QUIET, SOON};
use weft_objects::group::GroupSpec;

/// Reconciles a network.
///
/// # Errors
/// [`ReconcileError`] when the API server did not do its part.
pub async fn reconcile(
    context: &Context,
    object: &Arc<LedgerNetwork>,
) -> Result<Duration, ReconcileError> {
    let namespace = object.namespace().unwrap_or_default();
    let name = object.name_any();
    let snapshot = Snapshot::of_network(&context.stores, &namespace, &name);
    if let Some(finding) = snapshot.hindrance(object.as_ref(), object.spec.paused) {
        let report = Report::held(object.as_ref(), finding, QUIET);
        return Ok(report::conclude(context, object.as_ref(), report).await?);
    }
    if object.meta().deletion_timestamp.is_none() {
        context.applier.set_finalizer(object.as_ref(), FINALIZER, true).await?;
    } else if delete::delete(context, object).await? {
        return Ok(QUIET);
    }
    let mut refusals = Refusals::default();
    let context = &owners::share(context, object, &mut refusals).await?;
    kept::protect(context, &namespace, &name, &mut refusals).await?;
    refusals.pass(signer::remove_orphans(context, &namespace, &name).await)?;
    let wrong_egress = egress::apply(context, object, &mut refusals).await?;
    let refused = wrong_egress.or(report::refusals(refusals)?);
    if let Some(finding) = report::problem(&snapshot.problems_of("LedgerNetwork", &name)) {
        let report = Report::held(object.as_ref(), finding, QUIET);
        return Ok(report::conclude(context, object.as_ref(), report).await?);
    }
    let Some(network) = &snapshot.network else { return Ok(SOON) };
    let orderers = endpoints::orderers(context, &snapshot, network);
    // An owner that shares the ordering has its own CAs for it, also while it runs no orderer.
    let has_none =
        orderers.wanted.is_empty() && orderers.surplus.is_empty() && !network.ordering.shared;
    if external::withdraw_copy(context, &namespace, network).await? {
        return Ok(SOON);
    }
    let bundle = external::publish(context, object, network, has_none).await?;
    if let Some(bundle) = bundle.clone().filter(|_| has_none) {
        context.metrics.runs_elsewhere(&context.key(object.as_ref()));
        let report = status::external(context, object, &snapshot, bundle).with(refused);
        return Ok(report::conclude(context, object.as_ref(), report).await?);
    }
    let retained = retained::keep(context, &snapshot, network, &orderers).await;
    let unsettled = turns::unsettled(context, &snapshot, network, &orderers, &retained).await;
    let spec =
        validate::ordering_service(context, object, &snapshot, network, &orderers, unsettled);
    let (objects, leaving) =
        ordering_service(context, &snapshot, network, &orderers, &retained, spec).await?;
    let rollover = super::rollover::advance(context, &snapshot, &objects).await?;
    let mut report =
        status::report(context, object, &snapshot, &objects, rollover, leaving.waiting);
    report.parts.extend(bundle.filter(|read| read.status != Some(true)));
    let report = volumes::advance(context, &snapshot, &objects).await?.add_to(report);
    let report = report.with(objects.stage.refused.clone().or(refused));
    Ok(report::conclude(context, object.as_ref(), report).await?)
}

/// Nothing is issued, and no node is touched, unless the CAs are the recorded ones.
async fn ordering_service(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    orderers: &Orderers,
    retained: &Retained,
    mut spec: GroupSpec,
) -> Result<(Objects<Applied>, Leaving), GroupError> {
    let cas = cas::ensure(context, &spec).await?;
    let leaving = leaving::leave(context, snapshot, network, orderers, retained).await?;
    // What the spec no longer names is deleted as an orphan.
    spec.nodes.retain(|node| !leaving.left.contains(&node.name));
    let nodes = spec.nodes.clone();
    let existing = existing::of(context, &spec).await?;
    let objects = Objects::plan(spec, cas, &existing, &context.node_image);
    let state = async || orderers::state(context, snapshot, network, &nodes).await;
    Ok((apply(context, objects, state).await?, leaving))
}
