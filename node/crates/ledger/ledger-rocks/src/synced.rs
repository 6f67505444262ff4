//! The end of what was synced, recorded beside the database.
//!
//! RocksDB cannot distinguish a record truncated by a crash from one with a damaged length: both
//! end beyond the end of the log, and recovery drops them with all records behind them. This record
//! makes the distinction. It holds the sequence number of the last synced write, and a recovery
//! that ends below it has lost acknowledged data.
//!
//! **Order.** The number is written only after the sync of the log that holds the write, so that
//! the record is never ahead of the log. It may be behind it after a power cut: it is synced itself
//! only once in [`SYNC_EVERY`], and when the database is closed, because a sync for each commit
//! would double a commit's cost. The end of the process alone never loses the record.
//!
//! **Promise.** After the end of the process, by whatever cause, the loss of any synced write is
//! detected; after a power cut, that of writes synced more than about [`SYNC_EVERY`] and one write
//! before it. Buffered writes are covered once a synced one follows.
//!
//! **Form.** Two slots, a page apart and written alternately, each an 8-byte little-endian number
//! and the first 8 bytes of its SHA-256. A truncated slot leaves the other one intact.
//!
//! **Version.** A third slot holds the version of [`FORMAT`], followed by the version of Weft that
//! wrote it, as text. Both are written only when the record is created. A record without that slot
//! has version 1.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use weft_base::format::{FIRST_VERSION, Format, WEFT_VERSION};
use weft_crypto::Suite;
use weft_files::{PRIVATE, durable};

/// The record's name in the database's folder. RocksDB ignores names that it does not know.
pub(crate) const NAME: &str = "SYNCED";

/// The format of this record and of the directory around it. It is the only version that can be read
/// without opening the database, which writes, so it rises with every format inside the database.
pub(crate) const FORMAT: Format = Format::new("the store", 1);

/// The slot of the version.
const VERSION_SLOT: u64 = 2;

/// How much of the text after the version is read.
const MAX_WRITER_BYTES: u64 = 64;

/// The longest delay of the record behind the log after a power cut.
const SYNC_EVERY: Duration = Duration::from_secs(1);

/// Distance of the slots, bytes: no page and no sector holds parts of both.
const SLOT_BYTES: u64 = 4096;

const NUMBER_BYTES: usize = 8;

/// Separates these hashes from those of other files.
const DOMAIN: &[u8] = b"weft synced sequence";

type Slot = [u8; 2 * NUMBER_BYTES];

/// The record of one open database.
pub(crate) struct Synced {
    file: File,
    state: Mutex<State>,
}

struct State {
    sequence: u64,
    /// Slot that is written next.
    next: u64,
    /// When the file was last synced.
    synced: Instant,
}

impl Synced {
    /// Creates the record in a folder atomically, replacing an existing one.
    pub(crate) fn create(folder: &Path, sequence: u64) -> io::Result<()> {
        let mut slot = encode(sequence).to_vec();
        slot.resize(SLOT_BYTES as usize, 0);
        // Both slots are allocated now, so that a full disk cannot stop a later write.
        let mut record = slot.repeat(2);
        debug_assert_eq!(record.len() as u64, VERSION_SLOT * SLOT_BYTES);
        record.extend(encode(FORMAT.version()));
        record.extend(WEFT_VERSION.as_bytes());
        durable::replace(&folder.join(NAME), &record, PRIVATE)
    }

    /// Opens the record of a folder; `None` where there is none.
    ///
    /// # Errors
    /// `InvalidData` when neither slot can be read.
    pub(crate) fn open(folder: &Path) -> io::Result<Option<Self>> {
        let opened = OpenOptions::new().read(true).write(true).open(folder.join(NAME));
        let file = match opened {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let slots = [read(&file, 0)?, read(&file, 1)?];
        let Some(sequence) = slots.into_iter().flatten().max() else {
            let what = format!("both slots of {NAME} are damaged");
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        };
        // The next write replaces the older or damaged slot.
        let next = u64::from(slots[0] == Some(sequence));
        let state = Mutex::new(State { sequence, next, synced: Instant::now() });
        Ok(Some(Self { file, state }))
    }

    /// The last recorded synced write.
    pub(crate) fn sequence(&self) -> u64 {
        self.state.lock().sequence
    }

    /// Records that everything up to `sequence` is synced.
    pub(crate) fn advance(&self, sequence: u64) -> io::Result<()> {
        let mut state = self.state.lock();
        if sequence <= state.sequence {
            return Ok(());
        }
        self.file.write_all_at(&encode(sequence), state.next * SLOT_BYTES)?;
        state.sequence = sequence;
        state.next ^= 1;
        if state.synced.elapsed() >= SYNC_EVERY {
            self.file.sync_data()?;
            state.synced = Instant::now();
        }
        Ok(())
    }
}

impl Drop for Synced {
    fn drop(&mut self) {
        // If this fails, the record lags behind the log, which is safe.
        let _ = self.file.sync_data();
    }
}

/// The version of a directory's record, and the version of Weft that wrote it. Writes nothing.
pub(crate) fn read_version(folder: &Path) -> io::Result<(u64, Option<String>)> {
    let mut file = match File::open(folder.join(NAME)) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok((FIRST_VERSION, None)),
        Err(error) => return Err(error),
    };
    // A damaged slot must not lock a sound database: the formats inside have their own versions.
    let Some(version) = read(&file, VERSION_SLOT)? else { return Ok((FIRST_VERSION, None)) };
    let mut writer = Vec::new();
    file.seek(SeekFrom::Start(VERSION_SLOT * SLOT_BYTES + size_of::<Slot>() as u64))?;
    file.take(MAX_WRITER_BYTES).read_to_end(&mut writer)?;
    Ok((version, String::from_utf8(writer).ok()))
}

fn digest(number: [u8; NUMBER_BYTES]) -> [u8; NUMBER_BYTES] {
    // The default suite for every ledger, as the file belongs to the database alone.
    let digest = Suite::P256Sha256.hash_parts([DOMAIN, &number]);
    let mut first = [0; NUMBER_BYTES];
    first.copy_from_slice(&digest[..NUMBER_BYTES]);
    first
}

fn encode(sequence: u64) -> Slot {
    let number = sequence.to_le_bytes();
    let mut slot = [0; 2 * NUMBER_BYTES];
    slot[..NUMBER_BYTES].copy_from_slice(&number);
    slot[NUMBER_BYTES..].copy_from_slice(&digest(number));
    slot
}

/// The number in a slot; `None` for a damaged or truncated one.
fn read(file: &File, slot: u64) -> io::Result<Option<u64>> {
    let mut bytes: Slot = [0; 2 * NUMBER_BYTES];
    match file.read_exact_at(&mut bytes, slot * SLOT_BYTES) {
        Ok(()) => {}
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        Err(error) => return Err(error),
    }
    let mut number = [0; NUMBER_BYTES];
    number.copy_from_slice(&bytes[..NUMBER_BYTES]);
    Ok((bytes[NUMBER_BYTES..] == digest(number)).then(|| u64::from_le_bytes(number)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::PathBuf;

    use weft_ledger::kv::column::{CHAIN, PEER_COLUMNS};
    use weft_ledger::kv::{Batch, Durability, Kv as _, KvError, KvRead as _};

    use super::*;
    use crate::{RocksKv, RocksOptions};

    fn bytes(folder: &Path) -> Vec<u8> {
        std::fs::read(folder.join(NAME)).unwrap()
    }

    fn replace_stamp(folder: &Path, stamp: &[u8]) {
        let file = OpenOptions::new().write(true).open(folder.join(NAME)).unwrap();
        file.set_len(SLOT_BYTES + size_of::<Slot>() as u64).unwrap();
        file.write_all_at(stamp, VERSION_SLOT * SLOT_BYTES).unwrap();
    }

    fn all_files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
        let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        paths.map(|path| (path.clone(), std::fs::read(path).unwrap())).collect()
    }

    #[test]
    fn a_record_without_a_readable_version_has_the_first() {
        let folder = tempfile::tempdir().unwrap();
        Synced::create(folder.path(), 3).unwrap();
        Synced::open(folder.path()).unwrap().unwrap().advance(9).unwrap();
        let stated = (FORMAT.version(), Some(WEFT_VERSION.to_owned()));
        assert_eq!(read_version(folder.path()).unwrap(), stated);
        for stamp in [&[][..], &[7; 21]] {
            replace_stamp(folder.path(), stamp);
            assert_eq!(read_version(folder.path()).unwrap(), (1, None));
            assert_eq!(Synced::open(folder.path()).unwrap().unwrap().sequence(), 9);
        }
    }

    #[test]
    fn a_newer_store_is_refused_and_no_file_changes() {
        let folder = tempfile::tempdir().unwrap();
        drop(RocksKv::open(folder.path(), &[CHAIN], RocksOptions::default()).unwrap());
        replace_stamp(folder.path(), &[&encode(FORMAT.version() + 1)[..], b"9.0.0"].concat());
        let before = all_files(folder.path());
        let opened = RocksKv::open(folder.path(), PEER_COLUMNS, RocksOptions::default());
        let error = opened.err().unwrap();
        assert!(matches!(error, KvError::Format { .. }), "{error}");
        assert!(weft_base::report(&error).contains("use Weft 9.0.0"));
        assert!(all_files(folder.path()) == before);
    }

    #[test]
    fn syncs_beside_writes_and_flushes_are_recorded_and_lose_nothing() {
        const WRITES: u64 = 300;
        let folder = tempfile::tempdir().unwrap();
        let options = || RocksOptions { write_buffer_bytes: 64 * 1024, ..RocksOptions::default() };
        let recorded = || Synced::open(folder.path()).unwrap().unwrap().sequence();
        let store = RocksKv::open(folder.path(), &[CHAIN], options()).unwrap();
        store.sync().unwrap();
        let before = recorded();
        std::thread::scope(|scope| {
            let writer = scope.spawn(|| {
                for number in 0..WRITES {
                    let mut batch = Batch::new();
                    batch.put(CHAIN, number.to_string(), vec![7; 2000]);
                    store.write(batch, Durability::Buffered).unwrap();
                }
            });
            while !writer.is_finished() {
                store.sync().unwrap();
            }
        });
        store.sync().unwrap();
        assert_eq!(recorded(), before + WRITES);
        drop(store);
        let store = RocksKv::open(folder.path(), &[CHAIN], options()).unwrap();
        for number in 0..WRITES {
            assert!(store.get(CHAIN, number.to_string().as_bytes()).unwrap().is_some());
        }
    }

    #[test]
    fn the_greatest_number_is_found_again() {
        let folder = tempfile::tempdir().unwrap();
        assert!(Synced::open(folder.path()).unwrap().is_none());
        Synced::create(folder.path(), 3).unwrap();
        for expected in [3, 9, 10, 10, 12] {
            let record = Synced::open(folder.path()).unwrap().unwrap();
            record.advance(expected).unwrap();
            record.advance(2).unwrap();
            assert_eq!(record.sequence(), expected);
            drop(record);
            assert_eq!(Synced::open(folder.path()).unwrap().unwrap().sequence(), expected);
        }
    }

    /// One damaged slot leaves the other in force; two make the record unreadable.
    #[test]
    fn a_damaged_slot_leaves_the_other_one() {
        let folder = tempfile::tempdir().unwrap();
        Synced::create(folder.path(), 3).unwrap();
        Synced::open(folder.path()).unwrap().unwrap().advance(9).unwrap();
        let good = bytes(folder.path());
        for bit in 0..8 * good.len().min(16) {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            std::fs::write(folder.path().join(NAME), &bad).unwrap();
            let found = Synced::open(folder.path()).unwrap().unwrap().sequence();
            assert!([3, 9].contains(&found), "{found}");
            let second = usize::try_from(SLOT_BYTES).unwrap();
            bad.truncate(second + 5);
            std::fs::write(folder.path().join(NAME), &bad).unwrap();
            let error = Synced::open(folder.path()).err().unwrap();
            assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        }
    }
}
