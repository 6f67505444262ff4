//! `connection.json`: what a client program needs to use the network.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use weft_api::CryptoSuite;
use weft_base::Format;
use weft_model::{Channel, Network, NodeKind, Organization, crypto_of};

use crate::directory::layout::{Layout, ORDERING};
use crate::files::{self, FileError};
use crate::nodes::{HOST, Node};

const FORMAT: Format = Format::new("the connection file", 1);

/// The file. Paths are absolute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectionFile {
    /// The network's first channel.
    pub channel: String,
    /// The first chaincode of that channel; empty without one.
    pub chaincode: String,
    /// Every chaincode of every channel, in the manifest's order.
    #[serde(default)]
    pub chaincode_all: Vec<ChaincodeEntry>,
    /// The cryptography that clients must know.
    #[serde(default)]
    pub crypto: CryptoEntry,
    /// One entry for every organization.
    pub orgs: Vec<OrgEntry>,
    /// One entry for every orderer.
    pub orderers: Vec<OrdererEntry>,
    /// The CA servers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cas: Vec<CaEntry>,
}

/// The suites of a network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CryptoEntry {
    /// That of CAs and nodes.
    pub network: CryptoSuite,
    /// That of connections: `GM` is RFC 8998.
    pub tls: CryptoSuite,
    /// That of each channel's hashes, such as the ids of transactions.
    pub channels: BTreeMap<String, CryptoSuite>,
    /// The manifest's `libraryCryptography`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub libraries: bool,
}

impl From<&Network> for CryptoEntry {
    fn from(network: &Network) -> CryptoEntry {
        let channels =
            network.channels.iter().map(|one| (one.id.to_string(), crypto_of(one.suite)));
        CryptoEntry {
            network: crypto_of(network.suite()),
            tls: crypto_of(network.ordering.certificates.tls_suite),
            channels: channels.collect(),
            libraries: network.library_cryptography,
        }
    }
}

/// The CA server of an organization.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CaEntry {
    /// The organization's MSP.
    pub msp_id: String,
    /// `https://host:port`.
    pub url: String,
    /// The name of its CA.
    pub ca_name: String,
    /// Roots of its TLS certificate, a PEM file.
    pub tls_ca_cert: PathBuf,
    /// File with the enrollment secret of the registrar `admin`.
    pub password: PathBuf,
}

/// A chaincode on a channel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChaincodeEntry {
    /// The channel.
    pub channel: String,
    /// Its name there.
    pub chaincode: String,
}

/// An organization.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OrgEntry {
    /// Its MSP id.
    pub msp_id: String,
    /// The channels of which it is a member.
    #[serde(default)]
    pub channels: Vec<String>,
    /// `host:port` of its first peer.
    pub peer: String,
    /// `host:port` of each of its peers, the first included.
    #[serde(default)]
    pub peers: Vec<String>,
    /// Root of its TLS certificates, a PEM file.
    pub tls_ca_cert: PathBuf,
    /// Name that the peer's certificate holds.
    pub tls_server_name: String,
    /// A user who may send transactions.
    pub user: UserEntry,
    /// Its administrator.
    pub admin: UserEntry,
}

/// A user's certificates and keys, PEM files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UserEntry {
    /// Certificate with which the user signs.
    pub cert: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// Certificate for TLS connections, which nodes with `tls.clientAuth: required` ask for.
    #[serde(default)]
    pub tls_cert: PathBuf,
    /// Its private key.
    #[serde(default)]
    pub tls_key: PathBuf,
}

impl UserEntry {
    /// The user whose `msp` and `tls` are in `folder`.
    pub fn of(folder: &Path) -> UserEntry {
        UserEntry {
            cert: folder.join("msp/signcerts/cert.pem"),
            key: folder.join("msp/keystore/key.pem"),
            tls_cert: folder.join("tls/client.crt"),
            tls_key: folder.join("tls/client.key"),
        }
    }
}

/// An orderer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OrdererEntry {
    /// `host:port`.
    pub address: String,
    /// Root of its TLS certificate, a PEM file.
    pub tls_ca_cert: PathBuf,
    /// Name that its certificate holds.
    #[serde(default)]
    pub tls_server_name: String,
}

impl ConnectionFile {
    /// What the network's clients need.
    pub fn new(network: &Network, nodes: &[Node], layout: &Layout) -> ConnectionFile {
        let channel = network.channels.first();
        let chaincode = channel.and_then(|channel| channel.chaincodes.first());
        ConnectionFile {
            channel: channel.map(|channel| channel.id.to_string()).unwrap_or_default(),
            chaincode: chaincode.map(|chaincode| chaincode.name.clone()).unwrap_or_default(),
            chaincode_all: network.channels.iter().flat_map(chaincodes).collect(),
            crypto: network.into(),
            cas: Vec::new(),
            orgs: entries(network, channel, nodes, layout),
            orderers: nodes
                .iter()
                .filter(|node| node.kind == NodeKind::Orderer)
                .map(|node| OrdererEntry {
                    address: node.address(),
                    tls_ca_cert: layout.tls_roots(ORDERING),
                    tls_server_name: HOST.to_owned(),
                })
                .collect(),
        }
    }

    /// Reads the file of a network, and limits this process to libraries if the network demands that.
    ///
    /// # Errors
    /// [`FileError`] when the file is there and cannot be read.
    pub fn load(layout: &Layout) -> Result<Option<ConnectionFile>, FileError> {
        let Some(text) = files::read(&layout.connection())? else { return Ok(None) };
        let file: ConnectionFile = FORMAT.read_json(&text).map_err(|error| FileError {
            action: "read as a connection file",
            path: layout.connection(),
            source: std::io::Error::new(std::io::ErrorKind::InvalidData, error),
        })?;
        if file.crypto.libraries {
            weft_crypto::limit_key_tables(0);
        }
        Ok(Some(file))
    }

    /// Writes the file of a network.
    ///
    /// # Errors
    /// [`FileError`] when it cannot be written.
    pub fn save(&self, layout: &Layout) -> Result<(), FileError> {
        let path = layout.connection();
        let mut text = serde_json::to_vec_pretty(&FORMAT.stamp(self)).map_err(|error| {
            FileError { action: "write", path: path.clone(), source: error.into() }
        })?;
        text.push(b'\n');
        files::write(&path, &text)
    }
}

fn chaincodes(channel: &Channel) -> impl Iterator<Item = ChaincodeEntry> {
    channel.chaincodes.iter().map(|chaincode| ChaincodeEntry {
        channel: channel.id.to_string(),
        chaincode: chaincode.name.clone(),
    })
}

/// Members of the first channel come first, so that a program can use the first organization.
fn entries(
    network: &Network,
    channel: Option<&Channel>,
    nodes: &[Node],
    layout: &Layout,
) -> Vec<OrgEntry> {
    let is_member = |org: &&Organization| {
        channel.is_some_and(|channel| channel.organizations.contains(&org.name))
    };
    let (members, others): (Vec<_>, Vec<_>) = network.organizations.iter().partition(is_member);
    members.into_iter().chain(others).filter_map(|org| entry(org, network, nodes, layout)).collect()
}

fn entry(
    organization: &Organization,
    network: &Network,
    nodes: &[Node],
    layout: &Layout,
) -> Option<OrgEntry> {
    let peers: Vec<String> = nodes
        .iter()
        .filter(|node| node.kind == NodeKind::Peer && node.organization == organization.name)
        .map(Node::address)
        .collect();
    let user = organization.users.get(1).or(organization.users.first())?;
    let keys = |user: &str| UserEntry::of(&layout.user(&organization.name, user));
    let joined = |channel: &&Channel| channel.organizations.contains(&organization.name);
    let channels = network.channels.iter().filter(joined).map(|channel| channel.id.to_string());
    Some(OrgEntry {
        msp_id: organization.msp_id.to_string(),
        channels: channels.collect(),
        peer: peers.first()?.clone(),
        peers,
        tls_ca_cert: layout.tls_roots(&organization.name),
        tls_server_name: HOST.to_owned(),
        user: keys(&user.name),
        admin: keys(crate::certificates::access::ADMIN),
    })
}

#[cfg(test)]
mod tests {
    use crate::directory::state::State;
    use crate::read_manifest;

    use super::*;

    const MANIFEST: &str = "
{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {name: net}, spec: {ordering: {replicas: 1}}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, spec: {networkRef: net, mspId: Org1MSP}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org2}, spec: {networkRef: net, mspId: Org2MSP}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: supply}, spec: {networkRef: net, organizations: [org2]}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: audit}, spec: {networkRef: net, organizations: [org1, org2]}}
---
{apiVersion: weft.dev/v1alpha1, kind: Chaincode, metadata: {name: asset}, spec: {channelRef: supply, version: '1.0', command: [asset]}}
---
{apiVersion: weft.dev/v1alpha1, kind: Chaincode, metadata: {name: note}, spec: {channelRef: audit, version: '1.0', command: [note]}}
";

    #[test]
    fn every_contract_is_named_with_its_channel_and_members() {
        let folder = tempfile::tempdir().unwrap();
        let manifest = folder.path().join("net.yaml");
        std::fs::write(&manifest, MANIFEST).unwrap();
        let network = read_manifest(&[manifest]).unwrap().network;
        let layout = Layout::new(folder.path().to_owned());
        let nodes = crate::nodes::nodes(&network, &layout, &mut State::default()).unwrap();
        let file = ConnectionFile::new(&network, &nodes, &layout);
        file.save(&layout).unwrap();
        assert_eq!(ConnectionFile::load(&layout).unwrap().as_ref(), Some(&file));
        let all: Vec<_> =
            file.chaincode_all.iter().map(|one| (&*one.channel, &*one.chaincode)).collect();
        assert_eq!(all, [("supply", "asset"), ("audit", "note")]);
        // The first channel's member comes first.
        let channels: Vec<_> =
            file.orgs.iter().map(|org| (&*org.msp_id, org.channels.join(" "))).collect();
        let expected = [("Org2MSP", "supply audit".to_owned()), ("Org1MSP", "audit".to_owned())];
        assert_eq!(channels, expected);
        assert_eq!(file.orderers[0].tls_server_name, HOST);
        let user = &file.orgs[0].user;
        assert_eq!(user.tls_cert, folder.path().join("org2/users/admin/tls/client.crt"));
    }
}
