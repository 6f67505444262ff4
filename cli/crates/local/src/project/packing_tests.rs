use weft_model::manifest::Manifest;

use super::*;
use crate::files;

const PACKAGE_JSON: &str = r#"{"scripts": {"start": "node index.js"}}"#;
const INDEX: &str = r#"{"index": {"fields": ["size"]}}"#;

/// The example's contract with these lines in place of its command.
fn chaincode(lines: &[&str]) -> Chaincode {
    let text = include_str!("../../../../../examples/basic.yaml")
        .replace("command: [asset-contract]", &lines.join("\n  "));
    let mut networks = weft_model::validate(&Manifest::parse(&text).unwrap()).unwrap();
    networks.remove(0).channels.remove(0).chaincodes.remove(0)
}

fn directory(contents: &[(&str, &str)]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in contents {
        files::write(&dir.path().join(name), text.as_bytes()).unwrap();
    }
    dir
}

#[test]
fn a_working_directory_adds_its_index_files_to_those_of_the_manifest() {
    let dir = directory(&[
        ("META-INF/statedb/couchdb/indexes/beside.json", INDEX),
        ("app/META-INF/statedb/couchdb/indexes/bySize.json", INDEX),
        ("app/META-INF/statedb/couchdb/indexes/byOwner.json", "replaced"),
        ("app/META-INF/statedb/couchdb/indexes/._bySize.json", "macOS"),
        ("app/META-INF/statedb/couchdb/indexes/README.md", "notes"),
        ("app/META-INF/statedb/couchdb/collections/notes.txt", "notes"),
        ("app/META-INF/statedb/couchdb/collections/prices/indexes/a.json", INDEX),
    ]);
    let inline = "indexes: [{name: byOwner, fields: [owner]}]";
    let contract = chaincode(&["command: [a]", "workingDir: app", inline]);
    let found = indexes(&contract, dir.path()).unwrap();
    let names: Vec<_> =
        found.iter().map(|file| (file.collection.as_deref(), file.name.as_str())).collect();
    assert_eq!(names, [(None, "byOwner.json"), (None, "bySize.json"), (Some("prices"), "a.json")]);
    assert_eq!(found[0], contract.indexes[0]);
    // A manifest of an earlier release keeps its package, whatever lies beside it.
    assert_eq!(indexes(&chaincode(&["command: [a]"]), dir.path()).unwrap(), []);
}

#[test]
fn a_missing_directory_and_a_bad_index_are_named() {
    let dir = directory(&[
        ("app/package.json", PACKAGE_JSON),
        ("app/META-INF/statedb/couchdb/indexes/bad.json", r#"{"index": {}}"#),
    ]);
    let of_command = |name: &str| {
        let contract = chaincode(&["command: [a]", &format!("workingDir: {name}")]);
        indexes(&contract, dir.path()).unwrap_err().to_string()
    };
    let of_source = |name: &str| {
        pack(&chaincode(&["source: a"]), &dir.path().join(name), Path::new("/net"))
            .unwrap_err()
            .to_string()
    };
    for (error, expected) in [
        (of_command("./gone"), "spec.workingDir: there is no directory"),
        (of_source("gone"), "spec.source: there is no directory"),
        (of_command("app"), "app/META-INF/statedb/couchdb/indexes/bad.json: "),
        (of_source("app"), "app/META-INF/statedb/couchdb/indexes/bad.json: "),
    ] {
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn the_keys_of_the_network_are_never_packed() {
    let contract = chaincode(&["source: ."]);
    let dir = directory(&[("package.json", PACKAGE_JSON), ("index.js", "")]);
    let network = dir.path().join("net");
    let before = pack(&contract, dir.path(), &network).unwrap();
    files::write(&network.join("org1/ca/key.pem"), b"secret").unwrap();
    assert_eq!(pack(&contract, dir.path(), &network).unwrap().id, before.id);
    files::write(&dir.path().join("index.js"), b"changed").unwrap();
    assert_ne!(pack(&contract, dir.path(), &network).unwrap().id, before.id);
}
