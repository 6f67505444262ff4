//! A channel's relation to its orderers. An exclusion is stored with the ledger, so that it also holds
//! after a restart without them.

use weft_config::relation::Refusal;
use weft_ledger::Ledger;
use weft_ledger::kv::column::CHAIN;
use weft_ledger::kv::{Batch, Durability, KvError, Record};
use weft_types::BlockNumber;

/// The height at which the orderers refused this peer. Earlier releases ignore it.
const EXCLUDED_AT: Record<BlockNumber> = Record::new(CHAIN, "excluded_at");

/// Whether a peer's ledger continues with the orderers' next block.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Relation {
    /// Nothing speaks against it.
    #[default]
    Usual,
    /// An orderer with a leader is shorter. Submits wait a few seconds for the outcome.
    Unsure,
    /// It does not.
    Broken(Refusal),
}

impl Relation {
    /// Why the peer refuses submits.
    #[must_use]
    pub fn refusal(self) -> Option<Refusal> {
        match self {
            Self::Broken(refusal) => Some(refusal),
            Self::Usual | Self::Unsure => None,
        }
    }

    /// Why it refuses to run contracts.
    #[must_use]
    pub fn exclusion(self) -> Option<Refusal> {
        self.refusal().filter(|refusal| *refusal == Refusal::Excluded)
    }

    pub(crate) fn load(ledger: &Ledger) -> Result<Self, KvError> {
        let is_excluded = EXCLUDED_AT.get(&**ledger.kv())? == Some(ledger.height());
        Ok(if is_excluded { Self::Broken(Refusal::Excluded) } else { Self::Usual })
    }

    pub(crate) fn store(self, ledger: &Ledger) -> Result<(), KvError> {
        let excluded_at = self.exclusion().map(|_| ledger.height());
        if EXCLUDED_AT.get(&**ledger.kv())? == excluded_at {
            return Ok(());
        }
        let mut batch = Batch::new();
        match excluded_at {
            Some(height) => batch.put_record(EXCLUDED_AT, height),
            None => batch.delete(CHAIN, EXCLUDED_AT.name().as_bytes()),
        }
        ledger.kv().write(batch, Durability::Synced)
    }
}
