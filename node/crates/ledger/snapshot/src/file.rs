//! The binary files: a version byte, then varints and byte strings that follow their length
//! (Fabric: common/ledger/snapshot/file.go). They are hashed as they pass.

use std::fs::File;
use std::io::{self, Read, Write as _};
use std::path::{Path, PathBuf};

use bytes::{Buf as _, Bytes};
use prost::Message;
use prost::encoding::{decode_varint, encode_varint};
use weft_crypto::{Digest, Hasher, Suite};

use crate::error::SnapshotError;
use crate::progress::Progress;

const VERSION: u64 = 1;
const MIB: usize = 1024 * 1024;
const BUFFER_BYTES: usize = MIB / 4;
const MAX_VARINT_BYTES: usize = 10;

/// The longest record. It is above the largest message of Fabric, which any value has been in.
const MAX_RECORD_BYTES: usize = 128 * MIB;

/// A commit's sync can wait for all unsynced data of the file system, so there is never much.
const SYNC_BYTES: usize = 4 * MIB;

/// The space that an export leaves free: a ledger on a full disk stops.
const RESERVE_BYTES: usize = 128 * MIB;

/// The format has SHA-256, whatever hashes the chain.
fn hasher() -> Hasher {
    Suite::P256Sha256.hasher()
}

pub(crate) struct Writer<'a> {
    path: PathBuf,
    file: File,
    buffer: Vec<u8>,
    unsynced_bytes: usize,
    hasher: Hasher,
    progress: &'a Progress,
}

impl<'a> Writer<'a> {
    pub(crate) fn create(path: PathBuf, progress: &'a Progress) -> Result<Self, SnapshotError> {
        let file = File::create(&path).map_err(SnapshotError::io("create", &path))?;
        let mut writer =
            Self { path, file, buffer: Vec::new(), unsynced_bytes: 0, hasher: hasher(), progress };
        writer.number(VERSION);
        Ok(writer)
    }

    pub(crate) fn number(&mut self, number: u64) {
        encode_varint(number, &mut self.buffer);
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) -> Result<(), SnapshotError> {
        self.number(bytes.len() as u64);
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= BUFFER_BYTES { self.flush() } else { Ok(()) }
    }

    pub(crate) fn message(&mut self, message: &impl Message) -> Result<(), SnapshotError> {
        self.bytes(&message.encode_to_vec())
    }

    /// Syncs the file, and returns its hash.
    pub(crate) fn finish(mut self) -> Result<Digest, SnapshotError> {
        self.flush()?;
        self.file.sync_all().map_err(SnapshotError::io("sync", &self.path))?;
        Ok(self.hasher.finish())
    }

    fn flush(&mut self) -> Result<(), SnapshotError> {
        self.progress.advance(self.buffer.len())?;
        self.write_buffer().map_err(SnapshotError::io("write", &self.path))?;
        self.hasher.update(&self.buffer);
        self.buffer.clear();
        Ok(())
    }

    fn write_buffer(&mut self) -> io::Result<()> {
        let volume = rustix::fs::fstatvfs(&self.file)?;
        let free_bytes = volume.f_bavail.saturating_mul(volume.f_frsize);
        // Some file systems report no size at all.
        if volume.f_blocks > 0 && free_bytes < (RESERVE_BYTES + self.buffer.len()) as u64 {
            let reason = format!("it would leave less than {} MiB free", RESERVE_BYTES / MIB);
            return Err(io::Error::new(io::ErrorKind::StorageFull, reason));
        }
        self.file.write_all(&self.buffer)?;
        self.unsynced_bytes += self.buffer.len();
        if self.unsynced_bytes >= SYNC_BYTES {
            self.file.sync_data()?;
            self.unsynced_bytes = 0;
        }
        Ok(())
    }
}

pub(crate) struct Reader<'a> {
    name: &'static str,
    source: Box<dyn Read + 'a>,
    buffer: Bytes,
    hasher: Hasher,
    expected: Digest,
    progress: &'a Progress,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(
        name: &'static str,
        source: Box<dyn Read + 'a>,
        expected: Digest,
        progress: &'a Progress,
    ) -> Result<Self, SnapshotError> {
        let mut reader =
            Self { name, source, buffer: Bytes::new(), hasher: hasher(), expected, progress };
        match reader.number()? {
            VERSION => Ok(reader),
            other => Err(reader.damaged(&format!("it has the unknown format {other}"))),
        }
    }

    pub(crate) fn damaged(&self, reason: &str) -> SnapshotError {
        SnapshotError::damaged(self.name, reason)
    }

    pub(crate) fn number(&mut self) -> Result<u64, SnapshotError> {
        self.fill(MAX_VARINT_BYTES)?;
        let is_at_end = self.buffer.len() < MAX_VARINT_BYTES;
        decode_varint(&mut self.buffer).map_err(|_| {
            self.damaged(if is_at_end { "it is cut short" } else { "a number is malformed" })
        })
    }

    /// The result shares the buffer: copy what is kept for long.
    pub(crate) fn bytes(&mut self) -> Result<Bytes, SnapshotError> {
        let length = usize::try_from(self.number()?).unwrap_or(usize::MAX);
        if length > MAX_RECORD_BYTES {
            let limit = MAX_RECORD_BYTES / MIB;
            return Err(self.damaged(&format!("a record is longer than {limit} MiB")));
        }
        self.fill(length)?;
        if self.buffer.len() < length {
            return Err(self.damaged("it is cut short"));
        }
        Ok(self.buffer.split_to(length))
    }

    /// Checks that the file ends here, and has its hash.
    pub(crate) fn finish(mut self) -> Result<(), SnapshotError> {
        self.fill(1)?;
        if self.buffer.has_remaining() {
            return Err(self.damaged("it goes on after its last record"));
        }
        if self.hasher.finish() != self.expected {
            return Err(SnapshotError::damaged(self.name, "it does not match its hash"));
        }
        Ok(())
    }

    /// Reads until the buffer has `wanted` bytes or the file ends. Memory follows the bytes that
    /// arrive, not the length that a record claims.
    fn fill(&mut self, wanted: usize) -> Result<(), SnapshotError> {
        let kept = self.buffer.len();
        if kept >= wanted {
            return Ok(());
        }
        let mut filled = Vec::with_capacity(kept + BUFFER_BYTES);
        filled.extend_from_slice(&self.buffer);
        let limit = (wanted - kept).max(BUFFER_BYTES) as u64;
        let read = self.source.by_ref().take(limit).read_to_end(&mut filled);
        let read = read.map_err(SnapshotError::io("read", Path::new(self.name)))?;
        self.hasher.update(&filled[kept..]);
        self.buffer = filled.into();
        self.progress.advance(read)
    }
}
