//! What the first envelope of a batch says about the load.

use bytes::Bytes;
use weft_crypto::Suite;
use weft_ledger::rwset::{NsRwSet, TxRwSet};
use weft_protos::names::LIFECYCLE;
use weft_types::transaction::ParsedTransaction;
use weft_types::{BlockNumber, ParsedEnvelope, Timestamp};

use super::pace::Sample;
use crate::{msgprocessor, protocol};

/// The reads of larger envelopes are not decoded.
const MAX_DECODED_BYTES: usize = 64 * 1024;

/// An envelope from the future has the age 0.
pub(super) fn of(envelope: &Bytes, suite: Suite, now: Timestamp) -> Option<Sample> {
    let parsed = msgprocessor::parse(envelope).ok()?;
    let age = protocol::millis(now.since(parsed.header().timestamp()?).unwrap_or_default());
    let is_small = envelope.len() <= MAX_DECODED_BYTES;
    Some(Sample { age, newest_read: is_small.then(|| newest_read(&parsed, suite)).flatten() })
}

fn newest_read(envelope: &ParsedEnvelope, suite: Suite) -> Option<BlockNumber> {
    let transaction = ParsedTransaction::parse(suite, &envelope.payload).ok()?;
    let rwset = TxRwSet::parse(transaction.action.results).ok()?;
    rwset.namespaces.iter().filter(|part| part.namespace != LIFECYCLE).flat_map(blocks_read).max()
}

fn blocks_read(part: &NsRwSet) -> impl Iterator<Item = BlockNumber> {
    let public = part.public.reads.iter().map(|read| read.version);
    let private = part.collections.iter().flat_map(|collection| &collection.hashed.hashed_reads);
    public.chain(private.map(|read| read.version)).flatten().map(|version| version.block_num)
}
