//! Directories with a partner, in which no process runs.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use weft_api::{DecisionSpec, ManifestRecord};
use weft_model::Channel;
use weft_model::text::report;

use crate::certificates::access;
use crate::channels::desired::desired_channel;
use crate::channels::founding::found_channel;
use crate::channels::signers::find_signers;
use crate::contracts::definition::Definition;
use crate::contracts::source::{SourceContract, record_source};
use crate::contracts::wanted::wanted_services;
use crate::directory::layout::Layout;
use crate::directory::records::RecordFile;
use crate::files;
use crate::manifest::read_manifest;
use crate::network::connection::ConnectionFile;
use crate::network::{Deploy, LocalNetwork, UpOptions, reach};
use crate::progress::Silent;
use crate::runner::Runner;

/// Writes the manifest of org1, whose partner is org2, and the source of its contract.
fn options(directory: &Path, version: &str, code: &str) -> UpOptions {
    let contract = format!("channelRef: supply, version: '{version}', source: asset");
    let objects = [
        ("LedgerNetwork", "net", "ordering: {replicas: 1}, addresses: [{from: b, to: localhost}]"),
        ("Organization", "org1", "networkRef: net, mspId: Org1MSP"),
        ("Organization", "org2", "networkRef: net, mspId: Org2MSP, external: {}"),
        ("Channel", "supply", "networkRef: net, organizations: [org2, org1], genesisHash: new"),
        ("Chaincode", "asset", contract.as_str()),
    ];
    let documents = objects.map(|(kind, name, spec)| {
        let head = "---\napiVersion: weft.dev/v1alpha1";
        format!("{head}\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n")
    });
    let file = directory.join("network.yaml");
    fs::write(&file, documents.concat()).unwrap();
    let package = r#"{"scripts": {"start": "node index.js"}}"#;
    files::write(&directory.join("asset/package.json"), package.as_bytes()).unwrap();
    files::write(&directory.join("asset/index.js"), code.as_bytes()).unwrap();
    UpOptions {
        manifest: vec![file],
        manifest_folder: None,
        folder: directory.join("net"),
        weft: directory.join("weft"),
    }
}

fn prepared(options: &UpOptions) -> (LocalNetwork, Channel) {
    let local = Runner::prepare(options, Arc::new(Silent)).unwrap().local;
    let channel = local.network.channels[0].clone();
    (local, channel)
}

#[test]
fn a_partner_gets_no_keys_and_no_nodes() {
    let directory = tempfile::tempdir().unwrap();
    let (local, channel) = prepared(&options(directory.path(), "1", ""));
    let LocalNetwork { layout, network, nodes, .. } = &local;
    assert!(layout.organization("org1").exists() && !layout.organization("org2").exists());
    access::Access::open(layout, network).unwrap();
    assert_eq!(ConnectionFile::new(network, nodes, layout).orgs.len(), 1);

    let desired = desired_channel(&local, &channel).unwrap();
    assert_eq!(Vec::from_iter(desired.members.keys().map(|id| id.as_str())), ["Org1MSP"]);
    assert_eq!(find_signers(&local, local.ledger_access(), &channel, None).1, ["org1"]);
    let (_, own) = reach::own_nodes(layout, network, &channel.id).unwrap();
    let names = own.iter().map(|node| node.name.as_str());
    assert_eq!(Vec::from_iter(names), ["peer0.org1", "orderer0"]);
    assert!(nodes.iter().all(|node| node.shortcuts == network.addresses));
    assert_eq!(network.addresses.len(), 1);
}

#[tokio::test]
async fn a_ledger_with_a_partner_is_founded_only_on_consent() {
    let directory = tempfile::tempdir().unwrap();
    let options = options(directory.path(), "1", "");
    let file = &options.manifest[0];
    let consenting = fs::read_to_string(file).unwrap();
    let write = |field: &str| fs::write(file, consenting.replace(", genesisHash: new", field));
    let refusal =
        async || report(&Runner::planned(&options, Arc::new(Silent)).await.map(drop).unwrap_err());
    let other = format!(", genesisHash: {}", "a".repeat(64));

    for field in ["", &other] {
        write(field).unwrap();
        let said = refusal().await;
        assert!(said.contains("restore a backup") && said.contains("genesisHash: new"), "{said}");
        assert!(!Layout::new(options.folder.clone()).organization("org1").exists());
    }
    // A run without a plan does not found it either.
    let (mut local, channel) = prepared(&options);
    found_channel(&mut local, &channel).map(drop).unwrap_err();
    drop(local);

    for field in [", genesisHash: new", ""] {
        write(field).unwrap();
        let (mut local, channel) = prepared(&options);
        found_channel(&mut local, &channel).map(drop).unwrap();
        local.state.save(&local.layout).unwrap();
    }
    write(&other).unwrap();
    let said = refusal().await;
    assert!(said.contains("but spec.genesisHash names"), "{said}");
}

#[tokio::test]
async fn a_decision_is_recorded_while_no_node_answers_and_outlives_the_next_manifest() {
    let directory = tempfile::tempdir().unwrap();
    let options = options(directory.path(), "1", "");
    let (mut local, channel) = prepared(&options);
    found_channel(&mut local, &channel).map(drop).unwrap();
    drop(local);
    let layout = Layout::new(options.folder.clone());
    let recorded = || read_manifest(&[layout.manifest()]).unwrap().manifest;
    let decide = |id: &str| {
        let decision = DecisionSpec { approve: Some(id.to_owned()), ..DecisionSpec::default() };
        Runner::decide(&options.folder, &options.weft, Arc::new(Silent), &channel.id, decision)
    };

    decide("no id").await.unwrap_err();
    assert!(recorded().channels[0].spec.decisions.is_empty());
    decide(&"a".repeat(32)).await.unwrap();
    let decided = recorded();
    assert_eq!(decided.channels[0].spec.decisions.len(), 1);

    let (_, channel) = prepared(&options);
    assert_eq!(recorded(), decided);
    assert_eq!(channel.sharing.decisions.len(), 1);
}

#[test]
fn other_code_needs_another_version_and_waits_as_it_was_packed() {
    let directory = tempfile::tempdir().unwrap();
    let (mut local, channel) = prepared(&options(directory.path(), "1", "// first"));
    let asset = &channel.chaincodes[0];
    let first = SourceContract::new(&local, &channel, asset).package("asset").unwrap();
    record_source(&mut local, &channel, asset, &first).unwrap();
    options(directory.path(), "1", "// second");
    assert_ne!(
        SourceContract::new(&local, &channel, asset).package("asset").unwrap(),
        first,
        "it runs alone"
    );

    let shared = ManifestRecord { shared: true, ..ManifestRecord::default() };
    let mut file = RecordFile::of_channel(&local.layout, &channel.id).unwrap();
    file.update(|stored| stored.manifest = Some(shared)).unwrap();
    let error = report(&SourceContract::new(&local, &channel, asset).package("asset").unwrap_err());
    assert!(error.contains("give it a new spec.version"), "{error}");
    drop(local);

    let (mut local, channel) = prepared(&options(directory.path(), "2", "// second"));
    let asset = &channel.chaincodes[0];
    assert_eq!(
        SourceContract::new(&local, &channel, asset).stored().unwrap(),
        None,
        "that is version 1"
    );
    let services = wanted_services(&mut local, &channel, asset).unwrap();
    Definition::new(&local, &channel, asset).record_next(&services).unwrap();
    options(directory.path(), "2", "// still being edited");
    local.deploy = Deploy::Unchanged;
    assert_eq!(
        SourceContract::new(&local, &channel, asset).package("asset").unwrap(),
        services[0].package
    );
}
