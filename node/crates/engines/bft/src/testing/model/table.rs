//! The consenters and messages that were met, each with a number, and the steps between them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use bytes::Bytes;

use super::super::super::message::{Message, Metadata, SignedReport, Slot};
use super::super::super::promises::Promises;
use super::super::super::rule::{Conclusion, conclude};
use super::super::super::voters::Voters;
use super::super::node::{Node, Records};
use super::{Bounds, Fault, State, Step};
use weft_engine::block::{Delivered, ProposedBlock};
use weft_engine::engine::{Event, Statement};
use weft_engine::entry::Entry;
use weft_engine::proposal::Proposal;
use weft_engine::units::{Millis, NodeId};
use weft_sim::blocks;

/// The number of a consenter or of a message.
pub type Id = u32;

/// What a consenter handles in one step.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// The leader's orderer has a batch: the block with this number.
    Propose(usize),
    /// These messages arrive.
    Receive(Vec<Id>),
}

/// An honest consenter between two steps.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Consenter {
    /// Its log.
    Running(Records),
    /// The header of the block that it decided.
    Decided(Bytes),
}

/// A message with its sender.
pub struct Sent {
    pub from: NodeId,
    pub message: Message,
    /// Equal for messages with the same effect.
    text: String,
}

/// What the inputs with which a view can begin depend on, see `choices`.
pub type Beginning = (u64, Option<Id>, Vec<Id>, usize);

/// All that the checker met.
pub struct Table {
    pub bounds: Bounds,
    pub voters: Voters,
    pub genesis: Delivered,
    /// The header of each block.
    headers: Vec<Bytes>,
    consenters: Vec<(Consenter, Promises)>,
    consenter_ids: HashMap<Consenter, Id>,
    messages: Vec<Sent>,
    message_ids: HashMap<String, Id>,
    steps: HashMap<(NodeId, Id, Input), (Id, Vec<Id>)>,
    /// The inputs with which a view can begin, see `choices`.
    pub beginnings: HashMap<Beginning, Vec<Input>>,
}

impl Table {
    pub fn new(bounds: Bounds) -> Self {
        let genesis = start(1, Records::new()).chain.remove(0);
        let mut voters = Voters::new(&genesis.block.consenters);
        if bounds.fault == Some(Fault::SmallQuorum) {
            voters = voters.weakened();
        }
        let mut table = Self {
            bounds,
            voters,
            genesis,
            headers: Vec::new(),
            consenters: Vec::new(),
            consenter_ids: HashMap::new(),
            messages: Vec::new(),
            message_ids: HashMap::new(),
            steps: HashMap::new(),
            beginnings: HashMap::new(),
        };
        table.headers = (0..bounds.blocks).map(|b| table.proposal(b, 0).header.clone()).collect();
        table
    }

    /// Everybody starts for the first time.
    pub fn start(&mut self) -> State {
        let mut consenters = [0; 4];
        for node in self.honest() {
            let mut started = start(node, Records::new());
            started.messages(Event::Tick);
            consenters[node as usize - 1] = self.consenter(node, &started);
        }
        State { consenters, sent: BTreeSet::new(), blocks: 0 }
    }

    pub fn honest(&self) -> Vec<NodeId> {
        self.voters.others(self.bounds.liar)
    }

    /// The promises of a consenter that has not decided.
    pub fn promises(&self, state: &State, node: NodeId) -> Option<&Promises> {
        match &self.consenters[state.consenters[node as usize - 1] as usize] {
            (Consenter::Running(_), promises) => Some(promises),
            (Consenter::Decided(_), _) => None,
        }
    }

    pub fn decided(&self, state: &State) -> BTreeSet<&Bytes> {
        let consenters = state.consenters.iter().map(|id| &self.consenters[*id as usize].0);
        let decided = consenters.filter_map(|consenter| match consenter {
            Consenter::Decided(header) => Some(header),
            Consenter::Running(_) => None,
        });
        decided.collect()
    }

    pub fn message(&self, id: Id) -> &Sent {
        &self.messages[id as usize]
    }

    /// The messages on their way of which `choose` returns something.
    pub fn find<T>(&self, state: &State, choose: impl Fn(&Sent) -> Option<T>) -> Vec<(Id, T)> {
        let sent = state.sent.iter();
        sent.filter_map(|id| Some((*id, choose(self.message(*id))?))).collect()
    }

    /// A block as it is proposed in a view.
    pub fn proposal(&self, block: usize, view: u64) -> Arc<Proposal> {
        let engine_data = Metadata { slot: slot(view), ..Metadata::default() }.encode();
        let next = self.genesis.block.applied().next_block(1, entry(block));
        blocks::assemble(&ProposedBlock { engine_data, ..next }).into()
    }

    pub fn next(&mut self, state: &State, Step { node, input }: Step) -> Option<State> {
        let at = node as usize - 1;
        let key = (node, state.consenters[at], input);
        let (consenter, sent) = match self.steps.get(&key) {
            Some(known) => known.clone(),
            None => {
                let result = self.run(node, key.1, &key.2);
                self.steps.insert(key.clone(), result.clone());
                result
            }
        };
        let mut next = state.clone();
        next.consenters[at] = consenter;
        next.sent.extend(sent);
        next.blocks = next.blocks.max(self.adopted(&next, node));
        self.clean(&mut next);
        (next != *state).then_some(next)
    }

    /// How many blocks there are up to the last one that a node adopted.
    fn adopted(&self, state: &State, node: NodeId) -> usize {
        let adopted = self.promises(state, node).map(|promises| &promises.adopted);
        let is_adopted = |header| adopted.is_some_and(|adopted| adopted.contains_key(header));
        self.headers.iter().rposition(is_adopted).map_or(0, |last| last + 1)
    }

    /// Removes the messages that can have no effect any more.
    fn clean(&self, state: &mut State) {
        let readers: Vec<&Promises> =
            self.honest().iter().filter_map(|node| self.promises(state, *node)).collect();
        let wait_for = |slot: Slot, done: &dyn Fn(&Promises) -> bool| {
            readers.iter().any(|r| r.view < slot.view || r.view == slot.view && !done(r))
        };
        let decidable = self.decidable(state);
        state.sent.retain(|id| match &self.message(*id).message {
            Message::PrePrepare { slot, .. } => {
                wait_for(*slot, &|reader| reader.adopted_in(*slot).is_some())
            }
            Message::Prepare { slot, .. } => {
                wait_for(*slot, &|reader| reader.signed_in(*slot).is_some())
            }
            Message::ViewData(signed) => {
                wait_for(slot(signed.report.next_view), &|reader| reader.entrance.is_some())
            }
            Message::NewView(reports) => {
                wait_for(slot(reports[0].report.next_view), &|reader| reader.entrance.is_some())
            }
            Message::Commit { slot, digest, .. } => {
                !readers.is_empty() && decidable.contains(&(slot.view, digest.clone()))
            }
            _ => false,
        });
    }

    /// The proposals that a quorum signed, or still can.
    fn decidable(&self, state: &State) -> BTreeSet<(u64, String)> {
        let mut signers: BTreeMap<(u64, String), BTreeSet<NodeId>> = BTreeMap::new();
        for (_, (from, key)) in self.find(state, |sent| match &sent.message {
            Message::Commit { slot, digest, .. } => Some((sent.from, (slot.view, digest.clone()))),
            _ => None,
        }) {
            signers.entry(key).or_default().insert(from);
        }
        let may_sign = |node: &NodeId, view: u64| {
            let promises = self.promises(state, *node);
            let signs_late = self.bounds.fault == Some(Fault::OldViewCommitted);
            promises.is_some_and(|promises| promises.view <= view || signs_late)
        };
        signers.retain(|(view, _), signers| {
            signers.extend(self.honest().iter().filter(|node| may_sign(node, *view)));
            signers.insert(self.bounds.liar);
            self.voters.is_quorum(signers.iter().copied())
        });
        signers.into_keys().collect()
    }

    /// Restarts a consenter, and has it handle an input.
    fn run(&mut self, id: NodeId, consenter: Id, input: &Input) -> (Id, Vec<Id>) {
        let Consenter::Running(records) = &self.consenters[consenter as usize].0 else {
            return (consenter, Vec::new());
        };
        let mut node = start(id, records.clone());
        node.engine.voters = self.voters.clone();
        let mut sent = node.messages(Event::Tick);
        match input {
            Input::Propose(block) => sent.extend(node.messages(Event::Propose(entry(*block)))),
            Input::Receive(messages) => {
                for message in messages {
                    let Sent { from, message, .. } = self.message(*message);
                    self.plant(&mut node, message, &mut sent);
                    sent.extend(node.receive(*from, message));
                }
            }
        }
        sent.retain(is_about_the_block);
        let sent = sent.into_iter().map(|message| self.intern(id, message)).collect();
        (self.consenter(id, &node), sent)
    }

    /// The planted faults that concern one message.
    fn plant(&self, node: &mut Node, message: &Message, sent: &mut Vec<Message>) {
        match (self.bounds.fault, message) {
            (Some(Fault::CertificateDropped), Message::ViewChange { .. }) => {
                node.engine.promises.prepared = None;
            }
            (Some(Fault::AdoptionsConcealed), Message::ViewChange { .. }) => {
                let (in_flight, mut adopted) = node.engine.promises.about(1);
                adopted.retain(|header, _| {
                    in_flight.as_ref().is_some_and(|known| known.proposal.header == *header)
                });
                node.engine.promises.adopted = adopted;
            }
            (Some(Fault::OldViewCommitted), Message::NewView(reports)) => {
                if let Some(Conclusion::Bound { proposal, .. }) = self.conclude(reports) {
                    let statement = Statement::Proposal(Arc::clone(&proposal));
                    let signature = blocks::sign(node.engine.node, &statement);
                    let slot = Metadata::decode(&proposal.metadata).expect("honest metadata").slot;
                    let digest = proposal.digest.clone();
                    sent.push(Message::Commit { slot, digest, signature });
                }
            }
            _ => {}
        }
    }

    pub fn conclude(&self, reports: &[SignedReport]) -> Option<Conclusion> {
        let reports = reports.iter().map(|r| (r.signature.node, Arc::clone(&r.report)));
        conclude(&reports.collect(), 0, &self.voters)
    }

    fn consenter(&mut self, id: NodeId, node: &Node) -> Id {
        let consenter = match node.chain.get(1) {
            Some(block) => Consenter::Decided(blocks::assemble(&block.block).header),
            None => Consenter::Running(node.records.clone()),
        };
        if let Some(known) = self.consenter_ids.get(&consenter) {
            return *known;
        }
        let promises = match &consenter {
            Consenter::Running(records) => start(id, records.clone()).engine.promises,
            Consenter::Decided(_) => Promises::default(),
        };
        self.consenters.push((consenter.clone(), promises));
        let new = self.consenters.len() as Id - 1;
        self.consenter_ids.insert(consenter, new);
        new
    }

    /// The number of a message. Those with the same effect have the same one.
    pub fn intern(&mut self, from: NodeId, message: Message) -> Id {
        let text = format!("{from}: {}", self.text(&message));
        if let Some(known) = self.message_ids.get(&text) {
            return *known;
        }
        self.messages.push(Sent { from, message, text: text.clone() });
        let new = self.messages.len() as Id - 1;
        self.message_ids.insert(text, new);
        new
    }

    fn text(&self, message: &Message) -> String {
        let name = |header: &Bytes| match self.headers.iter().position(|h| h == header) {
            Some(block) => char::from(b'A' + block as u8),
            None => '?',
        };
        let named = |digest: &str, view| {
            let mut blocks = 0..self.bounds.blocks;
            let block = blocks.find(|block| self.proposal(*block, view).digest == digest);
            block.map_or('?', |block| name(&self.headers[block]))
        };
        match message {
            Message::PrePrepare { slot, proposal } => {
                format!("PrePrepare {}@{}", name(&proposal.header), slot.view)
            }
            Message::Prepare { slot, digest } => {
                format!("Prepare {}@{}", named(digest, slot.view), slot.view)
            }
            Message::Commit { slot, digest, .. } => {
                format!("Commit {}@{}", named(digest, slot.view), slot.view)
            }
            Message::ViewChange { next_view } => format!("ViewChange {next_view}"),
            Message::ViewData(signed) if !signed.is_signed() => {
                let last = &signed.report.last;
                let view = Metadata::decode(&last.proposal.metadata).expect("metadata").slot.view;
                let signers: Vec<NodeId> = last.signatures.iter().map(|s| s.node).collect();
                format!("decided {}@{view} by {signers:?}", name(&last.proposal.header))
            }
            Message::ViewData(signed) => {
                let report = &signed.report;
                let prepared = report.in_flight.as_ref().filter(|in_flight| in_flight.prepared);
                let prepared = prepared.map(|p| format!("{}@{}", name(&p.proposal.header), p.view));
                let adopted = report.adopted.iter().map(|(h, view)| format!("{}@{view}", name(h)));
                let mut adopted: Vec<String> = adopted.collect();
                adopted.sort();
                let (view, prepared) = (report.next_view, prepared.unwrap_or("nothing".into()));
                format!("ViewData {view}: prepared {prepared}, adopted {adopted:?}")
            }
            Message::NewView(reports) => {
                let first = match self.conclude(reports) {
                    Some(Conclusion::Bound { proposal, .. }) => name(&proposal.header).to_string(),
                    Some(Conclusion::Free) => "free".to_owned(),
                    None => "nothing".to_owned(),
                };
                format!("NewView {}: {first}", reports[0].report.next_view)
            }
            other => format!("{other:?}"),
        }
    }

    pub fn describe(&self, Step { node, input }: &Step) -> String {
        match input {
            Input::Propose(block) => format!("{node} proposes {}", char::from(b'A' + *block as u8)),
            Input::Receive(messages) => {
                let texts: Vec<&str> =
                    messages.iter().map(|id| self.message(*id).text.as_str()).collect();
                format!("{node} receives {}", texts.join("; "))
            }
        }
    }
}

/// Whether a message can have a part in deciding the first block.
fn is_about_the_block(message: &Message) -> bool {
    match message {
        Message::PrePrepare { slot, .. }
        | Message::Prepare { slot, .. }
        | Message::Commit { slot, .. } => slot.sequence == 1,
        Message::ViewData(signed) => signed.is_signed() && signed.report.sequence == 0,
        Message::NewView(_) => true,
        _ => false,
    }
}

fn start(node: NodeId, records: Records) -> Node {
    let mut node = Node::restart(node, "genesis", records).expect("a usable log");
    node.now = Millis(1);
    node
}

/// The batch in a block.
fn entry(block: usize) -> Entry {
    Entry::normal(vec![Bytes::from(format!("envelope {block}"))])
}

/// An attempt to decide the first block.
pub fn slot(view: u64) -> Slot {
    Slot { view, sequence: 1 }
}
