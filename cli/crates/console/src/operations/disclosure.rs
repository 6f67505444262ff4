//! A transaction's result is public for good. This keeps a submit from publishing what a person may
//! not read, or what only a query should return.

use weft_api::ConsolePermission;
use weft_crypto::Suite;
use weft_index::Position;
use weft_index::read::Space;
use weft_ledger::rwset::TxRwSet;
use weft_protos::common::Envelope;
use weft_protos::names::LIFECYCLE;
use weft_types::ParsedEnvelope;
use weft_types::transaction::ParsedTransaction;
use weft_validation::lifecycle::INITIALIZED;

use super::parameters::Answer;
use super::{contracts, metadata};
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// What an endorsed transaction does.
#[derive(Debug, Default)]
struct Effects {
    writes: bool,
    reads_public: bool,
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
    if result.is_empty() || scope.grant.publishes(chaincode, function) {
        return Ok(());
    }
    let effects = Effects::of(envelope, suite)?;
    let may_query = scope.grant.may(ConsolePermission::Query, chaincode, function);
    let is_private = match (effects.writes, effects.private_reads.is_empty()) {
        (false, false) => true,
        // Private ranges and rich queries leave no trace, so a result from nowhere may be theirs.
        (false, true) => !effects.reads_public && has_collections(scope, chaincode).await?,
        (true, true) => false,
        (true, false) => match returns_private(scope, &effects, result, suite).await? {
            Some(is_private) => is_private,
            None if may_query => false,
            None => {
                let detail = "the index lacks the hashes of private values that the call reads, so \
                    its result may be one";
                return Err(Problem::new(Kind::Incomplete, detail));
            }
        },
    };
    if is_private {
        return Err(refusal("its result may be private data, and would be in a public block"));
    }
    if effects.writes || may_query {
        return Ok(());
    }
    if !effects.has_event || metadata::is_read_only(scope, chaincode, function).await? {
        return Err(refusal("it only reads, and no role of yours allows that as a query"));
    }
    Ok(())
}

fn refusal(reason: &str) -> Problem {
    let detail = format!(
        "the console does not submit this call: {reason}. Query it, or name the function in the \
         contracts of a role without Query"
    );
    Problem::new(Kind::Forbidden, detail)
}

async fn has_collections(scope: &Scope, chaincode: &str) -> Answer<bool> {
    let collections = contracts::committed(scope, chaincode).await?.and_then(|one| one.collections);
    Ok(collections.is_some_and(|package| !package.config.is_empty()))
}

/// The ledger has the hash of every private value, so this needs no collection in the index. `None` if
/// the index lacks one.
async fn returns_private(
    scope: &Scope,
    effects: &Effects,
    result: &[u8],
    suite: Suite,
) -> Answer<Option<bool>> {
    let hash = suite.hash(result).to_string();
    let reads = effects.private_reads.clone();
    if reads.iter().any(|(.., version)| version.block >= scope.channel.height()) {
        scope.await_newest().await;
    }
    let is_same_ledger = !*scope.channel.is_other_ledger.borrow();
    let compared = scope.read_unchecked(move |reader| {
        let mut has_all = is_same_ledger;
        for (space, key, version) in reads {
            let written = reader.change_before(&space, &key, version.following())?;
            // A change of the key's policy also makes a version, so the write may be older.
            let written_in = written.as_ref().map(|change| change.at.block);
            has_all &= written.is_some()
                && version.block < reader.height()?
                && !reader.gap_between(&space.chaincode, written_in, version.block + 1)?
                && !reader.gaps()?.iter().any(|gap| gap.contains(version.block));
            if written.and_then(|change| change.value_hash).as_ref() == Some(&hash) {
                return Ok(Some(true));
            }
        }
        Ok(has_all.then_some(false))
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
            // Every transaction reads its contract's definition.
            effects.reads_public |= namespace.namespace != LIFECYCLE
                && (public.reads.iter().any(|read| read.key != INITIALIZED)
                    || !public.range_queries_info.is_empty());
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
