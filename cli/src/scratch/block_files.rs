//! Reads the blocks of a channel from the files of a Fabric node (Fabric: common/ledger/blkstorage).
//!
//! The files `blockfile_000000`, … have the blocks in order, each behind its length. A block is its
//! number, data hash and previous hash, then its transactions and its metadata, each behind their count.
//! Numbers are varints, and byte strings follow their lengths.

use std::fs::{self, File};
use std::io::{self, BufReader, Read as _};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use prost::encoding::decode_varint;
use weft_protos::common::{Block, BlockData, BlockHeader, BlockMetadata};
use weft_types::BlockNumber;

const FILE_PREFIX: &str = "blockfile_";
const MAX_VARINT_BYTES: usize = 10;
/// Five times the largest message that Fabric's nodes take by default.
const MAX_BLOCK_BYTES: u64 = 512 << 20;

/// The files cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BlockFileError {
    #[error("failed to read {}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{} is damaged at byte {offset}", path.display())]
    Damaged { path: PathBuf, offset: u64 },
    #[error("the block at byte {offset} of {} is above the limit of 512 MiB", path.display())]
    TooLarge { path: PathBuf, offset: u64 },
    #[error("no file in {} has block {number}", directory.display())]
    Missing { directory: PathBuf, number: BlockNumber },
}

/// The block files of one channel.
pub(crate) struct BlockFiles {
    directory: PathBuf,
    /// The files that have a whole block, each with the number of its first one.
    files: Vec<(BlockNumber, PathBuf)>,
    /// The number after the last whole block; 0 without one.
    pub height: BlockNumber,
    /// The bytes after that block. A node that was killed leaves some, and drops them at its start.
    pub torn_bytes: u64,
}

/// Blocks in their order.
pub(crate) struct BlockReader {
    directory: PathBuf,
    file: BlockFile,
    later: std::vec::IntoIter<PathBuf>,
    next: BlockNumber,
}

impl BlockFiles {
    /// Reads the beginning of each file, and passes through the last one.
    pub(crate) fn open(directory: &Path) -> Result<Self, BlockFileError> {
        let mut opened =
            Self { directory: directory.to_owned(), files: Vec::new(), height: 0, torn_bytes: 0 };
        for path in paths(directory)? {
            let mut file = BlockFile::open(&path)?;
            match file.next_block()? {
                Some(first) => opened.files.push((number_of(&first), path)),
                None => opened.torn_bytes = file.length,
            }
        }
        if let Some((first, path)) = opened.files.last() {
            let mut file = BlockFile::open(path)?;
            opened.height = *first;
            while file.skip_block()? {
                opened.height = opened.height.saturating_add(1);
            }
            opened.torn_bytes += file.length - file.offset;
        }
        Ok(opened)
    }

    /// The number of the first block; `None` without one.
    pub(crate) fn first(&self) -> Option<BlockNumber> {
        self.files.first().map(|(number, _)| *number)
    }

    /// The blocks from one on.
    pub(crate) fn read_from(&self, number: BlockNumber) -> Result<BlockReader, BlockFileError> {
        let directory = self.directory.clone();
        let Some(position) = self.files.iter().rposition(|(first, _)| *first <= number) else {
            return Err(BlockFileError::Missing { directory, number });
        };
        let (first, path) = &self.files[position];
        let mut file = BlockFile::open(path)?;
        for _ in *first..number {
            if !file.skip_block()? {
                return Err(BlockFileError::Missing { directory, number });
            }
        }
        let later: Vec<_> =
            self.files[position + 1..].iter().map(|(_, path)| path.clone()).collect();
        Ok(BlockReader { directory, file, later: later.into_iter(), next: number })
    }
}

impl BlockReader {
    /// The next block. There must be one.
    pub(crate) fn next_block(&mut self) -> Result<Block, BlockFileError> {
        loop {
            let found = self.file.next_block()?;
            if found.is_none()
                && let Some(path) = self.later.next()
            {
                self.file = BlockFile::open(&path)?;
                continue;
            }
            let number = self.next;
            self.next = number.saturating_add(1);
            let missing = || BlockFileError::Missing { directory: self.directory.clone(), number };
            return found.filter(|block| number_of(block) == number).ok_or_else(missing);
        }
    }
}

fn paths(directory: &Path) -> Result<Vec<PathBuf>, BlockFileError> {
    let failed = |source| BlockFileError::Read { path: directory.to_owned(), source };
    let mut numbered = Vec::new();
    for entry in fs::read_dir(directory).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let name = entry.file_name();
        let suffix = name.to_str().and_then(|name| name.strip_prefix(FILE_PREFIX));
        if let Some(number) = suffix.and_then(|suffix| suffix.parse::<u64>().ok()) {
            numbered.push((number, entry.path()));
        }
    }
    numbered.sort();
    Ok(numbered.into_iter().map(|(_, path)| path).collect())
}

struct BlockFile {
    path: PathBuf,
    reader: BufReader<File>,
    length: u64,
    /// The end of the last whole block that was passed.
    offset: u64,
}

impl BlockFile {
    fn open(path: &Path) -> Result<Self, BlockFileError> {
        let failed = |source| BlockFileError::Read { path: path.to_owned(), source };
        // Opening a pipe would wait for ever.
        let metadata = fs::metadata(path).map_err(failed)?;
        if !metadata.is_file() {
            return Err(failed(io::Error::other("it is not a regular file")));
        }
        let reader = BufReader::new(File::open(path).map_err(failed)?);
        Ok(Self { path: path.to_owned(), reader, length: metadata.len(), offset: 0 })
    }

    fn next_block(&mut self) -> Result<Option<Block>, BlockFileError> {
        let offset = self.offset;
        let Some(length) = self.begin_block()? else { return Ok(None) };
        let mut bytes = vec![0; length as usize];
        self.reader.read_exact(&mut bytes).map_err(|source| self.failed(source))?;
        let damaged = || BlockFileError::Damaged { path: self.path.clone(), offset };
        decode_block(bytes.into()).map(Some).ok_or_else(damaged)
    }

    fn skip_block(&mut self) -> Result<bool, BlockFileError> {
        let Some(length) = self.begin_block()? else { return Ok(false) };
        self.reader.seek_relative(length.into()).map_err(|source| self.failed(source))?;
        Ok(true)
    }

    /// Reads the length of the next block; `None` if the file ends before the block does.
    fn begin_block(&mut self) -> Result<Option<u32>, BlockFileError> {
        let mut prefix = Vec::new();
        while prefix.last().is_none_or(|byte| *byte >= 0x80) && prefix.len() < MAX_VARINT_BYTES {
            let mut byte = [0];
            if self.reader.read(&mut byte).map_err(|source| self.failed(source))? == 0 {
                return Ok(None);
            }
            prefix.extend(byte);
        }
        let offset = self.offset;
        let length = decode_varint(&mut prefix.as_slice()).ok().filter(|length| *length > 0);
        let length =
            length.ok_or_else(|| BlockFileError::Damaged { path: self.path.clone(), offset })?;
        let end = length.saturating_add(offset + prefix.len() as u64);
        if end > self.length {
            return Ok(None);
        }
        self.offset = end;
        let length = u32::try_from(length).ok().filter(|_| length <= MAX_BLOCK_BYTES);
        length.map(Some).ok_or_else(|| BlockFileError::TooLarge { path: self.path.clone(), offset })
    }

    fn failed(&self, source: io::Error) -> BlockFileError {
        BlockFileError::Read { path: self.path.clone(), source }
    }
}

fn decode_block(mut bytes: Bytes) -> Option<Block> {
    let number = decode_varint(&mut bytes).ok()?;
    let data_hash = take_string(&mut bytes)?;
    let previous_hash = take_string(&mut bytes)?;
    let data = take_strings(&mut bytes)?;
    let metadata = take_strings(&mut bytes)?;
    bytes.is_empty().then_some(Block {
        header: Some(BlockHeader { number, previous_hash, data_hash }),
        data: Some(BlockData { data }),
        metadata: Some(BlockMetadata { metadata }),
    })
}

fn take_strings(bytes: &mut Bytes) -> Option<Vec<Bytes>> {
    (0..decode_varint(bytes).ok()?).map(|_| take_string(bytes)).collect()
}

fn take_string(bytes: &mut Bytes) -> Option<Bytes> {
    let length = usize::try_from(decode_varint(bytes).ok()?).ok()?;
    (length <= bytes.len()).then(|| bytes.split_to(length))
}

fn number_of(block: &Block) -> BlockNumber {
    block.header.as_ref().map_or(0, |header| header.number)
}

#[cfg(test)]
mod tests {
    use weft_testkit::block_file::encode;

    use super::*;

    fn block(number: u64) -> Block {
        let data = vec![Bytes::from(vec![7; 200]), Bytes::new()];
        weft_types::block::new(weft_testkit::suite(), number, "before".into(), data)
    }

    fn write(directory: &Path, files: &[(&str, Vec<u8>)]) -> Result<BlockFiles, BlockFileError> {
        for (suffix, bytes) in files {
            fs::write(directory.join(format!("{FILE_PREFIX}{suffix}")), bytes).unwrap();
        }
        BlockFiles::open(directory)
    }

    fn file(numbers: std::ops::Range<u64>) -> Vec<u8> {
        numbers.flat_map(|number| encode(&block(number))).collect()
    }

    #[test]
    fn blocks_are_read_from_any_number_across_files() {
        let directory = tempfile::tempdir().unwrap();
        let files = [("999999", file(5..8)), ("1000000", file(8..10)), ("000001.bak", file(0..1))];
        let files = write(directory.path(), &files).unwrap();
        assert_eq!((files.first(), files.height, files.torn_bytes), (Some(5), 10, 0));
        for from in 5..10 {
            let mut reader = files.read_from(from).unwrap();
            (from..10).for_each(|number| assert_eq!(reader.next_block().unwrap(), block(number)));
            assert!(matches!(reader.next_block(), Err(BlockFileError::Missing { number: 10, .. })));
        }
        assert!(files.read_from(4).is_err() && files.read_from(11).is_err());
    }

    #[test]
    fn a_torn_end_is_counted_at_every_length() {
        let whole = file(0..2);
        let last = file(2..3);
        for length in 0..last.len() {
            let torn = &last[..length];
            for files in [
                vec![("000000", [&whole, torn].concat())],
                vec![("000000", whole.clone()), ("000001", torn.to_vec())],
            ] {
                let directory = tempfile::tempdir().unwrap();
                let files = write(directory.path(), &files).unwrap();
                assert_eq!((files.height, files.torn_bytes), (2, length as u64));
            }
        }
    }

    #[test]
    fn a_gap_and_damage_are_errors() {
        let directory = tempfile::tempdir().unwrap();
        let files =
            write(directory.path(), &[("000000", file(0..1)), ("000002", file(4..5))]).unwrap();
        let mut reader = files.read_from(0).unwrap();
        reader.next_block().unwrap();
        assert!(matches!(reader.next_block(), Err(BlockFileError::Missing { number: 1, .. })));
        for bytes in [vec![0; 64], vec![0xff; 64], vec![3, 0, 0xff, 0x7f]] {
            let damaged = write(directory.path(), &[("000000", bytes)]);
            assert!(matches!(damaged, Err(BlockFileError::Damaged { offset: 0, .. })));
        }
    }
}
