//! Machines that differ from a developer's: a low limit on open files, a network without IPv4.

use std::fs;
use std::process::Stdio;
use std::sync::Arc;

use bytes::Bytes;
use serde_json::json;
use tokio::process::{Child, Command};
use weft_client::{Connection, ConnectionSpec, Orderer};
use weft_crypto::{Certificate, PrivateKey};
use weft_e2e::LocalNetwork;
use weft_local::directory::layout::ORDERING;
use weft_model::pki::RootUse;
use weft_msp::SigningIdentity;
use weft_protos::common::HeaderType;
use weft_testkit::free_port;
use weft_types::MspId;
use weft_types::envelope::EnvelopeSpec;

use crate::servers::{ca_named, program};
use crate::support::{Node, authority, eventually, http, node, nonce, now};

const MANIFEST: &str = "
{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {name: net}, spec: {ordering: {replicas: 1}}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, spec: {networkRef: net, mspId: Org1MSP}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: supply}, spec: {networkRef: net, organizations: [org1]}}
";

/// Set for a test that runs in a network namespace which it has created.
const OWN_NETWORK: &str = "WEFT_TEST_OWN_NETWORK";

/// A network that is down, with its orderer and its peer.
async fn stopped() -> (LocalNetwork, Node, Node) {
    let network = LocalNetwork::start(MANIFEST).await.unwrap();
    network.down().await.unwrap();
    let named = |org, name| node(org, network.layout().node(org, name));
    let orderer = named(ORDERING, "orderer0");
    let peer = named("org1", "peer0.org1");
    (network, orderer, peer)
}

/// The command of a node, after a line of the shell.
fn command(node: &Node, before: &str) -> Command {
    let log = fs::File::create(node.folder.join("node.log")).unwrap();
    let mut command = Command::new("sh");
    command.args(["-c", &format!("{before}\nexec \"$@\""), "sh"]).arg(program("weft-node"));
    command.args([if node.is_orderer() { "orderer" } else { "peer" }, "--config"]);
    command.arg(node.folder.join("node.yaml"));
    command.stdout(log.try_clone().unwrap()).stderr(log).kill_on_drop(true);
    command
}

/// Waits until a page has a text.
async fn shows(network: &LocalNetwork, node: &Node, url: &str, text: &str) {
    let client = http(network, node, None);
    let has_it = async || client.get(url).await.is_ok_and(|page| page.text().contains(text));
    eventually(&format!("{text} at {url}"), has_it).await;
}

fn admin(network: &LocalNetwork) -> SigningIdentity {
    let msp = network.layout().user("org1", "admin").join("msp");
    let read = |file| fs::read_to_string(msp.join(file)).unwrap();
    let certificate = Certificate::from_pem(&read("signcerts/cert.pem")).unwrap();
    let key = PrivateKey::from_pkcs8_pem(&read("keystore/key.pem")).unwrap();
    SigningIdentity::new(MspId::new("Org1MSP").unwrap(), certificate, key).unwrap()
}

fn port(address: &str) -> &str {
    address.rsplit(':').next().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_takes_the_hard_limit_on_open_files_and_warns_if_that_is_low() {
    let (network, orderer, peer) = stopped().await;
    for node in [orderer, peer] {
        let child = command(&node, "ulimit -Sn 64; ulimit -Hn 900").spawn().unwrap();
        let url = format!("http://{}/metrics", node.operations);
        shows(&network, &node, &url, "state=\"running\"} 1").await;
        let limits = fs::read_to_string(format!("/proc/{}/limits", child.id().unwrap())).unwrap();
        let line = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
        assert_eq!(Vec::from_iter(line.split_whitespace()), ["900", "900", "files"]);
        assert!(node.log().contains("the limit on open files is too low"), "{}", node.log());
    }
}

/// Starts a node as a pod does: every port at `0.0.0.0`. The others are at `::1`.
fn start_on_wildcard(node: &Node) -> Child {
    let file = node.folder.join("node.yaml");
    let text = fs::read_to_string(&file).unwrap().replace("listen: 127.0.0.1:", "listen: 0.0.0.0:");
    let mut settings: serde_json::Value = serde_yaml::from_str(&text).unwrap();
    settings["addressOverrides"] = json!([{"from": "localhost", "to": "[::1]"}]);
    fs::write(&file, settings.to_string()).unwrap();
    command(node, "").spawn().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_and_the_operator_serve_without_ipv4() {
    if std::env::var_os(OWN_NETWORK).is_none() {
        return in_own_network("machine::nodes_and_the_operator_serve_without_ipv4").await;
    }
    assert!(succeeds("ip link set lo up").await);
    let (network, orderer, peer) = stopped().await;
    let [ca_port, ca_operations, operator_port, api_port] = [(); 4].map(|()| free_port());
    assert!(succeeds("ip address del 127.0.0.1/8 dev lo").await);

    let _nodes = [&orderer, &peer].map(start_on_wildcard);
    let metrics = |node: &Node| format!("http://[::1]:{}/metrics", port(&node.operations));
    shows(&network, &orderer, &metrics(&orderer), "state=\"running\"} 1").await;
    let spec = ConnectionSpec {
        address: format!("[::1]:{}", port(&orderer.grpc)),
        server_name: Some("localhost".to_owned()),
        roots: vec![authority(&network, ORDERING, RootUse::Tls).certificate().clone()],
        client: None,
    };
    let user = Arc::new(admin(&network));
    let envelope = EnvelopeSpec {
        header_type: HeaderType::EndorserTransaction,
        channel_id: Some(network.channel().unwrap()),
        data: Bytes::from_static(b"content"),
        timestamp: now(),
        nonce: nonce(),
        tls_cert_hash: Bytes::new(),
    };
    let envelope = envelope.sign(user.as_ref()).unwrap();
    let client = Orderer::new(Connection::new(&spec).unwrap(), user);
    eventually("its acceptance", async || client.broadcast(envelope.clone()).await.is_ok()).await;
    let height = "ledger_blockchain_height{channel=\"supply\"} 2";
    shows(&network, &peer, &metrics(&peer), height).await;

    let ca = json!({
        "listen": format!("0.0.0.0:{ca_port}"),
        "operations": {"listen": format!("0.0.0.0:{ca_operations}")},
        "dataDir": "ca-data",
        "cas": [ca_named("ca")],
    });
    let kubeconfig = json!({
        "clusters": [{"name": "none", "cluster": {"server": format!("http://[::1]:{api_port}")}}],
        "contexts": [{"name": "none", "context": {"cluster": "none"}}],
        "current-context": "none",
    });
    fs::write(network.dir().join("ca.yaml"), ca.to_string()).unwrap();
    fs::write(network.dir().join("kubeconfig"), kubeconfig.to_string()).unwrap();
    let start = |name, args: &[&str]| {
        let mut command = Command::new(program(name));
        command.args(args).current_dir(network.dir()).env("KUBECONFIG", "kubeconfig");
        command.kill_on_drop(true).spawn().unwrap()
    };
    let _ca = start("weft-node", &["ca", "--config", "ca.yaml"]);
    let listen = format!("0.0.0.0:{operator_port}");
    let _operator = start("weft-operator", &["run", "--listen", &listen]);
    for port in [ca_operations, operator_port] {
        shows(&network, &peer, &format!("http://[::1]:{port}/healthz"), "OK").await;
    }
    tokio::net::TcpStream::connect(("::1", ca_port)).await.unwrap();
}

async fn succeeds(line: &str) -> bool {
    let status = Command::new("sh").args(["-c", line]).stderr(Stdio::null()).status().await;
    status.is_ok_and(|status| status.success())
}

/// Runs a test again in a new network namespace, which takes root and a kernel with IPv6.
async fn in_own_network(test: &str) {
    if !weft_skip::has_program("unshare") || !weft_skip::has_program("ip") {
        return;
    }
    if !succeeds("unshare --net sh -c 'ip link set lo up && ip -6 address | grep -q ::1'").await {
        return weft_skip::unavailable("this user cannot create a network namespace with IPv6");
    }
    let mut again = Command::new("unshare");
    again.arg("--net").arg(std::env::current_exe().unwrap()).args(["--exact", test]);
    let done = again.env(OWN_NETWORK, "1").output().await.unwrap();
    let output = String::from_utf8_lossy(&done.stdout);
    assert!(output.contains(" 1 passed"), "{output}{}", String::from_utf8_lossy(&done.stderr));
}
