//! Committed transactions, as reads of private data need them.

use bytes::Bytes;
use weft_crypto::Suite;
use weft_ledger::rwset::{CollectionRwSet, TxRwSet};
use weft_types::ParsedEnvelope;
use weft_types::transaction::ParsedTransaction;

/// An endorsed transaction of a block.
pub struct Recorded {
    /// Its id.
    pub tx_id: String,
    /// Its reads and writes.
    pub rwset: TxRwSet,
    /// Serialized identities of its endorsers.
    pub endorsers: Vec<Bytes>,
}

impl Recorded {
    /// Decodes an envelope; `None` if it is no endorsed transaction.
    pub fn read(suite: Suite, raw: Bytes) -> Option<Self> {
        let envelope = ParsedEnvelope::parse(raw).ok()?;
        let tx_id = envelope.header().channel_header.tx_id.clone();
        let transaction = ParsedTransaction::parse(suite, &envelope.payload).ok()?;
        let rwset = TxRwSet::parse(transaction.action.results).ok()?;
        let endorsers =
            transaction.endorsements.into_iter().map(|endorsement| endorsement.endorser);
        Some(Self { tx_id, rwset, endorsers: endorsers.collect() })
    }

    /// The hashes of its writes to a collection; `None` without writes.
    pub fn collection(&self, namespace: &str, name: &str) -> Option<&CollectionRwSet> {
        let parts = &self.rwset.namespace(namespace)?.collections;
        let part = parts.iter().find(|part| part.collection == name)?;
        Some(part).filter(|part| !part.private_hash.is_empty())
    }
}
