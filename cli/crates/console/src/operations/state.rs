//! Keys, their values and their history. An answer that a gap of the index may have changed is an
//! error, unless the caller accepts a partial one.

use schemars::JsonSchema;
use serde::Deserialize;
use weft_crypto::Digest;
use weft_index::Position;
use weft_index::read::{Change, Deletion, Entry, Gap, KeyFilter, Namespace, Page, Space};
use weft_types::Signer as _;

use super::parameters::{Answer, Limit, Nothing, moment, paging, period};
use super::pasted;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Keys {
    /// The contract.
    pub chaincode: String,
    /// One of its collections; its public state when absent.
    pub collection: Option<String>,
    /// Only composite keys of this type.
    pub r#type: Option<String>,
    /// Only keys that are not composite.
    pub simple: Option<bool>,
    /// Only keys that start with this; with `type`, whose first attribute does.
    pub prefix: Option<String>,
    /// Only values that match this selector, such as `{"owner":"ada"}`. A page examines up to 20,000
    /// keys, so it may be empty and still have a `next`.
    pub selector: Option<String>,
    /// The state as it was after this block, or at the end of this date or time. Not for a collection.
    /// A page examines keys for 100 ms, so it may be empty and still have a `next`.
    pub at: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct OneKey {
    /// The contract.
    pub chaincode: String,
    /// One of its collections; its public state when absent.
    pub collection: Option<String>,
    /// The key, with `%00` for the separators of a composite key. In a collection, the key's hash.
    pub key: Option<String>,
    /// In place of `key`, the private key itself. It needs a role that names the collection.
    pub private_key: Option<String>,
    /// In place of `key`, the `keyId` of a long key.
    pub key_id: Option<String>,
    /// The state as it was after this block, or at the end of this date or time. Not for a collection.
    pub at: Option<String>,
}

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct History {
    /// The contract.
    pub chaincode: String,
    /// One of its collections; its public state when absent.
    pub collection: Option<String>,
    /// The key, with `%00` for the separators of a composite key. In a collection, the key's hash.
    pub key: Option<String>,
    /// In place of `key`, the private key itself. It needs a role that names the collection.
    pub private_key: Option<String>,
    /// In place of `key`, the `keyId` of a long key.
    pub key_id: Option<String>,
    /// Only changes from this time on: RFC 3339, or a date or a time without a zone, in UTC.
    pub from: Option<String>,
    /// Only changes before this time.
    pub until: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Deletions {
    /// The contract.
    pub chaincode: String,
    /// One of its collections; its public state when absent.
    pub collection: Option<String>,
    /// Only composite keys of this type.
    pub r#type: Option<String>,
    /// Only keys that are not composite.
    pub simple: Option<bool>,
    /// Only keys that start with this; with `type`, whose first attribute does.
    pub prefix: Option<String>,
    /// Only deletions from this time on: RFC 3339, or a date or a time without a zone, in UTC.
    pub from: Option<String>,
    /// Only deletions before this time.
    pub until: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

/// The parameters that can name a key.
pub(crate) struct KeyName {
    pub key: Option<String>,
    pub private_key: Option<String>,
    pub key_id: Option<String>,
}

pub(crate) async fn namespaces(scope: Scope, _: Nothing) -> Answer<Page<Namespace>> {
    let found = scope.read(|reader| {
        reader.with_gaps(None, |reader| {
            reader.spaces()?.into_iter().map(|space| reader.namespace(space)).collect()
        })
    });
    let (all, gaps) = found.await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(Page::whole(all))
}

pub(crate) async fn keys(scope: Scope, wanted: Keys) -> Answer<Page<Entry>> {
    let space = Space { chaincode: wanted.chaincode, collection: wanted.collection };
    if !scope.is_partial && wanted.cursor.is_none() && space.collection.is_some() {
        check_values(&scope, space.clone()).await?;
    }
    let block = block_at(&scope, &space, wanted.at.as_deref()).await?;
    let filter = KeyFilter { block, ..key_filter(wanted.r#type, wanted.simple, wanted.prefix) };
    let paging = paging(wanted.limit, wanted.cursor);
    let found = scope.read(move |reader| {
        reader.with_gaps(Some(&space.chaincode), |reader| match &wanted.selector {
            Some(selector) => reader.select(&space, &filter, selector, &paging),
            None => reader.keys(&space, &filter, &paging),
        })
    });
    let (page, gaps) = found.await?;
    scope.allow_gap(gap_after(&up_to(gaps, block), None))?;
    Ok(page)
}

pub(crate) async fn deletions(scope: Scope, wanted: Deletions) -> Answer<Page<Deletion>> {
    let space = Space { chaincode: wanted.chaincode, collection: wanted.collection };
    let filter = key_filter(wanted.r#type, wanted.simple, wanted.prefix);
    let period = period(wanted.from, wanted.until)?;
    let paging = paging(wanted.limit, wanted.cursor);
    let found = scope.read(move |reader| {
        reader.with_gaps(Some(&space.chaincode), |reader| {
            reader.deletions((&space, &filter), period, &paging)
        })
    });
    let (page, gaps) = found.await?;
    let oldest = page.next.as_ref().and(page.items.last());
    scope.allow_gap(gap_after(&gaps, oldest.map(|deletion| deletion.change.at.block)))?;
    Ok(page)
}

fn key_filter(r#type: Option<String>, simple: Option<bool>, prefix: Option<String>) -> KeyFilter {
    let of_type = r#type.map(|name| format!("\0{name}\0")).unwrap_or_default();
    let prefix = of_type + &prefix.unwrap_or_default();
    KeyFilter { prefix, only_simple: simple == Some(true), block: None }
}

/// The block that the parameter `at` means.
pub(crate) async fn block_at(
    scope: &Scope,
    space: &Space,
    at: Option<&str>,
) -> Answer<Option<u64>> {
    let Some(at) = at else { return Ok(None) };
    if space.collection.is_some() {
        let detail =
            "parameter at: a collection has no past state, because its values expire or are purged";
        return Err(Problem::bad_request(detail));
    }
    let found = match pasted::id(at).parse::<u64>() {
        Ok(block) => {
            scope.find(move |reader| Ok((block < reader.height()?).then_some(block))).await?
        }
        Err(_) => {
            let end = moment("at", at)?.end;
            let find = move |reader: &mut weft_index::Reader<'_>| reader.last_block_before(end);
            let (found, gaps) = scope.read(move |reader| reader.with_gaps(None, find)).await?;
            // The wanted block may be in a gap that follows.
            scope.allow_gap(
                gaps.into_iter().find(|gap| gap.first_block == found.map_or(0, |it| it + 1)),
            )?;
            found
        }
    };
    found.map(Some).ok_or_else(|| {
        Problem::not_found("block: the ledger had not begun, or has not come so far")
    })
}

fn up_to(mut gaps: Vec<Gap>, block: Option<u64>) -> Vec<Gap> {
    gaps.retain(|gap| block.is_none_or(|block| gap.first_block <= block));
    gaps
}

/// A collection's list leaves out the keys whose values no peer has sent.
async fn check_values(scope: &Scope, space: Space) -> Answer<()> {
    require_collection(scope, &space)?;
    let Some(count) = scope.read(|reader| reader.namespace(space)).await?.absent_values else {
        return Ok(());
    };
    let detail = format!("the index lacks the values of {count} keys: add partial=true");
    Err(Problem::new(Kind::Incomplete, detail))
}

pub(crate) async fn key(scope: Scope, wanted: OneKey) -> Answer<Entry> {
    let space = Space { chaincode: wanted.chaincode, collection: wanted.collection };
    let name = KeyName { key: wanted.key, private_key: wanted.private_key, key_id: wanted.key_id };
    let key = resolve_key(&scope, &space, name).await?;
    let block = block_at(&scope, &space, wanted.at.as_deref()).await?;
    let end = Position::start_of(block.map_or(u64::MAX, |block| block + 1));
    let is_no_hash = space.collection.is_some() && key.parse::<Digest>().is_err();
    let look_up = move |reader: &mut weft_index::Reader<'_>| {
        reader.with_gaps(Some(&space.chaincode), |reader| {
            let entry = reader.key_after(&space, &key, block)?;
            let last_change = match &entry {
                Some(_) => None,
                None => reader.change_before(&space, &key, end)?,
            };
            Ok((entry, last_change))
        })
    };
    let mut found = scope.read(look_up.clone()).await?;
    if found.0.0.is_none() {
        scope.await_newest().await;
        found = scope.read(look_up).await?;
    }
    let ((entry, last_change), gaps) = found;
    let changed_at = last_change.as_ref().map(|change| change.at);
    let written_at = entry.as_ref().map(|entry| entry.at).or(changed_at);
    let gap = gap_after(&up_to(gaps, block), written_at.map(|at| at.block));
    scope.allow_gap(gap)?;
    match (entry, last_change.and_then(|change| change.value_hash)) {
        (Some(entry), _) => Ok(entry),
        (None, Some(hash)) => {
            let detail = format!(
                "this key's last write is a private value with the hash {hash}, which has expired, \
                 is not in the index, or is not shown to you"
            );
            Err(Problem::new(Kind::NotFound, detail))
        }
        (None, None) if is_no_hash => {
            Err(Problem::not_found("hash of a key; give the key itself as privateKey"))
        }
        (None, None) if scope.is_partial => Err(Problem::not_found("key in the index")),
        (None, None) => Err(Problem::not_found("key")),
    }
}

pub(crate) async fn history(scope: Scope, wanted: History) -> Answer<Page<Change>> {
    let period = period(wanted.from, wanted.until)?;
    let space = Space { chaincode: wanted.chaincode, collection: wanted.collection };
    let name = KeyName { key: wanted.key, private_key: wanted.private_key, key_id: wanted.key_id };
    let key = resolve_key(&scope, &space, name).await?;
    let paging = paging(wanted.limit, wanted.cursor);
    let found = scope.read(move |reader| {
        reader.with_gaps(Some(&space.chaincode), |reader| {
            reader.history(&space, &key, period, &paging)
        })
    });
    let (page, gaps) = found.await?;
    // The last page also says that nothing came before it.
    let oldest = page.next.as_ref().and(page.items.last());
    scope.allow_gap(gap_after(&gaps, oldest.map(|change| change.at.block)))?;
    Ok(page)
}

/// The key that a request names; in a collection, its hash.
pub(crate) async fn resolve_key(scope: &Scope, space: &Space, name: KeyName) -> Answer<String> {
    match (name.key, name.private_key, name.key_id) {
        (Some(key), None, None) => Ok(key),
        (None, Some(_), None) if space.collection.is_none() => {
            Err(Problem::bad_request("parameter privateKey needs collection"))
        }
        (None, Some(key), None) => {
            require_collection(scope, space)?;
            Ok(hash_of_key(scope, &key))
        }
        (None, None, Some(id)) => {
            let space = space.clone();
            match scope.find(move |reader| reader.key_by_id(&space, &id)).await? {
                Some(key) => Ok(key),
                None => Err(scope.missing("key").await),
            }
        }
        _ => Err(Problem::bad_request("give one of the parameters key, keyId and privateKey")),
    }
}

fn require_collection(scope: &Scope, space: &Space) -> Answer<()> {
    let collection = space.collection.as_deref().unwrap_or_default();
    if scope.grant.collections.contains(&format!("{}/{collection}", space.chaincode)) {
        return Ok(());
    }
    let detail = "no role of yours names this collection, or the console does not index it";
    Err(Problem::new(Kind::Forbidden, detail))
}

/// A channel's members all use its suite, so the console's identity tells the hash function.
pub(super) fn hash_of_key(scope: &Scope, private_key: &str) -> String {
    scope.network.reader.signer.suite().hash(private_key.as_bytes()).to_string()
}

/// A gap that may change an answer which depends on the blocks from `first_block` on; on all, without
/// one.
fn gap_after(gaps: &[Gap], first_block: Option<u64>) -> Option<Gap> {
    gaps.iter().copied().find(|gap| first_block.is_none_or(|first| gap.last_block > first))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_written_after_the_last_gap_is_certain() {
        let gaps = [Gap { first_block: 0, last_block: 4 }, Gap { first_block: 8, last_block: 9 }];
        for first_block in [None, Some(5), Some(7)] {
            assert!(gap_after(&gaps, first_block).is_some(), "{first_block:?}");
        }
        assert_eq!(gap_after(&gaps, Some(10)), None);
        assert_eq!(gap_after(&[], None), None);
    }
}
