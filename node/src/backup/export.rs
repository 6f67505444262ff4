//! Reads the stores of a node that serves, each from a snapshot.

use std::{fs, io};

use anyhow::{Context, bail};
use weft_ledger::kv::column::DERIVED_COLUMNS;
use weft_ledger::kv::{Column, Direction, Entries, KeyRange, Kv, KvRead};
use weft_ledger_rocks::RocksKv;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{self, End, Entry, Store};

use super::shelf::{PAUSED, Shelf, UNFINISHED, is_store};
use crate::encryption::HEADER;

/// Most entries of a record.
const ENTRIES: usize = 1024;

/// Bytes from which a record is full.
const BYTES: usize = 512 * 1024;

/// Hands a copy to `send`, record by record. It blocks.
pub fn export(shelf: &Shelf, send: &impl Fn(Kind) -> anyhow::Result<()>) -> anyhow::Result<()> {
    for name in names(shelf).context("failed to list the stores")? {
        let directory = shelf.folder.join(&name);
        let store = match shelf.store(&name) {
            Some(store) => store,
            None if directory.join(PAUSED).exists() => {
                RocksKv::open(&directory, shelf.columns, shelf.options.clone())
                    .with_context(|| format!("failed to open the paused channel {name}"))?
            }
            None => bail!("{name} is not open"),
        };
        let snapshot = store.snapshot();
        let data_key = match fs::read(directory.join(HEADER)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            read => read.with_context(|| format!("failed to read the data key of {name}"))?,
        };
        send(Kind::Store(Store {
            name: name.clone(),
            data_key: data_key.into(),
            ..Store::default()
        }))?;
        for column in shelf.columns.iter().filter(|column| !DERIVED_COLUMNS.contains(column)) {
            entries(&*snapshot, *column, send).with_context(|| format!("failed to copy {name}"))?;
        }
    }
    send(Kind::End(End {}))
}

fn names(shelf: &Shelf) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    match fs::read_dir(&shelf.folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        found => {
            for entry in found? {
                names.extend(entry?.file_name().into_string().ok().filter(|name| is_store(name)));
            }
        }
    }
    // A join by a snapshot can take minutes, and its store is no ledger before the end.
    names.retain(|name| !shelf.folder.join(name).join(UNFINISHED).exists());
    Ok(names)
}

fn entries(
    store: &dyn KvRead,
    column: Column,
    send: &impl Fn(Kind) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let record =
        |entries| Kind::Entries(backup::Entries { column: column.name().to_owned(), entries });
    // So many values are in memory at once, and those of the state may be large as well.
    let at_once = if column.large_values() { 4 } else { 64 };
    let (mut entries, mut bytes) = (Vec::new(), 0);
    for entry in Entries::new(store, column, KeyRange::all(), Direction::Forward, at_once) {
        let (key, value) = entry?;
        bytes += key.len() + value.len();
        entries.push(Entry { key, value });
        if entries.len() == ENTRIES || bytes >= BYTES {
            send(record(std::mem::take(&mut entries)))?;
            bytes = 0;
        }
    }
    if entries.is_empty() { Ok(()) } else { send(record(entries)) }
}
