//! The board of a peer or an orderer: the proposals and signatures of a channel's members.

use std::sync::Arc;

use prost::Message as _;
use weft_protos::board::board_client::BoardClient;
use weft_protos::board::{Answer, Known, Request, SignedStatement, Statement};
use weft_protos::common::HeaderType;
use weft_protos::ext::decode_bounded;
use weft_rpc::clock::now;
use weft_types::envelope::EnvelopeSpec;
use weft_types::{ChannelId, Signer};

use crate::connection::{Connection, MAX_MESSAGE, nonce};
use crate::error::ClientError;

/// The most calls for one answer. Another member's node may never call its answer complete.
const MAX_CALLS: usize = 256;
/// The largest answer that a node gives to one call.
const MAX_PART_BYTES: usize = 4 << 20;
/// A statement has a certificate and a signature, so none is smaller.
const MIN_STATEMENT_BYTES: usize = 256;

/// The board of one node, called in the name of one signer.
#[derive(Clone)]
pub struct Board {
    connection: Connection,
    signer: Arc<dyn Signer>,
    max_bytes: usize,
}

impl Board {
    /// The board at the other end of a connection.
    pub fn new(connection: Connection, signer: Arc<dyn Signer>) -> Board {
        Board { connection, signer, max_bytes: MAX_MESSAGE }
    }

    /// The same board, whose answer is refused if it goes on after so many bytes.
    #[must_use]
    pub fn limited_to(self, max_bytes: usize) -> Board {
        Board { max_bytes, ..self }
    }

    /// Posts the request's statements, and returns all that it does not know. They are not verified
    /// yet. `None` at a node without a board, such as Fabric's.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn exchange(
        &self,
        channel: &ChannelId,
        request: &Request,
    ) -> Result<Option<Answer>, ClientError> {
        let Some(mut whole) = self.call(channel, request).await? else { return Ok(None) };
        let mut rest = Request { known: request.known.clone(), ..Request::default() };
        let mut named = 0;
        let mut calls = 1;
        while whole.incomplete {
            if calls >= MAX_CALLS || whole.encoded_len() > self.max_bytes {
                return Err(ClientError::answer(self.address(), "its statements do not end"));
            }
            for signed in whole.statements.iter().skip(named) {
                rest.known.push(self.name_of(signed)?);
            }
            named = whole.statements.len();
            let gone = || ClientError::answer(self.address(), "it no longer has a board");
            let part = self.call(channel, &rest).await?.ok_or_else(gone)?;
            whole.statements.extend(part.statements);
            whole.incomplete = part.incomplete;
            calls += 1;
        }
        Ok(Some(whole))
    }

    async fn call(
        &self,
        channel: &ChannelId,
        request: &Request,
    ) -> Result<Option<Answer>, ClientError> {
        let spec = EnvelopeSpec {
            header_type: HeaderType::Message,
            channel_id: Some(channel.clone()),
            data: request.encode_to_vec().into(),
            timestamp: now(),
            nonce: nonce()?,
            tls_cert_hash: self.connection.tls_cert_hash(),
        };
        let envelope = spec.sign(self.signer.as_ref()).map_err(ClientError::Sign)?;
        let mut rpc =
            BoardClient::new(self.connection.channel()).max_decoding_message_size(MAX_PART_BYTES);
        match rpc.exchange(envelope).await {
            Ok(answer)
                if answer.get_ref().statements.len() > MAX_PART_BYTES / MIN_STATEMENT_BYTES =>
            {
                Err(ClientError::answer(self.address(), "it returns too many statements"))
            }
            Ok(answer) => Ok(Some(answer.into_inner())),
            Err(status) if status.code() == tonic::Code::Unimplemented => Ok(None),
            Err(status) => Err(ClientError::rpc(self.address(), "Exchange", status)),
        }
    }

    fn name_of(&self, signed: &SignedStatement) -> Result<Known, ClientError> {
        let body: Statement = decode_bounded("statement", signed.statement.clone())
            .map_err(|error| ClientError::answer(self.address(), error))?;
        Ok(Known { author: body.author, topic: body.topic, serial: body.serial })
    }

    fn address(&self) -> &str {
        self.connection.address()
    }
}
