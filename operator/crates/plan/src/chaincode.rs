//! The package of a chaincode, the environment of its program, and its policies as definitions have
//! them.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message;
use weft_model::{self as model, Endorsement, Link};
use weft_msp::policy::dsl;
use weft_package::host::FIXED_VARIABLES;
use weft_package::{Connection, Label, Package, PackageError, PeerRoots};
use weft_protos::peer::{ApplicationPolicy, application_policy};
use weft_types::MspId;

use crate::error::PlanError;

/// A chaincode package, with the address of the chaincode's program or with its source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackageFile {
    /// What is installed on peers.
    pub bytes: Bytes,
    /// Its id, by which the program is known to peers (`CHAINCODE_ID`).
    pub id: String,
}

impl PackageFile {
    /// The package of these bytes, with the id that the chaincode's peers give it.
    ///
    /// # Errors
    /// [`PlanError::Package`] for bytes that are no package.
    pub fn new(chaincode: &model::Chaincode, bytes: Bytes) -> Result<PackageFile, PlanError> {
        let package = Package::parse(chaincode.package_suite, &bytes)
            .map_err(|source| package_error(chaincode, source))?;
        Ok(PackageFile { id: package.id().to_string(), bytes })
    }
}

/// The packages of a chaincode, by MSP id of the organization whose peers install them. One without
/// an MSP id is for all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Packages(BTreeMap<Option<MspId>, PackageFile>);

impl Packages {
    /// The package that an organization's peers install.
    pub fn of(&self, msp_id: &MspId) -> Option<&PackageFile> {
        self.0.get(&Some(msp_id.clone())).or_else(|| self.0.get(&None))
    }
}

impl FromIterator<(Option<MspId>, PackageFile)> for Packages {
    fn from_iter<T: IntoIterator<Item = (Option<MspId>, PackageFile)>>(all: T) -> Packages {
        Packages(all.into_iter().collect())
    }
}

/// The label of a chaincode's packages.
///
/// # Errors
/// [`PlanError::Chaincode`] when name and version do not make a label.
pub fn label(name: &str, version: &str) -> Result<Label, PlanError> {
    Label::new(format!("{name}_{version}")).map_err(|error| PlanError::Chaincode {
        chaincode: name.to_owned(),
        what: error.to_string(),
    })
}

/// Makes the package of a chaincode whose program listens at `address` (`host:port`), with the
/// chaincode's indexes. Equal input gives equal bytes.
///
/// # Errors
/// As [`label`], and [`PlanError::Package`].
pub fn package(chaincode: &model::Chaincode, address: &str) -> Result<PackageFile, PlanError> {
    package_under(chaincode, address, "", PeerRoots::Organization)
}

/// As [`package`], for a program whose TLS certificate has the name `domain`, and not the host of its
/// address, and is from one of `roots`.
///
/// # Errors
/// As [`package`].
pub fn package_under(
    chaincode: &model::Chaincode,
    address: &str,
    domain: &str,
    roots: PeerRoots,
) -> Result<PackageFile, PlanError> {
    let label = label(&chaincode.name, &chaincode.version)?;
    let connection = connection(chaincode, address, domain, roots);
    let bytes = Package::build_with_indexes(&label, &connection, &chaincode.indexes)
        .map_err(|source| package_error(chaincode, source))?;
    PackageFile::new(chaincode, bytes)
}

fn connection(
    chaincode: &model::Chaincode,
    address: &str,
    domain: &str,
    roots: PeerRoots,
) -> Connection {
    let Link::Tls { root_cas } = &chaincode.link else { return Connection::plain(address) };
    Connection {
        domain: domain.to_owned(),
        root_cert: root_cas.clone().unwrap_or_default(),
        ..Connection::with_peer_tls(address, roots)
    }
}

fn package_error(chaincode: &model::Chaincode, source: PackageError) -> PlanError {
    PlanError::Package { chaincode: chaincode.name.clone(), source: Box::new(source) }
}

/// A process of a contract.
#[derive(Clone, Copy, Debug)]
pub struct Process<'a> {
    /// Id of its package.
    pub package_id: &'a str,
    /// MSP id of the organization whose peers it serves; `None` when several organizations share it.
    pub msp_id: Option<&'a str>,
    /// How it and the peers meet.
    pub meeting: Meeting<'a>,
}

/// How a contract's process and the peers meet.
#[derive(Clone, Copy, Debug)]
pub enum Meeting<'a> {
    /// It listens at this `host:port`, without TLS, and the peers dial it.
    Serves(&'a str),
    /// It dials a peer.
    Registers {
        /// The peer's `host:port` for contracts.
        peer: &'a str,
        /// PEM file with the root of the peer's TLS certificate.
        root: &'a str,
        /// PEM file with the certificate of the package. The same in base64 is beside it, in a file
        /// that ends in `.base64`.
        certificate: &'a str,
        /// PEM file with the certificate's key, and the same in base64 beside it.
        key: &'a str,
    },
}

/// The environment of a contract's process: what Fabric gives to a contract that the peer starts
/// (`core/container/dockercontroller`, `GetEnv`), that an external builder runs (`cc_launcher.md`),
/// or that runs as a service (`cc_service.md`; test-network, `deployCCAAS.sh`), so that programs on
/// every contract library start unchanged. `CORE_CHAINCODE_LOGGING_FORMAT` is left out: no library
/// reads it any more. The time zone and the locale are fixed.
pub fn environment(process: Process<'_>) -> Vec<(&'static str, String)> {
    let id = || process.package_id.to_owned();
    let mut all = vec![("CORE_CHAINCODE_ID_NAME", id())];
    match process.meeting {
        Meeting::Serves(address) => all.extend([
            ("CHAINCODE_ID", id()),
            ("CHAINCODE_SERVER_ADDRESS", address.to_owned()),
            // Node's `fabric-chaincode-node server` takes its options from these.
            ("CORE_CHAINCODE_ID", id()),
            ("CORE_CHAINCODE_ADDRESS", address.to_owned()),
            ("CORE_PEER_TLS_ENABLED", "false".to_owned()),
            // Of the samples in Go; what they do without it differs.
            ("CHAINCODE_TLS_DISABLED", "true".to_owned()),
        ]),
        Meeting::Registers { peer, root, certificate, key } => all.extend([
            ("CORE_PEER_ADDRESS", peer.to_owned()),
            ("CORE_PEER_TLS_ENABLED", "true".to_owned()),
            ("CORE_PEER_TLS_ROOTCERT_FILE", root.to_owned()),
            ("CORE_TLS_CLIENT_CERT_FILE", certificate.to_owned()),
            ("CORE_TLS_CLIENT_KEY_FILE", key.to_owned()),
            ("CORE_TLS_CLIENT_CERT_PATH", format!("{certificate}.base64")),
            ("CORE_TLS_CLIENT_KEY_PATH", format!("{key}.base64")),
        ]),
    }
    all.extend(process.msp_id.map(|id| ("CORE_PEER_LOCALMSPID", id.to_owned())));
    // Fabric's defaults (`sampleconfig/core.yaml`).
    all.extend([
        ("CORE_CHAINCODE_LOGGING_LEVEL", "info".to_owned()),
        ("CORE_CHAINCODE_LOGGING_SHIM", "warning".to_owned()),
    ]);
    all.extend(FIXED_VARIABLES.map(|(name, value)| (name, value.to_owned())));
    all
}

/// The encoded `ApplicationPolicy` of a chaincode.
///
/// # Errors
/// [`PlanError::Chaincode`] when the text of a policy does not parse.
pub fn policy(chaincode: &model::Chaincode) -> Result<Bytes, PlanError> {
    let policy = application_policy(chaincode, "spec.endorsementPolicy", &chaincode.endorsement)?;
    Ok(policy.encode_to_vec().into())
}

/// A policy of a chaincode as definitions have it; `field` is where the spec says it.
///
/// # Errors
/// [`PlanError::Chaincode`] when its text does not parse.
pub(crate) fn application_policy(
    chaincode: &model::Chaincode,
    field: &str,
    policy: &Endorsement,
) -> Result<ApplicationPolicy, PlanError> {
    use application_policy::Type;
    let kind = match policy {
        Endorsement::ChannelPolicy(path) => Type::ChannelConfigPolicyReference(path.clone()),
        Endorsement::Signature(text) => {
            let envelope = dsl::parse(text).map_err(|error| PlanError::Chaincode {
                chaincode: chaincode.name.clone(),
                what: format!("{field}: {error}"),
            })?;
            Type::SignaturePolicy(envelope)
        }
    };
    Ok(ApplicationPolicy { r#type: Some(kind) })
}

#[cfg(test)]
mod tests {
    use weft_package::Reach;

    use super::*;

    fn chaincode(version: &str) -> model::Chaincode {
        model::Chaincode {
            name: "asset".to_owned(),
            version: version.to_owned(),
            program: model::Program::Image("asset:1".to_owned()),
            link: Link::Plain,
            shared: false,
            env: Vec::new(),
            endorsement: Endorsement::ChannelPolicy(model::DEFAULT_ENDORSEMENT.to_owned()),
            init_required: false,
            startup_timeout: std::time::Duration::from_secs(60),
            package_suite: weft_crypto::Suite::P256Sha256,
            init: Vec::new(),
            working_dir: None,
            indexes: Vec::new(),
            drops_leftover_indexes: false,
            prebuilt: false,
            replicas: 1,
            collections: Vec::new(),
        }
    }

    #[test]
    fn the_package_follows_from_name_version_and_address_alone() {
        let first = package(&chaincode("1.0"), "asset-a.ns.svc:9999").unwrap();
        assert_eq!(first, package(&chaincode("1.0"), "asset-a.ns.svc:9999").unwrap());
        assert!(first.id.starts_with("asset_1.0:"), "{}", first.id);
        assert_ne!(first.id, package(&chaincode("1.0"), "asset-b.ns.svc:9999").unwrap().id);
        assert!(package(&chaincode("not a label"), "a:1").is_err());
    }

    /// The id that the releases give it. Another one would restart contracts at an upgrade.
    #[test]
    fn a_contract_without_indexes_keeps_its_package_id() {
        let id = package(&chaincode("1.0"), "localhost:9999").unwrap().id;
        assert_eq!(
            id,
            "asset_1.0:47b1c0019f3fb3f6f70925544b67547887e33338e87bedb4223437b83bb6994a"
        );
    }

    #[test]
    fn a_package_with_tls_names_the_roots_and_has_no_key() {
        let dialled = |chaincode: &model::Chaincode| {
            let made =
                package_under(chaincode, "a:1", "contracts", PeerRoots::Organization).unwrap();
            Package::parse(chaincode.package_suite, &made.bytes).unwrap().reach().unwrap()
        };
        let expected = |roots| {
            let connection = Connection::with_peer_tls("a:1", roots);
            Reach::Dialled(Connection { domain: "contracts".to_owned(), ..connection })
        };
        assert_eq!(dialled(&chaincode("1.0")), Reach::Dialled(Connection::plain("a:1")));
        let own = model::Chaincode { link: Link::Tls { root_cas: None }, ..chaincode("1.0") };
        assert_eq!(dialled(&own), expected(PeerRoots::Organization));
    }

    #[test]
    fn indexes_go_into_the_package() {
        let index = weft_package::IndexFile {
            collection: Some("prices".to_owned()),
            name: format!("{}.json", "a".repeat(90)),
            content: Bytes::from_static(br#"{"index":{"fields":["owner"]}}"#),
        };
        let indexed = model::Chaincode { indexes: vec![index], ..chaincode("1.0") };
        let made = package(&indexed, "a:1").unwrap();
        let read = Package::parse(indexed.package_suite, &made.bytes).unwrap();
        assert_eq!(read.index_files().unwrap(), indexed.indexes);
    }

    #[test]
    fn an_organization_has_its_own_package_or_the_one_of_all() {
        let [one, other] = ["OneMSP", "OtherMSP"].map(|id| MspId::new(id).unwrap());
        let made = |address: &str| package(&chaincode("1.0"), address).unwrap();
        let own = Packages::from_iter([(Some(one.clone()), made("one:1"))]);
        assert_eq!((own.of(&one), own.of(&other)), (Some(&made("one:1")), None));
        let shared = Packages::from_iter([(None, made("all:1"))]);
        assert_eq!((shared.of(&one), shared.of(&other)), (Some(&made("all:1")), shared.of(&one)));
    }

    const ID: &str = "asset_1.0:0123abcd";

    fn given(msp_id: Option<&str>, meeting: Meeting<'_>) -> Vec<String> {
        let all = environment(Process { package_id: ID, msp_id, meeting });
        all.into_iter().map(|(name, value)| format!("{name}={value}")).collect()
    }

    #[test]
    fn a_service_gets_what_every_library_reads() {
        let expected = [
            "CORE_CHAINCODE_ID_NAME=asset_1.0:0123abcd",
            "CHAINCODE_ID=asset_1.0:0123abcd",
            "CHAINCODE_SERVER_ADDRESS=0.0.0.0:9999",
            "CORE_CHAINCODE_ID=asset_1.0:0123abcd",
            "CORE_CHAINCODE_ADDRESS=0.0.0.0:9999",
            "CORE_PEER_TLS_ENABLED=false",
            "CHAINCODE_TLS_DISABLED=true",
            "CORE_PEER_LOCALMSPID=Org1MSP",
            "CORE_CHAINCODE_LOGGING_LEVEL=info",
            "CORE_CHAINCODE_LOGGING_SHIM=warning",
            "TZ=UTC",
            "LANG=C.UTF-8",
            "LC_ALL=C.UTF-8",
            "JDK_JAVA_OPTIONS=-Duser.country=US",
        ];
        let serves = Meeting::Serves("0.0.0.0:9999");
        assert_eq!(given(Some("Org1MSP"), serves), expected);
        // Shared by organizations, it belongs to none.
        let shared: Vec<_> = expected.into_iter().filter(|one| !one.contains("MSP")).collect();
        assert_eq!(given(None, serves), shared);
    }

    #[test]
    fn a_contract_that_registers_gets_its_peer_and_certificate() {
        let registers = Meeting::Registers {
            peer: "localhost:7052",
            root: "/c/ca.crt",
            certificate: "/c/client.crt",
            key: "/c/client.key",
        };
        let expected = [
            "CORE_CHAINCODE_ID_NAME=asset_1.0:0123abcd",
            "CORE_PEER_ADDRESS=localhost:7052",
            "CORE_PEER_TLS_ENABLED=true",
            "CORE_PEER_TLS_ROOTCERT_FILE=/c/ca.crt",
            "CORE_TLS_CLIENT_CERT_FILE=/c/client.crt",
            "CORE_TLS_CLIENT_KEY_FILE=/c/client.key",
            "CORE_TLS_CLIENT_CERT_PATH=/c/client.crt.base64",
            "CORE_TLS_CLIENT_KEY_PATH=/c/client.key.base64",
            "CORE_PEER_LOCALMSPID=Org1MSP",
            "CORE_CHAINCODE_LOGGING_LEVEL=info",
            "CORE_CHAINCODE_LOGGING_SHIM=warning",
            "TZ=UTC",
            "LANG=C.UTF-8",
            "LC_ALL=C.UTF-8",
            "JDK_JAVA_OPTIONS=-Duser.country=US",
        ];
        assert_eq!(given(Some("Org1MSP"), registers), expected);
    }
}
