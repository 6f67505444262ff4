//! The bodies of calls. JSON goes to a contract as it was written, so numbers keep their digits.

use std::borrow::Cow;
use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_json::value::RawValue;

use super::metadata::{Function, Parameter};

/// A call of any function.
#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Call {
    /// The function.
    pub function: String,
    /// Its arguments.
    #[serde(default)]
    pub arguments: Vec<Argument>,
    /// Input that the contract gets, and that is in no transaction and no log.
    #[serde(default)]
    pub transient: BTreeMap<String, Argument>,
    /// The MSP ids of the organizations that run it; the peer chooses when absent.
    #[serde(default)]
    pub endorsers: Vec<String>,
    /// Whether this is the first call, which a contract's definition may require.
    #[serde(default)]
    pub init: bool,
}

/// A call of a function that the contract's metadata describes.
#[derive(Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TypedCall {
    /// The arguments by their names. The contract's own OpenAPI document has their types.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, Value>")]
    pub arguments: BTreeMap<String, Box<RawValue>>,
    /// Input that the contract gets, and that is in no transaction and no log.
    #[serde(default)]
    pub transient: BTreeMap<String, Argument>,
    /// The MSP ids of the organizations that run it; the peer chooses when absent.
    #[serde(default)]
    pub endorsers: Vec<String>,
    /// Whether this is the first call, which a contract's definition may require.
    #[serde(default)]
    pub init: bool,
}

/// Bytes for a contract.
#[derive(Clone)]
pub(crate) struct Argument(pub Bytes);

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Tagged {
    Base64(String),
    Json(Box<RawValue>),
}

impl<'de> Deserialize<'de> for Argument {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = Box::<RawValue>::deserialize(deserializer)?;
        if let Ok(text) = serde_json::from_str::<String>(raw.get()) {
            return Ok(Self(text.into()));
        }
        match serde_json::from_str(raw.get()) {
            Ok(Tagged::Json(json)) => Ok(Self(json.get().to_owned().into())),
            Ok(Tagged::Base64(text)) => {
                STANDARD.decode(text).map(|bytes| Self(bytes.into())).map_err(D::Error::custom)
            }
            Err(_) => Err(D::Error::custom(r#"expected a string, {"base64": …} or {"json": …}"#)),
        }
    }
}

impl JsonSchema for Argument {
    fn schema_name() -> Cow<'static, str> {
        "Argument".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let only = |name: &str, schema: Value| serde_json::json!({"type": "object", "properties": {name: schema}, "required": [name], "additionalProperties": false});
        json_schema!({
            "description": "Bytes for a contract: text, any bytes in base64, or JSON as it is written.",
            "oneOf": [
                {"type": "string"},
                only("base64", serde_json::json!({"type": "string", "contentEncoding": "base64"})),
                only("json", serde_json::json!({})),
            ],
        })
    }
}

impl TypedCall {
    /// Puts the arguments into the function's order.
    pub(super) fn into_call(mut self, function: &Function) -> Result<Call, String> {
        let mut arguments = Vec::new();
        for parameter in &function.parameters {
            let name = &parameter.name;
            let given = self
                .arguments
                .remove(name)
                .ok_or_else(|| format!("the argument {name} is missing"))?;
            arguments.push(Argument(encode(parameter, given.get())?.into()));
        }
        match self.arguments.keys().next() {
            Some(name) => Err(format!("the metadata of {} has no parameter {name}", function.name)),
            None => Ok(Call {
                function: function.name.clone(),
                arguments,
                transient: self.transient,
                endorsers: self.endorsers,
                init: self.init,
            }),
        }
    }
}

/// A string goes without its quotes, as Fabric's contract APIs expect. The contract checks the rest of
/// its schema itself.
fn encode(parameter: &Parameter, json: &str) -> Result<String, String> {
    let wanted = parameter.schema["type"].as_str();
    let is_number = json.starts_with(|first: char| first == '-' || first.is_ascii_digit());
    let fits = match wanted {
        Some("string") => json.starts_with('"'),
        Some("integer") => is_number && !json.contains(['.', 'e', 'E']),
        Some("number") => is_number,
        Some("boolean") => matches!(json, "true" | "false"),
        Some("array") => json.starts_with('['),
        Some("object") => json.starts_with('{'),
        _ => true,
    };
    if !fits {
        return Err(format!(
            "the argument {} must be of type {}",
            parameter.name,
            wanted.unwrap_or_default()
        ));
    }
    match json.starts_with('"') && parameter.schema["format"] != "json" {
        true => serde_json::from_str(json)
            .map_err(|error| format!("the argument {}: {error}", parameter.name)),
        false => Ok(json.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn typed(arguments: &str) -> Result<Vec<Bytes>, String> {
        let schemas = [
            ("id", json!({"type": "string"})),
            ("size", json!({"type": "integer"})),
            ("any", json!({"format": "json"})),
        ];
        let parameters =
            schemas.map(|(name, schema)| Parameter { name: name.to_owned(), schema }).into();
        let function =
            Function { name: "Put".to_owned(), description: None, is_read_only: false, parameters };
        let call: TypedCall =
            serde_json::from_str(&format!(r#"{{"arguments": {arguments}}}"#)).unwrap();
        Ok(call.into_call(&function)?.arguments.into_iter().map(|argument| argument.0).collect())
    }

    #[test]
    fn named_arguments_get_the_order_and_the_encoding_of_the_function() {
        let found = typed(r#"{"any": "x", "size": 18446744073709551617, "id": "a\"b"}"#).unwrap();
        assert_eq!(found, [r#"a"b"#, "18446744073709551617", r#""x""#]);
    }

    #[test]
    fn wrong_arguments_are_named() {
        assert_eq!(typed(r#"{"id": "a", "any": 1}"#).unwrap_err(), "the argument size is missing");
        assert_eq!(
            typed(r#"{"id": "a", "size": 1.5}"#).unwrap_err(),
            "the argument size must be of type integer"
        );
        let surplus = typed(r#"{"id": "a", "size": 1, "any": 1, "more": 1}"#).unwrap_err();
        assert_eq!(surplus, "the metadata of Put has no parameter more");
    }
}
