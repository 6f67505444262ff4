//! The functions that a contract publishes in its metadata, as Fabric's contract APIs and
//! `weft-contract` do. Metadata is the contract's own word: anything in it may be absent or wrong.
//!
//! It is never kept: new code can run under the same definition, and nothing announces it.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use weft_client::Call;
use weft_index::read::Page;

use super::contracts::{ANSWER_TIMEOUT, OneContract, committed};
use super::parameters::Answer;
use crate::problem::Problem;
use crate::scope::Scope;

const SYSTEM_CONTRACT: &str = "org.hyperledger.fabric";
const GET_METADATA: &str = "org.hyperledger.fabric:GetMetadata";
const MAX_METADATA_BYTES: usize = 1024 * 1024;

/// A function of a contract.
#[derive(Debug, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Function {
    /// The name to call it by.
    pub name: String,
    /// What it does.
    pub description: Option<String>,
    /// Whether the contract marks it as a query.
    pub is_read_only: bool,
    /// Its parameters. A contract in plain JavaScript lists none, although it may take some.
    pub parameters: Vec<Parameter>,
}

/// A parameter of a function.
#[derive(Debug, PartialEq, Serialize, JsonSchema)]
pub(crate) struct Parameter {
    /// Its name.
    pub name: String,
    /// Its JSON Schema.
    pub schema: Value,
}

pub(crate) async fn functions(
    scope: Scope,
    OneContract { chaincode }: OneContract,
) -> Answer<Page<Function>> {
    Ok(Page::whole(functions_of(&*read(&scope, &chaincode).await?)))
}

/// A schema, or the one in the metadata that it refers to.
pub(crate) fn resolved<'a>(metadata: &'a Value, schema: &'a Value) -> &'a Value {
    let name = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next());
    name.and_then(|name| metadata["components"]["schemas"].get(name)).unwrap_or(schema)
}

pub(crate) async fn function(scope: &Scope, chaincode: &str, name: &str) -> Answer<Function> {
    let all = functions_of(&*read(scope, chaincode).await?);
    let found = all.into_iter().find(|function| function.name == name);
    found.ok_or_else(|| Problem::not_found("function in the contract's metadata"))
}

/// Whether the metadata marks a function as a query, by any name that a contract API takes for it.
pub(super) async fn is_read_only(scope: &Scope, chaincode: &str, name: &str) -> Answer<bool> {
    let plain = |name: &str| name.rsplit(':').next().unwrap_or_default().to_lowercase();
    let all = functions_of(&*read(scope, chaincode).await?);
    Ok(all.iter().any(|function| function.is_read_only && plain(&function.name) == plain(name)))
}

/// A contract's metadata; `null` if it publishes none.
pub(crate) async fn read(scope: &Scope, chaincode: &str) -> Answer<Arc<Value>> {
    let id = &scope.channel.id;
    let evaluate = |peer: weft_client::Peer| async move {
        match peer.gateway(id).evaluate(Call::new(chaincode, GET_METADATA, [""; 0])).await {
            Err(error) if error.refusal().is_some() => Ok(None),
            answer => answer.map(Some),
        }
    };
    let answer = scope.ask(&scope.network.reader, ANSWER_TIMEOUT, evaluate).await;
    if !matches!(answer, Ok(Some(_))) && committed(scope, chaincode).await?.is_none() {
        return Err(Problem::not_found("contract"));
    }
    let answer = answer?.filter(|bytes| bytes.len() <= MAX_METADATA_BYTES);
    Ok(Arc::new(answer.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()))
}

pub(crate) fn functions_of(metadata: &Value) -> Vec<Function> {
    let contracts = metadata["contracts"].as_object().into_iter().flatten();
    let contracts: Vec<_> = contracts.filter(|(name, _)| *name != SYSTEM_CONTRACT).collect();
    let mut all = Vec::new();
    for (name, contract) in &contracts {
        let is_default = contracts.len() == 1
            || contract["default"] == true
            || contract["contractInstance"]["default"] == true;
        let prefix = if is_default { String::new() } else { format!("{name}:") };
        all.extend(
            list(&contract["transactions"])
                .filter_map(|transaction| Function::read(&prefix, transaction)),
        );
    }
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

impl Function {
    fn read(prefix: &str, transaction: &Value) -> Option<Self> {
        // The APIs for Go and Java write `tag`, and that for Node.js `tags`.
        let mut tags =
            list(&transaction["tag"]).chain(list(&transaction["tags"])).filter_map(Value::as_str);
        let parameter = |(number, parameter): (usize, &Value)| Parameter {
            name: parameter["name"]
                .as_str()
                .map_or_else(|| format!("param{number}"), str::to_owned),
            schema: Value::Object(parameter["schema"].as_object().cloned().unwrap_or_default()),
        };
        Some(Self {
            name: format!("{prefix}{}", transaction["name"].as_str()?),
            description: transaction["description"].as_str().map(str::to_owned),
            is_read_only: tags.any(|tag| tag.eq_ignore_ascii_case("evaluate")),
            parameters: list(&transaction["parameters"]).enumerate().map(parameter).collect(),
        })
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_functions_of_the_default_contract_have_plain_names() {
        let metadata = json!({"contracts": {
            "org.hyperledger.fabric": {"transactions": [{"name": "GetMetadata"}]},
            "Shop": {"contractInstance": {"default": true}, "transactions": [{"name": "Buy", "tags": ["SUBMIT"]}]},
            "Stock": {"transactions": [{"name": "Count", "tag": ["evaluate"], "parameters": [{"schema": 7}]}, {}]},
        }});
        let functions = functions_of(&metadata);
        let found: Vec<_> =
            functions.iter().map(|one| (one.name.as_str(), one.is_read_only)).collect();
        assert_eq!(found, [("Buy", false), ("Stock:Count", true)]);
        assert_eq!(
            functions[1].parameters,
            [Parameter { name: "param0".to_owned(), schema: json!({}) }]
        );
        assert_eq!(functions_of(&json!([1])), []);
    }
}
