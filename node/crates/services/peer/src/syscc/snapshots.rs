//! The functions of `cscc` and `qscc` on snapshots.

use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use tokio::time::timeout;
use weft_base::report;
use weft_blocking::blocking;
use weft_committer::{Channel, JoinError};
use weft_protos::ext::decode_bounded;
use weft_protos::names::{DELETE_SNAPSHOT, GET_SNAPSHOT_JOIN, JOIN_FROM_PEER};
use weft_protos::peer::JoinBySnapshotStatus;
use weft_protos::snapshots::{
    Completed, Failed, JoinRequest, JoinStatus, Listing, Pending, ReadRequest,
};
use weft_snapshot::{Snapshot, Stored};
use weft_types::BlockNumber;

use super::reply::Failure;
use super::{SystemCall, SystemChaincodes};
use crate::snapshots::open_remote;

/// How long a call waits for its join, so that it can report most refusals itself.
const JOIN_WAIT: Duration = Duration::from_secs(2);

/// The largest part of a file in one answer.
const PART_BYTES: usize = 1024 * 1024;

impl SystemChaincodes {
    /// The functions of `cscc`, which are all for the peer's administrators.
    pub(super) async fn manage_snapshots(&self, call: &SystemCall<'_>) -> Result<Vec<u8>, Failure> {
        let function = call.function();
        self.check_resource(call, "cscc/JoinChainBySnapshot", None).map_err(|denied| {
            Failure::denied(&denied, format!("access denied for [{function}]: [{denied}]"))
        })?;
        let first = call.text(1).unwrap_or_default();
        match &*function {
            "JoinBySnapshotStatus" => return Ok(self.any_join().encode_to_vec()),
            GET_SNAPSHOT_JOIN => return Ok(self.join_of(&first).encode_to_vec()),
            DELETE_SNAPSHOT => self.delete(&first, &call.text(2).unwrap_or_default()).await?,
            JOIN_FROM_PEER => {
                self.join_from_peer(call.args.get(1).cloned().unwrap_or_default()).await?
            }
            _ => self.join_from_directory(&first).await?,
        }
        Ok(Vec::new())
    }

    async fn join_from_directory(&self, directory: &str) -> Result<(), String> {
        if directory.is_empty() {
            return Err("Cannot join the channel, no snapshot directory provided".to_owned());
        }
        let snapshot =
            blocking(|| Snapshot::open(PathBuf::from(directory))).await.map_err(|error| {
                format!(
                    "failed to open the snapshot in the peer's {directory:?}: {}",
                    report(&error)
                )
            })?;
        self.join_by(snapshot, directory.to_owned()).await
    }

    async fn join_from_peer(&self, request: Bytes) -> Result<(), String> {
        let request: JoinRequest =
            decode_bounded("request", request).map_err(|error| report(&error))?;
        let connector = self.connector.as_ref().ok_or("this peer calls no other peers")?;
        let snapshot =
            open_remote(&request, connector, self.identity.clone()).await.map_err(|error| {
                format!("failed to open the snapshot of {:?}: {}", request.address, report(&*error))
            })?;
        self.join_by(snapshot, request.address).await
    }

    async fn join_by(&self, snapshot: Snapshot, source: String) -> Result<(), String> {
        match timeout(JOIN_WAIT, self.channels.join_by_snapshot(snapshot, source)).await {
            // Fabric's tools search for this text.
            Ok(Err(JoinError::AlreadyJoined { channel })) => {
                let is_joining = self.join_of(channel.as_str()).in_progress;
                let state = if is_joining { "UNDER_CONSTRUCTION" } else { "ACTIVE" };
                Err(format!("ledger [{channel}] already exists with state [{state}]"))
            }
            Ok(Err(refused)) => Err(report(&refused)),
            Ok(Ok(_)) | Err(_) => Ok(()),
        }
    }

    fn any_join(&self) -> JoinBySnapshotStatus {
        let running = self.channels.snapshot_joins().into_values().find(|join| join.is_running());
        JoinBySnapshotStatus {
            in_progress: running.is_some(),
            bootstrapping_snapshot_dir: running.map(|join| join.source.clone()).unwrap_or_default(),
        }
    }

    fn join_of(&self, channel: &str) -> JoinStatus {
        let Some(join) = self.channels.snapshot_joins().remove(channel) else {
            return JoinStatus::default();
        };
        let in_progress = join.is_running();
        let (failure, age) = join.failure().unwrap_or_default();
        JoinStatus {
            in_progress,
            source: join.source.clone(),
            read: join.progress.bytes(),
            failure: failure.to_owned(),
            block: join.block,
            failed_seconds_ago: age.as_secs(),
        }
    }

    async fn delete(&self, name: &str, block: &str) -> Result<(), String> {
        let channel = self.channels.get_str(name).ok_or(format!("Unknown channel ID, {name}"))?;
        let block: BlockNumber = block.parse().map_err(|_| "the block is not a number")?;
        let directory = channel.snapshots().directory().map_err(|error| report(&error))?;
        blocking(|| match directory.path(block).exists() {
            true => directory.delete(block).map_err(|error| report(&error)),
            false => Err(format!("there is no snapshot of {name} at block {block}")),
        })
        .await
    }
}

/// The snapshots of a channel. Only the peer's own organization is shown paths and errors.
pub(super) fn list(channel: &Channel, is_own: bool) -> Result<Bytes, String> {
    let snapshots = channel.snapshots();
    let directory = snapshots.directory().map_err(|error| report(&error))?;
    let shown = |text: String| if is_own { text } else { String::new() };
    let mut listing = Listing { height: channel.ledger().height(), ..Listing::default() };
    // In this order, an export that ends meanwhile is in one of the lists.
    let mut pending = snapshots.pending();
    let mut failures = Vec::from_iter(snapshots.failure());
    for block in directory.blocks().map_err(|error| shown(report(&error)))? {
        pending.remove(&block);
        match Stored::at(directory.path(block)) {
            Ok(Stored { path, metadata, bytes }) => listing.completed.push(Completed {
                block,
                hash: metadata.hash.into(),
                commit_hash: metadata.commit_hash.map(Bytes::from).unwrap_or_default(),
                size: bytes,
                directory: shown(path.display().to_string()),
                files: metadata.file_names().map(str::to_owned).collect(),
            }),
            Err(error) => failures.push((block, report(&error))),
        }
    }
    listing.pending.extend(pending.into_iter().map(|(block, written)| Pending { block, written }));
    let failed =
        failures.into_iter().map(|(block, reason)| Failed { block, reason: shown(reason) });
    listing.failed.extend(failed);
    Ok(listing.encode_to_vec().into())
}

/// A part of a snapshot's file, of at most `limit` bytes.
pub(super) fn read(channel: &Channel, request: Bytes, limit: usize) -> Result<Bytes, String> {
    let ReadRequest { block, file, offset } =
        decode_bounded("request", request).map_err(|error| report(&error))?;
    let directory = channel.snapshots().directory().map_err(|error| report(&error))?;
    let part = directory.read_part(block, &file, offset, limit.min(PART_BYTES));
    part.map(Bytes::from)
        .map_err(|error| format!("failed to read the snapshot at block {block}: {error}"))
}
