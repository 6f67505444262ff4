//! A channel's fork. It is stored with the ledger, so it outlasts a restart and ends with the ledger.

use bytes::Bytes;
use weft_ledger::Ledger;
use weft_ledger::kv::column::CHAIN;
use weft_ledger::kv::{Batch, Durability, KvError, Record, Value};
use weft_types::BlockNumber;

/// Earlier releases ignore it.
pub(super) const FORK: Record<Fork> = Record::new(CHAIN, "fork");

/// The orderers have signed other blocks than this peer has. Its state may not be the channel's, and
/// its blocks may be the last copy of committed transactions.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the ledger has forked: orderer {orderer} has another block {block} with valid signatures; this \
     peer keeps its blocks and does not endorse, see docs/runbooks/ChannelForked.md"
)]
pub struct Fork {
    /// The first block that is known to differ.
    pub block: BlockNumber,
    /// `host:port` of the orderer that has the other one.
    pub orderer: String,
}

impl Fork {
    /// The fork that is stored with a ledger.
    pub(crate) fn load(ledger: &Ledger) -> Result<Option<Self>, KvError> {
        FORK.get(&**ledger.kv())
    }

    /// Stores a fork or its end, unless the ledger has that already.
    pub(crate) fn store(fork: Option<&Self>, ledger: &Ledger) -> Result<(), KvError> {
        if Self::load(ledger)?.as_ref() == fork {
            return Ok(());
        }
        let mut batch = Batch::new();
        match fork {
            Some(fork) => batch.put_record(FORK, fork.clone()),
            None => batch.delete(CHAIN, FORK.name().as_bytes()),
        }
        ledger.kv().write(batch, Durability::Synced)
    }
}

/// The block's number, big-endian, and then the orderer's address.
impl Value for Fork {
    fn to_stored(&self) -> Bytes {
        [&self.block.to_be_bytes()[..], self.orderer.as_bytes()].concat().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        let (block, orderer) = stored.split_first_chunk().ok_or("block number")?;
        let orderer = String::from_utf8_lossy(orderer).into_owned();
        Ok(Self { block: BlockNumber::from_be_bytes(*block), orderer })
    }
}
