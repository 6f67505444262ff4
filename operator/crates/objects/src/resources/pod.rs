//! The pod of a node.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{
    Affinity, ConfigMapVolumeSource, Container, ContainerPort, EnvVar, HTTPGetAction, KeyToPath,
    PersistentVolumeClaimVolumeSource, PodAffinityTerm, PodAntiAffinity, PodSpec, PodTemplateSpec,
    Probe, ProjectedVolumeSource, ResourceRequirements, SecretProjection, SecretVolumeSource,
    Volume, VolumeMount, VolumeProjection, WeightedPodAffinityTerm,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use weft_model::NodeKind;

use super::ports::{port_name, port_numbers};
use super::{ResourceError, TCP, labels, options, security, selector};
use crate::names::{Group, annotation, key, path, port};
use crate::topology::Node;

/// Name of the container that runs the node.
pub const CONTAINER: &str = "node";
const SETTINGS: &str = "settings";
const IDENTITY: &str = "identity";
const ORDERING: &str = "ordering";
const KAFKA: &str = "kafka";
const ENCRYPTION: &str = "encryption";
const ARCHIVE_SECRETS: &str = "archive-secrets";
const ARCHIVE: &str = "archive";
/// Name of the volume that a program writes to.
pub(super) const DATA: &str = "data";
/// Seconds that a node has to stop: it answers pending calls and closes its stores.
const TERMINATION_SECONDS: i64 = 30;
/// Where the kubelet takes the last words of a container that failed from: the end of its log.
pub(super) const LAST_WORDS: &str = "FallbackToLogsOnError";
/// Read access for owner and group alone: the files hold keys.
pub(super) const KEY_MODE: i32 = 0o440;

/// How a node runs now, besides what its spec says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunOptions {
    /// The image of a node whose spec names none.
    pub image: String,
    /// [`super::node::settings_hash`] of its settings: when they change, the node restarts with
    /// them.
    pub settings_hash: String,
    /// Whether it waits for a copy while it has no ledgers.
    pub awaits_copy: bool,
    /// Whether its pod is stopped for now.
    pub hibernated: bool,
    /// Whether its identity Secret holds intermediates of identities
    /// ([`key::INTERMEDIATE_CERTS`]).
    pub intermediates: bool,
    /// Whether its identity Secret holds intermediates of TLS certificates
    /// ([`key::TLS_INTERMEDIATE_CERTS`]).
    pub tls_intermediates: bool,
    /// Whether its identity Secret holds revocation lists ([`key::CRLS`]).
    pub revocation_lists: bool,
    /// Whether its identity Secret lists administrators ([`key::ADMIN_CERTS`]).
    pub admins: bool,
    /// Value of [`annotation::RESTARTED_AT`]: a new one restarts the node.
    pub restarted_at: Option<String>,
    /// Value of [`annotation::SECRET_VERSIONS`]: a new one restarts the node.
    pub secret_versions: Option<String>,
}

/// The template of the node's pod.
///
/// # Errors
/// [`ResourceError::Pod`] for an option that Kubernetes does not have.
pub(super) fn template(
    node: &Node,
    options: &RunOptions,
) -> Result<PodTemplateSpec, ResourceError> {
    let mut annotations =
        BTreeMap::from([(annotation::SETTINGS_HASH.to_owned(), options.settings_hash.clone())]);
    if let Some(at) = &options.restarted_at {
        annotations.insert(annotation::RESTARTED_AT.to_owned(), at.clone());
    }
    if let Some(hash) = &node.shortcuts_hash {
        annotations.insert(annotation::SHORTCUTS_HASH.to_owned(), hash.clone());
    }
    if let Some(versions) = &options.secret_versions {
        annotations.insert(annotation::SECRET_VERSIONS.to_owned(), versions.clone());
    }
    let mut template = PodTemplateSpec {
        metadata: Some(ObjectMeta {
            annotations: Some(annotations),
            labels: Some(labels::for_node(node)),
            ..ObjectMeta::default()
        }),
        spec: Some(spec(node, options)),
    };
    if let Some(pod) = &node.spec.pod {
        let group = labels::selector_for_group(&node.group, &node.network);
        options::set(&mut template, pod, &group)?;
    }
    Ok(template)
}

fn spec(node: &Node, options: &RunOptions) -> PodSpec {
    let secret = SecretVolumeSource {
        default_mode: Some(KEY_MODE),
        items: Some(identity(options)),
        secret_name: Some(node.identity()),
        ..SecretVolumeSource::default()
    };
    let ordering =
        (ORDERING, path::ORDERING, config_map(Group::Ordering(node.network.clone()).msp()));
    let (ordering, name, at) = match node.kind {
        NodeKind::Orderer => (None, KAFKA, path::KAFKA),
        NodeKind::Peer => (Some(ordering), ENCRYPTION, path::ENCRYPTION),
    };
    let credentials = node.credentials.volume(KEY_MODE);
    let credentials =
        credentials.map(|files| (name, at, Volume { projected: Some(files), ..Volume::default() }));
    let program = Program {
        name: &node.name,
        command: node.kind.word(),
        image: node.spec.image.as_ref().unwrap_or(&options.image),
        ports: &port_numbers(node.kind),
        resources: resources(node),
        store: Some(Store { awaits_copy: options.awaits_copy }),
        identity: Volume { secret: Some(secret), ..Volume::default() },
        more: ordering.into_iter().chain(credentials).chain(archive(node)).collect(),
    };
    let group = labels::selector_for_group(&node.group, &node.network);
    PodSpec { affinity: Some(apart(group)), ..program.pod() }
}

fn archive<'a>(node: &Node) -> impl Iterator<Item = (&'a str, &'a str, Volume)> {
    let secrets = node.credentials.archive_volume(KEY_MODE).map(|files| {
        (
            ARCHIVE_SECRETS,
            path::ARCHIVE_SECRETS,
            Volume { projected: Some(files), ..Volume::default() },
        )
    });
    let volume =
        node.credentials.archive.clone().and_then(|archive| archive.volume).map(|volume| {
            let claim = PersistentVolumeClaimVolumeSource {
                claim_name: volume.claim_name,
                read_only: None,
            };
            (
                ARCHIVE,
                path::ARCHIVE,
                Volume { persistent_volume_claim: Some(claim), ..Volume::default() },
            )
        });
    secrets.into_iter().chain(volume)
}

/// What differs between the pods that run `weft-node`.
pub(super) struct Program<'a> {
    /// Of its settings and its volume claim.
    pub name: &'a str,
    pub command: &'a str,
    pub image: &'a str,
    pub ports: &'a [(&'a str, u16)],
    pub resources: ResourceRequirements,
    pub store: Option<Store>,
    /// Its keys, at [`path::IDENTITY`].
    pub identity: Volume,
    /// Name, path and source of other volumes.
    pub more: Vec<(&'a str, &'a str, Volume)>,
}

/// The data of a program: it is on a volume, and backups copy it.
#[derive(Clone, Copy)]
pub(super) struct Store {
    pub awaits_copy: bool,
}

impl Program<'_> {
    pub(super) fn pod(self) -> PodSpec {
        let claim =
            PersistentVolumeClaimVolumeSource { claim_name: self.name.to_owned(), read_only: None };
        let volumes = [
            (SETTINGS, path::SETTINGS, config_map(self.name.to_owned())),
            (IDENTITY, path::IDENTITY, self.identity),
        ];
        let data = Volume { persistent_volume_claim: Some(claim), ..Volume::default() };
        let data = self.store.map(|_| (DATA, path::DATA, data));
        let (volumes, mounts) =
            volumes.into_iter().chain(data).chain(self.more).map(mounted).unzip();
        let settings = format!("{}/{}", path::SETTINGS, key::SETTINGS);
        let container = Container {
            name: CONTAINER.to_owned(),
            image: Some(self.image.to_owned()),
            image_pull_policy: Some("IfNotPresent".to_owned()),
            args: Some(vec![self.command.to_owned(), "--config".to_owned(), settings]),
            ports: Some(
                self.ports.iter().map(|(name, port)| container_port(name, *port)).collect(),
            ),
            env: self.store.map(|store| copies(store.awaits_copy)),
            resources: Some(self.resources),
            security_context: Some(security::container()),
            startup_probe: Some(startup(self.store.is_some_and(|store| store.awaits_copy))),
            readiness_probe: Some(readiness()),
            liveness_probe: Some(liveness()),
            termination_message_policy: Some(LAST_WORDS.to_owned()),
            volume_mounts: Some(mounts),
            ..Container::default()
        };
        PodSpec {
            automount_service_account_token: Some(false),
            containers: vec![container],
            enable_service_links: Some(false),
            security_context: Some(security::pod()),
            termination_grace_period_seconds: Some(TERMINATION_SECONDS),
            volumes: Some(volumes),
            ..PodSpec::default()
        }
    }
}

/// The settings for copies are variables: a node of a version without them ignores these, and would
/// refuse them in its file.
fn copies(awaits_copy: bool) -> Vec<EnvVar> {
    let listen = ("WEFT_BACKUP_LISTEN", format!("0.0.0.0:{}", port::BACKUP));
    let awaits = awaits_copy.then(|| ("WEFT_BACKUP_AWAIT_COPY", "true".to_owned()));
    let variable = |(name, value): (&str, _)| EnvVar {
        name: name.to_owned(),
        value: Some(value),
        value_from: None,
    };
    [listen].into_iter().chain(awaits).map(variable).collect()
}

/// The pods of a group run on different machines when there are enough. It is a preference: a cluster
/// of one machine runs them all.
pub(super) fn apart(group: labels::Labels) -> Affinity {
    let term = WeightedPodAffinityTerm {
        weight: 100,
        pod_affinity_term: PodAffinityTerm {
            label_selector: Some(selector(group)),
            topology_key: "kubernetes.io/hostname".to_owned(),
            ..PodAffinityTerm::default()
        },
    };
    Affinity {
        pod_anti_affinity: Some(PodAntiAffinity {
            preferred_during_scheduling_ignored_during_execution: Some(vec![term]),
            ..PodAntiAffinity::default()
        }),
        ..Affinity::default()
    }
}

/// A container's port of that name.
pub(super) fn container_port(name: &str, port: u16) -> ContainerPort {
    ContainerPort {
        name: Some(name.to_owned()),
        container_port: i32::from(port),
        protocol: Some(TCP.to_owned()),
        ..ContainerPort::default()
    }
}

fn resources(node: &Node) -> ResourceRequirements {
    let memory = match node.kind {
        NodeKind::Orderer => "512Mi",
        NodeKind::Peer => "1Gi",
    };
    node.spec.resources.clone().unwrap_or_else(|| limited_to(memory))
}

/// Small requests, and a limit of memory.
pub(super) fn limited_to(memory: &str) -> ResourceRequirements {
    ResourceRequirements {
        requests: Some(quantities([("cpu", "50m"), ("memory", "64Mi")])),
        limits: Some(quantities([("memory", memory)])),
        ..ResourceRequirements::default()
    }
}

/// Amounts by name.
pub(super) fn quantities<const N: usize>(amounts: [(&str, &str); N]) -> BTreeMap<String, Quantity> {
    amounts
        .into_iter()
        .map(|(name, amount)| (name.to_owned(), Quantity(amount.to_owned())))
        .collect()
}

/// Probed every second, so that a fast start is noticed at once; for 5 minutes, which the recovery
/// of a store may take. A copy may take a week.
fn startup(awaits_copy: bool) -> Probe {
    Probe {
        failure_threshold: Some(if awaits_copy { 604_800 } else { 300 }),
        period_seconds: Some(1),
        timeout_seconds: Some(5),
        ..probe("/healthz")
    }
}

/// A node with a full disk is alive and not ready, so Services and budgets do not count on it.
fn readiness() -> Probe {
    Probe {
        failure_threshold: Some(3),
        period_seconds: Some(2),
        timeout_seconds: Some(5),
        ..probe("/readyz")
    }
}

/// A restart is the last resort: the node has been unhealthy for minutes before.
fn liveness() -> Probe {
    Probe {
        failure_threshold: Some(6),
        period_seconds: Some(20),
        timeout_seconds: Some(10),
        ..probe("/healthz")
    }
}

fn probe(path: &str) -> Probe {
    Probe {
        http_get: Some(HTTPGetAction {
            path: Some(path.to_owned()),
            port: IntOrString::String(port_name::OPERATIONS.to_owned()),
            ..HTTPGetAction::default()
        }),
        ..Probe::default()
    }
}

pub(super) fn config_map(name: String) -> Volume {
    let source = ConfigMapVolumeSource { name, ..ConfigMapVolumeSource::default() };
    Volume { config_map: Some(source), ..Volume::default() }
}

/// A volume with single keys of Secrets, each as the Secret, its key and the file's name.
pub(super) fn secret_files<'a>(
    files: impl IntoIterator<Item = (String, &'a str, &'a str)>,
) -> Volume {
    let source = |(name, key, path): (String, &str, &str)| {
        let item = KeyToPath { key: key.to_owned(), path: path.to_owned(), ..KeyToPath::default() };
        let secret = SecretProjection { name, items: Some(vec![item]), optional: None };
        VolumeProjection { secret: Some(secret), ..VolumeProjection::default() }
    };
    let projected = ProjectedVolumeSource {
        default_mode: Some(KEY_MODE),
        sources: Some(files.into_iter().map(source).collect()),
        ..ProjectedVolumeSource::default()
    };
    Volume { projected: Some(projected), ..Volume::default() }
}

pub(super) fn mounted((name, path, source): (&str, &str, Volume)) -> (Volume, VolumeMount) {
    let mount = VolumeMount {
        name: name.to_owned(),
        mount_path: path.to_owned(),
        read_only: (name != DATA && name != ARCHIVE).then_some(true),
        ..VolumeMount::default()
    };
    (Volume { name: name.to_owned(), ..source }, mount)
}

/// The identity Secret laid out as the folders that a node reads (Fabric:
/// `msp/configbuilder.go`). The Secret is mounted as a whole, not by sub-path, because only then
/// does the kubelet put renewed certificates into the running pod.
fn identity(options: &RunOptions) -> Vec<KeyToPath> {
    let optional = [
        (options.admins, key::ADMIN_CERTS, "msp/admincerts/admin.pem"),
        (options.revocation_lists, key::CRLS, "msp/crls/crl.pem"),
        (options.intermediates, key::INTERMEDIATE_CERTS, "msp/intermediatecerts/ca.pem"),
        (options.tls_intermediates, key::TLS_INTERMEDIATE_CERTS, "msp/tlsintermediatecerts/ca.pem"),
    ];
    let always = [
        (key::SIGN_CERT, "msp/signcerts/cert.pem"),
        (key::SIGN_KEY, "msp/keystore/key.pem"),
        (key::CA_CERTS, "msp/cacerts/ca.pem"),
        (key::TLS_CA_CERTS, "msp/tlscacerts/ca.pem"),
        (key::CONFIG, "msp/config.yaml"),
        (key::TLS_CERT, "tls/server.crt"),
        (key::TLS_KEY, "tls/server.key"),
        (key::TLS_CA_CERTS, "tls/ca.crt"),
    ];
    let present = optional.into_iter().filter(|(present, ..)| *present);
    let items = always.into_iter().chain(present.map(|(_, key, path)| (key, path)));
    items
        .map(|(key, path)| KeyToPath {
            key: key.to_owned(),
            path: path.to_owned(),
            ..KeyToPath::default()
        })
        .collect()
}
