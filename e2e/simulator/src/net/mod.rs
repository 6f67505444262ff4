//! The nodes of all companies, and the links between them.

mod calls;
mod ledger;
mod orderers;
mod peers;
mod reports;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
pub(crate) use calls::Dialler;
use ledger::Peer;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;
use weft_base::memory::Size;
use weft_board::Store;
use weft_config::Bundle;
use weft_converge::NodeRef;
use weft_crypto::{Certificate, Digest};
use weft_ordering_sim::fixture::{self, Kind};
use weft_ordering_sim::{Disk, Host, World};
use weft_protos::common::Block;
use weft_report::{NodeReport, Standing};
use weft_testkit::network::OrdererNode;
use weft_types::Timestamp;

/// How often peers receive blocks and answer the orderers' questions, milliseconds.
const STEP: u64 = 50;

/// A fault that is planted in the nodes, to show that the simulator finds it.
#[derive(Clone, Copy, Default)]
pub struct Flaw {
    /// Changes every report.
    pub twist: Option<fn(&mut NodeReport)>,
    /// Whether orderers and peers fail to compare their ledgers.
    pub overlooks_old_copies: bool,
    /// Whether a node that is down is judged as if it ran.
    pub overlooks_silence: bool,
}

/// The number of a node.
pub(crate) type Id = usize;

/// The process and the volume of one node.
pub(crate) struct Machine {
    pub(crate) node: NodeRef,
    pub(crate) company: usize,
    pub(crate) is_up: bool,
    /// A disk fills up during a write, so the channel fails at once.
    pub(crate) is_full: bool,
    /// Whether only its owner's control plane reaches it.
    pub(crate) is_cut_off: bool,
    /// What an orderer tells other nodes of its standing, in place of the truth.
    pub(crate) pretence: Option<Standing>,
    certificate: Certificate,
    board: Store,
    duty: Duty,
}

enum Duty {
    /// Its number in the orderers' simulation.
    Orderer(u64),
    Peer(Option<Peer>),
}

/// The content of a node's volume.
pub(crate) enum Volume {
    Empty,
    Orderer(Disk),
    Peer(Peer),
}

/// All nodes.
pub(crate) struct Net {
    pub(crate) machines: Vec<Machine>,
    /// The companies that reach no other.
    pub(crate) isolated: BTreeSet<usize>,
    /// The hash of each block that a peer has committed.
    pub(crate) committed: Vec<Digest>,
    /// The number of requests for a report.
    pub(crate) report_requests: u64,
    world: World,
    flaw: Flaw,
    /// The configs that a peer has validated, by the hash of their block's data.
    configs: BTreeMap<Bytes, Arc<Bundle>>,
    began: Instant,
}

/// The nodes, for all who call them.
#[derive(Clone)]
pub(crate) struct SharedNet(Arc<Mutex<Net>>);

impl SharedNet {
    pub(crate) fn new(kind: Kind, genesis: Block, seed: u64, flaw: Flaw) -> Self {
        Self(Arc::new(Mutex::new(Net {
            machines: Vec::new(),
            isolated: BTreeSet::new(),
            committed: Vec::new(),
            report_requests: 0,
            world: World::administered(kind, genesis, seed),
            flaw,
            configs: BTreeMap::new(),
            began: Instant::now(),
        })))
    }

    /// The nodes, after they have run up to the present time.
    pub(crate) fn now(&self) -> MutexGuard<'_, Net> {
        let mut net = self.0.lock();
        let present = u64::try_from(net.began.elapsed().as_millis()).expect("a short history");
        while net.world.now() < present {
            let step = (STEP - net.world.now() % STEP).min(present - net.world.now());
            net.world.run(step).expect("an administered world judges nothing");
            if net.world.now().is_multiple_of(STEP) {
                net.answer_questions();
                (0..net.machines.len()).for_each(|id| net.receive(id));
            }
        }
        net
    }
}

impl Net {
    pub(crate) fn millis(&self) -> u64 {
        self.world.now()
    }

    fn time(&self) -> Timestamp {
        fixture::wall(self.millis())
    }

    pub(crate) fn add_orderer(&mut self, company: usize, node: NodeRef, keys: OrdererNode) -> Id {
        let host = self.world.hosts.len() as u64;
        let certificate = keys.tls.certificate.clone();
        self.world.hosts.push(Host::new(keys));
        self.add(company, node, certificate, Duty::Orderer(host))
    }

    pub(crate) fn add_peer(&mut self, company: usize, node: NodeRef, tls: Certificate) -> Id {
        self.add(company, node, tls, Duty::Peer(None))
    }

    fn add(&mut self, company: usize, node: NodeRef, certificate: Certificate, duty: Duty) -> Id {
        self.machines.push(Machine {
            board: empty_board(&node),
            node,
            company,
            is_up: true,
            is_full: false,
            is_cut_off: false,
            pretence: None,
            certificate,
            duty,
        });
        self.rewire();
        self.machines.len() - 1
    }

    /// The node with this address at any of its ports.
    pub(crate) fn at(&self, address: &str) -> Option<Id> {
        let (host, _) = address.rsplit_once(':')?;
        self.machines.iter().position(|machine| machine.node.endpoint.host == host)
    }

    fn are_linked(&self, one: usize, other: usize) -> bool {
        one == other || !(self.isolated.contains(&one) || self.isolated.contains(&other))
    }

    /// Whether a node gets answers from another.
    pub(crate) fn reaches(&self, from: Id, to: Id) -> bool {
        self.machines[to].is_up && self.has_path(from, to)
    }

    fn has_path(&self, from: Id, to: Id) -> bool {
        let (from, to) = (&self.machines[from], &self.machines[to]);
        !from.is_cut_off && !to.is_cut_off && self.are_linked(from.company, to.company)
    }

    /// Gives the orderers' simulation the present links.
    pub(crate) fn rewire(&mut self) {
        self.world.cuts.heal();
        let orderers = (0..self.machines.len()).filter_map(|id| Some((id, self.host(id)?)));
        let orderers: Vec<(Id, u64)> = orderers.collect();
        for (from, to) in orderers.iter().flat_map(|a| orderers.iter().map(move |b| (a, b))) {
            if from != to && !self.has_path(from.0, to.0) {
                self.world.cuts.cut(from.1, to.1);
            }
        }
    }

    fn host(&self, id: Id) -> Option<u64> {
        match self.machines[id].duty {
            Duty::Orderer(host) => Some(host),
            Duty::Peer(_) => None,
        }
    }

    /// Kills a node's process, or starts it.
    pub(crate) fn set_up(&mut self, id: Id, is_up: bool) {
        let machine = &mut self.machines[id];
        if !is_up {
            machine.board = empty_board(&machine.node);
        }
        machine.is_up = is_up;
        self.open_or_close(id);
    }

    pub(crate) fn set_full(&mut self, id: Id, is_full: bool) {
        self.machines[id].is_full = is_full;
        self.open_or_close(id);
    }

    fn open_or_close(&mut self, id: Id) {
        match self.host(id) {
            Some(host) if self.machines[id].can_write() => self.world.start(host),
            Some(host) => self.world.crash(host),
            None => {}
        }
    }

    /// Restarts an orderer with these keys, unless it has them.
    pub(crate) fn give_keys(&mut self, id: Id, keys: &OrdererNode) {
        let Some(host) = self.host(id) else { return };
        if self.machines[id].certificate != keys.tls.certificate {
            self.machines[id].certificate = keys.tls.certificate.clone();
            self.restart_with(id, |net| net.world.host(host).certify(keys.clone()));
        }
    }

    pub(crate) fn snapshot_of_volume(&self, id: Id) -> Volume {
        match &self.machines[id].duty {
            Duty::Orderer(host) => {
                Volume::Orderer(self.world.hosts[*host as usize].disk.snapshot_of_volume())
            }
            Duty::Peer(peer) => peer.clone().map_or(Volume::Empty, Volume::Peer),
        }
    }

    /// Restarts a node on a copy of this volume.
    pub(crate) fn give_volume(&mut self, id: Id, volume: &Volume) {
        self.restart_with(id, |net| match (net.host(id), volume) {
            (Some(host), Volume::Orderer(disk)) => {
                net.world.set_disk(host, disk.snapshot_of_volume());
            }
            (Some(host), _) => net.world.replace_disk(host),
            (None, Volume::Peer(peer)) => net.machines[id].duty = Duty::Peer(Some(peer.clone())),
            (None, _) => net.machines[id].duty = Duty::Peer(None),
        });
    }

    fn restart_with(&mut self, id: Id, change: impl FnOnce(&mut Self)) {
        let was_up = self.machines[id].is_up;
        self.set_up(id, false);
        change(self);
        self.set_up(id, was_up);
    }

    pub(crate) fn has_channel(&self, id: Id) -> bool {
        match &self.machines[id].duty {
            Duty::Orderer(host) => self.world.hosts[*host as usize].disk.is_kept(),
            Duty::Peer(peer) => peer.is_some(),
        }
    }

    /// The config of a node that serves the channel.
    pub(crate) fn bundle(&self, id: Id) -> Option<&Arc<Bundle>> {
        let of_peer = self.peer(id).filter(|_| self.machines[id].can_write()).map(Peer::bundle);
        of_peer.or_else(|| Some(&self.running(id)?.bundle))
    }

    /// Whether a node counts an organization among the channel's readers.
    fn serves(&self, id: Id, msp_id: &str) -> bool {
        self.bundle(id).is_some_and(|bundle| bundle.msps().get(msp_id).is_some())
    }

    /// The number of blocks on a node's volume.
    pub(crate) fn height(&self, id: Id) -> u64 {
        let of_orderer = || Some(self.store(id)?.height());
        self.peer(id).map(Peer::height).or_else(of_orderer).unwrap_or(0)
    }

    pub(crate) fn block(&self, id: Id, number: u64) -> Option<Block> {
        match self.peer(id) {
            Some(peer) => peer.block(number),
            None => self.store(id)?.block(number).ok()?,
        }
    }

    /// A node's state, for failures.
    pub(crate) fn describe(&self, id: Id) -> String {
        let Machine { node, is_up, is_full, is_cut_off, .. } = &self.machines[id];
        let host = self.host(id).map(|host| &self.world.hosts[host as usize]);
        let state = match host {
            Some(host) => format!("{} {}", host.describe(), host.failure),
            None => format!("height {}", self.height(id)),
        };
        format!("{}: up {is_up}, full {is_full}, cut off {is_cut_off}, {state}", node.name)
    }
}

impl Machine {
    fn can_write(&self) -> bool {
        self.is_up && !self.is_full
    }
}

fn empty_board(node: &NodeRef) -> Store {
    Store::new(node.msp_id.clone(), Size::fixed(16 << 20), 4 << 20)
}
