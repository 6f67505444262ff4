//! A contract's own schemas, as parts of a document. They may be wrong, and one wrong keyword makes a
//! generator refuse the whole document, so only known keywords with sound values are kept.

use serde_json::{Map, Value, json};

use super::components::reference;

/// Keeps the contract's components apart from the console's.
const PREFIX: &str = "contract.";
const TYPES: [&str; 7] = ["array", "boolean", "integer", "null", "number", "object", "string"];

/// The components in a contract's metadata.
pub(super) struct Components<'a>(Option<&'a Map<String, Value>>);

impl<'a> Components<'a> {
    pub(super) fn of(metadata: &'a Value) -> Self {
        Self(metadata["components"]["schemas"].as_object())
    }

    /// All of them, by their names in the document.
    pub(super) fn adopt_all(&self) -> Map<String, Value> {
        let all = self.0.into_iter().flatten();
        all.map(|(name, schema)| (format!("{PREFIX}{name}"), self.adopt(schema))).collect()
    }

    pub(super) fn adopt(&self, schema: &Value) -> Value {
        let stated = schema.as_object().into_iter().flatten();
        let mut adopted: Value = stated
            .filter_map(|(name, value)| Some((name.as_str(), self.keyword(schema, name, value)?)))
            .collect();
        // The API for Go writes unsigned integers so, and refuses the `5.0` that Java would send.
        if schema["type"] == "number" && schema["multipleOf"].as_f64() == Some(1.0) {
            adopted["type"] = json!("integer");
        }
        // It also states no type of a structure.
        if adopted.get("properties").is_some() && adopted.get("type").is_none() {
            adopted["type"] = json!("object");
        }
        adopted
    }

    fn keyword(&self, schema: &Value, name: &str, value: &Value) -> Option<Value> {
        let is_type = |name: &Value| TYPES.iter().any(|known| name == known);
        let is_sound = match (name, value) {
            // Any other reference could make a client's tools fetch an address.
            ("$ref", Value::String(target)) => {
                let (component, _) = self.0?.get_key_value(target.rsplit('/').next()?)?;
                return Some(reference(&format!("{PREFIX}{component}")).into());
            }
            ("properties", Value::Object(fields)) => {
                return Some(fields.iter().map(|(name, one)| (name, self.adopt(one))).collect());
            }
            ("items" | "additionalProperties", Value::Object(_)) => return Some(self.adopt(value)),
            ("oneOf" | "anyOf" | "allOf", Value::Array(parts)) if !parts.is_empty() => {
                return Some(parts.iter().map(|part| self.adopt(part)).collect());
            }
            ("required", Value::Array(names)) => {
                let is_field = |name: &&str| schema["properties"].get(name).is_some();
                return Some(names.iter().filter_map(Value::as_str).filter(is_field).collect());
            }
            ("type", Value::Array(names)) => !names.is_empty() && names.iter().all(is_type),
            ("type", _) => is_type(value),
            ("enum", Value::Array(values)) => {
                !values.is_empty() && values.iter().all(|one| is_instance(one, schema))
            }
            ("const" | "default", _) => is_instance(value, schema),
            // Generators take `binary` for a file.
            ("format", Value::String(format)) => format != "binary",
            ("description" | "pattern", _) => value.is_string(),
            ("additionalProperties" | "uniqueItems" | "deprecated", _) => value.is_boolean(),
            ("minimum" | "maximum" | "multipleOf", _) => value.is_number(),
            ("exclusiveMinimum" | "exclusiveMaximum", _) => value.is_number(),
            ("minLength" | "maxLength" | "minItems" | "maxItems", _) => value.is_u64(),
            ("example", _) => true,
            _ => false,
        };
        is_sound.then(|| value.clone())
    }
}

/// Whether `value` is a scalar of the schema's type.
fn is_instance(value: &Value, schema: &Value) -> bool {
    match schema["type"].as_str() {
        None | Some("string") => value.is_string(),
        Some("integer") => value.is_i64(),
        Some("number") => value.is_number(),
        Some("boolean") => value.is_boolean(),
        Some(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn adopted(schema: Value) -> Value {
        let metadata = json!({"components": {"schemas": {"Data": {}, "B": {}}}});
        Components::of(&metadata).adopt(&schema)
    }

    #[test]
    fn references_stay_inside_the_document() {
        let choices = ["#/components/schemas/Data", "https://a.example/B", "Absent"]
            .map(|target| json!({"$ref": target}));
        let expected = json!([{"$ref": "#/components/schemas/contract.Data"}, {"$ref": "#/components/schemas/contract.B"}, {}]);
        let schema = json!({"$id": "https://a.example", "oneOf": choices});
        assert_eq!(adopted(schema), json!({"oneOf": expected}));
    }

    #[test]
    fn unsound_keywords_are_left_out() {
        let size =
            json!({"type": "integer", "minimum": 1, "maximum": "9", "default": "x", "enum": ["a"]});
        let fields = json!({"size": size, "$ref": {"type": "any"}, "odd": 7});
        let expected = json!({"size": {"type": "integer", "minimum": 1}, "$ref": {}, "odd": {}});
        assert_eq!(
            adopted(json!({"properties": fields, "required": ["size", "absent", 3]})),
            json!({"type": "object", "properties": expected, "required": ["size"]})
        );
    }

    #[test]
    fn a_whole_number_is_an_integer() {
        assert_eq!(adopted(json!({"type": "number", "multipleOf": 1}))["type"], "integer");
    }
}
