//! Orderers of several companies, each with its own MSP and TLS CA.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use weft_client::{ClientError, Connection};
use weft_config::consensus::{BftConsenter, Consensus};
use weft_config::{Endpoint, block as config_block, edit, genesis};
use weft_crypto::{LeafProfile, LeafUsage, Name, SubjectAltName};
use weft_msp::ValidAt;
use weft_protos::board::Request;
use weft_protos::common::{Block, Config, Status};
use weft_testkit::clock::EXPIRED;
use weft_testkit::{Network, OrdererNode, Org, board, free_port, org, tx};
use weft_types::Signer;
use weft_types::seek::Position;

use crate::support::*;

/// Three companies with one orderer each. They have the same members, and the first is the founder.
fn companies() -> [Network; 3] {
    let founder = network(1);
    let company = |msp_id: &str| {
        let orderer_org = Org::new(msp_id);
        let mut orderer = OrdererNode::new(&orderer_org, 0);
        orderer.endpoint = Endpoint::new("127.0.0.1", free_port());
        Network { orderer_org, orderers: vec![orderer], orgs: founder.orgs.clone() }
    };
    let second = company("SecondMSP");
    let third = company("ThirdMSP");
    [founder, second, third]
}

/// A TLS certificate for the key of a company's orderer that has expired.
fn expired_tls(company: &Network) -> Bytes {
    let profile = LeafProfile {
        name: Name::common("expired"),
        sans: vec![SubjectAltName::host("127.0.0.1")],
        usage: LeafUsage::Tls,
        validity: EXPIRED,
        attributes: Vec::new(),
    };
    let key = company.orderers[0].tls.certificate.public_key();
    company.orderer_org.tls_ca.issue(key, &profile).unwrap().pem().into()
}

/// A company's consenter as the config has it after renewals that kept the keys.
fn expired_consenter(company: &Network, id: u32) -> BftConsenter {
    let orderer = &company.orderers[0];
    let Org { msp_id, ca, .. } = &company.orderer_org;
    let key = orderer.identity.key().clone();
    let identity = org::identity_of(key, msp_id, ca, "expired", &["orderer"], EXPIRED);
    let tls = expired_tls(company);
    BftConsenter {
        identity: identity.certificate().pem().into(),
        client_tls_cert: tls.clone(),
        server_tls_cert: tls,
        ..orderer.bft_consenter(id)
    }
}

/// Changes the config with all companies' signatures, and waits until this orderer has the change.
async fn change(node: &Node, companies: &[Network], edit: impl FnOnce(&mut Config)) {
    let bundle = node.channel().bundle();
    let mut changed = bundle.config().clone();
    edit(&mut changed);
    let sender = &companies[0].org(1).admin;
    let mut signers = vec![sender as &dyn Signer];
    signers.extend(companies.iter().map(|company| &company.orderer_org.admin as &dyn Signer));
    let update = tx::config_update(&bundle, &changed, &signers);
    let is_in_force = || node.channel().bundle().sequence() > bundle.sequence();
    let deadline = Instant::now() + PATIENCE;
    // The answer may be lost with a leader that the change removes.
    while !is_in_force() {
        let Err(error) = node.client(sender).broadcast(update.clone()).await else { break };
        assert!(Instant::now() < deadline, "{error}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    eventually("the change is in force", is_in_force).await;
}

async fn admit(node: &Node, companies: &[Network], newcomer: &Network) {
    let profile = newcomer.orderer_org_profile();
    change(node, companies, |config| edit::add_orderer_org(config, &profile).unwrap()).await;
}

async fn joined(company: &Network, block: &Block) -> Node {
    started(company, block).await.remove(0)
}

async fn catches_up(follower: &Node, with: &Node) {
    agreed(&[follower, with], with.height()).await;
    eventually("it has onboarded", || !follower.channel().status().onboarding).await;
}

/// Has the last of these orderers order a transaction, whose block peers would accept.
async fn order(nodes: &[Node], company: &Network) {
    let client = &company.org(1).client;
    let last = nodes.last().unwrap();
    let envelope = transaction(client, "one");
    broadcast(&last.client(client), &envelope).await;
    let has_it = |node: &Node| transactions(node).contains(&encoded(&envelope));
    eventually("all have the transaction", || nodes.iter().all(has_it)).await;
    let newest = newest(&last.client(client)).await;
    config_block::verify(&last.channel().bundle(), &newest, ValidAt::Issuance).unwrap();
}

/// Whether an orderer refuses its blocks to a company that shows a certificate of its own CA.
async fn forbids(node: &Node, company: &Network) -> bool {
    let tls = tls_identity(&company.orderer_org.tls("admin", &[]));
    let connection = Connection::new(&node.spec(Some(tls))).unwrap();
    let client = weft_client::Orderer::new(connection, Arc::new(company.orderer_org.admin.clone()));
    let answer = client.block(&channel(), Position::Block(0)).await;
    matches!(answer, Err(ClientError::Deliver { status: Status::Forbidden, .. }))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bft_channel_grows_from_one_company_and_shrinks_with_expired_certificates_in_its_config()
{
    let companies = companies();
    let founder = &companies[0];
    let mut consenters = vec![expired_consenter(founder, 1)];
    let mut profile = founder.bft_profile("supply");
    profile.orderer.consensus = Consensus::Bft(bft_options());
    profile.orderer.consenters.clone_from(&consenters);
    let mut nodes = started(founder, &genesis::block(&profile).unwrap()).await;
    order(&nodes, founder).await;

    for (id, newcomer) in (1001..).zip(&companies[1..]) {
        admit(&nodes[0], &companies, newcomer).await;
        let follower = joined(newcomer, &config_block(&nodes[0])).await;
        catches_up(&follower, &nodes[0]).await;
        consenters.push(expired_consenter(newcomer, id));
        let add = |config: &mut Config| edit::set_bft_consenters(config, &consenters).unwrap();
        change(&nodes[0], &companies, add).await;
        nodes.push(follower);
        order(&nodes, founder).await;
    }

    let mut removed = Vec::new();
    while nodes.len() > 1 {
        consenters.remove(0);
        removed.push(nodes.remove(0));
        let remove = |config: &mut Config| edit::set_bft_consenters(config, &consenters).unwrap();
        change(&nodes[0], &companies, remove).await;
        order(&nodes, founder).await;
    }
    futures::future::join_all(nodes.iter_mut().chain(&mut removed).map(Node::stop)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newcomer_catches_up_after_the_founder_has_left() {
    let companies = companies();
    let [founder, second, third] = &companies;
    let mut profile = founder.profile("supply");
    let Consensus::Raft(raft) = &mut profile.orderer.consensus else { panic!("not Raft") };
    raft.consenters[0].client_tls_cert = expired_tls(founder);
    raft.consenters[0].server_tls_cert = expired_tls(founder);
    let genesis = genesis::block(&profile).unwrap();
    let mut nodes = started(founder, &genesis).await;

    admit(&nodes[0], &companies, second).await;
    nodes.push(joined(second, &config_block(&nodes[0])).await);
    catches_up(&nodes[1], &nodes[0]).await;
    let consenter = second.orderers[0].consenter();
    change(&nodes[0], &companies, |config| edit::add_consenter(config, &consenter).unwrap()).await;
    order(&nodes, founder).await;
    let address = &founder.orderers[0].endpoint;
    change(&nodes[1], &companies, |config| edit::remove_consenter(config, address).unwrap()).await;
    let leave = |config: &mut Config| edit::remove_orderer_org(config, "OrdererMSP").unwrap();
    change(&nodes[1], &companies, leave).await;
    nodes[0].stop().await;
    assert!(forbids(&nodes[1], founder).await);
    assert!(forbids(&nodes[1], third).await);
    admit(&nodes[1], &companies, third).await;

    // Its ledger knows neither its own company nor the only orderer that is left.
    let mut newcomer = joined(third, &genesis).await;
    let admin = &third.orderer_org.admin;
    let answer = newcomer.client(admin).broadcast(transaction(admin, "early")).await;
    assert_eq!(status_of(answer), Status::ServiceUnavailable);
    let sources = Some(board::sources(&nodes[1].channel().bundle()));
    let request = Request { sources, ..Request::default() };
    let answer = newcomer.board(admin).exchange(&channel(), &request).await.unwrap().unwrap();
    assert!(answer.refusals.is_empty(), "{:?}", answer.refusals);
    catches_up(&newcomer, &nodes[1]).await;

    // A join block names that orderer too.
    newcomer.admin(third).remove(&channel()).await.unwrap();
    newcomer.admin(third).join(&config_block(&nodes[1])).await.unwrap();
    catches_up(&newcomer, &nodes[1]).await;
    newcomer.stop().await;
    nodes[1].stop().await;
}
