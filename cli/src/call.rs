//! The peer, channel and identity of a call.

use std::path::PathBuf;
use std::sync::Arc;

use weft_client::{ClientError, Connection, Gateway, Peer};
use weft_model::text::report;
use weft_msp::SigningIdentity;
use weft_rpc::tls::HandshakeFailure;
use weft_types::ChannelId;

use crate::answer::CommandError;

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

    /// The error of a call, with what the caller can do about it.
    pub(crate) fn error(&self, error: ClientError) -> CommandError {
        let mut text = (self.explain)(report(&error));
        if let (Some(path), Some(HandshakeFailure::NoCertificate)) =
            (&self.no_certificate, error.handshake())
        {
            text.push_str(&format!("; the user's would be in {}", path.display()));
        }
        if text.contains(NOT_INITIALIZED) {
            text.push_str(
                "; `weft invoke --init FUNCTION ARGUMENT...` makes the contract's first call",
            );
        }
        text.into()
    }
}

/// What peers answer to a call before the required first one (Fabric:
/// `core/chaincode/chaincode_support.go`).
const NOT_INITIALIZED: &str = "must call as init first";
