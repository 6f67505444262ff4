//! A transaction's result is public for good. This keeps a submit from publishing what a person may
//! not read, or what only a query should return.

use weft_api::ConsolePermission;
use weft_crypto::Suite;
use weft_index::Position;
use weft_index::read::Space;
use weft_ledger::rwset::TxRwSet;
use weft_protos::common::Envelope;
use weft_types::ParsedEnvelope;
use weft_types::transaction::ParsedTransaction;

use super::metadata;
use super::parameters::Answer;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// The most private reads whose values are compared with the result.
const MAX_COMPARED_READS: usize = 100;

/// What an endorsed transaction does.
#[derive(Debug, Default)]
struct Effects {
    writes: bool,
    has_event: bool,
    /// The space, the key's hash and the version of each private value that it read.
    private_reads: Vec<(Space, String, Position)>,
}

/// Refuses an endorsed call whose result must not go into a block.
pub(super) async fn check(
    scope: &Scope,
    [chaincode, function]: [&str; 2],
    (envelope, result): (&Envelope, &[u8]),
    suite: Suite,
) -> Answer<()> {
    if result.is_empty() || scope.grant.names(ConsolePermission::Submit, chaincode, function) {
        return Ok(());
    }
    let effects = Effects::of(envelope, suite)?;
    let reads_private = !effects.private_reads.is_empty();
    if reads_private && (!effects.writes || returns_private(scope, &effects, result, suite).await?)
    {
        return Err(refusal("it reads private data, and its result would be in a public block"));
    }
    if effects.writes || scope.grant.may(ConsolePermission::Query, chaincode, function) {
        return Ok(());
    }
    // Private ranges and rich queries leave no trace in a transaction, so every read counts.
    if !effects.has_event || metadata::is_read_only(scope, chaincode, function).await? {
        return Err(refusal("it only reads, and no role of yours allows that as a query"));
    }
    Ok(())
}

fn refusal(reason: &str) -> Problem {
    let detail = format!(
        "the console does not submit this call: {reason}. Query it, or name the function in the \
         role's contracts"
    );
    Problem::new(Kind::Forbidden, detail)
}

/// The ledger has the hash of every private value, so this needs no collection in the index.
async fn returns_private(
    scope: &Scope,
    effects: &Effects,
    result: &[u8],
    suite: Suite,
) -> Answer<bool> {
    let hash = suite.hash(result).to_string();
    let reads: Vec<_> = effects.private_reads.iter().take(MAX_COMPARED_READS).cloned().collect();
    if reads.iter().any(|(.., version)| version.block >= scope.channel.height()) {
        scope.await_newest().await;
    }
    let compared = scope.read_unchecked(move |reader| {
        for (space, key, version) in reads {
            let written = reader.change_before(&space, &key, version.following())?;
            if written.and_then(|change| change.value_hash).as_ref() == Some(&hash) {
                return Ok(true);
            }
        }
        Ok(false)
    });
    compared.await
}

impl Effects {
    fn of(envelope: &Envelope, suite: Suite) -> Answer<Self> {
        let encoded = prost::Message::encode_to_vec(envelope);
        let envelope = ParsedEnvelope::parse(encoded.into()).map_err(Problem::internal)?;
        let call = ParsedTransaction::parse(suite, &envelope.payload).map_err(Problem::internal)?;
        let set = TxRwSet::parse(call.action.results).map_err(Problem::internal)?;
        let mut effects = Self { has_event: !call.action.events.is_empty(), ..Self::default() };
        for namespace in &set.namespaces {
            let public = &namespace.public;
            effects.writes |= !public.writes.is_empty() || !public.metadata_writes.is_empty();
            for collection in &namespace.collections {
                let hashed = &collection.hashed;
                effects.writes |=
                    !hashed.hashed_writes.is_empty() || !hashed.metadata_writes.is_empty();
                let space = Space {
                    chaincode: namespace.namespace.to_string(),
                    collection: Some(collection.collection.to_string()),
                };
                // A key without a version has no value to disclose.
                effects.private_reads.extend(hashed.hashed_reads.iter().filter_map(|read| {
                    let version = read.version?;
                    let at = Position { block: version.block_num, position: version.tx_num };
                    Some((space.clone(), hex::encode(&read.key_hash), at))
                }));
            }
        }
        Ok(effects)
    }
}
