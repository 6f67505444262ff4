//! Status of an `Organization`.

use std::collections::BTreeMap;
use std::time::Duration;

use weft_api::{Organization, OrganizationStatus};
use weft_config::Endpoint;
use weft_model::NodeKind;
use weft_objects::conditions::Finding;
use weft_objects::group::GroupSpec;
use weft_objects::names::{port, service_host};
use weft_objects::resources::group::outside;
use weft_objects::resources::labels::selector_text;

use crate::controllers::context::Context;
use crate::controllers::group::apply::Applied;
use crate::controllers::group::objects::Objects;
use crate::controllers::group::signer::CHECK_INTERVAL;
use crate::controllers::group::status as group;
use crate::controllers::report::{self, Report, status_of};
use crate::controllers::stores::find;
use crate::events::Note;

/// When an organization that is ready is reconciled again although nothing changed.
pub(super) const QUIET: Duration = Duration::from_secs(300);
/// When one is reconciled again that waits for something no watch shows.
pub(super) const SOON: Duration = Duration::from_secs(5);

/// The usual port of a Gateway's listener for TLS.
const HTTPS_PORT: u16 = 443;

/// The status that follows from what was applied. `Ready` does not wait for the `others`.
pub(super) fn report(
    context: &Context,
    organization: &Organization,
    objects: &Objects<Applied>,
    others: Vec<Finding>,
) -> Report<OrganizationStatus> {
    let Objects { spec, cas, stage } = objects;
    let parts: Vec<Finding> = (cas.signer.clone().into_iter())
        .chain([group::certificates(objects), group::nodes(objects)])
        .chain(group::progress(objects))
        .chain(cas.server.clone())
        .collect();
    let others: Vec<Finding> = stage.routes.iter().cloned().chain(others).collect();
    let all_well = parts.iter().chain(&others).all(|part| part.status == Some(true));
    // A hibernating organization resumes by an annotation, which is watched.
    // No watch shows what a CA server revokes.
    let calm = if all_well && cas.server.is_none() || spec.hibernated { QUIET } else { SOON };
    let calm = if cas.signer.is_some() { calm.min(CHECK_INTERVAL) } else { calm };
    let renewal = report::until(context.now(), stage.identities.renew_at);
    let barred = stage.identities.barred.iter();
    let removed = stage.removed.iter();
    let removed = removed.map(|name| Note::normal("PeerRemoved", format!("removed {name}")));
    let report = Report {
        status: OrganizationStatus {
            peers: Some(format!("{}/{}", stage.nodes.ready, stage.nodes.wanted)),
            replicas: Some(stage.nodes.pods),
            selector: Some(selector_text(&spec.node_group().selector())),
            soonest_expiry: stage.identities.soonest.map(report::rfc3339),
            ca_fingerprint: cas.recorded.identity.clone(),
            tls_ca_fingerprint: cas.recorded.tls.clone(),
            ca_expiries: group::ca_expiries(objects),
            ca_generation: cas.rollover.as_ref().map(|last| last.generation),
            endpoints: endpoints(context, spec),
            revoked_users: barred.map(|one| (one.user.clone(), one.serial.clone())).collect(),
            ..status_of(organization)
        },
        parts,
        others,
        ready: ready_sentence(stage.nodes.wanted),
        notes: [cas.notes.clone(), stage.identities.notes.clone(), removed.collect()].concat(),
        again: renewal.map_or(calm, |renewal| renewal.min(calm)),
    };
    report.with(stage.refused.clone())
}

fn ready_sentence(peers: u32) -> String {
    match peers {
        0 => "has no peers of its own".to_owned(),
        1 => "1 peer serves".to_owned(),
        more => format!("{more} peers serve"),
    }
}

fn endpoints(context: &Context, spec: &GroupSpec) -> BTreeMap<String, String> {
    let nodes = spec.nodes.iter().map(|node| (node.name.clone(), node.address()));
    let mut endpoints: BTreeMap<String, String> = nodes.collect();
    if !spec.nodes.is_empty() {
        let host = service_host(&spec.group.service(), &spec.namespace);
        let port = port::grpc(NodeKind::Peer);
        endpoints.insert("clients".to_owned(), format!("{host}:{port}"));
    }
    endpoints
        .extend(public(context, spec).map(|address| ("public".to_owned(), address.to_string())));
    endpoints
}

/// The address from outside the cluster that leads to any ready peer: a Gateway's, or a load balancer's.
fn public(context: &Context, spec: &GroupSpec) -> Option<Endpoint> {
    let first = spec.nodes.first()?;
    let name = spec.group.service();
    if let Some(gateway) = &first.spec.service.as_ref()?.gateway {
        // The spec names the listener's port only in the peers' own addresses.
        let port = first.addresses.present.as_ref().map_or(HTTPS_PORT, |address| address.port);
        return Some(Endpoint::new(gateway.host(&name), port));
    }
    let service = find(&context.stores.services, &spec.namespace, &name)?;
    Some(Endpoint::new(outside(&service).into_iter().next()?, port::PEER))
}
