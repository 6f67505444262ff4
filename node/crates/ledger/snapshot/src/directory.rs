//! The snapshots of one channel on a peer's disk: `completed/CHANNEL/BLOCK`, as at Fabric. Those that
//! are being written or deleted are in `temp/CHANNEL`, and the ones of a branch that the peer has left in
//! `abandoned/CHANNEL`.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use weft_files::durable;
use weft_ledger::base::LedgerView;
use weft_types::{BlockNumber, ChannelId};

use crate::error::SnapshotError;
use crate::export::export;
use crate::layout;
use crate::metadata::Metadata;
use crate::progress::Progress;
use crate::read::Snapshot;

/// The snapshots of one channel.
#[derive(Clone, Debug)]
pub struct Directory {
    completed: PathBuf,
    temporary: PathBuf,
    abandoned: PathBuf,
}

/// A snapshot on disk.
#[derive(Clone, Debug)]
pub struct Stored {
    /// Its directory.
    pub path: PathBuf,
    /// What it says of itself.
    pub metadata: Metadata,
    /// The size of its files.
    pub bytes: u64,
}

impl Stored {
    /// Reads the metadata in a directory, and the sizes of the files.
    ///
    /// # Errors
    /// Fails when the metadata is damaged or a file is missing.
    pub fn at(path: PathBuf) -> Result<Self, SnapshotError> {
        let metadata = Snapshot::open(path.clone())?.metadata().clone();
        let mut bytes = 0;
        for name in metadata.file_names() {
            let file = fs::metadata(path.join(name));
            bytes += file.map_err(SnapshotError::io("open", Path::new(name)))?.len();
        }
        Ok(Self { path, metadata, bytes })
    }
}

impl Directory {
    /// A channel's part of a peer's directory of snapshots. Nothing is created before an export.
    #[must_use]
    pub fn new(root: &Path, channel: &ChannelId) -> Self {
        Self {
            completed: root.join("completed").join(channel.as_str()),
            temporary: root.join("temp").join(channel.as_str()),
            abandoned: root.join("abandoned").join(channel.as_str()),
        }
    }

    /// Where the snapshot after a block is, or would be.
    #[must_use]
    pub fn path(&self, block: BlockNumber) -> PathBuf {
        self.completed.join(block.to_string())
    }

    /// Deletes what interrupted work has left. No export may be running.
    ///
    /// # Errors
    /// Fails when it cannot be deleted.
    pub fn clean(&self) -> Result<(), SnapshotError> {
        remove(&self.temporary)
    }

    /// The blocks that have a snapshot, in order.
    ///
    /// # Errors
    /// Fails when the directory cannot be read.
    pub fn blocks(&self) -> Result<Vec<BlockNumber>, SnapshotError> {
        let entries = fs::read_dir(&self.completed).and_then(Iterator::collect);
        let entries: Vec<fs::DirEntry> = match entries {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            other => other.map_err(SnapshotError::io("list", &self.completed))?,
        };
        let mut blocks: Vec<BlockNumber> =
            entries.iter().filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
        blocks.sort_unstable();
        Ok(blocks)
    }

    /// Writes the snapshot of a view.
    ///
    /// # Errors
    /// Fails when the ledger cannot be read or the disk has no room. Nothing is left then.
    pub fn export(&self, view: &LedgerView, progress: &Progress) -> Result<Stored, SnapshotError> {
        let unfinished = self.temporary.join(view.last_block().to_string());
        let path = self.path(view.last_block());
        remove(&unfinished)?;
        create(&unfinished)?;
        let written = export(view, &unfinished, progress).and_then(|()| {
            create(&self.completed)?;
            durable::publish_directory(&unfinished, &path)
                .map_err(SnapshotError::io("create", &path))?;
            // The channel's directory and `completed` may be new as well.
            self.completed.ancestors().skip(1).take(2).try_for_each(sync)
        });
        written.and(remove(&unfinished))?;
        Stored::at(path)
    }

    /// Deletes a snapshot.
    ///
    /// # Errors
    /// Fails when there is none of this block.
    pub fn delete(&self, block: BlockNumber) -> Result<(), SnapshotError> {
        let path = self.path(block);
        let doomed = self.temporary.join(format!("deleted-{block}"));
        create(&self.temporary)?;
        remove(&doomed)?;
        fs::rename(&path, &doomed).map_err(SnapshotError::io("delete", &path))?;
        remove(&doomed)
    }

    /// Where [`abandon`](Self::abandon) moves snapshots.
    #[must_use]
    pub fn abandoned(&self) -> &Path {
        &self.abandoned
    }

    /// Moves a snapshot to where no peer is offered it. It may be the last copy of its branch.
    ///
    /// # Errors
    /// Fails when there is none of this block.
    pub fn abandon(&self, block: BlockNumber) -> Result<(), SnapshotError> {
        let path = self.path(block);
        let mut target = self.abandoned.join(block.to_string());
        // An earlier branch may have had the same block.
        while target.exists() {
            target.as_mut_os_string().push("+");
        }
        create(&self.abandoned)?;
        fs::rename(&path, &target).map_err(SnapshotError::io("move", &path))?;
        self.abandoned.ancestors().take(3).try_for_each(sync)?;
        sync(&self.completed)
    }

    /// Up to `limit` bytes of a snapshot's file, from `offset` on; fewer only at its end.
    ///
    /// # Errors
    /// Fails when there is no such snapshot or file.
    pub fn read_part(
        &self,
        block: BlockNumber,
        name: &str,
        offset: u64,
        limit: usize,
    ) -> io::Result<Vec<u8>> {
        if !layout::is_file_name(name) {
            return Err(io::Error::other("no snapshot has a file of that name"));
        }
        let mut file = File::open(self.path(block).join(name))?;
        file.seek(SeekFrom::Start(offset))?;
        let mut part = Vec::new();
        file.take(limit as u64).read_to_end(&mut part)?;
        Ok(part)
    }
}

/// Only the owner may read a ledger's state.
fn create(path: &Path) -> Result<(), SnapshotError> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(path);
    created.map_err(SnapshotError::io("create", path))
}

fn remove(path: &Path) -> Result<(), SnapshotError> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(SnapshotError::io("delete", path)),
    }
}

fn sync(path: &Path) -> Result<(), SnapshotError> {
    durable::sync_directory(path).map_err(SnapshotError::io("sync", path))
}
