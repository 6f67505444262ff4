//! Raft logs of format 1: orderers that are all upgraded at once lose nothing and agree, whatever
//! their logs and ledgers had reached and wherever they are killed.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as _;
use prost::encoding::encode_varint;
use raft::eraftpb::{self, ConfChange, ConfChangeType, EntryType};
use weft_engine::{
    Action, Applied, ConsenterSet, Engine, Entry, Event, LogWrite, Millis, NodeId, ProposedBlock,
    Spec, Start,
};
use weft_raft::{RaftEngine, RestoreError};
use weft_sim::read_kind;

use crate::common::{applied, options, spec};

type Store = BTreeMap<Bytes, Bytes>;

/// An entry of format 1, with its term.
#[derive(Clone, Copy)]
enum Old {
    Elected(u64),
    /// The envelope names the consenters after a colon if it is a config.
    Block(u64, &'static str),
}
use Old::{Block, Elected};

impl Old {
    fn term(self) -> u64 {
        let (Elected(term) | Block(term, _)) = self;
        term
    }
}

fn numbers(values: &[u64]) -> Vec<u8> {
    let mut out = Vec::new();
    values.iter().for_each(|value| encode_varint(*value, &mut out));
    out
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&numbers(&[bytes.len() as u64])[..], bytes].concat()
}

fn encode_consenters(consenters: &ConsenterSet) -> Vec<u8> {
    let mut out = numbers(&[1, consenters.next_id(), consenters.len() as u64]);
    for consenter in consenters.iter() {
        out.extend(numbers(&[consenter.id, 1]));
        out.extend(with_length(&consenter.identity));
    }
    out
}

fn encode_entry(before: &ConsenterSet, block: &ProposedBlock) -> eraftpb::Entry {
    let envelopes = [numbers(&[1]), with_length(&block.entry.envelopes[0])].concat();
    let after = &*block.consenters;
    let added = after.ids().find(|id| !before.contains(*id));
    let removed = before.ids().find(|id| !after.contains(*id));
    let (kind, node_id) = match (added, removed) {
        (Some(id), _) => (ConfChangeType::AddNode, id),
        (_, Some(id)) => (ConfChangeType::RemoveNode, id),
        _ => {
            let head: &[u8] = if block.entry.is_config() { &[1, 1, 0] } else { &[1, 0] };
            return eraftpb::Entry { data: [head, &envelopes].concat(), ..Default::default() };
        }
    };
    let change = ConfChange { change_type: kind as i32, node_id, ..ConfChange::default() };
    eraftpb::Entry {
        entry_type: EntryType::EntryConfChange as i32,
        data: change.encode_to_vec(),
        context: [vec![1, 1, 1], encode_consenters(after), envelopes].concat(),
        ..Default::default()
    }
}

fn genesis() -> Applied {
    applied(3, 0, 1)
}

/// The blocks that these entries became in format 1.
fn blocks_of(log: &[Old]) -> Vec<ProposedBlock> {
    let mut blocks = Vec::new();
    for (index, old) in (1..).zip(log) {
        let Block(_, envelope) = old else { continue };
        let end = end_of(&blocks);
        let envelopes = vec![Bytes::from_static(envelope.as_bytes())];
        let kind = read_kind(&envelopes, &end.consenters).unwrap();
        blocks.push(end.next_block(index, Entry { kind, ..Entry::normal(envelopes) }));
    }
    blocks
}

fn end_of(blocks: &[ProposedBlock]) -> Applied {
    blocks.last().map_or_else(genesis, ProposedBlock::applied)
}

/// What an orderer has stored.
#[derive(Clone, Default)]
struct Disk {
    store: Store,
    blocks: Vec<ProposedBlock>,
}

/// The disk of a node whose log is cut after index `cut`, and whose ledger reaches index `written`.
fn old_disk(node: NodeId, log: &[Old], cut: usize, written: usize) -> Disk {
    let last_term = |entries: &[Old]| entries.last().map_or(0, |old| old.term());
    let end = end_of(&blocks_of(&log[..cut]));
    let height = if cut == 0 { 0 } else { end.height };
    let base = numbers(&[cut as u64, last_term(&log[..cut]), height]);
    let mut store = Store::new();
    store.insert("m".into(), numbers(&[1, node, 0, 0]).into());
    store.insert("h".into(), numbers(&[last_term(log), 0, cut as u64]).into());
    store.insert("b".into(), [base, encode_consenters(&end.consenters)].concat().into());
    for (position, old) in log.iter().enumerate().skip(cut) {
        let index = position as u64 + 1;
        let before = end_of(&blocks_of(&log[..position])).consenters;
        let block = blocks_of(log).into_iter().find(|block| block.index == index);
        let entry = block.map(|block| encode_entry(&before, &block)).unwrap_or_default();
        let entry = eraftpb::Entry { index, term: old.term(), ..entry };
        let key = [&b"e"[..], &index.to_be_bytes()].concat();
        store.insert(key.into(), entry.encode_to_vec().into());
    }
    Disk { store, blocks: blocks_of(&log[..written]) }
}

fn restore(node: NodeId, disk: &Disk, start: Start, now: u64) -> Result<RaftEngine, RestoreError> {
    let records = disk.store.clone().into_iter().collect();
    let spec = Spec { records, start, now: Millis(now), ..spec(node, end_of(&disk.blocks)) };
    RaftEngine::restore(options(), read_kind, spec)
}

/// Engines on a network that loses nothing.
#[derive(Default)]
struct Cluster {
    disks: BTreeMap<NodeId, Disk>,
    engines: BTreeMap<NodeId, RaftEngine>,
    events: Vec<(NodeId, Event)>,
    now: u64,
    /// Number of writes so far, and the number at which all nodes are killed and start again.
    writes: usize,
    kill_at: Option<usize>,
}

impl Cluster {
    fn of(disks: impl IntoIterator<Item = (NodeId, Disk)>) -> Cluster {
        let mut cluster = Cluster::default();
        disks.into_iter().for_each(|(node, disk)| cluster.start(node, disk, Start::Restart));
        cluster
    }

    fn start(&mut self, node: NodeId, disk: Disk, start: Start) {
        self.disks.insert(node, disk.clone());
        match restore(node, &disk, start, self.now) {
            Ok(engine) => drop(self.engines.insert(node, engine)),
            Err(RestoreError::NotAConsenter { .. }) => drop(self.engines.remove(&node)),
            Err(error) => panic!("node {node}: {error}"),
        }
    }

    fn run(&mut self, millis: u64) {
        for _ in 0..millis / 20 {
            self.now += 20;
            let nodes: Vec<NodeId> = self.engines.keys().copied().collect();
            nodes.into_iter().for_each(|node| self.give(node, Event::Tick));
            for (node, event) in std::mem::take(&mut self.events) {
                self.give(node, event);
            }
        }
    }

    fn give(&mut self, node: NodeId, event: Event) {
        let Some(engine) = self.engines.get_mut(&node) else { return };
        let taken = engine.receive(Millis(self.now), event);
        assert!(!matches!(taken, Err(weft_engine::EngineError::Broken { .. })), "{taken:?}");
        for action in engine.drain() {
            if matches!(action, Action::Persist(_) | Action::Deliver(_)) {
                self.writes += 1;
                if self.kill_at == Some(self.writes) {
                    return self.restart_all();
                }
            }
            self.execute(node, action);
        }
    }

    fn restart_all(&mut self) {
        self.events.clear();
        self.disks.clone().into_iter().for_each(|(id, disk)| self.start(id, disk, Start::Restart));
    }

    fn execute(&mut self, node: NodeId, action: Action) {
        let longest = self.disks.values().map(|disk| &disk.blocks).max_by_key(|all| all.len());
        let longest = longest.unwrap().clone();
        let disk = self.disks.get_mut(&node).unwrap();
        match action {
            Action::Persist(persist) => persist.writes.into_iter().for_each(|write| match write {
                LogWrite::Put { key, value } => drop(disk.store.insert(key, value)),
                LogWrite::Delete { key } => drop(disk.store.remove(&key)),
            }),
            Action::Deliver(delivered) => disk.blocks.push(delivered.block),
            Action::Send { to, message } if self.engines.contains_key(&to) => {
                self.events.push((to, Event::Message { from: node, message }));
            }
            Action::Send { to, .. } => self.events.push((node, Event::Unreachable { node: to })),
            Action::CatchUp { height, .. } => {
                disk.blocks.extend_from_slice(&longest[disk.blocks.len()..height as usize - 1]);
                self.events.push((node, Event::CaughtUp { applied: end_of(&disk.blocks) }));
            }
            _ => {}
        }
    }

    /// Lets the nodes elect a leader, and has it order an envelope.
    fn order(&mut self, envelope: &'static str) {
        self.run(6_000);
        let mut statuses = self.engines.values().map(Engine::status);
        let leader = statuses.find(|status| status.accepts_proposals).expect("a leader");
        let envelopes = vec![Bytes::from_static(envelope.as_bytes())];
        let kind = read_kind(&envelopes, &leader.consenters).unwrap();
        self.give(leader.node, Event::Propose(Entry { kind, ..Entry::normal(envelopes) }));
        self.run(1_000);
    }

    /// Checks that these nodes have the blocks of `log` and one more, all the same.
    fn assert_blocks(&self, nodes: &[NodeId], log: &[Old], last: &str) {
        let first = &self.disks[&nodes[0]].blocks;
        let (newest, before) = first.split_last().unwrap();
        assert_eq!(before, blocks_of(log));
        assert_eq!(newest.entry.envelopes, [last]);
        for node in nodes {
            assert_eq!(&self.disks[node].blocks, first, "node {node}");
            assert_eq!(self.disks[node].store[&b"m"[..]][0], 2, "the format of node {node}");
        }
    }
}

/// Upgrades the nodes once for every write that follows, with a kill of all before that write.
fn check_upgrade(disks: &[Disk], consenters: &[NodeId], committed: &[Old]) {
    for kill_at in 1.. {
        let mut cluster = Cluster::of((1..).zip(disks.iter().cloned()));
        cluster.kill_at = Some(kill_at);
        cluster.run(6_000);
        let was_killed = cluster.writes >= kill_at;
        cluster.kill_at = None;
        cluster.order("new");
        cluster.assert_blocks(consenters, committed, "new");
        if !was_killed {
            return assert!(kill_at > disks.len(), "each node writes its log");
        }
    }
}

const LOG: [Old; 8] = [
    Elected(1),
    Block(1, "a"),
    Block(1, "b"),
    Block(1, "config 1:"),
    Elected(2),
    Block(2, "c"),
    Block(2, "d"),
    Block(2, "e"),
];

#[test]
fn entries_that_are_in_no_block_yet_are_delivered() {
    let disks = [old_disk(1, &LOG, 0, 3), old_disk(2, &LOG, 0, 6), old_disk(3, &LOG[..2], 0, 0)];
    check_upgrade(&disks, &[1, 2, 3], &LOG);
}

#[test]
fn logs_that_were_cut_at_different_places_agree() {
    // The third node had got a snapshot, and not yet its blocks.
    let disks = [old_disk(1, &LOG, 3, 7), old_disk(2, &LOG, 6, 6), old_disk(3, &LOG[..7], 7, 2)];
    check_upgrade(&disks, &[1, 2, 3], &LOG);
}

#[test]
fn the_uncommitted_tail_of_an_earlier_leader_is_replaced() {
    let stale = [&LOG[..4], &[Block(1, "lost"), Block(1, "config 2:c1,c2")]].concat();
    let disks = [old_disk(1, &stale, 0, 4), old_disk(2, &LOG, 0, 4), old_disk(3, &LOG, 0, 4)];
    check_upgrade(&disks, &[1, 2, 3], &LOG);
}

#[test]
fn a_config_block_and_its_change_of_the_voters_take_effect_together() {
    let added = [Block(2, "config 2:c1,c2,c3,c4"), Block(2, "f")];
    let log = [&LOG[..], &added, &[Block(2, "config 3:c2,c3,c4"), Block(2, "g")]].concat();
    let mut disks = [
        old_disk(1, &log[..11], 0, 10),
        old_disk(2, &log, 0, 2),
        old_disk(3, &log, 0, 11),
        old_disk(4, &log, 9, 9),
    ];
    // A node that has the second change has synced the commit of the first.
    disks[1].store.insert("h".into(), numbers(&[2, 0, 9]).into());
    check_upgrade(&disks, &[2, 3, 4], &log);

    // Two of the three consenters are a quorum, which they would not be of four.
    let mut cluster = Cluster::of((1..).zip(disks));
    cluster.run(6_000);
    cluster.engines.retain(|node, _| [2, 4].contains(node));
    cluster.order("new");
    cluster.assert_blocks(&[2, 4], &log, "new");
}

#[test]
fn a_channel_without_blocks_opens() {
    let disks =
        [old_disk(1, &LOG[..1], 0, 0), old_disk(2, &LOG[..1], 0, 0), old_disk(3, &[], 0, 0)];
    check_upgrade(&disks, &[1, 2, 3], &[]);
}

#[test]
fn a_first_voter_that_had_not_started_yet_catches_up() {
    for log in [&LOG[..1], &LOG[..]] {
        let mut cluster = Cluster::of([1, 2].map(|node| (node, old_disk(node, log, 0, log.len()))));
        cluster.run(6_000);
        cluster.start(3, Disk::default(), Start::Bootstrap);
        cluster.order("new");
        cluster.assert_blocks(&[1, 2, 3], log, "new");
    }
}

#[test]
fn a_node_that_is_added_later_gets_a_snapshot_with_the_voters() {
    let mut cluster = Cluster::of([1, 2, 3].map(|node| (node, old_disk(node, &LOG[..1], 0, 0))));
    cluster.order("config 1:c1,c2,c3,c4");
    let blocks = cluster.disks[&1].blocks.clone();
    cluster.start(4, Disk { blocks, ..Disk::default() }, Start::Join);
    cluster.order("new");
    assert_eq!(cluster.disks[&4].blocks, cluster.disks[&1].blocks);
    let base = eraftpb::Snapshot::decode(cluster.disks[&4].store[&b"b"[..]].clone()).unwrap();
    assert_eq!(base.metadata.unwrap().conf_state.unwrap().voters, [1, 2, 3, 4]);
}

#[test]
fn the_conversion_is_one_synced_write_that_keeps_the_vote() {
    let mut disk = old_disk(1, &LOG, 0, 0);
    let hard_state = Bytes::from(numbers(&[7, 3, 0]));
    disk.store.insert("h".into(), hard_state.clone());
    let actions = restore(1, &disk, Start::Restart, 0).unwrap().drain();
    let [Action::Persist(persist)] = &actions[..] else { panic!("{actions:?}") };
    assert!(persist.sync);
    assert_eq!(persist.writes.len(), disk.store.len());
    assert!(persist.writes.contains(&LogWrite::Put { key: "h".into(), value: hard_state }));
}

#[test]
fn a_damaged_log_is_not_converted() {
    let disk = old_disk(1, &LOG, 2, 3);
    let mut batch = eraftpb::Entry { index: 3, term: 1, ..Default::default() };
    let key = Bytes::from([&b"e"[..], &3_u64.to_be_bytes()].concat());
    let mut damaged = vec![(Bytes::from("b"), disk.store[&b"b"[..]].slice(..6))];
    for data in [&[2, 0, 1, 1, b'b'][..], &[1, 2, 1, 1, b'b'], &[1, 0, 2, 1, b'b']] {
        batch.data = data.to_vec();
        damaged.push((key.clone(), batch.encode_to_vec().into()));
    }
    for record in damaged {
        let mut disk = disk.clone();
        disk.store.extend([record]);
        let error = restore(1, &disk, Start::Restart, 0).unwrap_err();
        assert!(matches!(error, RestoreError::Damaged { .. }), "{error}");
    }
}
