//! CAs over the years: signed elsewhere, revoking, served, lost and rolled over. No node answers here,
//! so the tests take a roll-over from phase to phase themselves.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use weft_apiserver::{ApiServer, Fault, Verb, crash_after};
use weft_crypto::{
    CaProfile, Certificate, CertificateAuthority, Crl, Csr, KeyAlgorithm, Name, PrivateKey,
    Validity,
};
use weft_model::pki::rollover::Rollover;
use weft_model::pki::{RootUse, ca_name, is_revoked, serial_of};
use weft_objects::names::key;
use weft_types::MspId;

use super::operator::{NAMESPACE, Operator, apply_manifest};
use super::refusals::{message, settled};
use super::runs::{SMALL, bring_about, check_made_once, condition};
use super::shared::brought_about;

pub(super) const PEER: &str = "org1-peer-0-identity";
const RECORD: &str = "org1-rollover";
/// The identity CAs that each phase trusts; the first one issues.
const PHASES: [(&str, &[&str]); 4] = [
    ("Trusting", &["org1-ca", "org1-ca-1"]),
    ("Reissuing", &["org1-ca-1", "org1-ca"]),
    ("Retiring", &["org1-ca-1"]),
    ("Done", &["org1-ca-1"]),
];

async fn running() -> ApiServer {
    brought_about(SMALL).await
}

pub(super) async fn set_ca(server: &ApiServer, ca: Value) {
    server.edit("Organization", NAMESPACE, "org1", |org| org["spec"]["ca"] = ca);
    settled(server).await;
}

pub(super) fn secret(server: &ApiServer, name: &str) -> Option<Value> {
    server.object("Secret", NAMESPACE, name)
}

pub(super) fn read(server: &ApiServer, name: &str, key: &str) -> String {
    let bytes = STANDARD.decode(secret(server, name).unwrap()["data"][key].as_str().unwrap());
    String::from_utf8(bytes.unwrap()).unwrap()
}

fn put(server: &ApiServer, name: &str, key: &str, text: &str) {
    server.edit("Secret", NAMESPACE, name, |one| one["data"][key] = STANDARD.encode(text).into());
}

async fn write(server: &ApiServer, name: &str, key: &str, text: &str) {
    put(server, name, key, text);
    settled(server).await;
}

pub(super) fn certificate(server: &ApiServer, name: &str, key: &str) -> Certificate {
    Certificate::from_pem(&read(server, name, key)).unwrap()
}

pub(super) fn published(server: &ApiServer, key: &str) -> String {
    let map = server.object("ConfigMap", NAMESPACE, "org1-msp").unwrap();
    map["data"][key].as_str().unwrap_or_default().to_owned()
}

fn peer_is_from(server: &ApiServer, ca: &str) -> bool {
    let ca = certificate(server, ca, key::CA_CERT);
    certificate(server, PEER, key::SIGN_CERT).verify_signed_by(&ca).is_ok()
}

#[track_caller]
pub(super) fn says(server: &ApiServer, of: &str, reason: &str, words: &str) {
    let text = message(server, "Organization", "org1", of);
    assert_eq!(condition(server, "Organization", "org1", of).1, reason, "{text}");
    assert!(text.contains(words), "{text}");
}

fn profile(name: &str, days: u64) -> CaProfile {
    let validity = Validity::starting(weft_rpc::clock::now(), Duration::from_secs(days * 86_400));
    CaProfile { name: Name::common(name), validity, max_path_len: None }
}

fn record_phase(server: &ApiServer, phase: &str) {
    let mut record: Rollover = serde_json::from_str(&read(server, RECORD, key::ROLLOVER)).unwrap();
    record.phase = serde_json::from_value(phase.into()).unwrap();
    put(server, RECORD, key::ROLLOVER, &serde_json::to_string(&record).unwrap());
}

async fn enter(server: &ApiServer, phase: &str) {
    record_phase(server, phase);
    settled(server).await;
}

#[tokio::test]
async fn a_request_goes_out_and_only_its_certificate_comes_in() {
    let server = ApiServer::new();
    apply_manifest(&server, SMALL);
    set_ca(&server, json!({"issuerRef": {"kind": "Manual"}})).await;
    says(&server, "Ready", "Waiting", "sign tls.csr of Secret org1-ca-request");
    let root =
        CertificateAuthority::new_root(PrivateKey::generate().unwrap(), &profile("root", 900))
            .unwrap();
    let requests = ["org1-ca-request", "org1-tlsca-request"];
    let [identity, tls] = requests.map(|name| {
        let request = Csr::from_pem(&read(&server, name, key::CA_REQUEST)).unwrap();
        root.issue_ca(request.public_key(), &profile(name, 400)).unwrap().pem()
    });
    let chain = |own: &str| format!("{own}{}", root.certificate().pem());
    // That of another key, and one without its root.
    for wrong in [&chain(&tls), &identity] {
        write(&server, requests[0], key::CA_CERT, wrong).await;
        says(&server, "Ready", "CaUnusable", requests[0]);
        assert!(secret(&server, "org1-ca").is_none());
    }
    // The operator dies with the key in two Secrets.
    put(&server, requests[0], key::CA_CERT, &chain(&identity));
    server.fail(Box::new(|call| {
        (call.verb == Verb::Create && call.kind.name == "Secret").then_some(Fault::Crash)
    }));
    Operator::start(&server).await.settle().await.unwrap_err();
    server.restart();
    assert_eq!(read(&server, "org1-ca", key::CA_KEY), read(&server, requests[0], key::CA_KEY));
    write(&server, requests[1], key::CA_CERT, &chain(&tls)).await;
    assert!(peer_is_from(&server, "org1-ca"));
    assert_eq!(published(&server, key::INTERMEDIATE_CERTS), identity);
    assert!(requests.iter().all(|name| secret(&server, name).is_none()));

    let org = server.object("Organization", NAMESPACE, "org1").unwrap();
    assert_eq!(org["status"]["caExpiries"].as_object().unwrap().len(), 3);
    let operator = Operator::start(&server).await;
    operator.settle().await.unwrap();
    let roots = operator.series().into_iter().filter(|one| one.contains("ca-root"));
    assert_eq!(roots.count(), 4, "expiry and lifetime, above both CAs");
}

#[tokio::test]
async fn a_corrected_issuer_is_asked_anew() {
    let server = ApiServer::new();
    apply_manifest(&server, SMALL);
    for issuer in ["mistyped", "company"] {
        set_ca(&server, json!({"issuerRef": {"name": issuer}})).await;
        says(&server, "Ready", "Waiting", "no answer yet");
        let asked = server.object("CertificateRequest", NAMESPACE, "org1-ca-request").unwrap();
        assert_eq!(asked["spec"]["issuerRef"]["name"], issuer);
    }
}

/// The organization loses its status and all that it owns, as in a restore from a backup.
async fn delete_and_come_back(server: &ApiServer) {
    server.delete("Organization", NAMESPACE, "org1");
    server.collect_garbage();
    assert!(server.object("ConfigMap", NAMESPACE, "org1-msp").is_none());
    apply_manifest(server, SMALL);
    settled(server).await;
}

#[tokio::test]
async fn a_revoked_node_gets_a_new_key_and_nothing_undoes_the_revocation() {
    let server = running().await;
    let old = certificate(&server, PEER, key::SIGN_CERT);
    set_ca(&server, json!({"revoked": [serial_of(&old)]})).await;
    assert_ne!(certificate(&server, PEER, key::SIGN_CERT).public_key(), old.public_key());
    let lists = published(&server, key::CRLS);
    assert!(is_revoked(&Crl::all_from_pem(&lists).unwrap(), &old));
    server.delete("ConfigMap", NAMESPACE, "org1-msp");
    set_ca(&server, json!({})).await;
    assert_eq!(published(&server, key::CRLS), lists);
    delete_and_come_back(&server).await;
    assert_eq!(published(&server, key::CRLS), lists);
}

#[tokio::test]
async fn a_server_comes_and_goes_and_its_registry_stays() {
    let (server, name) = (running().await, "org1-ca-server");
    let kinds = || {
        let named = server.objects().into_keys().filter(|one| one.2 == name);
        named.map(|one| one.0).collect::<Vec<_>>().join(" ")
    };
    set_ca(&server, json!({"server": {}})).await;
    says(&server, "Ready", "Starting", name);
    assert_eq!(
        kinds(),
        "ConfigMap NetworkPolicy PersistentVolumeClaim PodDisruptionBudget Secret Service StatefulSet"
    );
    let set = server.object("StatefulSet", NAMESPACE, name).unwrap();
    let variables = set["spec"]["template"]["spec"]["containers"][0]["env"].to_string();
    for part in ["WEFT_RESERVED_NAMES", "admin@org1,", "org1-peer-{n}", "WEFT_MAX_REVOKED"] {
        assert!(variables.contains(part), "{part}: {variables}");
    }
    let password = read(&server, name, key::PASSWORD);
    assert!(server.objects().values().all(|one| !one.to_string().contains(&password)));
    set_ca(&server, json!({})).await;
    assert_eq!(kinds(), "PersistentVolumeClaim Secret");
    set_ca(&server, json!({"server": {}})).await;
    assert_eq!(read(&server, name, key::PASSWORD), password);
}

async fn lose_and_restore(server: &ApiServer, name: &str) {
    let state = || (published(server, key::CA_CERTS), read(server, PEER, key::SIGN_CERT));
    let (mut backup, before) = (secret(server, name).unwrap(), state());
    server.delete("Secret", NAMESPACE, name);
    settled(server).await;
    says(server, "Ready", "CaGone", name);
    assert!(secret(server, name).is_none());
    backup["metadata"] = json!({"name": name, "labels": backup["metadata"]["labels"]});
    server.put(&backup, NAMESPACE);
    settled(server).await;
    says(server, "CertificatesReady", "Issued", "");
    assert_eq!(state(), before);
}

#[tokio::test]
async fn a_lost_ca_comes_back_from_a_backup_in_every_phase() {
    let server = running().await;
    lose_and_restore(&server, "org1-ca").await;
    set_ca(&server, json!({"rollover": {"generation": 1}})).await;
    for (phase, trusted) in PHASES {
        enter(&server, phase).await;
        for name in trusted {
            lose_and_restore(&server, name).await;
        }
        says(&server, "RolledOver", phase, "");
        assert!(peer_is_from(&server, trusted[0]), "{phase}");
        assert_eq!(published(&server, key::CA_CERTS).matches("BEGIN C").count(), trusted.len());
    }
}

#[tokio::test]
async fn a_record_that_is_lost_or_outdated_does_not_turn_a_roll_over_back() {
    let server = running().await;
    set_ca(&server, json!({"rollover": {"generation": 1}})).await;
    enter(&server, "Reissuing").await;
    let state = || (published(&server, key::CA_CERTS), read(&server, RECORD, key::ROLLOVER));
    let before = state();
    enter(&server, "Trusting").await;
    assert_eq!(state(), before);
    server.delete("Secret", NAMESPACE, RECORD);
    settled(&server).await;
    assert_eq!(state(), before);
}

/// The values of the Secrets with these names that authenticate somebody.
fn credentials(server: &ApiServer, names: &[&str]) -> Vec<Value> {
    let keys = [key::SIGN_KEY, key::TLS_KEY, key::PASSWORD];
    let of = |name: &&str| keys.map(|key| secret(server, name).unwrap()["data"][key].clone());
    names.iter().flat_map(of).filter(|value| !value.is_null()).collect()
}

#[tokio::test]
async fn after_a_leak_every_key_and_password_is_replaced_once() {
    const ALL: &[&str] = &[PEER, "org1-user-admin", "org1-ca-server"];
    let server = running().await;
    set_ca(&server, json!({"server": {}})).await;
    let leaked = credentials(&server, ALL);
    let leaked_peer = secret(&server, PEER).unwrap()["data"].clone();
    set_ca(&server, json!({"server": {}, "rollover": {"generation": 1, "newKeys": true}})).await;
    assert_eq!(credentials(&server, ALL), leaked);
    // The record counts, not a manifest that was reverted.
    set_ca(&server, json!({"server": {}})).await;
    enter(&server, "Reissuing").await;
    let new = credentials(&server, ALL);
    assert!(new.len() == 5 && new.iter().all(|value| !leaked.contains(value)));
    let settings = server.object("ConfigMap", NAMESPACE, "org1-ca-server").unwrap();
    assert!(settings["data"][key::SETTINGS].as_str().unwrap().contains("generation: 1"));
    enter(&server, "Done").await;
    says(&server, "RolledOver", "Done", "all keys are new");

    set_ca(&server, json!({"server": {}, "rollover": {"generation": 2}})).await;
    enter(&server, "Reissuing").await;
    assert!(peer_is_from(&server, "org1-ca-2"));
    assert_eq!(credentials(&server, ALL), new);
    // An old Secret returns.
    server.edit("Secret", NAMESPACE, PEER, |peer| peer["data"] = leaked_peer);
    settled(&server).await;
    assert!(credentials(&server, &[PEER]).iter().all(|value| !leaked.contains(value)));
}

#[tokio::test]
async fn a_roll_over_says_whose_signature_a_channel_waits_for() {
    let server = running().await;
    set_ca(&server, json!({"rollover": {"generation": 1, "overlap": "1s"}})).await;
    server.edit_status("Channel", NAMESPACE, "supply", |status| {
        let mut conditions = status["conditions"].as_array_mut().unwrap().iter_mut();
        let config = conditions.find(|one| one["type"] == "ConfigInSync").unwrap();
        config["message"] = "PartnerMSP has to sign".into();
    });
    Operator::start(&server).await.pass().await;
    says(&server, "RolledOver", "Trusting", "supply: PartnerMSP has to sign");
    says(&server, "Ready", "Ready", "");
    assert!(peer_is_from(&server, "org1-ca"));
}

/// Renews the identity CA of the first roll-over, from a minute ago.
async fn renew(server: &ApiServer, days: u64) {
    let private = PrivateKey::from_pkcs8_pem(&read(server, "org1-ca-1", key::CA_KEY)).unwrap();
    let name = ca_name(&MspId::new("Org1MSP").unwrap(), RootUse::Identity, 0);
    let mut wanted = CaProfile { name, ..profile("", days) };
    wanted.validity.not_before = weft_rpc::clock::now().saturating_sub(Duration::from_secs(60));
    let renewed = CertificateAuthority::new_root(private, &wanted).unwrap();
    write(server, "org1-ca-1", key::CA_CERT, &renewed.certificate().pem()).await;
}

#[tokio::test]
async fn a_ca_may_be_renewed_during_a_roll_over_and_after_it() {
    let server = running().await;
    set_ca(&server, json!({"rollover": {"generation": 1}})).await;
    let mut record: Rollover = serde_json::from_str(&read(&server, RECORD, key::ROLLOVER)).unwrap();
    record.since -= 120;
    write(&server, RECORD, key::ROLLOVER, &serde_json::to_string(&record).unwrap()).await;
    renew(&server, 4000).await;
    says(&server, "CertificatesReady", "Issued", "");

    enter(&server, "Done").await;
    renew(&server, 5000).await;
    delete_and_come_back(&server).await;
    says(&server, "CertificatesReady", "Issued", "");
    assert!(peer_is_from(&server, "org1-ca-1"));
}

#[tokio::test]
async fn a_roll_over_waits_for_another_ca_of_the_users() {
    let server = running().await;
    let ca = json!({"identitySecretRef": {"name": "org1-ca"}, "rollover": {"generation": 1}});
    set_ca(&server, ca).await;
    says(&server, "RolledOver", "Waiting", "Secret org1-ca has the key of the present one");
    says(&server, "CertificatesReady", "Issued", "");
    assert!(secret(&server, RECORD).is_none());
}

#[tokio::test]
async fn the_old_cas_stay_while_the_ca_server_is_down() {
    let server = running().await;
    set_ca(&server, json!({"server": {}, "rollover": {"generation": 1, "overlap": "0s"}})).await;
    enter(&server, "Reissuing").await;
    says(&server, "RolledOver", "Reissuing", "pod org1-ca-server-0 is not ready");
}

#[tokio::test]
async fn each_phase_of_a_roll_over_resumes_after_whichever_write_the_operator_dies() {
    let mut deaths = [0; 4];
    for number in 1..100 {
        let server = running().await;
        let ca = json!({"rollover": {"generation": 1}});
        server.edit("Organization", NAMESPACE, "org1", |org| org["spec"]["ca"] = ca);
        for ((phase, trusted), died) in PHASES.into_iter().zip(&mut deaths) {
            if phase != "Trusting" {
                record_phase(&server, phase);
            }
            server.fail(crash_after(number));
            *died += usize::from(Operator::start(&server).await.settle().await.is_err());
            server.restart();
            settled(&server).await;
            says(&server, "RolledOver", phase, "");
            for cas in [read(&server, PEER, key::CA_CERTS), published(&server, key::CA_CERTS)] {
                for name in ["org1-ca", "org1-ca-1"] {
                    let is_there = cas.contains(&read(&server, name, key::CA_CERT));
                    assert_eq!(
                        is_there,
                        trusted.contains(&name),
                        "{phase}, write {number}: {name}"
                    );
                }
            }
            assert!(peer_is_from(&server, trusted[0]), "{phase}, write {number}");
        }
        check_made_once(&server);
        if !deaths.contains(&number) {
            // The first phase writes two CAs, the record and the MSP.
            assert!(deaths[0] >= 4 && !deaths.contains(&0), "{deaths:?}");
            return;
        }
    }
    panic!("the operator writes without end");
}

#[tokio::test]
async fn a_gm_network_has_keys_of_sm2_and_refuses_cas_and_bundles_of_p256() {
    let (other, server) = (running().await, ApiServer::new());
    let gm = SMALL.replace("spec: {ordering", "spec: {crypto: GM, ordering");
    bring_about(&server, &gm, None).await;
    set_ca(&server, json!({"rollover": {"generation": 1}})).await;
    let cas = ["org1-ca", "org1-tlsca", "org1-ca-1", "org1-tlsca-1", "basic-orderer-ca"];
    let leaves = [(PEER, key::SIGN_CERT), (PEER, key::TLS_CERT)];
    for (name, key) in cas.map(|name| (name, key::CA_CERT)).into_iter().chain(leaves) {
        assert_eq!(certificate(&server, name, key).public_key().algorithm(), KeyAlgorithm::Sm2);
    }

    let copy = |kind, name: &str| {
        let data = &other.object(kind, NAMESPACE, name).unwrap()["data"];
        json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": "own"}, "data": data})
    };
    let external = json!({"peers": {"replicas": 0}, "external": {"bundleRef": {"name": "own"}}});
    for (object, mut spec) in [
        (copy("Secret", "org1-ca"), json!({"ca": {"identitySecretRef": {"name": "own"}}})),
        (copy("ConfigMap", "org1-msp"), external),
    ] {
        (spec["networkRef"], spec["mspId"]) = ("basic".into(), "Org1MSP".into());
        let server = ApiServer::new();
        apply_manifest(&server, &format!("{gm}---\n{object}"));
        server.edit("Organization", NAMESPACE, "org1", |org| org["spec"] = spec);
        settled(&server).await;
        let said = message(&server, "Organization", "org1", "Ready");
        assert!(said.contains("has a key of P-256, and the manifest asks for GM"), "{said}");
    }
}

/// A root whose name constraints make nodes refuse their own identities: certificate and key.
fn constrained_root() -> [String; 2] {
    let directory = tempfile::tempdir().unwrap();
    let arguments = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem \
                     -out ca.pem -subj /CN=own -days 400 \
                     -addext nameConstraints=critical,permitted;DNS:example.org";
    let mut openssl = std::process::Command::new("openssl");
    let output = openssl.args(arguments.split_whitespace()).current_dir(&directory).output();
    assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    ["ca.pem", "key.pem"].map(|name| std::fs::read_to_string(directory.path().join(name)).unwrap())
}

fn put_own_ca(server: &ApiServer, [certificate, private]: [String; 2]) {
    let mut data = json!({});
    data[key::CA_CERT] = STANDARD.encode(certificate).into();
    data[key::CA_KEY] = STANDARD.encode(private).into();
    let metadata = json!({"name": "own"});
    let object = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data});
    server.put(&object, NAMESPACE);
}

#[tokio::test]
async fn a_ca_whose_identities_nodes_refuse_is_not_recorded() {
    let server = ApiServer::new();
    apply_manifest(&server, SMALL);
    put_own_ca(&server, constrained_root());
    set_ca(&server, json!({"identitySecretRef": {"name": "own"}})).await;
    says(&server, "Ready", "CaUnusable", "refuse the identity that it issues for org1-peer-0");
    assert!(secret(&server, PEER).is_none());

    let private = PrivateKey::generate().unwrap();
    let root = CertificateAuthority::new_root(private, &profile("root", 900)).unwrap();
    let pem = root.key().to_pkcs8_pem().unwrap().to_string();
    put_own_ca(&server, [root.certificate().pem(), pem]);
    settled(&server).await;
    assert!(peer_is_from(&server, "own"));
}

#[tokio::test]
async fn an_identity_ca_with_another_subject_needs_consent_and_passes_its_subject_on() {
    let server = running().await;
    let private = PrivateKey::generate().unwrap();
    let root = CertificateAuthority::new_root(private, &profile("root", 900)).unwrap();
    let pem = root.key().to_pkcs8_pem().unwrap().to_string();
    put_own_ca(&server, [root.certificate().pem(), pem]);
    let mut ca = json!({"identitySecretRef": {"name": "own"}, "rollover": {"generation": 1}});
    set_ca(&server, ca.clone()).await;
    says(&server, "RolledOver", "Waiting", r#"identitySubject to "CN=root""#);
    assert!(secret(&server, RECORD).is_none());
    ca["rollover"]["identitySubject"] = "CN=root".into();
    set_ca(&server, ca).await;
    enter(&server, "Done").await;
    assert!(peer_is_from(&server, "own"));

    set_ca(&server, json!({"rollover": {"generation": 2}})).await;
    enter(&server, "Reissuing").await;
    assert!(peer_is_from(&server, "org1-ca-2"));
    assert_eq!(certificate(&server, PEER, key::SIGN_CERT).issuer(), root.certificate().subject());
}

#[tokio::test]
async fn a_rollover_waits_for_a_ca_whose_identities_nodes_accept() {
    let server = running().await;
    put_own_ca(&server, constrained_root());
    let ca = json!({"identitySecretRef": {"name": "own"}, "rollover": {"generation": 1}});
    set_ca(&server, ca).await;
    says(&server, "RolledOver", "Waiting", "name constraints");
    says(&server, "CertificatesReady", "Issued", "");
    assert!(secret(&server, RECORD).is_none());
}
