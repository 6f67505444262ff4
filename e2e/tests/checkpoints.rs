//! `weft checkpoint` on real processes.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use weft_e2e::{LocalNetwork, http_client, programs};

use crate::support::eventually;

const SOLO: &str = include_str!("../../examples/solo-network.yaml");
const OLD_KEY: &str = "0123456789abcdef0123456789abcdef";
const NEW_KEY: &str = "fedcba9876543210fedcba9876543210";

/// Standard output of a command that must succeed.
#[track_caller]
fn weft(network: &LocalNetwork, line: &str) -> String {
    let output = network.weft(&line.split(' ').collect::<Vec<_>>()).unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn assert_refused(network: &LocalNetwork, line: &str, reason: &str) {
    let output = network.weft(&line.split(' ').collect::<Vec<_>>()).unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains(reason), "{line}: {said}");
}

/// A `weft` in the background, which ends with this.
struct Background(Child);

impl Background {
    fn start(network: &LocalNetwork, line: &str) -> Self {
        let mut command = Command::new(programs().unwrap().join("weft"));
        command.arg("--dir").arg(network.dir()).args(line.split(' '));
        Self(command.stdout(Stdio::piped()).spawn().unwrap())
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

struct Console {
    _process: Background,
    url: String,
    token: String,
}

impl Console {
    fn start(network: &LocalNetwork) -> Self {
        let mut process = Background::start(network, "console --listen 127.0.0.1:0");
        let mut link = String::new();
        BufReader::new(process.0.stdout.as_mut().unwrap()).read_line(&mut link).unwrap();
        let (url, token) = link.trim().split_once("/login?token=").unwrap();
        Self {
            url: format!("{url}/api/v1/channels/supply"),
            token: token.to_owned(),
            _process: process,
        }
    }

    async fn items(&self, route: &str) -> Vec<Value> {
        let request = http_client().unwrap().get(format!("{}{route}", self.url));
        let text = request.bearer_auth(&self.token).send().await.unwrap().text().await.unwrap();
        let answer: Value = serde_json::from_str(&text).unwrap();
        answer["items"].as_array().unwrap_or_else(|| panic!("{route}: {text}")).clone()
    }

    async fn height(&self) -> u64 {
        let newest = self.items("/blocks").await;
        newest.first().map_or(0, |block| block["number"].as_u64().unwrap() + 1)
    }

    async fn put(&self, key: &str, value: &str) {
        let call = json!({"function": "Put", "arguments": [key, value]});
        let request = http_client().unwrap().post(format!("{}/contracts/asset/submit", self.url));
        let request = request.header("content-type", "application/json").body(call.to_string());
        let response = request.bearer_auth(&self.token).send().await.unwrap();
        assert!(response.status().is_success(), "{:?}", response.text().await);
    }

    async fn await_ledger(&self, network: &LocalNetwork) -> u64 {
        let (height, _) = network.settled().await.unwrap();
        eventually("the index has all blocks", || async { self.height().await == height }).await;
        height
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_network_goes_back_with_its_console_contracts_and_private_data() {
    let encrypted =
        "mspId: Org1MSP\n  peers: {encryption: {secretRef: {name: disk}, scope: All}}\n";
    let first =
        SOLO.replace("consensus: Solo", "consensus: Raft").replace("mspId: Org1MSP\n", encrypted)
            + "  collections: [{name: shared, organizations: [org1, org2]}]\n";
    let network = LocalNetwork::empty().unwrap();
    let keys = network.layout().secret("org1", "disk").join("keys");
    weft_local::files::write(&keys, OLD_KEY.as_bytes()).unwrap();
    network.apply(&first).await.unwrap();
    let console = Console::start(&network);
    console.put("color", "red").await;
    weft(&network, "invoke --transient value=700 PutPrivate shared price");
    let height = console.await_ledger(&network).await;
    let saved = network.settled().await.unwrap();
    let contracts = network.processes(|key| key.starts_with("chaincode/")).unwrap();
    let contract = network.pid(&contracts[0]).unwrap();

    weft(&network, "checkpoint save seeded");
    assert_refused(&network, "checkpoint save seeded", "add --replace");
    assert_eq!(network.pid(&contracts[0]).unwrap(), contract, "a contract keeps running");
    console.put("color", "blue").await;
    weft(&network, "invoke --transient value=900 PutPrivate shared price");
    let second = first
        .replace("\"1.0\"", "\"2.0\"")
        .replace("- name: user1", "- name: user1\n    - name: later");
    network.apply(&second).await.unwrap();
    console.await_ledger(&network).await;

    fs::write(&keys, NEW_KEY).unwrap();
    assert_refused(&network, "checkpoint restore seeded", "add that key");
    fs::write(&keys, format!("{NEW_KEY}\n{OLD_KEY}\n")).unwrap();
    weft(&network, "checkpoint restore seeded");
    assert_eq!(console.height().await, height);
    assert_eq!(console.items("/audit").await.len(), 1);
    assert_eq!(network.settled().await.unwrap(), saved);
    for org in ["org1", "org2"] {
        assert_eq!(weft(&network, &format!("query --org {org} Get color")), "red");
        assert_eq!(weft(&network, &format!("query --org {org} GetPrivate shared price")), "700");
    }
    assert!(!network.layout().user("org1", "later").exists());
    let outcome = weft(&network, "invoke --dry-run -o json Put color green");
    assert_eq!(serde_json::from_str::<Value>(&outcome).unwrap()["chaincodeVersion"], "1.0");

    // The ledger and the index continue with other blocks than before.
    console.put("color", "green").await;
    assert_eq!(console.await_ledger(&network).await, height + 1);
    assert!(network.state().unwrap().running_supervisor().is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_network_stays_stopped_and_what_cannot_go_back_is_refused() {
    let network = LocalNetwork::start(SOLO).await.unwrap();
    weft(&network, "invoke Put color red");
    network.down().await.unwrap();
    for name in ["default", "other", "--replace other"] {
        weft(&network, &format!("checkpoint save {name}"));
    }
    weft(&network, "checkpoint restore");
    assert!(network.state().unwrap().processes.is_empty());
    let listed: Value = serde_json::from_str(&weft(&network, "checkpoint list -o json")).unwrap();
    assert_eq!([&listed[0]["name"], &listed[1]["name"]], ["default", "other"]);
    assert_refused(&network, "checkpoint restore none", "there is no checkpoint \"none\"");
    assert_refused(&network, "checkpoint delete ../org1", "a name begins with");

    let other = network.layout().checkpoints().join("other");
    fs::write(other.join("files/channels/supply.block"), "cut").unwrap();
    assert_refused(&network, "checkpoint restore other", "supply.block is missing or has changed");
    fs::write(other.join("checkpoint.json"), r#"{"version": 2, "writtenBy": "9.0.0"}"#).unwrap();
    assert_refused(&network, "checkpoint restore other", "use Weft 9.0.0");
    assert_refused(&network, "checkpoint list", "\"other\"");
    weft(&network, "checkpoint delete other");
    assert_eq!(weft(&network, "checkpoint list").lines().count(), 2);

    let manifest = fs::read_to_string(network.layout().manifest()).unwrap();
    for (ordering, reason) in [
        ("consensus: Raft\n    shared: true", "would fork"),
        (
            "consensus: Kafka\n    kafka: {brokers: ['localhost:9092'], topic: weft}",
            "ordered by Kafka",
        ),
    ] {
        fs::write(network.layout().manifest(), SOLO.replace("consensus: Solo", ordering)).unwrap();
        assert_refused(&network, "checkpoint restore", reason);
        assert_refused(&network, "checkpoint save --replace", reason);
    }
    let elsewhere =
        "mspId: Org1MSP\n  peers: {node: {config: {ledger.snapshotDir: /srv/snapshots}}}\n";
    fs::write(network.layout().manifest(), SOLO.replace("mspId: Org1MSP\n", elsewhere)).unwrap();
    assert_refused(&network, "checkpoint restore", "leads to data elsewhere");
    fs::write(network.layout().manifest(), manifest).unwrap();
    // A partner's trace outlasts the manifest that named it.
    let shared = network.layout().node("ordering", "orderer0").join("data/SHARED");
    fs::write(&shared, "supply\n").unwrap();
    assert_refused(&network, "checkpoint restore", "channel supply has or expects other owners");
    fs::remove_file(shared).unwrap();

    network.up().await.unwrap();
    assert_eq!(weft(&network, "query Get color"), "red");
}

/// Kills a command as soon as a path exists, or at its end if it is quicker.
fn kill_at(network: &LocalNetwork, line: &str, path: &str) {
    let mut command = Background::start(network, line);
    let path = network.layout().checkpoints().join(path);
    while !path.exists() && command.0.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_micros(200));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_command_leaves_the_old_state_or_the_checkpoints() {
    let network = LocalNetwork::start(SOLO).await.unwrap();
    weft(&network, "invoke Put color red");
    kill_at(&network, "checkpoint save", ".partial/files");
    weft(&network, "checkpoint list");
    weft(&network, "checkpoint save --replace");

    for (point, colors) in [(".staging/files", &["blue", "red"][..]), (".restoring", &["red"])] {
        weft(&network, "invoke Put color blue");
        kill_at(&network, "checkpoint restore", point);
        network.up().await.unwrap();
        network.settled().await.unwrap();
        let found =
            ["org1", "org2"].map(|org| weft(&network, &format!("query --org {org} Get color")));
        assert!(found[0] == found[1] && colors.contains(&found[0].as_str()), "{point}: {found:?}");
    }
    weft(&network, "invoke Put color green");
}
