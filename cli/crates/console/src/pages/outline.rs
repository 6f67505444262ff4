//! The fields of an argument that is an object, by a contract's metadata. Pure.

use serde::Serialize;
use serde_json::{Value, json};

use crate::operations::metadata::resolved;

/// Schemas may refer to themselves, and to each other many times over.
const MAX_DEPTH: usize = 4;
const MAX_FIELDS: usize = 200;

/// What a form shows of a parameter.
#[derive(Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Outline {
    /// The type, as JSON Schema names it.
    r#type: String,
    /// It is empty unless the type is an object, or an array of objects.
    fields: Vec<Field>,
    /// JSON with an empty value for each field.
    template: Option<String>,
    has_more: bool,
}

#[derive(Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Field {
    /// The names that lead to it, with dots between them.
    path: String,
    r#type: String,
    is_required: bool,
}

impl Outline {
    pub(super) fn of(metadata: &Value, schema: &Value) -> Self {
        let mut outline = Self { r#type: type_of(resolved(metadata, schema)), ..Self::default() };
        let empty = outline.walk(metadata, schema, &[]);
        outline.template = (!outline.fields.is_empty()).then(|| format!("{empty:#}"));
        outline
    }

    /// Notes the fields of a schema, and returns its empty value.
    fn walk(&mut self, metadata: &Value, schema: &Value, path: &[&str]) -> Value {
        let schema = resolved(metadata, schema);
        let items = resolved(metadata, &schema["items"]);
        match type_of(schema).as_str() {
            "string" => json!(""),
            "integer" | "number" => json!(0),
            "boolean" => json!(false),
            "array" if items["properties"].is_object() => {
                json!([self.object(metadata, items, path)])
            }
            "array" => json!([]),
            "object" => self.object(metadata, schema, path),
            _ => Value::Null,
        }
    }

    fn object(&mut self, metadata: &Value, schema: &Value, path: &[&str]) -> Value {
        let mut empty = json!({});
        for (name, inner) in schema["properties"].as_object().into_iter().flatten() {
            if path.len() == MAX_DEPTH || self.fields.len() == MAX_FIELDS {
                self.has_more = true;
                break;
            }
            let path = [path, &[name]].concat();
            let mut required = schema["required"].as_array().into_iter().flatten();
            self.fields.push(Field {
                path: path.join("."),
                r#type: type_of(resolved(metadata, inner)),
                is_required: required.any(|it| it == name),
            });
            empty[name] = self.walk(metadata, inner, &path);
        }
        empty
    }
}

/// The schemas of Go's contract API name no type for an object.
fn type_of(schema: &Value) -> String {
    let mut types = schema["type"].as_array().into_iter().flatten().chain([&schema["type"]]);
    let implied = if schema["properties"].is_object() { "object" } else { "JSON" };
    types.find_map(|it| it.as_str().filter(|name| *name != "null")).unwrap_or(implied).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_shows_its_fields_also_if_it_contains_itself() {
        let lot = json!({"required": ["id"], "properties": {
            "id": {"type": "string"}, "parts": {"type": "array", "items": {"$ref": "Lot"}},
        }});
        let metadata = json!({"components": {"schemas": {"Lot": lot}}});
        let outline = Outline::of(&metadata, &json!({"$ref": "#/components/schemas/Lot"}));
        let fields = outline.fields.iter().map(|it| (&*it.path, &*it.r#type, it.is_required));
        let expected =
            [("id", "string", true), ("parts", "array", false), ("parts.id", "string", true)];
        assert_eq!(fields.take(3).collect::<Vec<_>>(), expected);
        assert!(outline.has_more && outline.template.unwrap().contains(r#""id": """#));
        assert_eq!(Outline::of(&metadata, &json!({"type": "string"})).template, None);
    }
}
