//! A channel that connects on first use, after a caller gave up while it was connecting.

use std::time::Duration;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use weft_rpc::connect::{ConnectOptions, Connector, Endpoint};
use weft_rpc::listen::Security;
use weft_rpc::tls::ClientAuth;
use weft_settings::Limits;

use crate::support::{Ca, Server, call};

const DIAL_TIMEOUT: Duration = Duration::from_secs(2);

#[tokio::test]
async fn a_call_does_not_fail_for_the_dial_of_an_abandoned_one() {
    let ca = Ca::new("ca");
    let server = Server::start(Security::tls(&ca.tls(), ClientAuth::Optional)).await;
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = Endpoint::tls(proxy.local_addr().unwrap().to_string());
    let options = ConnectOptions::new(DIAL_TIMEOUT, &Limits::default());
    let channel = Connector::new(ca.anonymous(), options).channel(&endpoint).unwrap();

    let _unanswered = tokio::select! {
        accepted = proxy.accept() => accepted.unwrap(),
        answer = call(channel.clone()) => panic!("answered without a server: {answer:?}"),
    };
    tokio::time::sleep(2 * DIAL_TIMEOUT).await;

    let address = server.address.clone();
    tokio::spawn(async move {
        let (mut client, _) = proxy.accept().await.unwrap();
        let mut upstream = TcpStream::connect(address).await.unwrap();
        copy_bidirectional(&mut client, &mut upstream).await
    });
    let answer = call(channel).await;
    assert!(answer.is_ok(), "{answer:?}");
}
