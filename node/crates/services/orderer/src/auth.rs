//! The first message of a stream of `orderer.ClusterNodeService`, by which a consenter proves its MSP
//! identity (Fabric: `orderer/common/cluster/{commauth,clusterservice,util}.go`). Pure.
//!
//! The message names the channel, the sender and the receiver. Its `session_binding` is keying
//! material of the TLS session for [`LABEL`] and a hash of the other fields; the signature covers
//! all. So nobody can use the message on another connection, for another channel or towards another
//! consenter, and its age does not matter.

use bytes::Bytes;
use weft_crypto::{Certificate, Digest, PublicKey, SignatureError, der, sha256};
use weft_engine::NodeId;
use weft_protos::ext::decode;
use weft_protos::msp::SerializedIdentity;
use weft_protos::orderer::NodeAuthRequest;
use weft_types::{ChannelId, SignError, Signer, Timestamp};

/// The label of the keying material.
pub const LABEL: &str = "orderer v3 authentication label";
/// The ASN.1 type of text that Go writes for numbers and names of channels.
const PRINTABLE_STRING: u8 = 0x13;

/// Why a stream is not authenticated.
#[derive(Debug, thiserror::Error)]
pub enum AuthError {
    /// Another message came first.
    #[error("failed to authenticate a stream: its first message is another one")]
    Missing,
    /// This orderer does not have the channel.
    #[error("failed to authenticate a stream: there is no such channel here")]
    Channel,
    /// The message is for another consenter.
    #[error("failed to authenticate a stream: it is for consenter {0}")]
    Receiver(NodeId),
    /// The sender is no consenter of the channel, or the channel's consenters use `orderer.Cluster`.
    #[error("failed to authenticate a stream: consenter {0} is unknown")]
    Sender(NodeId),
    /// The keying material is that of another TLS session, or there is no session.
    #[error("failed to authenticate a stream: it is not bound to the TLS session")]
    Binding,
    /// The signature is not the sender's.
    #[error("failed to authenticate a stream: {0}")]
    Signature(#[source] SignatureError),
    /// This node cannot sign.
    #[error("failed to authenticate a stream: {0}")]
    Sign(#[source] SignError),
}

/// The parties of a stream.
#[derive(Debug, Clone, Copy)]
pub struct Parties<'a> {
    /// The channel.
    pub channel: &'a ChannelId,
    /// The sender's id.
    pub from: NodeId,
    /// The receiver's id.
    pub to: NodeId,
}

/// Writes the message. `material` is the TLS session's keying material for a context; `None` without
/// a session.
///
/// # Errors
/// [`AuthError::Binding`], [`AuthError::Sign`].
pub fn write(
    parties: &Parties<'_>,
    at: Timestamp,
    material: impl FnOnce(&[u8]) -> Option<[u8; 32]>,
    signer: &dyn Signer,
) -> Result<NodeAuthRequest, AuthError> {
    let mut request = NodeAuthRequest {
        timestamp: Some(at.into()),
        from_id: parties.from,
        to_id: parties.to,
        channel: parties.channel.as_str().to_owned(),
        ..NodeAuthRequest::default()
    };
    let binding = material(&context(&request)).ok_or(AuthError::Binding)?;
    request.session_binding = Bytes::copy_from_slice(&binding);
    request.signature = signer.sign(&signed_bytes(&request)).map_err(AuthError::Sign)?;
    Ok(request)
}

/// Checks that the message belongs to the TLS session and was signed with this key.
///
/// # Errors
/// [`AuthError::Binding`], [`AuthError::Signature`].
pub fn verify(
    request: &NodeAuthRequest,
    material: impl FnOnce(&[u8]) -> Option<[u8; 32]>,
    key: &PublicKey,
) -> Result<(), AuthError> {
    let bound = material(&context(request)).is_some_and(|own| own == *request.session_binding);
    if !bound {
        return Err(AuthError::Binding);
    }
    key.verify(&signed_bytes(request), &request.signature).map_err(AuthError::Signature)
}

/// The public key of a serialized MSP identity; `None` if it is unreadable.
#[must_use]
pub fn key_of(identity: &Bytes) -> Option<PublicKey> {
    let identity: SerializedIdentity = decode("identity", identity.clone()).ok()?;
    let certificate = Certificate::from_channel_pem(&identity.id_bytes).ok()?;
    Some(certificate.public_key().clone())
}

/// The context of the keying material.
fn context(request: &NodeAuthRequest) -> Digest {
    let (version, from, to) = (request.version, request.from_id, request.to_id);
    let (version, ids) = (version.to_string(), format!("{from}{to}"));
    let parts = [version.as_bytes(), &seconds(request), ids.as_bytes(), request.channel.as_bytes()];
    sha256(&parts.concat())
}

/// The signed fields in the order of Go's struct `AuthRequestSignature`.
fn signed_bytes(request: &NodeAuthRequest) -> Vec<u8> {
    let text = |text: &str| der::element(PRINTABLE_STRING, text.as_bytes());
    der::sequence([
        der::integer(request.version.into()),
        der::octet_string(&seconds(request)),
        text(&request.from_id.to_string()),
        text(&request.to_id.to_string()),
        text(&request.channel),
        der::octet_string(&request.session_binding),
    ])
}

/// The time without its fraction; a missing one is 0.
fn seconds(request: &NodeAuthRequest) -> [u8; 8] {
    request.timestamp.map_or(0, |at| at.seconds).to_le_bytes()
}

#[cfg(test)]
mod tests {
    use weft_testkit::Org;

    use super::*;

    const AT: Timestamp = Timestamp::from_seconds(1_766_586_000);

    fn session(secret: &[u8], context: &[u8]) -> Option<[u8; 32]> {
        sha256(&[secret, context].concat()).as_ref().try_into().ok()
    }

    fn material(context: &[u8]) -> Option<[u8; 32]> {
        session(b"one", context)
    }

    fn request(signer: &dyn Signer) -> NodeAuthRequest {
        let channel = ChannelId::new("supply.chain-1").unwrap();
        let parties = Parties { channel: &channel, from: 3, to: 1200 };
        write(&parties, AT, material, signer).unwrap()
    }

    /// The expected bytes were written by Fabric's own packages.
    #[test]
    fn context_and_signed_bytes_are_those_of_fabric() {
        let binding: Vec<u8> = (0..32).collect();
        let signer = Org::new("OrdererMSP").orderer;
        let request = NodeAuthRequest { session_binding: binding.into(), ..request(&signer) };
        let check = |version, expected_context: &str, expected_signed: &str| {
            let request = NodeAuthRequest { version, ..request.clone() };
            assert_eq!(hex::encode(context(&request)), expected_context);
            assert_eq!(hex::encode(signed_bytes(&request)), expected_signed);
        };
        check(
            0,
            "138b503a102b69f3105053c0404e85b2f814c1397d680bec0ffb640d27bb12d7",
            "3048020100040890f64b6900000000130133130431323030130e737570706c792e636861696e2d31\
             0420000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f",
        );
        check(
            200,
            "19c36010c426c2dc6231704194909265f190dc6ec82edd152ddb89480b4ec03c",
            "3049020200c8040890f64b6900000000130133130431323030130e737570706c792e636861696e2d31\
             0420000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f",
        );
    }

    #[test]
    fn a_request_counts_for_its_fields_session_and_signer_only() {
        let org = Org::new("OrdererMSP");
        let (signer, key) = (&org.orderer, key_of(&org.orderer.serialized_identity()).unwrap());
        let good = request(signer);
        verify(&good, material, &key).unwrap();
        let elsewhere = |context: &[u8]| session(b"another", context);
        assert!(matches!(verify(&good, elsewhere, &key), Err(AuthError::Binding)));
        assert!(matches!(verify(&good, |_| None, &key), Err(AuthError::Binding)));
        let other = key_of(&org.peer.serialized_identity()).unwrap();
        assert!(matches!(verify(&good, material, &other), Err(AuthError::Signature(_))));

        let altered = [
            NodeAuthRequest { version: 1, ..good.clone() },
            NodeAuthRequest { timestamp: None, ..good.clone() },
            NodeAuthRequest { from_id: 4, ..good.clone() },
            NodeAuthRequest { to_id: 1201, ..good.clone() },
            NodeAuthRequest { channel: "supply".to_owned(), ..good.clone() },
        ];
        for mut altered in altered {
            assert!(matches!(verify(&altered, material, &key), Err(AuthError::Binding)));
            // The other end of the session can compute the binding, but not the signature.
            altered.session_binding = material(&context(&altered)).unwrap().to_vec().into();
            assert!(matches!(verify(&altered, material, &key), Err(AuthError::Signature(_))));
        }
        // Ids that read the same one after the other.
        let shifted = NodeAuthRequest { from_id: 31, to_id: 200, ..good };
        assert_eq!(context(&shifted), context(&request(signer)));
        assert!(matches!(verify(&shifted, material, &key), Err(AuthError::Signature(_))));
    }
}
