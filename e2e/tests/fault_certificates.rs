//! Every kind of bad certificate at every port: in the TLS handshake, as the signer of a request, in
//! a CA's token. `fault_tls` has good certificates in the wrong place.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::servers;
use crate::support;

use std::sync::Arc;
use std::time::Duration;

use crate::servers::{Caller, Holder, Server, ca_named};
use crate::support::{
    BASIC, Node, Watch, authority, eventually, expired, node_named, nonce, now, spawn, valid,
};
use bytes::Bytes;
use prost::Message;
use serde_json::json;
use tonic::Code;
use weft_client::{Call, ClientError, Connection, ConnectionSpec, Orderer, Peer};
use weft_crypto::{CertificateAuthority, PrivateKey, Suite, Validity, der};
use weft_e2e::LocalNetwork;
use weft_local::directory::layout::ORDERING;
use weft_model::pki::{RootUse, new_key};
use weft_protos::common::{HeaderType, Status};
use weft_protos::msp::SerializedIdentity;
use weft_protos::signer::SignRequest;
use weft_rpc::connect::{ConnectOptions, Connector, Endpoint};
use weft_rpc::tls::{ReloadingTls, RootSet};
use weft_settings::{ClientAuth, PeerSettings, Settings as _, Tls};
use weft_testkit::org;
use weft_types::envelope::EnvelopeSpec;
use weft_types::seek::Position;
use weft_types::{SignError, Signer};

const REVOKED: u64 = 0xdead;
const HUGE: &str = "10 MB";

/// One orderer. Its organization and org1 have revoked the number [`REVOKED`].
async fn network() -> LocalNetwork {
    let ca = format!("ca: {{revoked: [{REVOKED:x}]}}");
    let manifest = BASIC.replace("replicas: 3", &format!("replicas: 1\n    {ca}"));
    let manifest = manifest.replace("mspId: Org1MSP", &format!("mspId: Org1MSP\n  {ca}"));
    LocalNetwork::start(&manifest).await.unwrap()
}

/// What a certificate is made of (RFC 5280, 4.1). No library writes the bad ones.
struct Parts {
    serial: u64,
    units: Vec<&'static str>,
    validity: Validity,
    curve: &'static [u8],
    extensions: Vec<Vec<u8>>,
}

/// The extension 2.5.29.`id`, whose value is a sequence.
fn extension(id: u8, parts: &[Vec<u8>]) -> Vec<u8> {
    der::sequence([der::oid(&[0x55, 0x1d, id]), der::octet_string(&der::sequence(parts))])
}

/// A good certificate for TLS and for a client, but for `change`.
fn issue(ca: &CertificateAuthority, change: impl FnOnce(&mut Parts)) -> Holder {
    // prime256v1 and ecdsa-with-SHA256, or sm2 and SM2-with-SM3.
    let (curve, scheme): (&[u8], &[u8]) = match ca.key().suite() {
        Suite::P256Sha256 => {
            (b"\x2a\x86\x48\xce\x3d\x03\x01\x07", b"\x2a\x86\x48\xce\x3d\x04\x03\x02")
        }
        Suite::Sm2Sm3 => (b"\x2a\x81\x1c\xcf\x55\x01\x82\x2d", b"\x2a\x81\x1c\xcf\x55\x01\x83\x75"),
    };
    let mut parts = Parts {
        serial: 1,
        units: vec!["client"],
        validity: valid(ca),
        curve,
        extensions: vec![extension(17, &[der::context_primitive(2, b"own.example")])],
    };
    change(&mut parts);
    let named = |id, text| {
        der::set_of_one(&der::sequence([der::oid(&[0x55, 4, id]), der::utf8_string(text)]))
    };
    let (key, scheme) = (new_key(ca.key().suite()).unwrap(), der::sequence([der::oid(scheme)]));
    let kind = der::sequence([der::oid(b"\x2a\x86\x48\xce\x3d\x02\x01"), der::oid(parts.curve)]);
    let Validity { not_before, not_after } = parts.validity;
    let signed = der::sequence([
        der::context_constructed(0, &der::integer(2)),
        der::integer(parts.serial),
        scheme.clone(),
        ca.certificate().subject().to_vec(),
        der::sequence([not_before, not_after].map(|at| der::time(at).unwrap())),
        der::sequence(parts.units.iter().map(|unit| named(11, *unit)).chain([named(3, "admin")])),
        der::sequence([kind, der::bit_string(key.public_key().bits())]),
        der::context_constructed(3, &der::sequence(parts.extensions)),
    ]);
    let signature = der::bit_string(&ca.key().sign(&signed).unwrap());
    Holder { chain: vec![der::sequence([signed, scheme, signature])], key }
}

/// A certificate below intermediate CAs of these names. Each permits one domain, and no CA below it.
fn below(ca: &CertificateAuthority, names: &[&'static str], domain: &str, serial: u64) -> Holder {
    let Some((name, lower)) = names.split_first() else { return issue(ca, |_| {}) };
    let permitted = der::sequence([der::context_primitive(2, domain.as_bytes())]);
    let next = issue(ca, |parts| {
        (parts.units, parts.serial) = (vec![*name], serial);
        parts.extensions = vec![
            extension(19, &[der::boolean_true(), der::integer(0)]),
            extension(30, &[der::context_constructed(0, &permitted)]),
        ];
    });
    let ca = CertificateAuthority::new(next.certificate(), next.key).unwrap();
    let mut leaf = below(&ca, lower, domain, serial);
    leaf.chain.extend(next.chain);
    leaf
}

/// What is bad for every purpose, with the start of the name of TLS's alert for it.
fn matrix(ca: &CertificateAuthority) -> Vec<(&'static str, Holder, &'static str)> {
    let with = |extension| issue(ca, |parts| parts.extensions.push(extension));
    let later = now().saturating_add(Duration::from_secs(1800));
    let code_signing = der::oid(&[0x2b, 6, 1, 5, 5, 7, 3, 3]);
    let [mut truncated, mut forged, stolen] = [(); 3].map(|()| issue(ca, |_| {}));
    truncated.chain[0].pop();
    *forged.chain[0].last_mut().unwrap() ^= 1;
    // A certificate in which no key of SM2 can be read is not verified under roots of SM2.
    let unless_gm = |alert| if ca.key().suite() == Suite::Sm2Sm3 { "UnknownCA" } else { alert };
    vec![
        ("expired", issue(ca, |parts| parts.validity = expired(ca)), "CertificateExpired"),
        (
            "not yet valid",
            issue(ca, |parts| parts.validity.not_before = later),
            "CertificateExpired",
        ),
        ("revoked", issue(ca, |parts| parts.serial = REVOKED), "CertificateRevoked"),
        ("below a revoked CA", below(ca, &["a"], "own.example", REVOKED), "CertificateRevoked"),
        ("wrong CA", issue(&org::authority("other"), |_| {}), "UnknownCA"),
        ("wrong signature", forged, "DecryptError"),
        ("wrong key", Holder { key: org::key(), ..stolen }, "DecryptError"),
        ("wrong usage", with(extension(37, &[code_signing])), "UnsupportedCertificate"),
        ("a CA's", with(extension(19, &[der::boolean_true()])), "Certificate"),
        (
            "wrong curve",
            issue(ca, |parts| parts.curve = b"\x2b\x81\x04\x00\x0a"),
            unless_gm("DecryptError"),
        ),
        ("truncated", truncated, ""),
        (HUGE, with(extension(99, &[vec![0; 10_000_000]])), ""),
        (
            "an extension twice",
            issue(ca, |parts| parts.extensions.extend_from_within(..)),
            unless_gm("Certificate"),
        ),
        ("name constraints", below(ca, &["a"], "other.example", 1), "Certificate"),
        ("path length", below(ca, &["a", "b"], "own.example", 1), "Certificate"),
    ]
}

/// Shows the matrix to ports that have the certificate of `node`, and require one of its CA.
async fn check_ports(network: &LocalNetwork, node: &Node, ports: &[&String]) {
    let ca = authority(network, &node.organization, RootUse::Tls);
    let (good, bad, mut wrong) = (issue(&ca, |_| {}), matrix(&ca), Vec::new());
    for (index, port) in ports.iter().enumerate() {
        let knock =
            async |shown: Option<&Holder>| Caller::new(port, ca.certificate(), shown).knock().await;
        eventually("the start", async || knock(Some(&good)).await.is_ok()).await;
        let shown = bad.iter().map(|(what, shown, alert)| (*what, Some(shown), *alert));
        for (what, shown, alert) in shown.chain([("none", None, "CertificateRequired")]) {
            let answer = knock(shown).await.map_err(|error| error.to_string());
            // A server that stops reading resets the connection.
            let fits = |error: &String| what == HUGE || error.contains(&format!("alert: {alert}"));
            if !answer.as_ref().is_err_and(fits) {
                wrong.push(format!("{what} at port {index} of {}: {answer:?}", node.name));
            }
        }
        knock(Some(&below(&ca, &["a"], "own.example", 1))).await.unwrap();
        check_name(network, node, port).await;
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Our own client does not take the port for another host. A port speaks either gRPC or HTTP.
async fn check_name(network: &LocalNetwork, node: &Node, port: &str) {
    let client = support::http(network, node, None).with_server_name("other.example");
    let over_http = client.get(&format!("https://{port}/")).await.unwrap_err();
    let root = authority(network, &node.organization, RootUse::Tls);
    let mut endpoint = Endpoint::with_roots(port, vec![root.certificate().der().to_vec().into()]);
    endpoint.tls.as_mut().unwrap().server_name = Some("other.example".to_owned());
    let tls = ReloadingTls::from_parts(None, RootSet::new(), RootSet::new());
    let connector =
        Connector::new(tls, ConnectOptions::new(support::PATIENCE, &Default::default()));
    let over_grpc = connector.connect(&endpoint).await.unwrap_err();
    let both = format!("{over_http}; {over_grpc}");
    assert!(both.contains("is not for other.example"), "{both}");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_port_completes_a_handshake_with_a_bad_certificate() {
    let network = network().await;
    network.down().await.unwrap();
    let [orderer, peer] = ["orderer0", "peer0.org1"].map(|name| node_named(&network, name));
    let strict = [
        ("WEFT_TLS_CLIENT_AUTH", "required"),
        ("WEFT_OPERATIONS_TLS_ENABLED", "true"),
        ("WEFT_OPERATIONS_TLS_CLIENT_AUTH", "required"),
    ];
    for node in [&orderer, &peer] {
        let mut child = spawn(node, &strict);
        check_ports(&network, node, &[&node.grpc, &node.extra, &node.operations]).await;
        assert!(child.try_wait().unwrap().is_none() && !node.log().contains("panicked"));
    }
    let text = std::fs::read_to_string(peer.folder.join("node.yaml")).unwrap();
    let mut tls = PeerSettings::load(&text, std::iter::empty()).unwrap().tls;
    tls.crls = servers::files_below(&peer.folder.join("msp/crls"));
    let keys = json!({"keys": [{"name": "k", "key": tls.key, "clients": ["another-node"]}]});
    let mut cas = json!({"dataDir": "registries", "cas": [ca_named("ca")]});
    cas["tls"] = json!(Tls { client_auth: ClientAuth::Required, ..tls.clone() });
    for (kind, mut settings) in [("ca", cas), ("signer", keys)] {
        settings.as_object_mut().unwrap().entry("tls").or_insert(json!(tls));
        settings["operations"]["tls"] = json!({"enabled": true, "clientAuth": "required"});
        let mut server = Server::start(kind, &peer.folder, settings).await;
        let like = Node { name: kind.to_owned(), ..peer.clone() };
        check_ports(&network, &like, &[&server.address, &server.operations]).await;
        if kind == "signer" {
            let wrong_node =
                support::channel(&network, &peer, &server.address, Some(support::node_tls(&peer)));
            let request =
                vec![SignRequest { key: "k".into(), ..Default::default() }.encode_to_vec().into()];
            let answer = support::call(wrong_node, "/weft.signer.Signer/Sign", request, 1).await;
            assert_eq!(answer.unwrap_err().code(), Code::PermissionDenied);
        }
        server.assert_well();
    }
}

/// Claims to be of org1.
struct Claimant(Bytes, PrivateKey);

impl Signer for Claimant {
    fn serialized_identity(&self) -> Bytes {
        self.0.clone()
    }

    fn suite(&self) -> Suite {
        self.1.suite()
    }

    fn sign(&self, message: &[u8]) -> Result<Bytes, SignError> {
        Ok(self.1.sign(message).unwrap().into())
    }
}

/// What Broadcast, Deliver, the endorser, Discovery and the gateway answer a signer.
async fn ask_all(network: &LocalNetwork, who: Holder) -> [Result<(), ClientError>; 6] {
    let identity = SerializedIdentity { mspid: "Org1MSP".into(), id_bytes: who.pem().into() };
    let signer = Arc::new(Claimant(identity.encode_to_vec().into(), who.key));
    let [orderer, peer] = [("orderer0", ORDERING), ("peer0.org1", "org1")].map(|(name, of)| {
        let roots = vec![authority(network, of, RootUse::Tls).certificate().clone()];
        let address = node_named(network, name).grpc;
        Connection::new(&ConnectionSpec { address, server_name: None, roots, client: None })
            .unwrap()
    });
    let (orderer, peer) = (Orderer::new(orderer, signer.clone()), Peer::new(peer, signer.clone()));
    let (channel, put) = (network.channel().unwrap(), || Call::new("asset", "Put", ["k", "v"]));
    let envelope = EnvelopeSpec {
        header_type: HeaderType::EndorserTransaction,
        channel_id: Some(channel.clone()),
        data: Bytes::from_static(b"content"),
        timestamp: now(),
        nonce: nonce(),
        tls_cert_hash: Bytes::new(),
    };
    [
        orderer.broadcast(envelope.sign(signer.as_ref()).unwrap()).await,
        orderer.block(&channel, Position::Oldest).await.map(drop),
        peer.chain_info(&channel).await.map(drop),
        peer.known_peers(&channel).await.map(drop),
        peer.gateway(&channel).evaluate(put()).await.map(drop),
        peer.gateway(&channel).submit(put()).await.map(drop),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn no_service_obeys_the_holder_of_a_bad_certificate() {
    let network = network().await;
    let (watch, ca) = (Watch::new(&network), authority(&network, "org1", RootUse::Identity));
    ask_all(&network, issue(&ca, |_| {})).await.into_iter().for_each(Result::unwrap);
    let before = network.settled().await.unwrap();
    // The rows from `below` fail here as unknown issuers; weft-msp tests them with their CAs in the MSP.
    let mut all = matrix(&ca);
    all.push(("two roles", issue(&ca, |parts| parts.units.push("admin")), ""));
    for (what, who, _) in all {
        for (index, answer) in ask_all(&network, who).await.into_iter().enumerate() {
            let is_refusal = match &answer {
                Err(
                    ClientError::Broadcast { status, .. } | ClientError::Deliver { status, .. },
                ) => {
                    matches!(
                        status,
                        Status::Forbidden | Status::BadRequest | Status::RequestEntityTooLarge
                    )
                }
                Err(ClientError::Rpc { status, .. }) => support::is_answer(status),
                other => {
                    matches!(other, Err(ClientError::Proposal { .. } | ClientError::Answer { .. }))
                }
            };
            assert!(is_refusal, "{what}, call {index}: {answer:?}");
        }
    }
    assert_eq!(network.settled().await.unwrap(), before);
    watch.unharmed(256).await;
}

/// All have the registrar's name. Even a good one counts only if the server itself has issued it.
#[tokio::test]
async fn a_ca_server_takes_no_token_of_a_bad_certificate() {
    let folder = tempfile::tempdir().unwrap();
    let settings = json!({"dataDir": "data", "cas": [ca_named("ca")]});
    let mut server = Server::start("ca", folder.path(), settings).await;
    let read = |file| std::fs::read_to_string(folder.path().join(file)).unwrap();
    let ca = CertificateAuthority::from_pem(&read("ca/ca.pem"), &read("ca/key.pem")).unwrap();
    let caller = Caller::new(&server.address, ca.certificate(), None);
    let admin = caller.enroll("ca", "admin", &read("ca/secret")).await.unwrap();
    let mut all = matrix(&ca);
    all.push(("not in the registry", issue(&ca, |_| {}), ""));
    all.push(("the registrar's", Holder { key: org::key(), ..admin.clone() }, ""));
    for (what, who, _) in all {
        let status = if what == HUGE { 431 } else { 401 };
        assert_eq!(caller.call(&who, "GET /identities", json!({})).await, Err(status), "{what}");
    }
    caller.call(&admin, "GET /identities", json!({})).await.unwrap();
    server.assert_well();
}
