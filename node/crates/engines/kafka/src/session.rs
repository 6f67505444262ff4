//! Reading the partition, once it is known to be the one that was read before.

use bytes::Bytes;
use weft_base::FormatError;
use weft_engine::partition::{Fault, Offset, Reply, Request};

use crate::cutter::{Cutter, Formed};
use crate::wire;

/// Why a consenter does not read the partition.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Trouble {
    #[error(transparent)]
    Fault(Fault),
    #[error(
        "failed to read the channel's partition: records {from} to {} are gone; start an orderer \
         that has their blocks, and set the topic's retention.ms and retention.bytes to -1",
        until - 1
    )]
    Gap { from: Offset, until: Offset },
    #[error(
        "failed to recognize the channel's partition: it has {end} records, but {read} were read; \
         the topic was truncated or created again"
    )]
    Short { end: Offset, read: Offset },
    #[error(
        "failed to recognize the channel's partition: record {offset} is another one than before; \
         the topic was truncated or created again"
    )]
    Replaced { offset: Offset },
    #[error("failed to read record {offset} of the channel's partition: {source}")]
    Version { offset: Offset, source: FormatError },
}

impl Trouble {
    /// Whether the partition has lost records.
    pub fn is_loss(&self) -> bool {
        match self {
            Self::Fault(fault) => *fault == Fault::Missing,
            Self::Version { .. } => false,
            Self::Gap { .. } | Self::Short { .. } | Self::Replaced { .. } => true,
        }
    }

    /// Whether it may pass without an operator.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Fault(Fault::Unavailable(_)))
    }
}

/// One session with the brokers.
#[derive(Debug)]
pub(crate) struct Session {
    pub ticket: u64,
    /// The number of records that some consenter had read before it began.
    read: Offset,
    /// The offset that comes next.
    next: Offset,
    /// The partition's end when it was opened.
    end: Option<Offset>,
}

impl Session {
    /// Begins one record before the cutter's next. The others' ledgers reach up to `reported`.
    pub fn open(ticket: u64, cutter: &Cutter, reported: Offset) -> (Self, Request) {
        let (read, from) = (cutter.next.max(reported), cutter.next.saturating_sub(1));
        let request = Request::Open { ticket, from, create: read == 0 };
        (Self { ticket, read, next: from, end: None }, request)
    }

    /// Whether all is read that the partition had at the beginning.
    pub fn is_current(&self) -> bool {
        self.end.is_some_and(|end| end <= self.next)
    }

    /// Takes a reply, and returns the blocks that it completes. An error ends the session.
    pub fn take(&mut self, reply: Reply, cutter: &mut Cutter) -> Result<Vec<Formed>, Trouble> {
        match reply {
            Reply::Failed(fault) => Err(Trouble::Fault(fault)),
            Reply::Opened { end, .. } if end < self.read => {
                Err(Trouble::Short { end, read: self.read })
            }
            Reply::Opened { first, .. } if first > cutter.next => {
                Err(Trouble::Gap { from: cutter.next, until: first })
            }
            Reply::Opened { first, end } => {
                (self.next, self.end) = (self.next.max(first), Some(end));
                Ok(Vec::new())
            }
            Reply::Record { offset, value } => self.record(offset, &value, cutter),
        }
    }

    fn record(
        &mut self,
        offset: Offset,
        value: &Bytes,
        cutter: &mut Cutter,
    ) -> Result<Vec<Formed>, Trouble> {
        if offset > self.next {
            // Compaction leaves such holes.
            return Err(Trouble::Gap { from: self.next, until: offset });
        }
        let known = offset < cutter.next;
        if offset < self.next || (known && wire::digest(value) != cutter.digest) {
            return Err(Trouble::Replaced { offset });
        }
        wire::check_record(value, &cutter.chain)
            .map_err(|source| Trouble::Version { offset, source })?;
        self.next = offset.saturating_add(1);
        Ok(if known { Vec::new() } else { cutter.take(value) })
    }
}
