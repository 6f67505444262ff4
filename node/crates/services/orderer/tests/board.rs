//! The board of an orderer.

use bytes::Bytes;
use prost::Message as _;
use tonic::Code;
use weft_client::{ClientError, Connection};
use weft_msp::SigningIdentity;
use weft_protos::board::board_client::BoardClient;
use weft_protos::board::{Answer, Request, Sources};
use weft_protos::common::{Envelope, HeaderType};
use weft_rpc::tls::ClientAuth;
use weft_testkit::board::{body, padded, signed};
use weft_testkit::clock::NOW;
use weft_testkit::{Org, tx};
use weft_types::envelope::EnvelopeSpec;
use weft_types::{ChannelId, Signer as _};

use crate::support::*;

async fn exchange(
    node: &Node,
    signer: &SigningIdentity,
    request: &Request,
) -> Result<Answer, Code> {
    match node.board(signer).exchange(&channel(), request).await {
        Ok(answer) => Ok(answer.unwrap()),
        Err(ClientError::Rpc { status, .. }) => Err(status.code()),
        Err(other) => panic!("no status: {other}"),
    }
}

fn metric(node: &Node, name: &str) -> String {
    let text = weft_ops::metrics::encode(&node.registry).unwrap();
    let series = format!("{name}{{channel=\"supply\"}} ");
    text.lines().find_map(|line| line.strip_prefix(series.as_str())).unwrap().to_owned()
}

/// One of three consenters runs.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_read_and_own_administrators_post_while_there_is_no_leader() {
    let network = network(3);
    let mut node = Node::new(&network, &network.orderers[0]);
    let mut settings = node.settings();
    settings.limits.max_message_bytes = 64 * 1024;
    node.start_with(&network, settings).await;
    let own = &network.orderer_org;
    let read = Request::default();
    assert_eq!(exchange(&node, &own.admin, &read).await, Err(Code::NotFound));
    node.admin(&network).join(&network.genesis("supply")).await.unwrap();

    let outsider = Org::new("Org9MSP");
    let forged = signed(&outsider, body("", 1, now()));
    // Together they do not fit into one message.
    let statements = [own, network.org(1), network.org(2)]
        .map(|org| signed(org, padded(body("", 1, now()), 30 * 1024)));
    for statement in &statements {
        let post = Request { post: vec![forged.clone(), statement.clone()], ..Request::default() };
        let answer = exchange(&node, &own.admin, &post).await.unwrap();
        assert_eq!(answer.refusals.len(), 1);
        assert!(answer.refusals[0].contains("not a member"), "{:?}", answer.refusals);
    }
    for reader in [&network.org(2).client, &network.org(1).admin, &own.client] {
        let answer = exchange(&node, reader, &read).await.unwrap();
        assert!(!answer.incomplete);
        assert_eq!(answer.statements, statements);
    }
    assert_eq!(metric(&node, "board_statements"), "3");
    assert_eq!(metric(&node, "board_statements_refused"), "3");

    let own_word = signed(network.org(1), body("asset", 1, now()));
    let post = Request { post: vec![own_word], ..Request::default() };
    let sources = Request { sources: Some(Sources::default()), ..Request::default() };
    let namesake = Org::new("OrdererMSP");
    let denied = [
        (&outsider.admin, &read),
        (&namesake.admin, &read),
        (&network.org(1).admin, &post),
        (&network.org(1).admin, &sources),
        (&own.client, &post),
    ];
    for (signer, request) in denied {
        assert_eq!(exchange(&node, signer, request).await, Err(Code::PermissionDenied));
    }
    assert!(!node.leads());
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_counts_for_its_time_its_connection_and_its_bytes_only() {
    let network = network(1);
    let mut node = Node::new(&network, &network.orderers[0]);
    let mut settings = node.settings();
    settings.tls.client_auth = ClientAuth::Required;
    node.start_with(&network, settings).await;
    node.admin(&network).join(&network.genesis("supply")).await.unwrap();
    let admin = &network.orderer_org.admin;
    let tls = tls_identity(&network.orderer_org.tls("admin", &[]));
    let connection = Connection::new(&node.spec(Some(tls.clone()))).unwrap();
    let board = weft_client::Board::new(connection, std::sync::Arc::new(admin.clone()));
    assert!(board.exchange(&channel(), &Request::default()).await.unwrap().is_some());

    let spec = || EnvelopeSpec {
        header_type: HeaderType::Message,
        channel_id: Some(channel()),
        data: Bytes::new(),
        timestamp: now(),
        nonce: tx::nonce(),
        tls_cert_hash: Bytes::copy_from_slice(&tls.leaf_sha256()),
    };
    let sign = |spec: EnvelopeSpec| spec.sign(admin).unwrap();
    let sources = Request { sources: Some(Sources::default()), ..Request::default() };
    let with_sources = EnvelopeSpec { data: sources.encode_to_vec().into(), ..spec() };
    let signature = admin.sign(b"something else").unwrap();
    let cases = [
        (sign(spec()), Code::Ok),
        (sign(EnvelopeSpec { timestamp: NOW, ..spec() }), Code::InvalidArgument),
        (sign(EnvelopeSpec { tls_cert_hash: vec![7; 32].into(), ..spec() }), Code::InvalidArgument),
        (sign(EnvelopeSpec { header_type: HeaderType::Config, ..spec() }), Code::InvalidArgument),
        (sign(EnvelopeSpec { data: vec![0xff; 3].into(), ..spec() }), Code::InvalidArgument),
        (sign(EnvelopeSpec { channel_id: ChannelId::new("other").ok(), ..spec() }), Code::NotFound),
        (Envelope { signature, ..sign(with_sources) }, Code::PermissionDenied),
    ];
    let mut client = BoardClient::new(node.transport(Some(tls.clone())));
    for (number, (envelope, expected)) in cases.into_iter().enumerate() {
        let code =
            client.exchange(envelope).await.map_or_else(|status| status.code(), |_| Code::Ok);
        assert_eq!(code, expected, "case {number}");
    }
    node.stop().await;
}
