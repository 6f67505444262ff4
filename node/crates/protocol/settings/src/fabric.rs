//! Settings in Fabric's words: `orderer.yaml` with `ORDERER_*`, and `core.yaml` with `CORE_*`.
//!
//! Both are brought to the names of the variables first, as Fabric matches keys whatever their case.
//! Those with a meaning here become overrides of Weft's settings; the others are reported.

mod spelling;

use std::collections::BTreeMap;

use serde_yaml::{Mapping, Value};
use weft_yaml::{Document, YamlError, scalar};

use crate::{
    ExternalBuilder, KnownPeer, OrdererSettings, PeerSettings, Problem, Settings, SettingsError,
    builders, override_names,
};

/// Settings that Fabric has a file for.
pub trait FromFabric: Settings {
    /// The file's name, without its ending.
    const FILE: &str;
    /// The first word of the variables.
    const PREFIX: &str;
    /// Whether an empty variable clears the file's value. Otherwise it counts as not set.
    const EMPTY_OVERRIDES: bool;

    /// Takes the values that have a meaning here.
    fn take(values: &mut Values);
}

/// Reads Fabric's file, which may be empty, then its variables, then Weft's. Also returns the names of
/// those of Fabric's settings that are without effect.
///
/// # Errors
/// [`SettingsError`] names the setting at fault.
pub fn load<T: FromFabric>(
    yaml: &str,
    env: &[(String, String)],
) -> Result<(T, Vec<String>), SettingsError> {
    let whole = |source| SettingsError::Yaml { path: format!("{}.yaml", T::FILE), source };
    let file = Document::first(yaml).map_err(whole)?;
    let document = file.value().and_then(weft_yaml::from_value::<Option<Mapping>>);
    let document = Value::Mapping(document.map_err(whole)?.unwrap_or_default());
    let mut values = Values::default();
    flatten(T::PREFIX.to_owned(), &document, &mut values.left);
    let is_fabrics = |name: &str| {
        name.split('_').next() == Some(T::PREFIX) || name.starts_with("FABRIC_LOGGING_")
    };
    let set = env.iter().filter(|(_, value)| T::EMPTY_OVERRIDES || !value.is_empty());
    values.left.extend(set.filter(|(name, _)| is_fabrics(name)).cloned());
    values.left.retain(|_, value| !value.is_empty());

    T::take(&mut values);
    values.take_shared(T::PREFIX);
    if !values.problems.is_empty() {
        return Err(SettingsError::Invalid(values.problems));
    }
    let defaults = serde_yaml::to_value(T::default()).map_err(|error| whole(error.into()))?;
    let overrides = override_names::<T>().into_iter().filter_map(|(name, path)| {
        let (_, text) = values.taken.get(path.as_str())?;
        let default = path.split('.').fold(&defaults, |section, key| &section[key]);
        Some((name, spelling::convert(&path, default, text)?))
    });
    let unread = file.is_followed().then(|| format!("{}.yaml(after its first document)", T::FILE));
    let yaml = values.lists().map_err(whole)?;
    match T::load(&yaml, overrides.chain(env.iter().cloned())) {
        Ok(settings) => Ok((settings, unread.into_iter().chain(values.left.into_keys()).collect())),
        Err(error) => Err(values.in_fabrics_words(error)),
    }
}

fn flatten(name: String, value: &Value, found: &mut BTreeMap<String, String>) {
    let Value::Mapping(fields) = value else {
        found.insert(name, text(value));
        return;
    };
    for (key, value) in fields {
        flatten(format!("{name}_{}", text(key).to_uppercase().replace('.', "_")), value, found);
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Sequence(items) if items.iter().all(Value::is_null) => String::new(),
        Value::Sequence(items) if !items.iter().any(Value::is_mapping) => {
            format!("[{}]", items.iter().map(text).collect::<Vec<_>>().join(","))
        }
        other => serde_yaml::to_string(other).unwrap_or_default().trim().to_owned(),
    }
}

/// Fabric's settings on their way to Weft's.
#[derive(Default)]
pub struct Values {
    /// By the name of the variable.
    left: BTreeMap<String, String>,
    /// By the path of Weft's setting: Fabric's name, and the value.
    taken: BTreeMap<&'static str, (String, String)>,
    /// Fabric's name of the settings that it did not set.
    absent: BTreeMap<&'static str, String>,
    /// A setting that no variable of Weft stands for.
    known_peers: Vec<KnownPeer>,
    external_builders: Vec<ExternalBuilder>,
    problems: Vec<Problem>,
}

impl Values {
    fn map(&mut self, name: &str, path: &'static str, meaning: impl FnOnce(String) -> String) {
        match self.left.remove(name) {
            Some(value) => self.set(name, path, meaning(value)),
            None => drop(self.absent.insert(path, name.to_owned())),
        }
    }

    fn set(&mut self, name: &str, path: &'static str, value: String) {
        self.taken.insert(path, (name.to_owned(), value));
    }

    /// Settings with the same meaning in both.
    fn rename(&mut self, prefix: &str, names: &[(&str, &'static str)]) {
        for (name, path) in names {
            self.map(&format!("{prefix}_{name}"), path, |value| value);
        }
    }

    fn list(&mut self, name: &str, path: &'static str) {
        self.map(name, path, |value| spelling::items(&value).join(","));
    }

    /// A value that is no boolean is passed on, and refused there.
    fn client_auth(&mut self, name: &str, path: &'static str) {
        self.map(name, path, |value| match scalar::boolean(&value) {
            Some(true) => "required".to_owned(),
            Some(false) => "optional".to_owned(),
            None => value,
        });
    }

    fn or(&mut self, name: &str, default: &str) -> String {
        self.left.remove(name).unwrap_or_else(|| default.to_owned())
    }

    /// A setting of which Weft has one value, and without which the node would be another one.
    fn require(&mut self, name: &str, only: &str, why: &str) {
        let value = self.or(name, only);
        let value = scalar::boolean(&value).map_or(value, |flag| flag.to_string());
        if !value.eq_ignore_ascii_case(only) {
            let reason = format!("must be {only}: {why}");
            self.problems.push(Problem { path: name.to_owned(), reason });
        }
    }

    fn take_security(&mut self, prefix: &str, client_roots: &str) {
        self.require(&format!("{prefix}_TLS_ENABLED"), "true", "nodes always use TLS");
        let instead = "for a key in a token, put its PKCS#11 URI into the MSP's keystore";
        self.require(&format!("{prefix}_BCCSP_DEFAULT"), "SW", instead);
        self.client_auth(&format!("{prefix}_TLS_CLIENTAUTHREQUIRED"), "tls.clientAuth");
        // Fabric opens them only then, and its sample names a file that need not exist.
        if self.value("tls.clientAuth") == "required" {
            self.list(&format!("{prefix}_TLS_{client_roots}"), "tls.clientRootCas");
        }
    }

    fn value(&self, path: &str) -> String {
        self.taken.get(path).map(|(_, value)| value.clone()).unwrap_or_default()
    }

    /// The organization's other peers. A peer that has none names itself.
    fn take_bootstrap(&mut self) {
        let (own, msp_id) = (self.value("externalAddress"), self.value("msp.id"));
        let listen = spelling::with_local_host(&self.value("listen"), "127.0.0.1");
        for address in spelling::items(&self.or("CORE_PEER_GOSSIP_BOOTSTRAP", "")) {
            if address != own && address != listen {
                self.known_peers
                    .push(KnownPeer { address: address.to_owned(), msp_id: msp_id.clone() });
            }
        }
    }

    /// Lowers the limits that Fabric has no setting for, so that they fit into a smaller message.
    fn fit_into_messages(&mut self) {
        const NAME: &str = "CORE_PEER_MAXRECVMSGSIZE";
        let size = scalar::integer(&self.value("limits.maxMessageBytes"));
        let size = size.and_then(|size| usize::try_from(size).ok());
        let Some(size) = size.filter(|size| *size > 0) else { return };
        let defaults = PeerSettings::default();
        let package = size.min(defaults.chaincode.max_package_bytes);
        let private = (size / 2).min(defaults.private_data.max_bytes);
        self.set(NAME, "chaincode.maxPackageBytes", package.to_string());
        self.set(NAME, "privateData.maxBytes", private.to_string());
    }

    fn take_external_builders(&mut self) {
        const NAME: &str = "CORE_CHAINCODE_EXTERNALBUILDERS";
        match builders::from_fabric(&self.or(NAME, "[]")) {
            Ok(builders) => self.external_builders = builders,
            Err(error) => {
                let reason = format!("must be a list of builders: {error}");
                self.problems.push(Problem { path: NAME.to_owned(), reason });
            }
        }
    }

    /// The settings that have no variable, as YAML.
    fn lists(&self) -> Result<String, YamlError> {
        let mut lists = BTreeMap::new();
        if !self.known_peers.is_empty() {
            lists.insert("knownPeers", serde_yaml::to_value(&self.known_peers)?);
        }
        if !self.external_builders.is_empty() {
            let chaincode = BTreeMap::from([("externalBuilders", &self.external_builders)]);
            lists.insert("chaincode", serde_yaml::to_value(chaincode)?);
        }
        Ok(serde_yaml::to_string(&lists)?)
    }

    fn take_shared(&mut self, prefix: &str) {
        let operations = format!("{prefix}_OPERATIONS");
        self.rename(
            &operations,
            &[("LISTENADDRESS", "operations.listen"), ("TLS_ENABLED", "operations.tls.enabled")],
        );
        self.client_auth(
            &format!("{operations}_TLS_CLIENTAUTHREQUIRED"),
            "operations.tls.clientAuth",
        );
        self.rename("FABRIC_LOGGING", &[("SPEC", "logging.spec")]);
        if self.left.get("FABRIC_LOGGING_FORMAT").is_some_and(|format| format == "json") {
            self.rename("FABRIC_LOGGING", &[("FORMAT", "logging.format")]);
        }
    }

    fn in_fabrics_words(&self, mut error: SettingsError) -> SettingsError {
        let taken = |path: &str| self.taken.get(path).map(|(name, _)| name);
        match &mut error {
            SettingsError::Override { variable, path, .. } => {
                if let Some(name) = taken(path) {
                    variable.clone_from(name);
                }
            }
            SettingsError::Invalid(problems) => {
                for Problem { path, .. } in problems {
                    if let Some(name) = taken(path).or(self.absent.get(path.as_str())) {
                        *path = format!("{name} ({path})");
                    }
                }
            }
            SettingsError::Yaml { .. } => {}
        }
        error
    }
}

/// Fabric's nodes may name no address of their own but the one that they listen at.
fn dialable(address: String) -> String {
    spelling::with_local_host(&address, "localhost")
}

impl FromFabric for OrdererSettings {
    const FILE: &str = "orderer";
    const PREFIX: &str = "ORDERER";
    const EMPTY_OVERRIDES: bool = false;

    fn take(values: &mut Values) {
        const HOST: &str = "ORDERER_GENERAL_LISTENADDRESS";
        let host = values.or(HOST, "127.0.0.1");
        let port = values.or("ORDERER_GENERAL_LISTENPORT", "0");
        let port = match scalar::integer(&port) {
            Some(0) => "7050".to_owned(),
            Some(number) => number.to_string(),
            None => port,
        };
        values.set("ORDERER_GENERAL_LOCALMSPDIR", "msp.dir", "msp".to_owned());
        values.set(HOST, "listen", format!("{host}:{port}"));
        values.set(HOST, "externalAddress", dialable(format!("{host}:{port}")));
        values.set(
            "ORDERER_FILELEDGER_LOCATION",
            "dataDir",
            "/var/hyperledger/production/orderer".to_owned(),
        );
        values.take_security("ORDERER_GENERAL", "CLIENTROOTCAS");
        values.require("ORDERER_GENERAL_BOOTSTRAPMETHOD", "none", "there is no system channel");
        values.list("ORDERER_GENERAL_TLS_ROOTCAS", "tls.rootCas");
        values.list("ORDERER_ADMIN_TLS_CLIENTROOTCAS", "participation.rootCas");
        values.list("ORDERER_OPERATIONS_TLS_CLIENTROOTCAS", "operations.tls.clientRootCas");
        values.rename(
            "ORDERER",
            &[
                ("GENERAL_LOCALMSPID", "msp.id"),
                ("GENERAL_LOCALMSPDIR", "msp.dir"),
                ("GENERAL_TLS_CERTIFICATE", "tls.cert"),
                ("GENERAL_TLS_PRIVATEKEY", "tls.key"),
                ("GENERAL_MAXRECVMSGSIZE", "limits.maxMessageBytes"),
                ("GENERAL_AUTHENTICATION_TIMEWINDOW", "limits.timeWindow"),
                ("GENERAL_CLUSTER_SENDBUFFERSIZE", "cluster.sendBuffer"),
                ("GENERAL_CLUSTER_DIALTIMEOUT", "cluster.dialTimeout"),
                ("GENERAL_CLUSTER_RPCTIMEOUT", "cluster.rpcTimeout"),
                ("FILELEDGER_LOCATION", "dataDir"),
                ("ADMIN_LISTENADDRESS", "participation.listen"),
                ("OPERATIONS_TLS_CERTIFICATE", "operations.tls.cert"),
                ("OPERATIONS_TLS_PRIVATEKEY", "operations.tls.key"),
                ("CONSENSUS_TICKINTERVALOVERRIDE", "raft.tickInterval"),
            ],
        );
    }
}

impl FromFabric for PeerSettings {
    const FILE: &str = "core";
    const PREFIX: &str = "CORE";
    const EMPTY_OVERRIDES: bool = true;

    fn take(values: &mut Values) {
        values.set("CORE_PEER_FILESYSTEMPATH", "dataDir", "/var/hyperledger/production".to_owned());
        values.map("CORE_PEER_GOSSIP_EXTERNALENDPOINT", "externalAddress", dialable);
        if !values.taken.contains_key("externalAddress") {
            values.map("CORE_PEER_ADDRESS", "externalAddress", dialable);
        }
        values.take_security("CORE_PEER", "CLIENTROOTCAS_FILES");
        // Fabric takes every other name for LevelDB.
        values.map("CORE_LEDGER_STATE_STATEDATABASE", "ledger.couchdbCompatibility", |database| {
            database.eq_ignore_ascii_case("CouchDB").to_string()
        });
        values.map("CORE_CHAINCODE_MODE", "chaincode.development", |mode| {
            (mode == "dev").to_string()
        });
        values.list("CORE_OPERATIONS_TLS_CLIENTROOTCAS_FILES", "operations.tls.clientRootCas");
        values.rename(
            "CORE",
            &[
                ("PEER_LOCALMSPID", "msp.id"),
                ("PEER_MSPCONFIGPATH", "msp.dir"),
                ("PEER_LISTENADDRESS", "listen"),
                ("PEER_CHAINCODELISTENADDRESS", "chaincode.listen"),
                ("PEER_TLS_CERT_FILE", "tls.cert"),
                ("PEER_TLS_KEY_FILE", "tls.key"),
                ("PEER_TLS_ROOTCERT_FILE", "tls.rootCas"),
                ("PEER_FILESYSTEMPATH", "dataDir"),
                ("PEER_MAXRECVMSGSIZE", "limits.maxMessageBytes"),
                ("PEER_AUTHENTICATION_TIMEWINDOW", "limits.timeWindow"),
                ("PEER_GATEWAY_ENABLED", "gateway.enabled"),
                ("PEER_GATEWAY_ENDORSEMENTTIMEOUT", "gateway.endorsementTimeout"),
                ("PEER_GATEWAY_BROADCASTTIMEOUT", "gateway.broadcastTimeout"),
                ("PEER_DISCOVERY_ENABLED", "discovery.enabled"),
                ("PEER_DISCOVERY_ORGMEMBERSALLOWEDACCESS", "discovery.orgMembersAllowedAccess"),
                ("PEER_VALIDATORPOOLSIZE", "validation.workers"),
                ("PEER_GOSSIP_PVTDATA_PULLRETRYTHRESHOLD", "privateData.pullTimeout"),
                ("PEER_GOSSIP_PVTDATA_PUSHACKTIMEOUT", "privateData.pushTimeout"),
                ("PEER_GOSSIP_PVTDATA_RECONCILESLEEPINTERVAL", "privateData.reconcileInterval"),
                ("PEER_CHAINCODEADDRESS", "chaincode.externalAddress"),
                ("CHAINCODE_EXECUTETIMEOUT", "chaincode.executeTimeout"),
                ("CHAINCODE_INSTALLTIMEOUT", "chaincode.installTimeout"),
                ("CHAINCODE_STARTUPTIMEOUT", "chaincode.launchTimeout"),
                ("LEDGER_STATE_TOTALQUERYLIMIT", "ledger.totalQueryLimit"),
                ("LEDGER_HISTORY_ENABLEHISTORYDATABASE", "ledger.history"),
                ("LEDGER_SNAPSHOTS_ROOTDIR", "ledger.snapshotDir"),
                ("OPERATIONS_TLS_CERT_FILE", "operations.tls.cert"),
                ("OPERATIONS_TLS_KEY_FILE", "operations.tls.key"),
            ],
        );
        values.fit_into_messages();
        values.take_bootstrap();
        values.take_external_builders();
        // The clients' CAs may be those of other organizations, which must not vouch for contracts.
        values.set(
            "CORE_PEER_TLS_ROOTCERT_FILE",
            "chaincode.clientRootCas",
            values.value("tls.rootCas"),
        );
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::ClientAuth;

    const CORE: &str = "peer: {localMspId: A, mspConfigPath: msp, address: '0.0.0.0:7051', id: p, \
        tls: {cert: {file: c}, key: {file: k}, rootcert: {file: r}, clientRootCAs: {files: [a, b]}}}";

    fn with<T: FromFabric>(yaml: &str, env: &[(&str, &str)]) -> Result<(T, Vec<String>), String> {
        let env: Vec<_> =
            env.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        load(yaml, &env).map_err(|error| error.to_string())
    }

    #[test]
    fn fabrics_variables_override_its_file_and_ours_both() {
        let env = [
            ("CORE_PEER_LOCALMSPID", "B"),
            ("WEFT_MSP_DIR", "ours"),
            ("CORE_PEER_MSPCONFIGPATH", "theirs"),
            ("CORE_PEER_TLS_CLIENTAUTHREQUIRED", "True"),
            ("CORE_CHAINCODE_MODE", "dev"),
            ("CORE_VM_ENDPOINT", "unix:///docker.sock"),
            ("CORE_PEER_GOSSIP_BOOTSTRAP", "localhost:7051 other:7051"),
            ("COREPACK_HOME", "/"),
        ];
        let (peer, ignored) = with::<PeerSettings>(CORE, &env).unwrap();
        assert_eq!((&*peer.msp.id, &*peer.msp.dir), ("B", Path::new("ours")));
        assert_eq!(peer.external_address, "localhost:7051");
        assert_eq!(peer.tls.client_root_cas, ["a", "b"].map(Path::new));
        assert_eq!(
            (peer.tls.client_auth, peer.chaincode.development),
            (ClientAuth::Required, true)
        );
        assert_eq!(ignored, ["CORE_PEER_ID", "CORE_VM_ENDPOINT"]);
        assert_eq!(peer.chaincode.client_root_cas, [Path::new("r")]);
        assert_eq!(
            peer.known_peers,
            [KnownPeer { address: "other:7051".into(), msp_id: "B".into() }]
        );
        assert!(with::<PeerSettings>(CORE, &[]).unwrap().0.tls.client_root_cas.is_empty());
    }

    const ORDERER: &str = "General: {LocalMSPID: A, TLS: {Certificate: c, PrivateKey: k, \
        RootCAs: [my certs/r], ClientAuthRequired: true, ClientRootCAs: [r]}}";

    /// Fabric's variable, its value, the path of Weft's setting, and that one's value.
    fn check_values<T: FromFabric>(yaml: &str, cases: &[(&str, &str, &str, &str)]) {
        for (name, value, path, expected) in cases {
            let name = format!("{}_{name}", T::PREFIX);
            let (settings, _) = with::<T>(yaml, &[(&name, value)]).unwrap();
            let settings = serde_yaml::to_value(settings).unwrap();
            let found = path.split('.').fold(&settings, |section, key| &section[key]);
            assert_eq!(text(found), *expected, "{name}={value}");
        }
    }

    #[test]
    fn a_peers_values_mean_what_they_mean_in_fabric() {
        check_values::<PeerSettings>(
            CORE,
            &[
                ("PEER_LISTENADDRESS", ":7051", "listen", "0.0.0.0:7051"),
                ("OPERATIONS_LISTENADDRESS", ":9443", "operations.listen", "0.0.0.0:9443"),
                ("PEER_ADDRESS", "[::]:7051", "externalAddress", "localhost:7051"),
                ("PEER_TLS_ENABLED", "1", "tls.cert", "c"),
                ("PEER_TLS_CLIENTAUTHREQUIRED", "T", "tls.clientAuth", "required"),
                ("PEER_GATEWAY_ENABLED", "0", "gateway.enabled", "false"),
                ("PEER_MAXRECVMSGSIZE", "0x400000", "chaincode.maxPackageBytes", "4194304"),
                ("PEER_VALIDATORPOOLSIZE", "-1", "validation.workers", "0"),
                ("PEER_AUTHENTICATION_TIMEWINDOW", "0", "limits.timeWindow", "15m"),
                ("CHAINCODE_EXECUTETIMEOUT", "300", "chaincode.executeTimeout", "30s"),
                ("CHAINCODE_INSTALLTIMEOUT", "7000000000", "chaincode.installTimeout", "7s"),
                ("CHAINCODE_STARTUPTIMEOUT", "1s", "chaincode.launchTimeout", "5s"),
            ],
        );
    }

    #[test]
    fn an_orderers_values_mean_what_they_mean_in_fabric() {
        check_values::<OrdererSettings>(
            ORDERER,
            &[
                ("GENERAL_TLS_CLIENTAUTHREQUIRED", "", "tls.clientAuth", "required"),
                ("GENERAL_TLS_ROOTCAS", "", "tls.rootCas", "[my certs/r]"),
                ("GENERAL_TLS_ROOTCAS", "[a b, c]", "tls.rootCas", "[a b,c]"),
                ("GENERAL_LOCALMSPDIR", "", "msp.dir", "msp"),
                ("GENERAL_LISTENPORT", "0", "listen", "127.0.0.1:7050"),
                ("GENERAL_LISTENADDRESS", "[::]", "externalAddress", "localhost:7050"),
                ("GENERAL_MAXRECVMSGSIZE", "0", "limits.maxMessageBytes", "104857600"),
                ("ADMIN_LISTENADDRESS", ":7053", "participation.listen", "0.0.0.0:7053"),
            ],
        );
    }

    #[test]
    fn no_part_of_a_file_is_passed_over_in_silence() {
        let yaml =
            format!("\u{feff}{CORE}\nchaincode.mode: dev\n---\npeer: {{localMspId: B}}\n---\n");
        let (peer, ignored) = with::<PeerSettings>(&yaml, &[]).unwrap();
        assert!(peer.chaincode.development);
        assert_eq!(peer.msp.id, "A");
        assert_eq!(ignored[0], "core.yaml(after its first document)");
        let error = with::<PeerSettings>("peer=1", &[]).unwrap_err();
        assert!(error.contains("core.yaml: invalid type"), "{error}");
    }

    #[test]
    fn external_builders_come_from_the_file_or_the_variable() {
        let builders = "[{name: one, path: /a, propagateEnvironment: [X]}, {Path: /opt/two}]";
        let yaml =
            format!("{CORE}\nchaincode: {{installTimeout: 7s, externalBuilders: {builders}}}");
        let from_file = with::<PeerSettings>(&yaml, &[]).unwrap().0.chaincode;
        let [one, two] = from_file.external_builders.as_slice() else { panic!("{from_file:?}") };
        assert_eq!((&*one.name, &*one.propagate_environment[0]), ("one", "X"));
        assert_eq!((&*two.name, &*two.path), ("two", Path::new("/opt/two")));
        assert_eq!(from_file.install_timeout.as_secs(), 7);

        let variable = [("CORE_CHAINCODE_EXTERNALBUILDERS", builders)];
        let from_variable = with::<PeerSettings>(CORE, &variable).unwrap().0.chaincode;
        assert_eq!(from_variable.external_builders, from_file.external_builders);
    }

    #[test]
    fn an_error_names_fabrics_variable() {
        for (name, value) in [
            ("CORE_PEER_TLS_ENABLED", "false"),
            ("CORE_PEER_BCCSP_DEFAULT", "PKCS11"),
            ("CORE_PEER_TLS_CLIENTAUTHREQUIRED", "perhaps"),
            ("CORE_PEER_LISTENADDRESS", "nowhere"),
            ("CORE_PEER_LOCALMSPID", ""),
        ] {
            let error = with::<PeerSettings>(CORE, &[(name, value)]).unwrap_err();
            assert!(error.contains(name), "{error}");
        }
    }

    #[test]
    fn every_path_is_a_setting() {
        fn check<T: FromFabric>() {
            let mut values = Values::default();
            T::take(&mut values);
            values.take_shared(T::PREFIX);
            for path in values.absent.keys().chain(values.taken.keys()) {
                assert!(override_names::<T>().iter().any(|(_, known)| known == path), "{path}");
            }
        }
        check::<OrdererSettings>();
        check::<PeerSettings>();
    }
}
