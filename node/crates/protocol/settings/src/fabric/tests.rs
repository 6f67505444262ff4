use std::path::Path;

use super::*;
use crate::{ClientAuth, OrdererSettings, PeerSettings};

const CORE: &str = "peer: {localMspId: A, mspConfigPath: msp, address: '0.0.0.0:7051', id: p, \
    tls: {cert: {file: c}, key: {file: k}, rootcert: {file: r}, clientRootCAs: {files: [a, b]}}}";

fn with<T: FromFabric>(yaml: &str, env: &[(&str, &str)]) -> Result<(T, Vec<String>), String> {
    taken(yaml, env).map(|taken| (taken.settings, taken.without_effect))
}

fn taken<T: FromFabric>(yaml: &str, env: &[(&str, &str)]) -> Result<Taken<T>, String> {
    let env: Vec<_> =
        env.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    load_with_findings(yaml, &env).map_err(|error| error.to_string())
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
    assert_eq!((peer.tls.client_auth, peer.chaincode.development), (ClientAuth::Required, true));
    assert_eq!(ignored, ["CORE_PEER_ID", "CORE_VM_ENDPOINT"]);
    assert_eq!(peer.chaincode.client_root_cas, [Path::new("r")]);
    assert_eq!(peer.known_peers, [KnownPeer { address: "other:7051".into(), msp_id: "B".into() }]);
    assert!(with::<PeerSettings>(CORE, &[]).unwrap().0.tls.client_root_cas.is_empty());
}

#[test]
fn a_peer_starts_with_any_list_of_bootstrap_peers() {
    let read = |list| {
        let read = taken::<PeerSettings>(CORE, &[("CORE_PEER_GOSSIP_BOOTSTRAP", list)]).unwrap();
        let known = Vec::from_iter(read.settings.known_peers.into_iter().map(|peer| peer.address));
        (known.join(" "), read.findings.len())
    };
    assert_eq!(read("\"a:7051 b:8051\""), ("a:7051 b:8051".to_owned(), 0));
    assert_eq!(read("a b:8051 grpc://c:1"), ("b:8051".to_owned(), 2));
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
            (
                "PEER_GOSSIP_PVTDATA_RECONCILIATIONENABLED",
                "F",
                "privateData.reconcileInterval",
                "0s",
            ),
            (
                "PEER_GOSSIP_PVTDATA_RECONCILESLEEPINTERVAL",
                "0",
                "privateData.reconcileInterval",
                "1m",
            ),
            (
                "PEER_GOSSIP_PVTDATA_IMPLICITCOLLECTIONDISSEMINATIONPOLICY_MAXPEERCOUNT",
                "0",
                "privateData.implicitMaxPeers",
                "0",
            ),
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
            ("GENERAL_CLUSTER_LISTENPORT", "7443", "cluster.listen", "127.0.0.1:7443"),
            ("GENERAL_CLUSTER_LISTENPORT", "0", "cluster.listen", ""),
            ("GENERAL_CLUSTER_LISTENPORT", "7050", "cluster.listen", ""),
            (
                "CHANNELPARTICIPATION_MAXREQUESTBODYSIZE",
                "2 MB",
                "participation.maxRequestBodyBytes",
                "2097152",
            ),
            ("ADMIN_LISTENADDRESS", ":7053", "participation.listen", "0.0.0.0:7053"),
        ],
    );
}

#[test]
fn no_part_of_a_file_is_passed_over_in_silence() {
    let yaml = format!("\u{feff}{CORE}\nchaincode.mode: dev\n---\npeer: {{localMspId: B}}\n---\n");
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
    let yaml = format!("{CORE}\nchaincode: {{installTimeout: 7s, externalBuilders: {builders}}}");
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

/// The names of the findings, if the variables are set.
fn findings<T: FromFabric>(yaml: &str, env: &[(&str, &str)]) -> Vec<String> {
    let taken = taken::<T>(yaml, env).unwrap();
    let names = Vec::from_iter(taken.findings.into_iter().map(|finding| finding.path));
    assert!(names.iter().all(|name| !taken.without_effect.contains(name)));
    names
}

/// Fabric's variable, a value that is no finding, and one that is.
fn check_findings<T: FromFabric>(yaml: &str, cases: &[(&str, &str, &str)]) {
    for (name, quiet, loud) in cases {
        let name = format!("{}_{name}", T::PREFIX);
        assert_eq!(findings::<T>(yaml, &[(&name, quiet)]), [""; 0], "{name}={quiet}");
        assert_eq!(findings::<T>(yaml, &[(&name, loud)]), [name.as_str()], "{name}={loud}");
    }
}

#[test]
fn a_setting_that_would_change_fabrics_node_is_a_finding() {
    check_findings::<PeerSettings>(
        CORE,
        &[
            ("PEER_ADDRESSAUTODETECT", "0", "true"),
            ("PEER_TLS_CLIENTCERT_FILE", "", "without-a-key"),
            ("PEER_DELIVERYCLIENT_ADDRESSOVERRIDES", "[{from: 'a:1', to: 'b:1'}]", "[{to: b}]"),
            ("PEER_HANDLERS_VALIDATORS_VSCC_NAME", "DefaultValidation", "Own"),
            ("PEER_HANDLERS_ENDORSERS_OWN_LIBRARY", "", "/own.so"),
            ("PEER_HANDLERS_AUTHFILTERS", "[{name: DefaultAuth, library: }]", "[{library: a.so}]"),
            ("PEER_GOSSIP_PVTDATA_RECONCILIATIONENABLED", "true", "perhaps"),
            ("CHAINCODE_SYSTEM_QSCC", "enable", "disable"),
            ("METRICS_PROVIDER", "prometheus", "statsd"),
        ],
    );
    check_findings::<OrdererSettings>(
        ORDERER,
        &[
            ("GENERAL_AUTHENTICATION_NOEXPIRATIONCHECKS", "T", "perhaps"),
            ("GENERAL_CLUSTER_TLSHANDSHAKETIMESHIFT", "10h", "long"),
            ("GENERAL_THROTTLING_RATE", "500", "-1"),
            ("GENERAL_CLUSTER_LISTENPORT", "7443", "70000"),
            ("GENERAL_CLUSTER_CLIENTCERTIFICATE", "", "without-a-key"),
        ],
    );
    let announced =
        [("CORE_PEER_ADDRESSAUTODETECT", "1"), ("CORE_PEER_GOSSIP_EXTERNALENDPOINT", "a:1")];
    assert!(findings::<PeerSettings>(CORE, &announced).is_empty());
}

#[test]
fn the_administrators_certificate_counts_only_with_tls_enabled() {
    let admin = |enabled: bool| {
        let yaml = format!(
            "{ORDERER}\nAdmin: {{TLS: {{Enabled: {enabled}, Certificate: a, PrivateKey: b}}}}"
        );
        with::<OrdererSettings>(&yaml, &[]).unwrap().0.participation.tls
    };
    assert_eq!((admin(true).cert, admin(true).key), ("a".into(), "b".into()));
    assert!(!admin(false).is_set());
}

#[test]
fn the_table_says_what_is_taken() {
    fn check<T: FromFabric>(conditional: &[&str]) {
        let all =
            T::KEYS.iter().flat_map(|keys| keys.variables(T::PREFIX).map(move |name| (name, keys)));
        let all = Vec::from_iter(all);
        let mut values = Values::default();
        values.left.extend(all.iter().map(|(name, _)| (name.clone(), "true".to_owned())));
        assert_eq!(values.left.len(), all.len(), "a key is listed twice");
        T::take(&mut values);
        values.take_shared(T::PREFIX);
        for (name, keys) in all.iter().filter(|(name, _)| !conditional.contains(&name.as_str())) {
            let is_read = matches!(keys.handling, Handling::Honoured | Handling::Refused(_));
            assert_eq!(values.left.contains_key(name), !is_read, "{name}");
        }
        let asked = values.absent.values().filter(|name| name.starts_with(T::PREFIX));
        assert_eq!(Vec::from_iter(asked), [""; 0], "not in the table");
    }
    check::<OrdererSettings>(&[]);
    check::<PeerSettings>(&["CORE_PEER_ADDRESS", "CORE_PEER_ADDRESSAUTODETECT"]);
}

#[test]
fn the_ways_out_of_expired_certificates_and_the_rate_are_taken() {
    let set = [
        ("ORDERER_GENERAL_AUTHENTICATION_NOEXPIRATIONCHECKS", "true"),
        ("ORDERER_GENERAL_TLS_TLSHANDSHAKETIMESHIFT", "90m"),
        ("ORDERER_GENERAL_CLUSTER_TLSHANDSHAKETIMESHIFT", "1h"),
        ("ORDERER_ADMIN_TLS_TLSHANDSHAKETIMESHIFT", "5s"),
        ("ORDERER_GENERAL_THROTTLING_RATE", "500"),
    ];
    let (settings, _) = with::<OrdererSettings>(ORDERER, &set).unwrap();
    let recovery = settings.recovery;
    assert!(recovery.accept_expired_identities);
    assert_eq!(
        (recovery.tls_time_shift.as_secs(), recovery.admin_tls_time_shift.as_secs()),
        (5400, 5)
    );
    assert_eq!(settings.orderer_limits.broadcast_rate, 500);
}

#[test]
fn the_ca_of_an_overridden_orderer_vouches_for_no_contract() {
    let overrides = "- {from: 'old:7050', to: 'new:443', cacertsfile: /new.pem}";
    let set = [("CORE_PEER_DELIVERYCLIENT_ADDRESSOVERRIDES", overrides)];
    let (settings, _) = with::<PeerSettings>(CORE, &set).unwrap();
    let way = crate::AddressOverride::way(&settings.address_overrides, "old", 7050).unwrap();
    assert_eq!((way.address.as_str(), way.server_name.as_str()), ("new:443", "new"));
    assert_eq!(settings.tls.root_cas[1], std::path::Path::new("/new.pem"));
    assert_eq!(settings.chaincode.client_root_cas, settings.tls.root_cas[..1]);
}
