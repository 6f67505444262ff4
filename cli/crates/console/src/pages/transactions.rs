//! Transactions on the pages: their lists, the page of one, and its proof.

use axum::Json;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};
use weft_index::read::{Page, Paging, Signer, Transaction, Write};
use weft_index::{IndexError, Reader};

use super::answers::{listed, run};
use super::display::{self, Extent};
use crate::operations::parameters::Answer;
use crate::operations::{explanation, ledger, pasted, proof};
use crate::problem::Kind;
use crate::scope::Scope;

/// A transaction's page compares this many of its writes; it lists the keys of the others.
const COMPARED_WRITES: usize = 50;
/// A shorter id is the start of one, which a search finds.
const ID_DIGITS: usize = 64;

pub(super) async fn all(scope: Scope, _: Extent) -> Answer<Value> {
    // `json!` would copy the rows.
    let list = list(&scope).await.or_else(|problem| listed(Answer::<()>::Err(problem)))?;
    let creator = scope.get("creator").map(str::to_owned);
    let choices = scope.read(move |reader| {
        let creator = creator.map(|id| reader.identity(&id)).transpose()?;
        Ok((reader.call_names()?, reader.chaincodes()?, creator))
    });
    let (names, contracts, creator) = choices.await?;
    let mut content = json!({
        "contracts": contracts, "creator": creator,
        "functions": names.functions, "organizations": names.organizations,
    });
    content["list"] = list;
    Ok(content)
}

/// The transactions that the scope's parameters choose.
pub(super) async fn list(scope: &Scope) -> Answer<Value> {
    let Page { items, next } = run(scope, ledger::transactions).await?;
    let mut list = json!({"next": next});
    list["items"] = rows(scope, items).await?.into();
    Ok(list)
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

pub(super) async fn one(scope: Scope, extent: Extent) -> Answer<Value> {
    let name = pasted::id(scope.get("transaction").unwrap_or_default());
    let mut found = match run(&scope, explanation::transaction).await {
        Err(problem)
            if problem.status == 404
                && name.len() < ID_DIGITS
                && name.chars().all(|it| it.is_ascii_hexdigit()) =>
        {
            return Ok(
                json!({"redirect": format!("/channels/{}/search?q={name}", scope.channel.id)}),
            );
        }
        found => found?,
    };
    let detail = &mut found.detail;
    let mut content = writes(std::mem::take(&mut detail.writes), extent);
    let response = detail.response.take().filter(|data| data.text.as_deref() != Some(""));
    content["response"] = json!(response.map(|data| display::listing(&data, extent)));
    content["payload"] =
        json!(detail.event.as_ref().map(|it| display::listing(&it.payload, extent)));
    let transaction = detail.transaction.clone();
    content["hasProof"] =
        (!transaction.id.is_empty() && detail.original.is_none() && has_proofs(&scope)).into();
    content["signers"] = json!(scope.read(move |reader| signers(reader, &transaction)).await?);
    content["transaction"] = json!(found);
    Ok(content)
}

/// Fabric's peers give no proofs. They are known by their lack of a board.
fn has_proofs(scope: &Scope) -> bool {
    let refused = Kind::Refused.describe().0;
    !matches!(&*scope.channel.proposals.borrow(), Some(Err(problem)) if problem.status == refused)
}

/// Writes as a page shows them: those with values, and the `entries` without.
pub(super) fn writes(all: Vec<Write>, extent: Extent) -> Value {
    let (entries, writes): (Vec<_>, Vec<_>) = all.into_iter().partition(has_no_value);
    let entries: Vec<_> = entries.into_iter().map(|write| shown(write, None)).collect();
    let compared = |number: usize| (number < extent.most(COMPARED_WRITES)).then_some(extent);
    let has_uncompared = writes.len() > extent.most(COMPARED_WRITES);
    let writes =
        writes.into_iter().enumerate().map(|(number, write)| shown(write, compared(number)));
    json!({"writes": writes.collect::<Vec<_>>(), "entries": entries, "hasUncompared": has_uncompared})
}

/// Whether a write's composite key is all there is to see, as with an entry of a contract's index.
fn has_no_value(write: &Write) -> bool {
    write.key.parts.is_some()
        && write.operation != "policy"
        && (write.value.is_some() || write.value_hash.is_none())
        && write.value.iter().chain(&write.before).all(display::is_blank)
}

/// Without an extent, its value is left out.
fn shown(mut write: Write, extent: Option<Extent>) -> Value {
    let before = write.before.take();
    let value = write.value.take();
    let is_put = write.operation == "put";
    let is_new = is_put && value.is_some() && before.is_none() && !write.is_before_unknown;
    let values = [before.as_ref(), value.as_ref()];
    let listing =
        extent.and_then(|it| display::change(values, is_put, write.is_before_unknown, it));
    json!({"write": write, "listing": listing, "isNew": is_new})
}

/// Unlike the API's route, it shows a failure as a page.
pub(super) async fn proof(scope: Scope) -> Answer<Response> {
    let name = scope.parse::<ledger::OneTransaction>()?.transaction;
    let name: String = name.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '.').collect();
    let file = run(&scope, proof::proof).await?;
    let disposition = format!("attachment; filename=\"{name}.proof.json\"");
    Ok(([(header::CONTENT_DISPOSITION, disposition)], Json(file)).into_response())
}
