//! A console's connection profile, in Fabric's format.

use serde_json::{Map, Value, json};
use weft_model::NodeKind;
use weft_types::MspId;

use crate::names::port;
use crate::resources::group::NodeGroup;
use crate::topology::Node;

/// The nodes of one group.
#[derive(Clone, Copy, Debug)]
pub struct Nodes<'a> {
    /// The nodes.
    pub nodes: &'a [Node],
    /// The CAs of their TLS certificates, PEM: during a rollover the old and the new ones.
    pub tls_cas: &'a str,
}

pub(super) fn json(
    group: &NodeGroup,
    msp_id: &MspId,
    peers: Nodes<'_>,
    orderers: Nodes<'_>,
) -> Value {
    let organization = group.group.name();
    let names: Vec<&str> = peers.nodes.iter().map(|node| node.name.as_str()).collect();
    json!({
        "name": group.network,
        "version": "1.0.0",
        "client": {"organization": organization},
        "organizations": {organization: {"mspid": msp_id.as_str(), "peers": names}},
        "peers": entries(peers),
        "orderers": entries(orderers),
    })
}

/// None until the group has published its CAs.
fn entries(Nodes { nodes, tls_cas }: Nodes<'_>) -> Map<String, Value> {
    let entry = |node: &Node| {
        let url = format!("grpcs://{}", node.direct());
        let mut entry = json!({"url": url, "tlsCACerts": {"pem": tls_cas}});
        if let Some(address) = &node.addresses.present {
            entry["announcedAddress"] = address.to_string().into();
        }
        if has_readable_metrics(node) {
            let url = format!("http://{}:{}", node.host(), port::operations(node.kind));
            entry["operationsUrl"] = url.into();
        }
        (node.name.clone(), entry)
    };
    nodes.iter().filter(|_| !tls_cas.is_empty()).map(entry).collect()
}

/// The console reads only orderers' metrics, and only over plain HTTP.
fn has_readable_metrics(node: &Node) -> bool {
    let is_plain = |yaml: String| {
        let settings = serde_yaml::from_str::<Value>(&yaml);
        settings.is_ok_and(|settings| settings["operations"]["tls"]["enabled"] != true)
    };
    node.kind == NodeKind::Orderer && node.settings().is_ok_and(is_plain)
}
