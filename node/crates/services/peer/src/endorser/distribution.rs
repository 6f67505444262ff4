//! Pushes private writes to other members of their collections
//! (Fabric: core/endorser/pvtrwset_assembler.go, gossip/privdata/distributor.go).

use futures::{StreamExt, TryStreamExt};
use weft_committer::Channel;
use weft_committer::private::{Exchange, Push, PushError};
use weft_ledger::state::StateReader;
use weft_protos::rwset::TxPvtReadWriteSet;
use weft_types::TxId;
use weft_validation::collection;
use weft_validation::lifecycle::DefinitionError;

/// Collections of one transaction that are pushed concurrently.
const AT_ONCE: usize = 16;

/// Private values could not be pushed to other members. The texts reach clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub enum DistributionError {
    /// The definition of a collection cannot be read.
    #[error("failed to obtain collections config: {0}")]
    Definition(#[source] DefinitionError),
    /// A collection that was written to is not defined.
    #[error(
        "failed to obtain collections config: no collection config for chaincode {chaincode:?}, collection {collection:?}"
    )]
    NoCollection {
        /// The chaincode.
        chaincode: String,
        /// The collection.
        collection: String,
    },
    /// Too few members of a collection have its new values.
    #[error("failed to distribute private collection, txID {tx_id}, channel {channel}: {source}")]
    Push {
        /// The transaction.
        tx_id: TxId,
        /// The channel.
        channel: String,
        /// The cause.
        source: PushError,
    },
}

/// The private writes of a transaction, each with its collection as of `state`.
pub(super) fn pushes(
    channel: &Channel,
    state: &dyn StateReader,
    tx_id: &TxId,
    values: &TxPvtReadWriteSet,
) -> Result<Vec<Push>, DistributionError> {
    let (bundle, height) = (channel.bundle(), channel.ledger().height());
    let mut pushes = Vec::new();
    for part in &values.ns_pvt_rwset {
        for writes in &part.collection_pvt_rwset {
            let (namespace, name) = (&part.namespace, &writes.collection_name);
            let found = collection::find(state, &bundle, namespace, name);
            let found = found.map_err(DistributionError::Definition)?;
            let collection = found.ok_or_else(|| DistributionError::NoCollection {
                chaincode: namespace.clone(),
                collection: name.clone(),
            })?;
            pushes.push(Push {
                tx_id: *tx_id,
                namespace: namespace.clone(),
                collection,
                height,
                writes: writes.rwset.clone(),
            });
        }
    }
    Ok(pushes)
}

/// Pushes private writes to other members; fails with the first collection that too few of them accept.
pub(super) async fn push(
    exchange: &dyn Exchange,
    channel: &Channel,
    pushes: Vec<Push>,
) -> Result<(), DistributionError> {
    let each = pushes.into_iter().map(|push| async move {
        let tx_id = push.tx_id;
        let failed = |source| {
            let channel = channel.id().to_string();
            DistributionError::Push { tx_id, channel, source }
        };
        exchange.push(channel, push).await.map_err(failed)
    });
    futures::stream::iter(each).buffer_unordered(AT_ONCE).try_collect().await
}
