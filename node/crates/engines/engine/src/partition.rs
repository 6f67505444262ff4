//! A log that somebody else keeps and replicates: the one partition of a Kafka topic.
//!
//! An engine asks with [`Action::Partition`](crate::Action::Partition) and is answered with
//! [`Event::Partition`](crate::Event::Partition). Which partition, and how it is reached, is the
//! orderer's matter.
//!
//! ```text
//! Open ──▶ Opened ──▶ Record ──▶ Record ──▶ …      until Close, the next Open, or
//!   └─────────┴──────────┴──────────┴──▶ Failed    which ends the session as well
//! ```

use bytes::Bytes;

/// The position of a record in a partition, from 0.
pub type Offset = u64;

/// What an engine wants of the partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Begin a session in place of the last one: check the topic, and read it without end.
    Open {
        /// Identifies the session in the answers.
        ticket: u64,
        /// The first record to read, or the oldest one if that is later.
        from: Offset,
        /// Whether to create the topic if there is none.
        create: bool,
    },
    /// Append a record, best effort: it may be lost or repeated. The reader will see.
    Append(Bytes),
    /// End the session.
    Close,
}

/// What happens in a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The topic is fit for use.
    Opened {
        /// The oldest record that it still has; `end` if it has none.
        first: Offset,
        /// The offset behind the newest record that is safely replicated.
        end: Offset,
    },
    /// The next record.
    Record {
        /// Its position.
        offset: Offset,
        /// Its content.
        value: Bytes,
    },
    /// The session has ended.
    Failed(Fault),
}

/// Why a partition cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The brokers do not serve it at present. This alone may pass by itself.
    #[error("failed to reach the channel's partition: {0}")]
    Unavailable(String),
    /// This orderer's credentials cannot be read, or are not accepted.
    #[error(
        "failed to get access to the channel's topic: {0}; check this orderer's settings under \
         `kafka`, and the brokers' ACLs"
    )]
    Denied(String),
    /// There is no such topic, and it must not be created.
    #[error(
        "failed to find the channel's topic: it was deleted, or these are other brokers; it is not \
         created again for a channel that has used it"
    )]
    Missing,
    /// The topic has this number of partitions.
    #[error("failed to use the channel's topic: it has {0} partitions, and only one has an order")]
    Partitions(usize),
    /// A setting of the topic lets it lose or refuse records.
    #[error("failed to use the channel's topic: its {name} is {value}; set it to {wanted}")]
    Setting {
        /// Kafka's name of the setting.
        name: &'static str,
        /// Its value.
        value: String,
        /// What it has to be.
        wanted: String,
    },
}

impl Fault {
    /// All values of [`Self::as_str`].
    pub const NAMES: [&str; 5] = ["unavailable", "denied", "missing", "partitions", "setting"];

    /// Its kind, as a label of metrics.
    #[must_use]
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Unavailable(_) => "unavailable",
            Self::Denied(_) => "denied",
            Self::Missing => "missing",
            Self::Partitions(_) => "partitions",
            Self::Setting { .. } => "setting",
        }
    }
}
