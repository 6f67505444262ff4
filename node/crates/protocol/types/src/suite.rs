//! The refusal of a client that does not use its channel's suite.

use weft_crypto::Suite;

use crate::ChannelId;

/// A client's key or transaction id does not fit the channel. The text says what to use instead.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("channel {channel} uses {}", advice(*.suite))]
pub struct SuiteError {
    /// The channel.
    pub channel: ChannelId,
    /// The channel's suite.
    pub suite: Suite,
}

impl SuiteError {
    /// The key of the gRPC metadata in which an endorser's refusal has the channel's
    /// [hash name](Suite::hash_name), for programs.
    pub const METADATA: &str = "weft-hashing-algorithm";
}

const fn advice(suite: Suite) -> &'static str {
    match suite {
        Suite::P256Sha256 => "SHA-256: hash transaction ids with it, whatever kind your key is of",
        Suite::Sm2Sm3 => {
            "SM2 and SM3, which unmodified Fabric clients do not know: sign with an SM2 key and \
             hash transaction ids with SM3, as the `weft` command and the clients in \
             docs/operate/gm.md do"
        }
    }
}
