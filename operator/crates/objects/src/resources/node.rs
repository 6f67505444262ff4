//! The objects of one node. Each has its own StatefulSet, so that it is upgraded, restarted and
//! stopped by itself, and a volume claim that outlives it.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy};
use k8s_openapi::api::core::v1::{
    ConfigMap, PersistentVolumeClaim, PersistentVolumeClaimSpec, Service, ServicePort, ServiceSpec,
    VolumeResourceRequirements,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use kube::ResourceExt;
use weft_api::{ArchiveSpec, ServiceType, StorageSpec};
use weft_model::node_settings::NodeSettingsError;
use weft_model::storage::archive_of;

use super::group::{annotations, exposed};
pub use super::pod::{CONTAINER, RunOptions};
use super::ports::{grpc_port, ports};
use super::{ResourceError, hash, labels, meta, pod, selector};
use crate::names::{annotation, key};
use crate::topology::Node;

/// Size of a volume when none is given.
pub const DEFAULT_STORAGE: &str = "10Gi";

/// The node's settings.
///
/// # Errors
/// [`NodeSettingsError`] names the override of `node.config` at fault.
pub fn settings(node: &Node, owner: &OwnerReference) -> Result<ConfigMap, NodeSettingsError> {
    Ok(ConfigMap {
        metadata: meta(&node.name, &node.namespace, labels::for_node(node), Some(owner)),
        data: Some(BTreeMap::from([(key::SETTINGS.to_owned(), node.settings()?)])),
        ..ConfigMap::default()
    })
}

/// Hash of what a ConfigMap with settings holds, for [`RunOptions::settings_hash`].
pub fn settings_hash(settings: &ConfigMap) -> String {
    let data = settings.data.iter().flatten();
    hash::texts(data.flat_map(|(key, value)| [key.as_str(), value.as_str()]))
}

/// The node's address, which stays while pods come and go. It leads to the node before it is ready
/// as well: others connect as early as possible, and the operator asks it for its state.
pub fn service(node: &Node, owner: &OwnerReference) -> Service {
    let mut metadata = meta(&node.name, &node.namespace, labels::for_node(node), Some(owner));
    let record = node.addresses.record();
    metadata.annotations = record.map(|text| [(annotation::ADDRESSES.to_owned(), text)].into());
    Service {
        metadata,
        spec: Some(ServiceSpec {
            ports: Some(ports(node.kind)),
            publish_not_ready_addresses: Some(true),
            selector: Some(labels::selector_for_node(node)),
            type_: Some("ClusterIP".to_owned()),
            ..ServiceSpec::default()
        }),
        ..Service::default()
    }
}

/// The Service by which callers from outside reach this node alone, where the spec asks for one:
/// gRPC only. Like the node's own, it leads to the node before it is ready.
pub fn access(node: &Node, owner: &OwnerReference) -> Option<Service> {
    let (name, options) = (node.access()?, node.spec.service.as_ref()?);
    let mut service = service(node, owner);
    service.metadata.name = Some(name);
    service.metadata.annotations = annotations(options, &node.name);
    service.spec = Some(ServiceSpec {
        ports: Some(access_ports(node, options.kind)),
        publish_not_ready_addresses: Some(true),
        selector: Some(labels::selector_for_node(node)),
        ..exposed(options)
    });
    Some(service)
}

/// A load balancer keeps the usual port and those of former addresses, which callers use until the
/// channels name the new one. A node port may pass to another node, so only the present one is taken.
fn access_ports(node: &Node, kind: ServiceType) -> Vec<ServicePort> {
    let usual = grpc_port(node.kind);
    if kind == ServiceType::NodePort {
        let node_port = node.addresses.present.as_ref().map(|address| i32::from(address.port));
        return vec![ServicePort { node_port, ..usual }];
    }
    let mut numbers: BTreeSet<i32> =
        node.addresses.all().map(|address| i32::from(address.port)).collect();
    numbers.remove(&usual.port);
    let mut all = vec![usual.clone()];
    for port in numbers {
        all.push(ServicePort { name: Some(format!("grpc-{port}")), port, ..usual.clone() });
    }
    all
}

/// The record of a node's addresses in its Service; empty if it never had one.
pub fn recorded_addresses(live: &Service) -> &str {
    live.annotations().get(annotation::ADDRESSES).map_or("", String::as_str)
}

/// The claim of the node's volume. It has no owner: the deletion policy decides whether it is
/// deleted with its network or organization; by default it stays.
pub fn volume(node: &Node) -> PersistentVolumeClaim {
    let metadata = meta(&node.name, &node.namespace, labels::for_node(node), None);
    claim(metadata, node.spec.storage.clone().unwrap_or_default())
}

pub(super) fn claim(metadata: ObjectMeta, storage: StorageSpec) -> PersistentVolumeClaim {
    let size = storage.size.unwrap_or_else(|| DEFAULT_STORAGE.to_owned());
    PersistentVolumeClaim {
        metadata,
        spec: Some(PersistentVolumeClaimSpec {
            access_modes: Some(vec!["ReadWriteOnce".to_owned()]),
            resources: Some(VolumeResourceRequirements {
                requests: Some(BTreeMap::from([("storage".to_owned(), Quantity(size))])),
                ..VolumeResourceRequirements::default()
            }),
            storage_class_name: storage.class_name,
            ..PersistentVolumeClaimSpec::default()
        }),
        ..PersistentVolumeClaim::default()
    }
}

/// The archive that a StatefulSet was given. Its pod may never have run with it.
pub fn recorded_archive(live: &StatefulSet) -> Option<ArchiveSpec> {
    serde_json::from_str(live.annotations().get(annotation::ARCHIVE)?).ok()
}

/// The StatefulSet that runs the node's pod. [`annotation::TEMPLATE_HASH`] is the hash of the pod
/// template: the API server adds defaults to a template, so that templates cannot be compared.
///
/// # Errors
/// [`ResourceError`].
pub fn stateful_set(
    node: &Node,
    options: &RunOptions,
    owner: &OwnerReference,
) -> Result<StatefulSet, ResourceError> {
    let template = pod::template(node, options)?;
    let hash = hash::canonical(&template)
        .map_err(|source| ResourceError::TemplateHash { name: node.name.clone(), source })?;
    let mut metadata = meta(&node.name, &node.namespace, labels::for_node(node), Some(owner));
    let mut notes = BTreeMap::from([(annotation::TEMPLATE_HASH.to_owned(), hash)]);
    let archive = archive_of(&node.spec).and_then(|archive| serde_json::to_string(archive).ok());
    notes.extend(archive.map(|archive| (annotation::ARCHIVE.to_owned(), archive)));
    metadata.annotations = Some(notes);
    Ok(StatefulSet {
        metadata,
        spec: StatefulSetSpec {
            // With `OrderedReady` a pod that never becomes ready is not replaced when its template
            // is corrected.
            pod_management_policy: Some("Parallel".to_owned()),
            replicas: Some(if options.hibernated { 0 } else { 1 }),
            revision_history_limit: Some(2),
            selector: selector(labels::selector_for_node(node)),
            service_name: Some(node.group.headless()),
            template,
            update_strategy: Some(StatefulSetUpdateStrategy {
                type_: Some("RollingUpdate".to_owned()),
                ..StatefulSetUpdateStrategy::default()
            }),
            ..StatefulSetSpec::default()
        },
        ..StatefulSet::default()
    })
}
