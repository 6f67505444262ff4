//! Snapshots in directories of this machine.

use std::path::Path;

use indicatif::HumanBytes;
use serde::Serialize;
use weft_base::report;
use weft_snapshot::{Difference, Item, Metadata, Snapshot, SnapshotError, Stored, bundle_of};

use super::bar::watched;
use crate::answer::{CommandError, Output, put};
use crate::table::Table;

/// What a whole snapshot holds.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Verified {
    channel: String,
    block: u64,
    hash: String,
    members: Vec<String>,
    keys: u64,
    private_keys: u64,
    transactions: u64,
    bytes: u64,
}

impl Verified {
    pub(super) fn print(&self, output: Output) -> Result<(), CommandError> {
        let Self { channel, block, hash, keys, private_keys, transactions, .. } = self;
        let text = format!(
            "the snapshot of {channel} at block {block} is whole\n\
             hash          {hash}\n\
             members       {}\n\
             keys          {keys}\n\
             private keys  {private_keys}, as hashes\n\
             transactions  {transactions}\n\
             size          {}\n",
            self.members.join(", "),
            HumanBytes(self.bytes)
        );
        put(&output.structured(self)?.unwrap_or(text))
    }
}

fn failed(directory: &Path, error: &SnapshotError) -> CommandError {
    format!("{}: {}", directory.display(), report(error)).into()
}

/// A snapshot, and its size.
fn open(directory: &Path) -> Result<(Snapshot, u64), CommandError> {
    let opened = Stored::at(directory.to_owned())
        .and_then(|stored| Ok((Snapshot::open(stored.path)?, stored.bytes)));
    opened.map_err(|error| failed(directory, &error))
}

pub(super) fn verify(directory: &Path, expected: Option<&str>) -> Result<Verified, CommandError> {
    let (snapshot, bytes) = open(directory)?;
    let metadata = snapshot.metadata();
    let hash = metadata.hash.to_string();
    if let Some(expected) = expected.filter(|expected| !hash.eq_ignore_ascii_case(expected.trim()))
    {
        return Err(format!("the snapshot has the hash {hash}, not {expected}").into());
    }
    let mut config = None;
    let read = watched("checking", bytes, |progress| {
        snapshot.read(progress, |item| {
            if let Item::Config(found) = item {
                config = Some(found);
            }
            Ok(())
        })
    });
    let contents = read.map_err(|error| failed(directory, &error))?;
    let config = bundle_of(&metadata.channel, &config.ok_or("the snapshot has no config")?)?;
    let members = config.application().into_iter().flat_map(|group| group.msp_ids());
    Ok(Verified {
        channel: metadata.channel.to_string(),
        block: metadata.last_block,
        hash,
        members: members.map(ToString::to_string).collect(),
        keys: contents.keys,
        private_keys: contents.hashes,
        transactions: contents.transactions,
        bytes,
    })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Compared {
    differences: Vec<Row>,
    has_more: bool,
}

#[derive(Serialize)]
struct Row {
    record: String,
    first: Option<String>,
    second: Option<String>,
}

pub(super) fn compare(
    directories: [&Path; 2],
    limit: usize,
    output: Output,
) -> Result<(), CommandError> {
    let (first, first_bytes) = open(directories[0])?;
    let (second, second_bytes) = open(directories[1])?;
    let passes = if first.metadata().files == second.metadata().files { 1 } else { 2 };
    let comparison = watched("comparing", passes * (first_bytes + second_bytes), |progress| {
        weft_snapshot::compare([&first, &second], limit, progress)
    });
    let comparison = comparison.map_err(|(side, error)| failed(directories[side], &error))?;
    let mut differences = chain_differences(first.metadata(), second.metadata());
    for Difference { record, sides: [first, second] } in comparison.differences {
        differences.push(Row { record, first, second });
    }
    let compared = Compared { differences, has_more: comparison.has_more };
    put(&output.structured(&compared)?.unwrap_or_else(|| compared.text()))?;
    if compared.differences.is_empty() {
        return Ok(());
    }
    if first.metadata().database != second.metadata().database {
        eprintln!("note: they are of different state databases, and CouchDB rewrites JSON values");
    }
    Err("the snapshots differ".into())
}

fn chain_differences(first: &Metadata, second: &Metadata) -> Vec<Row> {
    let facts = |metadata: &Metadata| {
        [
            ("channel", Some(metadata.channel.to_string())),
            ("last block", Some(metadata.last_block.to_string())),
            ("hash of the last block", Some(metadata.last_hash.to_string())),
            ("hash of the block before", metadata.previous_hash.map(|hash| hash.to_string())),
            ("commit hash", metadata.commit_hash.map(|hash| hash.to_string())),
        ]
    };
    (facts(first).into_iter().zip(facts(second)))
        .filter(|(first, second)| first != second)
        .map(|((record, first), (_, second))| Row { record: record.to_owned(), first, second })
        .collect()
}

impl Compared {
    fn text(&self) -> String {
        if self.differences.is_empty() {
            return "the snapshots have the same chain and the same records\n".to_owned();
        }
        let cell = |side: &Option<String>| format!("{:.40}", side.as_deref().unwrap_or("absent"));
        let mut table = Table::new(&["FIRST", "SECOND", "RECORD"]);
        for row in &self.differences {
            table.row(vec![cell(&row.first), cell(&row.second), format!("{:.200}", row.record)]);
        }
        table.render() + if self.has_more { "and more; raise --limit to see them\n" } else { "" }
    }
}
