//! The simulated orderer's part in engines that sign their blocks: an encoding of proposals, and
//! signatures.
//!
//! A signature is a hash over the signer's id and the statement. Simulated liars do not forge it:
//! they have the engine's actions and events only.

use std::sync::Arc;

use bytes::Bytes;

use weft_engine::block::{Applied, ConsenterSignature, Delivered, ProposedBlock};
use weft_engine::consenter_set::{Change, ConsenterSet};
use weft_engine::engine::Statement;
use weft_engine::entry::{EntryKind, LoggedBlock};
use weft_engine::proposal::{Decision, Proposal};
use weft_engine::units::NodeId;

/// A config envelope, which names the consenters after it if there are any.
pub fn config_envelope(number: u64, consenters: &[Bytes]) -> Bytes {
    let names = consenters.join(&b","[..]);
    [format!("config {number}:").as_bytes(), &names].concat().into()
}

/// Reads an entry with the envelope of [`config_envelope`], or transactions.
///
/// # Errors
/// If the consenters may not change so.
pub fn read_kind(envelopes: &[Bytes], present: &ConsenterSet) -> Result<EntryKind, String> {
    let config = envelopes.first().filter(|envelope| envelope.starts_with(b"config "));
    let Some(envelope) = config else { return Ok(EntryKind::Normal) };
    let named = envelope.iter().position(|byte| *byte == b':').map_or(0, |at| at + 1);
    let identities = envelope.slice(named..);
    if identities.is_empty() {
        return Ok(EntryKind::Config { change: Change::None });
    }
    let identities: Vec<Bytes> =
        identities.split(|byte| *byte == b',').map(Bytes::copy_from_slice).collect();
    let next = present.updated(&identities).map_err(|error| error.to_string())?;
    Ok(EntryKind::Config { change: present.change_to(&next) })
}

/// A hash over the parts with their lengths, eight bytes at a time.
fn hash(parts: &[&[u8]]) -> u64 {
    let mix = |hash: u64, word: u64| {
        let mixed = (hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        mixed ^ (mixed >> 29)
    };
    parts.iter().fold(0, |hash, part| {
        part.chunks(8).fold(mix(hash, part.len() as u64), |hash, chunk| {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            mix(hash, u64::from_be_bytes(word))
        })
    })
}

/// The hash with which leaders are drawn.
#[must_use]
pub fn random(parts: &[&[u8]]) -> [u8; 32] {
    let mut random = [0; 32];
    for (number, bytes) in random.chunks_mut(8).enumerate() {
        let number = hash(&[&[number as u8], &parts.concat()]);
        bytes.copy_from_slice(&hash(&[&number.to_be_bytes()]).to_be_bytes());
    }
    random
}

/// The digest of a proposal, from its other fields.
#[must_use]
pub fn digest(proposal: &Proposal) -> String {
    let Proposal { header, payload, metadata, .. } = proposal;
    format!("{:016x}", hash(&[header, payload, metadata]))
}

/// The block as a proposal.
pub fn assemble(block: &ProposedBlock) -> Proposal {
    let payload = Bytes::from(block.entry.clone().into_block(block.number).encode());
    let data = hash(&[&payload]).to_be_bytes();
    let proposal = Proposal {
        header: [block.number.to_be_bytes(), data].concat().into(),
        payload,
        metadata: block.engine_data.clone(),
        config_sequence: 0,
        digest: String::new(),
    };
    Proposal { digest: digest(&proposal), ..proposal }
}

/// The block in a proposal, if it may follow `last`.
pub fn examine(proposal: &Proposal, last: &Applied) -> Option<ProposedBlock> {
    let block = LoggedBlock::decode(proposal.payload.clone()).ok()?;
    let entry = block.into_entry(read_kind, &last.consenters).ok()?;
    let engine_data = proposal.metadata.clone();
    let next = last.next_block(last.index + 1, entry);
    let block = ProposedBlock { engine_data, ..next };
    (assemble(&block).header == proposal.header).then_some(block)
}

/// A final block as consenters exchange it.
pub fn recall(last: &Delivered) -> Decision {
    Decision { proposal: assemble(&last.block), signatures: last.signatures.clone() }
}

/// The signature of `node`.
pub fn sign(node: NodeId, statement: &Statement) -> ConsenterSignature {
    let hash = match statement {
        Statement::Proposal(proposal) => {
            hash(&[b"proposal", &node.to_be_bytes(), digest(proposal).as_bytes()])
        }
        Statement::Message(message) => hash(&[b"message", &node.to_be_bytes(), message]),
        Statement::Seed(input) => hash(&[b"seed", &node.to_be_bytes(), input]),
    };
    let signature = Bytes::copy_from_slice(&hash.to_be_bytes());
    let is_seed = matches!(statement, Statement::Seed(_));
    let header = if is_seed { signature.clone() } else { Bytes::new() };
    ConsenterSignature { node, header, signature }
}

/// Whether the named consenter signed the statement.
pub fn is_valid(signature: &ConsenterSignature, statement: &Statement) -> bool {
    *signature == sign(signature.node, statement)
}

/// Whether all signatures of a delivered block are valid, and by different consenters.
pub fn is_signed_well(delivered: &Delivered) -> bool {
    let Delivered { block, signatures } = delivered;
    let statement = Statement::Proposal(Arc::new(assemble(block)));
    let mut signers: Vec<NodeId> = signatures.iter().map(|signature| signature.node).collect();
    signers.sort_unstable();
    signers.dedup();
    signers.len() == signatures.len() && signatures.iter().all(|s| is_valid(s, &statement))
}
