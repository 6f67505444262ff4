//! One round of continuous backup: what the network has gained since the last increment becomes the next one.
//!
//! The network's objects are the same before and after the heights are read. So an increment has the keys
//! that its config blocks name, and lacks none that a later config block has retired.
//!
//! A node that fails holds back the recovery point, but not what the others have.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use futures::{Stream, StreamExt as _, TryStreamExt as _, future, stream};
use prost::Message as _;
use tokio::time::{Instant, sleep};
use weft_api::LedgerNetwork;
use weft_archive::{Addition, Backup, Increment, Index, Place};
use weft_client::ClientError;
use weft_converge::observe::observe;
use weft_converge::{Access, NodeRef, copies};
use weft_crypto::{Digest, sha256};
use weft_model::{Network, NodeKind};
use weft_objects::names::Group;
use weft_objects::restore::position::Position;
use weft_plan::facts::Observation;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record};
use weft_types::ChannelId;

use super::cached::Cached;
use super::contents::Contents;
use super::error::BackupError;
use super::holders::{self, Holder};
use super::increments::Step;
use super::packages;
use super::take::{ordered_here, peers_of};
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::snapshot::Snapshot;

/// How long a round waits for nodes that have fewer blocks than the foremost peer.
const CATCH_UP: Duration = Duration::from_secs(3);
/// How often they are asked meanwhile.
const POLL: Duration = Duration::from_millis(200);

/// A valid network, and the backup that it adds to.
#[derive(Clone, Copy)]
pub(super) struct Round<'a> {
    pub context: &'a Context,
    pub snapshot: &'a Snapshot,
    pub object: &'a LedgerNetwork,
    pub network: &'a Network,
    pub backup: &'a Backup,
}

/// How a round has ended.
pub(super) enum Outcome {
    /// The network's objects have changed meanwhile. Nothing was written.
    Interrupted,
    /// The backup cannot be continued; a predicate that says why.
    Outdated(String),
    /// The destination has all that the nodes gave.
    Done(Box<Shipped>),
}

/// What the destination has after a round.
pub(super) struct Shipped {
    /// The number of the last increment.
    pub last: u64,
    pub position: Position,
    /// The time before which nothing is missing, in seconds; `None` with a `lack`.
    pub checked: Option<i64>,
    pub lack: Option<BackupError>,
}

/// An increment that is being written.
struct Writing<'a> {
    round: Round<'a>,
    access: &'a Access,
    holders: &'a [Holder],
    seen: &'a Observation,
    position: Position,
    additions: Vec<Addition>,
    /// The first failure of a node.
    lack: Option<BackupError>,
}

impl Round<'_> {
    /// Continues after the increment of the number `last`, which has the position `from`.
    pub(super) async fn make(self, last: u64, from: Position) -> Result<Outcome, BackupError> {
        let Round { context, snapshot, object, network, backup } = self;
        let version = || Cached::of(context, &snapshot.namespace, &network.name).version();
        let began = context.now().seconds();
        let objects = version();
        let access = endpoints::access(context, snapshot, network);
        let holders = holders::of(context, snapshot, network);
        let (seen, lag) = self.observe(&access, &holders, &from).await;
        let contents = match objects == from.objects {
            true => None,
            false => Some(Contents::collect(context, snapshot, object).await?),
        };
        if version() != objects {
            return Ok(Outcome::Interrupted);
        }
        let mut position = Position { objects, ..from.clone() };
        if let Some(Err(origin)) = contents.as_ref().map(|now| position.descend(&now.origins)) {
            return Ok(Outcome::Outdated(format!("has another {origin}")));
        }
        let mut writing = Writing {
            round: self,
            access: &access,
            holders: &holders,
            seen: &seen,
            position,
            additions: Vec::new(),
            lack: lag.map(BackupError::Waiting),
        };
        if let Some(why) = writing.blocks().await? {
            return Ok(Outcome::Outdated(why));
        }
        writing.private_writes().await?;
        writing.registries().await?;
        writing.packages().await?;
        let Writing { mut position, additions, lack, .. } = writing;
        let checked = lack.is_none().then_some(began);
        if position == from {
            return Ok(Outcome::Done(Box::new(Shipped { last, position, checked, lack })));
        }
        position.recovery_point = checked.unwrap_or(from.recovery_point);
        let contents = Step { position: position.clone(), contents };
        backup.add(last + 1, &Increment { contents, additions }).await?;
        Ok(Outcome::Done(Box::new(Shipped { last: last + 1, position, checked, lack })))
    }

    /// Asks the nodes until each group has the blocks that any peer had at first, or says which has not.
    async fn observe(
        self,
        access: &Access,
        holders: &[Holder],
        from: &Position,
    ) -> (Observation, Option<String>) {
        let peers = holders::nodes(holders, NodeKind::Peer);
        let nodes = [peers.clone(), holders::nodes(holders, NodeKind::Orderer)].concat();
        let mut seen = observe(access, &nodes).await;
        let committed = copies::highest(&seen, &peers);
        let deadline = Instant::now() + CATCH_UP;
        loop {
            let lag = self.lag(holders, &seen, &committed, from);
            if lag.is_none() || Instant::now() >= deadline {
                return (seen, lag);
            }
            sleep(POLL).await;
            seen = observe(access, &nodes).await;
        }
    }

    /// The first group that lacks blocks of one of its channels.
    fn lag(
        self,
        holders: &[Holder],
        seen: &Observation,
        committed: &copies::Highest,
        from: &Position,
    ) -> Option<String> {
        let Round { snapshot, network, .. } = self;
        if let Some(problem) = snapshot.problems.iter().find(|it| it.object.kind == "Organization")
        {
            return Some(format!("{} is not valid, and its peers are left out", problem.object));
        }
        let ordered = ordered_here(network, seen);
        for channel in &network.channels {
            let members = channel.organizations.iter().cloned().map(Group::Organization);
            let groups = members.chain(
                ordered.contains(&channel.id).then(|| Group::Ordering(network.name.clone())),
            );
            let least = committed.get(&channel.id).map(|(_, height)| *height);
            for copy in groups.map(|group| group.service()) {
                let nodes = nodes_of(holders, &copy);
                if !nodes.is_empty() && !nodes.iter().any(|node| seen.answered(&node.name)) {
                    return Some(format!("no node of {copy} answers"));
                }
                let height = copies::highest(seen, &nodes).get(&channel.id).map(|(_, it)| *it);
                // A peer whose ledger has failed reports no height, and may have later private writes.
                let shipped = from.private.get(&copy).and_then(|own| own.get(channel.id.as_str()));
                if !nodes.is_empty() && (height < least || height.is_none() && shipped.is_some()) {
                    return Some(format!(
                        "no node of {copy} has the newest blocks of {}",
                        channel.id
                    ));
                }
            }
        }
        None
    }
}

impl Writing<'_> {
    /// Adds the orderers' new blocks. Returns why they do not continue the backup, if so.
    async fn blocks(&mut self) -> Result<Option<String>, BackupError> {
        let orderers = holders::nodes(self.holders, NodeKind::Orderer);
        let all_answer = orderers.iter().all(|node| self.seen.answered(&node.name));
        for (channel, (node, height)) in copies::highest(self.seen, &orderers) {
            let first = self.position.heights.get(channel.as_str()).copied().unwrap_or(0);
            let is_continued = match height.cmp(&first) {
                Ordering::Less if all_answer => false,
                Ordering::Less => {
                    let why = format!("no orderer that answers has the newest blocks of {channel}");
                    self.lack.get_or_insert(BackupError::Waiting(why));
                    true
                }
                Ordering::Equal | Ordering::Greater => {
                    let added = self.chain(&channel, &node, first, height).await;
                    self.pass(added)?.unwrap_or(true)
                }
            };
            if !is_continued {
                return Ok(Some(format!("has other blocks of {channel} than the orderers")));
            }
        }
        Ok(None)
    }

    /// `false` if the node's chain does not continue the backup's.
    async fn chain(
        &mut self,
        channel: &ChannelId,
        node: &NodeRef,
        first: u64,
        height: u64,
    ) -> Result<bool, BackupError> {
        let name = channel.to_string();
        if first > 0
            && self.position.tips.get(&name)
                != Some(&copies::tip(self.access, node, channel, first).await?)
        {
            return Ok(false);
        }
        if height == first {
            return Ok(true);
        }
        let tip = copies::tip(self.access, node, channel, height).await?;
        let heading = stream::iter((first == 0).then(|| Ok(copies::heading(channel))));
        let blocks = heading.chain(copies::blocks(self.access, node, channel, first..height));
        let copy = Group::Ordering(self.round.network.name.clone()).service();
        self.add(copy, Place::Chain(name.clone()), ended(blocks)).await?;
        self.position.heights.insert(name.clone(), height);
        self.position.tips.insert(name, tip);
        Ok(true)
    }

    /// Adds those of every peer, since one may lack what another has.
    async fn private_writes(&mut self) -> Result<(), BackupError> {
        for organization in &self.round.network.organizations {
            let copy = Group::Organization(organization.name.clone()).service();
            let nodes: Vec<_> =
                peers_of(self.holders, &copy).into_iter().map(Holder::for_copies).collect();
            for channel in copies::highest(self.seen, &nodes).keys() {
                self.private_of(&copy, channel, &nodes).await?;
            }
        }
        Ok(())
    }

    async fn private_of(
        &mut self,
        copy: &str,
        channel: &ChannelId,
        nodes: &[NodeRef],
    ) -> Result<(), BackupError> {
        let mut added = BTreeSet::new();
        let mut read = BTreeMap::new();
        for node in nodes {
            let first = self.position.first_unread(copy, &node.name, channel.as_str());
            let own = copies::highest(self.seen, std::slice::from_ref(node));
            let end = own.get(channel).map_or(first, |(_, height)| first.max(*height));
            let new = self.add_private(copy, channel, node, first..end, &added).await;
            let new = self.pass(new)?;
            read.insert(node.name.as_str(), if new.is_some() { end } else { first });
            added.extend(new.into_iter().flatten());
        }
        self.position.note_private(copy, channel.as_str(), &read);
        Ok(())
    }

    /// Adds a peer's records whose hashes are not among the `known`, and returns their hashes.
    async fn add_private(
        &mut self,
        copy: &str,
        channel: &ChannelId,
        node: &NodeRef,
        blocks: Range<u64>,
        known: &BTreeSet<Digest>,
    ) -> Result<Vec<Digest>, BackupError> {
        let mut new = Vec::new();
        if blocks.is_empty() {
            return Ok(new);
        }
        let mut writes = copies::private(self.access, node, channel, blocks).try_filter(|record| {
            let hash = sha256(&record.encode_to_vec());
            let is_new = !known.contains(&hash);
            new.extend(is_new.then_some(hash));
            future::ready(is_new)
        });
        if let Some(record) = writes.try_next().await? {
            let all = stream::iter([Ok(record)]).chain(writes);
            self.add(copy.to_owned(), Place::End, ended(all)).await?;
        }
        Ok(new)
    }

    /// Adds a whole copy of each CA server whose registry has changed.
    async fn registries(&mut self) -> Result<(), BackupError> {
        for server in self.holders.iter().filter(|holder| holder.kind.is_none()) {
            let added = self.registry(server).await;
            self.pass(added)?;
        }
        Ok(())
    }

    async fn registry(&mut self, server: &Holder) -> Result<(), BackupError> {
        let access = self.access;
        let records = || copies::stores(access, &server.for_copies());
        let hashed = records().try_fold(String::new(), async |hash, record| {
            Ok(sha256(&[hash.into_bytes(), record.encode_to_vec()].concat()).to_string())
        });
        let hash = hashed.await?;
        if self.position.registries.get(&server.copy) != Some(&hash) {
            self.add(server.copy.clone(), Place::Whole, records()).await?;
            self.position.registries.insert(server.copy.clone(), hash);
        }
        Ok(())
    }

    /// Adds the packages that only peers have. One that none gives holds back the recovery point.
    async fn packages(&mut self) -> Result<(), BackupError> {
        let Round { context, snapshot, network, backup, .. } = self.round;
        for organization in &network.organizations {
            let copy = Group::Organization(organization.name.clone()).service();
            let mut peers = peers_of(self.holders, &copy);
            peers.retain(|peer| self.seen.answered(&peer.node.name));
            let Some(first) = peers.first() else { continue };
            let lacks = &mut Vec::new();
            let mut wanted =
                packages::wanted(context, snapshot, self.access, &peers, &first.node, lacks).await;
            let copy = packages::copy_name(&copy);
            let known = self.position.packages.get(&copy);
            wanted.retain(|id, peers| !peers.is_empty() && known.is_none_or(|it| !it.contains(id)));
            if wanted.is_empty() {
                self.note(lacks);
                continue;
            }
            let writer = backup.writer(&Index { contents: (), copies: BTreeMap::new() });
            let written = packages::write(self.access, &organization.name, &wanted, writer, lacks);
            let written = written.await;
            self.note(lacks);
            let Some(segments) = self.pass(written)? else { continue };
            let ids = segments.iter().filter_map(|segment| segment.store.clone());
            self.position.packages.entry(copy.clone()).or_default().extend(ids);
            self.additions.push(Addition { copy, place: Place::End, segments });
        }
        Ok(())
    }

    async fn add(
        &mut self,
        copy: String,
        place: Place,
        records: impl Stream<Item = Result<Record, ClientError>>,
    ) -> Result<(), BackupError> {
        let segments = self.round.backup.write(records.err_into::<BackupError>()).await?;
        self.additions.push(Addition { copy, place, segments });
        Ok(())
    }

    fn note(&mut self, lacks: &[String]) {
        if let Some(first) = lacks.first() {
            self.lack.get_or_insert_with(|| BackupError::Waiting(first.clone()));
        }
    }

    /// Notes the failure of a node, and returns any other.
    fn pass<T>(&mut self, result: Result<T, BackupError>) -> Result<Option<T>, BackupError> {
        match result {
            Err(error @ BackupError::Node(_)) => {
                self.lack.get_or_insert(error);
                Ok(None)
            }
            other => other.map(Some),
        }
    }
}

fn nodes_of(holders: &[Holder], copy: &str) -> Vec<NodeRef> {
    peers_of(holders, copy).into_iter().map(|holder| holder.node.clone()).collect()
}

fn ended<E>(
    records: impl Stream<Item = Result<Record, E>>,
) -> impl Stream<Item = Result<Record, E>> {
    records.chain(stream::iter([Ok(Record { kind: Some(Kind::End(End {})) })]))
}
