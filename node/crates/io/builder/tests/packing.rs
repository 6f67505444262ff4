//! Directories as packages.

use std::path::{Path, PathBuf};

use tempfile::TempDir;
use weft_builder::{detect_language, pack, source_files};
use weft_crypto::Suite;
use weft_package::{Label, Package, PackageError};

use crate::support::write;

pub fn project(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, content) in files {
        write(&dir.path().join(name), content);
    }
    dir
}

pub fn packed(dir: &Path, leave_out: &[PathBuf]) -> Package {
    let packed = pack(dir, &Label::new("asset").unwrap(), leave_out).unwrap();
    Package::parse(Suite::P256Sha256, &packed.bytes).unwrap()
}

pub fn names(package: &Package) -> Vec<String> {
    let mut names = Vec::new();
    let listed = package.visit_code::<PackageError>(|entry| {
        names.push(entry.path);
        Ok(())
    });
    listed.unwrap();
    names
}

#[test]
fn the_same_sources_give_the_same_package() {
    let index = "META-INF/statedb/couchdb/indexes/owner.json";
    let sources = [
        (
            "package.json",
            "\u{feff}{\"main\": \"./dist/index.js\", \"scripts\": {\"build\": \"tsc\"}}",
        ),
        ("tsconfig.json", "{}"),
        ("src/index.ts", "code"),
        (index, "{}"),
    ];
    let others =
        ["node_modules/a/b.js", "dist/index.js", ".git/HEAD", ".env", "._a", "net/key.pem"];
    let clean = project(&sources);
    let used = project(&[&others.map(|name| (name, "x"))[..], &sources].concat());
    std::os::unix::fs::symlink("..", used.path().join("src/circle")).unwrap();

    let package = packed(used.path(), &[used.path().join("net")]);
    assert_eq!(
        names(&package),
        [index, "src/package.json", "src/src/index.ts", "src/tsconfig.json"]
    );
    assert_eq!(package.id(), packed(clean.path(), &[]).id());
    assert_eq!((package.kind(), package.index_files().unwrap().len()), ("node", 1));
}

#[test]
fn links_reach_neither_a_network_nor_the_outside() {
    let dir = project(&[
        ("contract/package.json", "{}"),
        ("contract/net/org1/key.pem", "secret"),
        (".weft/org1/users/key.pem", "secret"),
        ("notes.txt", "private"),
    ]);
    let contract = dir.path().join("contract");
    let link = |name: &str, target: &str| {
        std::os::unix::fs::symlink(target, contract.join(name)).unwrap();
    };
    link("wallet", "../.weft/org1/users");
    link("keys", "net/org1");
    link("copy.json", "package.json");
    let leave_out = [contract.join("net"), dir.path().to_owned()];
    assert_eq!(names(&packed(&contract, &leave_out)), ["src/copy.json", "src/package.json"]);

    link("notes", "../notes.txt");
    let error = source_files(&contract, &leave_out).unwrap_err().to_string();
    assert!(error.contains("the link notes leads outside"), "{error}");
}

#[test]
fn go_is_packed_with_its_module() {
    let contract = "package main\nimport \"github.com/hyperledger/fabric-chaincode-go/v2/shim\"\n";
    let dir = project(&[
        ("go.mod", "// A comment.\r\nmodule example.com/asset\r\n"),
        ("client/main.go", "package main\n"),
        ("contract/main.go", contract),
        ("contract/META-INF/statedb/couchdb/indexes/a.json", "{}"),
    ]);
    let package = packed(dir.path(), &[]);
    assert_eq!(package.path(), "example.com/asset/contract");
    assert_eq!(package.index_files().unwrap().len(), 1);

    let inner = dir.path().join("contract");
    assert_eq!(packed(&inner, &[]).id(), package.id());
    assert!(source_files(&inner, &[]).unwrap().contains(&"../go.mod".into()));
}

#[test]
fn an_unclear_language_is_an_error() {
    let error = |files: &[(&str, &str)]| detect_language(project(files).path()).unwrap_err();
    assert!(error(&[("Cargo.toml", "")]).to_string().contains("it has no go.mod, package.json"));
    assert!(error(&[("go.mod", ""), ("pom.xml", "")]).to_string().ends_with("both Go and Java"));
}
