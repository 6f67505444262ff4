//! Where a node keeps the ledgers of its channels: one RocksDB a channel, each in a folder of
//! the channel's name below the data directory. A folder with the file [`UNFINISHED`] is of a
//! join that has not come to its end.

mod aside;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use weft_channels::{Created, Opened, Removal, Stores};
use weft_committer::channel::{former_height, raise_former_height};
use weft_committer::private::kept;
use weft_files::durable::sync_directory;
use weft_ledger::archive::Archive;
use weft_ledger::kv::column::ORDERER_COLUMNS;
use weft_ledger::kv::{Column, KvError};
use weft_ledger_rocks::{BlockCache, RocksKv, RocksOptions};
use weft_settings::Storage;
use weft_types::ChannelId;

use crate::backup::{Content, PAUSED, Shelf, UNFINISHED, is_store};
use crate::encryption::{Encryption, Unusable};
use crate::pruning::Pruning;
use crate::sizing::Resources;

pub use aside::DataLock;

/// The directory of the stores, in the data directory.
pub const CHANNELS: &str = "channels";

/// Begins the name of a store that is being deleted.
const REMOVED: &str = "REMOVED-";

/// The stores below one folder.
pub struct RocksStores {
    shelf: Arc<Shelf>,
    encryption: Arc<Encryption>,
}

/// The options of stores that share a cache.
pub fn options(storage: &Storage, resources: Resources) -> RocksOptions {
    let sizes = resources.store_sizes(storage);
    RocksOptions {
        block_cache: BlockCache::new(sizes.block_cache_bytes),
        write_buffer_bytes: sizes.write_buffer_bytes,
        wal_bytes: sizes.write_ahead_log_bytes as u64,
        background_jobs: i32::try_from(sizes.background_jobs).unwrap_or(i32::MAX),
        // RocksDB reads -1 as "no limit".
        open_files: match storage.max_open_files {
            0 => -1,
            limit => i32::try_from(limit).unwrap_or(i32::MAX),
        },
    }
}

/// Refuses a directory of stores if one has a newer format. A node calls this before it writes
/// anything, so that it does not change some of a newer node's stores and fail on the others.
pub fn check_formats(directory: &Path) -> Result<(), KvError> {
    // Other failures concern one store only, and are reported when it is opened.
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.file_name().to_str().is_some_and(is_store)
            && let Err(newer @ KvError::Format { .. }) = RocksKv::check_format(&entry.path())
        {
            return Err(newer);
        }
    }
    Ok(())
}

/// Refuses the data directory of Fabric's node, which has a directory for each channel below `chains`.
/// Weft cannot read those ledgers, and would seem to have lost them. A node that has a ledger of its own
/// beside them was moved on purpose.
pub fn refuse_fabrics(data_dir: &Path, chains: &str) -> anyhow::Result<()> {
    let has_entry =
        |name: &str| fs::read_dir(data_dir.join(name)).is_ok_and(|mut all| all.next().is_some());
    anyhow::ensure!(
        !has_entry(chains) || has_entry(CHANNELS),
        "failed to use the data directory {}: {chains} has ledgers of Fabric, which Weft cannot \
         read; give the node an empty directory, and see docs/operate/migrate-from-fabric.md",
        data_dir.display()
    );
    Ok(())
}

impl RocksStores {
    /// Stores in `data_dir/channels`, each with these columns.
    pub fn new(data_dir: &Path, columns: &'static [Column], options: RocksOptions) -> RocksStores {
        let content = if columns == ORDERER_COLUMNS { Content::Blocks } else { Content::Entries };
        let shelf = Shelf::new(data_dir.join(CHANNELS), columns, options, content);
        RocksStores { shelf, encryption: Arc::default() }
    }

    /// The same stores with a node's limits and archive.
    pub fn pruned(self, pruning: &Pruning) -> RocksStores {
        self.shelf.pruning.get_or_init(|| pruning.clone());
        self
    }

    /// The stores, for copies.
    pub fn shelf(&self) -> Arc<Shelf> {
        self.shelf.clone()
    }

    /// The same stores under a peer's encryption. Settings or keys that fit none of the existing
    /// stores are refused. If they fit one, the fault is that of the others, which fail by themselves.
    pub fn encrypted(self, encryption: impl Into<Arc<Encryption>>) -> anyhow::Result<RocksStores> {
        let encryption = encryption.into();
        let mut fits_one = false;
        let mut first_misfit = None;
        for channel in self.list_folders().context("failed to list the ledgers")? {
            let path = self.path(&channel);
            if !has_files(&path) {
                continue;
            }
            let at_ledger = |error: anyhow::Error| {
                error.context(format!("failed to open the ledger {}", path.display()))
            };
            match encryption.check(&path) {
                Ok(()) => fits_one = true,
                Err(Unusable::Newer(error)) => return Err(at_ledger(error)),
                Err(Unusable::Misfit(error)) => {
                    first_misfit = first_misfit.or(Some(at_ledger(error)))
                }
                Err(Unusable::Damaged(_)) => {}
            }
        }
        match first_misfit {
            Some(error) if !fits_one => Err(error),
            _ => Ok(RocksStores { encryption, ..self }),
        }
    }

    fn list_folders(&self) -> Result<Vec<ChannelId>, KvError> {
        let entries = match fs::read_dir(&self.shelf.folder) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(self.failed(&self.shelf.folder, error)),
        };
        let mut channels = Vec::new();
        for entry in entries {
            let entry = entry.map_err(|error| self.failed(&self.shelf.folder, error))?;
            channels.extend(entry.file_name().to_str().and_then(|name| ChannelId::new(name).ok()));
        }
        channels.sort();
        Ok(channels)
    }

    /// Deletes a store, which must be closed.
    pub fn delete(&self, channel: &ChannelId) -> Result<(), KvError> {
        let path = self.path(channel);
        // Renamed first: a crash in the middle of deleting must not leave half a ledger under
        // the channel's name.
        let doomed = self.doomed(channel);
        let _ = fs::remove_dir_all(&doomed);
        match fs::rename(&path, &doomed) {
            Ok(()) => fs::remove_dir_all(&doomed).map_err(|error| self.failed(&doomed, error)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(self.failed(&path, error)),
        }
    }

    /// Where a store is while it is deleted. Upper case is in no channel's name.
    fn doomed(&self, channel: &ChannelId) -> PathBuf {
        self.shelf.folder.join(format!("{REMOVED}{channel}"))
    }

    fn path(&self, channel: &ChannelId) -> PathBuf {
        self.shelf.folder.join(channel.as_str())
    }

    fn failed(&self, path: &Path, error: io::Error) -> KvError {
        KvError::Open { store: path.display().to_string(), source: Arc::new(error) }
    }
}

impl Stores for RocksStores {
    /// A new store has its mark from the moment at which it has its name, so that no crash leaves
    /// one without.
    fn open(&self, channel: &ChannelId) -> Result<Opened, KvError> {
        let path = self.path(channel);
        // RocksDB changes a store by opening it.
        if has_files(&path) {
            self.encryption.check(&path).map_err(|error| self.failed(&path, error.into()))?;
        }
        let unjoined = self.open_unjoined(channel)?;
        let mark = |folder: &Path| {
            fs::write(folder.join(UNFINISHED), [])?;
            self.encryption.begin(folder).map_err(io::Error::other)
        };
        let store =
            RocksKv::open_marked(&path, self.shelf.columns, self.shelf.options.clone(), mark)?;
        self.shelf.opened(channel.as_str(), &store);
        if self.encryption.has_earlier_cipher(&path) {
            tracing::warn!(%channel, "the ledger is encrypted with SM4; a new ledger gets AES-256");
        }
        let store = self.encryption.apply(&path, store);
        let store = store.map_err(|error| self.failed(&path, io::Error::other(error)))?;
        if let Some(unjoined) = unjoined {
            kept::carry(&*unjoined, &*store)?;
            raise_former_height(&*store, former_height(&*unjoined)?)?;
        }
        Ok(match path.join(UNFINISHED).exists() {
            true => Opened::Created(store, Created::new(channel.clone())),
            false => Opened::Found(store),
        })
    }

    fn keep(&self, created: &Created) -> Result<(), KvError> {
        let path = self.path(created.channel());
        let kept = match fs::remove_file(path.join(UNFINISHED)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
            Ok(()) => sync_directory(&path).and_then(|()| sync_directory(&self.shelf.folder)),
        };
        kept.map_err(|error| KvError::Write { source: Arc::new(error) })?;
        // The ledger has its records now. What stays is deleted at the next start.
        let _ = self.unjoined().delete(created.channel());
        Ok(())
    }

    /// Folders that are not named like a channel are left alone.
    fn list(&self) -> Result<Vec<ChannelId>, KvError> {
        self.list_folders()
    }

    fn is_paused(&self, channel: &ChannelId) -> bool {
        self.path(channel).join(PAUSED).exists()
    }

    fn archive(&self) -> Option<Arc<Archive>> {
        self.shelf.pruning.get()?.archive.clone()
    }

    fn remove(&self, removal: &Removal) -> Result<(), KvError> {
        self.delete(removal.channel())
    }
}

/// An empty folder is no ledger yet, and an unreadable one fails when it is opened.
fn has_files(folder: &Path) -> bool {
    fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some())
}

#[cfg(test)]
mod tests {
    use weft_channels::{Aftermath, Channels, Cure, Left};
    use weft_ledger::kv::column::ORDERER_COLUMNS;

    use super::*;

    fn stores(folder: &Path) -> RocksStores {
        RocksStores::new(folder, ORDERER_COLUMNS, RocksOptions::default())
    }

    fn id() -> ChannelId {
        ChannelId::new("supply").unwrap()
    }

    /// The right to delete that a failed join has.
    fn removal(created: Created) -> Removal {
        let mut channels = Channels::default();
        let run = channels.join(created.channel()).unwrap();
        let left = Left::Created(created);
        match channels.failed(&run, Default::default(), left, "x".into(), Cure::Retry) {
            Aftermath::Discard(removal) => removal,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_store_is_unfinished_until_it_is_kept_and_found_ever_after() {
        let folder = tempfile::tempdir().unwrap();
        let stores = stores(folder.path());
        assert_eq!(stores.list().unwrap(), []);
        for _ in 0..2 {
            // The second time as after a crash.
            assert!(matches!(stores.open(&id()).unwrap(), Opened::Created(..)));
            assert_eq!(stores.list().unwrap(), [id()]);
        }
        let Opened::Created(kv, created) = stores.open(&id()).unwrap() else { panic!("found") };
        drop(kv);
        stores.keep(&created).unwrap();
        assert!(matches!(stores.open(&id()).unwrap(), Opened::Found(_)));
        stores.remove(&removal(created)).unwrap();
        assert_eq!(stores.list().unwrap(), []);
    }

    #[test]
    fn what_was_there_is_found_whatever_is_in_it() {
        let folder = tempfile::tempdir().unwrap();
        let stores = stores(folder.path());
        let path = folder.path().join("channels/supply");
        fs::create_dir_all(&path).unwrap();
        // An empty folder is nobody's ledger.
        assert!(matches!(stores.open(&id()).unwrap(), Opened::Created(..)));
        fs::remove_dir_all(&path).unwrap();
        fs::create_dir_all(&path).unwrap();
        fs::write(path.join("anything"), "what is left of a ledger").unwrap();
        assert!(!matches!(stores.open(&id()), Ok(Opened::Created(..))));
        assert!(path.join("anything").exists());
    }

    #[test]
    fn one_newer_store_stops_the_start_and_a_damaged_one_does_not() {
        let folder = tempfile::tempdir().unwrap();
        let channels = folder.path().join(CHANNELS);
        check_formats(&channels).unwrap();
        stores(folder.path()).open(&id()).unwrap();
        fs::write(channels.join("damaged"), "not a directory").unwrap();
        check_formats(&channels).unwrap();
        // Spelled out, because every later release must write its version in this way.
        let version = 2_u64.to_le_bytes();
        let checksum = weft_crypto::sha256(&[b"weft synced sequence", &version[..]].concat());
        let record = [&[0; 8192][..], &version, &checksum[..8], b"9.0.0"].concat();
        fs::write(channels.join("supply/SYNCED"), record).unwrap();
        let error = weft_base::report(&check_formats(&channels).unwrap_err());
        assert!(error.contains("supply") && error.contains("use Weft 9.0.0"), "{error}");
    }

    #[test]
    fn a_bad_data_key_stops_its_own_store_alone() {
        let folder = tempfile::tempdir().unwrap();
        let key_file = folder.path().join("keys");
        let start = |digits: &str| {
            fs::write(&key_file, digits.repeat(32)).unwrap();
            let scope = weft_settings::EncryptionScope::All;
            let settings = weft_settings::Encryption { scope, key_file: key_file.clone() };
            let encryption =
                Encryption::with_suite(&settings, || Ok(weft_crypto::Suite::P256Sha256));
            stores(folder.path()).encrypted(encryption.unwrap())
        };
        let other = ChannelId::new("other").unwrap();
        for channel in [&id(), &other] {
            start("a1").unwrap().open(channel).unwrap();
        }
        let file = folder.path().join("channels/other").join(crate::encryption::HEADER);
        let whole = fs::read(&file).unwrap();
        let mut flipped = whole.clone();
        *flipped.last_mut().unwrap() ^= 1;
        for (damaged, expected) in [
            (Some(&flipped[..]), "none of the keys decrypts its data key"),
            (Some(&whole[..3]), "its data key is damaged"),
            (None, "has lost its file DATA-KEY"),
        ] {
            damaged
                .map_or_else(|| fs::remove_file(&file), |bytes| fs::write(&file, bytes))
                .unwrap();
            let stores = start("a1").unwrap();
            stores.open(&id()).unwrap();
            let error = weft_base::report(&stores.open(&other).err().unwrap());
            assert!(error.contains(expected), "{error}");
            assert!(start("b2").is_err(), "a key that fits no store");
        }
        fs::write(&file, "weft SM4-GCM 3 all 9.0.0\n").unwrap();
        assert!(format!("{:#}", start("a1").err().unwrap()).contains("9.0.0"));
        fs::write(&file, whole).unwrap();
        start("a1").unwrap().open(&other).unwrap();
    }

    #[test]
    fn fabrics_ledgers_are_refused_unless_the_node_has_its_own() {
        let data = tempfile::tempdir().unwrap();
        let after = |path: &str| {
            fs::create_dir_all(data.path().join(path)).unwrap();
            refuse_fabrics(data.path(), "chains").map_err(|error| error.to_string())
        };
        assert_eq!(after("chains"), Ok(()));
        assert!(after("chains/supply").unwrap_err().contains("ledgers of Fabric"));
        assert!(after(CHANNELS).is_err());
        assert_eq!(after("channels/supply"), Ok(()));
    }

    #[test]
    fn a_creation_that_fails_leaves_nothing() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("channels"), "not a folder").unwrap();
        assert!(stores(folder.path()).open(&id()).is_err());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
