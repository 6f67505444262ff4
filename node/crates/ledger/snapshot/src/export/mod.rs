//! Writes a view of a ledger as the files that a Fabric peer on LevelDB would write.

mod collections;
mod output;
mod state;
mod tx_ids;

use std::fs::File;
use std::io::Write as _;
use std::path::Path;

use weft_ledger::base::LedgerView;

use self::output::Output;
use crate::error::SnapshotError;
use crate::metadata;
use crate::progress::Progress;

/// Writes and syncs all files, in an empty directory.
pub(crate) fn export(
    view: &LedgerView,
    directory: &Path,
    progress: &Progress,
) -> Result<(), SnapshotError> {
    let mut output = Output::new(directory, progress);
    state::write_public(view, &mut output)?;
    state::write_hashes(view, &mut output)?;
    tx_ids::write(&*view.store, &mut output)?;
    collections::write(view, &mut output)?;
    let files = metadata::encode(view, output.hashes()).map_err(std::io::Error::from);
    for (name, contents) in files.map_err(SnapshotError::io("describe", directory))? {
        let path = directory.join(name);
        let written = File::create(&path)
            .and_then(|mut file| file.write_all(&contents).and_then(|()| file.sync_all()));
        written.map_err(SnapshotError::io("write", &path))?;
    }
    Ok(())
}
