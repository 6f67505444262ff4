//! A contract as a table of functions.

use std::collections::BTreeMap;

use async_trait::async_trait;
use bytes::Bytes;
use serde_json::json;

use crate::function::Entry;
use crate::{Context, Contract, ContractError, Function, Handler, to_json};

/// The function with which Fabric's contract APIs publish their metadata.
const GET_METADATA: &str = "org.hyperledger.fabric:GetMetadata";
/// The contract's name in the metadata. Clients call the default contract without its name.
const CONTRACT_NAME: &str = "default";

/// A contract as a table of functions: the transaction's first argument names the function, the
/// others are its arguments.
///
/// The function `org.hyperledger.fabric:GetMetadata` returns the table as Fabric's contract
/// metadata, unless the table has a function of that name.
#[derive(Default)]
pub struct Functions {
    table: BTreeMap<String, Entry>,
}

impl Functions {
    /// A contract without functions.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a function, replacing one of the same name.
    #[must_use]
    pub fn on<A: 'static>(self, name: impl Into<String>, function: impl Handler<A>) -> Self {
        self.with(Function::new(name, function))
    }

    /// Adds a function with details for the metadata, replacing one of the same name.
    #[must_use]
    pub fn with<A: 'static>(mut self, function: Function<A>) -> Self {
        let entry = function.into_entry();
        self.table.insert(entry.name.clone(), entry);
        self
    }

    /// The names of the functions.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.table.keys().map(String::as_str)
    }

    /// Follows `contract-schema.json` of `fabric-contract-api`.
    fn metadata(&self) -> Result<Bytes, ContractError> {
        let transactions: Vec<_> =
            self.table.values().map(Entry::metadata).collect::<Result<_, _>>()?;
        let contract =
            json!({"name": CONTRACT_NAME, "default": true, "transactions": transactions});
        // The schema requires a title and a version, which only the chaincode definition has.
        let metadata = json!({
            "info": {"title": "", "version": ""},
            "contracts": {CONTRACT_NAME: contract},
            "components": {"schemas": {}},
        });
        to_json("the metadata", &metadata)
    }

    fn unknown(&self, name: &str) -> ContractError {
        let known = self.names().collect::<Vec<_>>().join(", ");
        ContractError::UnknownFunction { name: name.chars().take(100).collect(), known }
    }
}

#[async_trait]
impl Contract for Functions {
    async fn invoke(&self, ctx: Context) -> Result<Bytes, ContractError> {
        match self.table.get(ctx.function()) {
            Some(function) => function.handler.call(ctx).await,
            None if ctx.function() == GET_METADATA => self.metadata(),
            None => Err(self.unknown(ctx.function())),
        }
    }

    /// Initialization needs no function: without one it succeeds without effect.
    async fn init(&self, ctx: Context) -> Result<Bytes, ContractError> {
        if ctx.function().is_empty() { Ok(Bytes::new()) } else { self.invoke(ctx).await }
    }
}
