//! MSPs in the files, and the short names by which people compare things.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use weft_crypto::sha256_parts;
use weft_msp::Msp;
use weft_protos::ext::decode_bounded;
use weft_protos::msp::FabricMspConfig;

use super::error::MembershipError;
use super::kind::FileKind;
use crate::text::report;

/// Nobody can search 96 bits for another content with the same fingerprint.
const FINGERPRINT_BYTES: usize = 12;
/// Paths between CAs are searched, so a crafted MSP could cost much more than a usual one, which has two.
const MAX_CAS: usize = 24;

/// The fingerprint of an MSP, such as `3f9a-01c2-77de-b845-5a10-e6c3`. It covers all that the MSP trusts,
/// and stays the same when a certificate is revoked.
pub fn fingerprint(msp: &FabricMspConfig) -> String {
    let trusted = FabricMspConfig { revocation_list: Vec::new(), ..public(msp) };
    short_hash(b"weft msp\0", &trusted.encode_to_vec())
}

pub(super) fn short_hash(label: &[u8], content: &[u8]) -> String {
    let digest = sha256_parts([label, content]);
    let groups: Vec<String> =
        digest.chunks(2).take(FINGERPRINT_BYTES / 2).map(hex::encode).collect();
    groups.join("-")
}

fn public(msp: &FabricMspConfig) -> FabricMspConfig {
    FabricMspConfig { signing_identity: None, ..msp.clone() }
}

pub(super) fn encode(msp: &FabricMspConfig) -> String {
    STANDARD.encode(public(msp).encode_to_vec())
}

/// An MSP of a file: its definition, and what nodes make of it.
pub(super) fn decode(
    kind: FileKind,
    text: &str,
) -> Result<(FabricMspConfig, Msp), MembershipError> {
    let damaged = |what: &str| MembershipError::damaged(kind, what);
    let bytes = STANDARD.decode(text).map_err(|_| damaged("an MSP is not base64"))?;
    let config: FabricMspConfig =
        decode_bounded("an MSP", bytes).map_err(|error| damaged(&report(&error)))?;
    if config.signing_identity.is_some() {
        return Err(damaged("an MSP has a signing key, which has to be replaced"));
    }
    if config.tls_root_certs.is_empty() {
        return Err(damaged("an MSP has no TLS CA"));
    }
    let lists = [
        &config.root_certs,
        &config.intermediate_certs,
        &config.tls_root_certs,
        &config.tls_intermediate_certs,
    ];
    if lists.iter().map(|list| list.len()).sum::<usize>() > MAX_CAS {
        return Err(MembershipError::TooLarge { kind, what: "CAs in an MSP", limit: MAX_CAS });
    }
    let msp = Msp::new(&config).map_err(|error| damaged(&report(&error)))?;
    Ok((config, msp))
}
