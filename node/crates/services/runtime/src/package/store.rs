//! Installed packages on disk: one file a package, named by label and hash, whole or absent.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use weft_crypto::Suite;
use weft_files::durable;

use super::{Package, PackageError, PackageId, Reach};

/// Prefix of temporary files.
const TEMPORARY: &str = ".package-";

/// A package could not be stored or loaded.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The file system failed.
    #[error("failed to {step} {path}")]
    Io {
        /// The failed step.
        step: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The bytes are not a package.
    #[error("failed to read the chaincode package: {0}")]
    Package(#[source] PackageError),
    /// There is no such package.
    #[error("chaincode install package '{0}' not found")]
    NotFound(PackageId),
    /// A file's bytes do not match the hash in its name.
    #[error("the file of chaincode install package '{0}' is damaged: its hash differs")]
    Damaged(PackageId),
    /// The package's build cannot be read.
    #[error("failed to read the build of the chaincode package: {0}")]
    Build(#[source] weft_builder::BuildError),
}

/// A directory of installed packages. All methods block on the disk.
#[derive(Debug, Clone)]
pub struct PackageStore {
    dir: PathBuf,
    suite: Suite,
}

impl PackageStore {
    /// Opens the store in `dir`, which is created if missing, and removes temporary files. Packages
    /// get their ids by `suite`.
    ///
    /// # Errors
    /// Fails when the directory cannot be created or read.
    pub fn open(dir: impl Into<PathBuf>, suite: Suite) -> Result<Self, StoreError> {
        let store = Self { dir: dir.into(), suite };
        fs::create_dir_all(&store.dir).map_err(store.failed("create", None))?;
        for name in store.names()? {
            if name.starts_with(TEMPORARY) {
                let path = store.dir.join(name);
                fs::remove_file(&path).map_err(store.failed("remove", Some(&path)))?;
            }
        }
        Ok(store)
    }

    /// Reads a package, with the id that it has in this store.
    ///
    /// # Errors
    /// As [`Package::parse`].
    pub fn parse(&self, bytes: &[u8]) -> Result<Package, PackageError> {
        Package::parse(self.suite, bytes)
    }

    /// Stores a package; it is synced when this returns. Storing it again does nothing.
    ///
    /// # Errors
    /// Fails on bytes that are not a package, and when the disk does.
    pub fn save(&self, bytes: &[u8]) -> Result<Package, StoreError> {
        let package = self.parse(bytes).map_err(StoreError::Package)?;
        let path = self.path(package.id());
        if self.is_installed(package.id()) {
            return Ok(package);
        }
        durable::replace_concurrently(&path, bytes, TEMPORARY)
            .map_err(self.failed("write", Some(&path)))?;
        Ok(package)
    }

    /// Stores the copy of a package under the id and with the [mark](Self::mark_built) that it had at
    /// another peer. It is synced when this returns.
    ///
    /// # Errors
    /// Fails on bytes that do not match the id, and when the disk does.
    pub fn restore(&self, id: &PackageId, bytes: &[u8], is_built: bool) -> Result<(), StoreError> {
        check_hash(id, bytes)?;
        self.mark_built(id, is_built)?;
        let path = self.path(id);
        durable::replace_concurrently(&path, bytes, TEMPORARY)
            .map_err(self.failed("write", Some(&path)))
    }

    /// The bytes of a package, checked against its hash.
    ///
    /// # Errors
    /// Fails when there is no such package, when the file is damaged, and when the disk fails.
    pub fn load(&self, id: &PackageId) -> Result<Bytes, StoreError> {
        let path = self.path(id);
        let bytes = match fs::read(&path) {
            Ok(bytes) => bytes,
            Err(e) if e.kind() == io::ErrorKind::NotFound => {
                return Err(StoreError::NotFound(id.clone()));
            }
            Err(e) => return Err(self.failed("read", Some(&path))(e)),
        };
        check_hash(id, &bytes)?;
        Ok(bytes.into())
    }

    /// Opens the file of a package. Its bytes are not checked against its hash.
    ///
    /// # Errors
    /// Fails when there is no such package, and when the disk fails.
    pub fn file(&self, id: &PackageId) -> Result<File, StoreError> {
        let path = self.path(id);
        File::open(&path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => StoreError::NotFound(id.clone()),
            _ => self.failed("open", Some(&path))(error),
        })
    }

    /// The way to connect to the contract of a package.
    ///
    /// # Errors
    /// As [`load`](Self::load), and for a package whose connection data is malformed.
    pub fn reach(&self, id: &PackageId) -> Result<Reach, StoreError> {
        self.package(id)?.reach().map_err(StoreError::Package)
    }

    /// An installed package, with the id under which it was installed.
    ///
    /// # Errors
    /// As [`load`](Self::load).
    pub fn package(&self, id: &PackageId) -> Result<Package, StoreError> {
        let bytes = self.load(id)?;
        let names_it = |suite: &Suite| PackageId::of(*suite, id.label(), &bytes) == *id;
        let suite = Suite::ALL.iter().copied().find(names_it).unwrap_or(self.suite);
        Package::parse(suite, &bytes).map_err(StoreError::Package)
    }

    /// Records whether a package was built at its install, by an empty file beside it. Call it before
    /// [`save`](Self::save), which syncs the directory.
    ///
    /// # Errors
    /// Fails when the disk does.
    pub fn mark_built(&self, id: &PackageId, is_built: bool) -> Result<(), StoreError> {
        let path = self.built_marker(id);
        match (is_built, path.exists()) {
            (true, false) => fs::write(&path, "").map_err(self.failed("write", Some(&path))),
            (false, true) => fs::remove_file(&path).map_err(self.failed("remove", Some(&path))),
            _ => Ok(()),
        }
    }

    /// Whether a package was built at its install.
    #[must_use]
    pub fn is_marked_built(&self, id: &PackageId) -> bool {
        self.built_marker(id).is_file()
    }

    fn built_marker(&self, id: &PackageId) -> PathBuf {
        self.dir.join(format!("{}.{}.built", id.label(), id.hash()))
    }

    /// Whether there is such a package.
    #[must_use]
    pub fn is_installed(&self, id: &PackageId) -> bool {
        self.path(id).is_file()
    }

    /// All packages, by label and hash.
    ///
    /// # Errors
    /// Fails where the directory cannot be read.
    pub fn list(&self) -> Result<Vec<PackageId>, StoreError> {
        let names = self.names()?;
        let mut ids: Vec<_> = names.iter().filter_map(|n| PackageId::from_file_name(n)).collect();
        ids.sort();
        Ok(ids)
    }

    fn names(&self) -> Result<Vec<String>, StoreError> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.dir).map_err(self.failed("list", None))? {
            let entry = entry.map_err(self.failed("list", None))?;
            names.extend(entry.file_name().into_string());
        }
        Ok(names)
    }

    fn path(&self, id: &PackageId) -> PathBuf {
        self.dir.join(id.file_name())
    }

    fn failed(
        &self,
        step: &'static str,
        path: Option<&Path>,
    ) -> impl FnOnce(io::Error) -> StoreError {
        let path = path.unwrap_or(&self.dir).to_owned();
        move |source| StoreError::Io { step, path, source }
    }
}

/// The peer may have had another kind of key when the package was installed.
fn check_hash(id: &PackageId, bytes: &[u8]) -> Result<(), StoreError> {
    match Suite::ALL.iter().any(|suite| PackageId::of(*suite, id.label(), bytes) == *id) {
        true => Ok(()),
        false => Err(StoreError::Damaged(id.clone())),
    }
}
