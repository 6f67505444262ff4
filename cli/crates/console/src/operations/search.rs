//! One search for blocks, transactions, keys and identities. Every step is a lookup in an index.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_index::read::{Block, Identity, KeyFilter, Paging, Space, Transaction};
use weft_index::{IndexError, Key, Position, Reader};

use super::parameters::Answer;
use super::state;
use crate::scope::Scope;

/// Most results of one kind.
const RESULTS: usize = 10;
/// Shorter beginnings of transaction ids are more likely numbers or keys.
const MIN_ID_PREFIX: usize = 6;
/// Most ranges of keys that are searched.
const KEY_RANGES: usize = 100;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Search {
    /// A block's number or hash; the start of a transaction id, a key or an identity's name; or the
    /// start of a composite key's first attribute; a whole private key that you may read.
    pub q: String,
}

/// What a search found: up to 10 of each kind.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct Found {
    pub blocks: Vec<Block>,
    pub transactions: Vec<Transaction>,
    pub keys: Vec<Key>,
    pub identities: Vec<Identity>,
}

pub(crate) async fn search(scope: Scope, Search { q }: Search) -> Answer<Found> {
    let key_hash = state::hash_of_key(&scope, q.trim());
    let found = scope
        .read(move |reader| reader.with_gaps(None, |reader| find(reader, q.trim(), &key_hash)));
    let (found, gaps) = found.await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(found)
}

/// `key_hash` is what a collection would have for `text` as its key.
fn find(reader: &mut Reader<'_>, text: &str, key_hash: &str) -> Result<Found, IndexError> {
    let mut found = Found::default();
    if text.is_empty() {
        return Ok(found);
    }
    let hash = text.trim_start_matches("0x").to_lowercase();
    found.blocks.extend(reader.block(hash.trim_start_matches('#'))?.map(|detail| detail.block));
    if text.parse::<Position>().is_ok() {
        found.transactions.extend(reader.transaction(text)?);
    } else if hash.len() >= MIN_ID_PREFIX {
        found.transactions = reader.transactions_starting(&hash, RESULTS)?;
    }
    found.identities = reader.identities(text, &Paging::first(RESULTS))?.items;
    found.identities.extend(reader.identity(&hash)?);
    found.keys = keys(reader, text, key_hash)?;
    Ok(found)
}

fn keys(reader: &mut Reader<'_>, text: &str, key_hash: &str) -> Result<Vec<Key>, IndexError> {
    let spaces: Vec<Space> = reader.spaces()?.into_iter().take(KEY_RANGES).collect();
    let mut keys = Vec::new();
    let mut ranges: Vec<(Space, String)> =
        spaces.iter().map(|space| (space.clone(), text.to_owned())).collect();
    for space in spaces {
        // Exact keys come first. A deleted one has only its history.
        if reader.change_before(&space, text, Position::start_of(u64::MAX))?.is_some() {
            keys.push(Key::new(&space.chaincode, space.collection.as_deref(), text));
        }
        if space.collection.is_some()
            && reader.change_before(&space, key_hash, Position::start_of(u64::MAX))?.is_some()
        {
            let key = Key::new(&space.chaincode, space.collection.as_deref(), key_hash);
            keys.push(Key { private_key: Some(text.to_owned()), ..key });
        }
        let types = reader.namespace(space.clone())?.key_types;
        ranges.extend(types.iter().map(|name| (space.clone(), format!("\0{name}\0{text}"))));
    }
    for (space, prefix) in ranges.into_iter().take(KEY_RANGES) {
        if keys.len() < RESULTS {
            let page = reader.keys(
                &space,
                &KeyFilter { prefix, only_simple: false },
                &Paging::first(RESULTS),
            )?;
            keys.extend(
                page.items.into_iter().map(|entry| entry.key).filter(|key| key.key != text),
            );
        }
    }
    keys.truncate(RESULTS);
    Ok(keys)
}
