//! Contracts that serve on loopback.

use std::net::SocketAddr;

use tokio::net::TcpListener;
use tokio::sync::oneshot;
use weft_contract::{Functions, ServeOptions, SessionLimits};
use weft_msp::policy::application::ApplicationPolicy;
use weft_msp::policy::dsl;
use weft_runtime::package::Connection;

use crate::world::{Draft, TestPeer, World};

async fn serve(id: &str, address: SocketAddr, contract: Functions) {
    let (started, ready) = oneshot::channel();
    let options = ServeOptions {
        chaincode_id: id.to_owned(),
        address: address.to_string(),
        tls: None,
        limits: SessionLimits::default(),
    };
    let started = move |address| started.send(address).unwrap();
    tokio::spawn(async move {
        weft_contract::serve(contract, options, started, std::future::pending()).await.unwrap();
    });
    ready.await.unwrap();
}

/// Defines and starts a chaincode that either organization may endorse.
pub async fn start_with(
    world: &World,
    peers: &[&TestPeer],
    draft: Draft,
    contract: Functions,
) -> String {
    start_under("OR('Org1MSP.peer', 'Org2MSP.peer')", world, peers, draft, contract).await
}

pub async fn start_under(
    policy: &str,
    world: &World,
    peers: &[&TestPeer],
    mut draft: Draft,
    contract: Functions,
) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    drop(listener);
    let policy = dsl::parse(policy).unwrap();
    draft.policy = ApplicationPolicy::Signature(policy).encode();
    let package = world.define(peers, &draft, &Connection::plain(address.to_string())).await;
    serve(&package, address, contract).await;
    package
}
