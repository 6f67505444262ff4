//! What the programs print for `--version`.

use std::process::Command;

use weft_e2e::page::checkout;
use weft_e2e::programs;

#[test]
fn every_program_prints_its_name_then_the_version_then_the_commit() {
    for name in [
        "weft",
        "kubectl-weft",
        "weft-node",
        "weft-operator",
        "weft-images",
        "asset-contract",
        "coin-contract",
    ] {
        let output = Command::new(programs().unwrap().join(name)).arg("--version").output();
        let line = String::from_utf8(output.unwrap().stdout).unwrap();
        let words: Vec<&str> = line.trim_end().splitn(3, ' ').collect();
        assert_eq!(words[..2], [name, env!("CARGO_PKG_VERSION")]);
        match words.get(2) {
            Some(commit) => assert!(commit.starts_with('(') && commit.ends_with(')'), "{line}"),
            None => assert!(!checkout().join(".git").exists(), "{name} names no commit"),
        }
    }
}
