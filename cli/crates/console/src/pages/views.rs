//! The content of each page: the answers of operations, and what only a page needs of them.

use std::mem::take;

use serde_json::{Value, json};
use weft_index::read::{Change, Paging, Period, Space};
use weft_index::{IndexError, Key, Reader, Time};

use super::answers::{attempt, run};
use super::{columns, display, plot, proposals, transactions};
use crate::app::now;
use crate::operations::parameters::{Answer, Nothing};
use crate::operations::{
    certificates, config, contracts, identities, ledger, overview, pending, search, state,
};
use crate::problem::Problem;
use crate::scope::{Scope, query_of};

const RECENT_TRANSACTIONS: u16 = 6;
const CHANGES_OF_A_PAGE: u16 = 20;

/// The scope with other parameters.
fn with<const N: usize>(scope: &Scope, parameters: [(&str, String); N]) -> Scope {
    Scope {
        parameters: parameters.map(|(name, value)| (name.to_owned(), value)).into(),
        ..scope.clone()
    }
}

pub(super) async fn overview(scope: Scope) -> Answer<Value> {
    let window = scope.parse::<overview::Recent>()?.window.unwrap_or_default();
    let periods = run(&scope, overview::activity).await?.items;
    let [rate, latency, invalid] = plot::plots(&periods, window.period_seconds());
    let recent =
        transactions::list(&with(&scope, [("limit", RECENT_TRANSACTIONS.to_string())])).await?;
    let config = config::config(scope.clone(), config::AtBlock { block: None }).await.ok();
    let health = overview::health(scope.clone(), Nothing {}).await?;
    let channel = overview::channel(scope.clone(), Nothing {}).await?;
    let plots = json!({"rate": rate, "latency": latency, "invalid": invalid});
    let (members, ordering) =
        config.map(|config| (config.members, config.ordering)).unwrap_or_default();
    let proposals = proposals::view(&scope, &members, ordering.as_ref()).await;
    Ok(json!({
        "channel": channel, "health": health, "plots": plots, "window": window, "recent": recent,
        "members": members, "ordering": ordering, "proposals": proposals,
    }))
}

pub(super) async fn blocks(scope: Scope) -> Answer<Value> {
    Ok(json!({ "list": run(&scope, ledger::blocks).await? }))
}

pub(super) async fn block(mut scope: Scope) -> Answer<Value> {
    let block = scope.take("block").unwrap_or_default();
    let block = ledger::block(scope.clone(), ledger::OneBlock { block }).await?;
    scope.set("block", block.block.number);
    Ok(
        json!({"list": transactions::list(&scope).await?, "block": block, "height": scope.channel.height()}),
    )
}

pub(super) async fn events(scope: Scope) -> Answer<Value> {
    let mut list = run(&scope, ledger::events).await?;
    let payloads: Vec<_> = list.items.iter_mut().map(|one| take(&mut one.payload)).collect();
    let spaces = scope.read(|reader| reader.spaces()).await?;
    Ok(json!({"list": list, "table": columns::table(&payloads), "spaces": spaces}))
}

/// Without parameters it shows the simple keys of the first contract.
pub(super) async fn state(mut scope: Scope) -> Answer<Value> {
    let spaces = scope.read(|reader| reader.spaces()).await?;
    let first = spaces.iter().find(|space| !space.chaincode.starts_with('_')).or(spaces.first());
    let Some(chaincode) = scope.take("chaincode").or(first.map(|space| space.chaincode.clone()))
    else {
        return Ok(json!({ "spaces": spaces }));
    };
    scope.set("chaincode", &chaincode);
    let wanted: state::Keys = scope.parse()?;
    let space = Space { chaincode, collection: wanted.collection };
    let is_withheld = space.collection.as_ref().is_some_and(|collection| {
        !scope.grant.collections.contains(&format!("{}/{collection}", space.chaincode))
    });
    let namespace = scope.read(move |reader| reader.namespace(space)).await?;
    if wanted.r#type.is_none() && wanted.simple.is_none() && namespace.has_simple_keys {
        scope.set("simple", true);
    }
    let mut list = run(&scope, state::keys).await;
    let entries = list.iter_mut().flat_map(|page| &mut page.items);
    let values: Vec<_> = entries.map(|entry| take(&mut entry.value)).collect();
    let shown: serde_json::Map<String, Value> =
        scope.parameters.into_iter().map(|(name, value)| (name, value.into())).collect();
    Ok(json!({
        "spaces": spaces, "namespace": namespace, "isWithheld": is_withheld, "list": attempt(list),
        "table": columns::table(&values), "shown": shown,
    }))
}

pub(super) async fn key(mut scope: Scope) -> Answer<Value> {
    // The form for times sends the key as an encoded query.
    if let Some(encoded) = scope.take("of") {
        scope.parameters.extend(query_of(Some(&encoded)));
        let query = serde_urlencoded::to_string(&scope.parameters).map_err(Problem::internal)?;
        return Ok(json!({ "redirect": format!("/channels/{}/key?{query}", scope.channel.id) }));
    }
    scope.set("limit", CHANGES_OF_A_PAGE);
    let wanted: state::History = scope.parse()?;
    let history = run(&scope, state::history).await?;
    let space = Space { chaincode: wanted.chaincode, collection: wanted.collection };
    let private_key = wanted.private_key.clone();
    let stored = state::resolve_key(&scope, &space, wanted.key, wanted.private_key).await?;
    let content = scope.read(move |reader| {
        let current = reader.key(&space, &stored)?;
        let last = reader.history(&space, &stored, Period::default(), &Paging::first(1))?.items.pop();
        let changes = history.items.into_iter().map(|one| change(reader, &space, &stored, one));
        let changes = changes.collect::<Result<Vec<_>, _>>()?;
        let value = current.as_ref().map(|entry| display::listing(&entry.value));
        let gone = Key { private_key, ..Key::new(&space.chaincode, space.collection.as_deref(), &stored) };
        let key = current.map_or(gone, |entry| entry.key);
        let last = last.map(|change| Change { value: None, ..change });
        Ok(json!({"key": key, "value": value, "last": last, "changes": changes, "list": {"next": history.next}}))
    });
    let content = content.await?;
    match content["last"].is_null() {
        true => Err(scope.missing("key").await),
        false => Ok(content),
    }
}

/// A change of a key, compared with the one before.
fn change(
    reader: &mut Reader<'_>,
    space: &Space,
    key: &str,
    mut change: Change,
) -> Result<Value, IndexError> {
    let earlier = reader.change_before(space, key, change.at)?;
    let earlier_block = earlier.as_ref().map(|earlier| earlier.at.block);
    let is_withheld = |earlier: &Change| earlier.operation == "put" && earlier.value.is_none();
    let is_before_unknown = earlier.as_ref().is_some_and(is_withheld)
        || reader.gap_between(&space.chaincode, earlier_block, change.at.block)?;
    let before = earlier.and_then(|earlier| earlier.value);
    let value = change.value.take();
    let is_put = change.operation == "put";
    let listing = display::change(before.as_ref(), value.as_ref(), is_put, is_before_unknown);
    Ok(json!({"change": change, "listing": listing, "isBeforeUnknown": is_before_unknown}))
}

pub(super) async fn contracts(scope: Scope) -> Answer<Value> {
    Ok(json!({ "list": run(&scope, contracts::contracts).await? }))
}

/// `block` chooses the version, and `from` the one that it is compared with.
pub(super) async fn config(mut scope: Scope) -> Answer<Value> {
    let from = scope
        .take("from")
        .map(|text| text.parse())
        .transpose()
        .map_err(|_| Problem::bad_request("parameter from: it must be a number"))?;
    let block = scope
        .take("block")
        .map(|text| text.parse())
        .transpose()
        .map_err(|_| Problem::bad_request("parameter block: it must be a number"))?;
    let mut shown = config::config(scope.clone(), config::AtBlock { block }).await?;
    let yaml = serde_yaml::to_string(&take(&mut shown.tree)).map_err(Problem::internal)?;
    let differences =
        config::differences(scope.clone(), config::Between { from, to: Some(shown.block) }).await?;
    let versions = run(&scope, config::versions).await?;
    let pending = attempt(pending::pending(scope.clone(), Nothing {}).await);
    let knows_pending = scope.app.settings.pending_updates.is_some();
    let proposals = proposals::view(&scope, &shown.members, shown.ordering.as_ref()).await;
    Ok(json!({
        "config": shown, "yaml": yaml, "differences": differences.items, "from": from, "list": versions,
        "pending": pending, "knowsPending": knows_pending, "proposals": proposals,
    }))
}

/// The timeline runs from the first start to the last expiry. Its scale is logarithmic on both sides
/// of today, because CAs last years and other certificates days.
pub(super) async fn certificates(scope: Scope) -> Answer<Value> {
    const TODAY_PERCENT: f64 = 20.0;
    let all = run(&scope, certificates::certificates).await?.items;
    let days_from_now = |time: Time| (time.millis() - now().millis()) as f64 / 86_400_000.0;
    let past = all.iter().map(|one| -days_from_now(one.not_before)).fold(30.0, f64::max);
    let future = all.iter().map(|one| days_from_now(one.not_after)).fold(400.0, f64::max);
    let place = |days: f64| match days < 0.0 {
        true => TODAY_PERCENT * (1.0 - (-days).ln_1p() / past.ln_1p()),
        false => TODAY_PERCENT + (100.0 - TODAY_PERCENT) * days.ln_1p() / future.ln_1p(),
    };
    let row = |one: &certificates::Lifetime| {
        let [start, end] =
            [one.not_before, one.not_after].map(|time| place(days_from_now(time)).round());
        json!({"certificate": one, "start": start, "width": (end - start).max(1.0)})
    };
    let marks =
        json!({"today": TODAY_PERCENT, "month": place(30.0).round(), "year": place(365.0).round()});
    Ok(json!({"rows": all.iter().map(row).collect::<Vec<_>>(), "marks": marks}))
}

pub(super) async fn identities(scope: Scope) -> Answer<Value> {
    Ok(json!({ "list": run(&scope, identities::identities).await? }))
}

pub(super) async fn identity(scope: Scope) -> Answer<Value> {
    let identity = run(&scope, identities::identity).await?;
    let parameters = [
        ("creator", identity.identity.signer.id.clone()),
        ("limit", RECENT_TRANSACTIONS.to_string()),
    ];
    Ok(json!({"list": transactions::list(&with(&scope, parameters)).await?, "identity": identity}))
}

pub(super) async fn audit(scope: Scope) -> Answer<Value> {
    Ok(json!({ "list": run(&scope, ledger::audit).await? }))
}

/// A block or a transaction that is the only result is opened at once.
pub(super) async fn search(mut scope: Scope) -> Answer<Value> {
    let q = scope.take("q").unwrap_or_default();
    let found = search::search(scope.clone(), search::Search { q }).await?;
    let only = match (
        &found.blocks[..],
        &found.transactions[..],
        found.keys.len() + found.identities.len(),
    ) {
        ([block], [], 0) => Some(format!("blocks/{}", block.number)),
        ([], [transaction], 0) => Some(format!("transactions/{}", transaction.at)),
        _ => None,
    };
    let redirect = only.map(|path| format!("/channels/{}/{path}", scope.channel.id));
    let transactions = transactions::rows(&scope, found.transactions.clone()).await?;
    Ok(json!({"redirect": redirect, "found": found, "transactions": transactions}))
}
