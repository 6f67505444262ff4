//! The objects of a group's signer. It is the only pod with credentials for Vault or the token.

use std::path::Path;

use k8s_openapi::api::apps::v1::{Deployment, DeploymentSpec};
use k8s_openapi::api::core::v1::{
    ConfigMap, PodSpec, PodTemplateSpec, Service, ServiceSpec, Volume,
};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use weft_api::{NodeSpec, Pkcs11Spec, PodOptions, SignerSpec, VaultSpec};
use weft_model::node_settings::without_defaults;
use weft_settings::{LogFormat, SignerSettings, SignerToken, key_tables};

use super::budget::one_at_a_time;
use super::group::NodeGroup;
use super::labels::{self, Labels};
use super::network_policy::{allow, here, ingress, operations, operator};
use super::pod::{self, Program};
use super::ports::port_name;
use super::{ResourceError, meta, node, options, selector, service_port};
use crate::names::{annotation, component, key, path, port};

const GRPC: &str = "grpc";
const PORTS: [(&str, u16); 2] =
    [(GRPC, port::SIGNER), (port_name::OPERATIONS, port::SIGNER_OPERATIONS)];
/// With one pod, each drain would stop all nodes of the group.
const DEFAULT_REPLICAS: u16 = 2;
/// The file with the CAs of Vault's certificate.
const VAULT_CA: &str = "vault-ca.crt";

/// A signer as it should be.
#[derive(Clone, Copy, Debug)]
pub struct Signer<'a> {
    /// Its spec.
    pub spec: &'a SignerSpec,
    /// Whose it is.
    pub group: &'a NodeGroup,
    /// How that group's nodes run: it takes their image and placement.
    pub node: &'a NodeSpec,
    /// The object that the group is made for.
    pub owner: &'a OwnerReference,
}

impl Signer<'_> {
    fn labels(self) -> Labels {
        labels::for_part(&self.group.group, &self.group.network, component::SIGNER)
    }

    fn meta(self) -> ObjectMeta {
        let NodeGroup { group, namespace, .. } = self.group;
        meta(&group.signer(), namespace, self.labels(), Some(self.owner))
    }

    /// Its settings.
    pub fn settings(self) -> ConfigMap {
        let file = |name| Path::new(path::IDENTITY).join(name);
        let mut settings = SignerSettings {
            listen: format!("0.0.0.0:{}", port::SIGNER),
            client_keys: true,
            ..SignerSettings::default()
        };
        (settings.tls.cert, settings.tls.key) = (file(key::TLS_CERT), file(key::TLS_KEY));
        settings.tls.root_cas = vec![file(key::CA_ROOT)];
        settings.operations.listen = format!("0.0.0.0:{}", port::SIGNER_OPERATIONS);
        settings.logging.format = LogFormat::Json;
        settings.limits.key_tables = key_tables::limit_of_group(&self.node.config);
        if let Some(spec) = self.spec.vault.clone() {
            let vault = &mut settings.vault;
            vault.address = spec.address;
            vault.mount = spec.mount.unwrap_or_else(|| vault.mount.clone());
            vault.namespace = spec.namespace.unwrap_or_default();
            vault.token_file = file(VaultSpec::TOKEN);
            vault.root_cas.extend(spec.ca_secret_ref.map(|_| file(VAULT_CA)));
        }
        if let Some(Pkcs11Spec { module, token, .. }) = self.spec.pkcs11.clone() {
            settings.pkcs11 =
                SignerToken { module: module.into(), token, pin_file: file(Pkcs11Spec::PIN) };
        }
        // Text, numbers and lists always have a YAML form.
        let data = [(key::SETTINGS.to_owned(), without_defaults(&settings).unwrap_or_default())];
        ConfigMap { metadata: self.meta(), data: Some(data.into()), ..ConfigMap::default() }
    }

    /// Its address.
    pub fn service(self) -> Service {
        let spec = ServiceSpec {
            ports: Some(vec![service_port(GRPC, port::SIGNER)]),
            selector: Some(self.labels()),
            ..ServiceSpec::default()
        };
        Service { metadata: self.meta(), spec: Some(spec), ..Service::default() }
    }

    /// It is open to the operator, and to the group's own nodes, CA server and console.
    pub fn policy(self) -> NetworkPolicy {
        let NodeGroup { group, network, .. } = self.group;
        let server = labels::for_part(group, network, component::CA_SERVER);
        let own = [self.group.selector(), server, labels::for_console(group, network)];
        let own = own.map(|pods| here(selector(pods)));
        let rules = vec![
            allow(port::SIGNER, own.into_iter().chain([operator()]).collect()),
            allow(port::SIGNER_OPERATIONS, operations()),
        ];
        NetworkPolicy { metadata: self.meta(), spec: Some(ingress(selector(self.labels()), rules)) }
    }

    /// A drain evicts its pods one by one.
    pub fn budget(self) -> PodDisruptionBudget {
        one_at_a_time(self.meta(), self.labels())
    }

    /// What runs it, also while the group hibernates: certificates are still renewed then. `image` is taken
    /// if the specs name none.
    ///
    /// # Errors
    /// [`ResourceError::Pod`] for an option that Kubernetes does not have.
    pub fn deployment(self, image: &str) -> Result<Deployment, ResourceError> {
        let (name, nodes) = (self.group.group.signer(), self.node);
        let program = Program {
            name: &name,
            command: "signer",
            image: self.spec.image.as_deref().or(nodes.image.as_deref()).unwrap_or(image),
            ports: &PORTS,
            resources: self.spec.resources.clone().unwrap_or_else(|| pod::limited_to("256Mi")),
            store: None,
            identity: self.credentials(),
            more: Vec::new(),
        };
        let hash = (annotation::SETTINGS_HASH.to_owned(), node::settings_hash(&self.settings()));
        let metadata = ObjectMeta {
            labels: Some(self.labels()),
            annotations: Some([hash].into()),
            ..ObjectMeta::default()
        };
        let pod = PodSpec { affinity: Some(pod::apart(self.labels())), ..program.pod() };
        let mut template = PodTemplateSpec { metadata: Some(metadata), spec: Some(pod) };
        if let Some(pod) = &PodOptions::beside(self.spec.pod.as_ref(), nodes.pod.as_ref()) {
            options::set(&mut template, pod, &self.labels())?;
        }
        let spec = DeploymentSpec {
            replicas: Some(self.spec.replicas.unwrap_or(DEFAULT_REPLICAS).into()),
            revision_history_limit: Some(2),
            selector: selector(self.labels()),
            template,
            ..DeploymentSpec::default()
        };
        Ok(Deployment { metadata: self.meta(), spec, ..Deployment::default() })
    }

    /// It does not get the key of its clients' CA.
    fn credentials(self) -> Volume {
        let own = [key::TLS_CERT, key::TLS_KEY, key::CA_ROOT];
        let mut files = Vec::from(own.map(|name| (self.group.group.signer_tls(), name, name)));
        if let Some(vault) = self.spec.vault.clone() {
            files.push((vault.token_secret_ref.name, VaultSpec::TOKEN, VaultSpec::TOKEN));
            files.extend(vault.ca_secret_ref.map(|secret| (secret.name, VaultSpec::CA, VAULT_CA)));
        }
        if let Some(token) = self.spec.pkcs11.clone() {
            files.push((token.pin_secret_ref.name, Pkcs11Spec::PIN, Pkcs11Spec::PIN));
        }
        pod::secret_files(files)
    }
}
