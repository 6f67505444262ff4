//! `META-INF/weft.json`: how a package is built, where Fabric's layout cannot express it.
//!
//! The packer writes the file only when it differs from the default, so an ordinary project has the
//! layout that Fabric's CLI makes. A package without it is built as Fabric builds it.

use std::fs;
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::error::{BuildError, failed};
use crate::files::is_real_file;

/// The file's name in a package's code.
pub(crate) const RECIPE: &str = "META-INF/weft.json";
/// The lock files of npm.
pub(crate) const NPM_LOCKS: [&str; 2] = ["package-lock.json", "npm-shrinkwrap.json"];
/// The lock file of pnpm.
pub(crate) const PNPM_LOCK: &str = "pnpm-lock.yaml";
const MAX_RECIPE_BYTES: u64 = 1024 * 1024;

/// How a package is built. Unknown fields are refused: a peer that skipped one would run something
/// else than the other peers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Recipe {
    /// The contract's project, when the package also has its siblings.
    #[serde(skip_serializing_if = "Inner::is_top")]
    pub(crate) directory: Inner,
    /// The directory of `go.work`, or of the `pom.xml` that lists the contract as a module.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) workspace: Option<Inner>,
    /// The directory that Maven or Gradle fills, if the project names its own; for `prebuilt`, the
    /// directory of the jars.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) results: Option<Inner>,
    /// Whether the package has compiled output, which runs as it is.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) prebuilt: bool,
    /// The build of a Node project.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) steps: Vec<NodeStep>,
}

/// A step of a Node project's build.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) enum NodeStep {
    /// Installs the dependencies of a project, and of these members of its workspace.
    Install {
        directory: Inner,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        members: Vec<Inner>,
        /// The version of pnpm that installs them instead of npm.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pnpm: Option<String>,
    },
    /// Runs a script of `package.json`, or without one the project's `tsc`.
    Compile {
        directory: Inner,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        script: Option<String>,
    },
}

impl Recipe {
    /// The recipe in a package's unpacked code.
    pub(crate) fn read(code: &Path) -> Result<Self, BuildError> {
        let path = code.join(RECIPE);
        if !is_real_file(&path) {
            return Ok(Self::default());
        }
        if fs::metadata(&path).is_ok_and(|file| file.len() > MAX_RECIPE_BYTES) {
            return Err(BuildError::Unusable(format!("{RECIPE} is larger than 1 MiB")));
        }
        let json = fs::read(&path).map_err(failed("read", &path))?;
        serde_json::from_slice(&json).map_err(|error| {
            BuildError::Unusable(format!(
                "failed to read {RECIPE}: {error}; if a newer Weft packed it, upgrade the peer"
            ))
        })
    }
}

/// A relative path that only descends. The empty one is the top, `src/` of the package.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "PathBuf")]
pub(crate) struct Inner(PathBuf);

impl Inner {
    /// The path of `path` below `top`.
    pub(crate) fn between(top: &Path, path: &Path) -> Option<Self> {
        Self::try_from(path.strip_prefix(top).ok()?.to_owned()).ok()
    }

    pub(crate) fn is_top(&self) -> bool {
        self.0.as_os_str().is_empty()
    }

    /// The full path, without the trailing slash that joining an empty path adds.
    pub(crate) fn below(&self, top: &Path) -> PathBuf {
        if self.is_top() { top.to_owned() } else { top.join(&self.0) }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl TryFrom<PathBuf> for Inner {
    type Error = String;

    fn try_from(path: PathBuf) -> Result<Self, String> {
        match path.components().all(|part| matches!(part, Component::Normal(_))) {
            true => Ok(Self(path)),
            false => Err(format!("the path {path:?} leaves the package")),
        }
    }
}
