//! Whether opening a failed channel again can help.

use std::error::Error;

use weft_base::FormatError;
use weft_ledger::kv::KvError;
use weft_ledger::{BlockStoreError, LedgerError};

/// Whether reopening a channel can help, and whether the fault is the node's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cure {
    /// It can, for example after a full disk. After a failed write, only a new opening of the store
    /// shows the content of the disk.
    Retry,
    /// It cannot: the data needs a repair.
    Repair,
    /// It can, and other nodes may have caused the fault.
    RetryChannel,
    /// It cannot, and the cause is in the channel's blocks.
    RepairChannel,
}

impl Cure {
    /// Whether the channel is reopened by itself.
    #[must_use]
    pub fn retries(self) -> bool {
        matches!(self, Self::Retry | Self::RetryChannel)
    }

    /// Whether no other member can have caused the fault.
    #[must_use]
    pub fn is_own(self) -> bool {
        matches!(self, Self::Retry | Self::Repair)
    }

    /// The cure for an error of a ledger, by its causes: data that is damaged, belongs to another
    /// channel or has a newer format needs a repair.
    #[must_use]
    pub fn of(error: &(dyn Error + 'static)) -> Self {
        if weft_base::causes(error).any(is_damage) { Self::Repair } else { Self::Retry }
    }
}

fn is_damage(error: &(dyn Error + 'static)) -> bool {
    let kv = error.downcast_ref().is_some_and(KvError::is_corruption);
    let blocks = matches!(
        error.downcast_ref(),
        Some(BlockStoreError::Corrupt { .. } | BlockStoreError::Decode { .. })
    );
    let ledger = matches!(
        error.downcast_ref(),
        Some(LedgerError::Channel { .. } | LedgerError::Damaged { .. })
    );
    kv || blocks || ledger || error.is::<FormatError>()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn damage_is_found_below_other_errors() {
        let corrupt = KvError::Corrupt { what: "a checksum".to_owned() };
        let full = KvError::Full { source: Arc::new(std::io::Error::other("full")) };
        for (kv, cure) in [(corrupt, Cure::Repair), (full, Cure::Retry)] {
            let blocks = BlockStoreError::Store { step: "read", source: kv.clone() };
            let ledger = LedgerError::Blocks { step: "open", source: blocks };
            assert_eq!((Cure::of(&ledger), Cure::of(&kv)), (cure, cure));
        }
        let other = BlockStoreError::Corrupt { what: "two tips".to_owned() };
        assert_eq!(Cure::of(&other), Cure::Repair);
        let newer = weft_base::Format::new("the ledger", 1).check(2, None).unwrap_err();
        assert_eq!(Cure::of(&BlockStoreError::Version(newer)), Cure::Repair);
    }
}
