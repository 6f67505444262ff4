//! Cuts a copy into segments, so that a later copy of the same stores has mostly the same ones.
//!
//! Each store and each column begins a segment. Blocks are only appended, so their size decides where
//! a segment ends. Entries are inserted anywhere, so their keys decide.

use prost::Message as _;
use weft_crypto::sha256;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{Entries, Entry, Record};

/// The size from which a segment of blocks is full, and about the mean size of a segment of entries.
const SEGMENT_BYTES: usize = 4 << 20;
const MIN_BYTES: usize = SEGMENT_BYTES / 4;
const MAX_BYTES: usize = SEGMENT_BYTES * 2;

/// The limits of a record of entries, which is one message to a node.
const RECORD_ENTRIES: usize = 1024;
const RECORD_BYTES: usize = 512 << 10;

/// The content of a segment.
#[derive(Default)]
pub(crate) struct Piece {
    /// The store that begins here.
    pub store: Option<String>,
    pub plain: Vec<u8>,
}

#[derive(Default)]
pub(crate) struct Cutter {
    pub full: Vec<Piece>,
    open: Piece,
    /// The entries that are in no record yet.
    pending: Entries,
    pending_bytes: usize,
}

impl Cutter {
    pub(crate) fn push(&mut self, record: Record) {
        match record.kind {
            Some(Kind::Entries(Entries { column, entries })) => {
                if !self.pending.column.is_empty() && self.pending.column != column {
                    self.cut();
                }
                self.pending.column = column;
                entries.into_iter().for_each(|entry| self.push_entry(entry));
                return;
            }
            Some(Kind::Store(ref store)) => {
                self.cut();
                self.pending.column.clear();
                self.open.store = Some(store.name.clone());
            }
            _ => self.encode_pending(),
        }
        self.encode(&record);
        if self.open.plain.len() >= SEGMENT_BYTES {
            self.cut();
        }
    }

    /// Ends the open segment.
    pub(crate) fn cut(&mut self) {
        self.encode_pending();
        if !self.open.plain.is_empty() {
            self.full.push(std::mem::take(&mut self.open));
        }
    }

    fn push_entry(&mut self, entry: Entry) {
        self.pending_bytes += entry.encoded_len();
        let bytes = self.open.plain.len() + self.pending_bytes;
        let is_last = bytes >= MAX_BYTES || (bytes >= MIN_BYTES && is_boundary(&entry));
        self.pending.entries.push(entry);
        if is_last {
            self.cut();
        } else if self.pending.entries.len() >= RECORD_ENTRIES || self.pending_bytes >= RECORD_BYTES
        {
            self.encode_pending();
        }
    }

    fn encode_pending(&mut self) {
        let entries = std::mem::take(&mut self.pending.entries);
        self.pending_bytes = 0;
        if !entries.is_empty() {
            let column = self.pending.column.clone();
            self.encode(&Record { kind: Some(Kind::Entries(Entries { column, entries })) });
        }
    }

    fn encode(&mut self, record: &Record) {
        // A vector grows as needed.
        let _ = record.encode_length_delimited(&mut self.open.plain);
    }
}

/// The chance grows with the entry's size, so that segments have one mean size in every column.
fn is_boundary(entry: &Entry) -> bool {
    let drawn = sha256(&entry.key).first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
    drawn as usize % SEGMENT_BYTES < entry.encoded_len()
}
