//! `weft checkpoint`: states of a local network, to which it can go back.

use std::path::Path;
use std::time::Instant;

use clap::Subcommand;
use serde::Serialize;
use weft_local::checkpoint::{self, Done, Name, Summary};
use weft_model::text::report;

use crate::answer::{CommandError, Output, put};
use crate::table::Table;

/// The name of a checkpoint that was given none.
const DEFAULT_NAME: &str = "default";

/// What to do with checkpoints.
#[derive(Debug, Subcommand)]
pub enum CheckpointCommand {
    /// Save the network's ledgers, private data, contracts, identities and console. Its nodes restart.
    Save {
        /// Its name.
        #[arg(default_value = DEFAULT_NAME)]
        name: Name,
        /// Replace a checkpoint of this name.
        #[arg(long)]
        replace: bool,
    },
    /// Put the network back to a checkpoint. Everything that has happened since is lost.
    Restore {
        /// Its name.
        #[arg(default_value = DEFAULT_NAME)]
        name: Name,
    },
    /// List the checkpoints, the oldest first.
    List,
    /// Delete a checkpoint.
    Delete {
        /// Its name.
        name: Name,
    },
}

/// A checkpoint for programs.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CheckpointView<'a> {
    name: &'a str,
    saved_at: &'a str,
    bytes: u64,
}

impl<'a> From<&'a Summary> for CheckpointView<'a> {
    fn from(summary: &'a Summary) -> Self {
        Self { name: summary.name.as_str(), saved_at: &summary.saved_at, bytes: summary.bytes }
    }
}

pub(crate) async fn run(
    dir: &Path,
    command: CheckpointCommand,
    output: Output,
) -> Result<(), CommandError> {
    let begun = Instant::now();
    let weft = std::env::current_exe()?;
    match command {
        CheckpointCommand::Save { name, replace } => {
            // The save says what is wrong with the directory.
            let erased_below = crate::erasure::local::erased_below(dir).await.unwrap_or_default();
            let done = Box::pin(checkpoint::save(dir, &weft, &name, replace, erased_below)).await?;
            show_done(&done, "saved", begun, output)
        }
        CheckpointCommand::Restore { name } => {
            let done = Box::pin(checkpoint::restore(dir, &weft, &name)).await?;
            show_done(&done, "restored", begun, output)
        }
        CheckpointCommand::List => list(dir, output),
        CheckpointCommand::Delete { name } => {
            checkpoint::delete(dir, &name)?;
            eprintln!("deleted checkpoint {name}");
            Ok(())
        }
    }
}

fn show_done(done: &Done, verb: &str, begun: Instant, output: Output) -> Result<(), CommandError> {
    let name = &done.checkpoint.name;
    eprintln!("{verb} checkpoint {name} in {:.1} s", begun.elapsed().as_secs_f64());
    for contract in &done.changed_contracts {
        eprintln!(
            "{contract} has the checkpoint's package again; `weft up` deploys the present one"
        );
    }
    if !done.is_running {
        eprintln!("the network is stopped; `weft up` starts it");
    }
    output.structured(&CheckpointView::from(&done.checkpoint))?.map_or(Ok(()), |text| put(&text))
}

fn list(dir: &Path, output: Output) -> Result<(), CommandError> {
    let mut summaries = Vec::new();
    let mut failures = Vec::new();
    for found in checkpoint::list(dir)? {
        match found {
            Ok(summary) => summaries.push(summary),
            Err(error) => failures.push(report(&error)),
        }
    }
    let views: Vec<CheckpointView<'_>> = summaries.iter().map(CheckpointView::from).collect();
    put(&output.structured(&views)?.unwrap_or_else(|| table(&views)))?;
    if !failures.is_empty() {
        return Err(failures.join("\n").into());
    }
    if views.is_empty() && output == Output::Text {
        eprintln!("there are no checkpoints; `weft checkpoint save` makes one");
    }
    Ok(())
}

fn table(views: &[CheckpointView<'_>]) -> String {
    let mut table = Table::new(&["NAME", "SAVED", ">SIZE"]);
    for view in views {
        let saved_at = match view.saved_at.split_once('.') {
            Some((seconds, _)) => format!("{seconds}Z"),
            None => view.saved_at.to_owned(),
        };
        let size = format!("{:.1} MiB", view.bytes as f64 / f64::from(1 << 20));
        table.row(vec![view.name.to_owned(), saved_at, size]);
    }
    table.render()
}
