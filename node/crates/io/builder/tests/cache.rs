//! The cache of trusted packages: one build for all peers, and Node's dependencies from the last one.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use weft_package::Package;
use weft_skip::has_program;

use crate::support::{Peer, package, write};

/// Stands for npm and its registry. An install draws an id, and brings a library and a compiler.
const NPM: &str = r#"#!/bin/sh -e
echo "$1" >>"$HOME/calls"
case $1 in
install)
    mkdir -p node_modules/library node_modules/compiler
    echo "module.exports = '$(cat /proc/sys/kernel/random/uuid)'" >node_modules/library/index.js
    touch node_modules/compiler/index.js
    [ ! -d member ] || ln -s ../member node_modules/member ;;
prune) rm -r node_modules/compiler ;;
run) test -d node_modules/compiler; sh -e build.sh ;;
start) exec node dist/index.js ;;
esac
"#;
const PROJECT: &str = r#"{"main": "dist/index.js", "scripts": {"build": "", "start": ""}}"#;
const BUILD: &str = "cp -r src dist";
/// Prints the compiled files, whether the compiler is there, and the id of the install.
const INDEX: &str = "const fs = require('fs');
console.log(fs.readdirSync('dist').join(), fs.existsSync('node_modules/compiler'), require('library'));";

/// Peers that share a cache.
struct Machine([Peer; 2]);

impl Machine {
    fn new() -> Option<Machine> {
        if !has_program("node") {
            return None;
        }
        let mut peers = [Peer::new(), Peer::new()];
        let root = peers[0].path("");
        write(&root.join("npm/bin/npm"), NPM);
        let path = format!("{}:{}", root.join("npm/bin").display(), std::env::var("PATH").unwrap());
        for peer in &mut peers {
            peer.settings.chaincode.source.trusted_packages = root.join("trusted");
            peer.settings.chaincode.source.trusted_cache = root.join("cache");
            peer.set_variable("PATH", &path);
        }
        Some(Machine(peers))
    }

    /// A trusted package of the project, with these files added or replaced.
    fn project(&self, files: &[(&str, &str)]) -> Package {
        let usual =
            [("src/package.json", PROJECT), ("src/build.sh", BUILD), ("src/src/index.js", INDEX)];
        let kept = usual.into_iter().filter(|(name, _)| files.iter().all(|file| file.0 != *name));
        let package = package("node", &kept.chain(files.iter().copied()).collect::<Vec<_>>());
        let list = self.0[0].path("trusted");
        let mut trusted = fs::read_to_string(&list).unwrap_or_default();
        writeln!(trusted, "{}", package.id()).unwrap();
        fs::write(list, trusted).unwrap();
        package
    }

    fn run(&self, files: &[(&str, &str)]) -> String {
        self.0[0].run(&self.project(files))
    }

    /// The commands of npm in builds since the last call.
    fn calls(&self) -> String {
        let file = self.0[0].path("cache/node/calls");
        let calls = fs::read_to_string(&file).unwrap();
        fs::write(file, "").unwrap();
        calls.split_whitespace().collect::<Vec<_>>().join(" ")
    }
}

fn count(dir: &Path) -> usize {
    fs::read_dir(dir).unwrap().count()
}

#[test]
fn an_edit_compiles_once_and_gives_the_result_of_a_clean_build() {
    let Some(machine) = Machine::new() else { return };
    let first = machine.project(&[("src/src/old.js", "")]);
    let printed = machine.0[0].run(&first);
    let install = printed.strip_prefix("index.js,old.js false ").unwrap();
    assert_eq!(machine.0[1].run(&first), printed);
    assert_eq!(machine.calls(), "install run prune");

    let broken = machine.project(&[("src/build.sh", "echo error in $PWD/src/a.ts:7; false")]);
    assert!(machine.0[0].refusal(&broken).ends_with("error in src/a.ts:7"));
    let renamed = machine.project(&[("src/src/new.js", "")]);
    for peer in &machine.0 {
        assert_eq!(peer.run(&renamed), format!("index.js,new.js false {install}"));
    }
    assert_eq!(machine.calls(), "run run");

    let other = machine.run(&[("src/package.json", &format!("{PROJECT}\n"))]);
    assert!(!other.contains(install));
    assert_eq!(machine.calls(), "install run prune");
    assert_eq!(machine.0[1].run(&first), printed, "an earlier build keeps its dependencies");
}

#[test]
fn what_a_build_writes_into_its_dependencies_reaches_no_other() {
    let Some(machine) = Machine::new() else { return };
    let printed = machine.run(&[]);
    let generates = format!("{BUILD}; echo 'module.exports = 7' >node_modules/library/index.js");
    assert_eq!(machine.run(&[("src/build.sh", &generates)]), "index.js false 7\n");
    assert_eq!(machine.run(&[]), printed);
    assert!(!machine.run(&[("src/src/next.js", "")]).ends_with(" 7\n"));

    // A compiler that finds its notes would write nothing.
    machine.calls();
    for edit in ["one", "two"] {
        let incremental = format!("mkdir node_modules/.cache; {BUILD} # {edit}");
        machine.run(&[("src/build.sh", &incremental)]);
    }
    assert_eq!(machine.calls(), "run run");
}

#[test]
fn a_linked_member_is_that_of_the_new_source() {
    let Some(machine) = Machine::new() else { return };
    let index = ("src/src/index.js", "console.log(require('member'))");
    assert_eq!(machine.run(&[index, ("src/member/index.js", "module.exports = 1")]), "1\n");
    assert_eq!(machine.run(&[index, ("src/member/index.js", "module.exports = 2")]), "2\n");
    assert_eq!(machine.calls(), "install run prune run");
}

#[test]
fn the_cache_keeps_only_what_peers_use_and_may_be_deleted() {
    let Some(machine) = Machine::new() else { return };
    let peer = &machine.0[0];
    let old = machine.project(&[]);
    peer.run(&old);
    peer.builder().remove(old.id()).unwrap();
    let new = machine.project(&[("src/.npmrc", "")]);
    peer.run(&new);
    assert_eq!(count(&peer.path("cache/builds/node")), 1);
    assert_eq!(count(&peer.path("cache/modules")), 1);

    fs::remove_dir_all(peer.path("cache")).unwrap();
    assert!(peer.run(&new).starts_with("index.js false "));
}

#[test]
fn yarns_lock_file_decides_what_is_installed() {
    let Some(machine) = Machine::new() else { return };
    machine.run(&[("src/yarn.lock", "one")]);
    machine.run(&[("src/yarn.lock", "two")]);
    assert_eq!(machine.calls(), "install run prune install run prune");
}

#[test]
fn only_the_variables_of_node_and_npm_decide_what_is_installed() {
    let Some(mut machine) = Machine::new() else { return };
    machine.run(&[]);
    machine.calls();
    for (name, calls) in [("GOPROXY", "run"), ("npm_config_registry", "install run prune")] {
        machine.0[0].set_variable(name, "http://localhost/other");
        machine.run(&[("src/src/edit.js", name)]);
        assert_eq!(machine.calls(), calls, "{name}");
    }
}
