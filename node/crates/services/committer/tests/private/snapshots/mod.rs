//! Snapshots: requests for them, their files, and peers that join by them.

mod files;
mod joined;
mod pruned;
mod requests;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use weft_base::report;
use weft_ledger::kv::memory::MemoryKv;
use weft_snapshot::Snapshot;

use crate::world::{Peer, SOON, World};

async fn until(holds: impl Fn() -> bool) {
    let waiting = async {
        while !holds() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(SOON, waiting).await.expect("it comes about");
}

impl Peer {
    /// The directory of a requested snapshot, once it is written.
    async fn exported(&self, block: u64) -> PathBuf {
        let snapshots = self.channel.snapshots();
        until(|| !snapshots.pending().contains_key(&block)).await;
        assert_eq!(snapshots.failure(), None);
        snapshots.directory().unwrap().path(block)
    }

    /// A snapshot after all blocks that are ordered.
    async fn snapshot(&self, world: &World) -> PathBuf {
        self.reaches(world.chain.len()).await;
        self.exported(self.channel.snapshots().request(0).unwrap()).await
    }
}

impl World {
    /// Gives the next peer a disk of its own.
    fn new_disk(&mut self) {
        self.store = Arc::new(MemoryKv::new());
        self.snapshot_dirs.push(tempfile::tempdir().unwrap());
    }

    async fn join_by(&mut self, directory: &Path) -> Result<Peer, String> {
        self.new_disk();
        let snapshot = Snapshot::open(directory.to_owned()).map_err(|error| report(&error))?;
        let channels = self.channels(1);
        let joined = channels.join_by_snapshot(snapshot, "a test".to_owned()).await;
        assert_eq!(channels.names().len(), usize::from(joined.is_ok()));
        let channel = joined.map_err(|error| report(&error))?;
        Ok(Peer { channels, channel, identity: self.network.org(1).peer.clone().into() })
    }
}

fn open(directory: &Path) -> Snapshot {
    Snapshot::open(directory.to_owned()).unwrap()
}
