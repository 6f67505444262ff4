//! Files that show whether they are a copy.
//!
//! Such a file contains its own inode and time of birth, and a copy has another inode and birth. Each
//! write makes a new file, so that old contents do not fit either when they are copied over it.

use std::fs::{self, File, Metadata};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::time::UNIX_EPOCH;

use weft_files::PRIVATE;
use weft_files::durable::sync_directory;

use crate::files::FileError;

/// What distinguishes a file from its copies. The device is left out, because its number may change
/// with a reboot. Some file systems record no birth.
pub(crate) fn of(file: &Metadata) -> String {
    let birth = file.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    format!("{} {}", file.ino(), birth.unwrap_or_default().as_nanos())
}

/// Replaces a file with the `contents` for its new instance.
pub(crate) fn write(
    path: &Path,
    contents: impl FnOnce(String) -> io::Result<Vec<u8>>,
) -> Result<(), FileError> {
    let directory = path.parent().unwrap_or(Path::new("."));
    let temporary = path.with_extension("new");
    let write = || -> io::Result<()> {
        weft_ops::private::make_folder(directory)?;
        let mut options = File::options();
        options.write(true).create(true).truncate(true).mode(PRIVATE);
        let mut file = options.open(&temporary)?;
        let contents = contents(of(&file.metadata()?))?;
        file.write_all(&contents)?;
        file.sync_all()?;
        fs::rename(&temporary, path)?;
        sync_directory(directory)
    };
    write().map_err(FileError::at("write", path))
}
