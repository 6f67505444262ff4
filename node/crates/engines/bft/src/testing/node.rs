//! One consenter whose peers are the test: an engine with the orderer's part in it.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;

#[cfg(test)]
use super::super::message::Message;
use super::super::{BftEngine, Options};
use super::{options, restore};
use weft_engine::block::{Delivered, ProposedBlock};
use weft_engine::consenter_set::{Change, ConsenterSet};
use weft_engine::engine::{Action, Engine, Event, LogWrite, Spec, Start};
use weft_engine::entry::Entry;
use weft_engine::error::EngineError;
use weft_engine::units::{Millis, NodeId};
use weft_sim::blocks;
#[cfg(test)]
use weft_sim::digest;

/// The records of an engine's log.
pub type Records = BTreeMap<Bytes, Bytes>;

/// One of four consenters. It fetches no blocks, and admits none that changes the consenters.
pub struct Node {
    /// A consenter that can sign anything, so its signatures need not be written by hand.
    pub liar: Option<NodeId>,
    /// The time.
    pub now: Millis,
    /// The ledger, from the genesis block on.
    pub chain: Vec<Delivered>,
    /// The log of its engine.
    pub records: Records,
    /// How many signatures it verified.
    pub verified: usize,
    pub(super) engine: BftEngine,
}

impl Node {
    /// A consenter of the new channel with this genesis block. Consenters have the same keys in
    /// every channel.
    ///
    /// # Errors
    /// The engine's, as text.
    pub fn new(node: NodeId, genesis: &'static str) -> Result<Self, String> {
        Self::restart(node, genesis, Records::new())
    }

    /// A consenter that continues from its log behind the genesis block.
    ///
    /// # Errors
    /// The engine's, as text.
    pub fn restart(node: NodeId, genesis: &'static str, records: Records) -> Result<Self, String> {
        let identities: Vec<Bytes> = (1..=4).map(|id| Bytes::from(format!("c{id}"))).collect();
        let consenters = ConsenterSet::genesis(&identities).map_err(|error| error.to_string())?;
        let block = ProposedBlock {
            number: 0,
            index: 0,
            entry: Entry::config(Bytes::from_static(genesis.as_bytes()), Change::None),
            consenters: consenters.into(),
            engine_data: Bytes::new(),
        };
        let spec = Spec {
            node,
            applied: block.applied(),
            records: records.clone().into_iter().collect(),
            start: Start::Bootstrap,
            seed: node,
            now: Millis(0),
        };
        let chain = vec![Delivered { block, signatures: Vec::new() }];
        Ok(Self {
            liar: None,
            now: Millis(0),
            chain,
            engine: restore(options(), spec)?,
            records,
            verified: 0,
        })
    }

    /// The same new consenter with other options.
    #[must_use]
    pub fn with(mut self, options: Options) -> Self {
        self.engine.options = options;
        self.engine.voters = options.voters(&self.engine.applied.consenters);
        self
    }

    /// Handles an event with all that follows. Returns the messages with their receivers.
    ///
    /// # Errors
    /// The first refusal.
    pub fn run(&mut self, event: Event) -> Result<Vec<(NodeId, Bytes)>, EngineError> {
        let (mut sent, mut events) = (Vec::new(), VecDeque::from([event]));
        let mut result = Ok(());
        while let Some(event) = events.pop_front() {
            result = result.and(self.engine.receive(self.now, event));
            for action in self.engine.drain() {
                match action {
                    Action::Send { to, message } => sent.push((to, message)),
                    Action::Deliver(delivered) => self.chain.push(delivered),
                    Action::Persist(persist) => {
                        persist.writes.into_iter().for_each(|w| self.write(w))
                    }
                    action => events.extend(self.answer(action)),
                }
            }
        }
        result.map(|()| sent)
    }

    /// Handles a message. Returns those that the engine sends.
    #[cfg(test)]
    pub(super) fn receive(&mut self, from: NodeId, message: &Message) -> Vec<Message> {
        self.messages(Event::Message { from, message: message.encode() })
    }

    /// Handles an event. Returns the messages that the engine sends.
    #[cfg(test)]
    pub(super) fn messages(&mut self, event: Event) -> Vec<Message> {
        let (node, sent) = (self.engine.node, self.run(event).expect("an acceptable event"));
        let read = |bytes| Message::decode(node, bytes, digest).expect("an honest message");
        sent.into_iter().map(|(_, bytes)| read(bytes)).collect()
    }

    fn write(&mut self, write: LogWrite) {
        match write {
            LogWrite::Put { key, value } => self.records.insert(key, value),
            LogWrite::Delete { key } => self.records.remove(&key),
        };
    }

    fn answer(&mut self, action: Action) -> Option<Event> {
        let last = self.chain.last()?;
        Some(match action {
            Action::Assemble { ticket, block } => {
                Event::Assembled { ticket, proposal: blocks::assemble(&block).into() }
            }
            Action::Examine { ticket, proposal, .. } => {
                let block = blocks::examine(&proposal, &last.block.applied());
                let block = block.filter(|block| *block.entry.change() == Change::None);
                Event::Examined { ticket, block: block.map(Box::new) }
            }
            Action::Sign { ticket, statement } => {
                Event::Signed { ticket, signature: blocks::sign(self.engine.node, &statement) }
            }
            Action::Verify { ticket, checks } => {
                self.verified += checks.len();
                let valid = checks.iter().map(|(statement, by)| {
                    self.liar == Some(by.node) || blocks::is_valid(by, statement)
                });
                Event::Verified { ticket, valid: valid.collect() }
            }
            Action::Recall { ticket } => Event::Recalled { ticket, decision: blocks::recall(last) },
            _ => return None,
        })
    }
}
