//! Builds the contract in a directory, as a peer would, so that a replay never runs stale output.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use serde::Deserialize;
use weft_builder::{Source, build_unconfined_cached, detect_language};
use weft_crypto::Suite;
use weft_package::{IndexFile, Label, Package};
use weft_replay::Launch;

use crate::answer::CommandError;
use crate::installed;

/// Longest time for a build, with its downloads.
const BUILD_TIME: Duration = Duration::from_secs(3600);

/// A contract's directory.
pub(super) struct Project {
    pub chaincode: String,
    pub directory: PathBuf,
    pub start: Start,
    /// Whether its compiled output runs as it is.
    pub is_prebuilt: bool,
    /// Directories that are no part of it.
    pub left_out: Vec<PathBuf>,
    /// The directory of the builds.
    pub builds: PathBuf,
    /// The directory of their downloads and dependencies.
    pub cache: PathBuf,
}

/// How a contract starts.
pub(super) enum Start {
    AfterBuild,
    Command(Vec<String>),
    ByUser,
}

/// A contract that can start.
pub(super) struct Prepared {
    pub indexes: Vec<IndexFile>,
    /// `None` if the user starts it.
    pub launch: Option<Launch>,
    /// Whether it must register, and not serve.
    pub registers: bool,
}

/// A line of `cargo build --message-format json`.
#[derive(Deserialize)]
struct CargoMessage {
    executable: Option<PathBuf>,
}

impl Project {
    /// `peer_address` is where the contract may register.
    pub(super) async fn prepare(self, peer_address: String) -> Result<Prepared, CommandError> {
        // A thread of its own, because the runtime would wait for a blocking task after Ctrl-C.
        let (done, prepared) = tokio::sync::oneshot::channel();
        std::thread::spawn(move || drop(done.send(self.prepare_now(&peer_address))));
        prepared.await.map_err(|_| "an internal error in the build")?
    }

    fn prepare_now(&self, peer_address: &str) -> Result<Prepared, CommandError> {
        let launch = match &self.start {
            Start::ByUser => None,
            Start::Command(words) => Some(self.launch_of(words)?),
            Start::AfterBuild if self.directory.join("Cargo.toml").is_file() => {
                Some(self.launch(self.build_with_cargo()?, Vec::new()))
            }
            Start::AfterBuild => return self.build_package(peer_address),
        };
        Ok(Prepared {
            indexes: weft_local::index_files(&self.directory)?,
            launch,
            registers: false,
        })
    }

    fn launch(&self, program: PathBuf, arguments: Vec<String>) -> Launch {
        Launch { program, arguments, directory: self.directory.clone(), variables: Vec::new() }
    }

    fn launch_of(&self, words: &[String]) -> Result<Launch, CommandError> {
        let (name, arguments) = words.split_first().ok_or("the command is empty")?;
        let program = match name.contains('/') {
            true => Some(self.directory.join(name)).filter(|path| path.is_file()),
            false => installed::find(name),
        };
        let missing = || format!("there is no program {name:?} for {}", self.directory.display());
        Ok(self.launch(program.ok_or_else(missing)?, arguments.to_vec()))
    }

    fn build_package(&self, peer_address: &str) -> Result<Prepared, CommandError> {
        detect_language(&self.directory).map_err(|error| {
            format!("{error}\nname the contract's directory, or its program after `--`")
        })?;
        let source = Source::read(&self.directory, &self.left_out, self.is_prebuilt)?;
        for warning in source.warnings() {
            eprintln!("warning: {warning}");
        }
        let packed = source.pack(&Label::new("replay")?)?;
        let package = Package::parse(Suite::P256Sha256, &packed.bytes)?;
        let directory = self.builds.join(package.id().hash().to_string());
        eprintln!("building {} from {}", self.chaincode, self.directory.display());
        let registries = source.registries()?;
        // The error's text already has its causes.
        let built =
            build_unconfined_cached(&package, &directory, BUILD_TIME, &registries, &self.cache)
                .map_err(|error| error.to_string())?;
        let command = built.command(peer_address, &directory)?;
        Ok(Prepared {
            indexes: package.index_files()?,
            launch: Some(launch_of(&command)),
            registers: true,
        })
    }

    /// The project's only program, or the only one with `contract` in its name.
    fn build_with_cargo(&self) -> Result<PathBuf, CommandError> {
        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--bins", "--message-format", "json-render-diagnostics"]);
        let built = cargo.current_dir(&self.directory).stderr(Stdio::inherit()).output();
        let built = built.map_err(|error| format!("failed to start cargo: {error}"))?;
        if !built.status.success() {
            return Err(format!("cargo build failed ({})", built.status).into());
        }
        let lines = built.stdout.split(|byte| *byte == b'\n');
        let messages = lines.filter_map(|line| serde_json::from_slice::<CargoMessage>(line).ok());
        let mut programs = Vec::from_iter(messages.filter_map(|message| message.executable));
        if programs.len() > 1 {
            programs.retain(|path| text(path.file_name().unwrap_or_default()).contains("contract"));
        }
        let unclear =
            "it is not clear which program is the contract; build it, and name it after `--`";
        let [program] = <[PathBuf; 1]>::try_from(programs).map_err(|_| unclear)?;
        Ok(program)
    }
}

fn launch_of(command: &Command) -> Launch {
    let set = command.get_envs().filter_map(|(name, value)| Some((text(name), text(value?))));
    Launch {
        program: command.get_program().into(),
        arguments: command.get_args().map(text).collect(),
        directory: command.get_current_dir().unwrap_or(Path::new(".")).to_owned(),
        variables: set.collect(),
    }
}

fn text(word: &OsStr) -> String {
    word.to_string_lossy().into_owned()
}
