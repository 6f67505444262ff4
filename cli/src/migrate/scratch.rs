//! The scratch ledger of one channel. `weft-node scratch` keeps it, because only that program has the
//! stores of a peer; this side supplies the blocks.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use prost::Message as _;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use weft_files::{PRIVATE, durable};
use weft_protos::common::Block;
use weft_types::ChannelId;
use weft_validation::comparison::{Compared, Message, Tally};

use crate::answer::CommandError;
use crate::installed;

const NODE: &str = "weft-node";
/// The file that says whose blocks the ledger has.
const ORIGIN: &str = "origin";
const LEDGER: &str = "ledger";

/// A directory with a scratch ledger.
pub(super) struct Scratch {
    directory: PathBuf,
}

/// The input of a comparison. Dropping it ends the comparison after the blocks so far.
pub(super) struct Input(ChildStdin);

/// The output of a comparison.
pub(super) struct Results {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Scratch {
    /// The ledger in a directory. One of another `origin` is deleted, because its results are not this
    /// node's.
    pub(super) fn open(directory: PathBuf, origin: &str) -> Result<Self, CommandError> {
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
    pub(super) fn delete(&self) -> Result<(), CommandError> {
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
    pub(super) async fn start(
        &self,
        channel: &ChannelId,
        snapshot: Option<&Path>,
    ) -> Result<(Input, Results, Tally), CommandError> {
        let program = installed::find(NODE)
            .ok_or("the check needs weft-node beside weft or on the path; install both")?;
        let mut command = Command::new(&program);
        command.args(["scratch", "--channel", channel.as_str(), "--ledger"]);
        command.arg(self.directory.join(LEDGER));
        if let Some(snapshot) = snapshot {
            command.arg("--snapshot").arg(snapshot);
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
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
    pub(super) async fn send(&mut self, block: &Block) -> bool {
        self.0.write_all(&block.encode_length_delimited_to_vec()).await.is_ok()
    }
}

impl Results {
    /// Waits for the end, after which the ledger is closed.
    pub(super) async fn finish(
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
