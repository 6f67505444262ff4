#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

//! A consenter that behaves on the wire as Fabric's do.

use std::pin::Pin;
use std::time::Duration;

use crate::support::*;
use bytes::Bytes;
use futures::Stream;
use tokio::sync::mpsc;
use tonic::service::Routes;
use tonic::{Request, Response, Streaming};
use weft_protos::common::{Envelope, Status};
use weft_protos::orderer::cluster_client::ClusterClient;
use weft_protos::orderer::cluster_server::{Cluster, ClusterServer};
use weft_protos::orderer::step_request::Payload;
use weft_protos::orderer::{ConsensusRequest, StepRequest, StepResponse};
use weft_rpc::listen::Security;
use weft_rpc::server::{GrpcOptions, GrpcServer};
use weft_rpc::tls::{ClientAuth, ReloadingTls};
use weft_testkit::network::Network;

/// Takes requests and sends nothing, not even the head of a response, before the stream ends.
struct Silent(mpsc::Sender<StepRequest>);

#[tonic::async_trait]
impl Cluster for Silent {
    type StepStream = Pin<Box<dyn Stream<Item = Result<StepResponse, tonic::Status>> + Send>>;

    async fn step(
        &self,
        request: Request<Streaming<StepRequest>>,
    ) -> Result<Response<Self::StepStream>, tonic::Status> {
        let mut requests = request.into_inner();
        while let Some(request) = requests.message().await? {
            let _ = self.0.send(request).await;
        }
        Err(tonic::Status::cancelled("the stream ended"))
    }
}

/// `raftpb.Message` with type 8, to 2, from 1, term 9.
const HEARTBEAT: &[u8] = b"\x08\x08\x10\x02\x18\x01\x20\x09";

/// A follower of node 1, which is silent. `answers`: whether that one promises answers, as ours do.
async fn follower(network: &Network, answers: bool) -> (Node, mpsc::Receiver<StepRequest>) {
    let leader = &network.orderers[0];
    let tls =
        ReloadingTls::from_parts(Some(tls_identity(&leader.tls)), roots(network), roots(network));
    let security = Security::tls(&tls, ClientAuth::Optional);
    let address = leader.endpoint.to_string();
    let options = GrpcOptions::from(&weft_settings::OrdererSettings::default().limits);
    let server = GrpcServer::bind(&address, options, security, None).await.unwrap();
    let (sender, received) = mpsc::channel(100);
    let routes = Routes::new(ClusterServer::new(Silent(sender)));
    tokio::spawn(server.serve(routes, std::future::pending()));

    let mut node = Node::new(network, &network.orderers[1]);
    let mut settings = node.settings();
    // Longer than a stream to a silent node takes to count as open.
    settings.cluster.rpc_timeout = Duration::from_secs(2);
    node.start_with(network, settings).await;
    node.admin(network).join(&network.genesis("supply")).await.unwrap();
    let mut client = ClusterClient::new(node.transport(Some(tls_identity(&leader.tls))));
    tokio::spawn(async move {
        loop {
            let (channel, payload) = ("supply".to_owned(), Bytes::from_static(HEARTBEAT));
            let beat = ConsensusRequest { channel, payload, metadata: Bytes::new() };
            let beat = StepRequest { payload: Some(Payload::ConsensusRequest(beat)) };
            let mut request = Request::new(tokio_stream::iter([beat]));
            if answers {
                request.metadata_mut().insert("weft-answers", "1".parse().unwrap());
            }
            // Refused until the node takes part.
            let _ = client.step(request).await;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    });
    eventually("it follows", || node.channel().status().leader == Some(1)).await;
    (node, received)
}

/// The next envelope that was forwarded.
async fn forwarded(received: &mut mpsc::Receiver<StepRequest>) -> Envelope {
    let next = async {
        loop {
            let request = received.recv().await.unwrap();
            if let Some(Payload::SubmitRequest(request)) = request.payload {
                return request.payload.unwrap();
            }
        }
    };
    tokio::time::timeout(PATIENCE, next).await.unwrap()
}

/// A leader that never answers has accepted what it was sent.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_answers_nothing_gets_the_envelopes() {
    let network = network(3);
    let (mut node, mut received) = follower(&network, false).await;
    let client = &network.org(1).client;
    for text in ["one", "two"] {
        let envelope = transaction(client, text);
        node.client(client).broadcast(envelope.clone()).await.unwrap();
        assert_eq!(forwarded(&mut received).await, envelope);
    }
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_envelope_for_a_leader_that_hangs_is_not_reported_as_accepted() {
    let network = network(3);
    let (mut node, mut received) = follower(&network, true).await;
    let client = &network.org(1).client;
    let envelope = transaction(client, "one");
    let result = node.client(client).broadcast(envelope.clone()).await;
    assert_eq!(status_of(result), Status::ServiceUnavailable);
    assert_eq!(forwarded(&mut received).await, envelope);
    node.stop().await;
}
