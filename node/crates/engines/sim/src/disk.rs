//! A disk that loses writes which were not synced.

use std::collections::BTreeMap;

use bytes::Bytes;

use weft_engine::block::{Applied, Delivered};
use weft_engine::engine::{LogWrite, Persist};
use weft_engine::rng::Rng;

/// An atomic write.
#[derive(Clone, Debug)]
enum Write {
    Log(Persist),
    Block(Delivered),
}

#[derive(Clone, Debug, Default)]
struct State {
    log: BTreeMap<Bytes, Bytes>,
    ledger: Vec<Delivered>,
}

impl State {
    fn apply(&mut self, write: &Write) {
        match write {
            Write::Block(block) => self.ledger.push(block.clone()),
            Write::Log(persist) => persist.writes.iter().for_each(|write| match write {
                LogWrite::Put { key, value } => {
                    self.log.insert(key.clone(), value.clone());
                }
                LogWrite::Delete { key } => {
                    self.log.remove(key);
                }
            }),
        }
    }
}

/// One store for log and ledger, with one journal: after a crash a prefix of the unsynced writes
/// is there.
#[derive(Debug, Default)]
pub struct Disk {
    durable: State,
    view: State,
    unsynced: Vec<Write>,
}

impl Disk {
    /// A disk with these blocks and no log.
    pub fn with_ledger(ledger: Vec<Delivered>) -> Self {
        let durable = State { log: BTreeMap::new(), ledger };
        Self { view: durable.clone(), durable, unsynced: Vec::new() }
    }

    pub fn ledger(&self) -> &[Delivered] {
        &self.view.ledger
    }

    pub fn height(&self) -> u64 {
        self.view.ledger.len() as u64
    }

    pub fn records(&self) -> Vec<(Bytes, Bytes)> {
        self.view.log.iter().map(|(k, v)| (k.clone(), v.clone())).collect()
    }

    /// The end of the ledger; `None` without a genesis block.
    pub fn applied(&self) -> Option<Applied> {
        self.view.ledger.last().map(|last| last.block.applied())
    }

    pub fn write_log(&mut self, persist: Persist) {
        self.write(Write::Log(persist));
    }

    pub fn write_block(&mut self, block: Delivered) {
        self.write(Write::Block(block));
    }

    fn write(&mut self, write: Write) {
        self.view.apply(&write);
        self.unsynced.push(write);
    }

    /// Makes all writes durable.
    pub fn sync(&mut self) {
        for write in self.unsynced.drain(..) {
            self.durable.apply(&write);
        }
    }

    /// A power cut: a random prefix of the unsynced writes survives.
    pub fn crash(&mut self, rng: &mut Rng) {
        let kept = rng.range(0, self.unsynced.len() as u64 + 1) as usize;
        for write in self.unsynced.drain(..).take(kept) {
            self.durable.apply(&write);
        }
        self.view = self.durable.clone();
    }

    /// Loses the log; the ledger stays.
    pub fn wipe_log(&mut self) {
        self.unsynced.clear();
        self.durable.log.clear();
        self.view = self.durable.clone();
    }
}
