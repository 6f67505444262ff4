//! What both files are: a line of JSON with the content, and a line with its signatures.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use weft_base::format::JsonError;
use weft_config::Endpoint;
use weft_msp::{Msp, Principal, PrincipalRole, SigningIdentity, ValidAt};
use weft_types::{ChannelId, Signer as _, Timestamp};

use super::armor;
use super::error::MembershipError;
use super::kind::FileKind;
use super::msp::short_hash;

/// One for each MSP of an answer.
const MAX_SIGNATURES: usize = 2;

/// A file whose signatures are not verified yet.
pub(super) struct Signed {
    kind: FileKind,
    bytes: Vec<u8>,
    /// The length of the first line.
    content_length: usize,
}

/// Both fields are base64.
#[derive(Serialize, Deserialize)]
struct Signature {
    identity: String,
    signature: String,
}

/// The fields that both files begin with.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Subject {
    pub(super) channel: String,
    pub(super) genesis_hash: String,
    /// In seconds since 1970.
    pub(super) expires: i64,
}

impl Subject {
    /// The channel, and the file's expiry.
    pub(super) fn parse(&self, kind: FileKind) -> Result<(ChannelId, Timestamp), MembershipError> {
        let channel = ChannelId::new(&self.channel)
            .map_err(|_| MembershipError::damaged(kind, "the channel's name is invalid"))?;
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        if self.genesis_hash.len() != 64 || !self.genesis_hash.bytes().all(is_digit) {
            return Err(MembershipError::damaged(kind, "the genesis hash is invalid"));
        }
        Ok((channel, Timestamp::from_seconds(self.expires)))
    }
}

impl Signed {
    /// The text of a file that each of these administrators signs.
    pub(super) fn write<T: Serialize>(
        kind: FileKind,
        content: &T,
        admins: &[&SigningIdentity],
    ) -> Result<String, MembershipError> {
        let unwritable =
            |error: serde_json::Error| MembershipError::damaged(kind, &error.to_string());
        let mut bytes = serde_json::to_vec(&kind.format().stamp(content)).map_err(unwritable)?;
        let message = [label(kind).as_bytes(), bytes.as_slice()].concat();
        let mut signatures = Vec::new();
        for admin in admins {
            let signature =
                admin.sign(&message).map_err(|source| MembershipError::Sign { kind, source })?;
            signatures.push(Signature {
                identity: STANDARD.encode(admin.serialized_identity()),
                signature: STANDARD.encode(signature),
            });
        }
        bytes.push(b'\n');
        bytes.extend(serde_json::to_vec(&signatures).map_err(unwritable)?);
        Ok(armor::wrap(kind, &bytes))
    }

    /// Reads the content of a file's bytes.
    pub(super) fn read<T: DeserializeOwned>(
        kind: FileKind,
        bytes: Vec<u8>,
    ) -> Result<(Signed, T), MembershipError> {
        let content_length = bytes.iter().position(|byte| *byte == b'\n').unwrap_or(bytes.len());
        let signed = Signed { kind, bytes, content_length };
        match kind.format().read_json(signed.content()) {
            Ok(content) => Ok((signed, content)),
            Err(JsonError::Format(error)) => Err(MembershipError::Format(error)),
            Err(JsonError::Shape(error)) => Err(MembershipError::damaged(kind, &error.to_string())),
        }
    }

    /// Verifies that an administrator of this MSP has signed. Certificates may have expired since.
    pub(super) fn verify(&self, msp: &Msp) -> Result<(), MembershipError> {
        let kind = self.kind;
        let signatures: Vec<Signature> = serde_json::from_slice(&self.bytes[self.content_length..])
            .map_err(|_| MembershipError::damaged(kind, "its signatures are unreadable"))?;
        let message = [label(kind).as_bytes(), self.content()].concat();
        let admin = Principal::role(msp.id().as_str(), PrincipalRole::Admin);
        let verify = |signed: &Signature| -> Option<()> {
            let identity =
                msp.deserialize_identity(&STANDARD.decode(&signed.identity).ok()?).ok()?;
            identity.validate(ValidAt::Issuance).ok()?;
            identity.satisfies(&admin, ValidAt::Issuance).ok()?;
            identity.verify(&message, &STANDARD.decode(&signed.signature).ok()?).ok()
        };
        let verified = signatures.iter().take(MAX_SIGNATURES).find_map(verify);
        verified.ok_or_else(|| MembershipError::Unsigned { kind, msp_id: msp.id().clone() })
    }

    /// It covers all that the file says. The signatures differ each time that the same is signed.
    pub(super) fn fingerprint(&self) -> String {
        short_hash(label(self.kind).as_bytes(), self.content())
    }

    /// The file without the text around it.
    pub(super) fn text(&self) -> String {
        armor::wrap(self.kind, &self.bytes)
    }

    fn content(&self) -> &[u8] {
        &self.bytes[..self.content_length]
    }
}

/// Keeps a signature from passing for any other.
fn label(kind: FileKind) -> String {
    format!("weft {kind}\0")
}

/// Whether a manifest can name this address.
pub(super) fn is_plain(endpoint: &Endpoint) -> bool {
    let in_name = |sign: char| sign.is_ascii_alphanumeric() || matches!(sign, '.' | '_' | '-');
    let in_ipv6 = |sign: char| sign.is_ascii_hexdigit() || matches!(sign, ':' | '.');
    endpoint.host.chars().all(in_name) || endpoint.host.chars().all(in_ipv6)
}

/// The addresses of a file's list.
pub(super) fn endpoints(
    kind: FileKind,
    addresses: &[String],
    limit: usize,
) -> Result<Vec<Endpoint>, MembershipError> {
    if addresses.len() > limit {
        return Err(MembershipError::TooLarge { kind, what: "addresses in a list", limit });
    }
    let parse = |address: &String| {
        let endpoint = address.parse::<Endpoint>().ok().filter(is_plain);
        endpoint
            .ok_or_else(|| MembershipError::damaged(kind, &format!("{address:?} is no address")))
    };
    addresses.iter().map(parse).collect()
}
