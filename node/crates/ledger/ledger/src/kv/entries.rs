//! Iterates over a range of any size.

use bytes::Bytes;

use super::column::Column;
use super::error::KvError;
use super::range::{Direction, KeyRange};
use super::store::{Entry, KvRead};

/// Iterates over a range a few entries at a time, so that memory stays bounded.
///
/// On a snapshot the entries are consistent; on a store with concurrent writes each chunk is
/// consistent by itself. Ends after an error.
pub struct Entries<'a> {
    reader: &'a dyn KvRead,
    column: Column,
    left: KeyRange,
    direction: Direction,
    chunk: usize,
    ready: std::vec::IntoIter<Entry>,
    done: bool,
}

impl<'a> Entries<'a> {
    /// Reads `range` in chunks of `chunk` entries (at least one).
    pub fn new<K, V>(
        reader: &'a dyn KvRead,
        column: Column<K, V>,
        range: KeyRange,
        direction: Direction,
        chunk: usize,
    ) -> Self {
        let (chunk, ready) = (chunk.max(1), Vec::new().into_iter());
        let column = column.raw();
        Self { reader, column, left: range, direction, chunk, ready, done: false }
    }

    fn fill(&mut self) -> Result<(), KvError> {
        let entries = self.reader.scan(self.column, &self.left, self.direction, self.chunk)?;
        debug_assert!(
            entries.is_sorted_by(|(one, _), (next, _)| match self.direction {
                Direction::Forward => one < next,
                Direction::Reverse => one > next,
            }),
            "a store returns a range in order"
        );
        self.done = entries.len() < self.chunk;
        if let Some((key, _)) = entries.last() {
            match self.direction {
                Direction::Forward => self.left.start = Some(successor(key)),
                Direction::Reverse => self.left.end = Some(key.clone()),
            }
        }
        self.ready = entries.into_iter();
        Ok(())
    }
}

impl Iterator for Entries<'_> {
    type Item = Result<Entry, KvError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(entry) = self.ready.next() {
            return Some(Ok(entry));
        }
        if self.done {
            return None;
        }
        if let Err(error) = self.fill() {
            self.done = true;
            return Some(Err(error));
        }
        self.ready.next().map(Ok)
    }
}

/// The smallest key after `key`.
fn successor(key: &[u8]) -> Bytes {
    let mut next = Vec::with_capacity(key.len() + 1);
    next.extend_from_slice(key);
    next.push(0);
    next.into()
}
