//! Routes that lead from a Gateway to the nodes of a group, by the name with which a caller begins TLS
//! (SNI). The Gateway passes the connection on as it is: nodes and callers authenticate each other.
//!
//! Each route also has the name that its target has within the cluster. A node without a public address
//! announces that one, so a client that resolves it to the Gateway's address reaches the node there.

use std::borrow::Cow;
use std::net::IpAddr;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta, OwnerReference};
use kube::Resource;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use weft_api::GatewayOptions;
use weft_model::addresses::Addresses;

use super::group::NodeGroup;
use super::labels::{self, Labels};
use super::meta;
use crate::names::{port, service_host};
use crate::topology::Node;

const GROUP: &str = "gateway.networking.k8s.io";
const KIND: &str = "TLSRoute";

/// A `TLSRoute` of the Gateway API, as the version `v1` (`STABLE`), which clusters serve since release
/// 1.5, or as `v1alpha2`, which the releases before have. The fields here are the same in both.
#[derive(Serialize, Deserialize, Clone, Debug)]
#[serde(rename_all = "camelCase")]
pub struct TlsRoute<const STABLE: bool> {
    api_version: String,
    kind: String,
    metadata: ObjectMeta,
    spec: Value,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    status: Option<Status>,
}

#[derive(Serialize, Deserialize, Clone, Debug)]
struct Status {
    #[serde(default)]
    parents: Vec<Parent>,
}

/// What a Gateway says about a route.
#[derive(Serialize, Deserialize, Clone, Debug)]
struct Parent {
    #[serde(default)]
    conditions: Vec<Condition>,
}

impl<const STABLE: bool> TlsRoute<STABLE> {
    /// The same route in another version.
    pub fn in_version<const OTHER: bool>(&self) -> TlsRoute<OTHER> {
        TlsRoute {
            api_version: TlsRoute::<OTHER>::api_version(&()).into_owned(),
            kind: self.kind.clone(),
            metadata: self.metadata.clone(),
            spec: self.spec.clone(),
            status: self.status.clone(),
        }
    }

    /// Whether the Gateway has accepted the route.
    ///
    /// # Errors
    /// The Gateway's own words, if it has any.
    pub fn accepted(&self) -> Result<(), Option<&str>> {
        let parents = self.status.iter().flat_map(|status| &status.parents);
        let mut answers = parents
            .flat_map(|one| &one.conditions)
            .filter(|one| one.type_ == "Accepted")
            .peekable();
        if answers.peek().is_none() {
            return Err(None);
        }
        match answers.find(|one| one.status != "True") {
            Some(refusal) => Err(Some(&refusal.message)),
            None => Ok(()),
        }
    }
}

impl<const STABLE: bool> Resource for TlsRoute<STABLE> {
    type DynamicType = ();
    type Scope = NamespaceResourceScope;

    fn kind((): &()) -> Cow<'_, str> {
        KIND.into()
    }

    fn group((): &()) -> Cow<'_, str> {
        GROUP.into()
    }

    fn version((): &()) -> Cow<'_, str> {
        Cow::Borrowed(if STABLE { "v1" } else { "v1alpha2" })
    }

    fn plural((): &()) -> Cow<'_, str> {
        "tlsroutes".into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

/// The routes of a group: one to any node that is ready, and one to each. None without a Gateway.
pub fn routes(group: &NodeGroup, nodes: &[Node], owner: &OwnerReference) -> Vec<TlsRoute<true>> {
    let Some(gateway) = &group.service.gateway else { return Vec::new() };
    let to = |service: &str, labels: Labels, addresses: &Addresses| TlsRoute {
        api_version: TlsRoute::<true>::api_version(&()).into_owned(),
        kind: KIND.to_owned(),
        metadata: meta(service, &group.namespace, labels, Some(owner)),
        spec: json!({
            "parentRefs": [parent(gateway, &group.namespace)],
            "hostnames": hostnames(gateway, service, &group.namespace, addresses),
            "rules": [{ "backendRefs": [{ "name": service, "port": port::grpc(group.kind()) }] }],
        }),
        status: None,
    };
    let each = nodes.iter().map(|node| to(&node.name, labels::for_node(node), &node.addresses));
    let shared = to(&group.group.service(), group.labels(), &Addresses::default());
    std::iter::once(shared).chain(each).collect()
}

fn hostnames(
    gateway: &GatewayOptions,
    service: &str,
    namespace: &str,
    addresses: &Addresses,
) -> Vec<String> {
    let mut names = vec![gateway.host(service), service_host(service, namespace)];
    // TLS names no server by an IP address.
    for address in addresses.all().filter(|address| address.host.parse::<IpAddr>().is_err()) {
        if !names.contains(&address.host) {
            names.push(address.host.clone());
        }
    }
    names
}

fn parent(gateway: &GatewayOptions, namespace: &str) -> Value {
    let namespace = gateway.namespace.as_deref().unwrap_or(namespace);
    let mut parent = json!({ "name": gateway.name, "namespace": namespace });
    if let Some(listener) = &gateway.section_name {
        parent["sectionName"] = listener.as_str().into();
    }
    parent
}
