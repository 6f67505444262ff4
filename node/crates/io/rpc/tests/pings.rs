//! What a server does with its pings: it drops dead clients, and widens the windows of far members.

use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use weft_protos::common::Envelope;
use weft_rpc::connect::Endpoint;
use weft_rpc::listen::Security;
use weft_rpc::server::GrpcOptions;
use weft_rpc::tls::{ClientAuth, ReloadingTls};

use crate::support::{Ca, Server, call, connector, envelope, grpc_options, open};

const PATIENCE: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_client_that_answers_no_ping_is_dropped() {
    let options = GrpcOptions {
        keepalive_interval: Duration::from_millis(50),
        keepalive_timeout: Duration::from_secs(2),
        ..grpc_options()
    };
    let server = Server::start_with("127.0.0.1:0", options, Security::Plain, None).await;
    let endpoint = Endpoint::plain(&server.address);
    let idle = connector(Ca::new("ca").anonymous()).connection(&endpoint).await.unwrap();
    call(idle.channel()).await.unwrap();

    let mut dead = TcpStream::connect(&server.address).await.unwrap();
    let empty_settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    dead.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    dead.write_all(&empty_settings).await.unwrap();
    timeout(PATIENCE, dead.read_to_end(&mut Vec::new())).await.unwrap().unwrap();
    call(idle.channel()).await.unwrap();
}

/// The address of a relay for one connection, which delays what the server sends.
async fn far_from(server: &Server) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let server = TcpStream::connect(&server.address).await.unwrap();
    tokio::spawn(async move {
        let (mut from_client, mut to_client) = listener.accept().await.unwrap().0.into_split();
        let (mut from_server, mut to_server) = server.into_split();
        tokio::spawn(async move { copy(&mut from_client, &mut to_server).await });
        let mut piece = vec![0; 1 << 16];
        while let Ok(count @ 1..) = from_server.read(&mut piece).await {
            sleep(Duration::from_millis(50)).await;
            let _ = to_client.write_all(&piece[..count]).await;
        }
    });
    address
}

/// Whether a busy client gets rid of 1 MB that the server does not read.
async fn sends_ahead(ca: &Ca, client: ReloadingTls, wait: Duration) -> bool {
    let server = Server::start(Security::tls(&ca.tls(), ClientAuth::Optional)).await;
    let endpoint = Endpoint::tls(far_from(&server).await);
    let channel = connector(client).connect(&endpoint).await.unwrap();
    let (requests, _responses) = open(channel, "x").await.unwrap();
    let send = async |count: usize| {
        for _ in 0..count {
            let large = Envelope { payload: vec![0; 40_000].into(), ..Envelope::default() };
            requests.send(large).await.unwrap();
        }
    };
    send(150).await;
    requests.send(envelope("hold")).await.unwrap();
    server.echo.held.notified().await;
    timeout(wait, send(25)).await.is_ok()
}

#[tokio::test]
async fn windows_grow_for_members_only() {
    let ca = Ca::new("ca");
    assert!(sends_ahead(&ca, ca.client_of(&ca), PATIENCE).await);
    assert!(!sends_ahead(&ca, ca.anonymous(), Duration::from_secs(1)).await);
}
