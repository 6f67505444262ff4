//! The OpenAPI document of one contract's typed routes, from its metadata.

use serde_json::{Map, Value, json};

use super::adopted::Components;
use super::document::{self, Document, JSON, ROOT};
use crate::operations::calls::{Evaluation, Receipt};
use crate::operations::contracts::OneContract;
use crate::operations::input::Argument;
use crate::operations::metadata::{self, Function};
use crate::operations::parameters::Answer;
use crate::scope::Scope;

pub(super) async fn document(
    scope: Scope,
    OneContract { chaincode }: OneContract,
) -> Answer<Value> {
    let metadata = metadata::read(&scope, &chaincode).await?;
    let components = Components::of(&metadata);
    let mut document = Document::new();
    let argument = document.input::<Argument>();
    for function in metadata::functions_of(&metadata) {
        let name = form_urlencoded::byte_serialize(function.name.as_bytes())
            .collect::<String>()
            .replace('+', "%20");
        let modes =
            [("query", document.output::<Evaluation>()), ("submit", document.output::<Receipt>())];
        for (mode, answer) in modes.into_iter().take(if function.is_read_only { 1 } else { 2 }) {
            let path =
                format!("{ROOT}/channels/{}/contracts/{chaincode}/{mode}/{name}", scope.channel.id);
            let operation =
                document.add(("post", &path), &format!("{mode}_{}", function.name), (JSON, answer));
            operation["summary"] =
                function.description.as_ref().unwrap_or(&function.name).as_str().into();
            operation["requestBody"] = document::body(call_of(&function, &components, &argument));
            if mode == "submit" {
                operation["parameters"] = json!([document::idempotency_key()]);
            }
        }
    }
    Ok(document.finish(&chaincode, components.adopt_all()))
}

fn call_of(function: &Function, components: &Components<'_>, argument: &Value) -> Value {
    let properties: Map<String, Value> = function
        .parameters
        .iter()
        .map(|one| (one.name.clone(), components.adopt(&one.schema)))
        .collect();
    let names: Vec<&String> = properties.keys().collect();
    json!({
        "type": "object",
        "additionalProperties": false,
        "required": if names.is_empty() { json!([]) } else { json!(["arguments"]) },
        "properties": {
            "arguments": {"type": "object", "required": names, "properties": properties, "additionalProperties": false},
            "transient": {"type": "object", "additionalProperties": argument},
            "endorsers": {"type": "array", "items": {"type": "string"}},
            "init": {"type": "boolean"},
        },
    })
}
