//! Development mode: a program runs a definition without a package.

use std::time::Duration;

use tokio::net::TcpListener;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use weft_contract::{Functions, RegisterOptions, SessionLimits};
use weft_msp::policy::application::ApplicationPolicy;
use weft_msp::policy::dsl;
use weft_runtime::ChaincodeSupport;
use weft_runtime::package::Connection;
use weft_types::ValidationCode;

use crate::contracts::contract;
use crate::world::{Draft, TestPeer, World, propose};

/// Registers a program at the peer as `name:version`, and waits until it is there.
async fn develop(peer: &TestPeer, id: &'static str, program: Functions) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let options = RegisterOptions {
        chaincode_id: id.to_owned(),
        peer_address: listener.local_addr().unwrap().to_string(),
        tls: None,
        limits: SessionLimits::default(),
    };
    let support = ChaincodeSupport::new(&peer.parts.runtime).into_server();
    let server = Server::builder().add_service(support);
    tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
    tokio::spawn(weft_contract::register(program, options, std::future::pending()));
    let registered = async {
        while !peer.parts.runtime.is_developed(id) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), registered).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_runs_the_definition_of_its_name_and_version() {
    let world = World::new().await;
    let (one, two) = (world.developing_peer(1).await, world.developing_peer(2).await);
    let peers = [&one, &two];
    let policy = dsl::parse("OR('Org1MSP.peer', 'Org2MSP.peer')").unwrap();
    let policy = ApplicationPolicy::Signature(policy).encode();
    let draft = Draft { policy, ..Draft::new("asset") };
    for peer in peers {
        let admin = world.admin(peer.org);
        let approval = draft.approve(admin, "asset:1.0");
        assert_eq!(world.transact(admin, &approval, &[peer], &peers).await, ValidationCode::Valid);
    }
    let commit = draft.commit(world.admin(1));
    let committed = world.transact(world.admin(1), &commit, &peers, &peers).await;
    assert_eq!(committed, ValidationCode::Valid);

    develop(&one, "asset:1.0", contract()).await;
    let client = world.client(1);
    let put = propose(client, "asset", &[b"Put", b"key", b"value"]);
    assert_eq!(world.transact(client, &put, &[&one], &peers).await, ValidationCode::Valid);
    // The other peer has no program of this version.
    develop(&two, "asset:2.0", contract()).await;
    let none = two.call(client, "asset", &[b"Get", b"key"]).await;
    assert!(none.message.contains("the chaincode has not registered"), "{}", none.message);
}

/// As when a contract of a running network is debugged.
#[tokio::test(flavor = "multi_thread")]
async fn a_program_under_development_replaces_the_package() {
    let world = World::new().await;
    let (one, two) = (world.developing_peer(1).await, world.peer(2).await);
    let nobody = Connection::plain("127.0.0.1:1".to_owned());
    world.define(&[&one, &two], &Draft::new("asset"), &nobody).await;
    let client = world.client(1);
    let silent = one.call(client, "asset", &[b"Get", b"key"]).await;
    assert!(silent.message.contains("could not launch chaincode"), "{}", silent.message);
    develop(&one, "asset:1.0", contract()).await;
    let answered = one.call(client, "asset", &[b"Get", b"key"]).await;
    assert_eq!(answered.status, 200, "{}", answered.message);
}
