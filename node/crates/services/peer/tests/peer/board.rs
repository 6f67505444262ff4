//! The board of a peer.

use std::sync::Arc;

use tokio::time::timeout;
use tonic::Code;
use weft_client::{Board, ClientError, Connection, ConnectionSpec};
use weft_config::genesis::{self, OrgProfile};
use weft_config::{Endpoint, edit};
use weft_msp::SigningIdentity;
use weft_protos::board::{Request, Source};
use weft_rpc::clock::now;
use weft_testkit::board::{body, signed, sources};
use weft_testkit::draft::{CHANNEL, Draft};
use weft_testkit::{Network, OrdererNode, Org, tx};
use weft_types::Signer;

use crate::support::orderer::bind;
use crate::{SOON, World};

/// The genesis block has neither the peer's organization nor the orderer that has the blocks. Its own
/// orderer still answers, but has stopped at that block.
#[tokio::test(flavor = "multi_thread")]
async fn a_newcomers_peer_serves_its_board_and_catches_up_from_the_sources_that_it_is_given() {
    let world = World::new().await;
    let network = &world.network;
    let own = network.org(1);
    let member = network.org(2);
    let mut profile = network.profile(CHANNEL);
    profile.application.as_mut().unwrap().orgs.retain(|org| org.name != "Org1MSP");
    let genesis = genesis::block(&profile).unwrap();
    let first = weft_config::block::bundle_from_block(&genesis).unwrap();

    let later = Org::new("LaterMSP");
    let orderer = OrdererNode::new(&later, 1);
    let server = bind(&orderer.tls, &network.orgs).await;
    let addresses = vec![Endpoint::new("127.0.0.1", server.address().port())];
    let mut config = first.config().clone();
    let ordering = OrgProfile::ordering(&later.msp_id, later.msp_config(), addresses);
    edit::add_orderer_org(&mut config, &ordering).unwrap();
    edit::add_application_org(&mut config, &Network::org_profile(own)).unwrap();
    let signers: [&dyn Signer; 2] = [&member.admin, &network.orderer_org.admin];
    let update = tx::config_update(&first, &config, &signers);
    let (admission, newest) =
        tx::config_block(&first, &genesis, &update, &network.orderers[0].identity);
    let transaction = Draft::new(own.client.clone()).envelope();
    let block = tx::next_block(&admission, 1, &[transaction], &orderer.identity);
    let _serving = server.serve(vec![genesis.clone(), admission, block]);

    let peer = world.peer(&[]).await;
    let channel = peer.channels().join(genesis).await.unwrap();
    let spec = ConnectionSpec {
        address: peer.address().to_string(),
        server_name: None,
        roots: vec![own.tls_ca.certificate().clone()],
        client: None,
    };
    let connection = Connection::new(&spec).unwrap();
    let board = |signer: &SigningIdentity| Board::new(connection.clone(), Arc::new(signer.clone()));
    let id = channel.id();
    let statements = vec![signed(own, body("", 1, now())), signed(member, body("", 1, now()))];
    let post = Request { post: statements.clone(), ..Request::default() };
    let answer = board(&own.admin).exchange(id, &post).await.unwrap().unwrap();
    assert_eq!(answer.statements, statements[1..]);
    assert_eq!(answer.refusals.len(), 1, "the ledger does not have the own organization yet");

    // One of the sources is an orderer under another CA, which the peer cannot connect to.
    let mut suggested = sources(&newest);
    let endpoints = vec![format!("localhost:{}", network.orderers[0].endpoint.port)];
    let tls_roots = vec![later.tls_ca.certificate().pem().into()];
    suggested.organizations.push(Source { msp_id: "WrongMSP".to_owned(), endpoints, tls_roots });
    let suggest = Request { sources: Some(suggested), ..Request::default() };
    let denied = board(&member.admin).exchange(id, &suggest).await.unwrap_err();
    let ClientError::Rpc { status, .. } = denied else { panic!("{denied}") };
    assert_eq!(status.code(), Code::PermissionDenied);
    assert_eq!(channel.height(), 1);
    board(&own.admin).exchange(id, &suggest).await.unwrap();
    let mut height = channel.height_watch();
    let has_caught_up = timeout(SOON, height.wait_for(|height| *height == 3)).await.is_ok();
    assert!(has_caught_up, "{:?}", channel.source_watch().borrow());

    let answer = board(&own.admin).exchange(id, &post).await.unwrap().unwrap();
    assert!(answer.refusals.is_empty(), "{:?}", answer.refusals);
    for reader in [&member.client, &later.admin] {
        let answer = board(reader).exchange(id, &Request::default()).await.unwrap().unwrap();
        assert_eq!(answer.statements, statements);
    }
    drop(connection);
    peer.shutdown().await;
}
