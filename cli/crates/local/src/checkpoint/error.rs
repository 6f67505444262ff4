//! Why a checkpoint is not saved, restored or deleted.

use std::path::PathBuf;

use weft_base::format::JsonError;
use weft_types::ChannelId;

use crate::error::LocalError;
use crate::error::state::StateError;
use crate::files::FileError;

/// A command on checkpoints has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CheckpointError {
    /// The network cannot be locked, read or stopped.
    #[error(transparent)]
    Network(Box<LocalError>),
    /// A file cannot be copied or replaced.
    #[error(transparent)]
    File(#[from] FileError),
    /// A record of the network cannot be read or written.
    #[error(transparent)]
    State(#[from] StateError),
    /// There is none of that name.
    #[error("there is no checkpoint {name:?}; `weft checkpoint list` shows those that exist")]
    Missing {
        /// The name.
        name: String,
    },
    /// There is one of that name already.
    #[error("there is a checkpoint {name:?} already; choose another name, or add --replace")]
    Exists {
        /// The name.
        name: String,
    },
    /// Its record is malformed, or has a newer format.
    #[error("failed to read checkpoint {name:?}: {source}")]
    Record {
        /// The name.
        name: String,
        /// Where and why.
        source: JsonError,
    },
    /// One of its files is not as it was saved.
    #[error(
        "checkpoint {name:?} is damaged: {} is missing or has changed; the network is unchanged",
        path.display()
    )]
    Damaged {
        /// The name.
        name: String,
        /// The file.
        path: PathBuf,
    },
    /// It was saved from another network.
    #[error("checkpoint {name:?} is of another network than the one in this directory")]
    OtherNetwork {
        /// The name.
        name: String,
    },
    /// Others may have blocks of a channel.
    #[error(
        "channel {channel} has or expects other owners, who would keep the later blocks: a network that goes back to a checkpoint would fork it; use a network of your own for tests"
    )]
    Shared {
        /// The channel.
        channel: ChannelId,
    },
    /// Kafka keeps the later transactions.
    #[error(
        "a network ordered by Kafka has no checkpoints: its orderers would read the later transactions from the brokers again; use `consensus: Raft` for tests"
    )]
    Kafka,
    /// Data of the network lies where a checkpoint does not reach.
    #[error(
        "{} is a link or a setting that leads to data elsewhere, which a checkpoint would miss; keep a node's data in a directory beside its node.yaml",
        path.display()
    )]
    Elsewhere {
        /// The link or the directory.
        path: PathBuf,
    },
    /// The ledgers in it are encrypted with a key that is gone.
    #[error(
        "checkpoint {name:?} is encrypted with a key that {} no longer has; add that key as a further line",
        path.display()
    )]
    KeyGone {
        /// The name.
        name: String,
        /// The file of keys.
        path: PathBuf,
    },
    /// A console keeps its index open.
    #[error("a console of this network does not close its index; stop it, and try again")]
    Console,
    /// The checkpoint is saved or restored, but the network does not serve.
    #[error("the checkpoint is {done}, but the network has not started again; `weft up` retries")]
    Start {
        /// `saved` or `restored`.
        done: &'static str,
        /// The cause.
        source: Box<LocalError>,
    },
    /// The checkpoint has failed, and so has the start after it.
    #[error(
        "{first}\nthe network is stopped until `weft up` starts it, because its start has failed too"
    )]
    Stopped {
        /// Why the checkpoint has failed.
        first: String,
        /// Why the start has failed.
        source: Box<LocalError>,
    },
}

impl From<LocalError> for CheckpointError {
    fn from(error: LocalError) -> Self {
        Self::Network(Box::new(error))
    }
}
