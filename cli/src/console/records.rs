//! `weft console backup` and `restore`: the records that cannot be rebuilt from the ledger, in the
//! sealed format of the operator's backups.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::{Args, Subcommand};
use futures::TryStreamExt as _;
use serde::Serialize;
use serde_json::Value;
use weft_archive::{Backup, Index, Keys, Repository, new_id};
use weft_base::report;
use weft_console::Options;
use weft_console::backup::{Direction, Heights, Port, Records, Time};
use weft_types::ChannelId;
use zeroize::Zeroizing;

use crate::answer::{CommandError, Output, UsageError, put};
use crate::network::Signals;

/// The first part of a backup's id, and the name of its only copy.
const NAME: &str = "console";

/// The commands on a console's records. They find its database and its peers as the console does.
#[derive(Debug, Subcommand)]
pub(super) enum RecordsCommand {
    /// Back up the audit log, idempotency keys and webhooks; the console may be running.
    Backup {
        /// The directory of the backups; it is created if it does not exist.
        #[arg(long, value_name = "DIR")]
        to: PathBuf,
        /// A file with the encryption key, as `openssl rand -hex 32` writes one.
        #[arg(long, value_name = "FILE")]
        keys: PathBuf,
    },
    /// Add a backup's audit log, idempotency keys and webhooks to the database of a stopped console.
    Restore {
        /// The directory of the backups.
        #[arg(long, value_name = "DIR")]
        from: PathBuf,
        /// A file with the backup's encryption key on one of its lines.
        #[arg(long, value_name = "FILE")]
        keys: PathBuf,
        /// The id of the backup; the newest when absent.
        #[arg(long, value_name = "ID")]
        backup: Option<String>,
        /// The number of blocks with which a ledger was restored, from where its webhooks go on at the
        /// latest; can be repeated. When absent, a peer's present height.
        #[arg(long, value_name = "CHANNEL=BLOCKS", value_parser = height)]
        height: Vec<(String, u64)>,
    },
    /// Serve nothing, and take the records from the operator.
    #[command(hide = true)]
    AwaitRecords,
}

/// The operator's port. It sets the variables, which an earlier release ignores.
#[derive(Clone, Debug, Args)]
pub(super) struct PortArgs {
    /// Where the operator copies the records.
    #[arg(long, hide = true, env = "WEFT_CONSOLE_BACKUP_LISTEN", requires = "backup_tls")]
    backup_listen: Option<String>,
    /// A directory with tls.crt, tls.key and ca.crt for that port.
    #[arg(long, hide = true, env = "WEFT_CONSOLE_BACKUP_TLS")]
    backup_tls: Option<PathBuf>,
}

impl PortArgs {
    pub(super) async fn start(
        self,
        options: &Options,
        direction: Direction,
    ) -> Result<Option<Port>, CommandError> {
        let Some((address, tls)) = self.backup_listen.zip(self.backup_tls) else { return Ok(None) };
        Ok(Some(Port::start(options, &address, &tls, direction).await?))
    }
}

#[derive(Serialize)]
struct Taken<'a> {
    id: &'a str,
    bytes: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Restored<'a> {
    id: &'a str,
    added_entries: u64,
    added_webhooks: u64,
}

pub(super) async fn run(
    command: RecordsCommand,
    options: &Options,
    port: PortArgs,
    output: Output,
    mut signals: Signals,
) -> Result<(), CommandError> {
    let is_endless = matches!(command, RecordsCommand::AwaitRecords);
    tokio::select! {
        done = carry_out(command, options, port, output) => done,
        () = signals.asked_to_end() => match is_endless {
            true => Ok(()),
            false => Err("it was ended before it was done; run it again".into()),
        },
    }
}

async fn carry_out(
    command: RecordsCommand,
    options: &Options,
    port: PortArgs,
    output: Output,
) -> Result<(), CommandError> {
    match command {
        RecordsCommand::Backup { to, keys } => back_up(options, &to, &keys, output).await,
        RecordsCommand::Restore { from, keys, backup, height } => {
            let keys = read_keys(&keys)?;
            let repository = Repository::folder(&from, "")?;
            let id = match backup {
                Some(id) => id,
                None if repository.ids(NAME).await?.is_empty() => {
                    return Err(format!("{} has no backup of a console", from.display()).into());
                }
                None => repository.newest(NAME).await?,
            };
            let backup = Backup { repository, id, keys };
            restore(options, &backup, height.into_iter().collect(), output).await
        }
        RecordsCommand::AwaitRecords => await_records(options, port).await,
    }
}

async fn back_up(
    options: &Options,
    directory: &Path,
    keys: &Path,
    output: Output,
) -> Result<(), CommandError> {
    let keys = read_keys(keys)?;
    let records = Records::open(options, Direction::Out).await?;
    fs::create_dir_all(directory)
        .map_err(|error| format!("failed to create {}: {error}", directory.display()))?;
    // With milliseconds of a fixed width, so that ids sort by time also within a second.
    let began = Time::from(weft_rpc::clock::now()).to_string();
    let repository = Repository::folder(directory, "")?;
    let backup = Backup { repository, id: new_id(NAME, &began)?, keys };
    let written = async {
        let segments = backup.write(records.export().err_into::<CommandError>()).await?;
        let bytes = segments.iter().map(|segment| segment.bytes).sum();
        let copies = [(NAME.to_owned(), segments)].into();
        backup.finish(&Index { contents: Value::Null, copies }).await?;
        Ok::<u64, CommandError>(bytes)
    };
    let bytes = match written.await {
        Ok(bytes) => bytes,
        Err(error) => {
            // Without an index it is no backup, so what stays only takes room.
            let _ = backup.repository.delete(&backup.id).await;
            return Err(error);
        }
    };
    let taken = Taken { id: &backup.id, bytes };
    let text = format!("backup {} was written, read back and checked\n", taken.id);
    put(&output.structured(&taken)?.unwrap_or(text))
}

async fn restore(
    options: &Options,
    backup: &Backup,
    heights: Heights,
    output: Output,
) -> Result<(), CommandError> {
    let id = &backup.id;
    let segments = backup.index::<Value>().await?.copies.remove(NAME);
    let segments =
        segments.ok_or_else(|| format!("backup {id} is not from `weft console backup`"))?;
    let records = Records::open(options, Direction::In).await?;
    let added = records.import(backup.read(segments), heights.clone()).await?;
    records.rewind_to_peers(options, &heights).await.map_err(|error| {
        format!(
            "the records are restored, but a webhook may be ahead of its ledger: {}; \
             run this again when a peer answers, or with --height",
            report(&error)
        )
    })?;
    let restored = Restored { id, added_entries: added.entries, added_webhooks: added.webhooks };
    let text = format!(
        "restored backup {id}; audit entries added: {}; webhooks added: {}\n",
        added.entries, added.webhooks
    );
    put(&output.structured(&restored)?.unwrap_or(text))
}

/// It goes on after an import, as the operator may repeat one whose answer it missed.
async fn await_records(options: &Options, port: PortArgs) -> Result<(), CommandError> {
    let port = port.start(options, Direction::In).await?;
    let port = port.ok_or(UsageError("await-records needs WEFT_CONSOLE_BACKUP_LISTEN"))?;
    put(&format!("waits for its records at {}\n", port.local_addr()))?;
    std::future::pending().await
}

fn read_keys(path: &Path) -> Result<Arc<Keys>, CommandError> {
    let failed = |why: String| format!("failed to read {}: {why}", path.display());
    let text = weft_ops::yaml_file::read(path).map_err(|error| failed(report(&error)))?;
    let keys = Keys::parse(&Zeroizing::new(text)).map_err(|error| failed(report(&error)))?;
    Ok(Arc::new(keys))
}

fn height(text: &str) -> Result<(String, u64), String> {
    let (channel, blocks) = text.split_once('=').ok_or("it must be like supply=120")?;
    let channel = ChannelId::new(channel).map_err(|error| error.to_string())?;
    let blocks = blocks.parse().ok().filter(|blocks| *blocks > 0);
    Ok((channel.to_string(), blocks.ok_or("a ledger has a whole number of blocks, at least 1")?))
}
