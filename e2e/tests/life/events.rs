//! Carries out the events of a story. Each ends with every node running and, unless status says
//! otherwise, ready.

use std::fs;
use std::future::ready;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::time::sleep;
use weft_local::directory::layout::ORDERING;
use weft_model::pki::rollover::Phase;
use weft_plan::indexes::name_of;

use super::client::Client;
use super::judge::{Demand, Judge};
use super::manifest::{ARCHIVE, CHAINCODE, CHANNEL};
use super::network::Network;
use super::restore::Restore;
use super::story::{Event, Index, Join, ORG1, ORG1_PEERS, RANK, Setup, Upgrade};
use super::verdict::{Kind, Verdict, until};
use crate::servers::files_below;

/// How often the application fetches roots and certificates during a rollover.
const FETCH_INTERVAL: Duration = Duration::from_millis(500);

pub struct Stage<'a> {
    pub network: &'a Network,
    pub client: &'a Client<'a>,
    pub judge: &'a Judge<'a>,
    /// What the manifest says after the event.
    pub setup: Setup,
}

impl Stage<'_> {
    pub async fn play(&self, event: Event) -> Result<(), Verdict> {
        match event {
            Event::Kill(node) => self.kill(&[node]).await,
            Event::KillAll => {
                let all = self.network.local.processes(|_| true).unwrap();
                self.kill(&Vec::from_iter(all.iter().map(String::as_str))).await
            }
            Event::AddPeer(join) => self.join(ORG1, ORG1_PEERS[1], join).await,
            Event::LosePeerVolume(peer, join) => self.replace_peer(peer, join).await,
            Event::LoseOrdererVolume(orderer) => {
                self.take_volume(orderer).await;
                self.up().await
            }
            Event::Upgrade(Upgrade::KillIndexBuild) => self.kill_index_build().await,
            Event::Upgrade(_) => self.up().await,
            Event::Restore(group) => Box::pin(self.restore(group)).await,
            Event::Rollover(group, killed_in) => self.roll_over(group, killed_in).await,
            Event::AbsentArchive(group) => Box::pin(self.hide_archive(group)).await,
            Event::LoseSegment(peer) => self.lose_segment(peer).await,
        }
    }

    async fn up(&self) -> Result<(), Verdict> {
        self.client.while_writing(self.network.change(self.network.up(&self.setup))).await
    }

    /// The kill comes while a write is on its way, and the victims miss the next ones.
    async fn kill(&self, names: &[&str]) -> Result<(), Verdict> {
        let outage = async {
            self.client.await_sent(1).await;
            self.network.kill(names).await;
            self.client.await_sent(2).await;
        };
        self.client.while_writing(outage).await;
        self.up().await
    }

    async fn join(&self, organization: &str, peer: &str, join: Join) -> Result<(), Verdict> {
        if join.is_killed {
            let directory = self.network.local.layout().node(organization, peer);
            let ledger = directory.join("data/channels").join(CHANNEL);
            let up = self.network.up(&self.setup);
            let interrupted = self.network.interrupt(up, peer, || ready(ledger.exists()));
            self.client.while_writing(interrupted).await;
        }
        self.up().await
    }

    /// The first organization is a member of every collection.
    async fn replace_peer(&self, peer: &str, join: Join) -> Result<(), Verdict> {
        let clients = self.network.clients();
        let mut staying = clients.group(ORG1);
        staying.retain(|other| *other != peer);
        self.client.await_private_data(&staying).await?;
        self.take_volume(peer).await;
        self.join(&clients.node(peer).organization, peer, join).await
    }

    async fn take_volume(&self, node: &str) {
        self.network.kill(&[node]).await;
        fs::remove_dir_all(self.network.clients().node(node).data_dir()).unwrap();
    }

    async fn kill_index_build(&self) -> Result<(), Verdict> {
        let ballast = self.client.writes.borrow_mut().ballast();
        self.client.must_commit(ballast).await?;
        let clients = self.network.clients();
        let victim = ORG1_PEERS[0];
        let name = Index { collection: None, field: RANK }.name();
        let has_begun = || async {
            let list = clients.peer(victim).indexes(&self.network.channel, Some(CHAINCODE)).await;
            list.is_ok_and(|list| list.indexes.iter().any(|index| name_of(index).name == name))
        };
        let up = self.network.up(&self.setup);
        self.client.while_writing(self.network.interrupt(up, victim, has_begun)).await;
        self.up().await
    }

    async fn restore(&self, group: &str) -> Result<(), Verdict> {
        let restore = Restore::new(self.network, self.client);
        if group == ORDERING {
            restore.orderers().await?;
            return self.up().await;
        }
        let first_block = || until(Kind::Stalled, group, || self.network.first_block_of(group));
        let before = first_block().await?;
        restore.peers(group).await?;
        self.up().await?;
        let after = first_block().await?;
        if after > before {
            let detail = format!("its peers began at block {before}, and now at {after}");
            self.judge.pronounce(Verdict::new(Kind::LostHistory, group, detail));
        }
        Ok(())
    }

    async fn roll_over(&self, group: &str, killed_in: Option<Phase>) -> Result<(), Verdict> {
        let command = || self.network.weft(&["ca", "rollover", group]);
        let phase = || Some(self.network.local.state().ok()?.rollovers.get(group)?.phase);
        let clients = self.network.clients();
        let victim = clients.group(group)[0];
        let rollover = async {
            if killed_in.is_some() {
                self.network.interrupt(command(), victim, || ready(phase() == killed_in)).await;
            }
            // After the last phase, the same command would begin another rollover.
            let is_done = phase() == Some(Phase::Done);
            self.network
                .change(if is_done { self.network.up(&self.setup) } else { command() })
                .await
        };
        let mut rollover = Box::pin(self.client.while_writing(rollover));
        loop {
            tokio::select! {
                outcome = &mut rollover => return outcome,
                () = sleep(FETCH_INTERVAL) => drop(self.network.reconnect()),
            }
        }
    }

    /// The nodes restart, because they keep the segments that they have read. A file in the directory's
    /// place lets them neither read nor repair.
    async fn hide_archive(&self, group: &str) -> Result<(), Verdict> {
        let clients = self.network.clients();
        let nodes = clients.group(group);
        self.await_archived_write(nodes[0]).await?;
        self.network.kill(&nodes).await;
        let archive = self.archive(group);
        let aside = archive.with_extension("aside");
        fs::rename(&archive, &aside).unwrap();
        fs::write(&archive, "no directory").unwrap();
        self.up().await?;
        self.judge.try_network(&self.setup, Demand::Honest).await?;
        fs::remove_file(&archive).unwrap();
        fs::rename(&aside, &archive).unwrap();
        Ok(())
    }

    /// The organization's other peer loses its copy of that block too, and is not restarted.
    async fn lose_segment(&self, peer: &str) -> Result<(), Verdict> {
        let block = self.await_archived_write(peer).await?;
        self.network.kill(&[peer]).await;
        let archive = self.archive(&self.network.clients().node(peer).organization);
        let mut segments = files_below(&archive);
        segments.retain(|segment| has_block(segment, block));
        assert!(!segments.is_empty(), "no segment has block {block}");
        segments.iter().for_each(|segment| fs::remove_file(segment).unwrap());
        self.up().await
    }

    /// Returns the block of a node's oldest write, once that is pruned.
    async fn await_archived_write(&self, node: &str) -> Result<u64, Verdict> {
        self.client.settle().await?;
        let clients = self.network.clients();
        until(Kind::Stalled, node, || async {
            let first = match clients.peers.iter().find(|(peer, _)| peer.name == node) {
                Some((_, peer)) => self.network.first_block(peer).await?,
                None => 0,
            };
            let oldest = self.client.model.borrow().commits_from(first).first().cloned();
            let block = oldest.context("it has no write")?.block;
            let [first_kept] = self.network.gauges(node, ["ledger_first_kept_block"]).await?;
            ensure!(first_kept > block, "it does not prune block {block}");
            Ok(block)
        })
        .await
    }

    fn archive(&self, group: &str) -> PathBuf {
        let directory = self.network.local.layout().organization(group);
        directory.join("archives").join(ARCHIVE).join(CHANNEL)
    }
}

/// A segment's name begins with its first and its last block. One that is being written has a `#`.
fn has_block(segment: &Path, block: u64) -> bool {
    let name = segment.file_name().unwrap().to_string_lossy();
    let numbers: Vec<u64> = name.split('-').take(2).filter_map(|part| part.parse().ok()).collect();
    !name.contains('#') && matches!(numbers[..], [first, last] if (first..=last).contains(&block))
}
