//! `weft connection-profile`: what an SDK needs to use the network, in one document.
//!
//! It serves both families: the keys of a Fabric connection profile (`fabric-network` 2.2), and
//! `gateway`, the few values that the gateway clients take. The document is the same for a network on
//! this machine and for one in a cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::Serialize;

use crate::answer::{CommandError, Output, put, save};

/// Arguments of `connection-profile`.
#[derive(Debug, Default, Args)]
pub struct ProfileArgs {
    /// The organization whose member the client is: its name or MSP id.
    #[arg(value_name = "ORG")]
    pub org: String,
    /// Name this channel only; the organization's channels when absent.
    #[arg(long, value_name = "ID")]
    pub channel: Option<String>,
    /// Add the certificate and the private key of this user.
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,
    /// Use the Services' names, for a client in the cluster. This is the default.
    #[arg(long, conflicts_with = "local_port")]
    pub in_cluster: bool,
    /// Use 127.0.0.1 and this port, which `kubectl port-forward` forwards to the first peer.
    #[arg(long, value_name = "PORT")]
    pub local_port: Option<u16>,
    /// Write the file instead of printing; with --user only its owner may read it.
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

/// An organization and its peers, as a client reaches them.
#[derive(Clone)]
pub struct Source {
    /// The network's name.
    pub network: String,
    /// The organization's MSP id.
    pub msp_id: String,
    /// Its first peer, which serves as the gateway.
    pub first: PeerSource,
    /// Its other peers.
    pub others: Vec<PeerSource>,
    /// Its CA server.
    pub ca: Option<CaSource>,
    /// The roots of their TLS certificates, as PEM.
    pub tls_roots: String,
    /// Channels of which it is a member.
    pub channels: Vec<String>,
    /// The first chaincode of the first channel.
    pub chaincode: Option<String>,
    /// Certificate and private key of a user, as PEM.
    pub identity: Option<(String, String)>,
}

/// A peer as a client reaches it.
#[derive(Clone, Debug)]
pub struct PeerSource {
    /// Its name.
    pub name: String,
    /// `host:port`.
    pub address: String,
    /// The name that its TLS certificate holds.
    pub server_name: String,
}

/// A CA server as a client reaches it.
#[derive(Clone, Debug)]
pub struct CaSource {
    /// The name of its CA.
    pub name: String,
    /// The first of `spec.ca.server.hosts`. Applications look a CA up by its host.
    pub host: Option<String>,
    /// `https://host:port`.
    pub url: String,
}

/// The document.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Profile {
    name: String,
    version: &'static str,
    client: Client,
    organizations: BTreeMap<String, Member>,
    channels: BTreeMap<String, ChannelPeers>,
    peers: BTreeMap<String, Endpoint>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    certificate_authorities: BTreeMap<String, CaEndpoint>,
    gateway: GatewayEntry,
    #[serde(skip_serializing_if = "Option::is_none")]
    identity: Option<IdentityEntry>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
struct Client {
    organization: String,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Member {
    mspid: String,
    peers: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    certificate_authorities: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct CaEndpoint {
    url: String,
    ca_name: String,
    #[serde(rename = "tlsCACerts")]
    tls_ca_certs: Pem,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
struct ChannelPeers {
    peers: BTreeMap<String, BTreeMap<&'static str, bool>>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Endpoint {
    url: String,
    #[serde(rename = "tlsCACerts")]
    tls_ca_certs: Pem,
    grpc_options: BTreeMap<&'static str, String>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
struct Pem {
    pem: String,
}

/// What `fabric-gateway` is given.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct GatewayEntry {
    msp_id: String,
    endpoint: String,
    tls_server_name: String,
    tls_ca_cert: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    channel: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    chaincode: Option<String>,
}

/// An identity in the form of `fabric-network`'s wallets.
#[derive(Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct IdentityEntry {
    r#type: &'static str,
    version: u8,
    msp_id: String,
    credentials: Credentials,
}

#[derive(Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Credentials {
    certificate: String,
    private_key: String,
}

/// Hides the key.
impl std::fmt::Debug for IdentityEntry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IdentityEntry").field("msp_id", &self.msp_id).finish_non_exhaustive()
    }
}

impl Profile {
    /// The document for an organization's clients.
    pub fn new(source: Source) -> Profile {
        let Source { network, msp_id, first, others, tls_roots, channels, .. } = source;
        let gateway = GatewayEntry {
            msp_id: msp_id.clone(),
            endpoint: first.address.clone(),
            tls_server_name: first.server_name.clone(),
            tls_ca_cert: tls_roots.clone(),
            chaincode: source.chaincode,
            channel: channels.first().cloned(),
        };
        let identity = source.identity.map(|(certificate, private_key)| IdentityEntry {
            r#type: "X.509",
            version: 1,
            msp_id: msp_id.clone(),
            credentials: Credentials { certificate, private_key },
        });
        let peers: Vec<PeerSource> = std::iter::once(first).chain(others).collect();
        let names: Vec<String> = peers.iter().map(|peer| peer.name.clone()).collect();
        let cas = BTreeMap::from_iter(source.ca.map(|ca| ca_endpoint(ca, &tls_roots)));
        let member = Member {
            mspid: msp_id.clone(),
            peers: names.clone(),
            certificate_authorities: cas.keys().cloned().collect(),
        };
        let endpoint = |peer: PeerSource| (peer.name.clone(), endpoint(peer, &tls_roots));
        Profile {
            name: network,
            version: "1.0.0",
            client: Client { organization: msp_id.clone() },
            organizations: [(msp_id, member)].into(),
            channels: channels.into_iter().map(|channel| (channel, roles(&names))).collect(),
            peers: peers.into_iter().map(endpoint).collect(),
            certificate_authorities: cas,
            gateway,
            identity,
        }
    }

    /// Prints the document, or writes the file that is wanted: JSON, or YAML where the output or the
    /// file's name says so. Only its owner may read a file with a private key.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write(&self, args: &ProfileArgs, output: Output) -> Result<(), CommandError> {
        let is_yaml = |path: &Path| {
            let extension = path.extension().and_then(|extension| extension.to_str());
            matches!(extension, Some("yaml" | "yml"))
        };
        let output = match (output, &args.out) {
            (Output::Text, Some(path)) if is_yaml(path) => Output::Yaml,
            (Output::Text, _) => Output::Json,
            (chosen, _) => chosen,
        };
        let text = output.structured(self)?.unwrap_or_default();
        if self.identity.is_some() {
            eprintln!("it contains a private key: do not share it");
        }
        match &args.out {
            Some(path) => save(path, text.as_bytes(), self.identity.is_none()),
            None => put(&text),
        }
    }
}

fn roles(peers: &[String]) -> ChannelPeers {
    let all = ["endorsingPeer", "chaincodeQuery", "ledgerQuery", "eventSource"];
    let roles: BTreeMap<&'static str, bool> = all.map(|role| (role, true)).into();
    ChannelPeers { peers: peers.iter().map(|peer| (peer.clone(), roles.clone())).collect() }
}

fn endpoint(peer: PeerSource, tls_roots: &str) -> Endpoint {
    let name = peer.server_name;
    Endpoint {
        url: format!("grpcs://{}", peer.address),
        tls_ca_certs: Pem { pem: tls_roots.to_owned() },
        grpc_options: [("ssl-target-name-override", name.clone()), ("hostnameOverride", name)]
            .into(),
    }
}

fn ca_endpoint(CaSource { name, host, url }: CaSource, tls_roots: &str) -> (String, CaEndpoint) {
    let tls_ca_certs = Pem { pem: tls_roots.to_owned() };
    (host.unwrap_or_else(|| name.clone()), CaEndpoint { url, ca_name: name, tls_ca_certs })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(index: u16) -> PeerSource {
        PeerSource {
            name: format!("peer{index}.org1"),
            address: format!("localhost:{}", 7051 + index),
            server_name: "localhost".to_owned(),
        }
    }

    fn source() -> Source {
        Source {
            network: "net".into(),
            msp_id: "Org1MSP".into(),
            first: peer(0),
            others: vec![peer(1)],
            ca: None,
            tls_roots: "ROOT".into(),
            channels: vec!["supply".into()],
            chaincode: Some("asset".into()),
            identity: Some(("CERT".into(), "s3cret".into())),
        }
    }

    #[test]
    fn one_document_serves_both_families_of_clients() {
        let found = serde_json::to_value(Profile::new(source())).unwrap();
        let roles = serde_json::json!({
            "endorsingPeer": true, "chaincodeQuery": true, "ledgerQuery": true, "eventSource": true,
        });
        let peer = |port: u16| {
            serde_json::json!({
                "url": format!("grpcs://localhost:{port}"),
                "tlsCACerts": {"pem": "ROOT"},
                "grpcOptions": {
                    "ssl-target-name-override": "localhost", "hostnameOverride": "localhost",
                },
            })
        };
        let expected = serde_json::json!({
            "name": "net",
            "version": "1.0.0",
            "client": {"organization": "Org1MSP"},
            "organizations": {
                "Org1MSP": {"mspid": "Org1MSP", "peers": ["peer0.org1", "peer1.org1"]},
            },
            "channels": {"supply": {"peers": {"peer0.org1": roles, "peer1.org1": roles}}},
            "peers": {"peer0.org1": peer(7051), "peer1.org1": peer(7052)},
            "gateway": {
                "mspId": "Org1MSP",
                "endpoint": "localhost:7051",
                "tlsServerName": "localhost",
                "tlsCaCert": "ROOT",
                "channel": "supply",
                "chaincode": "asset",
            },
            "identity": {
                "type": "X.509",
                "version": 1,
                "mspId": "Org1MSP",
                "credentials": {"certificate": "CERT", "privateKey": "s3cret"},
            },
        });
        assert_eq!(found, expected);
        assert!(!format!("{:?}", Profile::new(source())).contains("s3cret"));
    }

    #[test]
    fn the_files_name_chooses_yaml() {
        let folder = tempfile::tempdir().unwrap();
        let written = |name: &str, output| {
            let path = folder.path().join(name);
            let args = ProfileArgs { out: Some(path.clone()), ..ProfileArgs::default() };
            Profile::new(source()).write(&args, output).unwrap();
            std::fs::read_to_string(path).unwrap()
        };
        assert!(written("a.json", Output::Text).starts_with("{\n"));
        assert!(written("a.yaml", Output::Text).starts_with("name: net\n"));
        assert!(written("b.json", Output::Yaml).starts_with("name: net\n"));
        assert!(written("b.yaml", Output::Json).starts_with("{\n"));
    }
}
