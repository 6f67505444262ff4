//! The effect of a block on private data, apart from the values: the collections that it writes to, the
//! hashes that expire with it, and the expiry of the hashes that it writes.
//!
//! Collections are those before the block: a definition that the block itself changes applies from the
//! next block on. Fabric's peers do the same: the coordinator reads collections from the state before the
//! block (gossip/privdata, `RetrieveCollectionAccessPolicy`;
//! the same for block to live, core/ledger/kvledger/txmgmt/txmgr).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use weft_ledger::UpdateBatch;
use weft_ledger::private::{expired_hashes, expiry_of_hashes};
use weft_ledger::rwset::TxRwSet;
use weft_types::ValidationCode;

use crate::collection::{self, Collection};
use crate::error::ValidateError;
use crate::input::{Before, CheckedBlock};
use crate::lifecycle::DefinitionError;
use crate::transaction::Outcome;

/// The collections that a block writes to, by namespace and name. Those that are not defined are
/// left out.
pub type BlockCollections = BTreeMap<(String, String), Collection>;

/// The effect of a block on private data, apart from the values.
#[derive(Debug, Default)]
pub struct PrivatePlan {
    /// The collections that it writes to.
    pub collections: BlockCollections,
    /// The expiries of the hashes that it writes: keys of the column of expiries.
    pub schedule: Arc<BTreeSet<Vec<u8>>>,
    /// The hashes that expire with the block, as deletions.
    pub expired: Arc<UpdateBatch>,
}

impl PrivatePlan {
    /// The plan of a block whose transactions have these `codes` and make these `updates`.
    /// Definitions that cannot be used go to `unsound`.
    pub(crate) fn of(
        block: CheckedBlock<'_>,
        codes: &[ValidationCode],
        updates: &UpdateBatch,
        before: Before<'_>,
        unsound: &mut Vec<DefinitionError>,
    ) -> Result<Self, ValidateError> {
        let mut names = BTreeSet::new();
        for (namespace, updates) in updates.namespaces() {
            names
                .extend(updates.collections.keys().map(|name| (namespace.as_str(), name.as_str())));
        }
        for (transaction, code) in block.transactions.iter().zip(codes) {
            if let (Outcome::Endorsed(Ok(endorsed)), ValidationCode::Valid) =
                (&transaction.outcome, code)
            {
                names.extend(private_writes(&endorsed.rwset));
            }
        }
        let mut plan = Self::default();
        for (namespace, name) in names {
            if let Some(found) = find(block, before, (namespace, name), unsound)? {
                plan.collections.insert((namespace.to_owned(), name.to_owned()), found);
            }
        }
        if !plan.collections.is_empty() {
            let lives = |namespace: &str, collection: &str| {
                let name = (namespace.to_owned(), collection.to_owned());
                plan.collections.get(&name).map_or(0, |collection| collection.block_to_live)
            };
            plan.schedule = Arc::new(expiry_of_hashes(updates, block.number, lives));
        }
        if !before.expiring.is_empty() {
            let expiring = before.expiring.iter().map(Vec::as_slice);
            let expired = expired_hashes(block.number, expiring, updates, before.state);
            plan.expired = Arc::new(expired.map_err(ValidateError::Expiry)?);
        }
        Ok(plan)
    }
}

/// A collection; a definition that cannot be used has none, on every peer alike.
fn find(
    block: CheckedBlock<'_>,
    before: Before<'_>,
    (namespace, name): (&str, &str),
    unsound: &mut Vec<DefinitionError>,
) -> Result<Option<Collection>, ValidateError> {
    let found = collection::find(before.state, block.bundle, namespace, name);
    match found.map_err(DefinitionError::into_state) {
        Ok(found) => Ok(found),
        Err(Ok(unreadable)) => Err(ValidateError::State(unreadable)),
        Err(Err(error)) => {
            unsound.push(error);
            Ok(None)
        }
    }
}

/// The collections that a transaction writes private values to, by namespace and name.
fn private_writes(rwset: &TxRwSet) -> impl Iterator<Item = (&str, &str)> {
    rwset.namespaces.iter().flat_map(|part| {
        let written = part.collections.iter().filter(|part| !part.private_hash.is_empty());
        written.map(|written| (part.namespace.as_str(), written.collection.as_str()))
    })
}

/// Whether a transaction writes private values.
#[must_use]
pub fn has_private_writes(rwset: &TxRwSet) -> bool {
    private_writes(rwset).next().is_some()
}
