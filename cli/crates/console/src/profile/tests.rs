use std::path::PathBuf;

use serde_json::{Value, json};
use tempfile::TempDir;
use weft_base::report;
use weft_profile::{Document, Endpoint, GrpcOptions, Organization, WalletEntry};
use weft_testkit::Org;

use super::surroundings::Surroundings;
use super::{Credentials, KeySource, Profile, read};

/// Two organizations, and a directory with their files.
struct Scene {
    directory: TempDir,
    orgs: [Org; 2],
}

impl Scene {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let scene = Self { directory, orgs: ["Org1MSP", "Org2MSP"].map(Org::new) };
        scene.write("one.pem", scene.root(0));
        scene.write("two.pem", scene.root(1));
        scene.write("work/beside-the-app.pem", scene.root(0));
        scene.write("go/one.pem", scene.root(0));
        scene.write("user.pem", "CERT");
        scene.write("user.key", "KEY");
        scene
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, contents).unwrap();
        path
    }

    fn root(&self, org: usize) -> String {
        self.orgs[org].tls_ca.certificate().pem()
    }

    fn user(&self, org: usize) -> Credentials {
        let org = &self.orgs[org];
        let msp = org.write_msp(&self.path(org.msp_id.as_str()), Some(&org.client));
        Credentials::of_msp(&msp).unwrap()
    }

    fn read_as(
        &self,
        document: &Value,
        organization: Option<&str>,
        user: Option<Credentials>,
    ) -> Result<Profile, String> {
        let home = self.directory.path().display().to_string();
        let surroundings = Surroundings {
            directory: self.directory.path(),
            working_directory: &self.path("work"),
            variable: &|name| ["HOME", "CRYPTO"].contains(&name).then(|| home.clone()),
        };
        read::resolve(&document.to_string(), &surroundings, organization, user)
            .map_err(|fault| report(&fault))
    }

    fn read(&self, changes: &Value) -> Profile {
        let profile = self.read_as(&changed(changes), None, None);
        profile.unwrap_or_else(|fault| panic!("{changes}: {fault}"))
    }
}

/// A plain profile with other values at some places, such as `peers/p0/url`.
fn changed(changes: &Value) -> Value {
    let mut document = json!({
        "name": "net",
        "client": {"organization": "Org1"},
        "organizations": {
            "Org1": {"mspid": "Org1MSP", "peers": ["p0"]},
            "Org2": {"mspid": "Org2MSP", "peers": ["p1"]},
        },
        "channels": {"supply": {"peers": {"p0": {}}}, "bare": {}},
        "peers": {
            "p0": {
                "url": "grpcs://localhost:7051",
                "tlsCACerts": {"path": "one.pem"},
                "grpcOptions": {"ssl-target-name-override": "p0.example"},
            },
            "p1": {"url": "grpcs://localhost:9051", "tlsCACerts": {"path": "two.pem"}},
        },
    });
    for (place, value) in changes.as_object().unwrap() {
        *place.split('/').fold(&mut document, |inner, key| &mut inner[key]) = value.clone();
    }
    document
}

#[test]
fn a_plain_profile_is_read() {
    let scene = Scene::new();
    let orderer = json!({"url": "o:1", "tlsCACerts": "two.pem", "operationsUrl": "http://o:2/"});
    let profile = scene.read(&json!({"orderers/o": orderer}));
    let [own, other] = &profile.peers[..] else { panic!("{:?}", profile.peers) };
    assert_eq!([&profile.msp_id, &own.msp_id, &other.msp_id], ["Org1MSP", "Org1MSP", "Org2MSP"]);
    assert_eq!(own.address, "localhost:7051");
    assert_eq!([&own.tls_roots, &other.tls_roots], [&scene.root(0), &scene.root(1)]);
    assert_eq!(profile.orderers[0].operations.as_deref(), Some("o:2"));
    assert_eq!(json!(profile.channels), json!({"supply": ["p0"], "bare": []}));
    assert!(profile.identity.is_none() && profile.tls.is_none() && profile.warnings.is_empty());
    assert!(["p0.example:7051", "p0:1", "localhost:7051"].iter().all(|at| own.is_at(at)));
    assert!(!own.is_at("localhost:9051"));
}

#[test]
fn variants_give_the_same() {
    let scene = Scene::new();
    let root = scene.root(0);
    let plain = scene.read(&json!({}));
    let options = "peers/p0/grpcOptions";
    let roots = "peers/p0/tlsCACerts";
    for changes in [
        json!({"organizations/Org1": {"mspID": "Org1MSP", "Peers": ["P0"]}}),
        json!({"organizations/Org1": {"msp_id": "Org1MSP", "peers": {"p0": {}}}}),
        json!({"organizations/Org1/peers": "p0", "organizations/Org1/users": {}}),
        json!({"organizations/Orderer": {"mspid": "O", "peers": null}, "organizations/X": null}),
        json!({"client": null, "Client": {"Organization": "org1"}}),
        json!({"client/organization": "Org1MSP", "client/tlsCerts": {"systemCertPool": true}}),
        json!({"client/tlsCerts/client": {"cert": {"path": ""}, "key": {"path": null}}}),
        json!({"orderers": [], "certificateAuthorities": [], "entityMatchers": {}}),
        json!({"orderers": null, "version": 1.0, "gateway": 7, "certificateAuthorities/ca": 7}),
        json!({"orderers/_default": {}, "peers/_default": {"grpcOptions": {"fail-fast": false}}}),
        json!({"channels/_default": {"peers": {"p1": {}}}, "channels/bare": null}),
        json!({"channels/supply": {"peers": ["P0", "unknown"], "orderers": null}}),
        json!({"channels/supply/peers": {"p0": null}}),
        json!({"channels/supply/peers": [{"p0": {"eventSource": "true"}}]}),
        json!({"peers/p0/url": "localhost:7051"}),
        json!({"peers/p0/url": " GRPCS://localhost:7051/ "}),
        json!({"peers/p0/url": "https://localhost:7051"}),
        json!({options: {"hostnameOverride": "p0.example", "request-timeout": 120_001}}),
        json!({options: {"grpc.ssl_target_name_override": "p0.example:7051", "other": {"a": []}}}),
        json!({options: {"ssl-target-name-override": "", "hostnameOverride": "p0.example"}}),
        json!({roots: {"pem": root, "path": "gone.pem"}}),
        json!({roots: {"pem": [root]}}),
        json!({roots: {"pem": root.split('\n').collect::<Vec<_>>()}}),
        json!({roots: {"pem": root.replace('\n', "\\n")}}),
        json!({roots: {"pem": "", "path": "./one.pem"}}),
        json!({roots: root}),
        json!({roots: null, "peers/p0/tlsCaCerts": {"Path": scene.path("one.pem")}}),
        json!({roots: {"path": "${CRYPTO}/one.pem"}}),
        json!({roots: {"path": "${GOPATH}/one.pem"}}),
        json!({roots: {"path": "beside-the-app.pem"}}),
        json!({roots: null, "peers/_default/tlsCACerts/path": "one.pem"}),
        json!({"entityMatchers/peer": [{"pattern": "p9"}], "channels/supply/peers/p9": {}}),
    ] {
        let found = scene.read(&changes);
        assert!(found == plain, "{changes}: {:?} {:?}", found.peers, found.channels);
    }
}

#[test]
fn json_yaml_and_the_encodings_of_editors_give_the_same() {
    let scene = Scene::new();
    let document = changed(&json!({"name": "net \u{1f600}"}));
    let expected = scene.read_as(&document, None, None).unwrap();
    let json = format!("{document:#}").replace('\u{1f600}', r"\ud83d\ude00").replace("  ", "\t");
    let yaml = serde_yaml::to_string(&document).unwrap();
    let merged = format!("---\nbase: &base {{version: 1}}\n<<: *base\n{yaml}");
    let flow = document.to_string().replace("\"peers\":", "peers: ");
    for text in [json, yaml, merged, flow] {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let wide: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), windows.as_bytes(), &wide] {
            assert!(Profile::read(&scene.write("profile", bytes)).unwrap() == expected, "{text}");
        }
    }
}

#[test]
fn an_address_without_a_port_gets_the_customary_one() {
    let scene = Scene::new();
    for (url, address) in
        [("grpcs://p.example", "p.example:443"), ("[::1]", "[::1]:443"), ("", "p0:7051")]
    {
        assert_eq!(scene.read(&json!({"peers/p0/url": url})).peers[0].address, address);
    }
    let profile = scene.read(&json!({"orderers/o/tlsCACerts/path": "one.pem"}));
    assert_eq!(profile.orderers[0].address, "o:7050");
}

#[test]
fn matchers_move_add_and_exclude_nodes() {
    let scene = Scene::new();
    let profile = scene.read(&json!({
        "organizations/Org1/peers": ["p0", "p7.org1"],
        "channels/supply/peers": ["p7.org1", "p1"],
        "peers/model": {"url": "unused:1", "tlsCACerts": {"path": "two.pem"}},
        "orderers/o": {"url": "o:7050", "tlsCACerts": {"path": "one.pem"}},
        "entityMatchers": {
            "peer": [
                {"pattern": "^p1$", "ignoreEndpoint": "true"},
                {
                    "pattern": r"p(\d+)\.org1",
                    "urlSubstitutionExp": "localhost:${1}051",
                    "sslTargetOverrideUrlSubstitutionExp": "peer$1.example",
                    "mappedHost": "model",
                },
                {"pattern": r"(\w*)p\d(\w*)", "urlSubstitutionExp": "near:1", "mappedHost": "p0"},
            ],
            "orderer": [{"pattern": ".*", "urlSubstitutionExp": "grpcs://near:2"}],
        },
    }));
    let nodes = profile.peers.iter().chain(&profile.orderers);
    let found: Vec<_> = nodes.map(|node| (&node.name, &node.address, &node.server_name)).collect();
    let expected = json!([
        ["p0", "near:1", "p0.example"],
        ["p7.org1", "localhost:7051", "peer7.example"],
        ["o", "near:2", null],
    ]);
    assert_eq!(json!(found), expected);
    assert_eq!(profile.peers[1].tls_roots, scene.root(1));
    assert_eq!(profile.channels["supply"], ["p7.org1"]);
}

#[test]
fn the_organization_is_the_named_one_or_the_users() {
    let scene = Scene::new();
    let own = |changes: Value, named: Option<&str>, user: Option<usize>| {
        let user = user.map(|org| scene.user(org));
        scene.read_as(&changed(&changes), named, user).map(|profile| profile.msp_id)
    };
    for client in [json!(null), json!({"organization": ""}), json!({"organization": "Other"})] {
        let silent = json!({"client": client});
        assert_eq!(own(silent.clone(), None, Some(0)).unwrap(), "Org1MSP");
        assert_eq!(own(silent.clone(), None, Some(1)).unwrap(), "Org2MSP");
        assert_eq!(own(silent.clone(), Some("org2"), Some(0)).unwrap(), "Org2MSP");
        assert!(own(silent, None, None).unwrap_err().ends_with("--org one of Org1MSP, Org2MSP"));
    }
    assert_eq!(own(json!({}), Some("Org2MSP"), None).unwrap(), "Org2MSP");
    assert!(own(json!({}), Some("Org9"), Some(0)).unwrap_err().contains("no organization \"Org9"));

    let shared_ca = json!({"client": null, "peers/p1/tlsCACerts/path": "one.pem"});
    assert!(own(shared_ca, None, Some(0)).unwrap_err().contains("does not say whose it is"));
    let issuer = scene.orgs[0].ca.certificate().pem();
    let one_ca = json!({"client": null, "peers/p1/tlsCACerts/pem": issuer});
    assert_eq!(own(one_ca, None, Some(0)).unwrap(), "Org2MSP");
    let one_with_peers = json!({"client": null, "organizations/Org1/peers": []});
    assert_eq!(own(one_with_peers, None, None).unwrap(), "Org2MSP");

    let contradicted = scene.read_as(&changed(&json!({})), None, Some(scene.user(1))).unwrap();
    assert_eq!(contradicted.msp_id, "Org1MSP");
    assert!(contradicted.warnings[0].contains("seems to be of Org2MSP"));
}

#[test]
fn users_and_tls_certificates_are_found_where_each_sdk_has_them() {
    let scene = Scene::new();
    let key = KeySource::File(scene.path("user.key"));
    let in_files = Some(Credentials { certificate: "CERT".into(), key, tls: None });
    let key = KeySource::Pem("KEY".into());
    let in_texts = Some(Credentials { certificate: "CERT".into(), key, tls: None });
    let go = json!({"cert": {"path": "user.pem"}, "key": {"path": "${CRYPTO}/user.key"}});
    let python = json!({"cert": "user.pem", "private_key": "user.key"});
    let weft = json!({"certificate": "CERT", "privateKey": "KEY"});
    let users = "organizations/Org1/users";
    for (changes, expected) in [
        (json!({users: {"ada": go, "admin": {"enrollSecret": "x"}}}), &in_files),
        (json!({users: {"ada": python}}), &in_files),
        (json!({users: {"ada": go, "ben": go}}), &None),
        (json!({"organizations/Org2/users/ada": go}), &None),
        (json!({"identity/credentials": weft}), &in_texts),
        (
            json!({
                "organizations/Org1/signedCert": go["cert"],
                "organizations/Org1/adminPrivateKey": go["key"],
            }),
            &in_files,
        ),
    ] {
        assert!(scene.read(&changes).identity == *expected, "{changes}");
    }
    let java = json!({"certfile": "user.pem", "keyfile": "user.key"});
    for (changes, expected) in [
        (json!({"client/tlsCerts/client": go}), &in_files),
        (json!({"peers/p0/tlsCACerts/client": java}), &in_files),
        (json!({"peers/p0/clientCert": go["cert"], "peers/p0/clientKey": go["key"]}), &in_files),
        (json!({"peers/p1/tlsCACerts/client": java}), &None),
        (json!({"tlsIdentity": weft}), &in_texts),
    ] {
        assert!(scene.read(&changes).tls == *expected, "{changes}");
    }
    let of_org1 = changed(&json!({"identity": {"mspId": "Org1MSP", "credentials": weft}}));
    assert!(scene.read_as(&of_org1, Some("Org2"), None).unwrap().identity.is_none());
}

#[test]
fn what_may_not_be_needed_is_no_error() {
    let scene = Scene::new();
    let gone = json!({"cert": {"path": "gone.pem"}, "key": {"path": "gone.key"}});
    let document = changed(&json!({
        "client/tlsCerts/client": gone,
        "organizations/Org1/users/ada": gone,
        "peers/p1/tlsCACerts/pem": "to be filled in",
    }));
    let profile = scene.read_as(&document, None, Some(scene.user(0))).unwrap();
    let [roots, tls] = &profile.warnings[..] else { panic!("{:?}", profile.warnings) };
    assert_eq!(roots, "the tlsCACerts of p1 have no certificate in PEM");
    assert!(tls.contains("TLS certificate is not used: gone.key"), "{tls}");
    let damaged = json!({"tlsIdentity": {"certificate": "CERT", "privateKey": "KEY"}});
    assert!(scene.read(&damaged).flaws()[0].contains("TLS certificate is not used"));
}

#[test]
fn what_weft_writes_is_read() {
    let scene = Scene::new();
    let peer = Endpoint {
        grpc_options: GrpcOptions::naming("p0.example"),
        announced_address: Some("far:443".into()),
        ..Endpoint::new("localhost:7051", &scene.root(0))
    };
    let user = weft_profile::Credentials { certificate: "CERT".into(), private_key: "KEY".into() };
    let document = Document {
        organizations: [("org1".into(), Organization::new("Org1MSP", vec!["p0".into()]))].into(),
        peers: [("p0".into(), peer)].into(),
        identity: Some(WalletEntry::new("Org1MSP", user)),
        ..Document::new("net", "org1")
    };
    let profile = scene.read_as(&json!(document), None, None).unwrap();
    let plain = scene.read(&json!({"peers/p0/announcedAddress": "far:443"}));
    assert_eq!(profile.peers, plain.peers[..1]);
    assert!(profile.peers[0].is_at("far:443"));
    assert_eq!(profile.identity.unwrap().certificate, "CERT");
}

#[test]
fn another_kind_of_file_is_called_so() {
    let scene = Scene::new();
    let manifest = "kind: LedgerNetwork\n---\nkind: Channel\n";
    let cut = r#"{"peers": {"p0": "#;
    for text in [manifest, "kind: Channel", r#"{"organizations": []}"#, cut, "[1]", "s3cret", ""] {
        let fault = report(&Profile::read(&scene.write("profile", text)).err().unwrap());
        assert!(fault.contains("not a connection profile"), "{text}: {fault}");
        assert!(!fault.contains("s3cret"), "{fault}");
    }
}

#[test]
fn a_fault_is_named() {
    let scene = Scene::new();
    let path = "peers/p0/tlsCACerts/path";
    for (changes, expected) in [
        (json!({"peers/p0/url": "GRPC://a:1"}), "p0 has no TLS, which the console needs"),
        (json!({"peers/p0/url": "ftp://a:1"}), "the url of p0 is \"ftp://a:1\""),
        (json!({"peers/p0/url": "grpcs://a:${PORT}"}), "not grpcs://HOST:PORT"),
        (json!({"peers/p0/url": "a:70000"}), "not grpcs://HOST:PORT"),
        (json!({"peers/p0/url": "grpcs://:1"}), "not grpcs://HOST:PORT"),
        (json!({"peers/p0/url": "a:1/path"}), "not grpcs://HOST:PORT"),
        (json!({"peers/p0/url": {"host": "a"}}), "peers.p0.url: invalid type"),
        (json!({"peers/p0/tlsCACerts": {}}), "p0 has no tlsCACerts"),
        (json!({path: "gone.pem"}), "gone.pem is neither beside the profile nor in"),
        (json!({path: scene.path("gone.pem")}), "gone.pem: No such file"),
        (json!({path: "${CRYPTO}/${ORG}/ca.pem"}), "variable ORG, which is not set"),
        (json!({path: "user.pem", "peers/p1/tlsCACerts": "user.pem"}), "have no certificate"),
        (json!({"entityMatchers/peer": [{"pattern": "("}]}), "\"(\" of entityMatchers"),
        (json!({"organizations": {"Org1": {"peers": ["p0"]}}}), "no organization with an mspid"),
        (json!({"client/organization": "Org9"}), "no organization \"Org9\""),
    ] {
        let fault = scene.read_as(&changed(&changes), None, None).err().unwrap_or_default();
        assert!(fault.contains(expected), "{changes}: {fault}");
    }
}
