//! Many entries of one column, for filling a store.

use super::batch::Batch;
use super::column::Column;

/// Stored keys and values in one buffer. A store takes them fastest in the order of their keys.
#[derive(Debug)]
pub struct Bulk {
    column: Column,
    bytes: Vec<u8>,
    /// Where each entry begins, where its value begins, and where it ends.
    bounds: Vec<[usize; 3]>,
}

impl Bulk {
    /// No entries yet.
    pub fn new<K, V>(column: Column<K, V>) -> Self {
        Self { column: column.raw(), bytes: Vec::new(), bounds: Vec::new() }
    }

    /// The column.
    pub fn column(&self) -> Column {
        self.column
    }

    /// Adds an entry. Of two with one key, the later one wins.
    pub fn push(&mut self, key: &[u8], value: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value);
        self.bounds.push([start, start + key.len(), self.bytes.len()]);
    }

    /// The memory that the entries take.
    pub fn size(&self) -> usize {
        self.bytes.len() + size_of_val(self.bounds.as_slice())
    }

    /// Keys and values, in the order in which they were added.
    pub fn entries(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        (self.bounds.iter())
            .map(|&[start, middle, end]| (&self.bytes[start..middle], &self.bytes[middle..end]))
    }

    /// The same entries as an ordinary write.
    pub fn to_batch(&self) -> Batch {
        let mut batch = Batch::new();
        for (key, value) in self.entries() {
            batch.put(self.column, key.to_vec(), value.to_vec());
        }
        batch
    }
}
