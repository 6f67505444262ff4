#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::support::{Ca, LABEL, Server, connector, eventually, hex, open};
use weft_rpc::connect::{ChannelPool, Connection, Endpoint};
use weft_rpc::listen::Security;
use weft_rpc::tls::ClientAuth;

fn material(connection: &Connection) -> Option<[u8; 32]> {
    connection.session().keying_material(LABEL, b"bind")
}

/// The keying material of the server's end.
async fn served(connection: &Connection) -> String {
    let (_requests, mut responses) = open(connection.channel(), "bind").await.unwrap();
    responses.message().await.unwrap().unwrap().info
}

#[tokio::test]
async fn both_ends_of_a_session_have_the_same_material_and_no_others() {
    let ca = Ca::new("ca");
    let server = Server::start(Security::tls(&ca.tls(), ClientAuth::Optional)).await;
    let endpoint = Endpoint::tls(&server.address);
    let connector = connector(ca.anonymous());
    let one = connector.connection(&endpoint).await.unwrap();
    let other = connector.connection(&endpoint).await.unwrap();
    let of_one = material(&one).unwrap();
    assert_eq!(served(&one).await, hex(of_one.into()));
    assert_eq!(served(&other).await, hex(material(&other).unwrap().into()));
    assert_ne!(Some(of_one), material(&other));
    assert_ne!(Some(of_one), one.session().keying_material(LABEL, b"other"));
    assert_ne!(Some(of_one), one.session().keying_material("EXPERIMENTAL other", b"bind"));

    let plain = Server::start(Security::Plain).await;
    let plain = connector.connection(&Endpoint::plain(&plain.address)).await.unwrap();
    assert_eq!((served(&plain).await, material(&plain)), (String::new(), None));
}

#[tokio::test]
async fn a_pool_shares_a_connection_until_it_ends() {
    let ca = Ca::new("ca");
    let server = Server::start(Security::tls(&ca.tls(), ClientAuth::Optional)).await;
    let endpoint = Endpoint::tls(&server.address);
    let pool = ChannelPool::new(connector(ca.anonymous()), 2);
    let (one, same) = tokio::join!(pool.connection(&endpoint), pool.connection(&endpoint));
    let (one, same) = (one.unwrap(), same.unwrap());
    assert_eq!(material(&one), material(&same));
    server.connections.close_all();
    eventually("the session has ended", || material(&one).is_none()).await;
    let next = pool.connection(&endpoint).await.unwrap();
    assert!(!served(&next).await.is_empty());
    pool.forget(&endpoint);
    let last = pool.connection(&endpoint).await.unwrap();
    assert_ne!(material(&last), material(&next));
}
