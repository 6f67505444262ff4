//! The promises as records of the engine's part of the store.
//!
//! One record has the numbers (`s`), and each proposal that they name has one of its own: `p`, then
//! sequence and view as big-endian numbers. A proposal never changes, so it is written once.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use weft_base::{Format, FormatError};

use super::message::{Digest, read_proposal};
use super::promises::{Adopted, Entrance, Promises};
use super::protobuf as wire;
use weft_engine::engine::{LogWrite, Persist};
use weft_engine::proposal::Proposal;
use weft_engine::units::{Index, NodeId};

const FORMAT: Format = Format::new("the BFT log", 1);
const NUMBERS: &[u8] = b"s";
const PROPOSAL: &[u8] = b"p";

/// Why the records of a store cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// A record of no known kind.
    #[error("failed to read the log: record {0} is of no known kind")]
    UnknownKey(String),
    /// A record does not decode.
    #[error("failed to read the log: {what} is damaged: {reason}")]
    Damaged {
        /// The record.
        what: &'static str,
        /// What is wrong with it.
        reason: String,
    },
    /// A newer Weft wrote the log.
    #[error("failed to read the log: {0}")]
    Version(#[source] FormatError),
    /// The log belongs to another node.
    #[error("failed to read the log: it is of node {found}, not of node {expected}")]
    WrongNode {
        /// This node.
        expected: NodeId,
        /// The node that wrote it.
        found: NodeId,
    },
    /// A record is missing.
    #[error("failed to read the log: {0} is missing")]
    Missing(&'static str),
}

/// The records as they were written last.
#[derive(Debug)]
pub struct Store {
    node: NodeId,
    numbers: Bytes,
    proposals: BTreeMap<Bytes, Arc<Proposal>>,
}

impl Store {
    /// Reads the records of a node; `None` if there are none.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn restore(
        node: NodeId,
        records: Vec<(Bytes, Bytes)>,
        digest: Digest,
    ) -> Result<(Self, Option<Promises>), StoreError> {
        check_version(&records)?;
        let mut store = Self { node, numbers: Bytes::new(), proposals: BTreeMap::new() };
        for (key, value) in records {
            if key == NUMBERS {
                store.numbers = value;
            } else if key.starts_with(PROPOSAL) && key.len() == PROPOSAL.len() + 16 {
                let read = wire::Proposal::decode(value).map_err(damaged("a proposal"))?;
                store.proposals.insert(key, read_proposal(read, digest).into());
            } else {
                return Err(StoreError::UnknownKey(format!("{key:?}")));
            }
        }
        match (store.numbers.is_empty(), store.proposals.is_empty()) {
            (true, true) => Ok((store, None)),
            (true, false) => Err(StoreError::Missing("the record of promises")),
            (false, _) => {
                let promises = store.read()?;
                Ok((store, Some(promises)))
            }
        }
    }

    fn read(&self) -> Result<Promises, StoreError> {
        let read = wire::Promises::decode(self.numbers.clone()).map_err(damaged("a promise"))?;
        if read.node != self.node {
            return Err(StoreError::WrongNode { expected: self.node, found: read.node });
        }
        let adopted_in = |view: u64| match self.proposals.get(&key(read.seq, view)) {
            Some(proposal) => Ok(Adopted { view, proposal: Arc::clone(proposal) }),
            None => Err(StoreError::Missing("a proposal")),
        };
        let prepared = read.prepared.map(adopted_in).transpose()?;
        Ok(Promises {
            mute: read.mute,
            view: read.view,
            entrance: read.entrance.map(|e| Entrance { first: e.first, bound: e.bound }),
            sequence: read.seq,
            adopted: read.adopted.into_iter().map(|a| (a.header, a.view)).collect(),
            latest: read.latest.map(adopted_in).transpose()?,
            prepared: prepared.zip(read.signature.map(Into::into)),
        })
    }

    /// The write that makes the promises durable; `None` if they are.
    pub fn save(&mut self, promises: &Promises) -> Option<Persist> {
        let numbers = self.numbers(promises);
        if numbers == self.numbers {
            return None;
        }
        self.numbers = numbers.clone();
        let named = promises.latest.iter().chain(promises.prepared.iter().map(|(a, _)| a));
        let named: BTreeMap<Bytes, Arc<Proposal>> =
            named.map(|a| (key(promises.sequence, a.view), Arc::clone(&a.proposal))).collect();
        let old = std::mem::replace(&mut self.proposals, named);
        let unused = old.keys().filter(|key| !self.proposals.contains_key(*key));
        let new = self.proposals.iter().filter(|(key, _)| !old.contains_key(*key));
        let put = |key: Bytes, value: Bytes| LogWrite::Put { key, value };
        let writes = unused
            .map(|key| LogWrite::Delete { key: key.clone() })
            .chain(new.map(|(key, proposal)| {
                put(key.clone(), wire::Proposal::from(proposal.as_ref()).encode_to_vec().into())
            }))
            .chain([put(Bytes::from_static(NUMBERS), numbers)])
            .collect();
        Some(Persist { writes, sync: true })
    }

    fn numbers(&self, promises: &Promises) -> Bytes {
        let entrance = promises.entrance.clone();
        let adopted = promises.adopted.iter();
        let prepared = promises.prepared.as_ref();
        wire::Promises {
            version: FORMAT.version(),
            node: self.node,
            mute: promises.mute,
            view: promises.view,
            entrance: entrance.map(|e| wire::Entrance { first: e.first, bound: e.bound }),
            seq: promises.sequence,
            adopted: adopted
                .map(|(header, view)| wire::Adopted { header: header.clone(), view: *view })
                .collect(),
            latest: promises.latest.as_ref().map(|adopted| adopted.view),
            prepared: prepared.map(|(adopted, _)| adopted.view),
            signature: prepared.map(|(_, signature)| signature.into()),
        }
        .encode_to_vec()
        .into()
    }
}

/// Runs first: a newer log may have records that this version would report as damage.
fn check_version(records: &[(Bytes, Bytes)]) -> Result<(), StoreError> {
    let Some((_, numbers)) = records.iter().find(|(key, _)| key == NUMBERS) else { return Ok(()) };
    let stamp = wire::Stamp::decode(numbers.clone()).map_err(damaged("a promise"))?;
    FORMAT.check(stamp.version, stamp.written_by.as_deref()).map_err(StoreError::Version)
}

fn key(sequence: Index, view: u64) -> Bytes {
    [PROPOSAL, &sequence.to_be_bytes(), &view.to_be_bytes()].concat().into()
}

fn damaged(what: &'static str) -> impl Fn(prost::DecodeError) -> StoreError {
    move |error| StoreError::Damaged { what, reason: error.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_log_is_reported_as_newer_whatever_records_it_has() {
        let stamp = wire::Stamp { version: 2, written_by: Some("9.0.0".to_owned()) };
        let records =
            vec![("a".into(), "new".into()), (NUMBERS.into(), stamp.encode_to_vec().into())];
        let error = Store::restore(1, records, |_| String::new()).unwrap_err();
        assert!(error.to_string().contains("use Weft 9.0.0"), "{error}");
    }
}
