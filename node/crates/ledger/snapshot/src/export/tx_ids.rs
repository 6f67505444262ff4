//! The ids of all transactions, by length and then in byte order.
//!
//! The store has them in byte order, which is the same while all have one length. An invalid
//! transaction can have any id; then the file is written again, in several passes.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use bytes::Bytes;
use weft_ledger::kv::column::TRANSACTIONS;
use weft_ledger::kv::{Direction, Entries, KeyRange, KvRead};

use super::output::Output;
use crate::error::SnapshotError;
use crate::file::Writer;
use crate::layout::TX_IDS;
use crate::progress::Progress;

/// Ids that are read at once.
const CHUNK: usize = 1024;

/// Memory for ids of several lengths that one pass sorts.
const SORTED_BYTES: usize = 16 * 1024 * 1024;

pub(super) fn write(store: &dyn KvRead, output: &mut Output<'_>) -> Result<(), SnapshotError> {
    let progress = output.progress;
    let mut all = ids(store, progress).peekable();
    if all.peek().is_none() {
        return Ok(());
    }
    let mut files = output.begin(TX_IDS)?;
    let mut by_length: BTreeMap<usize, usize> = BTreeMap::new();
    for id in all {
        let id = id?;
        *by_length.entry(id.len()).or_default() += 1;
        if by_length.len() == 1 {
            files.data.bytes(&id)?;
        }
    }
    if by_length.len() > 1 {
        files = output.begin(TX_IDS)?;
        for lengths in passes(&by_length) {
            write_lengths(ids(store, progress), &lengths, &mut files.data)?;
        }
    }
    files.counts.number(by_length.values().sum::<usize>() as u64);
    output.finish(files)
}

fn ids(
    store: &dyn KvRead,
    progress: &Progress,
) -> impl Iterator<Item = Result<Bytes, SnapshotError>> {
    Entries::new(store, TRANSACTIONS, KeyRange::all(), Direction::Forward, CHUNK).map(|entry| {
        // A pass that writes little can be stopped too.
        progress.advance(0)?;
        Ok(entry?.0)
    })
}

/// The lengths of each pass: one alone, or as many as fit the memory.
fn passes(by_length: &BTreeMap<usize, usize>) -> Vec<RangeInclusive<usize>> {
    let mut passes: Vec<RangeInclusive<usize>> = Vec::new();
    let mut pass_bytes = 0_usize;
    for (&length, &count) in by_length {
        let bytes = count.saturating_mul(length + size_of::<Bytes>());
        pass_bytes = pass_bytes.saturating_add(bytes);
        match passes.last_mut() {
            Some(last) if pass_bytes <= SORTED_BYTES => *last = *last.start()..=length,
            _ => {
                passes.push(length..=length);
                pass_bytes = bytes;
            }
        }
    }
    passes
}

fn write_lengths(
    ids: impl Iterator<Item = Result<Bytes, SnapshotError>>,
    lengths: &RangeInclusive<usize>,
    data: &mut Writer<'_>,
) -> Result<(), SnapshotError> {
    let mut longer = Vec::new();
    for id in ids {
        let id = id?;
        if id.len() == *lengths.start() {
            data.bytes(&id)?;
        } else if lengths.contains(&id.len()) {
            longer.push(id);
        }
    }
    longer.sort_by_key(Bytes::len);
    longer.iter().try_for_each(|id| data.bytes(id))
}

#[cfg(test)]
mod tests {
    use super::passes;

    #[test]
    fn rare_lengths_share_a_pass_and_the_common_one_is_never_held_in_memory() {
        let by_length = [(1, 5), (9, 5), (64, 1_000_000), (65, 1), (900, 1)].into();
        assert_eq!(passes(&by_length), [1..=9, 64..=64, 65..=900]);
    }
}
