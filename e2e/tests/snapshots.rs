//! Snapshots on real processes: `weft snapshot`, joins by a manifest, and kills in between.

use std::path::PathBuf;

use prost::Message as _;
use serde_json::Value;
use weft_client::Call;
use weft_e2e::LocalNetwork;
use weft_protos::peer::JoinBySnapshotStatus;
use weft_protos::snapshots::{Completed, JoinRequest, ReadRequest};

use crate::support::eventually;
use crate::support::faults::metric;

const BY_SNAPSHOT: &str =
    "{replicas: 2, join: {from: Snapshot}, node: {config: {privateData.reconcileInterval: 1h}}}";

/// A network with one organization for each `spec.peers`.
pub fn manifest(peers: &[&str]) -> String {
    let object = |kind: &str, name: &str, spec: &str| {
        format!(
            "---\napiVersion: weft.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n"
        )
    };
    let mut text = object("LedgerNetwork", "small", "ordering: {replicas: 1}");
    let mut names = Vec::new();
    for (number, peers) in (1..).zip(peers) {
        let spec = format!(
            "networkRef: small, mspId: Org{number}MSP, users: [{{name: ada}}], peers: {peers}"
        );
        text += &object("Organization", &format!("org{number}"), &spec);
        names.push(format!("org{number}"));
    }
    let contract = "channelRef: supply, version: '1.0', command: [asset-contract], \
        endorsementPolicy: \"OR('Org1MSP.peer')\", collections: [{name: prices, organizations: [org1]}], \
        indexes: [{name: owner, fields: [Owner]}]";
    text += &object("Channel", "supply", &format!("networkRef: small, organizations: {names:?}"));
    text + &object("Chaincode", "asset", contract)
}

pub fn answer(network: &LocalNetwork, args: &[&str]) -> Value {
    let output = network.weft(&[&["-o", "json"], args].concat()).unwrap();
    assert!(output.status.success(), "{args:?}: {output:?}");
    serde_json::from_slice(&output.stdout).unwrap_or_default()
}

#[track_caller]
pub fn refused(network: &LocalNetwork, args: &[&str], expected: &str) {
    let output = network.weft(args).unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.code() == Some(1) && said.contains(expected), "{args:?}: {said}");
}

/// The last block of the snapshot that a peer has joined by.
async fn joined_after(network: &LocalNetwork, org: usize, index: usize) -> Option<u64> {
    let info = network.peer(org, index).unwrap().chain_info(&network.channel().unwrap()).await;
    info.unwrap().bootstrapping_snapshot_info.map(|info| info.last_block_in_snapshot)
}

fn data_dir(network: &LocalNetwork, name: &str) -> PathBuf {
    network.nodes().unwrap().iter().find(|node| node.name == name).unwrap().data_dir()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_commands_write_copy_check_compare_and_delete() {
    let network = LocalNetwork::start(&manifest(&["{}"])).await.unwrap();
    let first = answer(&network, &["snapshot", "create"]);
    assert_eq!(answer(&network, &["snapshot", "create"]), first);
    let block = first["block"].as_u64().unwrap();
    let copy = network.dir().join("a copy").display().to_string();
    let downloaded = answer(&network, &["snapshot", "download", &block.to_string(), &copy]);
    assert_eq!((&downloaded["hash"], &downloaded["bytes"]), (&first["hash"], &first["bytes"]));
    answer(&network, &["snapshot", "compare", &copy, first["directory"].as_str().unwrap()]);
    refused(&network, &["snapshot", "download", &block.to_string(), &copy], "exists");

    answer(&network, &["invoke", "Put", "color", "red"]);
    let second = answer(&network, &["snapshot", "create"]);
    let other = second["directory"].as_str().unwrap();
    refused(&network, &["snapshot", "compare", &copy, other], "color");
    refused(
        &network,
        &["snapshot", "verify", &copy, "--hash", second["hash"].as_str().unwrap()],
        "has the hash",
    );
    std::fs::write(format!("{copy}/txids.data"), [1]).unwrap();
    refused(&network, &["snapshot", "verify", &copy], "txids.data: it is cut short");

    refused(&network, &["snapshot", "create", "--block", "99", "--user", "ada"], "Admins");
    refused(&network, &["snapshot", "delete", &block.to_string(), "--user", "ada"], "Admins");
    let outside = ReadRequest { block, file: "../../../../../node.yaml".to_owned(), offset: 0 };
    let read =
        network.peer(0, 0).unwrap().read_snapshot(&network.channel().unwrap(), &outside).await;
    assert!(read.unwrap_err().to_string().contains("no snapshot has a file of that name"));

    assert_eq!(
        answer(&network, &["snapshot", "create", "--block", "99", "--no-wait"])["state"],
        "pending"
    );
    answer(&network, &["snapshot", "delete", "99"]);
    answer(&network, &["snapshot", "delete", &block.to_string()]);
    assert_eq!(answer(&network, &["snapshot", "list"]), Value::Array(vec![second]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_peer_joins_by_a_snapshot_of_its_organization() {
    let network = LocalNetwork::start(&manifest(&["{join: {from: Snapshot}}"])).await.unwrap();
    answer(&network, &["invoke", "InitLedger"]);
    let secret = Call::new("asset", "PutPrivate", ["prices", "oil"]).with_transient("value", "80");
    network.gateway(0).unwrap().submit(secret).await.unwrap();
    let (height, _) = network.settled().await.unwrap();
    network.apply(&manifest(&[BY_SNAPSHOT])).await.unwrap();
    assert_eq!(joined_after(&network, 0, 0).await, None);
    assert!(joined_after(&network, 0, 1).await >= Some(height - 1));

    answer(&network, &["block", "1"]);
    refused(&network, &["block", "1", "--peer", "1"], "joined by a snapshot");
    refused(&network, &["snapshot", "list", "--peer", "2"], "Org1MSP has no peer 2");

    let gateway = network.gateway_at(0, 1).unwrap();
    let price =
        async || gateway.evaluate(Call::new("asset", "GetPrivate", ["prices", "oil"])).await;
    // Until the peer has the value, its gateway gets the answer from the other one.
    let lacking = || metric(&network, "peer1.org1", "private_data_lacking{");
    eventually("the private value", async || lacking().await == Some(0.0)).await;
    network.kill("peer0.org1").await.unwrap();
    assert_eq!(price().await.unwrap(), "80");
    // A sort needs the index.
    let query = r#"{"selector": {"Owner": {"$gt": "S"}}, "sort": ["Owner"]}"#;
    eventually("the index", || async {
        let found = gateway.evaluate(Call::new("asset", "QueryAssets", [query])).await;
        found.is_ok_and(|found| String::from_utf8_lossy(&found).contains("asset1"))
    })
    .await;
    let history = gateway.evaluate(Call::new("asset", "GetAssetHistory", ["asset1"])).await;
    assert!(format!("{history:?}").contains("joined by a snapshot"), "{history:?}");
    gateway.submit(Call::new("asset", "Put", ["later", "1"])).await.unwrap();
    network.up().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_member_joins_by_a_snapshot_that_its_policy_confirms() {
    let network = LocalNetwork::start(&manifest(&["{}", "{}"])).await.unwrap();
    let trusting = "{join: {from: Snapshot, policy: \"AND('Org1MSP.peer', 'Org2MSP.peer')\"}}";
    network.apply(&manifest(&["{}", "{}", trusting, "{join: {from: Snapshot}}"])).await.unwrap();
    let block = joined_after(&network, 2, 0).await.unwrap();
    assert_eq!(joined_after(&network, 3, 0).await, None, "no policy, so no snapshot of others");
    assert!(
        answer(&network, &["channel", "inspect", "--org", "org3"]).to_string().contains("Org3MSP")
    );

    let list = || answer(&network, &["snapshot", "list", "--members", "--org", "org1"]);
    eventually("both reports", || async { list()[1].is_object() }).await;
    let listed = list();
    assert_eq!((&listed[0]["block"], &listed[0]["hash"]), (&block.into(), &listed[1]["hash"]));
    assert!(listed[0]["directory"].is_string() && listed[1]["directory"].is_null(), "{listed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_during_an_export_or_an_import_leaves_nothing_half_done() {
    let network = LocalNetwork::start(&manifest(&[BY_SNAPSHOT])).await.unwrap();
    let channel = network.channel().unwrap();
    for number in 0..24 {
        let large = Call::new("asset", "Put", [format!("key{number}"), "x".repeat(400_000)]);
        network.gateway(0).unwrap().submit(large).await.unwrap();
    }
    let (height, _) = network.settled().await.unwrap();
    let nodes = network.nodes().unwrap();
    let restart = async |index: usize| {
        let node = nodes.iter().find(|node| node.name == format!("peer{index}.org1")).unwrap();
        network.start_at(&node.name, ([127, 0, 0, 1], node.grpc).into()).unwrap();
        eventually("an answer", || async {
            network.peer(0, index).unwrap().channels().await.is_ok()
        })
        .await;
        network.peer(0, index).unwrap()
    };

    let unfinished = data_dir(&network, "peer0.org1").join("snapshots/temp/supply");
    network.peer(0, 0).unwrap().request_snapshot(&channel, 0).await.unwrap();
    network.kill("peer0.org1").await.unwrap();
    let source = restart(0).await;
    let completed = async || source.snapshots(&channel).await.unwrap().completed.pop();
    eventually("the snapshot", || async { completed().await.is_some() }).await;
    let snapshot = completed().await.unwrap();
    assert_eq!(std::fs::read_dir(unfinished).into_iter().flatten().count(), 0);

    let ledger = data_dir(&network, "peer1.org1").join("channels/supply");
    network.kill("peer1.org1").await.unwrap();
    std::fs::remove_dir_all(&ledger).unwrap();
    let joiner = restart(1).await;
    let request = |snapshot: Completed| JoinRequest {
        channel: channel.to_string(),
        hash_algorithm: weft_e2e::suite().hash_name().to_owned(),
        address: source.address().to_owned(),
        tls_roots: vec![std::fs::read(network.dir().join("org1/tlsca/ca.pem")).unwrap().into()],
        snapshot: Some(snapshot),
    };
    let other = request(Completed { hash: vec![7; 32].into(), ..snapshot.clone() });
    let refusal = joiner.join_from_peer(&other).await.unwrap_err().to_string();
    assert!(refusal.contains("other hashes") && !ledger.exists(), "{refusal}");

    // The source waits at a pipe in place of the last file, and so does the import.
    let last_file = PathBuf::from(&snapshot.directory).join("txids.data");
    let aside = network.dir().join("txids.data");
    std::fs::rename(&last_file, &aside).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(&last_file).status().unwrap().success());
    joiner.join_from_peer(&request(snapshot.clone())).await.unwrap();
    eventually("most of the state", || async {
        joiner.snapshot_join(&channel).await.unwrap().read > snapshot.size / 2
    })
    .await;
    let status = joiner.call(None, "cscc", "JoinBySnapshotStatus", Default::default()).await;
    assert!(JoinBySnapshotStatus::decode(status.unwrap()).unwrap().in_progress && ledger.exists());
    network.kill("peer1.org1").await.unwrap();
    network.kill("peer0.org1").await.unwrap();
    let joiner = restart(1).await;
    assert!(joiner.channels().await.unwrap().is_empty() && !ledger.exists());

    std::fs::rename(aside, last_file).unwrap();
    joiner.call(None, "cscc", "JoinChainBySnapshot", snapshot.directory.into()).await.unwrap();
    network.up().await.unwrap();
    assert_eq!(joined_after(&network, 0, 1).await, Some(height - 1));
}
