use crate::manifest::{Manifest, Reading};
use crate::{Chaincode, Place, Problems, Program, check, misplaced};

const BASIC: &str = include_str!("../../../../../examples/basic.yaml");

/// The example with these lines in place of its contract's command.
fn text(lines: &[&str]) -> String {
    BASIC.replace("command: [asset-contract]", &lines.join("\n  "))
}

fn validated(text: &str) -> Result<Chaincode, Problems> {
    let mut reading = Reading::default();
    reading.add(text.as_bytes()).unwrap();
    Ok(check(&reading)?.remove(0).channels.remove(0).chaincodes.remove(0))
}

#[track_caller]
fn refused(lines: &[&str], expected: &str) {
    let Problems(problems) = validated(&text(lines)).unwrap_err();
    assert_eq!(problems.len(), 1, "{problems:?}");
    let problem = problems[0].to_string();
    assert!(problem.starts_with(&format!("Chaincode \"asset\": {expected}")), "{problem}");
}

fn package() -> String {
    format!("package: asset_1.0:{}", "ab".repeat(32))
}

#[test]
fn source_is_one_package_for_all_organizations() {
    let chaincode = validated(&text(&["source: ./contract"])).unwrap();
    assert_eq!(chaincode.program, Program::Source("./contract".to_owned()));
    assert!(chaincode.shared);
    let chaincode = validated(&text(&[&package(), "env: [{name: A, value: b}]"])).unwrap();
    assert!(matches!(chaincode.program, Program::Package(id) if id.starts_with("asset_1.0:ab")));
    assert!(chaincode.shared);
}

#[test]
fn fields_that_would_be_ignored_are_refused() {
    refused(&["source: a", "command: [a]"], "spec: set exactly one of command, source");
    refused(&["source: ''"], "spec.source: must not be empty");
    refused(&["source: a", "workingDir: b"], "spec.workingDir: is for spec.command");
    refused(&["source: a", "env: [{name: A, value: b}]"], "spec.env: peers start");
    for built in ["source: a", &package()] {
        refused(&[built, "shared: true"], "spec.shared: a source package has a process");
        assert_eq!(validated(&text(&[built, "replicas: 2"])).unwrap().replicas, 2);
        refused(&[built, "indexes: [{name: a, fields: [b]}]"], "spec.indexes: a source package");
    }
    refused(&["package: asset_1.0:abc"], "spec.package: must be a package id");
}

#[test]
fn a_directory_needs_a_machine_and_an_installed_package_needs_a_cluster() {
    let fields = |line: &str, place| -> Vec<String> {
        let manifest = Manifest::parse(&text(&[line])).unwrap();
        misplaced(&manifest, place).into_iter().map(|problem| problem.field).collect()
    };
    assert_eq!(fields("source: a", Place::Cluster), ["spec.source"]);
    assert_eq!(fields(&package(), Place::Machine), ["spec.package"]);
    assert!(fields("source: a", Place::Machine).is_empty());
    assert!(fields(&package(), Place::Cluster).is_empty());
}

#[test]
fn indexes_become_the_files_of_a_package() {
    let text = text(&[
        "image: a/b",
        "collections: [{name: prices, organizations: [org1]}]",
        "indexes:",
        "- {name: byOwner, collection: prices, fields: [owner], designDocument: ownerDoc}",
        "- {name: byOwner, fields: [owner, size], partialFilter: {size: {$gt: 1.5}, note: null}}",
    ]);
    let indexes = validated(&text).unwrap().indexes;
    let files: Vec<_> = indexes
        .iter()
        .map(|file| {
            let content = std::str::from_utf8(&file.content).unwrap();
            (file.collection.as_deref(), file.name.as_str(), content)
        })
        .collect();
    let public = concat!(
        r#"{"ddoc":"byOwner","index":{"fields":["owner","size"],"partial_filter_selector":"#,
        r#"{"note":null,"size":{"$gt":1.5}}},"name":"byOwner","type":"json"}"#
    );
    let private =
        r#"{"ddoc":"ownerDoc","index":{"fields":["owner"]},"name":"byOwner","type":"json"}"#;
    assert_eq!(files, [(None, "byOwner.json", public), (Some("prices"), "byOwner.json", private)]);
    // `weft up` records the manifest, and later makes the same package from that record.
    let recorded = Manifest::parse(&text).unwrap().to_yaml().unwrap();
    assert_eq!(validated(&recorded).unwrap().indexes, indexes);
}

#[test]
fn an_index_that_a_peer_would_drop_is_refused() {
    let with = |indexes: &str, expected| {
        refused(&["register: true", &format!("indexes: {indexes}")], expected);
    };
    with("[{name: a, fields: []}]", "spec.indexes[0].fields: must not be empty");
    with("[{name: ../a, fields: [b]}]", "spec.indexes[0].name: must be letters");
    with("[{name: a, fields: [b]}, {name: a, fields: [c]}]", "spec.indexes[1].name: \"a\" is");
    with("[{name: a, fields: [b], collection: c}]", "spec.indexes[0].collection: spec.coll");
    with("[{name: a, fields: [b], partialFilter: {b: {$near: 1}}}]", "spec.indexes[0]: ");
}
