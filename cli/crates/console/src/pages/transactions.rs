//! Transactions on the pages: their lists, the page of one, and its proof.

use axum::Json;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};
use weft_index::read::{Page, Paging, Signer, Transaction, Write};
use weft_index::{IndexError, Reader};

use super::answers::run;
use super::display;
use crate::operations::parameters::Answer;
use crate::operations::{explanation, ledger, proof};
use crate::scope::Scope;

/// A transaction's page compares this many of its writes; it lists the keys of the others.
const COMPARED_WRITES: usize = 50;

pub(super) async fn all(scope: Scope) -> Answer<Value> {
    let list = list(&scope).await?;
    let creator = scope.parse::<ledger::Transactions>()?.creator.unwrap_or_default();
    let choices = scope.read(move |reader| {
        Ok((reader.spaces()?, reader.call_names()?, reader.identity(&creator)?))
    });
    let (spaces, names, creator) = choices.await?;
    Ok(json!({
        "list": list, "spaces": spaces, "creator": creator,
        "functions": names.functions, "organizations": names.organizations,
    }))
}

/// The transactions that the scope's parameters choose.
pub(super) async fn list(scope: &Scope) -> Answer<Value> {
    let Page { items, next } = run(scope, ledger::transactions).await?;
    Ok(json!({"items": rows(scope, items).await?, "next": next}))
}

pub(super) async fn rows(scope: &Scope, transactions: Vec<Transaction>) -> Answer<Vec<Value>> {
    let row = |reader: &mut Reader<'_>, transaction: &Transaction| {
        let mut row = json!(transaction);
        row["signers"] = json!(signers(reader, transaction)?);
        row["definition"] = json!(explanation::definition(transaction));
        Ok(row)
    };
    scope.read(move |reader| transactions.iter().map(|one| row(reader, one)).collect()).await
}

/// Who signed a config update. Its transaction's creator is only the orderer that applied it.
fn signers(reader: &mut Reader<'_>, one: &Transaction) -> Result<Vec<Signer>, IndexError> {
    if one.r#type != "CONFIG" {
        return Ok(Vec::new());
    }
    let paging = Paging { limit: 1, cursor: Some((one.at.block + 1).to_string()) };
    let version = reader.configs(&paging)?.items.pop().filter(|found| found.block == one.at.block);
    Ok(version.map(|found| found.signers).unwrap_or_default())
}

pub(super) async fn one(scope: Scope) -> Answer<Value> {
    let mut found = run(&scope, explanation::transaction).await?;
    let detail = &mut found.detail;
    let (entries, writes): (Vec<_>, Vec<_>) =
        std::mem::take(&mut detail.writes).into_iter().partition(has_no_value);
    let entries: Vec<_> = entries.into_iter().map(|write| shown(write, false)).collect();
    let writes = writes.into_iter().enumerate();
    let writes: Vec<_> =
        writes.map(|(number, write)| shown(write, number < COMPARED_WRITES)).collect();
    let response = detail.response.take().filter(|data| data.text.as_deref() != Some(""));
    let payload = detail.event.as_ref().map(|event| display::listing(&event.payload));
    let transaction = detail.transaction.clone();
    let signers = scope.read(move |reader| signers(reader, &transaction)).await?;
    Ok(json!({
        "writes": writes, "entries": entries, "response": response.as_ref().map(display::listing),
        "payload": payload, "signers": signers, "transaction": found,
    }))
}

/// Whether a write's composite key is all there is to see, as with an entry of a contract's index.
fn has_no_value(write: &Write) -> bool {
    write.key.parts.is_some()
        && write.operation != "policy"
        && (write.value.is_some() || write.value_hash.is_none())
        && write.value.iter().chain(&write.before).all(display::is_blank)
}

fn shown(mut write: Write, is_compared: bool) -> Value {
    let before = write.before.take();
    let value = write.value.take();
    let is_put = write.operation == "put";
    let is_new = is_put && value.is_some() && before.is_none() && !write.is_before_unknown;
    let listing = is_compared
        .then(|| display::change(before.as_ref(), value.as_ref(), is_put, write.is_before_unknown));
    json!({"write": write, "listing": listing.flatten(), "isNew": is_new})
}

/// Unlike the API's route, it shows a failure as a page.
pub(super) async fn proof(scope: Scope) -> Answer<Response> {
    let name = scope.parse::<ledger::OneTransaction>()?.transaction;
    let name: String = name.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '.').collect();
    let file = run(&scope, proof::proof).await?;
    let disposition = format!("attachment; filename=\"{name}.proof.json\"");
    Ok(([(header::CONTENT_DISPOSITION, disposition)], Json(file)).into_response())
}
