//! The other side of a stream, and what it has to prove.

use bytes::Bytes;
use weft_endorsing::gossip::message::PkiId;
use weft_msp::Authenticated;
use weft_rpc::tls::TlsIdentity;
use weft_types::MspId;

/// An authenticated peer at the other end of a stream.
#[derive(Debug, Clone)]
pub(super) struct Remote {
    pub(super) id: PkiId,
    pub(super) org: MspId,
    pub(super) identity: Authenticated,
}

/// The reason for which a message of another peer is refused.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error("the first message does not say who is there")]
    NoConnect,
    #[error("the peer's id does not belong to its identity")]
    Id,
    #[error("the identity is not known here")]
    Stranger,
    #[error("the identity is not that of a peer")]
    Role,
    #[error("the signature does not hold")]
    Signature,
    #[error("the TLS certificate is not the one that was named")]
    Binding,
}

/// The certificate that the other side of a connection has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shown {
    /// The connection has no TLS.
    Nothing,
    /// The SHA-256 of the certificate (DER).
    Certificate(weft_crypto::Digest),
}

impl Shown {
    /// Whether a first message names this certificate.
    pub(super) fn is(self, named: &[u8]) -> bool {
        match self {
            Self::Nothing => named.is_empty(),
            Self::Certificate(hash) => *hash == *named,
        }
    }
}

/// The name of a certificate in messages: empty without one.
pub(super) fn hash_of(identity: Option<&TlsIdentity>) -> Bytes {
    identity.map_or_else(Bytes::new, |it| Bytes::copy_from_slice(&it.leaf_sha256()))
}
