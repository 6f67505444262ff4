//! A config update from an administrator of this orderer (Fabric: `UpdateChannel` in
//! `orderer/common/multichannel/registrar.go`).

use weft_ordering::consenters::Relation;
use weft_ordering::msgprocessor::{self, Class, Rejection};
use weft_protos::common::{Envelope, Status};
use weft_rpc::budget::Holder;
use weft_types::{EnvelopeError, ParsedEnvelope};

use crate::chain::NO_ROOM;
use crate::registrar::{ChannelInfo, Registrar};

/// Why an update is not accepted.
#[derive(Debug, thiserror::Error)]
pub enum UpdateError {
    /// The envelope cannot be read.
    #[error("invalid config update envelope: {0}")]
    Malformed(#[source] EnvelopeError),
    /// The envelope is of another type.
    #[error("invalid config update envelope: it is not of type CONFIG_UPDATE")]
    Type,
    /// This orderer does not have the channel.
    #[error("cannot update: channel does not exist")]
    Unknown,
    /// This orderer is not a consenter of the channel.
    #[error("cannot update: this orderer follows the channel; ask one of its consenters")]
    Follower,
    /// The update breaks a rule or lacks signatures.
    #[error("cannot update: failed update config of channel {channel}: {source}")]
    Rejected {
        /// The channel.
        channel: String,
        /// The rule.
        #[source]
        source: Box<Rejection>,
    },
    /// The leader refused the update.
    #[error("cannot update: failed update config of channel {channel}: {reason}")]
    Refused {
        /// The channel.
        channel: String,
        /// Its reason.
        reason: String,
    },
    /// There is no leader, or the channel is out of service.
    #[error("cannot update: {reason}")]
    Unavailable {
        /// The reason.
        reason: String,
    },
}

/// Validates an update and passes it to the leader. Returns the channel before the update.
///
/// # Errors
/// [`UpdateError`].
pub async fn update(registrar: &Registrar, envelope: Envelope) -> Result<ChannelInfo, UpdateError> {
    let parsed = ParsedEnvelope::from_envelope(envelope).map_err(UpdateError::Malformed)?;
    if !matches!(msgprocessor::classify(&parsed), Ok(Class::ConfigUpdate)) {
        return Err(UpdateError::Type);
    }
    let name = parsed.header().channel_id().to_owned();
    let info = registrar.info(&name).ok_or(UpdateError::Unknown)?;
    let out_of_service = || UpdateError::Unavailable { reason: "channel is out of service".into() };
    let channel = registrar.find(&name).ok_or_else(out_of_service)?;
    if channel.status().relation == Relation::Follower {
        return Err(UpdateError::Follower);
    }
    // Only administrators reach this port, and they may send anybody's update.
    let caller = Holder::present(parsed.header().creator());
    let checked =
        channel.check(parsed, Class::ConfigUpdate, Some(&caller)).await.map_err(|source| {
            match source {
                Rejection::TooManyUpdates => {
                    UpdateError::Unavailable { reason: source.to_string() }
                }
                _ => UpdateError::Rejected { channel: name.clone(), source: Box::new(source) },
            }
        })?;
    let claim = channel.claim(&checked);
    let room = claim.soon().await.ok_or(UpdateError::Unavailable { reason: NO_ROOM.into() })?;
    match channel.submit(checked, room).get().await {
        (Status::Success, _) => Ok(info),
        (Status::ServiceUnavailable, reason) => Err(UpdateError::Unavailable { reason }),
        (_, reason) => Err(UpdateError::Refused { channel: name, reason }),
    }
}
