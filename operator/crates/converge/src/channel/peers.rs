//! The peers of a channel: joins, and what is still missing.

use std::collections::BTreeMap;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use weft_plan::{Waiting, peers};

use super::progress::{Done, POLL, SETTLE};
use super::snapshots::{Joining, SnapshotJoins};
use super::view::{View, members_of};
use crate::node_ref::NodeRef;
use crate::observe::again;

const NO_SOURCE: &str =
    " (from block 0: the peers that have the channel do not satisfy peers.join)";

/// The joins of the members' peers.
pub(super) struct PeerJoins<'r, 'a> {
    view: &'r mut View<'a>,
    done: &'r mut Done,
    /// What the peers that join by a snapshot wait for.
    joining: BTreeMap<String, Waiting>,
}

impl<'r, 'a> PeerJoins<'r, 'a> {
    pub(super) fn new(view: &'r mut View<'a>, done: &'r mut Done) -> Self {
        PeerJoins { view, done, joining: BTreeMap::new() }
    }

    /// Has the members' peers join; returns what is still missing then.
    pub(super) async fn join(mut self) -> Option<Waiting> {
        let Some(members) = self.view.current.as_ref().map(|current| members_of(&current.bundle))
        else {
            return Some(Waiting::new("ChannelNotReady", "the channel does not exist yet"));
        };
        let nodes: Vec<&NodeRef> = (self.view.input.peers.iter())
            .filter(|node| members.iter().any(|member| *member == node.msp_id.as_str()))
            .collect();
        if self.join_missing(&nodes).await {
            let deadline = Instant::now() + SETTLE;
            self.refresh_peers().await;
            while self.lack(&nodes).is_some() && Instant::now() < deadline {
                sleep(POLL).await;
                self.refresh_peers().await;
            }
        }
        self.lack(&nodes)
    }

    async fn refresh_peers(&mut self) {
        again(&mut self.view.seen, &self.view.access, self.view.input.peers, self.view.id).await;
        self.view.set_aside();
    }

    async fn join_missing(&mut self, nodes: &[&NodeRef]) -> bool {
        let mut missing = nodes.to_vec();
        missing.retain(|node| peers::may_join(&self.view.seen, &node.name, self.view.id.as_str()));
        let mut any = false;
        let mut from_genesis = Vec::new();
        // One after the other, so that they share one snapshot.
        for node in missing {
            match (SnapshotJoins { view: self.view }).join(node).await {
                Joining::FromGenesis => from_genesis.push((node, "")),
                Joining::NoSource => from_genesis.push((node, NO_SOURCE)),
                Joining::Begun(block) => {
                    any = true;
                    let name = format!("{} (by a snapshot at block {block})", node.name);
                    self.done.has_joined(name, self.view.id);
                }
                Joining::Waiting(waiting) => {
                    self.joining.insert(node.name.clone(), waiting);
                }
            }
        }
        let access = &self.view.access;
        let genesis = self.view.input.genesis;
        let joining = from_genesis.into_iter().map(|(node, remark)| async move {
            let call = async { access.node(node)?.join(genesis).await };
            (node.name.clone(), remark, access.within(node, "joining the channel", call).await)
        });
        let joined = join_all(joining).await;
        for (name, remark, result) in joined {
            match result {
                Ok(()) => {
                    any = true;
                    self.done.has_joined(name + remark, self.view.id);
                }
                Err(error) => self.view.note(&name, &error),
            }
        }
        any
    }

    fn lack(&self, nodes: &[&NodeRef]) -> Option<Waiting> {
        let names = nodes.iter().map(|node| node.name.as_str());
        peers::lack(&self.view.seen, self.view.id.as_str(), names, &self.joining)
    }
}
