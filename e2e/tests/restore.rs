//! Nodes that are filled through their port for copies: peers with another's stores, and all orderers with
//! blocks alone, of each consensus type that orders on its own. And orderers of a shared channel, which
//! first take the blocks that their copy lacks.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;

use crate::ledger_converge::access;
use crate::support::faults::{check, loaded, metric};
use crate::support::{
    BASIC, Node, authority, eventually, node_named, nodes, orderer, spawn, user_tls,
};
use futures::{TryStreamExt, stream};
use tokio::process::Child;
use weft_client::{Connection, ConnectionSpec, Copies};
use weft_converge::copies::heading;
use weft_converge::restore::Restoring;
use weft_e2e::LocalNetwork;
use weft_e2e::load::Load;
use weft_local::directory::layout::ORDERING;
use weft_model::pki::RootUse;
use weft_plan::facts::Observation;
use weft_plan::restore::{ChainEnd, Obstacle, Owner, Restart, Signs, decide};
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record, Store};
use weft_protos::common::Block;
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
    let (mut process, address) = load.during(with_port(&node, false)).await;
    let admin = copies(&network, &node, &address, ("org1", "admin"));
    let exported = Cell::new(Vec::new());
    let export = eventually("an export", || async {
        let Ok(records) = admin.export().await else { return false };
        records.try_collect().await.map(|all| exported.set(all)).is_ok()
    });
    // The peer commits while it exports.
    load.during(export).await;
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

/// Commits some transactions, and returns their keys.
async fn write_some(network: &LocalNetwork) -> Vec<String> {
    let load = Load::start(vec![network.gateway(0).unwrap()]);
    load.progress(1).await.unwrap();
    load.finish().await.unwrap()
}

/// The blocks of `orderer0`, once the peers have them all.
async fn chain(network: &LocalNetwork) -> Vec<Block> {
    let (height, _) = network.settled().await.unwrap();
    let channel = network.channel().unwrap();
    let mut delivered =
        orderer(network, "orderer0").blocks(&channel, Position::Block(0)).await.unwrap();
    let mut blocks = Vec::new();
    for _ in 0..height {
        blocks.push(delivered.next().await.unwrap());
    }
    blocks
}

/// An orderer's copy of one channel.
fn copy_of(heading: Record, blocks: Vec<Block>) -> Vec<Record> {
    let kinds = blocks.into_iter().map(Kind::Block).chain([Kind::End(End {})]);
    std::iter::once(heading).chain(kinds.map(|kind| Record { kind: Some(kind) })).collect()
}

/// `org2` stands for a partner: the restoring owner has none of its keys.
#[tokio::test(flavor = "multi_thread")]
async fn a_restore_takes_later_blocks_from_a_partners_peer_or_waits_for_consent() {
    let manifest = BASIC.replacen("replicas: 3", "replicas: 1", 1);
    let network = LocalNetwork::start(&manifest).await.unwrap();
    write_some(&network).await;
    let blocks = chain(&network).await;
    let mut own = network.nodes().unwrap();
    own.retain(|node| node.organization != "org2");
    for node in &own {
        network.kill(&node.name).await.unwrap();
    }
    let access = access(&network, &own, &[ORDERING, "org1"]);
    let organizations = [ORDERING, "org1"].map(str::to_owned);
    let seen = Observation::default();
    let restoring =
        Restoring { access: &access, organizations: &organizations, peers: &[], seen: &seen };
    let backup = ChainEnd::new(&blocks[0], &blocks[0]).unwrap();
    let orderers = BTreeMap::new();
    let signs = Signs::default();
    let owner = Owner { orderers: &orderers, signs: &signs, accept_loss_at: &[] };

    let earlier = |number: u64| std::future::ready(Ok(blocks[number as usize].clone()));
    let survey = restoring.survey(backup.clone(), earlier).await;
    assert_eq!(decide(&survey.findings, owner), Ok(Restart::Together));
    let later: Vec<Block> = survey.blocks().try_collect().await.unwrap();
    assert!(later[..blocks.len() - 1] == blocks[1..], "they are the orderer's own blocks");
    assert!(restoring.is_overtaken(backup.clone()).await);
    assert!(!restoring.is_overtaken(survey.findings.end.clone()).await);

    // A backup of an abandoned branch is longer than the partner's ledger, and lacks its blocks.
    let mut abandoned = blocks.last().unwrap().clone();
    abandoned.header.as_mut().unwrap().data_hash = "another block".into();
    let mut last = abandoned.clone();
    last.header.as_mut().unwrap().number += 100;
    let longer = ChainEnd::new(&blocks[0], &last).unwrap();
    let survey = restoring.survey(longer, |_| std::future::ready(Ok(abandoned.clone()))).await;
    assert!(matches!(decide(&survey.findings, owner), Err(Obstacle::Forked { .. })));

    network.kill("peer0.org2").await.unwrap();
    assert!(!restoring.is_overtaken(backup.clone()).await);
    let findings = restoring.survey(backup, earlier).await.findings;
    assert!(matches!(decide(&findings, owner), Err(Obstacle::Unheard { height: 1, .. })));
    let accepted = ["Org2MSP".to_owned()];
    let consenting = Owner { accept_loss_at: &accepted, ..owner };
    assert_eq!(decide(&findings, consenting), Ok(Restart::Together));
}

/// `orderer0` stands for another company's, and has no quorum without one of the two that are lost.
#[tokio::test(flavor = "multi_thread")]
async fn a_restored_raft_orderer_completes_the_quorum_of_one_that_kept_its_log() {
    let network = LocalNetwork::start(BASIC).await.unwrap();
    let mut keys = write_some(&network).await;
    let blocks = chain(&network).await;
    for name in ["orderer1", "orderer2"] {
        network.kill(name).await.unwrap();
    }
    // A leader would count on what the lost orderers acknowledged, until it notices their silence.
    network.kill("orderer0").await.unwrap();
    let _survivor = spawn(&node_named(&network, "orderer0"), &[]);
    let node = node_named(&network, "orderer1");
    let (_restored, address) = with_port(&node, true).await;
    let name = network.channel().unwrap().to_string();
    let store = Store { name, beside_others: true, ..Store::default() };
    let records = copy_of(Record { kind: Some(Kind::Store(store)) }, blocks);
    let admin = copies(&network, &node, &address, (ORDERING, "admin"));
    assert!(admin.import(stream::iter(records)).await.unwrap());
    keys.extend(write_some(&network).await);
    check(&network, &keys).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn weft_up_gives_a_copied_orderer_of_a_shared_channel_the_later_blocks() {
    let manifest = BASIC.replacen("replicas: 3", "replicas: 1\n    shared: true", 1);
    let network = LocalNetwork::start(&manifest).await.unwrap();
    let data = node_named(&network, "orderer0").folder.join("data");
    let copy = data.with_extension("copy");
    network.kill("orderer0").await.unwrap();
    copy_directory(&data, &copy);
    network.up().await.unwrap();
    let mut keys = write_some(&network).await;
    network.settled().await.unwrap();

    network.kill("orderer0").await.unwrap();
    std::fs::rename(&data, data.with_extension("lost")).unwrap();
    std::fs::rename(&copy, &data).unwrap();
    let refusal = network.up().await.unwrap_err().to_string();
    assert!(refusal.contains("the manifest has ordering.shared"), "{refusal}");
    let manifest = network.dir().with_file_name("manifest.yaml");
    run(
        &network,
        &format!("up --detach -f {} --accept-loss-at unknown.supply", manifest.display()),
    );
    keys.extend(write_some(&network).await);
    check(&network, &keys).await;
}

const FOUNDER: &str = "
{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {name: net}, spec: {ordering: {replicas: 1}}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, spec: {networkRef: net, mspId: Org1MSP}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: supply}, spec: {networkRef: net, organizations: [org1]}}
";

/// Runs a command of `weft` that must succeed. Returns its standard error.
fn run(network: &LocalNetwork, line: &str) -> String {
    let output = network.weft(&Vec::from_iter(line.split(' '))).unwrap();
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{line}: {notes}");
    notes
}

pub fn copy_directory(from: &Path, to: &Path) {
    if to.exists() {
        std::fs::remove_dir_all(to).unwrap();
    }
    assert!(
        std::process::Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap().success()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_one_owner_waits_for_consent_once_a_manifest_expects_others() {
    let network = LocalNetwork::start(FOUNDER).await.unwrap();
    let marker = node_named(&network, "orderer0").folder.join("data/INSTANCE");
    let backup = network.dir().with_file_name("backup");
    network.down().await.unwrap();
    copy_directory(&network.dir(), &backup);
    let expecting = FOUNDER.replace("[org1]", "[org1], standingConsent: Consenters");
    // The original needs no consent.
    network.apply(&expecting).await.unwrap();

    for is_of_earlier_release in [false, true] {
        network.down().await.unwrap();
        copy_directory(&backup, &network.dir());
        if is_of_earlier_release {
            std::fs::remove_file(&marker).unwrap();
        }
        for manifest in [expecting.as_str(), FOUNDER] {
            let refusal = network.apply(manifest).await.unwrap_err().to_string();
            assert!(refusal.contains("accept the loss at unknown.supply"), "{refusal}");
            assert!(!network.state().unwrap().processes.contains_key("orderer0"));
        }
    }
    network.down().await.unwrap();
    copy_directory(&backup, &network.dir());
    let (_, later) = expecting.rsplit_once("---").unwrap();
    let with_later = format!("{FOUNDER}---{}", later.replace("supply", "later"));
    let refusal = network.apply(&with_later).await.unwrap_err().to_string();
    assert!(refusal.contains("the backup lacks later"), "{refusal}");

    network.down().await.unwrap();
    copy_directory(&backup, &network.dir());
    network.apply(FOUNDER).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_from_before_an_admission_asks_the_member_that_a_surviving_peer_knows() {
    let founder = LocalNetwork::start(FOUNDER).await.unwrap();
    let peer_data = node_named(&founder, "peer0.org1").folder.join("data");
    let [backup, survivor] = ["backup", "survivor"].map(|name| founder.dir().with_file_name(name));
    founder.down().await.unwrap();
    copy_directory(&founder.dir(), &backup);
    founder.apply(&FOUNDER.replace("[org1]", "[org1], standingConsent: Consenters")).await.unwrap();
    let partner = LocalNetwork::empty().unwrap();
    let [invitation, answer, manifest] = ["invitation", "answer", "network.yaml"]
        .map(|name| partner.dir().with_file_name(name).display().to_string());
    run(&founder, &format!("member invite --out {invitation}"));
    run(
        &partner,
        &format!("member join {invitation} --name org2 --out {manifest} --answer {answer}"),
    );
    run(&founder, &format!("member admit {answer}"));
    let up = format!("up --detach -f {manifest}");
    let notes = run(&partner, &up);
    assert!(notes.contains("ready in"), "{notes}");
    partner.down().await.unwrap();
    founder.down().await.unwrap();

    copy_directory(&peer_data, &survivor);
    copy_directory(&backup, &founder.dir());
    copy_directory(&survivor, &peer_data);
    // The manifest is as old as the copy, so it has no sign either.
    let refusal = founder.apply(FOUNDER).await.unwrap_err().to_string();
    assert!(refusal.contains("failed to ask Org2MSP"), "{refusal}");

    // Without that peer, only the partner can notice the loss. Its peer offers the next block.
    founder.down().await.unwrap();
    copy_directory(&backup, &founder.dir());
    founder.up().await.unwrap();
    let notes = partner.weft(&Vec::from_iter(up.split(' '))).unwrap();
    assert!(!String::from_utf8_lossy(&notes.stdout).contains("ready in"), "{notes:?}");
    let can_commit = || founder.weft(&["status"]).unwrap().status.success();
    eventually("the founder to stop", || async { !can_commit() }).await;
    let refusal = founder.up().await.unwrap_err().to_string();
    assert!(refusal.contains("does not name has block"), "{refusal}");
    assert!(refusal.contains("accept the loss at unknown.supply"), "{refusal}");

    // Once its blocks are given up, the partner stops nothing.
    let own = founder.dir().with_file_name("manifest.yaml").display().to_string();
    run(&founder, &format!("up --detach -f {own} --accept-loss-at unknown.supply"));
    partner.down().await.unwrap();
    let sample = r#"grpc_server_calls_completed{code="OK",method="Compare""#;
    let offers = async || metric(&founder, "orderer0", sample).await;
    let earlier = offers().await;
    let notes = run(&partner, &up);
    assert!(notes.contains("orderers refuse") && !notes.contains("ready in"), "{notes}");
    eventually("another offer", || async { offers().await > earlier }).await;
    assert!(can_commit());
}

async fn orderers_go_on_from_blocks_alone(consensus: &str, replicas: u32) {
    let manifest = BASIC.replace("consensus: Raft", &format!("consensus: {consensus}"));
    let network =
        LocalNetwork::start(&manifest.replacen("replicas: 3", &format!("replicas: {replicas}"), 1))
            .await
            .unwrap();
    let mut keys = write_some(&network).await;
    let records = copy_of(heading(&network.channel().unwrap()), chain(&network).await);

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
    keys.extend(write_some(&network).await);
    // And from what they have written since.
    for mut process in processes {
        process.kill().await.unwrap();
    }
    network.up().await.unwrap();
    keys.extend(write_some(&network).await);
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
