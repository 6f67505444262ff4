//! `weft up` as its users meet it: again, changed, broken.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use prost::Message;
use tokio::time::{Instant, sleep};
use weft_client::{Call, lifecycle};
use weft_e2e::LocalNetwork;
use weft_e2e::in_suite;
use weft_local::certificates::access::Access;
use weft_local::directory::layout::Layout;
use weft_local::directory::state::State;
use weft_local::read_manifest;
use weft_protos::common::Block;

use crate::support::faults::metric;
use crate::support::{BASIC, one_orderer};

fn command(args: &[&str]) -> Command {
    let folder = weft_e2e::programs().unwrap();
    let mut command = Command::new(folder.join("weft"));
    command.args(args);
    command
}

fn weft(args: &[&str]) -> Output {
    command(args).output().unwrap()
}

/// Every file that must not change: keys, certificates, genesis blocks, settings.
fn fingerprint(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    fn walk(dir: &Path, found: &mut BTreeMap<String, Vec<u8>>) {
        for entry in std::fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_name().unwrap().to_string_lossy().into_owned();
            if path.is_dir() && name != "data" {
                walk(&path, found);
            } else if path.is_file() && !name.ends_with(".log") {
                found.insert(path.display().to_string(), std::fs::read(&path).unwrap());
            }
        }
    }
    let mut found = BTreeMap::new();
    walk(dir, &mut found);
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn running_again_changes_nothing_and_a_restart_loses_nothing() {
    let network = LocalNetwork::start(BASIC).await.unwrap();
    let gateway = network.gateway(0).unwrap();
    gateway.submit(Call::new("asset", "Put", ["k", "v"])).await.unwrap();
    // The record now knows of the block.
    network.up().await.unwrap();
    let before = (network.settled().await.unwrap(), fingerprint(&network.dir()));
    network.up().await.unwrap();
    assert_eq!((network.settled().await.unwrap(), fingerprint(&network.dir())), before);

    assert!(network.down().await.unwrap() >= 6);
    network.up().await.unwrap();
    assert_eq!(network.settled().await.unwrap(), before.0);
    let gateway = network.gateway(1).unwrap();
    let value = gateway.evaluate(Call::new("asset", "Get", ["k"])).await.unwrap();
    assert_eq!(value, "v");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_manifest_adds_a_peer_an_organization_and_a_channel() {
    let network = LocalNetwork::start(&one_orderer()).await.unwrap();
    let gateway = network.gateway(0).unwrap();
    gateway.submit(Call::new("asset", "Put", ["k", "v"])).await.unwrap();

    let more_peers =
        one_orderer().replacen("mspId: Org1MSP", "mspId: Org1MSP\n  peers: {replicas: 2}", 1);
    network.apply(&more_peers).await.unwrap();
    let channel = network.channel().unwrap();
    let (height, _) = network.settled().await.unwrap();
    let second = network.peer(0, 1).unwrap();
    assert!(second.chain_info(&channel).await.unwrap().height >= height);

    let third = "---\napiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {name: org3}\n\
                 spec: {networkRef: basic, mspId: Org3MSP}\n\
                 ---\napiVersion: weft.dev/v1alpha1\nkind: Channel\nmetadata: {name: side}\n\
                 spec: {networkRef: basic, organizations: [org2, org3]}\n";
    let all = more_peers.replace("[org1, org2]", "[org1, org2, org3]") + third;
    network.apply(&all).await.unwrap();
    let newcomer = network.gateway(2).unwrap();
    assert_eq!(newcomer.evaluate(Call::new("asset", "Get", ["k"])).await.unwrap(), "v");
    newcomer.submit(Call::new("asset", "Put", ["k", "w"])).await.unwrap();
    let mut channels = network.peer(2, 0).unwrap().channels().await.unwrap();
    channels.sort();
    assert_eq!(channels, ["side", "supply"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn orderers_are_added_and_removed_one_at_a_time() {
    let one = one_orderer();
    let network = LocalNetwork::start(&one).await.unwrap();
    let put = async |value: &str| {
        let call = Call::new("asset", "Put", ["k", value]);
        network.gateway(0).unwrap().submit(call).await.unwrap();
    };
    put("one").await;
    network.apply(BASIC).await.unwrap();
    put("three").await;
    // With three, the loss of any one is survived: the new ones do take part.
    network.kill("orderer0").await.unwrap();
    put("two of three").await;
    network.up().await.unwrap();
    network.settled().await.unwrap();
    // Those that go are consenters until the one that stays has removed them.
    network.apply(&one).await.unwrap();
    put("one again").await;
    assert_eq!(network.processes(|name| name.starts_with("orderer")).unwrap(), ["orderer0"]);
    network.settled().await.unwrap();
}

fn data(network: &LocalNetwork, name: &str) -> PathBuf {
    let nodes = network.nodes().unwrap();
    nodes.iter().find(|node| node.name == name).unwrap().folder.join("data")
}

/// Starts a network that must fail, and returns the error.
async fn refusal(network: &LocalNetwork) -> String {
    format!("{:#}", network.up().await.unwrap_err())
}

/// Whether the peers know of the channel or have lost it as well, it is begun once.
#[tokio::test(flavor = "multi_thread")]
async fn a_channel_that_every_orderer_lost_is_not_begun_again() {
    let network = LocalNetwork::start(&one_orderer()).await.unwrap();
    let call = Call::new("asset", "Put", ["k", "v"]);
    network.gateway(0).unwrap().submit(call).await.unwrap();
    let before = network.settled().await.unwrap();
    network.down().await.unwrap();
    let lost = ["orderer0", "peer0.org1", "peer0.org2"].map(|name| data(&network, name));
    for (index, data) in lost.iter().enumerate() {
        std::fs::rename(data, data.with_extension("kept")).unwrap();
        // All orderers, then all of them and a peer, then everything.
        let told = refusal(&network).await;
        assert!(told.contains("LedgerLost") && told.contains("weft down"), "{index}: {told}");
        network.down().await.unwrap();
    }
    for data in lost {
        // Those that had nothing to keep have made none.
        if data.exists() {
            std::fs::remove_dir_all(&data).unwrap();
        }
        std::fs::rename(data.with_extension("kept"), &data).unwrap();
    }
    network.up().await.unwrap();
    assert_eq!(network.settled().await.unwrap(), before);

    let genesis = network.layout().genesis(&network.channel().unwrap());
    let kept = genesis.with_extension("kept");
    std::fs::rename(&genesis, &kept).unwrap();
    let told = refusal(&network).await;
    assert!(told.contains("supply.block") && told.contains("it is gone"), "{told}");
    std::fs::rename(&kept, &genesis).unwrap();
    network.up().await.unwrap();
}

/// An orderer that was begun with the genesis block a second time is not "ready".
#[tokio::test(flavor = "multi_thread")]
async fn a_second_chain_is_not_ready() {
    let network = LocalNetwork::start(&one_orderer()).await.unwrap();
    let genesis = std::fs::read(network.layout().genesis(&network.channel().unwrap())).unwrap();
    network.down().await.unwrap();
    std::fs::remove_dir_all(data(&network, "orderer0")).unwrap();
    assert!(refusal(&network).await.contains("LedgerLost"));
    let orderer = network.nodes().unwrap().remove(0);
    let model = read_manifest(&[network.layout().manifest()]).unwrap().network;
    let access = Access::open(&network.layout(), &model).unwrap();
    let genesis = Block::decode(&genesis[..]).unwrap();
    access.participation(&orderer).unwrap().join(&genesis).await.unwrap();
    let told = refusal(&network).await;
    assert!(told.contains("LedgerLost") && told.contains("have only the first"), "{told}");
}

/// By the operator's rule: removed from the consenters, joined as a follower, added again.
#[tokio::test(flavor = "multi_thread")]
async fn an_orderer_that_came_back_empty_is_a_new_consenter() {
    let network = LocalNetwork::start(BASIC).await.unwrap();
    let put = async |value: &str| {
        let call = Call::new("asset", "Put", ["k", value]);
        network.gateway(0).unwrap().submit(call).await.unwrap();
    };
    put("one").await;
    let (height, _) = network.settled().await.unwrap();
    network.down().await.unwrap();
    std::fs::remove_dir_all(data(&network, "orderer1")).unwrap();
    network.up().await.unwrap();
    assert!(network.settled().await.unwrap().0 >= height + 2, "two changes of the consenters");
    // It carries the channel together with another one.
    network.kill("orderer0").await.unwrap();
    put("two").await;
    network.settled().await.unwrap();
}

/// Expiry of a node's signing certificate, in seconds since 1970, from its metrics.
async fn signing_expiry(network: &LocalNetwork, name: &str) -> Option<f64> {
    metric(network, name, r#"weft_certificate_expiry_seconds{certificate="signing"}"#).await
}

/// Running nodes load renewed certificates.
#[tokio::test(flavor = "multi_thread")]
async fn renewed_certificates_are_taken_over_without_a_restart() {
    let lasting = |duration: &str, before: &str| {
        let certificates = format!(
            "spec:\n  certificates: {{duration: {duration}, renewBefore: {before}, caDuration: 99h}}\n  ordering:"
        );
        BASIC.replacen("spec:\n  ordering:", &certificates, 1)
    };
    let network = LocalNetwork::start(&lasting("2h", "1h")).await.unwrap();
    let nodes = |name: &str| !name.starts_with("chaincode/");
    let names = network.processes(nodes).unwrap();
    let before = network.state().unwrap().processes;
    let put = async |value: &str| {
        let call = Call::new("asset", "Put", ["k", value]);
        network.gateway(1).unwrap().submit(call).await.unwrap();
    };
    put("one").await;
    let mut expiries = Vec::new();
    for name in &names {
        expiries.push(signing_expiry(&network, name).await.unwrap());
    }
    network.apply(&lasting("4h", "3h")).await.unwrap();
    assert_eq!(names.len(), 5);
    for (name, old) in names.iter().zip(expiries) {
        let deadline = Instant::now() + Duration::from_secs(30);
        while signing_expiry(&network, name).await.unwrap() <= old {
            assert!(Instant::now() < deadline, "{name} goes on with its old identity");
            sleep(Duration::from_millis(500)).await;
        }
    }
    put("two").await;
    network.settled().await.unwrap();
    network.up().await.unwrap();
    assert_eq!(network.state().unwrap().processes, before, "no node was restarted");
}

#[test]
fn a_broken_manifest_is_reported_by_object_and_field() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("network.yaml");
    let dir = folder.path().join("net");
    let check = |from: &str, to: &str, expected: &str| {
        std::fs::write(&file, BASIC.replacen(from, to, 1)).unwrap();
        let output =
            weft(&["up", "-f", file.to_str().unwrap(), "--dir", dir.to_str().unwrap(), "--detach"]);
        assert_eq!(output.status.code(), Some(1));
        let text = String::from_utf8(output.stderr).unwrap();
        assert!(text.contains(expected), "{text}");
        assert!(!dir.join("state.json").exists(), "nothing is made for a manifest that is refused");
    };
    check("replicas: 3", "replicas: 0", "LedgerNetwork \"basic\": spec.ordering.replicas");
    check("[org1, org2]", "[org1, org9]", "Channel \"supply\": spec.organizations[1]");
    check("mspId: Org2MSP", "mspID: Org2MSP", "mspID");
    check("command: [asset-contract]", "image: asset:1", "spec.image: needs a Kubernetes cluster");
}

#[test]
fn a_manifest_may_come_from_standard_input() {
    let manifest = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/basic.yaml");
    let input = std::fs::File::open(manifest).unwrap();
    let output = command(&["validate", "-f", "-"]).stdin(input).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.starts_with("standard input: network basic with 3 orderers"), "{text}");
}

#[test]
fn commands_without_a_network_say_how_to_start_one() {
    let folder = tempfile::tempdir().unwrap();
    for command in [&["status"][..], &["down"], &["query", "Get", "k"]] {
        let mut args = command.to_vec();
        let dir = folder.path().to_str().unwrap();
        args.splice(0..0, ["--dir", dir]);
        let output = weft(&args);
        assert_eq!(output.status.code(), Some(1));
        let text = String::from_utf8(output.stderr).unwrap();
        assert!(text.contains("weft up -f MANIFEST"), "{text}");
    }
}

/// A network that was started by the program itself, which stops it at the end.
struct Detached {
    folder: tempfile::TempDir,
}

impl Detached {
    fn weft(&self, args: &[&str]) -> Output {
        let dir = self.folder.path().join("net");
        weft(&[&["--dir", dir.to_str().unwrap()], args].concat())
    }

    fn state(&self) -> State {
        State::load(&Layout::new(self.folder.path().join("net"))).unwrap().unwrap()
    }

    /// Waits until a record of the network is as it should be.
    async fn until(&self, what: &str, is_so: impl Fn(&State) -> bool) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while !is_so(&self.state()) {
            assert!(Instant::now() < deadline, "{what}: {:#?}", self.weft(&["logs", "supervisor"]));
            sleep(Duration::from_millis(50)).await;
        }
    }
}

impl Drop for Detached {
    fn drop(&mut self) {
        self.weft(&["down"]);
    }
}

#[test]
fn a_call_that_fits_several_contracts_or_channels_is_refused() {
    let network = Detached { folder: tempfile::tempdir().unwrap() };
    let file = network.folder.path().join("network.yaml");
    let contracts = ["asset", "other"].map(|name| (name, "command: [asset-contract]"));
    let audit = "apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: audit}
spec: {networkRef: small, organizations: [org1]}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: audit-asset}
spec: {channelRef: audit, name: asset, version: '1.0', command: [asset-contract]}
";
    std::fs::write(&file, in_suite(&(small(&contracts) + audit)).unwrap()).unwrap();
    let run = |line: &str| network.weft(&line.split(' ').collect::<Vec<_>>());
    let succeed = |line: &str| {
        let output = run(line);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let up = network.weft(&["up", "--detach", "-f", file.to_str().unwrap()]);
    assert!(up.status.success(), "{up:?}");
    let hints = String::from_utf8(up.stderr).unwrap();
    let (_, hinted) = hints.split_once(" invoke --dir ").unwrap();
    let (_directory, call) = hinted.lines().next().unwrap().split_once(' ').unwrap();
    succeed(&format!("invoke {call}"));
    succeed("invoke --channel supply --chaincode asset Put k v");

    let asset = "\n  --channel supply --chaincode asset";
    let other = "\n  --channel supply --chaincode other";
    let audit = "\n  --channel audit --chaincode asset";
    for (line, choices) in [
        ("invoke Put k guessed", [asset, other, audit].concat()),
        ("invoke --channel supply Put k guessed", [asset, other].concat()),
        ("invoke --chaincode asset Put k guessed", [asset, audit].concat()),
        ("query --chaincode qscc GetChainInfo audit", " audit, supply; choose one".to_owned()),
    ] {
        let output = run(line);
        assert_eq!(output.status.code(), Some(1), "{line}: {output:?}");
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(error.contains(&format!(":{choices}")), "{line}: {error}");
    }
    succeed("invoke --chaincode other Put k other");
    succeed("invoke --channel audit Put k audit");

    // The first release's connection file has no list of contracts.
    let path = network.folder.path().join("net/connection.json");
    let mut connection: serde_json::Value =
        serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    connection.as_object_mut().unwrap().remove("chaincodeAll").unwrap();
    std::fs::write(&path, connection.to_string()).unwrap();
    assert_eq!(succeed("query Get k"), "v");
}

/// One orderer, one organization, and contracts by name with what runs them.
fn small(contracts: &[(&str, &str)]) -> String {
    let object = |kind: &str, name: &str, spec: &str| {
        format!(
            "apiVersion: weft.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n---\n"
        )
    };
    let mut all = object("LedgerNetwork", "small", "{ordering: {replicas: 1, consensus: Solo}}");
    all += &object("Organization", "org1", "{networkRef: small, mspId: Org1MSP}");
    all += &object("Channel", "supply", "{networkRef: small, organizations: [org1]}");
    for (name, program) in contracts {
        let spec = format!("{{channelRef: supply, version: \"1.0\", {program}}}");
        all += &object("Chaincode", name, &spec);
    }
    all
}

#[tokio::test(flavor = "multi_thread")]
async fn fifty_channels_in_one_manifest_come_up() {
    let mut names: Vec<String> = (1..50).map(|number| format!("side{number:02}")).collect();
    // With Raft, `weft up` must also wait for a leader of each channel.
    let mut manifest = small(&[]).replace("Solo", "Raft");
    for name in &names {
        manifest.push_str("apiVersion: weft.dev/v1alpha1\nkind: Channel\nmetadata:\n  name: ");
        manifest.push_str(name);
        manifest.push_str("\nspec: {networkRef: small, organizations: [org1]}\n---\n");
    }
    let network = LocalNetwork::start(&manifest).await.unwrap();
    let mut joined = network.peer(0, 0).unwrap().channels().await.unwrap();
    joined.sort();
    names.push("supply".to_owned());
    assert_eq!(joined, names);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broken_contract_is_reported_and_the_rest_is_supervised() {
    let network = Detached { folder: tempfile::tempdir().unwrap() };
    let file = network.folder.path().join("network.yaml");
    let broken = r#"command: [/bin/sh, -c, "echo no module $CHAINCODE_ID; exit 3"]"#;
    let slow = r#"command: [/bin/sh, -c, "sleep 600 & wait"], startupTimeout: 1s"#;
    let contracts = [("broken", broken), ("slow", slow), ("asset", "command: [asset-contract]")];
    std::fs::write(&file, in_suite(&small(&contracts)).unwrap()).unwrap();
    let up = network.weft(&["up", "--detach", "-f", file.to_str().unwrap()]);
    let told = String::from_utf8(up.stderr).unwrap();
    assert_eq!(up.status.code(), Some(1), "{told}");
    assert!(told.contains("2 parts not ready") && told.contains("no module broken_1.0:"), "{told}");
    // At once, and not when the time to listen is over.
    assert!(told.contains("the program of org1 ended: no module broken_1.0:"), "{told}");
    assert!(told.contains("does not listen after 1 s"), "{told}");
    assert!(told.contains("the rest runs; `weft down --dir "), "{told}");
    let invoke = ["invoke", "--chaincode", "asset", "Put", "k", "v"];
    let output = network.weft(&invoke);
    assert!(output.status.success(), "{output:?}");

    let before = network.state();
    let supervisor = before.running_supervisor().unwrap();
    assert!(supervisor.detached);
    // What ends is started again.
    let asset = before.processes["chaincode/supply.asset/org1"];
    let kill = |id: u32| Command::new("kill").args(["-9", &id.to_string()]).status().unwrap();
    assert!(kill(asset.pid).success());
    network
        .until("the contract runs again", |state| {
            let now = state.processes.get("chaincode/supply.asset/org1");
            now.is_some_and(|now| *now != asset && now.is_running())
        })
        .await;
    // A supervisor that is gone is replaced.
    assert!(kill(supervisor.process.pid).success());
    network.until("it has ended", |state| state.running_supervisor().is_none()).await;
    std::fs::write(&file, in_suite(&small(&contracts[2..])).unwrap()).unwrap();
    let up = network.weft(&["up", "--detach", "-f", file.to_str().unwrap()]);
    assert!(up.status.success(), "{up:?}");
    let state = network.state();
    assert_eq!(state.programs.len(), 3, "what the manifest no longer has is not started again");
    let supervisor = state.running_supervisor().unwrap();
    let down = network.weft(&["down"]);
    assert!(String::from_utf8(down.stderr).unwrap().starts_with("3 processes stopped"));
    assert!(!supervisor.process.is_running());
}

/// What one program served goes over to one for each organization without a new definition.
#[tokio::test(flavor = "multi_thread")]
async fn each_organization_runs_its_own_contract_or_all_share_one() {
    let program = "command: [asset-contract]";
    let shared = one_orderer().replacen(program, &format!("{program}\n  shared: true"), 1);
    let network = LocalNetwork::start(&shared).await.unwrap();
    let contracts = || network.processes(|name| name.starts_with("chaincode/")).unwrap();
    assert_eq!(contracts(), ["chaincode/supply.asset"]);
    let put = async |org: usize, value: &str| {
        let call = Call::new("asset", "Put", ["k", value]);
        network.gateway(org).unwrap().submit(call).await.unwrap();
    };
    put(0, "shared").await;

    network.apply(&one_orderer()).await.unwrap();
    let own = ["supply.asset/org1", "supply.asset/org2"];
    assert_eq!(contracts(), own.map(|name| format!("chaincode/{name}")));
    let (state, channel) = (network.state().unwrap(), network.channel().unwrap());
    assert_eq!(state.packages.keys().collect::<Vec<_>>(), own);
    for (org, (name, msp_id)) in own.into_iter().zip(["Org1MSP", "Org2MSP"]).enumerate() {
        let env = &state.programs[&format!("chaincode/{name}")].program.env;
        let is_its =
            |(name, value): &(String, String)| name == "CORE_PEER_LOCALMSPID" && value == msp_id;
        assert!(env.iter().any(is_its), "{env:?}");
        let peer = network.peer(org, 0).unwrap();
        assert!(peer.installed().await.unwrap().contains(&state.packages[name]));
        let committed = lifecycle::committed(&peer, &channel, "asset").await.unwrap();
        assert_eq!(committed.unwrap().sequence, 1);
        put(org, msp_id).await;
    }
    // The peers of the other organization need it no more.
    network.kill("chaincode/supply.asset/org1").await.unwrap();
    put(1, "alone").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_without_peers_does_not_hold_up_a_contract() {
    let third = "---\napiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {name: org3}\n\
                 spec: {networkRef: basic, mspId: Org3MSP, peers: {replicas: 0}}\n";
    let three = BASIC
        .replacen("replicas: 3", "replicas: 1", 1)
        .replace("[org1, org2]", "[org1, org2, org3]")
        // Two of three members, as the channel says.
        .replace("  endorsementPolicy: OR('Org1MSP.peer', 'Org2MSP.peer')", "");
    let network = LocalNetwork::start(&(three.clone() + third)).await.unwrap();
    let call = Call::new("asset", "Put", ["k", "v"]);
    network.gateway(0).unwrap().submit(call).await.unwrap();
    // One that the channel's policy needs is named.
    let two = three.replace("[org1, org2, org3]", "[org1, org3]");
    let side = two
        .replace("name: supply", "name: side")
        .replace("channelRef: supply", "channelRef: side")
        .replace("  name: asset", "  name: other");
    let told = refusal_of(&network, &(side + third)).await;
    assert!(told.contains("has to be approved by Org3MSP"), "{told}");
}

/// The error of a manifest that cannot be carried out as a whole.
async fn refusal_of(network: &LocalNetwork, manifest: &str) -> String {
    format!("{:#}", network.apply(manifest).await.unwrap_err())
}
