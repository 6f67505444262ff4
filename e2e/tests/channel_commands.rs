//! `weft-node channel` on a peer that has the only copy of a private value.

use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use tokio::process::Child;
use weft_client::{Call, ClientError};
use weft_e2e::LocalNetwork;
use weft_e2e::load::{Load, assert_all_there};

use crate::servers::program;
use crate::support::{Node, eventually, http, is_healthy, node_named, spawn};

const EXAMPLE: &str = include_str!("../../examples/private.yaml");
const OWN: &str = "_implicit_org_Org1MSP";

struct Scene {
    network: LocalNetwork,
    node: Node,
    peer: Option<Child>,
}

impl Scene {
    /// The peer is stopped.
    async fn new() -> Scene {
        let network = LocalNetwork::start(EXAMPLE).await.unwrap();
        let gateway = network.gateway(0).unwrap();
        let put = Call::new("asset", "PutPrivate", [OWN, "k"]).with_transient("value", "secret");
        gateway.submit(put.endorsed_by(["Org1MSP"])).await.unwrap();
        gateway.submit(Call::new("asset", "Put", ["k", "public"])).await.unwrap();
        network.settled().await.unwrap();
        let node = node_named(&network, "peer0.org1");
        let mut scene = Scene { network, node, peer: None };
        scene.stop().await;
        scene
    }

    async fn stop(&mut self) {
        match self.peer.take() {
            Some(mut peer) => peer.kill().await.unwrap(),
            None => self.network.kill(&self.node.name).await.unwrap(),
        }
        let is_stopped = || self.try_run("resume -c none").contains("there is no ledger of none");
        eventually("the peer's end", || std::future::ready(is_stopped())).await;
    }

    async fn start(&mut self) {
        self.peer = Some(spawn(&self.node, &[]));
        eventually("the peer's start", || is_healthy(&self.network, &self.node)).await;
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(program("weft-node"));
        command.arg("channel").args(line.split(' ')).stdin(Stdio::null());
        command.arg("--config").arg(self.node.folder.join("node.yaml"));
        command
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        let Output { status, stdout, stderr } = self.command(line).output().unwrap();
        assert!(status.success(), "{line}: {}", String::from_utf8_lossy(&stderr));
        String::from_utf8(stdout).unwrap()
    }

    /// The error, if there is one.
    fn try_run(&self, line: &str) -> String {
        let Output { status, stderr, .. } = self.command(line).output().unwrap();
        if status.success() { String::new() } else { String::from_utf8(stderr).unwrap() }
    }

    async fn ask(&self, function: &str, arguments: &[&'static str]) -> Result<String, ClientError> {
        let call = Call::new("asset", function, arguments.iter().copied()).endorsed_by(["Org1MSP"]);
        let answer = self.network.gateway(0).unwrap().evaluate(call).await?;
        Ok(String::from_utf8(answer.to_vec()).unwrap())
    }

    async fn has_all(&self) {
        self.network.settled().await.unwrap();
        eventually("an answer", || async { self.ask("Get", &["k"]).await.is_ok() }).await;
        assert_eq!(self.ask("Get", &["k"]).await.unwrap(), "public");
        assert_eq!(self.ask("GetPrivate", &[OWN, "k"]).await.unwrap(), "secret");
    }

    async fn health(&self) -> String {
        let url = format!("http://{}/healthz", self.node.operations);
        http(&self.network, &self.node, None).get(&url).await.unwrap().text().to_string()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ledger_is_rolled_back_reset_and_rebuilt_with_its_private_data() {
    let mut scene = Scene::new().await;
    let plan = scene.run("rollback -c supply -b 1 --dry-run");
    assert!(plan.contains("lost: blocks 2 to ") && plan.contains("kept: the private"), "{plan}");
    assert!(scene.try_run("rollback -c supply -b 1").contains("confirm with --yes"));
    assert!(scene.try_run("rollback -c supply -b 999 --yes").contains("the newest block of"));
    assert_eq!(scene.run("rollback -c supply -b 1 --dry-run"), plan, "nothing has changed");

    for line in ["rollback -c supply -b 1 --yes", "reset --yes", "rebuild-dbs --yes"] {
        scene.run(line);
        scene.start().await;
        scene.has_all().await;
        assert!(scene.try_run(line).contains("stop the peer first"));
        scene.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_answers_from_no_state_that_it_had_left() {
    let mut scene = Scene::new().await;
    let height = scene.network.peer(1, 0).unwrap();
    let height = height.chain_info(&scene.network.channel().unwrap()).await.unwrap().height;
    scene.run(&format!("rollback -c supply -b {} --yes", height - 2));
    let others = |name: &str| name.starts_with("orderer") || name.starts_with("peer");
    for name in scene.network.processes(|name| others(name) && name != "peer0.org1").unwrap() {
        scene.network.kill(&name).await.unwrap();
    }
    scene.start().await;
    let refusal = scene.ask("Get", &["k"]).await.unwrap_err().to_string();
    assert!(refusal.contains("was rolled back"), "{refusal}");
    assert!(scene.health().await.contains("was rolled back"));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_snapshot_of_blocks_that_are_lost_for_good_is_offered() {
    let mut scene = Scene::new().await;
    scene.start().await;
    scene.has_all().await;
    let created = scene.network.weft(&["snapshot", "create", "-o", "json"]).unwrap();
    let created: serde_json::Value = serde_json::from_slice(&created.stdout).unwrap();
    let offered = created["directory"].as_str().unwrap();
    scene.stop().await;
    assert!(!scene.run("rollback -c supply -b 1 --dry-run").contains("snapshots"));

    let plan = scene.run("rollback -c supply -b 1 --serve-at-once --yes");
    assert!(plan.contains("abandoned/supply: the snapshots of the blocks "), "{plan}");
    assert!(!Path::new(offered).exists());
    assert!(Path::new(&offered.replace("/completed/", "/abandoned/")).is_dir());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_channel_is_paused_left_and_joined_again() {
    let mut scene = Scene::new().await;
    let channel = scene.network.channel().unwrap();
    let genesis = scene.network.peer(1, 0).unwrap().block(&channel, 0).await.unwrap();
    scene.run("pause -c supply");
    scene.start().await;
    assert!(scene.ask("Get", &["k"]).await.is_err());
    assert!(scene.network.peer(0, 0).unwrap().join(&genesis).await.is_err());
    scene.stop().await;
    scene.run("resume -c supply");
    scene.start().await;
    scene.has_all().await;

    scene.stop().await;
    assert!(scene.run("unjoin -c supply --yes").contains("kept: the private data"));
    scene.start().await;
    let peer = scene.network.peer(0, 0).unwrap();
    assert_eq!(peer.channels().await.unwrap(), [""; 0]);
    peer.join(&genesis).await.unwrap();
    scene.has_all().await;

    scene.stop().await;
    assert!(scene.run("unjoin -c supply --delete-private-data --yes").contains("its only copy"));
    scene.start().await;
    scene.network.peer(0, 0).unwrap().join(&genesis).await.unwrap();
    scene.network.settled().await.unwrap();
    assert!(scene.ask("GetPrivate", &[OWN, "k"]).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rebuild_that_is_killed_at_any_time_loses_nothing() {
    let mut scene = Scene::new().await;
    scene.start().await;
    scene.has_all().await;
    let load = Load::start(vec![scene.network.gateway(0).unwrap()]);
    load.progress(100).await.unwrap();
    let keys = load.finish().await.unwrap();
    scene.stop().await;
    let plan = scene.run("rebuild --dry-run");

    // Each attempt gets more time, until one ends by itself.
    let mut time = Duration::from_millis(5);
    loop {
        let mut rebuild = scene.command("rebuild --yes").stdout(Stdio::null()).spawn().unwrap();
        tokio::time::sleep(time).await;
        rebuild.kill().unwrap();
        let status = rebuild.wait().unwrap();
        assert_eq!(scene.run("rebuild --dry-run"), plan, "after {time:?}");
        if let Some(code) = status.code() {
            assert_eq!(code, 0);
            break;
        }
        time += time / 4;
    }
    scene.start().await;
    scene.has_all().await;
    assert_all_there(&scene.network.gateway(0).unwrap(), &keys).await.unwrap();
}
