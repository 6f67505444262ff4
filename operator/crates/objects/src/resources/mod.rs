//! The Kubernetes objects of a network, built from validated input. Pure.
//!
//! This module owns what each object looks like: its labels, selectors, ports, pods, and who may
//! reach it. It neither reads nor writes the API server, and it decides nothing about when an
//! object is written: that is for the operator. Names are those of [`crate::names`],
//! nodes those of [`crate::topology`]. Secrets are made elsewhere ([`crate::identity`]).
//!
//! Every object is complete (namespace, labels, owner) and holds only fields that are meant, so
//! that server-side apply owns these and leaves the defaults of the API server alone. Ports and
//! environment variables always name what identifies them (`protocol`, `name`), and none is listed
//! twice, because server-side apply merges lists by them.
//!
//! | Module | Objects |
//! | --- | --- |
//! | [`node`] | settings (ConfigMap), Services, volume (claim), StatefulSet of a node |
//! | [`group`] | headless Service, Service for clients, PodDisruptionBudget of a group's nodes |
//! | [`network_policy`] | who may reach a group's nodes |
//! | [`egress`] | what the pods of a network may reach |
//! | [`binding`] | the Secret from which an application connects |
//! | [`route`] | TLSRoutes that lead from a Gateway to a group's nodes |
//! | [`chaincode`] | Deployment, Service, NetworkPolicy and budget of a contract's program |
//! | [`tls_end`] | the container that ends the peers' TLS in that program's pods |
//! | [`package`] | Deployment and NetworkPolicy that build and run a package for a peer |
//! | [`ca_server`] | all objects of a group's CA server |
//! | [`signer`] | all objects of a group's signer |
//! | [`console`] | all objects of an organization's console |
//! | [`certificate_request`] | what asks cert-manager to sign a CA |
//! | [`genesis`] | genesis block of a channel (ConfigMap) |
//!
//! [`security`] holds the security contexts of all pods, and [`restricted`] checks pods against
//! the Pod Security Standard of that name.

mod additions;
pub mod binding;
mod budget;
pub mod ca_server;
pub mod certificate_request;
pub mod chaincode;
pub mod console;
pub mod egress;
pub mod genesis;
pub mod group;
pub mod hash;
mod hooks;
pub mod labels;
pub(crate) mod mark;
pub mod network_policy;
pub mod node;
mod options;
pub mod package;
mod pod;
mod ports;
pub mod restricted;
pub mod route;
pub mod security;
pub mod signer;
pub mod tls_end;
mod verbatim;

use k8s_openapi::api::core::v1::ServicePort;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta, OwnerReference};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use labels::Labels;

/// An object cannot be built.
#[derive(Debug, thiserror::Error)]
pub enum ResourceError {
    /// The pod template of a node or program cannot be written as JSON, and so has no hash.
    #[error("failed to hash the pod template of {name:?}")]
    TemplateHash {
        /// The StatefulSet or Deployment.
        name: String,
        /// What JSON cannot express.
        #[source]
        source: serde_json::Error,
    },
    /// An option of a pod is not one of Kubernetes'.
    #[error("pod.{field}: {why}")]
    Pod {
        /// Path of the field, from the spec's `pod`.
        field: String,
        /// What is wrong with it.
        why: String,
    },
}

/// Protocol of every port: ports are distinguished by number and protocol.
const TCP: &str = "TCP";

fn meta(name: &str, namespace: &str, labels: Labels, owner: Option<&OwnerReference>) -> ObjectMeta {
    ObjectMeta {
        name: Some(name.to_owned()),
        namespace: Some(namespace.to_owned()),
        labels: Some(labels),
        owner_references: owner.map(|owner| vec![owner.clone()]),
        ..ObjectMeta::default()
    }
}

fn selector(labels: Labels) -> LabelSelector {
    LabelSelector { match_labels: Some(labels), ..LabelSelector::default() }
}

/// A Service's port that leads to the container's port of the same name.
fn service_port(name: &str, port: u16) -> ServicePort {
    ServicePort {
        name: Some(name.to_owned()),
        port: i32::from(port),
        protocol: Some(TCP.to_owned()),
        target_port: Some(IntOrString::String(name.to_owned())),
        ..ServicePort::default()
    }
}

#[cfg(test)]
mod access_tests;
#[cfg(test)]
mod tests;
