//! Blocks, transactions, events, identities and the audit log.

use schemars::JsonSchema;
use serde::Deserialize;
use weft_api::ConsolePermission;
use weft_index::read::{
    Block, BlockDetail, Event, EventFilter, Identity, Page, Transaction, TransactionDetail,
    TransactionFilter,
};
use weft_index::records::AuditEntry;

use super::parameters::{Answer, Limit, List, paging};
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
    /// Only those of the identity with this id.
    pub creator: Option<String>,
    /// Only the valid ones, or the invalid ones.
    pub valid: Option<bool>,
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
pub(crate) struct Events {
    /// Only those of this contract.
    pub chaincode: Option<String>,
    /// Only those of this name.
    pub name: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Identities {
    /// Only those whose names start with this.
    pub prefix: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneIdentity {
    /// Its id.
    pub identity: String,
}

pub(crate) async fn blocks(scope: Scope, List { limit, cursor }: List) -> Answer<Page<Block>> {
    scope.read(move |reader| reader.blocks(&paging(limit, cursor))).await
}

pub(crate) async fn block(scope: Scope, OneBlock { block }: OneBlock) -> Answer<BlockDetail> {
    let found = scope.read(move |reader| reader.block(&block)).await?;
    found.ok_or_else(|| Problem::not_found("block in the index"))
}

pub(crate) async fn transactions(scope: Scope, wanted: Transactions) -> Answer<Page<Transaction>> {
    let Transactions { block, chaincode, creator, valid, limit, cursor } = wanted;
    let filter = TransactionFilter { block, chaincode, creator, valid };
    scope.read(move |reader| reader.transactions(&filter, &paging(limit, cursor))).await
}

pub(crate) async fn transaction(scope: Scope, wanted: OneTransaction) -> Answer<TransactionDetail> {
    let found = scope.read(move |reader| reader.transaction_detail(&wanted.transaction)).await?;
    found.ok_or_else(|| Problem::not_found("transaction in the index"))
}

pub(crate) async fn events(scope: Scope, wanted: Events) -> Answer<Page<Event>> {
    let Events { chaincode, name, limit, cursor } = wanted;
    scope
        .read(move |reader| reader.events(&EventFilter { chaincode, name }, &paging(limit, cursor)))
        .await
}

pub(crate) async fn identities(scope: Scope, wanted: Identities) -> Answer<Page<Identity>> {
    let Identities { prefix, limit, cursor } = wanted;
    scope
        .read(move |reader| reader.identities(&prefix.unwrap_or_default(), &paging(limit, cursor)))
        .await
}

pub(crate) async fn identity(scope: Scope, wanted: OneIdentity) -> Answer<Identity> {
    let found = scope.read(move |reader| reader.identity(&wanted.identity)).await?;
    found.ok_or_else(|| Problem::not_found("identity"))
}

pub(crate) async fn audit(scope: Scope, List { limit, cursor }: List) -> Answer<Page<AuditEntry>> {
    scope.require(ConsolePermission::Audit)?;
    scope.read(move |reader| reader.audit(&paging(limit, cursor))).await
}
