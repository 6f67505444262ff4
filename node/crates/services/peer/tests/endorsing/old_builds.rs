//! The removal of builds that no channel needs.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use tempfile::TempDir;
use weft_channels::memory::MemoryStores;
use weft_endorsing::lifecycle::Sources;
use weft_ledger::kv::memory::MemoryKv;
use weft_peer::syscc::OldBuilds;
use weft_rpc::tls::RootSet;
use weft_runtime::package::{Connection, Label, Package, PackageId, PackageStore};
use weft_runtime::{Launcher, Runtime, RuntimeConfig};
use weft_settings::{ExternalBuilder, PeerSettings};
use weft_types::{ChannelId, ValidationCode};

use crate::world::{Draft, TestPeer, World};

const BROKEN_CHANNEL: &str = "broken";

/// Two peers. The first has a runtime whose external builder takes every package.
struct Setup {
    world: World,
    peer: TestPeer,
    other: TestPeer,
    runtime: Runtime,
    sources: Arc<Sources>,
    dir: TempDir,
}

impl Setup {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("builder");
        fs::create_dir_all(path.join("bin")).unwrap();
        for name in ["detect", "build", "run"] {
            let program = path.join("bin").join(name);
            fs::write(&program, "#!/bin/sh\n").unwrap();
            fs::set_permissions(program, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let mut settings = PeerSettings { data_dir: dir.path().to_owned(), ..Default::default() };
        let builder = ExternalBuilder { name: "any".into(), path, ..Default::default() };
        settings.chaincode.external_builders.push(builder);
        let launcher = Launcher::open(&settings, &RootSet::new()).unwrap();
        let packages = PackageStore::open(dir.path().join("packages"), weft_testkit::suite());
        let runtime =
            Runtime::with_launcher(RuntimeConfig::default(), packages.unwrap(), None, launcher);

        // A finished store without a block fails to open.
        let stores = MemoryStores::default();
        stores.put(ChannelId::new(BROKEN_CHANNEL).unwrap(), Arc::new(MemoryKv::new()));
        let world = World::new().await;
        let peer = world.peer_on(1, stores).await;
        let other = world.peer(2).await;
        let sources = Arc::new(Sources::new(Vec::new(), peer.sources.msp_id().clone()));
        Self { world, peer, other, runtime: runtime.unwrap(), sources, dir }
    }

    /// Installs a package whose build is too old to wait for an approval.
    async fn install(&self, label: &str) -> PackageId {
        let package = Package::build(&Label::new(label).unwrap(), &Connection::plain("asset:1"));
        let id = self.runtime.install(package.unwrap()).await.unwrap();
        self.sources.add(id.to_string());
        let build = self.dir.path().join(format!("builds/{label}.{}/build", id.hash()));
        let last_month = SystemTime::now() - Duration::from_secs(30 * 24 * 60 * 60);
        fs::File::open(build).unwrap().set_modified(last_month).unwrap();
        id
    }

    async fn approve(&self, peer: &TestPeer, draft: &Draft, id: &PackageId) {
        let admin = self.world.admin(peer.org);
        let proposal = draft.approve(admin, &id.to_string());
        let code = self.world.transact(admin, &proposal, &[peer], &[&self.peer, &self.other]).await;
        assert_eq!(code, ValidationCode::Valid);
    }

    /// Installs a package, and commits it as this sequence of `asset`.
    async fn deploy(&self, label: &str, sequence: i64) {
        let id = self.install(label).await;
        let draft = Draft { sequence, ..Draft::new("asset") };
        let peers = [&self.peer, &self.other];
        for peer in peers {
            self.approve(peer, &draft, &id).await;
        }
        let admin = self.world.admin(1);
        let code = self.world.transact(admin, &draft.commit(admin), &peers, &peers).await;
        assert_eq!(code, ValidationCode::Valid);
    }

    /// Removes old builds, and returns the labels of the others.
    async fn remaining(&self) -> Vec<String> {
        let channels = Arc::clone(&self.peer.channels);
        OldBuilds::new(channels, Arc::clone(&self.sources), self.runtime.clone())
            .remove_all()
            .await;
        let mut labels = Vec::new();
        for entry in fs::read_dir(self.dir.path().join("builds")).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            labels.push(name.split_once('.').unwrap().0.to_owned());
        }
        labels.sort();
        labels
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_builds_and_the_previous_one_stay() {
    let setup = Setup::new().await;
    // As after an upgrade of the peer, only the ledger names the previous package.
    for sequence in 1..=3 {
        setup.deploy(&format!("v{sequence}"), sequence).await;
    }
    assert_eq!(setup.remaining().await, ["v2", "v3"]);

    let next = setup.install("next").await;
    setup.approve(&setup.peer, &Draft { sequence: 4, ..Draft::new("asset") }, &next).await;
    let undefined = setup.install("undefined").await;
    setup.approve(&setup.peer, &Draft::new("coin"), &undefined).await;
    let foreign = setup.install("foreign").await;
    setup.approve(&setup.other, &Draft::new("coin"), &foreign).await;
    assert_eq!(setup.remaining().await, ["next", "undefined", "v2", "v3"]);
    assert_eq!(setup.runtime.packages().list().unwrap().len(), 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_code_for_one_sequence_keeps_the_previous_build() {
    let setup = Setup::new().await;
    setup.deploy("a", 1).await;
    assert_eq!(setup.remaining().await, ["a"]);
    for expected in [["a", "b"], ["b", "c"], ["c", "d"]] {
        let id = setup.install(expected[1]).await;
        setup.approve(&setup.peer, &Draft::new("asset"), &id).await;
        assert_eq!(setup.remaining().await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_build_stays_while_a_channel_has_failed() {
    let setup = Setup::new().await;
    setup.install("first").await;
    assert!(setup.remaining().await.is_empty());

    setup.peer.channels.open_existing(vec![ChannelId::new(BROKEN_CHANNEL).unwrap()]).await;
    assert_eq!(setup.peer.channels.names().len(), 2);
    setup.install("second").await;
    assert_eq!(setup.remaining().await, ["second"]);
}
