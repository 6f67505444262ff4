//! Keys, their values and their history.

use schemars::JsonSchema;
use serde::Deserialize;
use weft_index::Time;
use weft_index::read::{Change, Entry, KeyFilter, Namespace, Page, Paging, Period, Space};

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
    let found = scope.read(move |reader| match &wanted.selector {
        Some(selector) => reader.select(&space, &filter, selector, &paging),
        None => reader.keys(&space, &filter, &paging),
    });
    found.await
}

pub(crate) async fn key(
    scope: Scope,
    OneKey { chaincode, collection, key }: OneKey,
) -> Answer<Entry> {
    let space = Space { chaincode, collection };
    let found = scope.read(move |reader| {
        let entry = reader.key(&space, &key)?;
        if entry.is_some() || space.collection.is_none() {
            return Ok((entry, None));
        }
        let last = reader.history(&space, &key, Period::default(), &Paging::first(1))?.items.pop();
        Ok((None, last.and_then(|change| change.value_hash)))
    });
    match found.await? {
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
    scope.read(move |reader| reader.history(&space, &wanted.key, period, &paging)).await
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
