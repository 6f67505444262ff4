//! The objects of a group's CA server. It issues with the group's own CAs.

use std::collections::BTreeMap;
use std::path::Path;

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec};
use k8s_openapi::api::core::v1::{
    ConfigMap, EnvVar, PersistentVolumeClaim, PodSpec, PodTemplateSpec, Service, ServiceSpec,
    Volume,
};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use weft_api::{CaServerSpec, NodeSpec, PodOptions, StorageSpec, UserSpec};
use weft_crypto::Certificate;
use weft_model::node_settings::{reserved_names, served_ca, without_defaults};
use weft_model::pki::{MAX_REVOKED, RootUse};
use weft_settings::{CaSettings, LogFormat, key_tables};

use super::budget::one_at_a_time;
use super::group::NodeGroup;
use super::labels::{self, Labels};
use super::mark::marked;
use super::network_policy::{allow, copies, ingress, open, operations};
use super::pod::{self, Program, Store};
use super::ports::port_name;
use super::{ResourceError, meta, node, options, selector, service_port};
use crate::identity::CaPair;
use crate::names::{annotation, component, key, label, path, port, service_hosts};

const PORTS: [(&str, u16); 3] = [
    ("https", port::CA),
    (port_name::OPERATIONS, port::CA_OPERATIONS),
    (port_name::BACKUP, port::BACKUP),
];
/// Enough for about half a million certificates.
const STORAGE: &str = "1Gi";

/// A CA server as it should be.
#[derive(Clone, Copy, Debug)]
pub struct CaServer<'a> {
    /// Its spec.
    pub spec: &'a CaServerSpec,
    /// Whose it is.
    pub group: &'a NodeGroup,
    /// How that group's nodes run: it takes their image, placement and class of storage.
    pub node: &'a NodeSpec,
    /// The group's users, whose names it must not issue.
    pub users: &'a [UserSpec],
    /// The CAs.
    pub cas: &'a CaPair,
    /// Their Secrets.
    pub secrets: &'a [String; 2],
    /// The mark of the restore that fills its volume.
    pub mark: Option<&'a str>,
    /// The object that the group is made for.
    pub owner: &'a OwnerReference,
}

impl CaServer<'_> {
    fn labels(&self) -> Labels {
        labels::for_part(&self.group.group, &self.group.network, component::CA_SERVER)
    }

    fn meta(&self) -> ObjectMeta {
        meta(&self.group.group.ca_server(), &self.group.namespace, self.labels(), Some(self.owner))
    }

    /// Its settings and the CAs' certificates, so that it restarts when they change.
    pub fn settings(&self) -> ConfigMap {
        let NodeGroup { group, namespace, .. } = self.group;
        let files = |folder| RootUse::ALL.map(|use_| Path::new(folder).join(use_.label()));
        let mut ca =
            served_ca(&group.name(), self.group.kind(), self.spec, self.cas.certificates());
        ([ca.cert, ca.tls_cert], [ca.key, ca.tls_key]) =
            (files(path::SETTINGS), files(path::IDENTITY));
        ca.bootstrap.secret_file = Path::new(path::IDENTITY).join(key::PASSWORD);
        ca.bootstrap.generation = self.cas.secrets_generation();
        let mut settings =
            CaSettings { cas: vec![ca], data_dir: path::DATA.into(), ..CaSettings::default() };
        settings.hosts.extend(service_hosts(&group.ca_server(), namespace));
        settings.hosts.extend(self.spec.hosts.clone());
        settings.operations.listen = format!("0.0.0.0:{}", port::CA_OPERATIONS);
        settings.logging.format = LogFormat::Json;
        settings.limits.key_tables = key_tables::limit_of_group(&self.node.config);

        let chain = |use_| self.cas.ca(use_).chain().iter().map(Certificate::pem).collect();
        let mut data =
            BTreeMap::from(RootUse::ALL.map(|use_| (use_.label().to_owned(), chain(use_))));
        // Text, numbers and lists always have a YAML form.
        data.insert(key::SETTINGS.to_owned(), without_defaults(&settings).unwrap_or_default());
        ConfigMap { metadata: self.meta(), data: Some(data), ..ConfigMap::default() }
    }

    /// Its address.
    pub fn service(&self) -> Service {
        let spec = ServiceSpec {
            ports: Some(PORTS.map(|(name, port)| service_port(name, port)).into()),
            selector: Some(self.labels()),
            // A server that awaits its copy is not ready.
            publish_not_ready_addresses: Some(true),
            ..ServiceSpec::default()
        };
        Service { metadata: self.meta(), spec: Some(spec), ..Service::default() }
    }

    /// The API is open to all, as every call is authenticated; its operations are not.
    pub fn policy(&self) -> NetworkPolicy {
        let rules = vec![open(port::CA), allow(port::CA_OPERATIONS, operations()), copies()];
        NetworkPolicy { metadata: self.meta(), spec: Some(ingress(selector(self.labels()), rules)) }
    }

    /// A drain may evict it.
    pub fn budget(&self) -> PodDisruptionBudget {
        one_at_a_time(self.meta(), self.labels())
    }

    /// The claim of the registry's volume, without an owner like a node's.
    pub fn volume(&self) -> PersistentVolumeClaim {
        let storage = StorageSpec {
            size: Some(STORAGE.to_owned()),
            ..self.node.storage.clone().unwrap_or_default()
        };
        let claim = node::claim(ObjectMeta { owner_references: None, ..self.meta() }, storage);
        marked(claim, self.mark.map(str::to_owned))
    }

    /// What runs it. `image` is taken if the spec names none.
    ///
    /// # Errors
    /// [`ResourceError::Pod`] for an option that Kubernetes does not have.
    pub fn stateful_set(
        &self,
        image: &str,
        hibernated: bool,
    ) -> Result<StatefulSet, ResourceError> {
        let name = self.group.group.ca_server();
        let program = Program {
            name: &name,
            command: "ca",
            image: self.node.image.as_deref().unwrap_or(image),
            ports: &PORTS,
            resources: self.spec.resources.clone().unwrap_or_else(|| pod::limited_to("512Mi")),
            store: Some(Store { awaits_copy: self.mark.is_some() }),
            identity: self.keys(),
            more: Vec::new(),
        };
        let hash = (annotation::SETTINGS_HASH.to_owned(), node::settings_hash(&self.settings()));
        let metadata = ObjectMeta {
            labels: Some(self.labels()),
            annotations: Some([hash].into()),
            ..ObjectMeta::default()
        };
        let mut servers = labels::selector_for_network(&self.group.network);
        servers.insert(label::COMPONENT.to_owned(), component::CA_SERVER.to_owned());
        let mut pod = PodSpec { affinity: Some(pod::apart(servers)), ..program.pod() };
        for container in &mut pod.containers {
            container.env.get_or_insert_default().extend(self.bounds());
        }
        let mut template = PodTemplateSpec { metadata: Some(metadata), spec: Some(pod) };
        if let Some(pod) = &PodOptions::beside(self.spec.pod.as_ref(), self.node.pod.as_ref()) {
            options::set(&mut template, pod, &self.labels())?;
        }
        let spec = StatefulSetSpec {
            pod_management_policy: Some("Parallel".to_owned()),
            replicas: Some(i32::from(!hibernated)),
            revision_history_limit: Some(2),
            selector: selector(self.labels()),
            service_name: Some(name),
            template,
            ..StatefulSetSpec::default()
        };
        Ok(StatefulSet { metadata: self.meta(), spec, ..StatefulSet::default() })
    }

    /// As variables: an image of an earlier release ignores those, and would refuse them in its file.
    fn bounds(&self) -> [EnvVar; 2] {
        let group = &self.group.group;
        let users = self.users.iter().map(|user| user.name.as_str());
        let names = reserved_names(&group.name(), users, format!("{}-{{n}}", group.service()));
        [("WEFT_RESERVED_NAMES", names.join(",")), ("WEFT_MAX_REVOKED", MAX_REVOKED.to_string())]
            .map(|(name, value)| EnvVar {
                name: name.to_owned(),
                value: Some(value),
                ..EnvVar::default()
            })
    }

    fn keys(&self) -> Volume {
        let cas = self.secrets.iter().zip(RootUse::ALL);
        let cas = cas.map(|(name, use_)| (name.clone(), key::CA_KEY, use_.label()));
        pod::secret_files(cas.chain([(self.group.group.ca_server(), key::PASSWORD, key::PASSWORD)]))
    }
}
