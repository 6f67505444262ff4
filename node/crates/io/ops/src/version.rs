//! The version and commit of the running program.
//!
//! Only `main.rs` is compiled with the commit, so that a new commit recompiles no library.

use std::sync::OnceLock;

struct Version {
    text: &'static str,
    commit: &'static str,
}

static VERSION: OnceLock<Version> = OnceLock::new();

/// Records the values of `weft_commit`'s macros `version!` and `commit!`. `main` calls this first.
pub fn set(text: &'static str, commit: &'static str) {
    let recorded = VERSION.set(Version { text, commit });
    debug_assert!(recorded.is_ok(), "the version is set once");
}

/// What `--version` prints after the program's name.
pub fn text() -> &'static str {
    VERSION.get().map_or(env!("CARGO_PKG_VERSION"), |version| version.text)
}

/// The commit; empty if it is unknown.
pub fn commit() -> &'static str {
    VERSION.get().map_or("", |version| version.commit)
}
