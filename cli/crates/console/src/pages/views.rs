//! The content of each page: the answers of operations, and what only a page needs of them.

use std::collections::BTreeMap;
use std::mem::take;

use serde_json::{Value, json};
use weft_index::Time;
use weft_index::read::Page;

use super::answers::{attempt, listed, run, with};
use super::display::Extent;
use super::{columns, plot, proposals, transactions};
use crate::app::now;
use crate::operations::parameters::{Answer, Nothing};
use crate::operations::{certificates, config, contracts, ledger, overview, pending, search};
use crate::problem::Problem;
use crate::scope::Scope;

const RECENT_TRANSACTIONS: u16 = 6;

pub(super) async fn overview(scope: Scope, _: Extent) -> Answer<Value> {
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

pub(super) async fn blocks(scope: Scope, _: Extent) -> Answer<Value> {
    Ok(json!({ "list": listed(run(&scope, ledger::blocks).await)? }))
}

pub(super) async fn block(mut scope: Scope, _: Extent) -> Answer<Value> {
    let block = scope.take("block").unwrap_or_default();
    let block = ledger::block(scope.clone(), ledger::OneBlock { block }).await?;
    scope.set("block", block.block.number);
    let mut content = json!({"block": block, "height": scope.channel.height()});
    content["list"] = transactions::list(&scope).await?;
    Ok(content)
}

pub(super) async fn events(scope: Scope, extent: Extent) -> Answer<Value> {
    let mut list = run(&scope, ledger::events).await;
    let events = list.iter_mut().flat_map(|page| &mut page.items);
    let (names, payloads): (Vec<_>, Vec<_>) = events
        .map(|one| ((one.chaincode.clone(), one.name.clone()), take(&mut one.payload)))
        .unzip();
    // Events of several kinds have different members, so that most cells would be empty.
    let table = match names.windows(2).all(|pair| pair[0] == pair[1]) {
        true => columns::table(&payloads, extent),
        false => columns::lines(&payloads, extent),
    };
    let contracts = scope.read(|reader| reader.chaincodes()).await?;
    let mut content = json!({"table": table, "contracts": contracts});
    content["list"] = listed(list)?;
    Ok(content)
}

pub(super) async fn contracts(scope: Scope, _: Extent) -> Answer<Value> {
    Ok(json!({ "list": run(&scope, contracts::contracts).await? }))
}

/// `block` chooses the version, and `from` the one that it is compared with.
pub(super) async fn config(mut scope: Scope, _: Extent) -> Answer<Value> {
    let mut number = |name: &str| {
        let fault = |_| Problem::bad_request(format!("parameter {name}: it must be a number"));
        scope.take(name).map(|text| text.parse::<u64>()).transpose().map_err(fault)
    };
    let between = config::Between { from: number("from")?, to: number("block")? };
    let config::Between { from, to: block } = between.forwards();
    let mut shown = config::config(scope.clone(), config::AtBlock { block }).await?;
    let yaml = serde_yaml::to_string(&take(&mut shown.tree)).map_err(Problem::internal)?;
    let differences =
        config::differences(scope.clone(), config::Between { from, to: Some(shown.block) }).await?;
    let versions = run(&scope, config::versions).await?;
    let signed = scope.parameters.iter().filter(|(name, _)| name != "cursor");
    let signed = BTreeMap::from_iter(signed.cloned());
    let pending = attempt(pending::pending(scope.clone(), Nothing {}).await);
    let knows_pending = scope.app.settings.pending_updates.is_some();
    let proposals = proposals::view(&scope, &shown.members, shown.ordering.as_ref()).await;
    Ok(json!({
        "config": shown, "yaml": yaml, "differences": differences.items, "from": from, "list": versions,
        "signed": signed, "pending": pending, "knowsPending": knows_pending, "proposals": proposals,
    }))
}

/// The timeline runs from the first start to the last expiry. Its scale is logarithmic on both sides
/// of today, because CAs last years and other certificates days.
pub(super) async fn certificates(scope: Scope, _: Extent) -> Answer<Value> {
    const TODAY_PERCENT: f64 = 20.0;
    let Page { items: all, next } = run(&scope, certificates::certificates).await?;
    let days_from_now = |time: Time| (time.millis() - now().millis()) as f64 / 86_400_000.0;
    let past =
        all.iter().filter_map(|one| Some(-days_from_now(one.not_before?))).fold(30.0, f64::max);
    let future = all.iter().map(|one| days_from_now(one.not_after)).fold(400.0, f64::max);
    let place = |days: f64| match days < 0.0 {
        true => TODAY_PERCENT * (1.0 - (-days).ln_1p() / past.ln_1p()),
        false => TODAY_PERCENT + (100.0 - TODAY_PERCENT) * days.ln_1p() / future.ln_1p(),
    };
    let row = |one: &certificates::Lifetime| {
        let [start, end] = [one.not_before.unwrap_or(now().min(one.not_after)), one.not_after]
            .map(|time| place(days_from_now(time)).round());
        json!({"certificate": one, "start": start, "width": (end - start).max(1.0)})
    };
    let marks =
        json!({"today": TODAY_PERCENT, "month": place(30.0).round(), "year": place(365.0).round()});
    Ok(
        json!({"rows": all.iter().map(row).collect::<Vec<_>>(), "marks": marks, "list": {"next": next}}),
    )
}

pub(super) async fn audit(scope: Scope, _: Extent) -> Answer<Value> {
    Ok(json!({ "list": listed(run(&scope, ledger::audit).await)? }))
}

/// A block or a transaction that is the only result is opened at once.
pub(super) async fn search(mut scope: Scope, _: Extent) -> Answer<Value> {
    let q = scope.take("q").unwrap_or_default();
    scope.set("q", q);
    let found = run(&scope, search::search).await?;
    let only = match (&found.blocks[..], &found.transactions[..]) {
        _ if found.has_names() || scope.get("kind").is_some() => None,
        ([block], []) => Some(format!("blocks/{}", block.number)),
        ([], [transaction]) => Some(format!("transactions/{}", transaction.at)),
        _ => None,
    };
    let redirect = only.map(|path| format!("/channels/{}/{path}", scope.channel.id));
    let transactions = transactions::rows(&scope, found.transactions.clone()).await?;
    Ok(json!({"redirect": redirect, "found": found, "transactions": transactions}))
}
