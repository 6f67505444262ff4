//! The cache of trusted packages: the peers of one machine build each of them once, and copy the
//! result. Every build starts from freshly unpacked sources. It keeps only its toolchain's home
//! directory, and Node's [installed dependencies](crate::modules). A shared build lasts as long as
//! a peer has a copy of it.

use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use weft_package::{Language, PackageId};

use crate::error::{BuildError, failed};
use crate::process::POLL_INTERVAL;
use crate::{files, modules};

/// In the directory of a shared build: a file of which each peer's copy has a hard link.
pub(crate) const COPIES: &str = "copies";
/// Digits of a package's hash in the name of its build. Compilers print the path in limited lines.
const NAME_DIGITS: usize = 32;

/// The sole use of one language's part of a cache. Maven's is not safe otherwise.
pub(crate) struct Cache {
    /// `HOME` of builds.
    pub(crate) home: PathBuf,
    pub(crate) root: PathBuf,
    language: Language,
    builds: PathBuf,
    _lock: File,
}

impl Cache {
    /// Waits for the build that uses the cache, which ends within its own time limit.
    pub(crate) fn lock(
        root: &Path,
        language: Language,
        cancelled: &AtomicBool,
    ) -> Result<Self, BuildError> {
        let home = root.join(language.kind());
        files::create_dir(&home)?;
        let file = File::open(&home).map_err(failed("open", &home))?;
        loop {
            match flock(&file, FlockOperation::NonBlockingLockExclusive) {
                Ok(()) => break,
                Err(_) if cancelled.load(Ordering::Relaxed) => return Err(BuildError::Cancelled),
                Err(Errno::WOULDBLOCK) => std::thread::sleep(POLL_INTERVAL),
                Err(error) => return Err(failed("lock", &home)(error.into())),
            }
        }
        let builds = root.join("builds").join(language.kind());
        Ok(Self { home, root: root.to_owned(), language, builds, _lock: file })
    }

    /// The directory of a package's shared build.
    pub(crate) fn dir_of(&self, id: &PackageId) -> PathBuf {
        self.builds.join(id.hash().to_string().chars().take(NAME_DIGITS).collect::<String>())
    }

    /// Removes the builds that no peer has a copy of, and the dependencies that no build uses.
    pub(crate) fn trim(&self) -> Result<(), BuildError> {
        for dir in files::entries(&self.builds).iter().filter(|dir| !has_copies(dir)) {
            files::remove_tree(dir)?;
        }
        match self.language {
            Language::Node => modules::remove_unused(&modules::modules_dir(&self.root)),
            Language::Go | Language::Java => Ok(()),
        }
    }
}

/// Whether a peer has a copy of the shared build in `dir`.
pub(crate) fn has_copies(dir: &Path) -> bool {
    dir.join(COPIES).metadata().is_ok_and(|file| file.nlink() > 1)
}
