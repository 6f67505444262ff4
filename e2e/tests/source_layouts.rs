//! A contract whose directory has compiled files of an earlier build: `weft pack` and `weft up`.

use std::fs;

use serde_json::{Value, json};
use weft_e2e::{LocalNetwork, in_suite, skips_gm};

/// The script stands for a compiler. It needs a variable that only the project's `.npmrc` names.
const PACKAGE_JSON: &str = r#"{"main": "lib/index.js",
    "scripts": {"build": "./compile.sh", "start": "cd lib && node index.js"}}"#;
const COMPILER: &str = "#!/bin/sh\nset -e\nrm -rf lib\ntest -n \"$ACME_TOKEN\"\ncp -r src lib\n";
const NPMRC: &str = "@acme:registry=https://npm.test/\n//npm.test/:_authToken=${ACME_TOKEN}\n";
const COLLECTIONS: &str = r#"[{"name": "prices", "policy": "OR('Org1MSP.member')"}]"#;
const MANIFEST: &str = "\
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: small}
spec: {ordering: {replicas: 1, consensus: Solo}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec: {networkRef: small, mspId: Org1MSP}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec: {networkRef: small, organizations: [org1]}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: greeter}
spec:
  channelRef: supply
  version: '1.0'
  source: .
  collectionsConfig: collections_config.json
";

#[tokio::test]
async fn the_source_runs_unless_the_manifest_asks_for_the_compiled_files() {
    if skips_gm("Node") {
        return;
    }
    let network = LocalNetwork::empty().unwrap();
    let project = network.dir().with_file_name("project");
    let manifest = in_suite(MANIFEST).unwrap();
    let contract = include_str!("support/greeting.cjs");
    for (name, text) in [
        ("network.yaml", manifest.as_str()),
        ("collections_config.json", COLLECTIONS),
        ("package.json", PACKAGE_JSON),
        ("compile.sh", COMPILER),
        (".npmrc", NPMRC),
        (".env", ""),
        ("src/index.js", contract),
        ("src/greeting.txt", "written"),
        ("lib/index.js", contract),
        ("lib/greeting.txt", "compiled earlier"),
    ] {
        let path = project.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let weft = |args: &[&str]| {
        let mut command = std::process::Command::new(weft_e2e::programs().unwrap().join("weft"));
        command.args(args).arg("--dir").arg(network.dir()).current_dir(&project);
        let output = command.env("ACME_TOKEN", "t0ken").output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };

    let listing: Value = serde_json::from_str(&weft(&["pack", "-o", "json"])).unwrap();
    let left_out = json!([
        {"path": ".env", "reason": "hidden"},
        {"path": "lib", "reason": "output"},
        {"path": "network.yaml", "reason": "manifest"},
    ]);
    assert_eq!(listing["contracts"][0]["leftOut"], left_out);
    assert!(weft(&["pack", ".", "--prebuilt"]).contains("\n  lib/greeting.txt\n"));

    let first = weft(&["up", "--detach"]);
    let from_source = weft(&["query", "Greet"]);
    fs::write(project.join("network.yaml"), format!("{manifest}  prebuilt: true\n")).unwrap();
    let second = weft(&["up", "--detach"]);
    let prebuilt = weft(&["query", "Greet"]);
    let recorded = fs::read_to_string(network.layout().manifest()).unwrap();
    network.down().await.unwrap();
    assert_eq!(from_source, "written", "{first}");
    assert_eq!(first.matches("note: chaincode greeter: .env: left out").count(), 1, "{first}");
    assert_eq!(prebuilt, "compiled earlier", "{second}");
    assert!(recorded.contains("name: prices"), "{recorded}");
}
