//! Names of everything that the operator makes: objects, labels, ports, files, hosts. Pure.
//!
//! A name follows from the name of the object that it is made for, so that a restarted operator,
//! and a user with `kubectl`, finds everything without a record of it:
//!
//! | for | object | name |
//! | --- | --- | --- |
//! | group | CA Secrets | `NAME-ca`, `NAME-tlsca`; after a roll-over `NAME-ca-GENERATION` |
//! | group | key and signing request of a CA that another one signs (Secret) | `CA-request` |
//! | group | record of the last roll-over (Secret) | `NAME-rollover` |
//! | group | record of issued certificates (Secret) | `NAME-issued` |
//! | group | revocation lists (Secret) | `NAME-revoked` |
//! | group | CA server: Service, StatefulSet, settings, volume, registrar (Secret) | `NAME-ca-server` |
//! | organization | console: Service, StatefulSet, settings, volume | `NAME-console` |
//! | organization | console: connection profile, pending updates (ConfigMaps), access to the orderers (NetworkPolicy) | `NAME-console-profile`, `NAME-console-updates`, `NAME-console-orderers` |
//! | group | MSP without keys (ConfigMap) | `NAME-msp` |
//! | group | identity of a user (Secret) | `NAME-user-USER` |
//! | node, user | certificates that others provide (Secrets of the user's) | `HOLDER-signing`, `HOLDER-tls` |
//! | group | certificate of a contract that registers (Secret) | `NAME-contract-CHAINCODE` |
//! | group | certificate of the TLS ends of its contracts (Secret) | `NAME-contracts` |
//! | group | certificate of a package that runs in pods (Secret) | `NAME-package-HASH` |
//! | node | Service, StatefulSet, settings (ConfigMap), volume (claim) | `NODE` |
//! | node | identity (Secret) | `NODE-identity` |
//! | node | Service for callers from outside | `NODE-access` |
//! | group | Service for clients, headless Service | `SERVICE`, `SERVICE-nodes` |
//! | group, node | route from a Gateway (TLSRoute) | `SERVICE`, `NODE` |
//! | network | MSP of an external ordering service; record of a restore (ConfigMaps) | `NETWORK-orderer-external`, `NETWORK-restore` |
//! | network | second owner of the ordering service's objects (ConfigMap) | `NETWORK-orderer-owners` |
//! | network | what its pods may reach (NetworkPolicies) | `NETWORK-egress-nodes`, `NETWORK-egress-contracts` |
//! | channel | genesis block (ConfigMap) | `CHANNEL-genesis` |
//! | chaincode, organization | Deployment and Service of its program | `CHAINCODE-ORG-HASH` |
//! | chaincode | Deployment and Service of a program that all share | `CHAINCODE-HASH` |
//! | package, peer | Deployment and NetworkPolicy of its pod | `LABEL-PEER-HASH` |
//!
//! A *group* has CAs and nodes. It is an `Organization`, with the NAME `org1` (a name with dots has
//! dashes and a hash here, [`without_dots`]), or the ordering
//! service of a `LedgerNetwork`, with the NAME `NETWORK-orderer`. Its SERVICE for clients is
//! `org1-peer` or `NETWORK-orderer`, and its nodes are `SERVICE-INDEX`, such as `org1-peer-0`.

use weft_crypto::Suite;
use weft_package::PackageId;

use crate::pki::RootUse;

/// Field manager of every write, and value of `app.kubernetes.io/managed-by`.
pub const MANAGER: &str = "weft-operator";

/// Labels.
pub mod label {
    /// On every object that the operator applies: hash of the names of the fields that it has set.
    pub const FIELDS_HASH: &str = "weft.dev/fields-hash";
    /// The program: `weft-node`, `weft-console` or `chaincode`.
    pub const NAME: &str = "app.kubernetes.io/name";
    /// The object that it was made for.
    pub const INSTANCE: &str = "app.kubernetes.io/instance";
    /// `orderer`, `peer`, `chaincode`, `authority`, `user`, `contract`, `msp`, `genesis`.
    pub const COMPONENT: &str = "app.kubernetes.io/component";
    /// The network.
    pub const PART_OF: &str = "app.kubernetes.io/part-of";
    /// Always [`super::MANAGER`].
    pub const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
    /// Name of the `LedgerNetwork`.
    pub const NETWORK: &str = "weft.dev/network";
    /// Name of the `Organization`; absent on what belongs to the ordering service, or to all members.
    pub const ORGANIZATION: &str = "weft.dev/organization";
    /// Name of the `Channel`.
    pub const CHANNEL: &str = "weft.dev/channel";
    /// Name of the `Chaincode` object.
    pub const CHAINCODE: &str = "weft.dev/chaincode";
    /// Name of the node.
    pub const NODE: &str = "weft.dev/node";
    /// On Secrets of users: the channel for whose pending update they hold signatures.
    pub const CHANNEL_SIGNATURE: &str = "weft.dev/channel-signature";
    /// On ConfigMaps of users: the channel whose genesis block they hold. It was created elsewhere.
    pub const CHANNEL_GENESIS: &str = "weft.dev/channel-genesis";
    /// On a `LedgerBackup`: the schedule that began it.
    pub const SCHEDULE: &str = "weft.dev/schedule";
    /// Given by users: with an organization's name behind it, it has that one's administrator sign a
    /// `ChannelUpdate`. Its value is the object's uid: a file from a partner cannot bring its approval along.
    pub const APPROVE: &str = "approve.weft.dev/";
    /// Name of the user whose identity a Secret holds.
    pub const USER: &str = "weft.dev/user";
    /// Name of the Deployment and Service of one program of a `Chaincode`.
    pub const PROGRAM: &str = "weft.dev/program";
    /// On the objects of a package that runs in pods: [its short hash](super::package_hash).
    pub const PACKAGE: &str = "weft.dev/package";
    /// On the same: name of the peer that they serve.
    pub const PEER: &str = "weft.dev/peer";
    /// Given by users: `"true"` on a pod of any namespace lets it call the orderers.
    pub const CLIENT: &str = "weft.dev/client";
    /// Given by users: `"true"` on a namespace lets its pods read the nodes' metrics.
    pub const SCRAPE: &str = "weft.dev/scrape";
}

/// Annotations.
pub mod annotation {
    /// On any of our kinds: `"true"` stops reconciling.
    pub const PAUSED: &str = "weft.dev/paused";
    /// On a `LedgerNetwork`: `"true"` stops pods and keeps volumes.
    pub const HIBERNATE: &str = "weft.dev/hibernate";
    /// On a `LedgerNetwork`: `"true"` keeps its channels from getting newer rules of validation unasked.
    /// Unlike a field, it can be set before an upgrade, and outlasts the rollback.
    pub const KEEP_RULES: &str = "weft.dev/keep-validation-rules";
    /// On an object that is being deleted: `"true"` deletes a `LedgerNetwork` although it has channels,
    /// and an `Organization` or `Channel` although it has not left the other owners.
    pub const FORCE_DELETE: &str = "weft.dev/force-delete";
    /// On a `LedgerNetwork`: the name of an unfinished restore, which then ends where it is.
    pub const CANCEL_RESTORE: &str = "weft.dev/cancel-restore";
    /// On pod templates: hash of the settings, so that a change of them restarts the node.
    pub const SETTINGS_HASH: &str = "weft.dev/settings-hash";
    /// On a node's pod template: the versions of the user's Secrets that it needs, so that a change
    /// of one restarts the node.
    pub const SECRET_VERSIONS: &str = "weft.dev/secret-versions";
    /// On a StatefulSet: hash of its pod template, by which a node with an old template is found.
    pub const TEMPLATE_HASH: &str = "weft.dev/template-hash";
    /// On a node's StatefulSet: its `storage.archive` as JSON, by which a change of it is found.
    pub const ARCHIVE: &str = "weft.dev/archive";
    /// On a node's Service: its public address, and its former ones.
    pub const ADDRESSES: &str = "weft.dev/addresses";
    /// On a node's pod template: hash of its shortcuts to the orderers' public addresses.
    pub const SHORTCUTS_HASH: &str = "weft.dev/shortcuts-hash";
    /// On node pods: hash of the identity Secret. A change makes the kubelet read the Secret at
    /// once, not in its next round.
    pub const IDENTITY_HASH: &str = "weft.dev/identity-hash";
    /// On a ConfigMap with an MSP: fingerprint of the CA for identities.
    pub const CA_FINGERPRINT: &str = "weft.dev/ca-fingerprint";
    /// On a ConfigMap with an MSP: fingerprint of the CA for TLS.
    pub const TLS_CA_FINGERPRINT: &str = "weft.dev/tls-ca-fingerprint";
    /// On a ConfigMap with an MSP: the Secrets of both CAs, separated by a comma.
    pub const CA_SECRETS: &str = "weft.dev/ca-secrets";
    /// On a ConfigMap with an MSP: the record of the roll-over that it follows from.
    pub const ROLLOVER: &str = "weft.dev/rollover";
    /// On a Secret outside the MSP: the generation of the roll-over that last replaced it after a leak.
    pub const SECRETS_GENERATION: &str = "weft.dev/secrets-generation";
    /// On the Deployment of a package: the package's id.
    pub const PACKAGE_ID: &str = "weft.dev/package-id";
    /// On a ConfigMap with a genesis block that the operator made: the uid of that `Channel`.
    pub const CREATED_FOR: &str = "weft.dev/created-for";
    /// On a claim: the restore that fills it. Its node does not start without ledgers.
    pub const RESTORED_BY: &str = "weft.dev/restored-by";
    /// On a `ChannelUpdate` that the operator made: the id of its proposal; empty if it has none.
    pub const PROPOSAL: &str = "weft.dev/proposal";
    /// On a `LedgerBackup`: `"true"` deletes the backup at its destination.
    pub const DISCARD: &str = "weft.dev/discard";
    /// On a `LedgerBackup`: what its status says of the destination, for tools that copy no status.
    pub const TAKEN: &str = "weft.dev/taken";
    /// On a `ScheduledLedgerBackup`: `"true"` has its status list the destination's backups.
    pub const LIST: &str = "weft.dev/list";
    /// On a namespace: the namespaces whose organizations may deliver Secrets to it, separated by commas.
    pub const ACCEPT_BINDINGS: &str = "weft.dev/accept-bindings-from";
    /// On a node's pod template: any value; a new one restarts the node.
    pub const RESTARTED_AT: &str = "weft.dev/restarted-at";
}

/// Finalizer of our kinds.
pub const FINALIZER: &str = "weft.dev/cleanup";

/// Values of [`label::COMPONENT`].
pub mod component {
    /// An orderer and what belongs to it.
    pub const ORDERER: &str = "orderer";
    /// A peer and what belongs to it.
    pub const PEER: &str = "peer";
    /// A contract's program.
    pub const CHAINCODE: &str = "chaincode";
    /// A CA.
    pub const CA: &str = "authority";
    /// A CA server.
    pub const CA_SERVER: &str = "ca-server";
    /// A signer, which keeps keys in Vault or in hardware.
    pub const SIGNER: &str = "signer";
    /// A console.
    pub const CONSOLE: &str = "console";
    /// A user's identity.
    pub const USER: &str = "user";
    /// The certificate with which a contract registers.
    pub const CONTRACT: &str = "contract";
    /// An MSP without keys.
    pub const MSP: &str = "msp";
    /// A genesis block.
    pub const GENESIS: &str = "genesis";
    /// The record of a restore.
    pub const RESTORE: &str = "restore";
    /// The second owner of the ordering service's objects.
    pub const OWNERS: &str = "owners";
    /// What the pods of a network may reach.
    pub const EGRESS: &str = "egress";
    /// A Secret that is delivered to an application.
    pub const BINDING: &str = "binding";
    /// A pending config update that needs signatures.
    pub const UPDATE: &str = "update";
}

/// Ports, which are Fabric's customary ones.
pub mod port {
    use crate::NodeKind;

    /// An orderer's gRPC services.
    pub const ORDERER: u16 = 7050;
    /// An orderer's participation API.
    pub const PARTICIPATION: u16 = 7053;
    /// An orderer's operations.
    pub const ORDERER_OPERATIONS: u16 = 8443;
    /// A peer's gRPC services.
    pub const PEER: u16 = 7051;
    /// A peer's listener for contracts that dial it.
    pub const PEER_CHAINCODE: u16 = 7052;
    /// A peer's operations.
    pub const PEER_OPERATIONS: u16 = 9443;
    /// A CA server's REST API.
    pub const CA: u16 = 7054;
    /// A CA server's operations.
    pub const CA_OPERATIONS: u16 = 9443;
    /// A signer's gRPC service.
    pub const SIGNER: u16 = 7060;
    /// A signer's operations.
    pub const SIGNER_OPERATIONS: u16 = 9443;
    /// A console's pages and API.
    pub const CONSOLE: u16 = crate::console::PORT;
    /// A console's metrics.
    pub const CONSOLE_METRICS: u16 = 9443;
    /// Where administrators copy the stores of a node or CA server, and the operator a console's records.
    pub const BACKUP: u16 = 7055;
    /// Where a contract's program listens.
    pub const CHAINCODE: u16 = 9999;
    /// The TLS end in the pod of a contract's program.
    pub const CHAINCODE_TLS: u16 = 7058;
    /// Open in the pod of a source package while the peer has a process for that package.
    pub const CHAINCODE_READY: u16 = 7059;
    /// The operator's own metrics and health.
    pub const OPERATOR_OPERATIONS: u16 = 8080;

    /// Where a node of that kind has its gRPC services.
    pub fn grpc(kind: NodeKind) -> u16 {
        match kind {
            NodeKind::Orderer => ORDERER,
            NodeKind::Peer => PEER,
        }
    }

    /// Where a node of that kind has `/metrics`, `/healthz` and its other operations.
    pub fn operations(kind: NodeKind) -> u16 {
        match kind {
            NodeKind::Orderer => ORDERER_OPERATIONS,
            NodeKind::Peer => PEER_OPERATIONS,
        }
    }
}

/// Keys of the data of Secrets and ConfigMaps.
pub mod key {
    /// CA Secret: the CA's certificate, followed by those above it, if any.
    pub const CA_CERT: &str = "tls.crt";
    /// CA Secret: the CA's private key as PKCS#8 PEM, or its reference at a signer.
    pub const CA_KEY: &str = "tls.key";
    /// Identity Secret: the signing certificate.
    pub const SIGN_CERT: &str = "cert.pem";
    /// Identity Secret: the signing key as PKCS#8 PEM, or its reference at a signer.
    pub const SIGN_KEY: &str = "key.pem";
    /// Identity Secret: the TLS certificate, followed by intermediates, if any.
    pub const TLS_CERT: &str = "tls.crt";
    /// Identity Secret: the TLS key, PKCS#8 PEM.
    pub const TLS_KEY: &str = "tls.key";
    /// After the key of an external CA's certificate: when it was obtained, in seconds since 1970.
    pub const SINCE: &str = ".since";
    /// Before the key of a certificate or a private key: one that an orderer gets once the channels pin it.
    pub const NEXT: &str = "next.";
    /// Identity Secret: the certificate for encryption; absent without double certificates.
    pub const ENCRYPTION_CERT: &str = "enc.crt";
    /// Identity Secret: its key, PKCS#8 PEM.
    pub const ENCRYPTION_KEY: &str = "enc.key";
    /// Identity Secret: its earlier keys for encryption, PKCS#8 PEM.
    pub const EARLIER_ENCRYPTION_KEYS: &str = "enc-earlier.key";
    /// Contract Secret: roots of the TLS certificates of the peers with which it registers. The
    /// Secret has [`TLS_CERT`] and [`TLS_KEY`], too.
    pub const CONTRACT_ROOTS: &str = "ca.crt";
    /// Contract Secret: [`TLS_CERT`] in base64, as some contract libraries want it.
    pub const TLS_CERT_BASE64: &str = "tls.crt.base64";
    /// Contract Secret: [`TLS_KEY`] in base64.
    pub const TLS_KEY_BASE64: &str = "tls.key.base64";
    /// Contract Secret: the id of the package that the certificate is for.
    pub const PACKAGE_ID: &str = "packageId";
    /// Identity Secret and MSP ConfigMap: roots of identities.
    pub const CA_CERTS: &str = "cacerts.pem";
    /// Identity Secret and MSP ConfigMap: intermediates of identities; absent without one.
    pub const INTERMEDIATE_CERTS: &str = "intermediatecerts.pem";
    /// Identity Secret and MSP ConfigMap: roots of TLS certificates.
    pub const TLS_CA_CERTS: &str = "tlscacerts.pem";
    /// Identity Secret and MSP ConfigMap: intermediates of TLS certificates; absent without one.
    pub const TLS_INTERMEDIATE_CERTS: &str = "tlsintermediatecerts.pem";
    /// Identity Secret and MSP ConfigMap: the MSP's `config.yaml` (NodeOUs).
    pub const CONFIG: &str = "config.yaml";
    /// Identity Secret and MSP ConfigMap: revocation lists; absent while nothing is revoked.
    pub const CRLS: &str = "crls.pem";
    /// Identity Secret and MSP ConfigMap: listed administrators; only with CAs that others run.
    pub const ADMIN_CERTS: &str = "admincerts.pem";
    /// Request Secret: the signing request of a CA.
    pub const CA_REQUEST: &str = "tls.csr";
    /// CA Secret: the root, where [`CA_CERT`] ends below it, as cert-manager writes it.
    pub const CA_ROOT: &str = "ca.crt";
    /// Signer Secret: the key of [`CA_ROOT`], which issues the certificates of the signer's clients.
    pub const ROOT_KEY: &str = "ca.key";
    /// Roll-over Secret: the record, JSON.
    pub const ROLLOVER: &str = "rollover.json";
    /// Registrar Secret: the enrollment secret of `admin`.
    pub const PASSWORD: &str = "password";
    /// MSP ConfigMap: the MSP id.
    pub const MSP_ID: &str = "mspId";
    /// Settings ConfigMap: the node's settings.
    pub const SETTINGS: &str = "node.yaml";
    /// A console's settings ConfigMap: its settings.
    pub const CONSOLE_SETTINGS: &str = "console.yaml";
    /// A console's profile ConfigMap: the connection profile.
    pub const PROFILE: &str = "profile.json";
    /// Restore ConfigMap: the record, JSON.
    pub const RESTORE: &str = "restore.json";
    /// Secret with signatures: an encoded `ConfigUpdateEnvelope`.
    pub const SIGNATURE: &str = "signature.pb";
    /// Genesis ConfigMap, binary: the block.
    pub const GENESIS: &str = "genesis.block";
}

/// Paths in the container of a node or console.
pub mod path {
    /// The settings ConfigMap.
    pub const SETTINGS: &str = "/etc/weft/settings";
    /// The identity Secret: `msp` and `tls` below it.
    pub const IDENTITY: &str = "/etc/weft/identity";
    /// A peer's view of the ordering service's MSP ConfigMap.
    pub const ORDERING: &str = "/etc/weft/ordering";
    /// An orderer's certificates and credentials for Kafka's brokers.
    pub const KAFKA: &str = "/etc/weft/kafka";
    /// The keys with which a peer encrypts its ledgers.
    pub const ENCRYPTION: &str = "/etc/weft/encryption";
    /// The credentials and keys for a node's archive.
    pub const ARCHIVE_SECRETS: &str = "/etc/weft/archive";
    /// A console's files from the Secrets that its spec names.
    pub const SECRETS: &str = "/etc/weft/secrets";
    /// A console's connection profile.
    pub const PROFILE: &str = "/etc/weft/profile";
    /// The pending config updates that a console shows.
    pub const UPDATES: &str = "/etc/weft/updates";
    /// The record of issued certificates, in a console's pod.
    pub const ISSUED: &str = "/etc/weft/issued";
    /// The certificate with which a console gives and takes its records.
    pub const BACKUP_TLS: &str = "/etc/weft/backup";
    /// The volume of a node's archive.
    pub const ARCHIVE: &str = "/var/lib/weft-archive";
    /// The volume.
    pub const DATA: &str = "/var/lib/weft";
}

/// A group of nodes with CAs: an `Organization`, or the ordering service of a `LedgerNetwork`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Group {
    /// The ordering service of the network of that name.
    Ordering(String),
    /// The organization of that name.
    Organization(String),
}

impl Group {
    /// The first part of its objects' names.
    pub fn name(&self) -> String {
        match self {
            Group::Ordering(network) => format!("{network}-orderer"),
            Group::Organization(name) => without_dots(name),
        }
    }

    /// The Service for clients, and the first part of its nodes' names.
    pub fn service(&self) -> String {
        match self {
            Group::Ordering(network) => format!("{network}-orderer"),
            Group::Organization(_) => format!("{}-peer", self.name()),
        }
    }

    /// The headless Service of its nodes.
    pub fn headless(&self) -> String {
        format!("{}-nodes", self.service())
    }

    /// The node of that index.
    pub fn node(&self, index: u32) -> String {
        format!("{}-{index}", self.service())
    }

    /// The Secret of a first CA.
    pub fn ca(&self, root: RootUse) -> String {
        self.ca_of(root, 0)
    }

    /// The Secret of a CA of that generation.
    pub fn ca_of(&self, root: RootUse, generation: u32) -> String {
        format!("{}-{}", self.name(), root.label_of(generation))
    }

    /// The Secret with the record of its last roll-over.
    pub fn rollover(&self) -> String {
        format!("{}-rollover", self.name())
    }

    /// The Secret with the record of the certificates that its CAs have issued.
    pub fn issued(&self) -> String {
        format!("{}-issued", self.name())
    }

    /// The Secret with its revocation lists.
    pub fn revoked(&self) -> String {
        format!("{}-revoked", self.name())
    }

    /// Every object of its CA server.
    pub fn ca_server(&self) -> String {
        format!("{}-ca-server", self.name())
    }

    /// The Service, Deployment, settings, NetworkPolicy and budget of its signer.
    pub fn signer(&self) -> String {
        format!("{}-signer", self.name())
    }

    /// The Secret with its signer's certificate, and the CA of that signer's clients.
    pub fn signer_tls(&self) -> String {
        format!("{}-tls", self.signer())
    }

    /// The Service, StatefulSet, settings, NetworkPolicy, budget and volume of its console, and
    /// its copy in a backup.
    pub fn console(&self) -> String {
        format!("{}-console", self.name())
    }

    /// The ConfigMap with its console's connection profile.
    pub fn console_profile(&self) -> String {
        format!("{}-profile", self.console())
    }

    /// The ConfigMap with the pending config updates that its console shows.
    pub fn console_updates(&self) -> String {
        format!("{}-updates", self.console())
    }

    /// The NetworkPolicy that admits its console to the orderers.
    pub fn console_orderers(&self) -> String {
        format!("{}-orderers", self.console())
    }

    /// The Secret with which its console and the operator know each other.
    pub fn console_backup_tls(&self) -> String {
        format!("{}-backup-tls", self.console())
    }

    /// The ConfigMap with the MSP, without keys.
    pub fn msp(&self) -> String {
        format!("{}-msp", self.name())
    }

    /// The Secret of a user.
    pub fn user(&self, user: &str) -> String {
        format!("{}-user-{user}", self.name())
    }

    /// The Secret with which the contract of a `Chaincode` registers.
    pub fn contract(&self, chaincode: &str) -> String {
        format!("{}-contract-{chaincode}", self.name())
    }

    /// The Secret of the TLS ends in the pods of its contracts.
    pub fn contracts(&self) -> String {
        format!("{}-contracts", self.name())
    }

    /// The Secret with which the pods of a package fetch it and register.
    pub fn package(&self, id: &PackageId) -> String {
        format!("{}-package-{}", self.name(), package_hash(id))
    }
}

/// The host name in the certificates of a network's TLS ends. Nothing dials it: it is the same for
/// every contract and version, so that one certificate serves them all.
pub fn contracts_host(network: &str, namespace: &str) -> String {
    service_host(&format!("{network}-contracts"), namespace)
}

/// The first 32 digits of a package's hash: its id is too long for a label.
pub fn package_hash(id: &PackageId) -> String {
    id.hash().to_string().chars().take(32).collect()
}

/// Names of Services are RFC 1035 labels, which have no dots. `org1.example.com` becomes
/// `org1-example-com`, a dash and eight hexadecimal digits of its SHA-256, at most 40 characters: as
/// many as the name of an organization may have.
pub fn without_dots(name: &str) -> String {
    if !name.contains('.') {
        return name.to_owned();
    }
    let digest: String =
        Suite::P256Sha256.hash(name.as_bytes()).to_string().chars().take(8).collect();
    let kept: String = name.replace('.', "-").chars().take(31).collect();
    format!("{}-{digest}", kept.trim_end_matches('-'))
}

/// The Secret with a node's identity.
pub fn node_identity(node: &str) -> String {
    format!("{node}-identity")
}

/// The user's Secret with a certificate and its key, for a holder whose CAs others run.
pub fn given_certificate(holder: &str, root: RootUse) -> String {
    match root {
        RootUse::Identity => format!("{holder}-signing"),
        RootUse::Tls => format!("{holder}-tls"),
    }
}

/// The Service by which callers from outside reach one node.
pub fn node_access(node: &str) -> String {
    format!("{node}-access")
}

/// The ConfigMap with a channel's genesis block.
pub fn genesis(channel: &str) -> String {
    format!("{channel}-genesis")
}

/// The ConfigMap with the MSP of a network's external ordering service.
pub fn external_msp(network: &str) -> String {
    format!("{network}-orderer-external")
}

/// The ConfigMap with the record of a network's last restore.
pub fn restore(network: &str) -> String {
    format!("{network}-restore")
}

/// The ConfigMap that owns the ordering service's objects beside the network.
pub fn owners(network: &str) -> String {
    format!("{network}-orderer-owners")
}

/// The DNS domain of most clusters. Certificates always name Services in it.
pub const CLUSTER_DOMAIN: &str = "cluster.local";

/// The host by which a Service is reached from every namespace of the cluster.
pub fn service_host(service: &str, namespace: &str) -> String {
    format!("{service}.{namespace}.svc")
}

/// Every host by which a Service may be called from within the cluster, shortest first.
pub fn service_hosts(service: &str, namespace: &str) -> [String; 4] {
    [
        service.to_owned(),
        format!("{service}.{namespace}"),
        service_host(service, namespace),
        format!("{service}.{namespace}.svc.{CLUSTER_DOMAIN}"),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_of_an_organization_with_dots_have_none() {
        let group = Group::Organization("org1.example.com".to_owned());
        let name = group.name();
        assert!(name.starts_with("org1-example-com-") && name.len() == 25, "{name}");
        assert_eq!(group.node(0), format!("{name}-peer-0"));
        assert_ne!(name, without_dots("org1-example.com"));
        assert_eq!(without_dots(&"a.".repeat(20)).len(), 40);
        assert_eq!(Group::Organization("org1".to_owned()).name(), "org1");
    }
}
