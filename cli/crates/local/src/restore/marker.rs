//! Distinguishes an orderer's data directory from a copy of it.
//!
//! The marker is a file that contains its own inode and time of birth. A copy of the file has another
//! inode and birth. Each start writes a new marker, so that old contents do not fit either when they
//! are copied over the file.
//!
//! A second file lists the channels that may have other owners. A copy keeps it, whichever manifest
//! it is started with.

use std::collections::BTreeSet;
use std::fs::{self, File, Metadata};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::time::UNIX_EPOCH;

use weft_files::PRIVATE;
use weft_files::durable::sync_directory;
use weft_types::ChannelId;

use crate::files::{self, FileError};

const NAME: &str = "INSTANCE";
const SHARED: &str = "SHARED";

/// What the marker says about a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Marker {
    /// There is none: the directory is new, or from an earlier release.
    Absent,
    /// The orderer last ran from this very directory.
    Original,
    /// The directory is a copy.
    Copied,
}

pub(super) fn read(directory: &Path) -> Result<Marker, FileError> {
    let path = directory.join(NAME);
    // The node reports what is wrong with its directory.
    let Ok(found) = fs::metadata(&path) else { return Ok(Marker::Absent) };
    let is_original = files::read(&path)?.is_some_and(|text| text == identity(&found).as_bytes());
    Ok(if is_original { Marker::Original } else { Marker::Copied })
}

/// Marks a directory as the original.
pub(super) fn renew(directory: &Path) -> Result<(), FileError> {
    let path = directory.join(NAME);
    let temporary = path.with_extension("new");
    let write = || -> io::Result<()> {
        weft_ops::private::make_folder(directory)?;
        let mut options = File::options();
        options.write(true).create(true).truncate(true).mode(PRIVATE);
        let mut file = options.open(&temporary)?;
        let text = identity(&file.metadata()?);
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, &path)?;
        sync_directory(directory)
    };
    write().map_err(|source| FileError { action: "write", path, source })
}

/// Marks a directory as a copy, until it is renewed.
pub(super) fn invalidate(directory: &Path) -> Result<(), FileError> {
    files::write(&directory.join(NAME), b"copy\n")
}

/// The channels that were noted as shared.
pub(super) fn shared(directory: &Path) -> Result<BTreeSet<ChannelId>, FileError> {
    let path = directory.join(SHARED);
    // The node reports what is wrong with its directory.
    let text = if path.exists() { files::read_text(&path)? } else { None };
    Ok(text.unwrap_or_default().lines().filter_map(|line| ChannelId::new(line).ok()).collect())
}

/// Notes that these channels may have other owners.
pub(super) fn note_shared(
    directory: &Path,
    channels: &BTreeSet<ChannelId>,
) -> Result<(), FileError> {
    if shared(directory)? == *channels {
        return Ok(());
    }
    let lines: Vec<String> = channels.iter().map(|channel| format!("{channel}\n")).collect();
    files::write(&directory.join(SHARED), lines.concat().as_bytes())
}

/// The device is left out, because its number may change with a reboot. Some file systems record no
/// birth.
fn identity(file: &Metadata) -> String {
    let birth = file.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    format!("{} {}\n", file.ino(), birth.unwrap_or_default().as_nanos())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_noticed_and_a_move_is_not() {
        let top = tempfile::tempdir().unwrap();
        let [data, moved, copy] = ["data", "moved", "copy"].map(|name| top.path().join(name));
        assert_eq!(read(&data).unwrap(), Marker::Absent);
        renew(&data).unwrap();
        fs::rename(&data, &moved).unwrap();
        assert_eq!(read(&moved).unwrap(), Marker::Original);

        fs::create_dir(&copy).unwrap();
        fs::copy(moved.join(NAME), copy.join(NAME)).unwrap();
        assert_eq!(read(&copy).unwrap(), Marker::Copied);

        // The original starts again, and then the copy's contents are written over it.
        renew(&moved).unwrap();
        fs::copy(copy.join(NAME), moved.join(NAME)).unwrap();
        assert_eq!(read(&moved).unwrap(), Marker::Copied);

        renew(&copy).unwrap();
        assert_eq!(read(&copy).unwrap(), Marker::Original);
        invalidate(&copy).unwrap();
        assert_eq!(read(&copy).unwrap(), Marker::Copied);
    }
}
