//! Installs and launches with a builder. Real contracts in Node and Java are in the client tests.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use weft_rpc::tls::RootSet;
use weft_runtime::package::{Label, Package, PackageId, PackageStore, StoreError};
use weft_runtime::{InstallError, LaunchError, Launcher, Runtime, RuntimeConfig, RuntimeMetrics};
use weft_settings::{ExternalBuilder, PeerSettings};

use crate::packages::archive;
use crate::support::{config, eventually};

/// A runtime whose builder takes every package. Its programs append their names to `calls`.
fn runtime(dir: &Path, run: &str) -> Runtime {
    runtime_with(dir, "", run, None)
}

fn runtime_with(dir: &Path, build: &str, run: &str, metrics: Option<RuntimeMetrics>) -> Runtime {
    let bin = dir.join("builder/bin");
    fs::create_dir_all(&bin).unwrap();
    for (name, script) in [("detect", ""), ("build", build), ("run", run)] {
        let calls = dir.join("calls");
        let script = format!("#!/bin/sh\necho {name} >> {}\n{script}\n", calls.display());
        fs::write(bin.join(name), script).unwrap();
        fs::set_permissions(bin.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let mut settings = PeerSettings { data_dir: dir.to_owned(), ..Default::default() };
    let path = dir.join("builder");
    let builder = ExternalBuilder { name: "any".into(), path, ..Default::default() };
    settings.chaincode.external_builders.push(builder);
    let launcher = Launcher::open(&settings, &RootSet::new()).unwrap();
    let packages = PackageStore::open(dir.join("packages"), weft_testkit::suite()).unwrap();
    let startup_timeout = Duration::from_millis(200);
    let config = RuntimeConfig { startup_timeout, execute_timeout: Duration::MAX, ..config() };
    Runtime::with_launcher(config, packages, metrics, launcher).unwrap()
}

fn calls(dir: &Path, name: &str) -> usize {
    fs::read_to_string(dir.join("calls")).unwrap_or_default().matches(name).count()
}

fn package() -> Bytes {
    let label = Label::new("asset").unwrap();
    Package::build_source(&label, weft_package::Language::Node, "", &Default::default()).unwrap()
}

async fn stop(runtime: Runtime) {
    runtime.shutdown();
    runtime.stopped().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_that_exits_is_explained_and_restarted() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let script = "echo 'TypeError: x is not a function'; echo '    at main (a.js:1:1)'; exit 1";
    let first = runtime(dir, script);
    let (one, other) = tokio::join!(first.install(package()), first.install(package()));
    let id = match (one, other) {
        (Ok(id), Err(InstallError::AlreadyInstalled(_)))
        | (Err(InstallError::AlreadyInstalled(_)), Ok(id)) => id.to_string(),
        both => panic!("{both:?}"),
    };
    assert_eq!((calls(dir, "build"), calls(dir, "run")), (1, 0));

    let expected = "the contract exited (exit status: 1): TypeError: x is not a function";
    assert_eq!(first.connect(&id).await.unwrap_err().to_string(), expected);
    eventually("a restart", || calls(dir, "run") > 1).await;
    stop(first).await;

    // A build survives the peer's restart, and is repeated if it is lost.
    let package_id: PackageId = id.parse().unwrap();
    for builds in [1, 2] {
        let restarted = runtime(dir, script);
        let indexes = restarted.index_files(&package_id);
        assert_eq!(matches!(indexes, Err(StoreError::Io { .. })), builds == 2);
        assert_eq!(restarted.connect(&id).await.unwrap_err().to_string(), expected);
        assert_eq!(calls(dir, "build"), builds);
        assert!(restarted.index_files(&package_id).unwrap().is_empty());
        stop(restarted).await;
        fs::remove_dir_all(dir.join("builds")).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_build_is_made_again_and_stays_while_it_is_in_use() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let pause = dir.join("pause");
    let build = format!("while [ -e '{}' ]; do sleep 0.05; done", pause.display());
    let registry = prometheus::Registry::new();
    let metrics = RuntimeMetrics::register(&registry).unwrap();
    let runtime = runtime_with(dir, &build, "exit 1", Some(metrics));
    let id = runtime.install(package()).await.unwrap();
    let name = id.to_string();
    let has_series = || format!("{:?}", registry.gather()).contains(&name);

    assert!(has_series());
    assert!(runtime.remove_build(&id).await.unwrap());
    assert!(!has_series());
    assert!(runtime.packages().is_installed(&id));
    assert!(matches!(runtime.index_files(&id), Err(StoreError::Io { .. })));

    fs::write(&pause, "").unwrap();
    let observe = async {
        eventually("a second build", || calls(dir, "build") == 2).await;
        assert!(runtime.is_building(&name));
        assert!(!runtime.remove_build(&id).await.unwrap());
        fs::remove_file(&pause).unwrap();
    };
    tokio::join!(runtime.await_build(&name), observe);
    assert!(runtime.index_files(&id).unwrap().is_empty());
    // The peer keeps restarting its contract.
    assert!(!runtime.remove_build(&id).await.unwrap());
    stop(runtime).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_source_package_of_an_earlier_release_is_left_to_its_user() {
    let dir = tempfile::tempdir().unwrap();
    let store = PackageStore::open(dir.path().join("packages"), weft_testkit::suite()).unwrap();
    let id = store.save(&package()).unwrap().id().to_string();

    let runtime = runtime(dir.path(), "");
    runtime.run_only(&[id.clone()].into());
    let error = runtime.connect(&id).await.unwrap_err();
    assert!(matches!(*error, LaunchError::NotRegistered(_)), "{error}");
    assert_eq!(calls(dir.path(), "detect"), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_external_package_without_an_address_registers() {
    let dir = tempfile::tempdir().unwrap();
    let store = PackageStore::open(dir.path().join("packages"), weft_testkit::suite()).unwrap();
    let metadata: &[u8] = br#"{"type":"external","label":"asset"}"#;
    let code = archive(&[("README", b"anything".as_slice())]);
    let bytes = archive(&[("metadata.json", metadata), ("code.tar.gz", code.as_slice())]);
    let id = store.save(&bytes).unwrap().id().to_string();

    let runtime = runtime(dir.path(), "");
    let error = runtime.connect(&id).await.unwrap_err();
    assert!(matches!(*error, LaunchError::NotRegistered(_)), "{error}");
}
