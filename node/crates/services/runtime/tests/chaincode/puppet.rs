//! A contract's server whose streams the test serves itself, message by message.

use std::time::Duration;

use prost::Message;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_stream::wrappers::{ReceiverStream, TcpListenerStream};
use tonic::{Request, Response, Status, Streaming};
use weft_protos::peer::chaincode_message::Type;
use weft_protos::peer::chaincode_server::{Chaincode, ChaincodeServer};
use weft_protos::peer::{self, ChaincodeId, ChaincodeMessage};
use weft_runtime::package::Connection;

use crate::support::Peer;

const PATIENCE: Duration = Duration::from_secs(20);

pub struct Puppet {
    pub id: String,
    streams: mpsc::UnboundedReceiver<Stream>,
}

/// The contract's end of a stream.
pub struct Stream {
    inbound: Streaming<ChaincodeMessage>,
    out: mpsc::Sender<Result<ChaincodeMessage, Status>>,
}

struct Server(mpsc::UnboundedSender<Stream>);

#[tonic::async_trait]
impl Chaincode for Server {
    type ConnectStream = ReceiverStream<Result<ChaincodeMessage, Status>>;

    async fn connect(
        &self,
        request: Request<Streaming<ChaincodeMessage>>,
    ) -> Result<Response<Self::ConnectStream>, Status> {
        let (out, outbox) = mpsc::channel(64);
        let _ = self.0.send(Stream { inbound: request.into_inner(), out });
        Ok(Response::new(ReceiverStream::new(outbox)))
    }
}

impl Puppet {
    /// Installs and starts the chaincode `name`.
    pub async fn start(peer: &mut Peer, name: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let id = peer.install(name, &Connection::plain(address));
        let (sender, streams) = mpsc::unbounded_channel();
        let service = ChaincodeServer::new(Server(sender));
        let server = tonic::transport::Server::builder().add_service(service);
        tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
        Self { id, streams }
    }

    /// Registers on the next stream that the peer opens.
    pub async fn accept(&mut self) -> Stream {
        self.accept_with(None).await
    }

    pub async fn accept_with(&mut self, timestamp: Option<prost_types::Timestamp>) -> Stream {
        let stream = tokio::time::timeout(PATIENCE, self.streams.recv()).await;
        let mut stream = stream.expect("the peer dials").unwrap();
        let id = ChaincodeId { name: self.id.clone(), ..Default::default() };
        let register = ChaincodeMessage {
            r#type: Type::Register.into(),
            payload: id.encode_to_vec().into(),
            timestamp,
            ..Default::default()
        };
        stream.out.send(Ok(register)).await.unwrap();
        stream.expect(Type::Registered).await;
        stream.expect(Type::Ready).await;
        stream
    }
}

impl Stream {
    /// The peer's next message; `None` at the end of the stream.
    pub async fn receive(&mut self) -> Option<ChaincodeMessage> {
        let message = tokio::time::timeout(PATIENCE, self.inbound.message()).await;
        message.expect("a message or the end").ok().flatten()
    }

    pub async fn expect(&mut self, kind: Type) -> ChaincodeMessage {
        let message = self.receive().await.expect("the stream is open");
        assert_eq!(message.r#type(), kind);
        message
    }

    /// Sends a message of the same transaction.
    pub async fn reply(&mut self, to: &ChaincodeMessage, kind: Type, payload: Vec<u8>) {
        let message = ChaincodeMessage {
            r#type: kind.into(),
            payload: payload.into(),
            txid: to.txid.clone(),
            channel_id: to.channel_id.clone(),
            ..Default::default()
        };
        self.out.send(Ok(message)).await.unwrap();
    }

    pub async fn complete(&mut self, to: &ChaincodeMessage, result: &'static str) {
        let response = peer::Response { status: 200, payload: result.into(), ..Default::default() };
        self.reply(to, Type::Completed, response.encode_to_vec()).await;
    }
}
