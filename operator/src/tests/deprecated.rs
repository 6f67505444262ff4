//! Manifests, status fields and Events that scripts written against earlier releases rely on.

use std::path::Path;

use serde_json::Value;
use weft_apiserver::ApiServer;
use weft_model::manifest::Manifest;

use super::operator::{NAMESPACE, apply_manifest};
use super::refusals::settled;
use super::runs::{PLURAL, SMALL, condition};

#[test]
fn the_manifests_of_the_first_release_are_valid() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/07050c4");
    let files: Vec<_> = directory.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    assert_eq!(files.len(), 7);
    for file in files {
        let text = std::fs::read_to_string(&file).unwrap();
        let manifest = Manifest::parse(&text).unwrap_or_else(|error| panic!("{file:?}: {error}"));
        let networks =
            weft_model::validate(&manifest).unwrap_or_else(|error| panic!("{file:?}: {error}"));
        assert_eq!(networks.len(), 1, "{file:?}");
    }
}

/// A server with the objects of a manifest, and the status of its chaincode.
async fn chaincode_status(manifest: &str) -> (ApiServer, Value) {
    let server = ApiServer::new();
    apply_manifest(&server, manifest);
    settled(&server).await;
    let status = server.object("Chaincode", NAMESPACE, "asset").unwrap()["status"].take();
    (server, status)
}

/// Checks that `program` is a Deployment that runs the package `packageId`, that of the member.
fn check_runs_package(server: &ApiServer, status: &Value, msp_id: &str) {
    assert!(status["packageId"].is_string(), "{status}");
    assert_eq!(status["packageId"], status["packages"][msp_id]);
    let program = status["program"].as_str().unwrap();
    let deployment = server.object("Deployment", NAMESPACE, program).unwrap();
    let env = deployment["spec"]["template"]["spec"]["containers"][0]["env"].as_array().unwrap();
    let id = env.iter().find(|variable| variable["name"] == "CHAINCODE_ID").unwrap();
    assert_eq!(id["value"], status["packageId"]);
}

#[tokio::test]
async fn package_id_and_program_are_those_of_the_oldest_member_with_peers() {
    let (server, status) = chaincode_status(PLURAL).await;
    assert_ne!(status["packages"]["Org1MSP"], status["packages"]["Org2MSP"]);
    check_runs_package(&server, &status, "Org1MSP");

    let without_peers = PLURAL.replace("peers: {replicas: 2}", "peers: {replicas: 0}");
    let (server, status) = chaincode_status(&without_peers).await;
    check_runs_package(&server, &status, "Org2MSP");
}

#[tokio::test]
async fn a_shared_program_is_that_of_every_member() {
    let (server, status) =
        chaincode_status(&PLURAL.replace("image:", "shared: true, image:")).await;
    check_runs_package(&server, &status, "Org1MSP");
    check_runs_package(&server, &status, "Org2MSP");
}

#[tokio::test]
async fn a_contract_that_runs_elsewhere_has_a_package_and_no_program() {
    let manifest = SMALL.replace("image: \"asset-contract:0.1.0\"", "address: \"elsewhere:9999\"");
    let (_, status) = chaincode_status(&manifest).await;
    assert!(status["packageId"].as_str().unwrap().starts_with("asset_1.0:"), "{status}");
    assert_eq!(status["packageId"], status["packages"]["Org1MSP"]);
    assert_eq!(status.get("program"), None);
}

#[tokio::test]
async fn events_with_renamed_reasons_are_published_under_both() {
    let (server, _) = chaincode_status(SMALL).await;
    server.delete("Secret", NAMESPACE, "org1-ca");
    settled(&server).await;
    assert_eq!(condition(&server, "Organization", "org1", "CertificatesReady").1, "CaGone");
    let events = |reason: &str, ending: &str| {
        let events = server.objects().into_values().filter(|event| event["reason"] == reason);
        let line = |event: Value| {
            let note = event["note"].as_str().unwrap();
            format!("{} {} {note}{ending}", event["type"], event["regarding"]["name"])
        };
        let mut lines: Vec<String> = events.map(line).collect();
        lines.sort();
        lines
    };
    let renamed = [
        ("CaCreated", "AuthorityMade"),
        ("GenesisCreated", "GenesisMade"),
        ("CaGone", "AuthorityGone"),
    ];
    for (reason, deprecated) in renamed {
        let expected = events(reason, &format!(" (deprecated reason: use {reason})"));
        assert!(!expected.is_empty(), "{reason}");
        assert_eq!(events(deprecated, ""), expected);
    }
}
