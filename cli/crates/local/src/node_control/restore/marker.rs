//! Distinguishes an orderer's data directory from a copy of it.
//!
//! The marker is a file that contains its own [`instance`]. Each start writes a new one.
//!
//! A second file lists the channels that may have other owners. A copy keeps it, whichever manifest
//! it is started with.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use weft_types::ChannelId;

use crate::directory::instance;
use crate::files::{self, FileError};

pub(crate) const NAME: &str = "INSTANCE";
pub(crate) const SHARED: &str = "SHARED";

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
    let original = format!("{}\n", instance::of(&found));
    let is_original = files::read(&path)?.is_some_and(|text| text == original.as_bytes());
    Ok(if is_original { Marker::Original } else { Marker::Copied })
}

/// Marks a directory as the original.
pub(super) fn renew(directory: &Path) -> Result<(), FileError> {
    instance::write(&directory.join(NAME), |instance| Ok(format!("{instance}\n").into_bytes()))
}

/// Marks a directory as a copy, until it is renewed.
pub(super) fn invalidate(directory: &Path) -> Result<(), FileError> {
    files::write(&directory.join(NAME), b"copy\n")
}

/// The channels that were noted as shared.
pub(crate) fn shared(directory: &Path) -> Result<BTreeSet<ChannelId>, FileError> {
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
