//! Keys, their values and their history. An answer that a gap of the index may have changed is an
//! error, unless the caller accepts a partial one.

use schemars::JsonSchema;
use serde::Deserialize;
use weft_index::Time;
use weft_index::read::{Change, Entry, Gap, KeyFilter, Namespace, Page, Paging, Period, Space};

use super::parameters::{Answer, Limit, Nothing, paging, whole};
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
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
    /// Answers also if the index has a gap that may change the answer.
    pub partial: Option<bool>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneKey {
    /// The contract.
    pub chaincode: String,
    /// One of its collections; its public state when absent.
    pub collection: Option<String>,
    /// The key, with `%00` for the separators of a composite key. In a collection, the key's hash.
    pub key: String,
    /// Answers also if the index has a gap that may change the answer.
    pub partial: Option<bool>,
}

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct History {
    /// The contract.
    pub chaincode: String,
    /// One of its collections; its public state when absent.
    pub collection: Option<String>,
    /// The key, with `%00` for the separators of a composite key. In a collection, the key's hash.
    pub key: String,
    /// Only changes from this time on: RFC 3339, or a date or a time without a zone, in UTC.
    pub from: Option<String>,
    /// Only changes before this time.
    pub until: Option<String>,
    /// Answers also if the index has a gap that may change the answer.
    pub partial: Option<bool>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

pub(crate) async fn namespaces(scope: Scope, _: Nothing) -> Answer<Page<Namespace>> {
    let all = scope
        .read(|reader| reader.spaces()?.into_iter().map(|space| reader.namespace(space)).collect());
    Ok(whole(all.await?))
}

pub(crate) async fn keys(scope: Scope, wanted: Keys) -> Answer<Page<Entry>> {
    let space = Space { chaincode: wanted.chaincode, collection: wanted.collection };
    let of_type = wanted.r#type.map(|name| format!("\0{name}\0")).unwrap_or_default();
    let prefix = of_type + &wanted.prefix.unwrap_or_default();
    let filter = KeyFilter { prefix, only_simple: wanted.simple == Some(true) };
    let paging = paging(wanted.limit, wanted.cursor);
    let found = scope.read(move |reader| {
        let page = match &wanted.selector {
            Some(selector) => reader.select(&space, &filter, selector, &paging)?,
            None => reader.keys(&space, &filter, &paging)?,
        };
        Ok((page, reader.gaps_of(&space.chaincode)?))
    });
    let (page, gaps) = found.await?;
    check_gaps(&gaps, None, wanted.partial)?;
    Ok(page)
}

pub(crate) async fn key(
    scope: Scope,
    OneKey { chaincode, collection, key, partial }: OneKey,
) -> Answer<Entry> {
    let space = Space { chaincode, collection };
    let found = scope.read(move |reader| {
        let entry = reader.key(&space, &key)?;
        let last_change = match &entry {
            Some(_) => None,
            None => reader.history(&space, &key, Period::default(), &Paging::first(1))?.items.pop(),
        };
        Ok((entry, last_change, reader.gaps_of(&space.chaincode)?))
    });
    let (entry, last_change, gaps) = found.await?;
    let changed_at = last_change.as_ref().map(|change| change.at);
    let written_at = entry.as_ref().map(|entry| entry.at).or(changed_at);
    check_gaps(&gaps, written_at.map(|at| at.block), partial)?;
    match (entry, last_change.and_then(|change| change.value_hash)) {
        (Some(entry), _) => Ok(entry),
        (None, Some(hash)) => {
            let detail = format!(
                "this key's last write is a private value with the hash {hash}, which has expired, \
                 is not in the index, or is not shown to you"
            );
            Err(Problem::new(Kind::NotFound, detail))
        }
        (None, None) => Err(Problem::not_found("key")),
    }
}

pub(crate) async fn history(scope: Scope, wanted: History) -> Answer<Page<Change>> {
    let period = Period { from: time("from", wanted.from)?, until: time("until", wanted.until)? };
    let space = Space { chaincode: wanted.chaincode, collection: wanted.collection };
    let paging = paging(wanted.limit, wanted.cursor);
    let found = scope.read(move |reader| {
        let page = reader.history(&space, &wanted.key, period, &paging)?;
        Ok((page, reader.gaps_of(&space.chaincode)?))
    });
    let (page, gaps) = found.await?;
    // The last page also says that nothing came before it.
    let oldest = page.next.as_ref().and(page.items.last());
    check_gaps(&gaps, oldest.map(|change| change.at.block), wanted.partial)?;
    Ok(page)
}

/// Checks an answer that depends on the blocks from `first_block` on; on all, without one. The gaps
/// must be read after the answer.
fn check_gaps(gaps: &[Gap], first_block: Option<u64>, partial: Option<bool>) -> Answer<()> {
    let matters = |gap: &&Gap| first_block.is_none_or(|first| gap.last_block > first);
    match gaps.iter().find(matters) {
        Some(Gap { first_block, last_block }) if partial != Some(true) => {
            let detail = format!(
                "no peer had blocks {first_block} to {last_block}, which may change the answer: ask \
                 the contract, or add partial=true"
            );
            Err(Problem::new(Kind::Incomplete, detail))
        }
        _ => Ok(()),
    }
}

/// RFC 3339, or what a browser's fields for dates and times send.
fn time(name: &str, text: Option<String>) -> Answer<Option<Time>> {
    let Some(text) = text else { return Ok(None) };
    let parsed = ["", "Z", ":00Z", "T00:00:00Z"]
        .iter()
        .find_map(|rest| Time::parse(&format!("{text}{rest}")));
    let fault = || {
        Problem::bad_request(format!("parameter {name}: write a time such as 2026-03-01T08:00:00Z"))
    };
    parsed.map(Some).ok_or_else(fault)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_written_after_the_last_gap_is_certain() {
        let gaps = [Gap { first_block: 0, last_block: 4 }, Gap { first_block: 8, last_block: 9 }];
        for first_block in [None, Some(5), Some(7)] {
            let problem = check_gaps(&gaps, first_block, None).unwrap_err();
            assert_eq!(problem.r#type, "urn:weft:problem:incomplete", "{first_block:?}");
            assert!(check_gaps(&gaps, first_block, Some(true)).is_ok());
        }
        assert!(check_gaps(&gaps, Some(10), None).is_ok());
        assert!(check_gaps(&[], None, None).is_ok());
    }
}
