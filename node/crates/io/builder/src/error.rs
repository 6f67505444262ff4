//! Errors of packing, building and starting. Their texts are complete, as they reach clients.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use weft_base::report;
use weft_package::{Language, PackageError};

/// A contract could not be packed, built or started.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// The file system failed.
    #[error("failed to {step} {}: {cause}", path.display())]
    Io {
        /// The failed step.
        step: &'static str,
        /// The file, directory or program.
        path: PathBuf,
        /// The cause.
        cause: io::Error,
    },
    /// The package is malformed.
    #[error("{}", report(.0))]
    Package(PackageError),
    /// A directory cannot become a package.
    #[error("failed to pack {}: {reason}", dir.display())]
    Source {
        /// The directory.
        dir: PathBuf,
        /// The fault, and what to do.
        reason: String,
    },
    /// The package's contract can never run.
    #[error("{0}")]
    Unusable(String),
    /// No builder takes a package of this type.
    #[error(
        "no builder takes a package of the type '{0}'. The peer knows golang, node, java, ccaas \
         and external; other types need a builder in chaincode.externalBuilders"
    )]
    Kind(String),
    /// The settings refuse source packages.
    #[error(
        "this peer builds no source packages (chaincode.source.mode is refuse). Run the contract \
         as a service, and install a package of the type 'ccaas' with its address"
    )]
    Refused,
    /// A program of the toolchain is missing.
    #[error("a contract in {language} needs `{program}`, which is not on the PATH; install it")]
    Toolchain {
        /// The package's language.
        language: Language,
        /// The missing program.
        program: &'static str,
    },
    /// The machine has no sandbox, and the settings require one.
    #[error(
        "source packages need a sandbox, and this machine has none: {0}. To run them with all \
         rights of the peer, set chaincode.source.sandbox to optional"
    )]
    NoSandbox(String),
    /// The sandbox could not be applied.
    #[error("failed to set up the sandbox: {0}")]
    Sandbox(String),
    /// A command of the build failed.
    #[error("`{command}` failed ({status}):\n{lines}")]
    Failed {
        /// The command.
        command: String,
        /// Its exit status.
        status: String,
        /// The lines of its output that say why.
        lines: String,
    },
    /// The build took too long.
    #[error(
        "the build did not end within {limit:?} (chaincode.installTimeout); it ran `{command}`"
    )]
    Timeout {
        /// The command that was stopped.
        command: String,
        /// The limit.
        limit: Duration,
    },
    /// The build printed too much.
    #[error("`{command}` printed more than {limit} bytes")]
    Output {
        /// The command that was stopped.
        command: String,
        /// The limit in bytes.
        limit: u64,
    },
    /// The peer is shutting down.
    #[error("the peer is shutting down")]
    Cancelled,
}

impl From<PackageError> for BuildError {
    fn from(error: PackageError) -> Self {
        Self::Package(error)
    }
}

/// Names the step and the path of an I/O error.
pub(crate) fn failed(
    step: &'static str,
    path: &Path,
) -> impl FnOnce(io::Error) -> BuildError + use<> {
    let path = path.to_owned();
    move |cause| BuildError::Io { step, path, cause }
}
