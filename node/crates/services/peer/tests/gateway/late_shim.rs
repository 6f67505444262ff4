//! A contract whose shim behaves as Java's does at its worst: it removes a transaction's entry only
//! after the next run of that transaction has begun, and so removes the entry of that run.

use std::collections::HashMap;

use bytes::Bytes;
use prost::Message;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::{ReceiverStream, TcpListenerStream};
use tonic::{Request, Response, Status, Streaming};
use weft_protos::peer::chaincode_message::Type;
use weft_protos::peer::chaincode_server::{Chaincode, ChaincodeServer};
use weft_protos::peer::{self, ChaincodeId, ChaincodeInput, ChaincodeMessage, GetState, PutState};

/// Ends one run of the contract with a result, or with an error if it is dropped.
pub type Run = oneshot::Sender<&'static str>;

type Outbox = mpsc::Sender<Result<ChaincodeMessage, Status>>;

/// `Put` writes a key. `Update` reads it, waits for its [`Run`], and writes it.
#[derive(Clone)]
struct LateShim {
    package_id: String,
    runs: mpsc::UnboundedSender<Run>,
}

pub fn serve(listener: TcpListener, package_id: String, runs: mpsc::UnboundedSender<Run>) {
    let service = ChaincodeServer::new(LateShim { package_id, runs });
    let server = tonic::transport::Server::builder().add_service(service);
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
}

#[tonic::async_trait]
impl Chaincode for LateShim {
    type ConnectStream = ReceiverStream<Result<ChaincodeMessage, Status>>;

    async fn connect(
        &self,
        request: Request<Streaming<ChaincodeMessage>>,
    ) -> Result<Response<Self::ConnectStream>, Status> {
        let (out, outbox) = mpsc::channel(64);
        tokio::spawn(self.clone().route(request.into_inner(), out));
        Ok(Response::new(ReceiverStream::new(outbox)))
    }
}

impl LateShim {
    async fn route(self, mut inbound: Streaming<ChaincodeMessage>, out: Outbox) {
        let id = ChaincodeId { name: self.package_id.clone(), ..Default::default() };
        reply(&out, &ChaincodeMessage::default(), Type::Register, id.encode_to_vec()).await;
        let mut tasks: HashMap<String, mpsc::UnboundedSender<()>> = HashMap::new();
        while let Ok(Some(message)) = inbound.message().await {
            match message.r#type() {
                Type::Transaction => {
                    let (task, answers) = mpsc::unbounded_channel();
                    if tasks.insert(message.txid.clone(), task).is_some() {
                        tasks.remove(&message.txid);
                    }
                    tokio::spawn(self.clone().execute(message, answers, out.clone()));
                }
                Type::Response | Type::Error => {
                    let is_routed =
                        tasks.get(&message.txid).is_some_and(|task| task.send(()).is_ok());
                    if !is_routed {
                        let text = b"Failed to send response to task".to_vec();
                        reply(&out, &message, Type::Error, text).await;
                    }
                }
                _ => {}
            }
        }
    }

    async fn execute(
        self,
        start: ChaincodeMessage,
        mut answers: mpsc::UnboundedReceiver<()>,
        out: Outbox,
    ) -> Option<()> {
        let Ok(input) = ChaincodeInput::decode(start.payload.clone()) else {
            let text = b"com.google.protobuf.InvalidProtocolBufferException".to_vec();
            reply(&out, &start, Type::Error, text).await;
            return None;
        };
        let mut value = "new";
        if input.args[0] == "Update" {
            let get = GetState { key: "key".to_owned(), ..Default::default() };
            reply(&out, &start, Type::GetState, get.encode_to_vec()).await;
            answers.recv().await?;
            let (run, result) = oneshot::channel();
            self.runs.send(run).ok()?;
            value = result.await.ok()?;
        }
        let put =
            PutState { key: "key".to_owned(), value: Bytes::from(value), ..Default::default() };
        reply(&out, &start, Type::PutState, put.encode_to_vec()).await;
        answers.recv().await?;
        let response = peer::Response { status: 200, ..Default::default() };
        reply(&out, &start, Type::Completed, response.encode_to_vec()).await;
        Some(())
    }
}

async fn reply(out: &Outbox, to: &ChaincodeMessage, kind: Type, payload: Vec<u8>) {
    let message = ChaincodeMessage {
        r#type: kind.into(),
        payload: payload.into(),
        txid: to.txid.clone(),
        channel_id: to.channel_id.clone(),
        ..Default::default()
    };
    let _ = out.send(Ok(message)).await;
}
