//! Where a scratch ledger begins: at block 0, or with a snapshot.

use std::collections::BTreeMap;
use std::path::PathBuf;

use weft_base::report;
use weft_snapshot::{Metadata, Snapshot};
use weft_types::{BlockNumber, ChannelId, block};

use super::source::{Chain, Source};
use crate::answer::CommandError;

/// A snapshot with which a scratch ledger begins.
pub(crate) struct Start {
    pub directory: PathBuf,
    pub metadata: Metadata,
}

impl Start {
    /// The snapshots in these directories, which must each be of another of the channels.
    pub(crate) fn of_snapshots(
        directories: &[PathBuf],
        channels: &[ChannelId],
    ) -> Result<BTreeMap<ChannelId, Self>, CommandError> {
        let mut starts = BTreeMap::new();
        for directory in directories {
            let failed = |reason| format!("the snapshot {}: {reason}", directory.display());
            let snapshot =
                Snapshot::open(directory.clone()).map_err(|error| failed(report(&error)))?;
            let metadata = snapshot.metadata().clone();
            let channel = metadata.channel.clone();
            if !channels.contains(&channel) {
                return Err(failed(format!("its channel {channel} is not checked")).into());
            }
            let start = Self { directory: directory.clone(), metadata };
            if starts.insert(channel.clone(), start).is_some() {
                return Err(failed(format!("{channel} has another one")).into());
            }
        }
        Ok(starts)
    }
}

/// The first block that a scratch ledger needs.
pub(crate) fn first_block(start: Option<&Start>) -> BlockNumber {
    start.map_or(0, |start| start.metadata.last_block.saturating_add(1))
}

/// All that the results in a scratch ledger depend on.
pub(crate) async fn origin(
    source: &Source,
    chain: &Chain,
    start: Option<&Start>,
) -> Result<String, CommandError> {
    let beginning = match start {
        Some(start) => start.metadata.hash,
        None => {
            let genesis = chain.read_from(0, None)?.next().await?;
            block::header_hash(block::suite_of(&genesis), block::header(&genesis)?)
        }
    };
    Ok(format!("{}\n{}\n{beginning}\n", weft_ops::version::text(), source.name()))
}
