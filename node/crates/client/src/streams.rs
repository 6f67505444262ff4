//! Streams of an orderer: the answers to many envelopes, and blocks as they are written.

use tonic::Streaming;
use weft_protos::cause::Cause;
use weft_protos::common::{Block, Status};
use weft_protos::orderer::deliver_response::Type;
use weft_protos::orderer::{BroadcastResponse, DeliverResponse};

use crate::error::ClientError;

/// The answers to the envelopes of a Broadcast stream, in their order.
pub struct Answers {
    pub(crate) node: String,
    pub(crate) answers: Streaming<BroadcastResponse>,
}

impl Answers {
    /// Waits until the orderer has accepted the next envelope.
    ///
    /// # Errors
    /// [`ClientError::Broadcast`] when it refuses the envelope: it ends the stream then, and does
    /// not process those behind. [`ClientError::Rpc`] when the stream breaks.
    pub async fn next(&mut self) -> Result<(), ClientError> {
        let answer = next(&self.node, "broadcast", &mut self.answers).await?;
        accepted(&self.node, answer)
    }
}

/// The blocks of a Deliver stream.
pub struct Blocks {
    pub(crate) node: String,
    pub(crate) answers: Streaming<DeliverResponse>,
}

impl Blocks {
    /// Waits for the next block.
    ///
    /// # Errors
    /// [`ClientError::Deliver`] with the orderer's status, [`ClientError::Rpc`] when the stream
    /// breaks.
    pub async fn next(&mut self) -> Result<Block, ClientError> {
        let answer = next(&self.node, "deliver", &mut self.answers).await?;
        delivered(&self.node, answer.r#type)
    }
}

pub(crate) async fn next<T>(
    node: &str,
    call: &'static str,
    answers: &mut Streaming<T>,
) -> Result<T, ClientError> {
    let answer = match answers.message().await {
        Ok(answer) => answer.ok_or_else(|| tonic::Status::unavailable("the node ended the stream")),
        Err(status) => Err(status),
    };
    answer.map_err(|status| ClientError::rpc(node, call, status))
}

/// What an orderer's answer to an envelope means.
pub(crate) fn accepted(node: &str, answer: BroadcastResponse) -> Result<(), ClientError> {
    match Status::try_from(answer.status).unwrap_or(Status::Unknown) {
        Status::Success => Ok(()),
        status => {
            let cause = Cause::read(answer.cause, &answer.info, Cause::Unavailable);
            Err(ClientError::Broadcast { node: node.to_owned(), status, info: answer.info, cause })
        }
    }
}

/// What a message of a Deliver stream means.
pub(crate) fn delivered(node: &str, answer: Option<Type>) -> Result<Block, ClientError> {
    match answer {
        Some(Type::Block(block)) => Ok(block),
        Some(Type::Status(status)) => Err(ClientError::Deliver {
            node: node.to_owned(),
            status: Status::try_from(status).unwrap_or(Status::Unknown),
        }),
        None => Err(ClientError::answer(node, "neither a block nor a status")),
    }
}
