//! The shared libraries that programs link, found with their own dynamic loader.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};

use crate::debian;
use crate::elf::{self, Elf};

/// A file to copy into an image.
#[derive(Clone, Debug)]
pub struct Library {
    /// Path in the image, without a leading slash.
    pub path: String,
    /// Whether the program names that path: it is the build's own, and not the system's.
    pub own: bool,
    /// The file on this machine.
    pub file: PathBuf,
    /// Contents.
    pub contents: Vec<u8>,
    /// Whether it is the loader, which the kernel executes.
    pub loader: bool,
}

/// Libraries by path in the image, those of all `programs` together, the loader among them.
///
/// All libraries go to the folder of the C library: the loader looks there without a cache and
/// without settings. Links are followed, names are those that programs link by.
///
/// # Errors
///
/// When a program cannot be read, is linked statically, or a library is not found.
pub fn of(programs: &[PathBuf]) -> anyhow::Result<Vec<Library>> {
    let mut found = BTreeMap::new();
    let mut loaders = BTreeMap::new();
    for program in programs {
        let elf = read(program)?;
        let loader = elf
            .interpreter
            .with_context(|| format!("{} names no dynamic loader", program.display()))?;
        found.extend(shipped(Path::new(&loader), program)?);
        loaders.insert(loader.clone(), PathBuf::from(loader));
    }
    let folder = found
        .get("libc.so.6")
        .and_then(|file| file.parent())
        .context("failed to find libc.so.6 among the libraries of the programs")?
        .strip_prefix("/")
        .context("failed to use a relative path of libc.so.6")?
        .display()
        .to_string();
    let mut libraries = Vec::new();
    for (path, file) in loaders {
        libraries.push(Library { loader: true, ..library(&path, file)? });
    }
    for (name, file) in found {
        // A name with slashes stays as it is.
        let own = name.starts_with('/');
        let path = Path::new("/").join(&folder).join(name);
        libraries.push(Library { own, ..library(&path.display().to_string(), file)? });
    }
    libraries.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(libraries)
}

fn library(path: &str, file: PathBuf) -> anyhow::Result<Library> {
    let contents =
        fs::read(&file).with_context(|| format!("failed to read library {}", file.display()))?;
    let path = path.trim_start_matches('/').to_owned();
    Ok(Library { path, own: false, file, contents, loader: false })
}

fn read(program: &Path) -> anyhow::Result<Elf> {
    let bytes =
        fs::read(program).with_context(|| format!("failed to read {}", program.display()))?;
    elf::parse(&bytes).with_context(|| format!("failed to read {}", program.display()))
}

/// The libraries of `program` as the distribution shipped them. The loader confirms that they suffice.
fn shipped(loader: &Path, program: &Path) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let links = tempfile::tempdir()?;
    let mut libraries = list(loader, program, links.path())?;
    for (name, file) in libraries.iter_mut().filter(|(name, _)| !name.starts_with('/')) {
        *file = debian::shipped(file)?;
        symlink(file, links.path().join(name))?;
    }
    list(loader, program, links.path())?;
    Ok(libraries)
}

/// Names and files of everything that the loader would load for `program` (`ld.so --list`), from
/// `first` or from the system's directories. Its cache may name another compiler's libraries.
fn list(loader: &Path, program: &Path, first: &Path) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let output = Command::new(loader)
        .args(["--inhibit-cache", "--list", "--library-path"])
        .args([first, program])
        // A developer's preloaded libraries are not part of the program.
        .env_remove("LD_PRELOAD")
        .env_remove("LD_LIBRARY_PATH")
        .output()
        .with_context(|| format!("failed to run {}", loader.display()))?;
    let text = String::from_utf8_lossy(&output.stdout);
    // It only warns of a library that is too old for the program.
    if !output.status.success() || !output.stderr.is_empty() {
        bail!(
            "failed to list the libraries of {}: {}",
            program.display(),
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
    let mut libraries = Vec::new();
    for line in text.lines() {
        // `libc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x…)`. The kernel's own line, the loader's and
        // those of libraries that the program names by path have no arrow.
        let line = line.trim();
        let (name, rest) = line.split_once(" => ").unwrap_or((line, line));
        let Some((file, _)) = rest.rsplit_once(" (") else {
            bail!("failed to find library {name} of {}", program.display());
        };
        let name = name.rsplit_once(" (").map_or(name, |(name, _)| name);
        if Path::new(name) == loader || !file.starts_with('/') {
            continue;
        }
        libraries.push((name.to_owned(), PathBuf::from(file)));
    }
    Ok(libraries)
}
