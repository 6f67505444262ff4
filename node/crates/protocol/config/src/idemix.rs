//! Idemix MSPs, whose members sign with anonymous credentials.
//!
//! Weft cannot verify such signatures, so they satisfy no policy. Orderers and tools use a channel
//! with an Idemix MSP. Peers must not: they would mark transactions invalid that Fabric's peers
//! commit. This module checks the form of a definition, but not the proof in its issuer's key.

use bytes::Bytes;
use weft_crypto::{KeyAlgorithm, PublicKey, pem::Leading};
use weft_protos::{ext::decode, msp::IdemixMspConfig};
use weft_types::MspId;

/// The attributes of an issuer's key, in order (IBM/idemix: `idemixmsp.go`).
const ATTRIBUTES: [&str; 4] = ["OU", "Role", "EnrollmentID", "RevocationHandle"];
/// The largest issuer's key that is read. Real ones have about 850 bytes.
const MAX_ISSUER_KEY_BYTES: usize = 16 * 1024;

/// A peer cannot validate the transactions of a channel.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{msp_id} is an Idemix MSP, and Weft's peer cannot validate transactions that its members \
     sign; use a Fabric peer for this channel"
)]
pub struct IdemixMember {
    /// The first Idemix MSP of the channel.
    pub msp_id: MspId,
}

/// The fields of an `IssuerPublicKey` that can be checked without its curve.
#[derive(Clone, PartialEq, prost::Message)]
struct IssuerKey {
    #[prost(string, repeated, tag = "1")]
    attribute_names: Vec<String>,
    #[prost(bytes = "bytes", tag = "8")]
    proof_c: Bytes,
    #[prost(bytes = "bytes", tag = "9")]
    proof_s: Bytes,
}

/// Checks the keys of a definition. Fabric's nodes halt at a config block with unusable ones.
pub(crate) fn check_keys(definition: &IdemixMspConfig) -> Result<(), &'static str> {
    if definition.ipk.len() > MAX_ISSUER_KEY_BYTES {
        return Err("its issuer's public key is larger than 16 KiB");
    }
    let issuer = decode::<IssuerKey>("issuer's public key", definition.ipk.clone()).ok();
    let issuer = issuer.filter(|key| !key.proof_c.is_empty() && !key.proof_s.is_empty());
    if issuer.ok_or("its issuer's public key is malformed")?.attribute_names != ATTRIBUTES {
        return Err("its issuer's attributes are not OU, Role, EnrollmentID and RevocationHandle");
    }
    let block = Leading::of(&definition.revocation_pk);
    let key = block.and_then(|block| PublicKey::from_spki_der(&block.contents).ok());
    match key.map(|key| key.algorithm()) {
        Some(KeyAlgorithm::P256 | KeyAlgorithm::P384) => Ok(()),
        _ => Err("its revocation key is not a PEM public key of P-256 or P-384"),
    }
}
