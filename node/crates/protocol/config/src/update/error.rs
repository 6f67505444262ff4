//! Why an update is refused.

use weft_msp::policy::PolicyError;
use weft_protos::ext::DecodeError;
use weft_types::{ChannelId, EnvelopeError};

use crate::{
    element::{ElementPath, PathError},
    error::ConfigError,
    evidence::EvidenceError,
    transition::TransitionError,
};

/// An update that was refused. Paths read as `[Value] /Channel/Orderer/BatchSize`.
#[derive(Debug, thiserror::Error)]
pub enum UpdateError {
    /// The bytes are malformed.
    #[error("failed to read the configuration update")]
    Decode {
        /// The cause.
        source: DecodeError,
    },
    /// The envelope has no payload, or one that cannot be read.
    #[error("failed to read the envelope of the configuration update")]
    Envelope {
        /// The cause.
        source: EnvelopeError,
    },
    /// The envelope is of another type.
    #[error(
        "failed to read the configuration update: the envelope is of type {kind}, not CONFIG_UPDATE (2)"
    )]
    NotAnUpdate {
        /// The header's type.
        kind: i32,
    },
    /// The update is for another channel.
    #[error("failed to accept the update: it is for channel {found:?}, not {expected}")]
    Channel {
        /// The channel it names, cut to a readable length.
        found: String,
        /// This channel.
        expected: ChannelId,
    },
    /// A name or a mod_policy is not allowed.
    #[error("failed to accept the {set} set")]
    Path {
        /// `read`, `write`, or `current` for the configuration itself.
        set: &'static str,
        /// The cause.
        source: PathError,
    },
    /// An element that the update relies on has changed or does not exist. Computing the update
    /// again can help.
    #[error("failed to accept the read set: {path} is expected at version {expected}, not {}", version(*current))]
    ReadVersion {
        /// The element.
        path: ElementPath,
        /// Its version in the read set.
        expected: u64,
        /// Its version in the configuration, `None` where it does not exist.
        current: Option<u64>,
    },
    /// The write set changes nothing.
    #[error("failed to accept the update: it changes nothing")]
    NoChange,
    /// A written version does not follow the current one.
    #[error("failed to accept the write set: {path} is written at version {written}, but stands at {}", version(*current))]
    WriteVersion {
        /// The element.
        path: ElementPath,
        /// The version in the write set.
        written: u64,
        /// The version in the configuration, `None` if it does not exist (then 0 is expected).
        current: Option<u64>,
    },
    /// The signers may not change an element.
    #[error("failed to change {path}: its policy {policy} is not satisfied")]
    Refused {
        /// The element.
        path: ElementPath,
        /// Absolute path of the policy that governs it.
        policy: String,
        /// The evaluation's error.
        #[source]
        source: Box<PolicyError>,
    },
    /// A group lists a member that does not exist.
    #[error("failed to apply the update: a group lists {path}, which does not exist")]
    Missing {
        /// The member.
        path: ElementPath,
    },
    /// An element is written whose group does not list it, so that it would be dropped.
    #[error(
        "failed to apply the update: {path} is written, but its group is not changed to list it"
    )]
    Unlisted {
        /// The element.
        path: ElementPath,
    },
    /// The configuration after the update cannot be used.
    #[error("failed to accept the configuration that the update leads to")]
    Result {
        /// The cause.
        #[source]
        source: Box<ConfigError>,
    },
    /// The configuration after the update may not follow the present one.
    #[error("failed to accept the configuration that the update leads to")]
    Transition {
        /// The cause.
        #[source]
        source: Box<TransitionError>,
    },
    /// The evidence expels nobody.
    #[error("failed to expel a consenter")]
    Evidence {
        /// The cause.
        #[source]
        source: Box<EvidenceError>,
    },
    /// Nobody would order the channel.
    #[error("failed to expel consenter {consenter}: it is the last one")]
    LastConsenter {
        /// Its id.
        consenter: u32,
    },
    /// A config envelope lacks a part.
    #[error("failed to read the config envelope: it has no {part}")]
    Incomplete {
        /// `config` or `last update`.
        part: &'static str,
    },
    /// A config envelope does not have the next number.
    #[error("failed to accept the config envelope: its sequence is {found}, after {current}")]
    Sequence {
        /// The sequence it has.
        found: u64,
        /// The sequence of the present configuration.
        current: u64,
    },
    /// A config envelope's configuration is not the result of its update.
    #[error("failed to accept the config envelope: its update does not lead to its configuration")]
    Mismatch,
}

fn version(version: Option<u64>) -> String {
    version.map_or_else(|| "absent".to_owned(), |version| format!("version {version}"))
}
