//! Nodes that are filled through their port for copies: peers with another's stores, and all orderers with
//! blocks alone, of each consensus type that orders on its own.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::cell::Cell;

use crate::support::faults::{check, loaded};
use crate::support::{BASIC, Node, authority, eventually, nodes, orderer, spawn, user_tls};
use futures::{TryStreamExt, stream};
use tokio::process::Child;
use weft_client::{Connection, ConnectionSpec, Copies};
use weft_converge::copies::heading;
use weft_e2e::LocalNetwork;
use weft_e2e::load::Load;
use weft_model::pki::RootUse;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record};
use weft_types::seek::Position;

/// Starts a node that was killed again, with its port for copies open. Returns the port's address.
pub async fn with_port(node: &Node, awaits: bool) -> (Child, String) {
    // The ports of a killed node look free.
    let own_addresses = [&node.grpc, &node.extra, &node.operations];
    let address = std::iter::repeat_with(|| format!(":{}", weft_testkit::free_port()))
        .find(|port| !own_addresses.iter().any(|own| own.ends_with(port)))
        .map(|port| format!("127.0.0.1{port}"))
        .unwrap();
    if awaits {
        std::fs::remove_dir_all(node.folder.join("data")).unwrap();
    }
    let child = spawn(
        node,
        &[("WEFT_BACKUP_LISTEN", &address), ("WEFT_BACKUP_AWAIT_COPY", &awaits.to_string())],
    );
    eventually("the port to open", || async { std::net::TcpStream::connect(&address).is_ok() })
        .await;
    (child, address)
}

/// That port, for a user of an organization.
pub fn copies(
    network: &LocalNetwork,
    node: &Node,
    address: &str,
    (org, user): (&str, &str),
) -> Copies {
    let spec = ConnectionSpec {
        address: address.to_owned(),
        server_name: None,
        roots: vec![authority(network, &node.organization, RootUse::Tls).certificate().clone()],
        client: Some(user_tls(network, org, user)),
    };
    Copies(Connection::new(&spec).unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_gets_its_stores_back_from_its_administrator_alone() {
    let network = LocalNetwork::start(BASIC).await.unwrap();
    let (load, node) = (
        loaded(&network).await,
        nodes(&network).into_iter().find(|one| one.organization == "org1").unwrap(),
    );
    let installed = network.peer(0, 0).unwrap().installed().await.unwrap();
    network.kill(&node.name).await.unwrap();
    let (mut process, address) = with_port(&node, false).await;
    let admin = copies(&network, &node, &address, ("org1", "admin"));
    let exported = Cell::new(Vec::new());
    eventually("an export", || async {
        let Ok(records) = admin.export().await else { return false };
        records.try_collect().await.map(|all| exported.set(all)).is_ok()
    })
    .await;
    let records: Vec<Record> = exported.take();
    let [id] = &installed[..] else { panic!("{installed:?}") };
    let package = admin.export_package(id).await.unwrap();
    let mut package: Vec<Record> = package.try_collect().await.unwrap();
    package.push(Record { kind: Some(Kind::End(End {})) });
    for stranger in [("org1", "user1"), ("org2", "admin")] {
        let port = copies(&network, &node, &address, stranger);
        assert!(port.export().await.is_err(), "{stranger:?}");
        assert!(port.export_package(id).await.is_err(), "{stranger:?}");
    }
    assert!(!admin.import_packages(stream::iter(package.clone())).await.unwrap(), "it serves");
    assert!(!admin.import(stream::iter(records.clone())).await.unwrap(), "it serves");

    process.kill().await.unwrap();
    let (mut process, address) = with_port(&node, true).await;
    let admin = copies(&network, &node, &address, ("org1", "admin"));
    assert!(
        admin.import(stream::iter(records[..records.len() - 1].to_vec())).await.is_err(),
        "it has no end"
    );
    assert!(admin.import_packages(stream::iter(package)).await.unwrap());
    assert!(admin.import(stream::iter(records)).await.unwrap());
    // Nobody has joined it to the channel.
    let channel = network.channel().unwrap();
    eventually("the ledger", || async {
        network.peer(0, 0).unwrap().chain_info(&channel).await.is_ok()
    })
    .await;
    assert_eq!(network.peer(0, 0).unwrap().installed().await.unwrap(), installed);
    process.kill().await.unwrap();
    network.up().await.unwrap();
    load.progress(10).await.unwrap();
    check(&network, &load.finish().await.unwrap()).await;
}

async fn orderers_go_on_from_blocks_alone(consensus: &str, replicas: u32) {
    let manifest = BASIC.replace("consensus: Raft", &format!("consensus: {consensus}"));
    let network =
        LocalNetwork::start(&manifest.replacen("replicas: 3", &format!("replicas: {replicas}"), 1))
            .await
            .unwrap();
    let write = async || {
        let load = Load::start(vec![network.gateway(0).unwrap()]);
        load.progress(1).await.unwrap();
        load.finish().await.unwrap()
    };
    let mut keys = write().await;
    let (channel, (height, _)) = (network.channel().unwrap(), network.settled().await.unwrap());
    let mut blocks =
        orderer(&network, "orderer0").blocks(&channel, Position::Block(0)).await.unwrap();
    let mut records = vec![heading(&channel)];
    for _ in 0..height {
        records.push(Record { kind: Some(Kind::Block(blocks.next().await.unwrap())) });
    }
    records.push(Record { kind: Some(Kind::End(End {})) });

    let mut orderers = nodes(&network);
    orderers.retain(Node::is_orderer);
    for node in &orderers {
        network.kill(&node.name).await.unwrap();
    }
    let mut processes = Vec::new();
    for node in &orderers {
        let (process, address) = with_port(node, true).await;
        let admin = copies(&network, node, &address, (&node.organization, "admin"));
        assert!(admin.import(stream::iter(records.clone())).await.unwrap());
        processes.push(process);
    }
    keys.extend(write().await);
    // And from what they have written since.
    for mut process in processes {
        process.kill().await.unwrap();
    }
    network.up().await.unwrap();
    keys.extend(write().await);
    check(&network, &keys).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn solo_goes_on_from_blocks_alone() {
    orderers_go_on_from_blocks_alone("Solo", 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn raft_goes_on_from_blocks_alone() {
    orderers_go_on_from_blocks_alone("Raft", 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn paxos_goes_on_from_blocks_alone() {
    orderers_go_on_from_blocks_alone("Paxos", 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bft_goes_on_from_blocks_alone() {
    orderers_go_on_from_blocks_alone("BFT", 4).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stake_goes_on_from_blocks_alone() {
    orderers_go_on_from_blocks_alone("ProofOfStake", 4).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn work_goes_on_from_blocks_alone() {
    orderers_go_on_from_blocks_alone("ProofOfWork\n    work: {blockInterval: 250ms}", 3).await;
}
