//! This node's role in the channel: a consenter with an engine, or a follower that fetches blocks;
//! and the check whether it was removed.

use tracing::{info, warn};
use weft_config::Bundle;
use weft_config::block::bundle_from_block;
use weft_engine::partition::Request;
use weft_engine::{Applied, Event, Millis, NodeId, Spec, Start};

use super::apply::number_of;
use super::error::ChainError;
use super::io::{Effect, Loaded};
use super::state::{Core, Running, Starting};
use super::stored::consenter_metadata;
use crate::consenters::{self, ClusterView, Relation};
use crate::protocol::{self, millis};
use crate::pull::Ahead;
use crate::store::{LogOwner, Restored};

/// Number of election timeouts without a leader or a message after which a node checks whether it was
/// removed, and the shortest such time in milliseconds.
const SUSPICION: u64 = 3;
const MIN_SUSPICION: u64 = 1000;
/// Shortest time between two checks whether a follower has become a consenter, milliseconds.
const MIN_ROLE_CHECK: u64 = 1000;

/// How an engine without a log has to start; `None` if that depends on the heights of the other
/// consenters: if any of them is ahead, this node has lost its disk.
///
/// A consenter whose chain has no block of this consensus type yet is new, unless another consenter
/// has more blocks. The consenter with the latest id was just added, unless it may have
/// `acted` under that id before. Every other consenter was active before.
fn first_start(node: NodeId, applied: &Applied, acted: bool) -> Option<Start> {
    let alone = applied.consenters.len() == 1;
    if acted && !alone {
        return Some(Start::Rejoin);
    }
    if applied.index == 0 {
        return alone.then_some(Start::Bootstrap);
    }
    let added_last = node + 1 == applied.consenters.next_id();
    Some(if added_last { Start::Join } else { Start::Rejoin })
}

/// Whether the genesis block has a consenter with this id.
fn is_founder(node: NodeId, loaded: &Loaded) -> bool {
    let bundle = loaded.genesis.as_ref().and_then(|block| bundle_from_block(block).ok());
    let first = bundle.and_then(|bundle| consenters::applied(&bundle, &Default::default(), 1).ok());
    first.is_some_and(|first| first.consenters.contains(node))
}

fn engine_of(bundle: &Bundle) -> Option<&'static str> {
    protocol::of(bundle).ok().map(|(protocol, _)| protocol.engine())
}

impl Core {
    /// Loads what is needed to decide on this node's role, if that may have changed.
    pub(super) fn start_engine_or_follow(&mut self) {
        if !self.reconsider || self.starting.is_some() || self.is_suspended {
            return;
        }
        self.reconsider = false;
        if self.engine.is_none() {
            self.starting = Some(Starting::Log(Vec::new()));
            self.effects.push(Effect::Load);
        }
    }

    pub(super) fn loaded(&mut self, loaded: Loaded) -> Result<(), ChainError> {
        let Some(Starting::Log(early)) = self.starting.take() else { return Ok(()) };
        self.unlisted_keys = Some(loaded.identity.clone());
        self.compare_keys();
        match self.consenter_id(&loaded)? {
            Some((node, applied)) => self.become_consenter(node, applied, loaded)?,
            None => self.become_follower(&loaded),
        }
        early.into_iter().try_for_each(|input| self.take(self.now, input))
    }

    /// Forgets the unlisted keys once the config has them.
    pub(super) fn compare_keys(&mut self) {
        let Some(bundle) = &self.bundle else { return };
        self.unlisted_keys.take_if(|keys| Relation::of(bundle, keys) != Relation::Follower);
    }

    /// This node's id, if it is a consenter and its chain is long enough to show that.
    fn consenter_id(&self, loaded: &Loaded) -> Result<Option<(NodeId, Applied)>, ChainError> {
        let Some(bundle) = &self.bundle else { return Ok(None) };
        if self.join_block.is_some() || self.tip.height == 0 {
            return Ok(None);
        }
        let applied = consenters::applied(bundle, &self.metadata, self.tip.height)
            .map_err(ChainError::Protocol)?;
        let own = consenters::own_id(bundle, &applied.consenters, &loaded.identity);
        let node = own.or_else(|| self.id_of_log(&applied, loaded));
        Ok(node.map(|node| (node, applied)))
    }

    /// The consenter that wrote this log. The node's certificate may have been renewed before the
    /// config change arrived here, and the node needs its log to receive that change. The id
    /// identifies the node; the certificate only proves it to the others. Or the newest block removes
    /// the node, and the others still need its vote.
    fn id_of_log(&self, applied: &Applied, loaded: &Loaded) -> Option<NodeId> {
        let owner = loaded.owner.as_ref().filter(|_| !loaded.records.is_empty())?;
        let node = self.is_of_present_type(owner).then_some(owner.node)?;
        if applied.consenters.contains(node) {
            let channel = &self.channel;
            warn!(%channel, node, "this node's certificate differs from that in the configuration");
        }
        Some(node)
    }

    fn is_of_present_type(&self, owner: &LogOwner) -> bool {
        self.bundle.as_deref().and_then(engine_of).is_some_and(|engine| owner.can_be_of(engine))
    }

    /// Ends the running engine unless it fits the configuration that follows `before`.
    pub(super) fn end_unfit_engine(&mut self, before: &Bundle, next: &Bundle) {
        let Some(protocol) = self.engine.as_ref().map(|running| running.protocol) else { return };
        let configs = before.orderer().zip(next.orderer());
        if engine_of(next) != Some(protocol.engine()) {
            // The messages that are queued notify the others that the block is final.
            info!(channel = %self.channel, "the consensus type changed");
            self.leave_cluster();
        } else if configs.is_some_and(|(before, next)| !protocol.fits(before, next)) {
            info!(channel = %self.channel, "the options of consensus changed");
            self.end_engine();
        } else {
            self.update_links();
        }
    }

    fn become_consenter(
        &mut self,
        node: NodeId,
        applied: Applied,
        loaded: Loaded,
    ) -> Result<(), ChainError> {
        let founded = applied.index > 0 && is_founder(node, &loaded);
        let Loaded { owner, mut records, seed, restored, .. } = loaded;
        let of_other_type = owner.as_ref().is_some_and(|owner| !self.is_of_present_type(owner));
        let known = owner.map(|owner| owner.node);
        if (of_other_type || known.is_some_and(|known| known != node)) && !records.is_empty() {
            // A log written under another id, or by another engine, is useless.
            self.effects.push(Effect::DeleteLog);
            records.clear();
        }
        self.stop_pulling();
        let is_copy = restored.is_some() && known.is_none() && applied.height > 1;
        let start = match records.is_empty() {
            // Since the channel changed its type, this node has promised nothing.
            true if of_other_type => Some(Start::Join),
            true if is_copy && restored == Some(Restored::Together) => Some(Start::Restore),
            // It takes the others' log, as a new consenter does, and votes at once.
            true if is_copy => Some(Start::Join),
            true => first_start(node, &applied, founded || known == Some(node)),
            false => Some(Start::Restart),
        };
        let now = self.now.at;
        let spec = |start| Spec { node, applied, records, start, seed, now };
        match start {
            Some(start) => self.start_engine(spec(start)),
            None => {
                let (from, trusted) = (self.chain_end(), self.published.clone());
                self.effects.push(Effect::Probe { from, trusted });
                self.starting = Some(Starting::Others(spec(Start::Bootstrap)));
                Ok(())
            }
        }
    }

    pub(super) fn probed(&mut self, ahead: bool) -> Result<(), ChainError> {
        let Some(Starting::Others(spec)) = self.starting.take() else { return Ok(()) };
        let start = if ahead { Start::Rejoin } else { Start::Bootstrap };
        self.start_engine(Spec { start, now: self.now.at, ..spec })
    }

    fn start_engine(&mut self, mut spec: Spec) -> Result<(), ChainError> {
        let Some(bundle) = &self.bundle else { return Ok(()) };
        let (protocol, config) = protocol::of(bundle).map_err(ChainError::Protocol)?;
        if spec.applied.index == 0 && spec.applied.engine_data.is_empty() {
            spec.applied.engine_data = protocol.first_engine_data(config, &self.tip.last_hash);
        }
        let (node, height, start) = (spec.node, spec.applied.height, spec.start);
        let removed = !spec.applied.consenters.contains(node);
        let restored = protocol.restore(config, &self.settings, spec);
        let engine = match restored.map_err(ChainError::Protocol) {
            Ok(engine) => engine,
            Err(error) if removed && !error.is_newer_format() => {
                // Nobody needs its vote any more.
                self.effects.push(Effect::DeleteLog);
                self.reconsider = true;
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        let kind = protocol.name();
        info!(channel = %self.channel, kind, node, height, ?start, "started consensus");
        let relation = match consenters::is_cluster(bundle) {
            true => Relation::Consenter,
            false => Relation::Other,
        };
        self.engine = Some(Running { engine, protocol, recorded: false, relation });
        self.eviction.heard = self.now.at;
        self.eviction.returns = start == Start::Restart;
        self.configure_pool();
        self.hold_kept();
        self.update_links();
        Ok(())
    }

    /// Replicates blocks without a vote.
    fn become_follower(&mut self, loaded: &Loaded) {
        if self.pulling.is_some() {
            return;
        }
        if !loaded.records.is_empty() {
            // The chain will continue without this log.
            warn!(channel = %self.channel, "deletes the consensus log: not a consenter");
            self.effects.push(Effect::DeleteLog);
        }
        info!(channel = %self.channel, height = self.tip.height, "follows the channel");
        self.update_links();
        self.pull(None);
    }

    /// The other consenters rely on a part of the log that this node does not have. The promises in
    /// it are lost, so the node has to rejoin.
    pub(super) fn restart_without_log(&mut self) {
        warn!(channel = %self.channel, "the end of the consensus log is lost: rejoins");
        self.leave_cluster();
    }

    /// Ends the engine: this node is not a consenter any more, or has to rejoin.
    pub(super) fn leave_cluster(&mut self) {
        self.end_engine();
        self.effects.push(Effect::DeleteLog);
    }

    /// Ends the engine. The next one continues its log, as after a restart.
    pub(super) fn end_engine(&mut self) {
        if self.is_leaderless() {
            self.effects.push(Effect::Partition(Request::Close));
            self.custody.recall_all(self.now.at);
        }
        self.engine = None;
        self.lose_leadership();
        self.set_leader(None);
        self.stop_pulling();
        // The links stay until they are replaced, so that queued messages still go out.
        self.reconsider = true;
    }

    /// The configuration may name a follower's new certificate.
    pub(super) fn check_role_if_due(&mut self) {
        if self.engine.is_none() && self.next_role_check <= self.now.at {
            let interval = millis(self.settings.cluster.replication.refresh_interval);
            self.next_role_check = self.now.at.plus(interval.max(MIN_ROLE_CHECK));
            self.reconsider = true;
        }
    }

    /// A consenter that was removed while it was out of contact gets no message about it, and it
    /// does not accept messages from consenters whose certificates were changed meanwhile. The
    /// blocks of other orderers show both (Fabric: `orderer/consensus/etcdraft/eviction.go`).
    pub(super) fn check_eviction_if_due(&mut self) {
        if self.next_eviction_check().is_some_and(|at| at <= self.now.at) {
            self.look_ahead();
        }
    }

    /// Verifies the blocks that other orderers have beyond this chain, unless that was just done.
    pub(super) fn look_ahead(&mut self) {
        if self.eviction.pending || self.now.at < self.eviction.next {
            return;
        }
        (self.eviction.pending, self.eviction.next) = (true, self.now.at.plus(self.suspicion()));
        let (from, trusted) = (self.chain_end(), self.published.clone());
        self.effects.push(Effect::CheckEviction { from, trusted });
    }

    pub(super) fn next_eviction_check(&self) -> Option<Millis> {
        self.lost_at().filter(|_| !self.eviction.pending).map(|at| at.max(self.eviction.next))
    }

    /// From when on this consenter counts as out of contact, unless something happens. A BFT node keeps
    /// its leader until a quorum replaces that one, so silence counts as well. A node that returns may
    /// have been removed while it was down, and does not wait that long.
    fn lost_at(&self) -> Option<Millis> {
        let status = self.engine.as_ref()?.engine.status();
        let heard = (status.consenters.len() > 1).then_some(self.eviction.heard);
        let since = status.leaderless_since.into_iter().chain(heard).min()?;
        let unwelcome = heard.filter(|_| self.eviction.returns).map(|at| at.plus(MIN_SUSPICION));
        unwelcome.into_iter().chain(self.stuck_at()).chain([since.plus(self.suspicion())]).min()
    }

    fn suspicion(&self) -> u64 {
        self.election_timeout().saturating_mul(SUSPICION).max(MIN_SUSPICION)
    }

    pub(super) fn handle_eviction_check(&mut self, ahead: Option<Ahead>) -> Result<(), ChainError> {
        self.eviction.pending = false;
        let lost = self.leader.is_none() || self.lost_at().is_some_and(|at| at <= self.now.at);
        let (Some(node), Some(Ahead { newest, bundle })) = (self.node(), ahead) else {
            return Ok(());
        };
        let Ok(metadata) = consenter_metadata(&newest) else { return Ok(()) };
        let height = number_of(&newest) + 1;
        let Ok(applied) = consenters::applied(&bundle, &metadata, height) else { return Ok(()) };
        let changed =
            self.engine.as_ref().map(|running| running.protocol.engine()) != engine_of(&bundle);
        let is_stuck = self.stuck_at().is_some_and(|at| at <= self.now.at);
        if applied.consenters.contains(node) && !changed && !is_stuck {
            // Not removed, but the present leader may have another certificate.
            let view = ClusterView::new(&bundle, &applied.consenters);
            self.later = Some((bundle.sequence(), view));
            self.update_links();
            let same = self.linked.as_ref().is_some_and(|(known, _)| *known == applied.consenters);
            return if same { Ok(()) } else { self.receive(Event::Outdated { height }) };
        }
        if !lost {
            return Ok(());
        }
        info!(channel = %self.channel, changed, "the others went on while this node was out of contact");
        // As after a join with this block: the chain up to it still has to be fetched.
        self.effects.push(Effect::JoinBlock(Some(newest.clone())));
        self.join_block = Some(newest);
        self.onboards_as = Relation::Follower;
        self.leave_cluster();
        Ok(())
    }

    /// This node's role; while it fetches blocks, its role by the join block.
    pub(super) fn relation(&self) -> Relation {
        match (&self.engine, &self.join_block) {
            (Some(running), _) => running.relation,
            (None, Some(_)) => self.onboards_as,
            (None, None) => Relation::Follower,
        }
    }

    /// Connects with the present consenters.
    pub(super) fn update_links(&mut self) {
        let (Some(running), Some(bundle)) = (&self.engine, &self.bundle) else {
            self.linked = None;
            return self.effects.push(Effect::Link(None));
        };
        let status = running.engine.status();
        let mut view = ClusterView::new(bundle, &status.consenters);
        view.keep(&self.view, &status.leaving);
        self.linked = Some((status.consenters, status.leaving));
        self.later.take_if(|(sequence, _)| *sequence <= bundle.sequence());
        if let Some((_, later)) = &self.later {
            view.add_later(later.clone());
        }
        self.view = view.clone();
        self.effects.push(Effect::Link(Some((status.node, Box::new(view)))));
    }

    /// Links depend on the engine's consenters as well as the configuration: while blocks are
    /// fetched, a configuration is known before the engine knows the consenters that it added.
    pub(super) fn follow_consenters(&mut self) {
        let Some(running) = &self.engine else { return };
        let status = running.engine.status();
        if self.linked != Some((status.consenters, status.leaving)) {
            self.update_links();
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use weft_engine::ConsenterSet;

    use super::*;

    #[test]
    fn a_start_without_a_log() {
        fn check(
            ids: &[NodeId],
            next_id: NodeId,
            height: u64,
            acted: bool,
            expected: Option<Start>,
        ) {
            let identity = |id: &NodeId| Bytes::from(id.to_string());
            let identities: Vec<Bytes> = ids.iter().map(identity).collect();
            let consenters = ConsenterSet::from_metadata(ids, next_id, &identities).unwrap();
            let applied = Applied { index: height - 1, height, ..Applied::genesis(consenters) };
            let node = *ids.last().unwrap();
            assert_eq!(first_start(node, &applied, acted), expected, "{ids:?} {height} {acted}");
        }
        // A new channel: the other consenters may be ahead.
        check(&[1], 2, 1, false, Some(Start::Bootstrap));
        check(&[1, 2, 3], 4, 1, false, None);
        // A running channel: the latest id is new, the others are not.
        check(&[1, 2, 4], 5, 9, false, Some(Start::Join));
        check(&[1, 2, 3], 5, 9, false, Some(Start::Rejoin));
        // An id under which this node wrote a log before.
        check(&[1, 2, 3], 4, 1, true, Some(Start::Rejoin));
        check(&[1, 2, 4], 5, 9, true, Some(Start::Rejoin));
    }
}
