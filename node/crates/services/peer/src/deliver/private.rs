//! The private writes that a client may read beside a block.
//!
//! Membership follows the current definitions and the channel's MSPs; Fabric uses the definitions as of
//! the block (core/peer/deliverevents.go, `CheckCollectionPolicy`). Writes that this peer lacks are left
//! out, as by Fabric: those of collections that it does not hold, missing ones and expired ones.

use std::collections::BTreeMap;

use weft_committer::Channel;
use weft_config::Bundle;
use weft_ledger::kv::KvError;
use weft_msp::Authenticated;
use weft_protos::common::Block;
use weft_protos::rwset::{CollectionPvtReadWriteSet, NsPvtReadWriteSet, TxPvtReadWriteSet};
use weft_types::ValidationCode;
use weft_types::block::{self, BlockError, metadata};
use weft_validation::lifecycle::DefinitionError;
use weft_validation::{Recorded, collection};

/// The private data of a block cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum PrivateDataError {
    #[error("failed to read a block")]
    Block(#[source] BlockError),
    #[error("failed to look up a collection")]
    Collection(#[source] DefinitionError),
    #[error("failed to read private writes")]
    Store(#[source] KvError),
}

/// The private writes of a block's valid transactions, by position, limited to collections of which
/// `client` is a member.
pub(super) fn of_block(
    channel: &Channel,
    block: &Block,
    client: &Authenticated,
) -> Result<BTreeMap<u64, TxPvtReadWriteSet>, PrivateDataError> {
    let number = block::header(block).map_err(PrivateDataError::Block)?.number;
    // Every committed block has its codes.
    let Some(codes) = metadata::filter(block) else { return Ok(BTreeMap::new()) };
    let bundle = channel.bundle();
    let mut members = Members { channel, bundle: &bundle, client, known: BTreeMap::new() };
    let mut found = BTreeMap::new();
    for ((position, raw), code) in (0u32..).zip(block::transactions(block)).zip(codes.iter()) {
        if code != ValidationCode::Valid {
            continue;
        }
        let Some(recorded) = Recorded::read(bundle.suite(), raw.clone()) else { continue };
        let mut writes = TxPvtReadWriteSet::default();
        for part in &recorded.rwset.namespaces {
            let mut of_namespace =
                NsPvtReadWriteSet { namespace: part.namespace.clone(), ..Default::default() };
            for part in part.collections.iter().filter(|part| !part.private_hash.is_empty()) {
                let (namespace, name) = (of_namespace.namespace.as_str(), &part.collection);
                if !members.may_see(namespace, name)? {
                    continue;
                }
                let rwset = channel.ledger().private_writes(namespace, name, number, position);
                let rwset = rwset.map_err(PrivateDataError::Store)?;
                of_namespace.collection_pvt_rwset.extend(rwset.map(|rwset| {
                    CollectionPvtReadWriteSet { collection_name: name.clone(), rwset }
                }));
            }
            if !of_namespace.collection_pvt_rwset.is_empty() {
                writes.ns_pvt_rwset.push(of_namespace);
            }
        }
        if !writes.ns_pvt_rwset.is_empty() {
            found.insert(u64::from(position), writes);
        }
    }
    Ok(found)
}

/// The collections of which a client is a member, each looked up once.
struct Members<'a> {
    channel: &'a Channel,
    bundle: &'a Bundle,
    client: &'a Authenticated,
    known: BTreeMap<(String, String), bool>,
}

impl Members<'_> {
    fn may_see(&mut self, namespace: &str, name: &str) -> Result<bool, PrivateDataError> {
        let key = (namespace.to_owned(), name.to_owned());
        if let Some(known) = self.known.get(&key) {
            return Ok(*known);
        }
        let state = self.channel.ledger().state();
        let found = collection::find(&state, self.bundle, namespace, name);
        let found = found.map_err(PrivateDataError::Collection)?;
        let may_see =
            found.is_some_and(|collection| collection.admits(self.bundle.msps(), self.client));
        self.known.insert(key, may_see);
        Ok(may_see)
    }
}
