//! A copy of this program that runs in any Linux image, whichever C library that has: the copy
//! brings its own dynamic loader and libraries. It is started as
//! `DIR/loader --library-path DIR DIR/weft-node`.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};

const LOADER: &str = "loader";
const PROGRAM: &str = "weft-node";

/// Copies the program, its loader and its libraries into `dir`.
pub(super) fn copy(dir: &Path) -> anyhow::Result<()> {
    let program = std::env::current_exe().context("failed to find this program")?;
    // With this variable the loader lists a program's libraries instead of running it.
    let listed = Command::new(&program).env("LD_TRACE_LOADED_OBJECTS", "1").output();
    let listed = listed.context("failed to list the libraries of this program")?;
    let listed = String::from_utf8_lossy(&listed.stdout);
    let mut files: Vec<(&str, &Path)> = listed.lines().filter_map(file_of).collect();
    ensure!(files.iter().any(|(name, _)| *name == LOADER), "failed to find the dynamic loader");
    files.push((PROGRAM, &program));
    for (name, from) in files {
        fs::copy(from, dir.join(name))
            .with_context(|| format!("failed to copy {} to {}", from.display(), dir.display()))?;
    }
    Ok(())
}

/// The name of the copy and the file of a line such as `libc.so.6 => /lib/libc.so.6 (0x7f…)`. The
/// loader's own line has only a path.
fn file_of(line: &str) -> Option<(&str, &Path)> {
    let (line, _address) = line.trim().rsplit_once(" (")?;
    let (name, file) = line.split_once(" => ").unwrap_or((line, line));
    let file = Path::new(file);
    if file.file_name()?.to_str()?.starts_with("ld-") {
        return Some((LOADER, file));
    }
    // The kernel's library has no file, and one that is linked by its path is found only there.
    (file.is_absolute() && !name.contains('/')).then_some((name, file))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_runs_on_its_own_libraries() {
        let dir = tempfile::tempdir().unwrap();
        copy(dir.path()).unwrap();
        let run = |option: &str, argument: Option<&str>| {
            let mut command = Command::new(dir.path().join(LOADER));
            command.arg(option).arg("--library-path").arg(dir.path());
            let output = command.arg(dir.path().join(PROGRAM)).args(argument).output().unwrap();
            assert!(output.status.success(), "{output:?}");
            String::from_utf8(output.stdout).unwrap()
        };
        let own_libc = format!("libc.so.6 => {}/libc.so.6", dir.path().display());
        assert!(run("--list", None).contains(&own_libc));
        // The copy is of this test program, which lists its tests.
        assert!(run("--inhibit-cache", Some("--list")).contains("runs_on_its_own_libraries"));
    }
}
