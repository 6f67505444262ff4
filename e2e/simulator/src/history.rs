//! The events of a history, and their random choice.
//!
//! No event destroys what Weft cannot keep: volumes are lost or turned back only while the network is
//! well, and a member's peer or a quorum of the other orderers keeps the newest blocks. Orderers get
//! new keys one at a time, as the manual says.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use weft_ops::report::rules;

use crate::checks::{never_forks, recovers, verdict_is_true};
use crate::consortium::{Consortium, pick};
use crate::net::{Id, Volume};
use crate::outcome::Violation;

/// No message outlasts the exchange of a volume.
const RESTART: Duration = Duration::from_secs(1);

/// Something that happens to a network. A number that is no [`Id`] is a company's.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    Kill(Id),
    FillDisk(Id),
    CutOff(Id),
    /// A node runs again, with room on its disk and all its links.
    Repair(Id),
    Isolate(usize),
    /// All nodes of a company stop.
    Depart(usize),
    /// All faults of a company end.
    Return(usize),
    Turn(usize),
    /// The control plane crashes so many milliseconds into a turn.
    Interrupt(usize, u64),
    /// All manifests get this number of transactions in a block.
    EditBatch(u32),
    /// The founder's manifest gets this number of orderers.
    Scale(usize),
    /// An orderer restarts with new keys, which the config lacks.
    ReplaceKeys(Id),
    Admit,
    Remove(usize),
    /// Snapshots are taken of all volumes that have the channel.
    Snapshot,
    /// These nodes restart on their last snapshots.
    TurnBack(Vec<Id>),
    LoseVolume(Id),
    /// All faults end, and the network has to recover.
    Recover,
}

/// A history under way.
pub(crate) struct History<'a> {
    all: &'a mut Consortium,
    snapshots: BTreeMap<Id, Volume>,
    /// Whether nothing has happened since the network recovered.
    is_well: bool,
}

/// Founds the channel, and then lets so many random events happen.
pub(crate) async fn random(all: &mut Consortium, events: usize) -> Result<(), Violation> {
    let mut history = History::found(all).await?;
    for _ in 0..events {
        let event = history.draw();
        history.step(event).await?;
    }
    history.step(Event::Recover).await
}

impl<'a> History<'a> {
    /// Founds the channel, and admits all companies of the shape.
    pub(crate) async fn found(all: &'a mut Consortium) -> Result<Self, Violation> {
        let mut history = Self { all, snapshots: BTreeMap::new(), is_well: false };
        for _ in 1..history.all.shape.companies {
            history.step(Event::Recover).await?;
            history.step(Event::Admit).await?;
        }
        history.step(Event::Recover).await?;
        history.step(Event::Snapshot).await?;
        history.step(Event::Recover).await?;
        Ok(history)
    }

    /// Lets an event happen, and checks the properties.
    pub(crate) async fn step(&mut self, event: Event) -> Result<(), Violation> {
        let all = &mut *self.all;
        let names = |nodes: &[Id]| {
            let net = all.net.now();
            Vec::from_iter(nodes.iter().map(|id| net.machines[*id].node.name.clone())).join(", ")
        };
        let line = match &event {
            Event::Kill(id) => format!("Kill {}", names(&[*id])),
            Event::FillDisk(id) => format!("FillDisk {}", names(&[*id])),
            Event::CutOff(id) => format!("CutOff {}", names(&[*id])),
            Event::Repair(id) => format!("Repair {}", names(&[*id])),
            Event::LoseVolume(id) => format!("LoseVolume {}", names(&[*id])),
            Event::ReplaceKeys(id) => format!("ReplaceKeys {}", names(&[*id])),
            Event::TurnBack(nodes) => format!("TurnBack {}", names(nodes)),
            other => format!("{other:?}"),
        };
        all.note(line);
        self.is_well = matches!(event, Event::Recover);
        self.apply(event).await?;
        let all = &mut *self.all;
        sleep(Duration::from_millis(all.rng.range(0, 1500))).await;
        let mut judged = vec![pick(&mut all.rng, &Vec::from_iter(0..all.companies.len()))];
        judged.extend((judged[0] != 0).then_some(0));
        for index in judged {
            let checked = verdict_is_true(all, index).await;
            never_forks(&all.net.now()).and(checked)?;
        }
        Ok(())
    }

    async fn apply(&mut self, event: Event) -> Result<(), Violation> {
        let all = &mut *self.all;
        match event {
            Event::Kill(id) => all.net.now().set_up(id, false),
            Event::FillDisk(id) => all.net.now().set_full(id, true),
            Event::CutOff(id) => all.net.now().machines[id].is_cut_off = true,
            Event::Repair(id) => repair(all, id),
            Event::Isolate(index) => _ = all.net.now().isolated.insert(index),
            Event::Depart(index) => {
                all.companies[index].nodes().iter().for_each(|id| all.net.now().set_up(*id, false));
            }
            Event::Return(index) => bring_back(all, index),
            Event::Turn(index) => all.turn(index).await,
            Event::Interrupt(index, millis) => {
                _ = timeout(Duration::from_millis(millis), all.turn(index)).await;
            }
            Event::EditBatch(count) => {
                for company in &mut all.companies {
                    company.papers.manifest.batch.max_message_count = count;
                }
            }
            Event::Scale(count) => all.companies[0].papers.set_orderers(count),
            Event::ReplaceKeys(id) => {
                let index = all.net.now().machines[id].company;
                all.companies[index].replace_keys(id);
            }
            Event::Admit => all.admit(),
            Event::Remove(index) => all.remove(index),
            Event::Snapshot => {
                let net = all.net.now();
                let joined = (0..net.machines.len()).filter(|id| net.has_channel(*id));
                self.snapshots = joined.map(|id| (id, net.snapshot_of_volume(id))).collect();
            }
            Event::TurnBack(nodes) => {
                nodes.iter().for_each(|id| all.net.now().set_up(*id, false));
                sleep(RESTART).await;
                let mut net = all.net.now();
                for id in &nodes {
                    net.give_volume(*id, self.snapshots.get(id).unwrap_or(&Volume::Empty));
                }
                nodes.iter().for_each(|id| net.set_up(*id, true));
            }
            Event::LoseVolume(id) => all.net.now().give_volume(id, &Volume::Empty),
            Event::Recover => {
                (0..all.companies.len()).for_each(|index| bring_back(all, index));
                recovers(all).await?;
            }
        }
        all.net.now().rewire();
        Ok(())
    }

    fn draw(&mut self) -> Event {
        let members = self.all.members();
        let index = pick(&mut self.all.rng, &members);
        let node = pick(&mut self.all.rng, &self.all.companies[index].nodes());
        if self.is_well
            && let Some(event) = self.draw_while_well(index, node)
        {
            return event;
        }
        let Consortium { rng, companies, shape, .. } = &mut *self.all;
        match rng.range(0, 26) {
            0..=2 => Event::Kill(node),
            3 => Event::FillDisk(node),
            4 => Event::CutOff(node),
            5..=7 => Event::Repair(node),
            8 => Event::Isolate(index),
            9 => Event::Depart(index),
            10..=12 => Event::Return(index),
            13..=15 => Event::Interrupt(index, rng.range(1, 120)),
            16 => Event::EditBatch(pick(rng, &[10, 50, 200])),
            17 if companies.len() == 1 => {
                Event::Scale(pick(rng, if shape.kind.is_bft() { &[4, 5, 7] } else { &[1, 3, 5] }))
            }
            19 => Event::Snapshot,
            20..=22 => Event::Recover,
            _ => Event::Turn(index),
        }
    }

    fn draw_while_well(&mut self, index: usize, node: Id) -> Option<Event> {
        let company = &self.all.companies[index];
        let (peer, orderers, nodes) = (company.peer, company.orderers.clone(), company.nodes());
        match self.all.rng.range(0, 10) {
            0 | 1 => self.can_do_without(&[node]).then_some(Event::LoseVolume(node)),
            2 => self.can_do_without(&[node]).then(|| Event::TurnBack(vec![node])),
            3 => (self.can_do_without(&nodes) && index > 0).then_some(Event::TurnBack(nodes)),
            4 | 5 => {
                let has_copies = orderers.iter().all(|id| self.snapshots.contains_key(id));
                has_copies.then_some(Event::TurnBack(orderers))
            }
            6 => (index > 0 && self.all.members().len() > 2).then_some(Event::Remove(index)),
            7 => {
                let is_spare = node != peer && self.can_do_without(&[node]);
                is_spare.then_some(Event::ReplaceKeys(node))
            }
            8 => {
                let members = self.all.members().into_iter();
                let all = members.flat_map(|index| self.all.companies[index].orderers.clone());
                let all = Vec::from_iter(all);
                let has_copies = all.iter().all(|id| self.snapshots.contains_key(id));
                has_copies.then_some(Event::TurnBack(all))
            }
            _ => None,
        }
    }

    /// Whether the other orderers are a quorum.
    fn can_do_without(&self, nodes: &[Id]) -> bool {
        let net = self.all.net.now();
        let bundle = net.bundle(self.all.companies[0].peer);
        let rules = bundle.and_then(|bundle| rules(bundle)).unwrap_or_default();
        let stays = |address: &str| net.at(address).is_some_and(|id| !nodes.contains(&id));
        let others = rules.votes.iter().filter(|(address, _)| stays(address));
        others.map(|(_, votes)| votes).sum::<u64>() >= rules.quorum.max(1)
    }
}

fn repair(all: &Consortium, id: Id) {
    let mut net = all.net.now();
    net.machines[id].is_cut_off = false;
    net.set_full(id, false);
    net.set_up(id, true);
    net.rewire();
}

fn bring_back(all: &Consortium, index: usize) {
    all.net.now().isolated.remove(&index);
    all.companies[index].nodes().into_iter().for_each(|id| repair(all, id));
}
