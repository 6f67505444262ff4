//! Builds a tiny program from each form of source, with Weft's own settings for git and Cargo.
#![allow(clippy::unwrap_used, missing_docs)]

use std::fs;
use std::process::Command;

use tempfile::TempDir;

const MACRO_CRATE: &str = env!("CARGO_MANIFEST_DIR");

const CREATE_REPOSITORY: &str = r#"
git init -q first && cd first && mkdir src tests
cp -r "$MACRO_CRATE"/../../../../{.cargo,.gitattributes} .
echo '$Format:%H$' >.commit
mkdir commit && cp -r "$MACRO_CRATE/src" commit
echo 'package = { name = "weft-commit", edition = "2024" }
lib.proc-macro = true' >commit/Cargo.toml
echo 'package = { name = "program", edition = "2024" }
dependencies.weft-commit.path = "commit"' >Cargo.toml
echo 'fn main() { print!("{}", weft_commit::commit!()) }' >src/main.rs
touch src/lib.rs tests/empty.rs
cargo generate-lockfile -q && git add . && git commit -qm first
"#;

const COMMIT: &str = "git commit -q --allow-empty -m next";

/// A directory with the repository `first`. All builds below it share one build directory.
struct Scratch(TempDir);

impl Scratch {
    fn new() -> Scratch {
        let scratch = Scratch(tempfile::tempdir().unwrap());
        let author = "[user]\nname = Test\nemail = test@example.com\n";
        fs::write(scratch.0.path().join("gitconfig"), author).unwrap();
        scratch.run(".", CREATE_REPOSITORY);
        scratch
    }

    fn run(&self, directory: &str, script: &str) -> String {
        let root = self.0.path();
        // A hook's `GIT_DIR` or CI's `WEFT_COMMIT` must not reach these commands.
        let is_needed = |name: &str| ["PATH", "HOME"].contains(&name) || name.starts_with("RUSTUP");
        let output = Command::new("bash")
            .args(["-euo", "pipefail", "-c", script])
            .current_dir(root.join(directory))
            .env_clear()
            .envs(std::env::vars().filter(|(name, _)| is_needed(name)))
            .env("MACRO_CRATE", MACRO_CRATE)
            .env("CARGO_HOME", root.join("cargo"))
            .env("CARGO_TARGET_DIR", root.join("target"))
            .env("GIT_CONFIG_GLOBAL", root.join("gitconfig"))
            .output()
            .unwrap();
        assert!(output.status.success(), "{script}\n{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    fn head(&self, directory: &str) -> String {
        self.run(directory, "git rev-parse HEAD")
    }

    fn reported(&self, directory: &str) -> String {
        self.run(directory, "cargo run -q")
    }

    /// Builds programs and tests, and counts the compiled crates.
    fn compiled_crates(&self, variables: &str) -> usize {
        let build = format!("{variables} cargo build --bins --tests --message-format json");
        self.run("first", &build).matches(r#""fresh":false"#).count()
    }
}

#[test]
fn a_new_commit_recompiles_only_the_program_and_nothing_if_it_is_overridden() {
    let scratch = Scratch::new();
    assert!(scratch.compiled_crates("") > 1);
    assert_eq!(scratch.compiled_crates(""), 0);
    scratch.run("first", COMMIT);
    assert_eq!(scratch.compiled_crates(""), 1);
    assert_eq!(scratch.reported("first"), scratch.head("first"));

    assert_eq!(scratch.run("first", "WEFT_COMMIT=chosen cargo run -q"), "chosen");
    scratch.run("first", COMMIT);
    assert_eq!(scratch.compiled_crates("WEFT_COMMIT=chosen"), 0);
    assert_eq!(scratch.reported("first"), scratch.head("first"));
}

#[test]
fn clones_and_worktrees_that_share_a_build_directory_report_their_own_head() {
    let scratch = Scratch::new();
    scratch.run("first", "git clone -q . ../clone && git worktree add -q ../worktree");
    for directory in ["first", "clone", "worktree"] {
        let diverge = format!("{COMMIT} -m {directory}");
        for change in [&diverge, "git pack-refs --all", COMMIT, "git checkout -q HEAD^"] {
            scratch.run(directory, change);
            assert_eq!(
                scratch.reported(directory),
                scratch.head(directory),
                "{directory}: {change}"
            );
        }
    }
}

#[test]
fn an_archive_has_its_commit_and_a_copy_has_none_even_inside_a_repository() {
    let scratch = Scratch::new();
    let archived = scratch.head("first");
    scratch.run("first", "git archive --prefix archive/ HEAD | tar -x");
    scratch.run("first", "git checkout-index --all --prefix copy/");
    scratch.run("first", COMMIT);
    assert_eq!(scratch.reported("first/archive"), archived);
    assert_eq!(scratch.reported("first/copy"), "");
}

#[test]
fn cargo_installs_the_commit_of_a_git_url() {
    let scratch = Scratch::new();
    // In a reused build directory, Cargo installs the earlier revision again, code and all.
    let install = r#"unset CARGO_TARGET_DIR
        cargo install -q --debug --git "file://$PWD/first" program; cargo/bin/program"#;
    for _ in 0..2 {
        scratch.run("first", COMMIT);
        assert_eq!(scratch.run(".", install), scratch.head("first"));
    }
}
