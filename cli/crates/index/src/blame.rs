//! Finds the write that made a read stale, by asking the validator of peers.
//!
//! The writes are committed again, block by block, to a state of their own. The write to blame is the one
//! after the last moment at which the read would have been valid.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use weft_crypto::Suite;
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Durability, Kv as _};
use weft_ledger::mvcc::{self, Transaction, Validated};
use weft_ledger::rwset::{NsRwSet, TxRwSet};
use weft_ledger::state::KvState;
use weft_protos::kvrwset::{KvMetadataWrite, KvWrite, KvrwSet};
use weft_types::ValidationCode;

use crate::data::Position;

/// All keys of one search are in one namespace, whose name does not matter.
const NAMESPACE: &str = "blame";

/// A valid write of a key.
pub(crate) struct Written {
    pub at: Position,
    /// As the table `writes` has it.
    pub operation: String,
    pub key: String,
}

/// What the writes before a transaction have done to one of its reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Blame {
    /// It is still valid.
    Nobody,
    /// The write at this index has made it stale.
    Write(usize),
    /// It was valid in none of the blocks that were tried.
    Earlier,
}

/// A read of a transaction in the block `block`.
pub(crate) struct Probe {
    pub suite: Suite,
    /// It has nothing else.
    pub read: KvrwSet,
    pub block: u64,
    /// When the search gives up.
    pub deadline: Instant,
}

impl Probe {
    /// `writes` are in the ledger's order. Those before `first_block` only make the first state.
    /// `None` after the deadline.
    pub(crate) fn blame(&self, writes: &[Written], first_block: u64) -> Option<Blame> {
        let store = Arc::new(MemoryKv::new());
        let state = KvState::new(self.suite, store.clone());
        let mut blame = Blame::Earlier;
        let mut done = 0;
        loop {
            let block = writes.get(done).map_or(self.block, |write| write.at.block);
            let rest = &writes[done..];
            let own = &rest[..rest.partition_point(|write| write.at.block == block)];
            for count in (0..=own.len()).rev().filter(|_| block >= first_block) {
                let codes = self.validate(&state, block, &own[..count])?.codes;
                if codes.last() == Some(&ValidationCode::Valid) {
                    blame =
                        if count == own.len() { Blame::Nobody } else { Blame::Write(done + count) };
                    break;
                }
            }
            if block == self.block {
                return Some(blame);
            }
            let mut batch = Batch::new();
            self.validate(&state, block, own)?.updates.write_to(&mut batch);
            store.write(batch, Durability::Buffered).ok()?;
            done += own.len();
        }
    }

    /// Validates a block of these writes, each in its own place, and of the read after them.
    fn validate(&self, state: &KvState, block: u64, writes: &[Written]) -> Option<Validated> {
        (Instant::now() < self.deadline).then_some(())?;
        let mut sets: Vec<Option<TxRwSet>> = Vec::new();
        for same in writes.chunk_by(|one, other| one.at == other.at) {
            sets.resize(usize::try_from(same[0].at.position).ok()?, None);
            sets.push(Some(in_namespace(set_of(same))));
        }
        sets.push(Some(in_namespace(self.read.clone())));
        let transactions = sets.iter().map(|set| Transaction {
            code: ValidationCode::Valid,
            rwset: set.as_ref(),
            in_history: false,
        });
        mvcc::validate(block, &transactions.collect::<Vec<_>>(), state).ok()
    }
}

/// Validity depends on versions, so any value will do.
fn set_of(writes: &[Written]) -> KvrwSet {
    let mut set = KvrwSet::default();
    for Written { operation, key, .. } in writes {
        let key = key.clone();
        match operation.as_str() {
            "policy" => set.metadata_writes.push(KvMetadataWrite { key, entries: Vec::new() }),
            "put" => set.writes.push(KvWrite { key, is_delete: false, value: Bytes::from("1") }),
            _ => set.writes.push(KvWrite { key, is_delete: true, value: Bytes::new() }),
        }
    }
    set
}

fn in_namespace(public: KvrwSet) -> TxRwSet {
    let part = NsRwSet { namespace: NAMESPACE.to_owned(), public, collections: Vec::new() };
    TxRwSet { namespaces: vec![part] }
}
