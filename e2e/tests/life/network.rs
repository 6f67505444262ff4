//! The processes of a life, and clients of its nodes.
//!
//! Every change goes through the program `weft`, never through the runner in this process, whose
//! settings the nodes of another `PROGRAM_DIR` may refuse.

use std::cell::RefCell;
use std::fs::{self, File};
use std::process::Stdio;
use std::rc::Rc;
use std::time::Duration;

use anyhow::ensure;
use tokio::process::Command;
use tokio::time::sleep;
use weft_client::{Operations, Orderer, Peer};
use weft_e2e::{LocalNetwork, programs};
use weft_local::certificates::access::Access;
use weft_local::directory::layout::ORDERING;
use weft_local::nodes::{Node, nodes};
use weft_local::{SUPERVISOR, read_manifest};
use weft_model::NodeKind;
use weft_plan::exposition;
use weft_types::ChannelId;

use super::manifest::{CHANNEL, manifest, write_secrets};
use super::story::Setup;
use super::verdict::{Kind, PATIENCE, Verdict};

/// How often a command is watched for the moment of a kill.
const WATCH_INTERVAL: Duration = Duration::from_millis(10);

pub struct Network {
    pub local: LocalNetwork,
    pub channel: ChannelId,
    clients: RefCell<Rc<Clients>>,
}

/// Each node as its own organization's administrator reaches it.
#[derive(Default)]
pub struct Clients {
    pub nodes: Vec<Node>,
    pub peers: Vec<(Node, Peer)>,
    pub orderers: Vec<(Node, Orderer)>,
}

impl Clients {
    pub fn node(&self, name: &str) -> &Node {
        self.nodes.iter().find(|node| node.name == name).unwrap()
    }

    pub fn peer(&self, name: &str) -> &Peer {
        &self.peers.iter().find(|(node, _)| node.name == name).unwrap().1
    }

    /// The names of an organization's peers, or of the orderers.
    pub fn group(&self, group: &str) -> Vec<&str> {
        let members = self.nodes.iter().filter(|node| node.organization == group);
        members.map(|node| node.name.as_str()).collect()
    }
}

impl Network {
    pub fn empty() -> Network {
        let local = LocalNetwork::empty().unwrap();
        write_secrets(&local.layout());
        Network { local, channel: ChannelId::new(CHANNEL).unwrap(), clients: RefCell::default() }
    }

    pub fn clients(&self) -> Rc<Clients> {
        self.clients.borrow().clone()
    }

    /// Reads the nodes, roots and identities again. It may fail while a command rewrites them.
    pub fn reconnect(&self) -> anyhow::Result<()> {
        let layout = self.local.layout();
        let network = read_manifest(&[layout.manifest()])?.network;
        let access = Access::open(&layout, &network)?;
        let all = nodes(&network, &layout, &mut self.local.state()?)?;
        let mut clients = Clients { nodes: all.clone(), ..Clients::default() };
        for node in all {
            match node.kind {
                NodeKind::Peer => clients.peers.push((node.clone(), access.peer(&node)?)),
                NodeKind::Orderer => {
                    clients.orderers.push((node.clone(), access.orderer(&node, ORDERING)?));
                }
            }
        }
        *self.clients.borrow_mut() = Rc::new(clients);
        Ok(())
    }

    pub fn weft(&self, args: &[&str]) -> Command {
        let mut command = Command::new(programs().unwrap().join("weft"));
        command.arg("--dir").arg(self.local.dir()).args(args).kill_on_drop(true);
        command
    }

    /// `weft up` of a setup.
    pub fn up(&self, setup: &Setup) -> Command {
        let file = self.local.dir().with_file_name("manifest.yaml");
        fs::write(&file, manifest(setup)).unwrap();
        self.weft(&["up", "--detach", "--quiet", "-f", file.to_str().unwrap()])
    }

    /// What a command that starts no process prints.
    pub async fn ask(&self, args: &[&str]) -> anyhow::Result<Vec<u8>> {
        let output = self.weft(args).output().await?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(output.stdout)
    }

    /// What `weft status -o json` prints, also if it fails because nothing can commit.
    pub async fn status(&self) -> anyhow::Result<Vec<u8>> {
        let output = self.weft(&["-o", "json", "status"]).output().await?;
        ensure!(!output.stdout.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(output.stdout)
    }

    /// Runs a command that changes the network.
    pub async fn change(&self, mut command: Command) -> Result<(), Verdict> {
        let output = command.output().await.unwrap();
        self.stop_supervisor().await;
        let printed = String::from_utf8_lossy(&output.stderr);
        if !output.status.success() {
            return Err(Verdict::new(Kind::CommandFailed, "weft", printed));
        }
        eprint!("{printed}");
        self.reconnect().unwrap();
        Ok(())
    }

    /// Begins a change, and kills the command and a node at a moment. The command would otherwise wait a
    /// minute for that node.
    pub async fn interrupt<F: Future<Output = bool>>(
        &self,
        mut command: Command,
        victim: &str,
        mut is_due: impl FnMut() -> F,
    ) {
        let mut running = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        while running.try_wait().unwrap().is_none() && !is_due().await {
            sleep(WATCH_INTERVAL).await;
        }
        // It may have exited.
        let _ = running.start_kill();
        self.kill(&[victim]).await;
        let end = running.wait().await.unwrap();
        eprintln!("killed {victim}; the command's end: {end}");
        self.stop_supervisor().await;
    }

    /// Kills those of these processes that run.
    pub async fn kill(&self, names: &[&str]) {
        let processes = self.local.state().unwrap().processes;
        for name in names {
            if processes.get(*name).is_some_and(|process| process.is_running()) {
                self.local.kill(name).await.unwrap();
            }
        }
    }

    /// The block from which on a peer has all.
    pub async fn first_block(&self, peer: &Peer) -> anyhow::Result<u64> {
        let snapshot = peer.chain_info(&self.channel).await?.bootstrapping_snapshot_info;
        Ok(snapshot.map_or(0, |snapshot| snapshot.last_block_in_snapshot + 1))
    }

    /// The same for an organization's peers together.
    pub async fn first_block_of(&self, organization: &str) -> anyhow::Result<u64> {
        let clients = self.clients();
        let mut first = u64::MAX;
        for name in clients.group(organization) {
            first = first.min(self.first_block(clients.peer(name)).await?);
        }
        Ok(first)
    }

    /// Gauges of the channel at a node. One that the node does not report is 0.
    pub async fn gauges<const N: usize>(
        &self,
        node: &str,
        names: [&str; N],
    ) -> anyhow::Result<[u64; N]> {
        let address = self.clients().node(node).operations_address();
        let metrics = Operations::new(address, PATIENCE).metrics().await?;
        let lines = metrics.lines().filter(|line| names.iter().any(|name| line.starts_with(*name)));
        let samples: Vec<_> = lines.flat_map(exposition::read).collect();
        Ok(names.map(|name| exposition::of_channel(&samples, name, CHANNEL).unwrap_or(0)))
    }

    /// A supervisor would restart a killed node before an event has taken its volume.
    async fn stop_supervisor(&self) {
        // While this is held, it cannot be between starting a process and recording that.
        let Ok(lock) = File::open(self.local.layout().lock()) else { return };
        lock.lock().unwrap();
        let supervisor = self.local.state().ok().and_then(|state| state.running_supervisor());
        if let Some(supervisor) = supervisor {
            supervisor.process.stop(SUPERVISOR, Duration::ZERO).await.unwrap();
        }
    }
}
