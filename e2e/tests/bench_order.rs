//! `weft bench order` with each consensus type: it counts exactly what is in the chain, and peers
//! survive it.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::sync::Arc;

use serde_json::Value;
use weft_client::{Connection, ConnectionSpec, Orderer};
use weft_crypto::{Certificate, PrivateKey};
use weft_e2e::LocalNetwork;
use weft_local::network::connection::UserEntry;
use weft_msp::SigningIdentity;
use weft_types::seek::Position;
use weft_types::{MspId, block};

const RAFT: &str = include_str!("../../examples/order-raft.yaml");
const BFT: &str = include_str!("../../examples/order-bft.yaml");
/// With peers and a contract.
const WHOLE: &str = include_str!("../../examples/bench.yaml");

fn json(network: &LocalNetwork, args: &[&str]) -> Value {
    let output = network.weft(&[args, &["-o", "json"]].concat()).unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn bench(network: &LocalNetwork, more: &[&str]) -> Value {
    let few = ["--transactions", "300", "--warm-up", "0", "--clients", "5", "--in-flight", "7"];
    json(network, &[&["bench", "order"], few.as_slice(), more].concat())
}

/// The first orderer, called as a client.
fn orderer(network: &LocalNetwork) -> Orderer {
    let read = |path| std::fs::read_to_string(path).unwrap();
    let entry = network.connection().unwrap().orderers.remove(0);
    let spec = ConnectionSpec {
        address: entry.address,
        server_name: None,
        roots: Certificate::all_from_pem(&read(entry.tls_ca_cert)).unwrap(),
        client: None,
    };
    let user = UserEntry::of(&network.layout().user("org1", "user1"));
    let certificate = Certificate::from_pem(&read(user.cert)).unwrap();
    let key = PrivateKey::from_pkcs8_pem(&read(user.key)).unwrap();
    let signer = SigningIdentity::new(MspId::new("Org1MSP").unwrap(), certificate, key).unwrap();
    Orderer::new(Connection::new(&spec).unwrap(), Arc::new(signer))
}

/// How many envelopes each block has, without the genesis block.
async fn chain(network: &LocalNetwork) -> Vec<usize> {
    let (orderer, channel) = (orderer(network), network.channel().unwrap());
    let newest = orderer.block(&channel, Position::Newest).await.unwrap();
    let mut sizes = Vec::new();
    for number in 1..=block::header(&newest).unwrap().number {
        let found = orderer.block(&channel, Position::Block(number)).await.unwrap();
        sizes.push(block::transactions(&found).len());
    }
    sizes
}

async fn counts_what_is_in_the_chain(manifest: &str, consensus: &str, orderers: usize) {
    let network = LocalNetwork::start(manifest).await.unwrap();
    let report = bench(&network, &["--size", "100"]);
    assert_eq!(report["consensus"], consensus);
    assert_eq!(report["orderers"].as_array().unwrap().len(), orderers);
    assert_eq!(report["envelopes"], 300, "{report}");
    assert_eq!((&report["lost"], &report["signedLate"]), (&0.into(), &0.into()), "{report}");
    let sizes = chain(&network).await;
    assert_eq!(sizes.iter().sum::<usize>(), 300);
    assert_eq!(report["blocks"], sizes.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn one_orderer() {
    let solo = RAFT.replace("consensus: Raft\n    replicas: 3", "consensus: Solo\n    replicas: 1");
    counts_what_is_in_the_chain(&solo, "Solo", 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn orderers_that_agree_by_raft() {
    counts_what_is_in_the_chain(RAFT, "Raft", 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn orderers_that_agree_by_bft() {
    counts_what_is_in_the_chain(BFT, "BFT", 4).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn orderers_that_a_config_block_names() {
    let network = LocalNetwork::start(BFT).await.unwrap();
    let genesis = network.dir().join(format!("channels/{}.block", network.channel().unwrap()));
    let report = bench(&network, &["--config-block", genesis.to_str().unwrap()]);
    assert_eq!(report["consensus"], "BFT");
    assert_eq!(report["orderers"][3], network.connection().unwrap().orderers[3].address);
    assert_eq!(chain(&network).await.iter().sum::<usize>(), 300);
}

#[tokio::test(flavor = "multi_thread")]
async fn peers_write_the_envelopes_as_invalid() {
    let network = LocalNetwork::start(WHOLE).await.unwrap();
    assert_eq!(bench(&network, &["--orderers", "orderer0"])["envelopes"], 300);
    // The next block follows those of the benchmark.
    assert!(network.weft(&["invoke", "Put", "key", "value"]).unwrap().status.success());
    let (height, _) = network.settled().await.unwrap();
    let before = json(&network, &["block", &(height - 2).to_string()]);
    assert_eq!(before["transactions"][0]["code"], "BAD_PROPOSAL_TXID", "{before}");

    let unknown = network.weft(&["bench", "order", "--orderers", "orderer7"]).unwrap();
    let error = String::from_utf8(unknown.stderr).unwrap();
    assert!(error.contains("there is no orderer \"orderer7\"; there are: orderer0"), "{error}");
    let large = ["bench", "order", "--size", "20000000", "--clients", "1", "--in-flight", "1"];
    let error = String::from_utf8(network.weft(&large).unwrap().stderr).unwrap();
    assert!(error.contains("exceeds maximum allowed"), "{error}");
}
