//! Builds an OpenAPI 3.1 document from the types of operations.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::components::SCHEMAS;
use super::portable;
use crate::operations::calls::{IDEMPOTENCY_KEY, MAX_KEY_BYTES};
use crate::problem::{self, Problem};

pub(super) const ROOT: &str = "/api/v1";
pub(super) const JSON: &str = "application/json";

pub(super) struct Document {
    paths: Map<String, Value>,
    inputs: SchemaGenerator,
    outputs: SchemaGenerator,
}

impl Document {
    pub(super) fn new() -> Self {
        let settings = SchemaSettings::draft2020_12()
            .with(|settings| settings.definitions_path = SCHEMAS.into());
        Self {
            paths: Map::new(),
            inputs: settings.clone().for_deserialize().into_generator(),
            outputs: settings.for_serialize().into_generator(),
        }
    }

    pub(super) fn input<T: JsonSchema>(&mut self) -> Value {
        self.inputs.subschema_for::<T>().to_value()
    }

    pub(super) fn output<T: JsonSchema>(&mut self) -> Value {
        self.outputs.subschema_for::<T>().to_value()
    }

    /// Adds an operation, and returns it for more fields. `answer` is the schema of a success.
    pub(super) fn add(
        &mut self,
        (method, path): (&str, &str),
        id: &str,
        (media_type, answer): (&str, Value),
    ) -> &mut Value {
        let failure = json!({"description": "A problem", "content": {problem::MEDIA_TYPE: {"schema": self.output::<Problem>()}}});
        let success =
            json!({"description": "Success", "content": {media_type: {"schema": answer}}});
        let responses = json!({"200": success, "4XX": failure, "5XX": failure});
        let operation = &mut self.paths.entry(path).or_insert_with(|| json!({}))[method];
        *operation = json!({"operationId": id, "responses": responses});
        operation
    }

    /// The fields of `P` as parameters: in the path if it names them, and else in the query.
    pub(super) fn parameters<P: JsonSchema>(&mut self, path: &str) -> Vec<Value> {
        let whole = P::json_schema(&mut self.inputs).to_value();
        let is_required = |name: &String| {
            whole["required"].as_array().is_some_and(|names| names.contains(&json!(name)))
        };
        let parameter = |(name, schema): (&String, &Value)| {
            let place = if path.contains(&format!("{{{name}}}")) { "path" } else { "query" };
            let mut parameter = json!({"name": name, "in": place, "required": is_required(name), "schema": without_null(schema)});
            parameter["description"] = schema["description"].as_str().unwrap_or_default().into();
            parameter
        };
        whole["properties"].as_object().into_iter().flatten().map(parameter).collect()
    }

    /// `more_schemas` are components besides those of the types.
    pub(super) fn finish(mut self, title: &str, more_schemas: Map<String, Value>) -> Value {
        let mut schemas = more_schemas;
        schemas.extend(self.inputs.take_definitions(true));
        schemas.extend(self.outputs.take_definitions(true));
        let mut document = json!({
            "openapi": "3.1.0",
            "info": {"title": title, "version": env!("CARGO_PKG_VERSION")},
            "security": [{"token": []}],
            "paths": self.paths,
            "components": {"schemas": schemas, "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}},
        });
        portable::rewrite(&mut document);
        document
    }
}

pub(super) fn body(schema: Value) -> Value {
    json!({"required": true, "content": {JSON: {"schema": schema}}})
}

pub(super) fn idempotency_key() -> Value {
    json!({
        "name": IDEMPOTENCY_KEY,
        "in": "header",
        "description": "A repeated request with this key returns the first one's outcome, and makes no second transaction.",
        "schema": {"type": "string", "minLength": 1, "maxLength": MAX_KEY_BYTES},
    })
}

/// An optional parameter is absent, never `null`.
fn without_null(schema: &Value) -> Value {
    let mut schema = schema["anyOf"].get(0).unwrap_or(schema).clone();
    for keyword in ["type", "enum"] {
        if let Some(Value::Array(choices)) = schema.get_mut(keyword) {
            choices.retain(|choice| !choice.is_null() && choice != "null");
        }
    }
    if let Some([only]) = schema["type"].as_array().map(Vec::as_slice) {
        schema["type"] = only.clone();
    }
    schema
}
