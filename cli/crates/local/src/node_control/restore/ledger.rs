//! The ledgers of an orderer that does not run. `weft-node chain` reads and writes them.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use bytes::Bytes;
use prost::Message as _;
use tokio::process::Command;
use weft_files::durable::sync_directory;
use weft_model::text::report;
use weft_plan::restore::{ChainEnd, Loss, Restart};
use weft_protos::common::Block;
use weft_types::{ChannelId, Timestamp};

use crate::error::LocalError;
use crate::files::FileError;
use crate::nodes::{Node, node_program};

/// The directory of the ledgers, in a node's data directory.
const CHANNELS: &str = "channels";
/// The directory beside it for ledgers that the orderer must not use any more.
const SET_ASIDE: &str = "set-aside";

/// The channels of which an orderer has a ledger.
pub(super) fn channels(orderer: &Node) -> Vec<ChannelId> {
    let entries = fs::read_dir(orderer.data_dir().join(CHANNELS)).into_iter().flatten().flatten();
    entries.filter_map(|entry| ChannelId::new(entry.file_name().to_str()?).ok()).collect()
}

/// One channel's ledger at one orderer.
#[derive(Clone, Copy)]
pub(super) struct Ledger<'a> {
    /// The running `weft`, beside which the node's program is.
    pub(super) weft: &'a Path,
    pub(super) orderer: &'a Node,
    pub(super) channel: &'a ChannelId,
}

impl Ledger<'_> {
    /// The end of its chain; `None` if it has no block yet.
    pub(super) async fn end(self) -> Result<Option<ChainEnd>, LocalError> {
        let mut output = self.run(&["end"], Stdio::null(), Stdio::piped()).await?;
        if output.is_empty() {
            return Ok(None);
        }
        let mut next = || {
            Block::decode_length_delimited(&mut output)
                .map_err(|error| self.failed(&report(&error)))
        };
        let config = next()?;
        let last = next()?;
        ChainEnd::new(&config, &last).map(Some).map_err(|error| self.failed(&report(&error)))
    }

    /// One of its blocks.
    pub(super) async fn block(self, number: u64) -> Result<Block, LocalError> {
        let words = ["block", &number.to_string()];
        let output = self.run(&words, Stdio::null(), Stdio::piped()).await?;
        Block::decode_length_delimited(output).map_err(|error| self.failed(&report(&error)))
    }

    /// Writes its blocks from a number on into a file.
    pub(super) async fn export(self, from: u64, file: File) -> Result<(), LocalError> {
        self.run(&["blocks", &from.to_string()], Stdio::null(), file.into()).await.map(drop)
    }

    /// Appends those blocks of a file that it lacks. The orderer then votes as `restart` says.
    pub(super) async fn resume(
        self,
        blocks: File,
        restart: &Restart,
        loss: Loss,
    ) -> Result<(), LocalError> {
        let mut words = match restart {
            Restart::Together => vec!["resume"],
            Restart::BesideOthers(_) => vec!["resume", "--beside-others"],
            Restart::Suspended | Restart::WithoutLedger => {
                return self.run(&["suspend"], blocks.into(), Stdio::null()).await.map(drop);
            }
        };
        words.extend(loss.is_accepted().then_some("--accept-loss"));
        words.extend((loss == Loss::AtUnknown).then_some("--give-up-offered"));
        self.run(&words, blocks.into(), Stdio::null()).await.map(drop)
    }

    /// Takes the ledger from the orderer without deleting it. Returns where it is now.
    pub(super) fn set_aside(self, now: Timestamp) -> Result<PathBuf, FileError> {
        let ledgers = self.orderer.data_dir().join(CHANNELS);
        let kept = self.orderer.data_dir().join(SET_ASIDE);
        let path = ledgers.join(self.channel.as_str());
        let target = kept.join(format!("{}-{}", self.channel, now.seconds()));
        let rename = || -> io::Result<()> {
            weft_ops::private::make_folder(&kept)?;
            fs::rename(&path, &target)?;
            sync_directory(&kept)?;
            sync_directory(&ledgers)
        };
        rename().map_err(|source| FileError { action: "set aside", path, source })?;
        Ok(target)
    }

    async fn run(self, words: &[&str], input: Stdio, output: Stdio) -> Result<Bytes, LocalError> {
        let mut command = Command::new(node_program(self.weft));
        command.arg("chain").arg("--data-dir").arg(self.orderer.data_dir());
        command.arg("--channel").arg(self.channel.as_str()).args(words);
        command.stdin(input).stdout(output).stderr(Stdio::piped()).kill_on_drop(true);
        // `Command::output` would replace the file by a pipe.
        let child = command.spawn().map_err(|error| self.failed(&report(&error)))?;
        let ended = child.wait_with_output().await.map_err(|error| self.failed(&report(&error)))?;
        if !ended.status.success() {
            let said = String::from_utf8_lossy(&ended.stderr);
            return Err(self.failed(&format!("{} ({})", said.trim(), ended.status)));
        }
        Ok(ended.stdout.into())
    }

    fn failed(self, why: &str) -> LocalError {
        let directory = self.orderer.data_dir().join(CHANNELS).join(self.channel.as_str());
        let what = format!(
            "failed to use the copied ledger of {} in {}: {why}\nput another copy back, or move \
             that directory away",
            self.orderer.name,
            directory.display()
        );
        LocalError::Channel { channel: self.channel.clone(), what }
    }
}
