//! The check of a write-ahead log before RocksDB reads it.
//!
//! RocksDB's reader loops for ever at a header of a recycled type behind records of ordinary types:
//! it refuses the record without skipping it (`db/log_reader.cc`, `ReadPhysicalRecord`, 11.8). One
//! flipped bit turns an ordinary type into a recycled one. This store recycles no logs, so a header
//! of that kind is damage.
//!
//! The format is RocksDB's (its wiki, "Write Ahead Log File Format"): blocks of 32 KiB of records
//! that do not cross them, each with a checksum of 4 bytes, a length of 2 and a type of 1; the rest
//! at a block's end is too short for a header.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

const BLOCK_BYTES: usize = 32 * 1024;
const HEADER_BYTES: usize = 7;

/// Types of recycled records (`db/log_format.h`).
const RECYCLED: [u8; 6] = [5, 6, 7, 8, 11, 131];

/// The offset of the first header at which RocksDB would loop, if there is one.
pub(crate) fn first_recycled(path: &Path) -> io::Result<Option<u64>> {
    let mut file = File::open(path)?;
    let mut block = Vec::with_capacity(BLOCK_BYTES);
    let mut start = 0;
    loop {
        block.clear();
        file.by_ref().take(BLOCK_BYTES as u64).read_to_end(&mut block)?;
        if let Some(offset) = recycled_in(&block) {
            return Ok(Some(start + offset as u64));
        }
        if block.len() < BLOCK_BYTES {
            return Ok(None);
        }
        start += BLOCK_BYTES as u64;
    }
}

/// Follows the headers of a block up to the first malformed one, at which RocksDB drops the rest of
/// the block.
fn recycled_in(block: &[u8]) -> Option<usize> {
    let mut offset = 0;
    while let Some([_, _, _, _, low, high, kind, ..]) = block.get(offset..) {
        if RECYCLED.contains(kind) {
            return Some(offset);
        }
        let length = usize::from(u16::from_le_bytes([*low, *high]));
        if length == 0 && *kind == 0 {
            return None;
        }
        offset += HEADER_BYTES + length;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(kind: u8, payload: &[u8]) -> Vec<u8> {
        let length = u16::try_from(payload.len()).unwrap().to_le_bytes();
        [&[0; 4], &length[..], &[kind], payload].concat()
    }

    #[test]
    fn headers_are_followed_over_blocks() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("000001.log");
        let check = |bytes: &[u8], expected: Option<u64>| {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(first_recycled(&path).unwrap(), expected);
        };
        // The payload resembles a recycled record.
        let good = [record(1, &record(5, b"")), record(2, b"abc")].concat();
        check(b"", None);
        check(&good, None);
        check(&[&good[..], &record(5, b"")].concat(), Some(good.len() as u64));
        let mut block = record(1, &[7; BLOCK_BYTES - HEADER_BYTES - 3]);
        block.extend([0; 3]);
        check(&[&block[..], &good, &record(131, b"")].concat(), Some((32_768 + good.len()) as u64));
        check(&[&good[..], &[0; 50]].concat(), None);
        check(&good[..good.len() - 2], None);
    }
}
