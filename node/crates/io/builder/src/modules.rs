//! Installed dependencies of Node projects, which the builds of trusted packages reuse. Copying
//! thousands of files would cost more than compiling a contract, so they are moved and linked.
//!
//! A *set* is a directory `KEY-NUMBER` in the cache, where the key is a hash of the files that
//! declare the dependencies:
//!
//! ```text
//! development/   each node_modules as it was installed; moved into a build while that runs scripts
//! production/    each node_modules as the contract runs with it
//! complete       exists while both are whole and unchanged
//! users          has a hard link in each finished build that uses the set, and keeps it from removal
//! ```

use std::fs;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::{Component, Path, PathBuf};

use crate::error::{BuildError, failed};
use crate::{files, trees};

pub(crate) const NODE_MODULES: &str = "node_modules";
/// In a finished build: its link to `users`.
pub(crate) const USED_SET: &str = "modules";
const DEVELOPMENT: &str = "development";
const PRODUCTION: &str = "production";
const COMPLETE: &str = "complete";
const USERS: &str = "users";
/// In `node_modules`: where compilers note what they have written, which a clean build lacks.
const TOOL_CACHES: [&str; 2] = [".cache", ".tmp"];
/// In `node_modules`: npm's own index, which most of its commands write again.
const NPM_INDEX: &str = ".package-lock.json";

/// The directory of the sets in the cache at `root`.
pub(crate) fn modules_dir(root: &Path) -> PathBuf {
    root.join("modules")
}

/// One set of installed dependencies. The caller holds the cache's lock.
pub(crate) struct Modules {
    dir: PathBuf,
}

impl Modules {
    /// The complete set with this key.
    pub(crate) fn find(root: &Path, key: u64) -> Option<Self> {
        let prefix = format!("{key:016x}-");
        let has_key = |dir: &Path| {
            dir.file_name().is_some_and(|name| name.to_string_lossy().starts_with(&prefix))
        };
        let mut sets = files::entries(root).into_iter();
        sets.find(|dir| has_key(dir) && dir.join(COMPLETE).exists()).map(|dir| Self { dir })
    }

    /// A new, empty set. An earlier one with this key may still have users.
    pub(crate) fn create(root: &Path, key: u64) -> Result<Self, BuildError> {
        let mut names = (0..u32::MAX).map(|number| root.join(format!("{key:016x}-{number}")));
        let dir = names.find(|dir| !dir.exists()).unwrap_or_else(|| root.to_owned());
        files::create_dir(&dir.join(DEVELOPMENT))?;
        files::create_dir(&dir.join(PRODUCTION))?;
        files::write(&dir.join(USERS), b"")?;
        Ok(Self { dir })
    }

    /// Copies the dependencies that were installed below `top` since the last call.
    pub(crate) fn keep_development(&self, top: &Path) -> Result<(), BuildError> {
        for inner in installed(top)? {
            let kept = self.dir.join(DEVELOPMENT).join(&inner);
            if !kept.exists() {
                trees::copy(&top.join(&inner), &kept, |_| false)?;
                remove_tool_caches(&kept)?;
            }
        }
        Ok(())
    }

    /// Takes the dependencies of a finished build, and completes the set.
    pub(crate) fn keep_production(&self, top: &Path) -> Result<(), BuildError> {
        move_all(top, &self.dir.join(PRODUCTION))?;
        self.complete()
    }

    /// Moves the dependencies with their tools below `top`, until [`take_back`](Self::take_back).
    pub(crate) fn lend(&self, top: &Path) -> Result<Loan, BuildError> {
        let marker = self.dir.join(COMPLETE);
        files::remove_file(&marker)?;
        weft_files::durable::sync_directory(&self.dir).map_err(failed("sync", &self.dir))?;
        // The file system's clock, which is coarser than the process's.
        let since = changed_at(&self.dir.metadata().map_err(failed("read", &self.dir))?);
        Ok(Loan { since, dirs: move_all(&self.dir.join(DEVELOPMENT), top)? })
    }

    /// Ends a loan, and returns `true`, unless the build has changed the dependencies. They then stay
    /// with it, and no later build uses the set.
    pub(crate) fn take_back(&self, top: &Path, loan: &Loan) -> Result<bool, BuildError> {
        let mut dirs = installed(top)?;
        dirs.retain(|inner| !loan.dirs.contains(inner));
        let mut is_changed = !dirs.is_empty();
        for dir in loan.dirs.iter().map(|inner| top.join(inner)) {
            if !files::is_real_dir(&dir) {
                return Ok(false);
            }
            remove_tool_caches(&dir)?;
            trees::walk(&dir, |inner, found| {
                is_changed |= changed_at(found) >= loan.since && inner != Path::new(NPM_INDEX);
                Ok(!is_changed)
            })?;
        }
        if is_changed {
            return Ok(false);
        }
        move_all(top, &self.dir.join(DEVELOPMENT))?;
        self.complete().map(|()| true)
    }

    /// Gives the output `top` of a build the dependencies that its contract runs with.
    pub(crate) fn provide(&self, top: &Path) -> Result<(), BuildError> {
        let production = self.dir.join(PRODUCTION);
        let dirs = installed(&production)?;
        let single = production.join(NODE_MODULES);
        if dirs == [Path::new(NODE_MODULES)] && !links_to_project(&single) {
            let link = top.join(NODE_MODULES);
            symlink(&single, &link).map_err(failed("create the link", &link))?;
        } else {
            trees::copy(&production, top, |_| true)?;
        }
        let used = top.with_file_name(USED_SET);
        fs::hard_link(self.dir.join(USERS), &used).map_err(failed("create the link", &used))
    }

    fn complete(&self) -> Result<(), BuildError> {
        files::sync_all(&self.dir)?;
        files::write(&self.dir.join(COMPLETE), b"")
    }
}

/// Dependencies that lie in a build.
pub(crate) struct Loan {
    since: (i64, i64),
    /// Relative to the build's output.
    dirs: Vec<PathBuf>,
}

/// Removes the sets that no finished build uses.
pub(crate) fn remove_unused(root: &Path) -> Result<(), BuildError> {
    for dir in files::entries(root) {
        if dir.join(USERS).metadata().is_ok_and(|users| users.nlink() > 1) {
            continue;
        }
        files::remove_file(&dir.join(COMPLETE))?;
        files::remove_tree(&dir)?;
    }
    Ok(())
}

/// The outermost directories `node_modules`, relative to `top`.
pub(crate) fn installed(top: &Path) -> Result<Vec<PathBuf>, BuildError> {
    let mut dirs = Vec::new();
    trees::walk(top, |inner, found| {
        let is_modules = found.is_dir() && inner.ends_with(NODE_MODULES);
        if is_modules {
            dirs.push(inner.to_owned());
        }
        Ok(!is_modules)
    })?;
    Ok(dirs)
}

fn move_all(from: &Path, to: &Path) -> Result<Vec<PathBuf>, BuildError> {
    let dirs = installed(from)?;
    for inner in &dirs {
        let moved = to.join(inner);
        files::create_dir(moved.parent().unwrap_or(to))?;
        files::rename(&from.join(inner), &moved)?;
    }
    Ok(dirs)
}

fn remove_tool_caches(dir: &Path) -> Result<(), BuildError> {
    TOOL_CACHES.iter().try_for_each(|name| files::remove_tree(&dir.join(name)))
}

/// Whether a package in `node_modules` is a link to the project's own code, such as to a member of its
/// workspace. The link is relative, and holds only inside a build.
fn links_to_project(dir: &Path) -> bool {
    let leaves = |entry: &PathBuf, depth: usize| {
        let target = fs::read_link(entry).unwrap_or_default();
        target.components().take_while(|part| *part == Component::ParentDir).count() > depth
    };
    let is_scope = |entry: &Path| {
        entry.file_name().is_some_and(|name| name.to_string_lossy().starts_with('@'))
    };
    files::entries(dir).iter().any(|entry| match is_scope(entry) {
        true => files::entries(entry).iter().any(|package| leaves(package, 1)),
        false => leaves(entry, 0),
    })
}

fn changed_at(found: &fs::Metadata) -> (i64, i64) {
    (found.ctime(), found.ctime_nsec())
}
