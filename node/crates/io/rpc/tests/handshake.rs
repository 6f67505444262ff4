//! The error that a client gets when a TLS handshake fails: the side that refused, and why.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::support::{Ca, Leaf, Server, call, connector};
use axum::Router;
use axum::routing::get;
use rustls_pki_types::CertificateRevocationListDer;
use rustls_pki_types::pem::PemObject;
use weft_rpc::connect::{ConnectError, Endpoint, explain};
use weft_rpc::https::{Client, ClientOptions, HttpsOptions, HttpsServer};
use weft_rpc::listen::Security;
use weft_rpc::tls::{ClientAuth, ReloadingTls};

const HOST: &[&str] = &["localhost", "127.0.0.1"];

fn showing(ca: &Ca, leaf: &Leaf) -> ReloadingTls {
    ReloadingTls::from_parts(Some(leaf.identity()), ca.roots(), ca.roots())
}

/// The error of a connection, and that of a call on a channel that connects by itself.
async fn reported(server: &Server, client: ReloadingTls) -> String {
    let endpoint = Endpoint::tls(&server.address);
    let error = connector(client.clone()).connect(&endpoint).await.unwrap_err();
    assert!(matches!(error, ConnectError::Handshake { .. }), "{error:?}");
    let status = call(connector(client).channel(&endpoint).unwrap()).await.unwrap_err();
    assert_eq!(explain(&status), error.to_string());
    let text = error.to_string();
    let start = format!("failed to connect to {}: ", server.address);
    text.strip_prefix(&start).expect(&text).to_owned()
}

#[tokio::test]
async fn faults_of_the_servers_certificate() {
    let (ours, theirs) = (Ca::new("ours"), Ca::new("theirs"));
    for (leaf, client, expected) in [
        (
            ours.leaf_of(HOST, 1, 2020, 2021),
            &ours,
            "its certificate expired at 2021-01-01T00:00:00Z",
        ),
        (
            ours.leaf_of(HOST, 1, 2090, 2100),
            &ours,
            "its certificate is not valid before 2090-01-01T00:00:00Z",
        ),
        (
            ours.leaf(&["a.example", "b.example"], 1),
            &ours,
            "its certificate is not for 127.0.0.1, but for a.example, b.example",
        ),
        (ours.leaf(HOST, 1), &theirs, "its certificate is from a CA that is not trusted"),
    ] {
        let security = Security::tls(&showing(&ours, &leaf), ClientAuth::Optional);
        let server = Server::start(security).await;
        assert_eq!(reported(&server, client.anonymous()).await, expected);
    }
    let plain = Server::start(Security::Plain).await;
    assert_eq!(reported(&plain, ours.anonymous()).await, "it does not speak TLS");
}

/// A gRPC server speaks first, so that connecting shows its verdict; an HTTP/1.1 server does not.
#[tokio::test]
async fn faults_of_the_clients_certificate() {
    let (ours, theirs) = (Ca::new("ours"), Ca::new("theirs"));
    let tls = ours.tls();
    let revoked = CertificateRevocationListDer::from_pem_slice(ours.crl(&[77]).as_bytes()).unwrap();
    tls.client_roots().set_crls(vec![revoked]).unwrap();
    let server = Server::start(Security::tls(&tls, ClientAuth::Required)).await;
    let options = HttpsOptions::from(&weft_settings::Limits::default());
    let security = Security::tls(&tls, ClientAuth::Required);
    let rest = HttpsServer::bind("127.0.0.1:0", options, security).await.unwrap();
    let url = format!("https://{}/", rest.local_addr());
    let router = Router::new().route("/", get(|| async { "hello" }));
    tokio::spawn(rest.serve(router, std::future::pending()));

    let refused = "it refused the client certificate, which";
    for (client, expected) in [
        (ours.anonymous(), "it requires a client certificate, and none was shown".to_owned()),
        (
            showing(&ours, &theirs.leaf(&["client"], 1)),
            format!("{refused} is from a CA that is not trusted"),
        ),
        (
            showing(&ours, &ours.leaf_of(&["client"], 1, 2020, 2021)),
            format!("{refused} has expired or is not valid yet"),
        ),
        (showing(&ours, &ours.leaf(&["client"], 77)), format!("{refused} is revoked")),
    ] {
        assert_eq!(reported(&server, client.clone()).await, expected);
        let error = Client::new(client, ClientOptions::default()).get(&url).await.unwrap_err();
        assert!(error.to_string().ends_with(&expected), "{error}");
    }
    let member = showing(&ours, &ours.leaf(&["client"], 1));
    call(connector(member.clone()).connect(&Endpoint::tls(&server.address)).await.unwrap())
        .await
        .unwrap();
    let hello = Client::new(member, ClientOptions::default()).get(&url).await.unwrap();
    assert_eq!(hello.text(), "hello");
}
