//! Why a local network does not come up, run or stop.

pub(crate) mod material;
pub(crate) mod state;

use std::path::PathBuf;

use weft_client::ClientError;
use weft_converge::LedgerError;
use weft_model::Problems;
use weft_model::channel_config::ChannelConfigError;
use weft_model::manifest::{LeftOut, ManifestError};
use weft_model::node_settings::NodeSettingsError;
use weft_model::storage::LostAccess;
use weft_model::text::{counted, report};
use weft_plan::preview::Plan;
use weft_types::ChannelId;

use self::state::StateError;
use crate::certificates::material::MaterialError;
use crate::files::FileError;
use crate::process::ProcessError;
use crate::shell;

/// A run that failed.
#[derive(Debug, thiserror::Error)]
pub enum LocalError {
    /// The manifest cannot be read.
    #[error("{}: {source}", path.display())]
    Manifest {
        /// The file.
        path: PathBuf,
        /// Which document and field.
        #[source]
        source: ManifestError,
    },
    /// The manifest breaks rules.
    #[error("{manifest} is invalid:\n{source}")]
    Invalid {
        /// Its files.
        manifest: String,
        /// Each of them.
        #[source]
        source: Problems,
    },
    /// The manifest has more or fewer networks than one.
    #[error(
        "{manifest} holds {count} LedgerNetworks; a local run takes exactly one{}",
        left_out(others)
    )]
    Networks {
        /// Its files.
        manifest: String,
        /// How many there are.
        count: usize,
        /// Objects that were left out.
        others: Vec<LeftOut>,
    },
    /// The manifest changes what cannot change.
    #[error(
        "the network in {} cannot become this one:\n{source}\nchoose another --dir for a new network, or delete this one with `weft down --dir {} --delete`",
        folder.display(), shell::argument(folder)
    )]
    Fixed {
        /// The network's folder.
        folder: PathBuf,
        /// Each field.
        #[source]
        source: Problems,
    },
    /// The manifest takes from nodes the archive with their pruned blocks.
    #[error("the network was left as it is: the nodes of {organization}: {source}")]
    ArchiveNeeded {
        /// The organization, or `ordering`.
        organization: String,
        /// The archive.
        #[source]
        source: LostAccess,
    },
    /// Parts of a change cannot be carried out, so none was.
    #[error("the network was left as it is, because the change is not possible:\n{}", .0.to_string().trim_end())]
    Impossible(Plan),
    /// What the manifest asks for needs a cluster.
    #[error("{object}: {field} needs a Kubernetes cluster; {instead}")]
    NeedsCluster {
        /// Kind and name.
        object: String,
        /// The field.
        field: &'static str,
        /// What to use instead.
        instead: &'static str,
    },
    /// The folder belongs to another network.
    #[error("{} holds the network {found:?}, not {expected:?}; choose another --dir", folder.display())]
    OtherNetwork {
        /// The folder.
        folder: PathBuf,
        /// The network in it.
        found: String,
        /// The network of the manifest.
        expected: String,
    },
    /// The directory is a copy of one whose network runs.
    #[error(
        "the network in {} already runs from {}, and the two directories are copies with the same ports and keys; use that one with `--dir {}`, or stop it first with `weft down --dir {}`",
        directory.display(), other.display(), shell::argument(other), shell::argument(other)
    )]
    Twin {
        /// The directory that was asked for.
        directory: PathBuf,
        /// The directory from which the network runs.
        other: PathBuf,
    },
    /// Another `weft` is changing the network.
    #[error("another weft is changing the network in {}", folder.display())]
    Locked {
        /// The folder.
        folder: PathBuf,
    },
    /// There is no network in the folder.
    #[error(
        "there is no network in {}; start one with `weft up -f MANIFEST --dir {}`; `weft init` writes a manifest",
        folder.display(), shell::argument(folder)
    )]
    NoNetwork {
        /// The folder.
        folder: PathBuf,
    },
    /// A deletion was interrupted.
    #[error(
        "the network in {} is partly deleted; finish that with `weft down --delete --dir {}`",
        directory.display(), shell::argument(directory)
    )]
    PartlyDeleted {
        /// The network's directory.
        directory: PathBuf,
    },
    /// A file.
    #[error(transparent)]
    File(FileError),
    /// The record.
    #[error(transparent)]
    State(StateError),
    /// Keys and certificates.
    #[error(transparent)]
    Material(MaterialError),
    /// A node's settings.
    #[error("{node}: {source}")]
    Settings {
        /// The node.
        node: String,
        /// The field.
        #[source]
        source: NodeSettingsError,
    },
    /// A process.
    #[error(transparent)]
    Process(ProcessError),
    /// Parts of the network are not ready; the others are.
    #[error("{}", listed(.0))]
    Unready(Vec<Unready>),
    /// A channel's config.
    #[error(transparent)]
    ChannelConfig(ChannelConfigError),
    /// A block in the folder cannot be read.
    #[error("failed to read the block {}: {reason}", path.display())]
    Block {
        /// The file.
        path: PathBuf,
        /// Why.
        reason: String,
    },
    /// A node refused a step.
    #[error("failed to {step}")]
    Step {
        /// What was tried, with the names it concerns.
        step: String,
        /// What the node said.
        #[source]
        source: Box<ClientError>,
    },
    /// A channel has no orderer or peer here.
    #[error("channel {channel}: {what}")]
    Channel {
        /// The channel.
        channel: ChannelId,
        /// What is missing.
        what: String,
    },
    /// The next step would harm a channel.
    #[error(
        "channel {channel}: {reason}: {message}\nrestore the whole directory {} from one backup, or delete the network with `weft down --dir {} --delete` and start a new one",
        folder.display(), shell::argument(folder)
    )]
    Refused {
        /// The channel.
        channel: ChannelId,
        /// One word, as conditions in a cluster have it, such as `LedgerLost`.
        reason: &'static str,
        /// One sentence.
        message: String,
        /// The network's folder.
        folder: PathBuf,
    },
    /// Two nodes have different chains under the same name.
    #[error("channel {channel}: {what}")]
    Apart {
        /// The channel.
        channel: ChannelId,
        /// Which nodes differ, and what to do.
        what: String,
    },
    /// A name that the network does not have.
    #[error("organization {name:?} is not part of the network")]
    NoOrganization {
        /// The name.
        name: String,
    },
    /// A channel that the network does not have.
    #[error("channel {channel} is not part of the network")]
    NoChannel {
        /// The channel.
        channel: ChannelId,
    },
    /// A chaincode's package or policy cannot be made.
    #[error(transparent)]
    Ledger(LedgerError),
    /// A chaincode cannot be used as declared.
    #[error("chaincode {chaincode}: {what}")]
    Chaincode {
        /// The chaincode.
        chaincode: String,
        /// Why.
        what: String,
    },
    /// The random generator or the clock of the machine.
    #[error("failed to {step}")]
    System {
        /// What was tried.
        step: &'static str,
        /// Why.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
}

fn left_out(others: &[LeftOut]) -> String {
    others.iter().map(|other| format!("; {other}")).collect()
}

/// A node, channel or chaincode that is not ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unready {
    /// Kind and name, such as `channel supply`.
    pub subject: String,
    /// Why, in one or more lines.
    pub why: String,
}

impl Unready {
    pub(crate) fn new(subject: &str, why: impl Into<String>) -> Unready {
        Unready { subject: subject.to_owned(), why: why.into() }
    }

    pub(crate) fn because(subject: &str, error: &LocalError) -> Unready {
        let why = report(error);
        let own = format!("{subject}: ");
        Unready::new(subject, why.strip_prefix(&own).unwrap_or(&why))
    }
}

fn listed(all: &[Unready]) -> String {
    let line = |one: &Unready| {
        let why = one.why.replace('\n', "\n    ");
        format!("\n  {}: {why}", one.subject)
    };
    let lines: String = all.iter().map(line).collect();
    format!("{} not ready:{lines}", counted(all.len(), "part"))
}

impl LocalError {
    /// Wraps a node's refusal of a step.
    pub fn step(step: impl Into<String>) -> impl FnOnce(ClientError) -> LocalError {
        let step = step.into();
        move |source| LocalError::Step { step, source: Box::new(source) }
    }
}

macro_rules! wraps {
    ($($variant:ident($source:ty)),* $(,)?) => {
        $(impl From<$source> for LocalError {
            fn from(source: $source) -> Self {
                LocalError::$variant(source)
            }
        })*
    };
}

// Each source names its own file, certificate or channel; the step needs no more context.
wraps!(
    File(FileError),
    State(StateError),
    Material(MaterialError),
    Process(ProcessError),
    ChannelConfig(ChannelConfigError),
    Ledger(LedgerError),
);
