//! `weft init`: writes a new project, and never replaces a file.
//!
//! `project.rs` decides what the files contain; `crates.rs` says where a Rust project gets Weft's
//! crates.

mod crates;
mod project;

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::Serialize;

use crate::answer::{CommandError, Output, UsageError, create_shared_directory, put};
use crate::installed;
use crates::CrateSource;
use project::{File, Language, Project, SAMPLE_CONTRACT};

/// Arguments of `weft init`.
#[derive(Debug, Args)]
pub struct InitArgs {
    /// The project's directory; it is created if it does not exist.
    #[arg(value_name = "DIR", default_value = ".")]
    directory: PathBuf,
    /// Write a contract, its test and a client in this language. Without it the manifest uses the
    /// installed sample contract, which needs no toolchain.
    #[arg(long, value_enum, value_name = "LANGUAGE")]
    lang: Option<Language>,
    /// With `--lang rust`, where Weft's crates come from: the path of a checkout, or a git URL with
    /// an optional `#REVISION`. By default, the source that this program was built from.
    #[arg(long, value_name = "PATH|URL")]
    weft_source: Option<String>,
}

/// The answer of `weft init`.
#[derive(Serialize)]
struct Created {
    directory: String,
    files: Vec<&'static str>,
    /// Command lines for a shell.
    next: Vec<String>,
}

/// Writes a project, and prints the commands that run it.
///
/// # Errors
/// When one of its files exists or cannot be written. No file is changed or left behind then.
pub fn init(args: InitArgs, output: Output) -> Result<(), CommandError> {
    if args.weft_source.is_some() && args.lang != Some(Language::Rust) {
        return Err(UsageError("--weft-source is only for --lang rust").into());
    }
    let project = match args.lang {
        None => Project::sample(),
        Some(Language::Rust) => {
            let source = CrateSource::choose(args.weft_source.as_deref())?;
            Project::greeter(Language::Rust).with_weft_dependencies(&source.dependencies())
        }
        Some(language) => Project::greeter(language),
    };
    check_absent(&args.directory, &project.files)?;
    write_all(&args.directory, &project.files)?;
    if args.lang.is_none() && installed::find(SAMPLE_CONTRACT).is_none() {
        eprintln!(
            "warning: {SAMPLE_CONTRACT} is neither beside weft nor on the PATH; install it before `weft up`"
        );
    }
    let created = Created {
        directory: args.directory.display().to_string(),
        files: project.files.iter().map(|file| file.path).collect(),
        next: change_directory(&args.directory).into_iter().chain(project.commands).collect(),
    };
    put(&output.structured(&created)?.unwrap_or_else(|| created.text()))
}

impl Created {
    fn text(&self) -> String {
        let place = if self.directory == "." { "this directory" } else { &self.directory };
        let files = self.files.join("\n  ");
        let next = self.next.join("\n  ");
        format!("created in {place}:\n  {files}\n\nnext:\n  {next}\n")
    }
}

fn check_absent(directory: &Path, files: &[File]) -> Result<(), CommandError> {
    // A link that leads nowhere counts as a file.
    let exists = |path: &&str| directory.join(path).symlink_metadata().is_ok();
    let existing: Vec<&str> = files.iter().map(|file| file.path).filter(exists).collect();
    if existing.is_empty() {
        return Ok(());
    }
    Err(format!(
        "failed to create a project in {}: it already has {}; nothing was written, so choose another directory with `weft init DIR`",
        std::path::absolute(directory)?.display(),
        existing.join(", ")
    )
    .into())
}

/// Writes all files or none, so that the command can be repeated after a failure.
fn write_all(directory: &Path, files: &[File]) -> Result<(), CommandError> {
    let mut created = Vec::new();
    let written = files.iter().try_for_each(|file| write_new(directory, file, &mut created));
    if written.is_err() {
        for path in created {
            // The first error is the one to report.
            let _ = fs::remove_file(path);
        }
    }
    written
}

fn write_new(
    directory: &Path,
    file: &File,
    created: &mut Vec<PathBuf>,
) -> Result<(), CommandError> {
    let path = directory.join(file.path);
    create_shared_directory(path.parent().unwrap_or(directory))?;
    let mut write = || -> io::Result<()> {
        let mut opened = OpenOptions::new().write(true).create_new(true).open(&path)?;
        created.push(path.clone());
        opened.set_permissions(Permissions::from_mode(weft_ops::private::shared_mode()))?;
        opened.write_all(file.contents.as_bytes())
    };
    Ok(write().map_err(|error| format!("failed to write {}: {error}", path.display()))?)
}

/// The `cd` that leads into the project, quoted for a shell.
fn change_directory(directory: &Path) -> Option<String> {
    if directory == Path::new(".") {
        return None;
    }
    Some(format!("cd {}", weft_local::shell::argument(directory)))
}
