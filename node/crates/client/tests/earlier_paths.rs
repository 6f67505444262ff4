//! Projects outside the workspace that name Weft's crates by the paths of earlier releases.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

const SDKS: [&str; 2] = ["client", "contract"];

/// Directories in `node/crates`: up to release 5e2aab0c, and from d2ff55d7 on.
const MOVED: [(&str, &str); 8] = [
    ("coin", "protocol/coin"),
    ("config", "protocol/config"),
    ("crypto", "crypto/crypto"),
    ("msp", "protocol/msp"),
    ("msp-folder", "io/msp-folder"),
    ("protos", "protocol/protos"),
    ("rpc", "io/rpc"),
    ("types", "protocol/types"),
];

/// It compiles only if the types at the earlier paths are the ones that the SDKs take.
const PROGRAM: &str = include_str!("second_release.rs");

fn crates() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").canonicalize().unwrap()
}

/// A project with the lines that `cargo add --path` wrote for the SDKs and these directories.
fn project(directories: &[&str]) -> TempDir {
    let mut manifest = "package = { name = 'program', edition = '2024' }\n\
                        lib.path = 'lib.rs'\n[workspace]\n[dependencies]\n"
        .to_owned();
    for directory in SDKS.iter().chain(directories) {
        let path = crates().join(directory);
        let name = path.file_name().unwrap().display();
        manifest += &format!("weft-{name} = {{ version = '0.1.0', path = {path:?} }}\n");
    }
    let project = tempfile::tempdir().unwrap();
    fs::write(project.path().join("Cargo.toml"), manifest).unwrap();
    fs::write(project.path().join("lib.rs"), PROGRAM).unwrap();
    // These versions of other crates are downloaded already.
    fs::copy(crates().join("../../Cargo.lock"), project.path().join("Cargo.lock")).unwrap();
    project
}

fn cargo(project: &TempDir, arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO"))
        .args(arguments)
        .args(["--offline", "--color=never"])
        .env("CARGO_TARGET_DIR", concat!(env!("CARGO_TARGET_TMPDIR"), "/earlier-paths"))
        .current_dir(project)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// The version of the package in `directory`, which must be at `depth` in the project's tree.
fn version_at(tree: &str, depth: u8, directory: &str) -> Vec<u32> {
    let start = format!("{depth}weft-");
    let path = format!("({})", crates().join(directory).display());
    let line = tree.lines().find(|line| line.starts_with(&start) && line.contains(&path));
    let line = line.unwrap_or_else(|| panic!("{directory} is not at depth {depth} of\n{tree}"));
    let version = line.split(' ').nth(1).unwrap().trim_start_matches('v');
    version.split('.').map(|number| number.parse().unwrap()).collect()
}

#[test]
fn the_paths_of_every_release_resolve_to_the_same_crates() {
    let arguments = ["tree", "--depth=2", "--prefix=depth", "--no-dedupe"];
    let earlier_tree = cargo(&project(&MOVED.map(|(earlier, _)| earlier)), &arguments);
    let current_tree = cargo(&project(&MOVED.map(|(_, current)| current)), &arguments);
    for (earlier, current) in MOVED {
        let real = version_at(&current_tree, 1, current);
        assert_eq!(version_at(&earlier_tree, 2, current), real);
        let forwarding = version_at(&earlier_tree, 1, earlier);
        assert!(forwarding < real, "a git dependency would take node/crates/{earlier}");
    }
}

#[test]
#[ignore = "compiles the SDKs and their dependencies again: make test-all"]
fn a_program_with_the_earliest_paths_compiles() {
    cargo(&project(&MOVED.map(|(earlier, _)| earlier)), &["check"]);
}
