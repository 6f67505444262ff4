//! Errors of validation.

use weft_ledger::BlockStoreError;
use weft_ledger::private::ExpiryError;
use weft_ledger::state::StateError;

use crate::foreign::ForeignRule;

/// A block could not be validated. The fault is not the block's, which has to be validated again.
#[derive(Debug, thiserror::Error)]
pub enum ValidateError {
    /// Transaction ids could not be looked up.
    #[error("failed to look up transaction ids")]
    Ids(#[source] BlockStoreError),
    /// State could not be read.
    #[error("failed to validate against the state")]
    State(#[source] StateError),
    /// The private data that expires with the block cannot be read.
    #[error("failed to look up which private data expires with the block")]
    Expiry(#[source] ExpiryError),
    /// A transaction depends on a rule that is not implemented. No retry helps.
    #[error("transaction {tx_id} needs rules that Weft does not implement")]
    Foreign {
        /// The transaction.
        tx_id: String,
        /// The rule.
        #[source]
        rule: ForeignRule,
    },
}
