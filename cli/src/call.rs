//! The peer, channel and identity of a call.

use std::path::PathBuf;
use std::sync::Arc;

use weft_client::{Call, Cause, ClientError, Connection, Gateway, Peer, Submitted};
use weft_model::text::report;
use weft_msp::SigningIdentity;
use weft_protos::common::Envelope;
use weft_rpc::tls::HandshakeFailure;
use weft_types::{ChannelId, TxId};

use crate::answer::{CommandError, UnknownOutcome, patiently};

/// What a command line says about a call; the rest is derived.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// Organization to act for: its name or MSP id.
    pub org: Option<String>,
    /// One of its peers, by its number.
    pub peer: Option<u32>,
    /// One of its users.
    pub user: Option<String>,
    /// Whether its administrator is the default user.
    pub as_admin: bool,
    /// Channel.
    pub channel: Option<String>,
    /// Chaincode.
    pub chaincode: Option<String>,
    /// Whether the call is one of a chaincode.
    pub needs_chaincode: bool,
    /// Whether any member may be taken where there are several.
    pub any_member: bool,
}

/// A member of a channel whose peers run here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// Its MSP id.
    pub msp_id: String,
    /// The number of its peers.
    pub peers: u32,
}

/// A peer, and the identity by which it is asked.
pub struct Reached {
    /// To the peer.
    pub connection: Connection,
    /// The identity that signs.
    pub signer: Arc<SigningIdentity>,
    /// The channel.
    pub channel: ChannelId,
    /// The chaincode; empty when the call is of none.
    pub chaincode: String,
    /// Where the user's TLS certificate was looked for in vain; `None` when the connection shows it.
    pub no_certificate: Option<PathBuf>,
    /// Puts an error's text into terms of what the connection goes through, and keeps that open.
    pub explain: Box<dyn Fn(String) -> String + Send + Sync>,
}

impl Reached {
    /// The peer's Gateway.
    pub fn gateway(&self) -> Gateway {
        Gateway::new(self.connection.clone(), self.channel.clone(), self.signer.clone())
    }

    /// The peer itself.
    pub fn peer(&self) -> Peer {
        Peer::new(self.connection.clone(), self.signer.clone())
    }

    /// Endorses a call, and then [commits](Self::commit) it.
    pub(crate) async fn submit(&self, call: Call) -> Result<Submitted, CommandError> {
        let gateway = self.gateway();
        let endorsed = patiently("waiting for the endorsements", gateway.endorse(call)).await;
        let (envelope, submitted) = endorsed.map_err(|error| self.error(error))?;
        self.commit(envelope, &submitted.tx_id).await.map(|()| submitted)
    }

    /// Sends a transaction, and waits until it is committed as valid. Only a refusal or a validation
    /// code settles its outcome: every other failure is an [`UnknownOutcome`].
    pub(crate) async fn commit(
        &self,
        envelope: Envelope,
        tx_id: &TxId,
    ) -> Result<(), CommandError> {
        let gateway = self.gateway();
        let unknown =
            |error| UnknownOutcome { tx_id: *tx_id, cause: self.error(error).to_string() };
        let committing = async {
            match gateway.send(envelope, tx_id).await {
                Err(error) if error.refusal().is_some() => return Err(self.error(error)),
                sent => sent.map_err(unknown)?,
            }
            match gateway.committed(tx_id).await {
                Err(error @ ClientError::Invalid { .. }) => Err(self.error(error)),
                committed => Ok(committed.map_err(unknown)?),
            }
        };
        // A user who interrupts the wait needs the id too.
        patiently(&format!("waiting for the commit of {tx_id}"), committing).await
    }

    /// The error of a call, with what the caller can do about it.
    pub(crate) fn error(&self, error: ClientError) -> CommandError {
        let mut text = (self.explain)(report(&error));
        if let (Some(path), Some(HandshakeFailure::NoCertificate)) =
            (&self.no_certificate, error.handshake())
        {
            text.push_str(&format!("; the user's would be in {}", path.display()));
        }
        if error.cause() == Cause::NotInitialized {
            text.push_str(
                "; `weft invoke --init FUNCTION ARGUMENT...` makes the contract's first call",
            );
        }
        text.into()
    }
}
