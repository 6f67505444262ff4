//! The directories and commands of one build, whatever its language.

use std::path::{Path, PathBuf};
use std::process::Command;

use weft_package::Package;

use super::programs::Toolchain;
use crate::cache::Cache;
use crate::error::BuildError;
use crate::files;
use crate::registries::Registries;
use crate::sandbox::Sandbox;
use crate::start::OUTPUT;
use crate::steps::Steps;

/// The directories of one build. The build can write in each, but cannot replace one.
pub(crate) struct Workspace {
    /// The package's code.
    pub(crate) source: PathBuf,
    /// The result.
    pub(crate) output: PathBuf,
    /// `HOME`, below which toolchains keep their caches.
    pub(crate) home: PathBuf,
    pub(crate) temporary: PathBuf,
}

impl Workspace {
    /// Unpacks a package in `work`. `cache` is a home directory that outlives the build.
    pub(crate) fn create(
        package: &Package,
        work: &Path,
        cache: Option<&Path>,
    ) -> Result<Self, BuildError> {
        let workspace = Self {
            source: work.join("source"),
            output: work.join(OUTPUT),
            home: cache.map_or_else(|| work.join("home"), Path::to_owned),
            temporary: work.join("tmp"),
        };
        workspace.directories().iter().try_for_each(|dir| files::create_dir(dir))?;
        files::unpack_executable(package, &workspace.source)?;
        Ok(workspace)
    }

    pub(crate) fn directories(&self) -> Vec<PathBuf> {
        [&self.source, &self.output, &self.home, &self.temporary].map(PathBuf::clone).to_vec()
    }
}

/// One build of a source package.
pub(crate) struct Job<'a> {
    pub(crate) toolchain: Toolchain<'a>,
    pub(crate) workspace: &'a Workspace,
    pub(crate) sandbox: Option<&'a Sandbox>,
    pub(crate) steps: &'a Steps<'a>,
    pub(crate) registries: &'a Registries,
    /// Only a trusted package has one.
    pub(crate) cache: Option<&'a Cache>,
}

impl Job<'_> {
    pub(super) fn command(&self, program: &Path, dir: &Path) -> Command {
        let mut command = Command::new(program);
        command.current_dir(dir).envs(self.toolchain.variables).envs(self.registries.variables());
        command.env("HOME", &self.workspace.home).env("TMPDIR", &self.workspace.temporary);
        command
    }

    pub(super) fn run(&self, command: &Command) -> Result<(), BuildError> {
        let mut ran = self.steps.run_masked(command, self.sandbox, self.registries);
        // Compilers name the unpacked copies. Their authors know the files by their paths in the project.
        if let Err(BuildError::Failed { lines, .. }) = &mut ran {
            for top in [self.workspace.source.join("src"), self.workspace.output.clone()] {
                let real = top.canonicalize().unwrap_or(top);
                *lines = lines.replace(&format!("{}/", real.display()), "");
            }
        }
        ran
    }

    /// The directory with the build's copy of the registries' files.
    pub(super) fn registries_dir(&self) -> PathBuf {
        self.workspace.temporary.join("registries")
    }

    pub(super) fn registry_file(&self, name: &str) -> Option<PathBuf> {
        self.registries.file(&self.registries_dir(), name)
    }
}

pub(super) fn unusable(reason: &str) -> BuildError {
    BuildError::Unusable(reason.to_owned())
}
