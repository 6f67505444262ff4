//! Disks that fail to sync, and disks that are full. The node stops serving the channel, acknowledges
//! nothing that it could not write, and serves again once the disk does. Needs root, and Debian's
//! package strace: `make faults`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::support::faults::{BFT, SOME, check, is_channel, leader};
use crate::support::{BASIC, eventually, node_named};
use weft_e2e::LocalNetwork;
use weft_e2e::load::Load;

const SYNCS: &str = "fsync,fdatasync";

/// Clients of the organization whose peer is not hurt.
async fn load(network: &LocalNetwork) -> Load {
    let load = Load::start(vec![network.gateway(0).unwrap()]);
    load.progress(SOME).await.unwrap();
    load
}

/// Breaks a node's disk, checks that the node stops while the others continue, and that it serves
/// again after the repair.
async fn survives<Hurt>(network: &LocalNetwork, name: &str, hurt: impl FnOnce() -> Hurt) {
    let load = load(network).await;
    let hurt = hurt();
    load.progress(SOME).await.unwrap();
    eventually(&format!("{name} tells that it failed"), || is_channel(network, name, "failed"))
        .await;
    load.progress(SOME).await.unwrap();
    drop(hurt);
    eventually(&format!("{name} serves"), || is_channel(network, name, "running")).await;
    load.progress(SOME).await.unwrap();
    let keys = load.finish().await.unwrap();
    check(network, &keys).await;
    assert!(!node_named(network, name).log().contains("panicked"), "{name} panicked");
}

/// Tampers with system calls of a process until it is dropped.
///
/// A failpoint that needs no code in the node: `what` is an action of `strace -e inject`.
struct Injection(Child);

impl Injection {
    fn of(network: &LocalNetwork, name: &str, calls: &str, what: &str) -> Injection {
        let pid = network.pid(name).unwrap().as_raw_nonzero().to_string();
        let mut strace = Command::new("strace");
        strace.args(["-qq", "-f", "-o", "/dev/null", "-e", &format!("trace={calls}")]);
        strace.args(["-e", &format!("inject={calls}:{what}"), "-p", &pid]);
        Injection(strace.stdin(Stdio::null()).spawn().expect("Debian's package strace"))
    }
}

impl Drop for Injection {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and packages of Debian: make faults"]
async fn a_node_whose_disk_does_not_sync_stops_and_comes_back() {
    let network = LocalNetwork::start(BASIC).await.unwrap();
    for name in [leader(&network).await, "peer0.org2"] {
        survives(&network, name, || Injection::of(&network, name, SYNCS, "error=EIO")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and packages of Debian: make faults"]
async fn a_bft_leader_whose_disk_does_not_sync_stops_and_comes_back() {
    let network = LocalNetwork::start(BFT).await.unwrap();
    let name = leader(&network).await;
    survives(&network, name, || Injection::of(&network, name, SYNCS, "error=EIO")).await;
}

/// A block takes up to three syncs: of the proposal, the signature, and the block itself.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and packages of Debian: make faults"]
async fn a_leader_is_killed_at_each_sync_and_when_it_sends() {
    for manifest in [BASIC, BFT] {
        let network = LocalNetwork::start(manifest).await.unwrap();
        let load = load(&network).await;
        for (calls, nth) in [(SYNCS, 1), (SYNCS, 2), (SYNCS, 3), ("writev", 1), ("writev", 5)] {
            let name = leader(&network).await;
            let process = network.state().unwrap().processes[name];
            let _kill = Injection::of(&network, name, calls, &format!("signal=KILL:when={nth}"));
            eventually(&format!("{name} is killed"), || async { !process.is_running() }).await;
            network.up().await.unwrap();
            load.progress(SOME).await.unwrap();
        }
        check(&network, &load.finish().await.unwrap()).await;
    }
}

/// A small file system in a folder, until it is dropped.
struct SmallDisk(PathBuf);

impl SmallDisk {
    const MIB: usize = 256;

    /// Moves a folder's content onto a disk of its own.
    fn under(folder: &Path) -> SmallDisk {
        let kept = folder.with_extension("kept");
        fs::rename(folder, &kept).unwrap();
        fs::create_dir(folder).unwrap();
        let options = format!("size={}m,mode=0700", Self::MIB);
        run(Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(folder));
        run(Command::new("cp").arg("-a").arg(kept.join(".")).arg(folder));
        SmallDisk(folder.to_owned())
    }

    fn fill(&self) -> Filler {
        let filler = self.0.join("filler");
        // Ends with an error, as there is no room for all of it.
        let _ = fs::write(&filler, vec![0; Self::MIB * 1024 * 1024]);
        Filler(filler)
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

/// Takes all the room of a disk until it is dropped.
struct Filler(PathBuf);

impl Drop for Filler {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

fn run(command: &mut Command) {
    assert!(command.status().unwrap().success(), "{command:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and packages of Debian: make faults"]
async fn a_node_whose_disk_is_full_stops_and_comes_back() {
    let network = LocalNetwork::start(BASIC).await.unwrap();
    for name in [leader(&network).await, "peer0.org2"] {
        network.kill(name).await.unwrap();
        let disk = SmallDisk::under(&node_named(&network, name).folder.join("data"));
        network.up().await.unwrap();
        survives(&network, name, || disk.fill()).await;
        network.kill(name).await.unwrap();
        drop(disk);
        // Without that disk it has its earlier data, and fetches the rest from the others.
        let data = node_named(&network, name).folder.join("data");
        fs::remove_dir(&data).unwrap();
        fs::rename(data.with_extension("kept"), &data).unwrap();
        network.up().await.unwrap();
    }
}
