//! One search for blocks, transactions, keys and identities. Every step is a lookup in an index.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_index::read::{Block, Identity, Name, Page, Paging, Transaction};
use weft_index::{IndexError, Key, Position, Reader};

use super::issued::Record;
use super::parameters::{Answer, Limit, paging};
use super::people::Named;
use super::standing::{self, Revocation};
use super::{pasted, state};
use crate::problem::Problem;
use crate::scope::Scope;

/// Most results of each kind, in a search of all kinds.
const RESULTS: usize = 10;
/// With fewer digits, the number of a block is not also taken for the start of a hash.
const MIN_HASH_DIGITS: usize = 6;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Search {
    /// A block's number; the start of a block's hash, a transaction id, a key or a name; the start of a
    /// composite key's first attribute; a certificate's serial number; or a whole private key that you may
    /// read. Quotes and punctuation around it are left out if it is not found with them.
    pub q: String,
    /// Only results of this kind, in pages.
    pub kind: Option<ResultKind>,
    pub limit: Option<Limit>,
    /// With `kind`, its entry in `next` of the page before.
    pub cursor: Option<String>,
}

/// A kind of results.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub(crate) enum ResultKind {
    Blocks,
    Transactions,
    Keys,
    Identities,
    People,
}

/// What a search found: up to 10 of each kind, or a page of one kind.
#[derive(Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Found {
    pub blocks: Vec<Block>,
    pub transactions: Vec<Transaction>,
    pub keys: Vec<Key>,
    pub identities: Vec<Identity>,
    pub people: Vec<Named>,
    /// The revocation of a serial number whose certificate the console does not know.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revocation: Option<Revocation>,
    /// For each kind that has more results, the cursor of its next page.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub next: BTreeMap<String, String>,
    /// Whether the contracts have over 1,000 types of composite keys, so that the others were not searched.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skips_key_types: bool,
}

/// One way to read what was typed.
struct Query {
    text: String,
    /// What a collection would have for the text as its key.
    key_hash: String,
    kind: Option<ResultKind>,
    paging: Paging,
}

pub(crate) async fn search(scope: Scope, wanted: Search) -> Answer<Found> {
    let Search { q, kind, limit, cursor } = wanted;
    let paging = match (kind, &cursor, limit) {
        (None, Some(_), _) => return Err(Problem::bad_request("parameter cursor needs kind")),
        (None, None, None) => Paging::first(RESULTS),
        _ => paging(limit, cursor),
    };
    let mut texts = vec![q.trim(), pasted::bare(&q)];
    texts.dedup();
    let query = |text: &str| {
        let key_hash = state::hash_of_key(&scope, text);
        Query { text: text.to_owned(), key_hash, kind, paging: paging.clone() }
    };
    let queries: Vec<Query> =
        texts.into_iter().filter(|text| !text.is_empty()).map(query).collect();
    let record = Record::read(&scope).await?;
    let first_with_results = move |reader: &mut Reader<'_>| {
        let mut all = queries.iter().map(|query| query.find(reader, &record));
        all.find(|found| !found.as_ref().is_ok_and(Found::is_empty)).transpose()
    };
    let (found, gaps) = scope.read(|reader| reader.with_gaps(None, first_with_results)).await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(found.unwrap_or_default())
}

impl Found {
    fn is_empty(&self) -> bool {
        self.blocks.is_empty()
            && self.transactions.is_empty()
            && self.revocation.is_none()
            && !self.has_names()
    }

    /// Whether it has keys, identities or people, or may have some.
    pub(crate) fn has_names(&self) -> bool {
        self.keys.len() + self.identities.len() + self.people.len() > 0 || self.skips_key_types
    }

    /// The items of a page. It notes the cursor of the next one.
    fn take<T>(&mut self, kind: &str, Page { items, next }: Page<T>) -> Vec<T> {
        self.next.extend(next.map(|cursor| (kind.to_owned(), cursor)));
        items
    }
}

impl Query {
    /// What a text names exactly comes first, on the first page.
    fn find(&self, reader: &mut Reader<'_>, record: &Record) -> Result<Found, IndexError> {
        let Query { text, paging, .. } = self;
        let wants = |kind| self.kind.is_none_or(|wanted| wanted == kind);
        let is_first = paging.cursor.is_none();
        let id = pasted::id(text);
        let numbered = id.parse::<u64>().is_ok().then(|| reader.block(&id)).transpose()?.flatten();
        let is_hash = !id.is_empty() && (numbered.is_none() || id.len() >= MIN_HASH_DIGITS);
        let mut found = Found::default();
        if wants(ResultKind::Blocks) {
            let page = is_hash.then(|| reader.blocks_starting(&id, paging)).transpose()?;
            found.blocks = found.take("blocks", page.unwrap_or_default());
            found.blocks.splice(..0, numbered.filter(|_| is_first).map(|detail| detail.block));
        }
        if wants(ResultKind::Transactions) && id.parse::<Position>().is_ok() {
            found.transactions.extend(reader.transaction(&id)?);
        } else if wants(ResultKind::Transactions) && is_hash {
            found.transactions =
                found.take("transactions", reader.transactions_starting(&id, paging)?);
        }
        if wants(ResultKind::Keys) {
            let (mut page, skips_key_types) = reader.keys_starting(text, paging)?;
            page.items.retain(|key| key.key != *text);
            found.keys = found.take("keys", page);
            found.keys.splice(..0, if is_first { self.exact_keys(reader)? } else { Vec::new() });
            found.skips_key_types = skips_key_types;
        }
        let serial = (is_first && id.len() >= MIN_HASH_DIGITS).then(|| serial_in(&id));
        let mut exact = reader.identities_with(serial.as_slice())?;
        exact.extend(reader.identity(&id)?.filter(|_| is_first));
        if wants(ResultKind::People) {
            let page = reader.names(text, record.names(), paging)?;
            let recorded = serial.as_ref().and_then(|serial| record.name_of(serial));
            let named = exact.iter().filter(|one| !one.signer.name.is_empty());
            let signers = named.map(|one| Name::new(&one.signer.msp_id, &one.signer.name));
            let mut names: Vec<Name> = recorded.into_iter().chain(signers).collect();
            names.extend(found.take("people", page));
            names.dedup();
            found.people = names.iter().map(Named::of).collect();
        }
        if wants(ResultKind::Identities) {
            found.identities = found.take("identities", reader.identities(text, paging)?);
            found.identities.splice(..0, exact);
        }
        if let Some(Ok(serial)) = serial.filter(|_| found.is_empty()).map(hex::decode) {
            found.revocation = standing::revocation_of(reader, &serial)?;
        }
        Ok(found)
    }

    /// A deleted key has only its history.
    fn exact_keys(&self, reader: &mut Reader<'_>) -> Result<Vec<Key>, IndexError> {
        let Query { text, key_hash, .. } = self;
        let mut keys = Vec::new();
        for space in reader.spaces()? {
            let key = |key: &str| Key::new(&space.chaincode, space.collection.as_deref(), key);
            let mut exists = |key| reader.change_before(&space, key, Position::start_of(u64::MAX));
            keys.extend(exists(text)?.map(|_| key(text)));
            if space.collection.is_some() && exists(key_hash)?.is_some() {
                keys.push(Key { private_key: Some(text.clone()), ..key(key_hash) });
            }
        }
        Ok(keys)
    }
}

/// A serial number as certificates have it here. OpenSSL writes colons, and may add or drop a zero.
fn serial_in(id: &str) -> String {
    let digits = id.replace(':', "");
    let digits = digits.trim_start_matches('0');
    format!("{digits:0>width$}", width = digits.len().next_multiple_of(2))
}
