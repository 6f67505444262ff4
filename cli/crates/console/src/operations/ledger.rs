//! Blocks, transactions, events and the audit log.

use schemars::JsonSchema;
use serde::Deserialize;
use weft_api::ConsolePermission;
use weft_index::read::{
    Block, BlockDetail, Event, EventFilter, Page, Transaction, TransactionDetail, TransactionFilter,
};
use weft_index::records::{AuditEntry, CONFLICT, DONE, INVALID, NOT_DONE, PENDING, REFUSED};
use weft_types::ValidationCode;

use super::completeness::Shortfall;
use super::parameters::{Answer, Limit, List, paging, period};
use super::pasted;
use super::people::{self, Creators};
use crate::problem::Problem;
use crate::scope::Scope;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneBlock {
    /// Its number or its hash.
    pub block: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Transactions {
    /// Only those of this block.
    pub block: Option<u64>,
    /// Only those that called this contract.
    pub chaincode: Option<String>,
    /// Only those of a person, by name, with the config updates that the person has signed; or of one certificate, by the
    /// id of its identity. Another organization may have the same name, so give `organization` too.
    pub creator: Option<String>,
    /// Only the valid ones, or the invalid ones.
    pub valid: Option<bool>,
    /// Only those that called this function.
    pub function: Option<String>,
    /// Only those that identities of the organization with this MSP id made.
    pub organization: Option<String>,
    /// Only those from this time on, by their creators' clocks: RFC 3339, or a date or a time
    /// without a zone, in UTC.
    pub from: Option<String>,
    /// Only those before this time.
    pub until: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneTransaction {
    /// Its id, or `BLOCK.POSITION`. Of several with one id, the valid one is meant.
    pub transaction: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Accesses {
    /// Its id, or `BLOCK.POSITION`. Of several with one id, the valid one is meant.
    pub transaction: String,
    /// `next` of the answer before, for further reads and writes.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Events {
    /// Only those of this contract.
    pub chaincode: Option<String>,
    /// Only those of this name.
    pub name: Option<String>,
    /// Only those from this time on, by the clocks of their transactions' creators.
    pub from: Option<String>,
    /// Only those before this time.
    pub until: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Audit {
    /// Only entries with this outcome, such as `REFUSED`. `CONFLICT` and `INVALID` stand for several codes.
    pub outcome: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

pub(crate) async fn blocks(scope: Scope, List { limit, cursor }: List) -> Answer<Page<Block>> {
    let paging = paging(limit, cursor.clone());
    let found = scope.read(move |reader| reader.with_gaps(None, |reader| reader.blocks(&paging)));
    scope.end_at_gap(found.await?, cursor.as_deref(), |block| {
        (block.number, block.number.to_string())
    })
}

pub(crate) async fn block(scope: Scope, OneBlock { block }: OneBlock) -> Answer<BlockDetail> {
    let block = pasted::id(&block);
    let number = block.parse::<u64>().ok();
    match scope.find(move |reader| reader.block(&block)).await? {
        Some(found) => Ok(found),
        None => Err(missing_in(&scope, number, "block").await),
    }
}

pub(crate) async fn transactions(scope: Scope, wanted: Transactions) -> Answer<Page<Transaction>> {
    let Transactions { block, chaincode, creator, valid, function, organization, cursor, .. } =
        wanted;
    let period = period(wanted.from, wanted.until)?;
    let creators = match creator {
        Some(creator) => Some(people::creators(&scope, creator).await?),
        None => None,
    };
    let filter = TransactionFilter {
        block,
        chaincode,
        valid,
        function,
        organization,
        period,
        ..Default::default()
    };
    let paging = paging(wanted.limit, cursor.clone());
    let found = scope.read(move |reader| {
        reader.with_gaps(filter.chaincode.clone().as_deref(), |reader| match creators {
            Some(Creators::Person(name)) => reader.transactions_of(&name, &filter, &paging),
            Some(Creators::Certificate(id)) => {
                reader.transactions(&TransactionFilter { creator: Some(id), ..filter }, &paging)
            }
            None => reader.transactions(&filter, &paging),
        })
    });
    let (page, mut gaps) = found.await?;
    gaps.retain(|gap| block.is_none_or(|block| gap.contains(block)));
    scope.end_at_gap((page, gaps), cursor.as_deref(), |one| (one.at.block, one.at.to_string()))
}

pub(crate) async fn transaction(scope: Scope, wanted: Accesses) -> Answer<TransactionDetail> {
    let name = pasted::id(&wanted.transaction);
    let block = name.parse::<weft_index::Position>().ok().map(|at| at.block);
    match scope.find(move |reader| reader.transaction_detail(&name, wanted.cursor)).await? {
        Some(found) => Ok(found),
        None => Err(missing_in(&scope, block, "transaction").await),
    }
}

pub(crate) async fn events(scope: Scope, wanted: Events) -> Answer<Page<Event>> {
    let Events { chaincode, name, from, until, limit, cursor } = wanted;
    let period = period(from, until)?;
    let filter = EventFilter { chaincode, name };
    let paging = paging(limit, cursor.clone());
    let found = scope.read(move |reader| {
        reader.with_gaps(filter.chaincode.as_deref(), |reader| {
            reader.events(&filter, period, &paging)
        })
    });
    scope.end_at_gap(found.await?, cursor.as_deref(), |one| (one.at.block, one.at.to_string()))
}

pub(crate) async fn audit(scope: Scope, wanted: Audit) -> Answer<Page<AuditEntry>> {
    scope.require(ConsolePermission::Audit)?;
    let outcome = wanted.outcome.as_deref().map(stored_outcome).transpose()?;
    let paging = paging(wanted.limit, wanted.cursor);
    scope.read_unchecked(move |reader| reader.audit(outcome.as_deref(), &paging)).await
}

/// An outcome as the audit log has it. The errors of submits spell it `not-done`.
fn stored_outcome(text: &str) -> Answer<String> {
    let outcome = text.to_uppercase().replace('-', "_");
    let is_own = [CONFLICT, DONE, INVALID, NOT_DONE, PENDING, REFUSED].contains(&outcome.as_str());
    if is_own || ValidationCode::from_str_name(&outcome).is_some() {
        return Ok(outcome);
    }
    Err(Problem::bad_request(format!(
        "parameter outcome: write {REFUSED}, {NOT_DONE}, {PENDING}, {DONE}, {CONFLICT}, {INVALID}, or a validation code such as VALID"
    )))
}

/// The error for something that the index lacks. If its block is known, other gaps do not hide it.
async fn missing_in(scope: &Scope, block: Option<u64>, what: &str) -> Problem {
    let hiding = |mut shortfall: Shortfall| {
        shortfall.gaps.retain(|gap| block.is_none_or(|block| gap.contains(block)));
        shortfall.problem().unwrap_or_else(|| Problem::not_found(&format!("{what} in the index")))
    };
    scope.shortfall().await.map_or_else(|problem| problem, hiding)
}
