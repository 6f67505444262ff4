//! The revocation lists of channels, and certificates that expire while they are in use.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::time::Duration;

use crate::support::{Ca, Server, connector, open};
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use rustls_pki_types::UnixTime;
use weft_crypto::{Certificate, Crl};
use weft_rpc::connect::{ClientIdentity, Endpoint};
use weft_rpc::listen::Security;
use weft_rpc::tls::{CertificateDer, ClientAuth, Profile, ReloadingTls, RootSet};

const PATIENCE: Duration = Duration::from_secs(60);

fn revoke(roots: &RootSet, ca: &Ca, serial: u64) {
    let list = Crl::from_pem(&ca.crl(&[serial])).unwrap();
    roots.set_revoked("channel", vec![(Certificate::from_der(&ca.der()).unwrap(), list)]);
}

fn takes(roots: &RootSet, chain: &[CertificateDer<'static>]) -> bool {
    roots.verify_client(chain, UnixTime::now()).is_ok()
}

fn numbered(serial: u64) -> CertificateParams {
    let mut params = CertificateParams::new(["client".to_owned()]).unwrap();
    params.serial_number = Some(serial.into());
    params
}

#[tokio::test]
async fn a_list_cuts_streams_and_a_namesakes_list_does_not() {
    let ca = Ca::new("ca");
    let (tls, client) = (ca.tls(), ca.client_of(&ca));
    let server = Server::start(Security::tls(&tls, ClientAuth::Required)).await;
    revoke(tls.client_roots(), &Ca::new("ca"), 9);
    let channel = connector(client).connect(&Endpoint::tls(&server.address)).await.unwrap();
    let (_requests, mut responses) = open(channel.clone(), "x").await.unwrap();
    responses.message().await.unwrap();
    revoke(tls.client_roots(), &ca, 9);
    tokio::time::timeout(PATIENCE, responses.message()).await.unwrap().unwrap_err();
    assert!(open(channel, "x").await.is_err());
}

#[tokio::test]
async fn a_revoked_server_is_refused_under_an_endpoints_own_roots() {
    let ca = Ca::new("ca");
    let server = Server::start(Security::tls(&ca.tls(), ClientAuth::Optional)).await;
    for shown in [ClientIdentity::Node, ClientIdentity::Anonymous] {
        let mut endpoint = Endpoint::with_roots(&server.address, vec![ca.der()]);
        endpoint.tls.as_mut().unwrap().client = shown;
        let client = connector(ca.tls());
        client.connect(&endpoint).await.unwrap();
        revoke(client.tls().server_roots(), &ca, 7);
        let error = client.connect(&endpoint).await.unwrap_err().to_string();
        assert!(error.contains("is revoked"), "{error}");
    }
}

#[test]
fn nothing_counts_below_a_revoked_ca_whether_it_is_shown_or_trusted() {
    let (ca, mut params) = (Ca::new("ca"), numbered(5));
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let below = ca.below(params);
    let leaf = below.leaf(&["client"], 6).identity().chain()[0].clone();
    let both = RootSet::fixed(vec![ca.der(), below.der()]).unwrap();
    for (roots, chain) in [(ca.roots(), vec![leaf.clone(), below.der()]), (both, vec![leaf])] {
        assert!(takes(&roots, &chain));
        revoke(&roots, &ca, 5);
        assert!(!takes(&roots, &chain));
    }
}

#[test]
fn a_key_that_only_tls_takes_is_revoked_too() {
    let (ca, key) = (
        Ca::of(Profile::Standard, "ca"),
        KeyPair::generate_for(&rcgen::PKCS_ECDSA_P521_SHA512).unwrap(),
    );
    let (roots, chain) =
        (ca.roots(), [numbered(200).signed_by(&key, &ca.issuer).unwrap().der().clone()]);
    revoke(&roots, &Ca::new("ca"), 200);
    assert!(takes(&roots, &chain), "a namesake's list");
    for serial in [199, 200] {
        revoke(&roots, &ca, serial);
        assert_eq!(takes(&roots, &chain), serial != 200);
    }
}

#[test]
fn a_hash_that_only_tls_takes_is_revoked_too() {
    let (ca, folder) = (Ca::of(Profile::Standard, "ca"), tempfile::tempdir().unwrap());
    std::fs::write(folder.path().join("ca.pem"), ca.pem()).unwrap();
    std::fs::write(folder.path().join("ca.key"), ca.issuer.key().serialize_pem()).unwrap();
    let line = "req -x509 -CA ca.pem -CAkey ca.key -sha512 -set_serial 9 -subj /CN=client -nodes \
                -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout client.key \
                -addext basicConstraints=CA:false -outform DER";
    let mut openssl = std::process::Command::new("openssl");
    let made = openssl.args(line.split_whitespace()).current_dir(folder.path()).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    let (roots, chain) = (ca.roots(), [CertificateDer::from(made.stdout)]);
    assert!(takes(&roots, &chain));
    revoke(&roots, &ca, 9);
    assert!(!takes(&roots, &chain));
}

#[tokio::test]
async fn a_stream_ends_when_its_certificate_expires() {
    let ca = Ca::new("ca");
    let server = Server::start(Security::tls(&ca.tls(), ClientAuth::Required)).await;
    // On a busy machine the first ones may expire before they are used.
    for seconds in [2, 8, 32] {
        let mut params = numbered(1);
        params.not_after = (std::time::SystemTime::now() + Duration::from_secs(seconds)).into();
        let own = ca.issue(&params).identity();
        let client = connector(ReloadingTls::from_parts(Some(own), ca.roots(), RootSet::new()));
        let channel = client.channel(&Endpoint::tls(&server.address)).unwrap();
        let Ok((_requests, mut responses)) = open(channel, "x").await else { continue };
        let cut = async { while let Ok(Some(_)) = responses.message().await {} };
        return tokio::time::timeout(PATIENCE, cut).await.unwrap();
    }
    panic!("no stream was opened");
}
