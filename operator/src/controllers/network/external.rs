//! An ordering service that another owner runs: all that is known of it here is its public bundle.

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;
use weft_api::LedgerNetwork;
use weft_model::Network;
use weft_objects::conditions::{Finding, kind};
use weft_objects::names::{self, Group, annotation, component};
use weft_objects::resources::labels;

use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::stores::find;
use crate::controllers::{msps, report};

/// Copies the user's bundle to where the other controllers watch it and, if the network `has_none` of its
/// own orderers, to where peers mount it. Returns the bundle's condition; `None` without such a service.
pub(super) async fn publish(
    context: &Context,
    object: &LedgerNetwork,
    network: &Network,
    has_none: bool,
) -> Result<Option<Finding>, ApplyError> {
    let Some(external) = &network.ordering.external else { return Ok(None) };
    let (namespace, name) =
        (object.metadata.namespace.as_deref().unwrap_or_default(), &external.bundle_ref.name);
    let given = context.applier.get::<ConfigMap>(namespace, name).await?;
    if let Err(error) = msps::of_ordering(name.clone(), given.as_ref(), &network.ordering) {
        return Ok(Some(Finding::no(kind::EXTERNAL, "BundleUnusable", error.to_string())));
    }
    let group = Group::Ordering(network.name.clone());
    for name in
        [names::external_msp(&network.name)].into_iter().chain(has_none.then(|| group.msp()))
    {
        let metadata = ObjectMeta {
            name: Some(name),
            namespace: Some(namespace.to_owned()),
            labels: Some(labels::for_part(&group, &network.name, component::MSP)),
            owner_references: Some(vec![report::owner(object)]),
            ..ObjectMeta::default()
        };
        let data = given.as_ref().and_then(|map| map.data.clone());
        context.write(&ConfigMap { metadata, data, ..ConfigMap::default() }).await?;
    }
    Ok(Some(Finding::yes(kind::EXTERNAL, "BundleRead", "the public bundle is valid")))
}

/// Deletes the copy that peers mount once the network shares the ordering: the MSP of its own orderers
/// takes that name. Returns whether the cache still has the copy.
pub(super) async fn withdraw_copy(
    context: &Context,
    namespace: &str,
    network: &Network,
) -> Result<bool, ApplyError> {
    let cached = |name: &str| find(&context.stores.config_maps, namespace, name);
    let was_external = cached(&names::external_msp(&network.name)).is_some();
    let mounted = Group::Ordering(network.name.clone()).msp();
    let has_copy = cached(&mounted).is_some_and(|map| is_copy(&map));
    if !(network.ordering.shared && was_external && has_copy) {
        return Ok(false);
    }
    context.applier.delete_if::<ConfigMap>(namespace, &mounted, is_copy).await?;
    Ok(true)
}

/// The MSP of a group that runs here has the fingerprints of its CAs.
fn is_copy(map: &ConfigMap) -> bool {
    !map.annotations().contains_key(annotation::CA_FINGERPRINT)
}
