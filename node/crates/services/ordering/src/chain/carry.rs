//! Effects on the store, hashes and signatures: the same on a real disk and a simulated one.

use bytes::Bytes;
use weft_crypto::Suite;
use weft_engine::{ConsenterSignature, NodeId, Statement};
use weft_ledger::kv::Durability;
use weft_protos::common::Block;
use weft_types::block::metadata::MetadataError;
use weft_types::{Nonce, SignError, Signer, block};

use super::apply::another_header;
use super::error::ChainError;
use super::io::{Effect, Input, Loaded, Ticket};
use crate::assembler::AssembledBlock;
use crate::proposal::{self, ProposalError};
use crate::protocol::NodeIdentity;
use crate::store::ChainStore;

/// Executes an effect on the store; returns any other effect. `signer` signs blocks with the result
/// of `nonce`.
///
/// # Errors
/// [`ChainError`] ends the channel.
pub fn out(
    effect: Effect,
    store: &ChainStore,
    signer: &dyn Signer,
    nonce: impl FnOnce() -> Result<Nonce, SignError>,
) -> Result<Option<Effect>, ChainError> {
    let stored = match effect {
        Effect::Persist { persist, owner } => store.persist(persist, owner),
        Effect::Append { block, signatures, durability, unchecked } => {
            if let Some(suite) = unchecked {
                check_data_hash(suite, &block.block)?;
            }
            let block = match signatures.is_empty() {
                true => sign_block(block, signer, nonce())?,
                false => block.signed_by(&signatures),
            };
            store.append(block, durability).map(|_| ())
        }
        Effect::Copy(block) => store.append(block, Durability::Buffered).map(|_| ()),
        Effect::DeleteLog => store.delete_log(),
        Effect::JoinBlock(Some(block)) => store.set_join_block(&block),
        Effect::JoinBlock(None) => store.clear_join_block(),
        Effect::Convict(found) => store.add_equivocation(&found),
        Effect::Peers(peers) => store.set_peers(&peers),
        Effect::OffersFrom(number) => store.set_offers_from(number),
        Effect::Suspend(offered) => store.suspend(offered.as_ref()),
        Effect::Resume(how) => store.set_restored(how),
        other => return Ok(Some(other)),
    };
    stored.map_err(ChainError::Store).map(|()| None)
}

/// The answer to [`Effect::Hash`].
#[must_use]
pub fn hash(ticket: Ticket, suite: Suite, envelopes: &[Bytes]) -> Input {
    Input::Hashed(ticket, block::data_hash(suite, envelopes).into())
}

fn check_data_hash(suite: Suite, block: &Block) -> Result<(), ChainError> {
    let header = block.header.clone().unwrap_or_default();
    if block::data_hash(suite, block::transactions(block)) == *header.data_hash {
        return Ok(());
    }
    Err(another_header(header.number))
}

fn sign_block(
    block: AssembledBlock,
    signer: &dyn Signer,
    nonce: Result<Nonce, SignError>,
) -> Result<Block, ChainError> {
    let number = block.block.header.as_ref().map_or(0, |header| header.number);
    let signed = nonce.map_err(MetadataError::Sign).and_then(|nonce| block.sign(signer, nonce));
    signed.map_err(|error| ChainError::Block { number, what: error.to_string() })
}

/// The signature of the consenter `node` over a statement.
///
/// # Errors
/// [`ChainError::Sign`] if there is none.
pub fn sign(
    statement: &Statement,
    node: NodeId,
    signer: &dyn Signer,
    nonce: Result<Nonce, SignError>,
) -> Result<ConsenterSignature, ChainError> {
    let nonce = nonce.map_err(ProposalError::Sign);
    let signature = nonce.and_then(|nonce| proposal::sign(statement, node, signer, nonce));
    signature.map_err(ChainError::Sign)
}

/// Answers [`Effect::Load`].
///
/// # Errors
/// [`ChainError::Store`].
pub fn load(store: &ChainStore, identity: NodeIdentity, seed: u64) -> Result<Loaded, ChainError> {
    let read = || {
        let (owner, records) = (store.log_owner()?, store.engine_records()?);
        let genesis = if records.is_empty() { store.block(0)? } else { None };
        Ok(Loaded { owner, records, genesis, restored: store.restored()?, identity, seed })
    };
    read().map_err(ChainError::Store)
}
