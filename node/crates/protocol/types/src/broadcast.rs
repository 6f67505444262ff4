//! Orderers' answers to envelopes.

/// Whether an orderer's `info` says that it lacks the envelope's channel, as it does before it has
/// joined and after it has left. Its status is BAD_REQUEST then, although another orderer may accept
/// the envelope. Weft's orderers name the channel, and Fabric's do not.
#[must_use]
pub fn lacks_channel(info: &str) -> bool {
    info.contains("channel does not exist")
        || (info.starts_with("channel \"") && info.ends_with("\" does not exist"))
}
