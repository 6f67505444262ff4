//! A stream of `orderer.ClusterNodeService`. Its first message authenticates this node
//! ([`auth`]), and nothing is answered: a Fabric consenter sends not even the
//! head of a response before the stream ends.

use std::pin::pin;

use bytes::Bytes;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tracing::debug;
use weft_protos::orderer::cluster_node_service_client::ClusterNodeServiceClient;
use weft_protos::orderer::cluster_node_service_step_request::Payload;
use weft_protos::orderer::{
    ClusterNodeServiceStepRequest, NodeConsensusRequest, NodeTransactionOrderRequest,
};
use weft_rpc::clock;
use weft_rpc::connect::{Connection, explain};

use super::target::{LAST_WORDS, Lost, Outgoing, STREAM_BUFFER, Target};
use crate::auth::{self, LABEL, Parties};

/// Sends `first` and the queue until the queue is closed.
pub(super) async fn exchange(
    target: &Target,
    first: Outgoing,
    queue: &mut mpsc::Receiver<Outgoing>,
) -> Result<(), Lost> {
    let connection = target.pool.connection(&target.endpoint).await;
    let connection = connection.map_err(|error| Lost::broken(error.to_string()))?;
    let (sender, requests) = mpsc::channel(STREAM_BUFFER);
    target.hand_over(hello(target, &connection)?, &sender).await?;
    target.hand_over(request(first), &sender).await?;
    let mut ended = pin!(call(&connection, target.options.max_message, requests));
    debug!(channel = %target.channel, node = target.id, address = target.endpoint.address, "opens a stream");
    loop {
        tokio::select! {
            biased;
            status = &mut ended => return Err(Lost::broken(explain(&status))),
            next = queue.recv() => match next {
                Some(next) => target.hand_over(request(next), &sender).await?,
                None => break,
            },
        }
    }
    // Dropping the stream before its end would drop the last messages.
    drop(sender);
    let _ = timeout(LAST_WORDS, ended).await;
    Ok(())
}

/// Sends the requests until the other side ends the stream; returns its reason.
async fn call(
    connection: &Connection,
    max_message: usize,
    requests: mpsc::Receiver<ClusterNodeServiceStepRequest>,
) -> Status {
    let mut client = ClusterNodeServiceClient::new(connection.channel())
        .max_decoding_message_size(max_message)
        .max_encoding_message_size(max_message);
    let mut responses = match client.step(ReceiverStream::new(requests)).await {
        Ok(responses) => responses.into_inner(),
        Err(status) => return status,
    };
    loop {
        match responses.message().await {
            Ok(Some(_)) => {}
            Ok(None) => return Status::cancelled("ended by the other side"),
            Err(status) => return status,
        }
    }
}

/// The message that authenticates this node.
fn hello(target: &Target, connection: &Connection) -> Result<ClusterNodeServiceStepRequest, Lost> {
    let parties = Parties { channel: &target.channel, from: target.own_id, to: target.id };
    let material = |context: &[u8]| connection.session().keying_material(LABEL, context);
    let signer = target.options.identity.current();
    let request = auth::write(&parties, clock::now(), material, &*signer);
    let request = request.map_err(|error| Lost::broken(error.to_string()))?;
    Ok(ClusterNodeServiceStepRequest { payload: Some(Payload::NodeAuthrequest(request)) })
}

fn request(next: Outgoing) -> ClusterNodeServiceStepRequest {
    let payload = match next {
        Outgoing::Message(payload) => {
            Payload::NodeConrequest(NodeConsensusRequest { payload, metadata: Bytes::new() })
        }
        Outgoing::Submit(request, _) => {
            let (last_validation_seq, payload) = (request.last_validation_seq, request.payload);
            Payload::NodeTranrequest(NodeTransactionOrderRequest { last_validation_seq, payload })
        }
    };
    ClusterNodeServiceStepRequest { payload: Some(payload) }
}
