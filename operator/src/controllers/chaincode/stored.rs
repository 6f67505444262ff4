//! A chaincode with `spec.package`: the package is copied from a peer that has it to the others.
//! [`crate::controllers::packages`] runs its pods.

use weft_api::Chaincode;
use weft_converge::{Access, NodeRef, packages};
use weft_model::text::report;
use weft_objects::conditions::{Finding, kind};
use weft_objects::packages::MAX_COPIED_BYTES;
use weft_objects::resources::package as build;
use weft_package::PackageId;
use weft_protos::packages::StoredPackage;

use super::validate::Subject;
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::programs::{self, Program};

/// The reason of a chaincode whose package the operator cannot bring to its peers.
pub(super) const MISSING: &str = "PackageMissing";

/// Whether a chaincode's status says that its user has to install the package.
pub fn lacks_package(object: &Chaincode) -> bool {
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    conditions
        .any(|one| one.reason == MISSING && one.observed_generation == object.metadata.generation)
}

/// Brings the package to every peer that answers, and returns the programs that run it for them. A
/// program serves once its peer says that the contract has registered.
///
/// # Errors
/// The condition of a package that is not at those peers.
pub(super) async fn distribute(
    context: &Context,
    subject: &Subject<'_>,
    id: &PackageId,
) -> Result<Vec<Program>, Finding> {
    let Subject { snapshot, network, members, .. } = *subject;
    let access = endpoints::access(context, snapshot, network);
    let peers = endpoints::peers(snapshot, network, &members.organizations);
    let peers: Vec<NodeRef> = peers.iter().map(|peer| endpoints::node_ref(context, peer)).collect();
    let text = id.to_string();
    let mut holders = Vec::new();
    let mut lacking = Vec::new();
    let mut silent = None;
    for (peer, answer) in peers.iter().zip(packages::stored(&access, &peers).await) {
        match answer.map(|all| all.into_iter().find(|one| one.package_id == text)) {
            Ok(Some(package)) => holders.push((peer, package)),
            Ok(None) => lacking.push(peer),
            Err(error) => silent = Some(format!("{}: {}", peer.name, report(&error))),
        }
    }
    let Some((source, package)) = holders.first().cloned() else {
        return Err(nowhere(id, silent));
    };
    for peer in lacking {
        copy(context, &access, &package, source, peer).await?;
        holders.push((peer, StoredPackage { connected: false, ..package.clone() }));
    }
    holders.retain(|(_, package)| !package.pod_type.is_empty());
    let mut found = Vec::new();
    for (peer, package) in holders {
        let name = build::name(id, &peer.name);
        let program = programs::observe(context, &snapshot.namespace, name).await;
        found.push(Program { serves: package.connected, ..program });
    }
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

/// The condition of a package that no peer has listed. A peer that is `silent` may have it.
fn nowhere(id: &PackageId, silent: Option<String>) -> Finding {
    match silent {
        Some(why) => {
            let text = format!("no peer that answers has the package {id}; {why}");
            Finding::no(kind::COMMITTED, "PeersNotReady", text)
        }
        None => {
            let text = format!(
                "no peer of the channel has the package {id}: install it, as \
                 `kubectl weft chaincode deploy` does"
            );
            Finding::no(kind::COMMITTED, MISSING, text)
        }
    }
}

async fn copy(
    context: &Context,
    access: &Access,
    package: &StoredPackage,
    from: &NodeRef,
    to: &NodeRef,
) -> Result<(), Finding> {
    let id = &package.package_id;
    if package.size > MAX_COPIED_BYTES {
        let text = format!(
            "{} lacks the package {id}, and the operator copies at most {} MiB: install it there, \
             as `kubectl weft chaincode deploy` does",
            to.name,
            MAX_COPIED_BYTES >> 20
        );
        return Err(Finding::no(kind::COMMITTED, MISSING, text));
    }
    // The package is in memory several times, like a segment of a backup.
    let _permit = context.transfers.acquire().await;
    packages::copy(access, id, from, to).await.map_err(|error| {
        let text = format!("failed to copy {id} to {}: {}", to.name, report(&error));
        Finding::no(kind::COMMITTED, "NodesUnreachable", text)
    })
}
