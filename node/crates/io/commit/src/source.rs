//! Finds the commit, and the inputs that change when it does.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

const OVERRIDE_VARIABLE: &str = "WEFT_COMMIT";
/// `.cargo/config.toml` sets it to the checkout's path. Without it, a clone that shares its build
/// directory with another would keep watching the other's git files.
const CHECKOUT_VARIABLE: &str = "CHECKOUT_OF_WEFT";
/// A file in the root of the source. `git archive` replaces its placeholder by the commit.
const ARCHIVE_STAMP: &str = ".commit";

/// The commit, with the variables and files that Cargo must watch.
pub(crate) struct Source {
    pub commit: String,
    pub variables: &'static [&'static str],
    pub files: Vec<PathBuf>,
}

impl Source {
    /// The source of the crate that is being compiled.
    pub(crate) fn find() -> Source {
        if let Ok(commit) = env::var(OVERRIDE_VARIABLE)
            && !commit.is_empty()
        {
            return Source { commit, variables: &[OVERRIDE_VARIABLE], files: Vec::new() };
        }
        let found = root().and_then(|root| from_archive(&root).or_else(|| from_git(&root)));
        let (commit, files) = found.unwrap_or_default();
        Source { commit, variables: &[OVERRIDE_VARIABLE, CHECKOUT_VARIABLE], files }
    }
}

fn root() -> Option<PathBuf> {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR")?);
    let root = package.ancestors().find(|directory| directory.join(ARCHIVE_STAMP).is_file())?;
    Some(root.to_owned())
}

fn from_archive(root: &Path) -> Option<(String, Vec<PathBuf>)> {
    let stamp = root.join(ARCHIVE_STAMP);
    let text = fs::read_to_string(&stamp).ok()?;
    (!text.starts_with('$')).then(|| (text.trim().to_owned(), vec![stamp]))
}

fn from_git(root: &Path) -> Option<(String, Vec<PathBuf>)> {
    let commit = git(root, &["rev-parse", "--verify", "HEAD"])?;
    let branch = git(root, &["rev-parse", "--symbolic-full-name", "HEAD"])?;
    let existing = |name: &str| {
        let file = root.join(git(root, &["rev-parse", "--git-path", name])?);
        file.is_file().then_some(file)
    };
    let mut files: Vec<PathBuf> =
        ["HEAD", "reftable/tables.list"].into_iter().filter_map(existing).collect();
    // A packed branch has no file until its next commit, and only existing files can be watched.
    // That commit also writes the reflog, if there is one, and the index.
    files.extend([branch.as_str(), "logs/HEAD", "index"].into_iter().find_map(existing));
    Some((commit, files))
}

fn git(root: &Path, arguments: &[&str]) -> Option<String> {
    // Without `--git-dir`, a copy inside another repository would report that repository's commit.
    let output = Command::new("git")
        .current_dir(root)
        .arg("--git-dir=.git")
        .args(arguments)
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim_end().to_owned())
}
