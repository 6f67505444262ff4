//! The OpenAPI document of one contract's typed routes, from its metadata.

use serde_json::{Map, Value, json};

use super::document::{self, Document, JSON, ROOT, SCHEMAS};
use crate::operations::calls::{Evaluation, Receipt};
use crate::operations::contracts::OneContract;
use crate::operations::input::Argument;
use crate::operations::metadata::{self, Function};
use crate::operations::parameters::Answer;
use crate::scope::Scope;

/// Keeps the contract's components apart from the console's.
const PREFIX: &str = "contract.";

pub(super) async fn document(
    scope: Scope,
    OneContract { chaincode }: OneContract,
) -> Answer<Value> {
    let metadata = metadata::read(&scope, &chaincode).await?;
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
            operation["requestBody"] = document::body(call_of(&function, &argument));
            if mode == "submit" {
                operation["parameters"] = json!([document::idempotency_key()]);
            }
        }
    }
    let components = metadata["components"]["schemas"].as_object().into_iter().flatten();
    Ok(document.finish(
        &chaincode,
        components.map(|(name, schema)| (format!("{PREFIX}{name}"), adopted(schema))).collect(),
    ))
}

fn call_of(function: &Function, argument: &Value) -> Value {
    let properties: Map<String, Value> =
        function.parameters.iter().map(|one| (one.name.clone(), adopted(&one.schema))).collect();
    let names: Vec<&String> = properties.keys().collect();
    json!({
        "type": "object",
        "additionalProperties": false,
        "required": if names.is_empty() { json!([]) } else { json!(["arguments"]) },
        "properties": {
            "arguments": {"type": "object", "required": names, "properties": properties, "additionalProperties": false},
            "transient": {"type": "object", "additionalProperties": argument},
            "endorsers": {"type": "array", "items": {"type": "string"}},
        },
    })
}

/// A contract's schema whose references all lead to its own components. Others could make a client's
/// tools fetch any address.
fn adopted(schema: &Value) -> Value {
    let keyword = |(name, value): (&String, &Value)| match (name.as_str(), value) {
        ("$ref", Value::String(target)) => {
            let component = target.rsplit('/').next()?;
            Some((name.clone(), json!(format!("#{SCHEMAS}/{PREFIX}{component}"))))
        }
        (other, Value::String(_)) if other.starts_with('$') => None,
        _ => Some((name.clone(), adopted(value))),
    };
    match schema {
        Value::Object(keywords) => Value::Object(keywords.iter().filter_map(keyword).collect()),
        Value::Array(items) => items.iter().map(adopted).collect(),
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_stay_inside_the_document() {
        let schema = json!({"$id": "https://a.example", "oneOf": [{"$ref": "#/components/schemas/Data"}, {"$ref": "https://a.example/B"}]});
        let references = ["Data", "B"]
            .map(|name| json!({"$ref": format!("#/components/schemas/contract.{name}")}));
        assert_eq!(adopted(&schema), json!({"oneOf": references}));
    }
}
