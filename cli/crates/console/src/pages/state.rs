//! Keys on the pages: their values, their deletions, and the history of one.

use std::collections::BTreeMap;
use std::mem::take;

use serde_json::{Value, json};
use weft_index::read::{Change, Page, Space};
use weft_index::{IndexError, Key, Position, Reader};

use super::answers::{listed, run};
use super::columns;
use super::display::{self, Extent};
use crate::operations::parameters::Answer;
use crate::operations::state::{self, KeyName};
use crate::scope::Scope;

const CHANGES_OF_A_PAGE: u16 = 20;

/// Without parameters it shows the simple keys of the first contract.
pub(super) async fn keys(mut scope: Scope, extent: Extent) -> Answer<Value> {
    let (mut content, Some(space)) = choose_space(&mut scope).await? else {
        return Ok(json!({"spaces": []}));
    };
    // The kinds of keys are those of today, which may hide the others of a past state.
    let is_narrowed = ["type", "simple", "at"].iter().any(|name| scope.get(name).is_some());
    if !is_narrowed && content["namespace"]["hasSimpleKeys"] == true {
        content["shown"]["simple"] = "true".into();
        scope.set("simple", true);
    }
    if let Ok(Some(block)) = state::block_at(&scope, &space, scope.get("at")).await {
        let found = scope.read(move |reader| reader.block(&block.to_string())).await?;
        content["past"] = json!({"number": block, "time": found.map(|found| found.block.time)});
        scope.set("at", block);
    }
    content["exported"] = json!(BTreeMap::from_iter(scope.parameters.clone()));
    let mut list = run(&scope, state::keys).await;
    let entries = list.iter_mut().flat_map(|page| &mut page.items);
    let values: Vec<_> = entries.map(|entry| take(&mut entry.value)).collect();
    content["table"] = json!(columns::table(&values, extent));
    content["list"] = listed(list)?;
    Ok(content)
}

pub(super) async fn deletions(mut scope: Scope, _: Extent) -> Answer<Value> {
    let (mut content, space) = choose_space(&mut scope).await?;
    if space.is_some() {
        content["exported"] = json!(BTreeMap::from_iter(scope.parameters.clone()));
        content["list"] = listed(run(&scope, state::deletions).await)?;
    }
    Ok(content)
}

/// What both lists have above them. `shown` has the parameters that choose the keys.
async fn choose_space(scope: &mut Scope) -> Answer<(Value, Option<Space>)> {
    let spaces = scope.read(|reader| reader.spaces()).await?;
    let first = spaces.iter().find(|space| !space.chaincode.starts_with('_')).or(spaces.first());
    let named = scope.take("chaincode").or(first.map(|space| space.chaincode.clone()));
    let Some(chaincode) = named else { return Ok((json!({"spaces": spaces}), None)) };
    scope.set("chaincode", &chaincode);
    let space = Space { chaincode, collection: scope.get("collection").map(str::to_owned) };
    let is_withheld = space.collection.as_ref().is_some_and(|collection| {
        !scope.grant.collections.contains(&format!("{}/{collection}", space.chaincode))
    });
    let described = space.clone();
    let namespace = scope.read(move |reader| reader.namespace(described)).await?;
    let shown = parameters(scope, &["chaincode", "collection", "type", "simple"]);
    let content = json!({"spaces": spaces, "namespace": namespace, "isWithheld": is_withheld, "shown": shown});
    Ok((content, Some(space)))
}

/// Those of these parameters that the page has.
fn parameters(scope: &Scope, names: &[&str]) -> BTreeMap<String, String> {
    scope.parameters.iter().filter(|(name, _)| names.contains(&name.as_str())).cloned().collect()
}

pub(super) async fn key(mut scope: Scope, extent: Extent) -> Answer<Value> {
    scope.set("limit", CHANGES_OF_A_PAGE);
    let text = |name: &str| scope.get(name).map(str::to_owned);
    let space =
        Space { chaincode: text("chaincode").unwrap_or_default(), collection: text("collection") };
    let private_key = text("privateKey");
    let name =
        KeyName { key: text("key"), private_key: private_key.clone(), key_id: text("keyId") };
    let stored = state::resolve_key(&scope, &space, name).await?;
    let at = scope.take("at");
    let past = state::block_at(&scope, &space, at.as_deref()).await?;
    let mut history = run(&scope, state::history).await;
    let changes =
        history.as_mut().map(|page: &mut Page<Change>| take(&mut page.items)).unwrap_or_default();
    let list = listed(history)?;
    let content = scope.read(move |reader| {
        let current = reader.key_after(&space, &stored, past)?;
        let end = Position::start_of(past.map_or(u64::MAX, |block| block + 1));
        let last = reader.change_before(&space, &stored, end)?;
        let changes = changes.into_iter().map(|one| change(reader, (&space, &stored), one, extent));
        let changes = changes.collect::<Result<Vec<_>, _>>()?;
        let value = current.as_ref().map(|entry| display::listing(&entry.value, extent));
        let gone =
            Key { private_key, ..Key::new(&space.chaincode, space.collection.as_deref(), &stored) };
        let key = current.map_or(gone, |entry| entry.key);
        let last = last.map(|change| Change { value: None, ..change });
        Ok(json!({"key": key, "value": value, "last": last, "changes": changes, "list": list, "past": past}))
    });
    let mut content = content.await?;
    content["named"] =
        json!(parameters(&scope, &["chaincode", "collection", "key", "keyId", "privateKey"]));
    content["exported"] = json!(parameters(
        &scope,
        &["chaincode", "collection", "key", "keyId", "privateKey", "from", "until"]
    ));
    match content["last"].is_null() {
        true => Err(scope.missing("key").await),
        false => Ok(content),
    }
}

/// A change of a key, compared with the one before.
fn change(
    reader: &mut Reader<'_>,
    (space, key): (&Space, &str),
    mut change: Change,
    extent: Extent,
) -> Result<Value, IndexError> {
    let earlier = reader.change_before(space, key, change.at)?;
    let earlier_block = earlier.as_ref().map(|earlier| earlier.at.block);
    let is_withheld = |earlier: &Change| earlier.operation == "put" && earlier.value.is_none();
    let is_before_unknown = earlier.as_ref().is_some_and(is_withheld)
        || reader.gap_between(&space.chaincode, earlier_block, change.at.block)?;
    let before = earlier.and_then(|earlier| earlier.value);
    let value = change.value.take();
    let is_put = change.operation == "put";
    let listing =
        display::change([before.as_ref(), value.as_ref()], is_put, is_before_unknown, extent);
    Ok(json!({"change": change, "listing": listing, "isBeforeUnknown": is_before_unknown}))
}
