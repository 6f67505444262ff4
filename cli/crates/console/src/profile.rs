//! The nodes that a console asks and the identity that it asks with, and how a connection profile of
//! Fabric states them. Two profiles are equal when no certificate or address has changed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use weft_base::address::host_of;
use weft_model::console::Identity;

use crate::error::ConsoleError;
use crate::files;

/// A network as one organization reaches it.
#[derive(Clone, Default, PartialEq)]
pub struct Profile {
    /// The network's name.
    pub name: String,
    /// The organization's MSP id.
    pub msp_id: String,
    /// Peers of any organization.
    pub peers: Vec<Node>,
    /// Orderers. Others are found in each channel's config.
    pub orderers: Vec<Node>,
    /// The names of each channel's peers, where they are known.
    pub channels: BTreeMap<String, Vec<String>>,
    /// The identity that reads the ledger, unless the settings name one.
    pub identity: Option<Credentials>,
}

/// A peer or an orderer.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Node {
    /// Its name.
    pub name: String,
    /// Its organization's MSP id; empty if it is unknown.
    pub msp_id: String,
    /// `host:port`.
    pub address: String,
    /// The `host:port` that channel configs and gossip have for it, if that is another one.
    pub announced: Option<String>,
    /// The name in its TLS certificate, if that is not the host.
    pub server_name: Option<String>,
    /// The CAs of that certificate, as PEM.
    pub tls_roots: String,
    /// `host:port` of its operations service, if that serves plain HTTP.
    pub operations: Option<String>,
}

/// Where an identity's certificate and key are. It has no `Debug`: it may hold a key.
#[derive(Clone, PartialEq)]
pub struct Credentials {
    pub(crate) certificate: String,
    pub(crate) key: KeySource,
    /// The TLS certificate as PEM, and the file of its key.
    pub(crate) tls: Option<(String, PathBuf)>,
}

#[derive(Clone, PartialEq)]
pub(crate) enum KeySource {
    Pem(String),
    File(PathBuf),
    MspDirectory(PathBuf),
}

impl Credentials {
    /// The identity of an MSP directory.
    ///
    /// # Errors
    /// When it has no readable `signcerts`.
    pub fn of_msp(directory: &Path) -> Result<Self, ConsoleError> {
        let certificates = directory.join("signcerts");
        let entries = certificates.read_dir().map_err(ConsoleError::file(&certificates))?;
        let texts = entries.flatten().filter_map(|entry| files::text(&entry.path()).ok());
        Ok(Self {
            certificate: texts.collect(),
            key: KeySource::MspDirectory(directory.to_owned()),
            tls: None,
        })
    }

    /// The same identity with a TLS certificate and its key, for nodes that demand one.
    ///
    /// # Errors
    /// When the certificate cannot be read.
    pub fn with_tls(self, certificate: &Path, key: &Path) -> Result<Self, ConsoleError> {
        Ok(Self { tls: Some((files::text(certificate)?, key.to_owned())), ..self })
    }

    pub(crate) fn of_files(identity: &Identity) -> Result<Self, ConsoleError> {
        let tls = identity.tls.as_ref().map(|tls| Ok((files::text(&tls.cert)?, tls.key.clone())));
        Ok(Self {
            certificate: files::text(&identity.cert)?,
            key: KeySource::File(identity.key.clone()),
            tls: tls.transpose()?,
        })
    }
}

impl Node {
    /// Whether `host:port`, as a channel's config or gossip states it, means this node.
    pub(crate) fn is_at(&self, endpoint: &str) -> bool {
        let host = host_of(endpoint);
        let alias = self.server_name.as_deref().filter(|name| *name != host_of(&self.address));
        let is_announced = self.announced.as_deref() == Some(endpoint);
        is_announced || endpoint == self.address || host == self.name || Some(host) == alias
    }
}

impl Profile {
    /// Reads a connection profile in JSON or YAML: those of Fabric's SDKs, of Hyperledger Explorer and
    /// of `weft connection-profile`. Relative paths start at its directory.
    ///
    /// # Errors
    /// [`ConsoleError::File`].
    pub fn read(path: &Path) -> Result<Self, ConsoleError> {
        let document = Document::parse(&files::text(path)?).map_err(ConsoleError::file(path))?;
        let directory = path.parent().unwrap_or(Path::new(""));
        document.resolve(directory).map_err(ConsoleError::file(path))
    }
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Document {
    name: String,
    client: Client,
    organizations: BTreeMap<String, Organization>,
    peers: BTreeMap<String, Endpoint>,
    orderers: Option<BTreeMap<String, Endpoint>>,
    channels: Option<BTreeMap<String, Option<Channel>>>,
    identity: Option<WalletEntry>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Client {
    organization: Option<String>,
}

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "camelCase")]
struct Organization {
    mspid: String,
    peers: Vec<String>,
    signed_cert: Option<Pem>,
    admin_private_key: Option<Pem>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Endpoint {
    url: String,
    #[serde(rename = "tlsCACerts")]
    tls_ca_certs: Option<Pem>,
    grpc_options: Option<BTreeMap<String, serde_yaml::Value>>,
    operations_url: Option<String>,
    announced_address: Option<String>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Channel {
    /// A map by name, or a list of names.
    peers: serde_yaml::Value,
}

#[derive(Deserialize)]
struct Pem {
    pem: Option<Texts>,
    path: Option<PathBuf>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Texts {
    One(String),
    Several(Vec<String>),
}

#[derive(Deserialize)]
struct WalletEntry {
    credentials: WalletCredentials,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct WalletCredentials {
    certificate: String,
    private_key: String,
}

impl Document {
    fn parse(text: &str) -> Result<Self, String> {
        let fault = match weft_yaml::from_str::<Self>(text) {
            Ok(document) if !document.peers.is_empty() => return Ok(document),
            Ok(_) => "it has no peers".to_owned(),
            Err(error) => weft_base::report(&error),
        };
        Err(format!(
            "it is not a connection profile ({fault}); `weft connection-profile` writes one"
        ))
    }

    fn resolve(self, directory: &Path) -> Result<Profile, ConsoleError> {
        let own = self.own_organization()?;
        let msp_of = |peer: &str| {
            let mut all = self.organizations.values();
            all.find(|org| org.peers.iter().any(|name| name == peer)).unwrap_or(own).mspid.clone()
        };
        let peers = self.peers.iter().map(|(name, peer)| peer.node(name, msp_of(name), directory));
        let orderers = self.orderers.iter().flatten();
        let orderers = orderers.map(|(name, orderer)| orderer.node(name, String::new(), directory));
        let peers_of =
            |channel: &Option<Channel>| channel.as_ref().map(Channel::peers).unwrap_or_default();
        let channels =
            self.channels.iter().flatten().map(|(id, channel)| (id.clone(), peers_of(channel)));
        Ok(Profile {
            name: self.name.clone(),
            msp_id: own.mspid.clone(),
            peers: peers.collect::<Result<_, _>>()?,
            orderers: orderers.collect::<Result<_, _>>()?,
            channels: channels.collect(),
            identity: self.credentials(own, directory)?,
        })
    }

    fn own_organization(&self) -> Result<&Organization, ConsoleError> {
        let is_named = |(name, org): &(&String, &Organization)| match &self.client.organization {
            Some(own) => own.eq_ignore_ascii_case(name) || *own == org.mspid,
            None => self.organizations.len() == 1,
        };
        let found = self.organizations.iter().find(is_named).map(|(_, org)| org);
        let fault = "client.organization must name one of its organizations, with an mspid";
        found
            .filter(|org| !org.mspid.is_empty())
            .ok_or_else(|| ConsoleError::Settings(fault.to_owned()))
    }

    fn credentials(
        &self,
        own: &Organization,
        directory: &Path,
    ) -> Result<Option<Credentials>, ConsoleError> {
        if let Some(WalletEntry { credentials }) = &self.identity {
            let key = KeySource::Pem(credentials.private_key.clone());
            return Ok(Some(Credentials {
                certificate: credentials.certificate.clone(),
                key,
                tls: None,
            }));
        }
        let (Some(certificate), Some(key)) = (&own.signed_cert, &own.admin_private_key) else {
            return Ok(None);
        };
        let key = match (&key.pem, &key.path) {
            (None, Some(path)) => KeySource::File(directory.join(path)),
            _ => KeySource::Pem(key.text(directory)?),
        };
        Ok(Some(Credentials { certificate: certificate.text(directory)?, key, tls: None }))
    }
}

impl Endpoint {
    fn node(&self, name: &str, msp_id: String, directory: &Path) -> Result<Node, ConsoleError> {
        let fault = |text: &str| ConsoleError::Settings(format!("{name} {text}"));
        if self.url.starts_with("grpc://") {
            return Err(fault("has no TLS, which the console needs"));
        }
        let roots = self.tls_ca_certs.as_ref().ok_or_else(|| fault("has no tlsCACerts"))?;
        let option = |name: &str| Some(self.grpc_options.as_ref()?.get(name)?.as_str()?.to_owned());
        let operations = self.operations_url.as_ref().and_then(|url| url.strip_prefix("http://"));
        Ok(Node {
            name: name.to_owned(),
            msp_id,
            address: self.url.trim_start_matches("grpcs://").trim_end_matches('/').to_owned(),
            announced: self.announced_address.clone(),
            server_name: option("ssl-target-name-override").or_else(|| option("hostnameOverride")),
            tls_roots: roots.text(directory)?,
            operations: operations.map(|address| address.trim_end_matches('/').to_owned()),
        })
    }
}

impl Channel {
    fn peers(&self) -> Vec<String> {
        let keys = self.peers.as_mapping().into_iter().flat_map(|peers| peers.keys());
        let names = keys.chain(self.peers.as_sequence().into_iter().flatten());
        names.filter_map(|name| name.as_str().map(str::to_owned)).collect()
    }
}

impl Pem {
    fn text(&self, directory: &Path) -> Result<String, ConsoleError> {
        match (&self.pem, &self.path) {
            (Some(Texts::One(text)), _) => Ok(text.clone()),
            (Some(Texts::Several(texts)), _) => Ok(texts.join("\n")),
            (None, Some(path)) => files::text(&directory.join(path)),
            (None, None) => Err(ConsoleError::Settings(
                "a certificate or key has neither pem nor path".to_owned(),
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use weft_base::report;

    use super::*;

    const YAML: &str = "
name: net
client: {organization: Org1}
organizations:
  Org1: {mspid: Org1MSP, peers: [peer0.org1], signedCert: {path: root.pem}, adminPrivateKey: {path: key}}
  Org2: {mspid: Org2MSP, peers: [peer0.org2]}
channels: {supply: {peers: {peer0.org1: {}}}, audit: {peers: [peer0.org2]}, bare: null}
peers:
  peer0.org1:
    url: grpcs://localhost:7051
    tlsCACerts: {path: root.pem}
    grpcOptions: {ssl-target-name-override: p0.example, request-timeout: 120001}
  peer0.org2: {url: 'localhost:9051', tlsCACerts: {pem: [A, B]}}
orderers:
  orderer: {url: 'grpcs://localhost:7050', tlsCACerts: {pem: C}, operationsUrl: 'http://localhost:9443/'}
";

    fn read(bytes: &[u8]) -> Result<Profile, String> {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("root.pem"), "ROOT").unwrap();
        let path = directory.path().join("profile");
        std::fs::write(&path, bytes).unwrap();
        Profile::read(&path).map_err(|error| report(&error))
    }

    #[test]
    fn a_profile_of_fabric_is_read() {
        let profile = read(YAML.as_bytes()).unwrap();
        let [own, other] = &profile.peers[..] else { panic!("{:?}", profile.peers) };
        assert_eq!(
            [&profile.msp_id, &own.msp_id, &other.msp_id],
            ["Org1MSP", "Org1MSP", "Org2MSP"]
        );
        assert_eq!(
            [&own.address, &own.tls_roots, &other.tls_roots],
            ["localhost:7051", "ROOT", "A\nB"]
        );
        assert_eq!(profile.orderers[0].operations.as_deref(), Some("localhost:9443"));
        assert_eq!(profile.channels["supply"], ["peer0.org1"]);
        assert_eq!(profile.channels["audit"], ["peer0.org2"]);
        assert!(matches!(profile.identity.unwrap().key, KeySource::File(path) if path.has_root()));
        assert!(
            own.is_at("p0.example:7051")
                && own.is_at("peer0.org1:1")
                && own.is_at("localhost:7051")
        );
        assert!(!own.is_at("localhost:9051"));
    }

    #[test]
    fn json_and_the_encodings_of_editors_give_the_same() {
        let json = serde_json::to_string(&serde_yaml::from_str::<serde_json::Value>(YAML).unwrap())
            .unwrap();
        let windows = format!("\u{feff}{}", YAML.replace('\n', "\r\n"));
        let wide: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let expected = read(YAML.as_bytes()).unwrap().peers;
        for bytes in [json.as_bytes(), windows.as_bytes(), &wide] {
            assert_eq!(read(bytes).unwrap().peers, expected);
        }
    }

    #[test]
    fn another_kind_of_file_is_called_so() {
        let manifest = "kind: LedgerNetwork\n---\nkind: Channel\n";
        for text in [manifest, "kind: Channel", r#"{"organizations": []}"#, "plain text", ""] {
            let fault = read(text.as_bytes()).err().unwrap();
            assert!(fault.contains("not a connection profile"), "{text}: {fault}");
        }
    }

    #[test]
    fn a_fault_is_named() {
        let fault = |from: &str, to: &str| read(YAML.replace(from, to).as_bytes()).err().unwrap();
        assert!(
            fault("grpcs://localhost:7051", "grpc://a:1")
                .ends_with("peer0.org1 has no TLS, which the console needs")
        );
        assert!(
            fault("organization: Org1", "organization: Org9")
                .contains("client.organization must name")
        );
        assert!(fault("{path: root.pem}\n", "{path: gone.pem}\n").contains("gone.pem"));
    }
}
