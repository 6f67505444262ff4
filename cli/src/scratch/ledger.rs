//! The scratch ledger of one channel. `weft-node scratch` keeps it, because only that program has the
//! stores of a peer; this side supplies the blocks.

use std::fs::{self, TryLockError};
use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use prost::Message as _;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use weft_files::{PRIVATE, durable};
use weft_protos::common::Block;
use weft_types::{BlockNumber, ChannelId};
use weft_validation::comparison::{Compared, Message, Tally};

use crate::answer::CommandError;
use crate::installed;

const NODE: &str = "weft-node";
/// The file that says whose blocks the ledger has.
const ORIGIN: &str = "origin";
const LEDGER: &str = "ledger";

/// A directory with a scratch ledger.
pub(crate) struct Scratch {
    directory: PathBuf,
}

/// The contracts that run the transactions of a comparison again.
pub(crate) struct Replaying<'a> {
    /// The file with their plan.
    pub plan: &'a Path,
    /// Whether their output reaches the user.
    pub shows_output: bool,
}

/// The input of a comparison. Dropping it ends the comparison after the blocks so far.
pub(crate) struct Input(ChildStdin);

/// The output of a comparison.
pub(crate) struct Results {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Scratch {
    /// The ledger in a directory. One of another `origin` is deleted, because its results are not this
    /// node's.
    pub(crate) fn open(directory: PathBuf, origin: &str) -> Result<Self, CommandError> {
        let scratch = Self { directory };
        let file = scratch.directory.join(ORIGIN);
        if fs::read(&file).is_ok_and(|stored| stored == origin.as_bytes()) {
            return Ok(scratch);
        }
        scratch.delete()?;
        fs::create_dir_all(&scratch.directory)
            .and_then(|()| durable::replace(&file, origin.as_bytes(), PRIVATE))
            .map_err(|error| format!("failed to write {}: {error}", file.display()))?;
        Ok(scratch)
    }

    /// Deletes the origin first, so that no part of a ledger is ever continued.
    pub(crate) fn delete(&self) -> Result<(), CommandError> {
        let is_gone = |result: std::io::Result<()>| match result {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(format!("failed to delete {}: {error}", self.directory.display()))
            }
            _ => Ok(()),
        };
        is_gone(fs::remove_file(self.directory.join(ORIGIN)))?;
        Ok(is_gone(fs::remove_dir_all(&self.directory))?)
    }

    /// Starts a comparison, and returns how far earlier ones have come.
    pub(crate) async fn start(
        &self,
        channel: &ChannelId,
        snapshot: Option<&Path>,
        has_couchdb: bool,
        replaying: Option<Replaying<'_>>,
    ) -> Result<(Input, Results, Tally), CommandError> {
        let program = installed::find(NODE)
            .ok_or("this command needs weft-node beside weft or on the path; install both")?;
        let mut command = Command::new(&program);
        command.args(["scratch", "--channel", channel.as_str(), "--ledger"]);
        command.arg(self.directory.join(LEDGER));
        if let Some(snapshot) = snapshot {
            command.arg("--snapshot").arg(snapshot);
        }
        command.args(has_couchdb.then_some("--couchdb"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        if let Some(Replaying { plan, shows_output }) = replaying {
            command.arg("--replay").arg(plan);
            if shows_output {
                command.stderr(Stdio::inherit());
            }
        }
        // Ctrl-C must reach this program alone, which then ends the input.
        let spawned = command.process_group(0).kill_on_drop(true).spawn();
        let mut child =
            spawned.map_err(|error| format!("failed to start {}: {error}", program.display()))?;
        let (input, output) =
            child.stdin.take().zip(child.stdout.take()).ok_or("failed to connect to weft-node")?;
        let mut results = Results { child, lines: BufReader::new(output).lines() };
        match results.next().await? {
            Message::Progress(tally) => Ok((Input(input), results, tally)),
            Message::End(_) => Err("weft-node ended before it began".into()),
        }
    }
}

impl Input {
    /// `false` if the comparison has ended; its results say why.
    pub(crate) async fn send(&mut self, block: &Block) -> bool {
        self.0.write_all(&block.encode_length_delimited_to_vec()).await.is_ok()
    }
}

impl Results {
    /// Waits for the end, after which the ledger is closed.
    pub(crate) async fn finish(
        mut self,
        on_progress: impl Fn(&Tally),
    ) -> Result<Compared, CommandError> {
        loop {
            match self.next().await? {
                Message::Progress(tally) => on_progress(&tally),
                Message::End(compared) => {
                    self.child.wait().await?;
                    return Ok(compared);
                }
            }
        }
    }

    async fn next(&mut self) -> Result<Message, CommandError> {
        let Some(line) = self.lines.next_line().await? else { return Err(self.failure().await) };
        let other = |error| format!("weft-node is not of this version of weft: {error}");
        Ok(serde_json::from_str(&line).map_err(other)?)
    }

    async fn failure(&mut self) -> CommandError {
        let mut text = String::new();
        if let Some(errors) = &mut self.child.stderr {
            let _ = tokio::io::AsyncReadExt::read_to_string(errors, &mut text).await;
        }
        match (text.trim().trim_start_matches("error: "), self.child.wait().await) {
            ("", Ok(status)) => format!("weft-node ended early ({status})").into(),
            (reason, _) => reason.into(),
        }
    }
}

/// Two commands in one directory would delete each other's ledgers. `flag` chooses another directory.
pub(crate) fn lock(path: &Path, command: &str, flag: &str) -> Result<fs::File, CommandError> {
    let directory = fs::File::open(path)?;
    let name = path.display();
    match directory.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            return Err(format!("another {command} uses {name}; choose another with {flag}").into());
        }
        // Some network file systems lock no directory.
        Err(TryLockError::Error(error)) => {
            eprintln!("warning: failed to lock {name} ({error}); run no second {command} there");
        }
    }
    Ok(directory)
}

/// A hidden bar for the blocks of a channel. A terminal shows it once it is added to a `MultiProgress`.
pub(crate) fn progress_bar(channel: &ChannelId, blocks: Range<BlockNumber>) -> ProgressBar {
    let style = ProgressStyle::with_template("{msg} {wide_bar} block {pos} of {len}, {eta} left");
    let bar = ProgressBar::hidden()
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
        .with_message(channel.to_string())
        .with_position(blocks.start)
        .with_finish(ProgressFinish::AndClear);
    bar.set_length(blocks.end);
    bar.reset_eta();
    bar
}
