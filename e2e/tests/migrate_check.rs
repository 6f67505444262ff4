//! `weft migrate check` on a running peer, and on its blocks in Fabric's files.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::LocalNetwork;
use weft_protos::common::{Block, BlockMetadataIndex};
use weft_testkit::{block_file, free_port};
use weft_types::ValidationCode;

use crate::servers::{files_below, program};
use crate::support::{BASIC, eventually, http, node_named};

async fn network() -> LocalNetwork {
    let network = LocalNetwork::start(&BASIC.replace("replicas: 3", "replicas: 1")).await.unwrap();
    put(&network).await;
    network
}

/// Returns the new height.
async fn put(network: &LocalNetwork) -> u64 {
    network.gateway(0).unwrap().submit(Call::new("asset", "Put", ["k", "v"])).await.unwrap();
    network.settled().await.unwrap().0
}

fn check(directory: &Path) -> Command {
    let mut command = Command::new(program("weft"));
    command.args(["migrate", "check"]).current_dir(directory).stdout(Stdio::null());
    command
}

fn check_peer(network: &LocalNetwork, directory: &Path) -> Command {
    let profile = network.weft(&["connection-profile", "org1", "--user", "admin"]).unwrap();
    fs::write(directory.join("profile.json"), profile.stdout).unwrap();
    let mut command = check(directory);
    command.args(["--profile", "profile.json", "--msp"]);
    command.arg(network.layout().user("org1", "admin").join("msp"));
    command
}

/// Whether it has passed, and its report.
fn outcome(command: &mut Command, directory: &Path) -> (bool, Value) {
    let output = command.output().unwrap();
    let report = fs::read(directory.join("weft-migration/report.json"));
    let report = report.unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)));
    (output.status.success(), serde_json::from_slice(&report).unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_check_follows_a_peer_and_resumes_after_a_kill() {
    let network = network().await;
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let address = format!("127.0.0.1:{}", free_port());
    let client = http(&network, &node_named(&network, "peer0.org1"), None);
    let reaches = async |height: u64| {
        let line = format!("weft_migrate_height{{channel=\"supply\"}} {height}\n");
        let url = format!("http://{address}/metrics");
        let is_there =
            || async { client.get(&url).await.is_ok_and(|it| it.text().contains(&line)) };
        eventually(&line, is_there).await;
    };
    let mut follow = check_peer(&network, directory);
    follow.args(["--follow", "--metrics", &address]);
    let mut following = follow.spawn().unwrap();
    reaches(put(&network).await).await;
    let refused = check_peer(&network, directory).output().unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("another check uses"));
    following.kill().unwrap();
    following.wait().unwrap();

    let mut following = follow.spawn().unwrap();
    let followed = put(&network).await;
    reaches(followed).await;
    kill_process(Pid::from_child(&following), Signal::INT).unwrap();
    assert!(following.wait().unwrap().success());

    let height = put(&network).await;
    let (has_passed, report) = outcome(&mut check_peer(&network, directory), directory);
    let channel = &report["channels"][0];
    assert!(has_passed && report["verdict"] == "passed", "{report:#}");
    assert_eq!(channel["resumedAt"], followed, "{report:#}");
    assert_eq!(channel["equal"]["height"], height);
    assert_eq!(channel["equal"]["commitHashes"], height - 1);
    assert_eq!(channel["chaincodes"][0]["name"], "asset");
    assert_eq!(report["packages"].as_array().unwrap().len(), 1);
    assert_eq!(files_below(&directory.join("weft-migration")).len(), 2, "only the reports stay");
    assert_eq!(network.settled().await.unwrap().0, height, "the channel is unchanged");

    let mut as_client = check(directory);
    as_client.args(["--profile", "profile.json", "--msp"]);
    as_client.arg(network.layout().user("org1", "user1").join("msp"));
    let (has_passed, report) = outcome(&mut as_client, directory);
    assert!(!has_passed && report["verdict"] == "incomplete", "{report:#}");
    assert_eq!(report["findings"][0]["subject"], "packages");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_code_in_a_peers_files_is_found_and_a_snapshot_passes_it() {
    let network = network().await;
    let created = network.weft(&["snapshot", "create", "-o", "json"]).unwrap();
    let snapshot: Value = serde_json::from_slice(&created.stdout).unwrap();
    let wrong = network.settled().await.unwrap().0 - 1;
    let peer = network.peer(0, 0).unwrap();
    let mut blocks = Vec::new();
    for number in 0..put(&network).await {
        blocks.push(peer.block(&network.channel().unwrap(), number).await.unwrap());
    }
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let chain = directory.join("peer/ledgersData/chains/chains/supply");
    fs::create_dir_all(&chain).unwrap();
    let check_files = |blocks: &[Block], more: &[&str]| {
        let bytes = Vec::from_iter(blocks.iter().flat_map(block_file::encode));
        fs::write(chain.join("blockfile_000000"), bytes).unwrap();
        outcome(check(directory).args(["--data", "peer"]).args(more), directory)
    };
    let (has_passed, report) = check_files(&blocks, &[]);
    assert!(has_passed, "{report:#}");

    let entries = &mut blocks[wrong as usize].metadata.as_mut().unwrap().metadata;
    entries[BlockMetadataIndex::TransactionsFilter as usize] =
        vec![ValidationCode::PhantomReadConflict as u8].into();
    let (has_passed, report) = check_files(&blocks, &[]);
    assert!(!has_passed && report["verdict"] == "blocked", "{report:#}");
    let stop = &report["channels"][0]["stop"];
    let found = json!([stop["block"], stop["index"], stop["recorded"], stop["computed"]]);
    assert_eq!(found, json!([wrong, 0, "PHANTOM_READ_CONFLICT", "VALID"]));
    let text = fs::read_to_string(directory.join("weft-migration/report.txt")).unwrap();
    assert!(text.contains("BLOCKED") && text.contains(stop["txId"].as_str().unwrap()), "{text}");

    let (has_passed, report) =
        check_files(&blocks, &["--snapshot", snapshot["directory"].as_str().unwrap()]);
    assert!(has_passed, "{report:#}");
    assert_eq!(report["channels"][0]["equal"]["firstBlock"], wrong + 1);
}
