//! The one file behaves as each of the programs that it replaces.
#![allow(clippy::unwrap_used, missing_docs)]

use std::path::Path;
use std::process::{Command, Output};

use tempfile::TempDir;

fn install(names: &[&str]) -> TempDir {
    // Hard links need the file system of the build.
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    for name in names {
        let link = directory.path().join(name);
        std::fs::hard_link(env!("CARGO_BIN_EXE_weft-multicall"), link).unwrap();
    }
    directory
}

fn run(file: &Path, arguments: &[&str]) -> Output {
    Command::new(file).env_clear().args(arguments).output().unwrap()
}

fn program_of(file: &Path) -> String {
    let version = String::from_utf8(run(file, &["--version"]).stdout).unwrap();
    version.split(' ').next().unwrap().to_owned()
}

#[test]
fn the_name_of_the_file_chooses_the_program() {
    for (name, program) in [
        ("weft", "weft"),
        ("kubectl-weft", "kubectl-weft"),
        ("kubectl-weft-1.2.3", "kubectl-weft"),
        ("weft-kubectl", "kubectl-weft"),
        #[cfg(feature = "operator")]
        ("weft-operator", "weft-operator"),
        ("ledger", "weft"),
    ] {
        assert_eq!(program_of(&install(&[name]).path().join(name)), program, "{name}");
    }
}

#[test]
fn a_symbolic_link_runs_its_target() {
    let directory = install(&["kubectl-weft"]);
    let link = directory.path().join("weft-cluster");
    std::os::unix::fs::symlink("kubectl-weft", &link).unwrap();
    assert_eq!(program_of(&link), "kubectl-weft");
}

#[test]
fn weft_hands_a_command_on_a_cluster_to_the_plugin() {
    let directory = install(&["weft", "kubectl-weft"]);
    let output = run(&directory.path().join("weft"), &["down", "--cluster"]);
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("in a cluster: kubectl delete -f MANIFEST"), "{error}");
}
