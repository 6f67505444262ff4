//! Networks that are made by hand: every command of their pages, as written and in one shell.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;
use std::fs;

use crate::shell::{can_run_apart, follow};
use serde::Deserialize;
use weft_e2e::cluster::tools::checkout;
use weft_e2e::page::{keeps, parse, steps};
use weft_skip::{has_program, unavailable};

/// Whether a test can have ports and host names of its own. Reports a skip if not.
fn has_namespaces() -> bool {
    let is_possible = can_run_apart();
    if !is_possible && has_program("unshare") && has_program("ip") {
        unavailable("this user cannot create network and mount namespaces");
    }
    is_possible
}

#[test]
fn from_a_root_of_openssl_to_a_transaction() {
    let steps = steps("docs/learn/pki-by-hand.md", "The long way, by hand").unwrap();
    assert!(steps.iter().any(|step| step.command.starts_with("weft invoke")));
    follow(tempfile::tempdir().unwrap().path(), "", &steps);
}

/// The same page with RSA keys for both CAs (PKCS#8) and for TLS (PKCS#1), and with Raft, whose
/// config names a TLS certificate.
#[test]
fn the_same_on_rsa_cas_and_rsa_tls() {
    if !has_namespaces() {
        return;
    }
    let rsa_keys = r#"key() { case $1 in
        ca | tlsca) openssl genrsa -out "$1.key" 2048; return;;
        *-tls) openssl genrsa -traditional -out "$1.key" 2048; return;;
        esac;"#;
    let raft = "OrdererType: etcdraft\n      EtcdRaft: {Consenters: [{Host: localhost, Port: 7050, \
                ClientTLSCert: orderer-tls.pem, ServerTLSCert: orderer-tls.pem}]}";
    let mut steps = steps("docs/learn/pki-by-hand.md", "The long way, by hand").unwrap();
    for (old, new) in [("key() {", rsa_keys), ("OrdererType: solo", raft)] {
        let step = steps.iter_mut().find(|step| step.command.contains(old)).unwrap();
        step.command = step.command.replace(old, new);
    }
    let folder = tempfile::tempdir().unwrap();
    follow(folder.path(), "", &steps);
    let key = fs::read_to_string(folder.path().join("peer-tls.key")).unwrap();
    assert!(key.starts_with("-----BEGIN RSA PRIVATE KEY-----"));
}

/// What of a service of Compose a process can do as well.
#[derive(Deserialize)]
struct Service {
    image: String,
    #[serde(default)]
    command: Vec<String>,
    environment: BTreeMap<String, String>,
    #[serde(default)]
    volumes: Vec<String>,
}

impl Service {
    /// A line of the shell that starts the image's program in the folder of its volume.
    fn start(&self, name: &str) -> String {
        let (program, version) = self.image.split_once(':').unwrap();
        assert_eq!(version, env!("CARGO_PKG_VERSION"));
        let home = self.volumes.iter().find_map(|one| one.strip_suffix(":/var/lib/weft"));
        let (home, args) = (home.unwrap_or("."), self.command.join(" "));
        let env: String =
            self.environment.iter().map(|(key, to)| format!("{key}='{to}' ")).collect();
        format!("env -i -C {home} {env} \"$(command -v {program})\" {args} >{name}.log 2>&1 &\n")
    }
}

#[test]
fn the_services_of_the_compose_example_make_a_network() {
    if !has_namespaces() {
        return;
    }
    let (example, folder) = (checkout().join("examples/compose"), tempfile::tempdir().unwrap());
    for file in ["configtx.yaml", "prepare", "join", "as"] {
        fs::copy(example.join(file), folder.path().join(file)).unwrap();
    }
    let text = fs::read_to_string(example.join("compose.yaml")).unwrap();
    let mut file: serde_yaml::Value = serde_yaml::from_str(&text).unwrap();
    file.apply_merge().unwrap();
    let services = BTreeMap::<String, Service>::deserialize(&file["services"]).unwrap();
    let hosts = Vec::from_iter(services.keys().cloned()).join(" ");
    let up: String = services.iter().map(|(name, service)| service.start(name)).collect();
    let docker = format!(
        "echo 127.0.0.1 localhost {hosts} >hosts; mount --bind hosts /etc/hosts
         docker() {{ case $2 in up) {up};; down) kill $(jobs -p); wait;; *) false;; esac; }}"
    );
    follow(folder.path(), &docker, &steps("examples/compose/README.md", "Run it").unwrap());
}

#[test]
fn anything_stands_for_anything() {
    assert!(keeps("committed …", "committed 77423988"));
    assert!(keeps("a … c … e", "a b c d e"));
    assert!(!keeps("committed …", "refused"));
    assert!(!keeps("committed", "committed 77"));
    assert!(!keeps("a … c", "a b"));
}

#[test]
fn a_page_is_taken_apart() {
    let page = "# P\n## One\n```\n$ helm install x\n```\n## Two\n```\n$ make\nok\n```\ntext\n\
                ```\n$ helm install y\nsaid\nmore\n$ next\n```\n## Three\n```\n$ no\n```\n";
    let found = parse(page, "Two").unwrap();
    let found: Vec<_> = found.iter().map(|step| (&*step.command, step.printed.len())).collect();
    assert_eq!(found, [("make", 1), ("helm install y", 2), ("next", 0)]);
}
