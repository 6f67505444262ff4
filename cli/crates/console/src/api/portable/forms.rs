//! Forms of one schema that a generator refuses or mistakes, and what replaces each.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::names::identifier;

type Keywords = Map<String, Value>;

/// What a generator puts before a field's name for its methods.
const ACCESSORS: [&str; 4] = ["get", "has", "set", "unset"];

pub(super) fn simplify(schema: &mut Value) {
    match schema {
        Value::Bool(true) => *schema = json!({}),
        Value::Bool(false) => *schema = json!({"not": {}}),
        Value::Object(keywords) => {
            join_constants(keywords);
            release_nullable_fields(keywords);
            restate_other_fields(keywords);
            if has_type(keywords, "array") {
                keywords.entry("items").or_insert_with(|| json!({}));
            }
            if has_no_class(keywords) {
                leave_untyped(keywords);
            }
        }
        _ => {}
    }
}

/// A choice among constant strings becomes one `enum`, whose description explains its values.
fn join_constants(keywords: &mut Keywords) {
    if let Some(constant) = keywords.get("const").filter(|constant| constant.is_string()).cloned() {
        keywords.remove("const");
        keywords.insert("type".to_owned(), json!("string"));
        keywords.insert("enum".to_owned(), json!([constant]));
    }
    let is_enum = |choice: &Value| choice["type"] == "string" && choice["enum"].is_array();
    let choices = list(keywords, "oneOf").to_vec();
    if choices.is_empty() || !choices.iter().all(is_enum) {
        return;
    }
    let mut values = Vec::new();
    let mut meanings = Vec::new();
    for choice in &choices {
        for value in choice["enum"].as_array().into_iter().flatten() {
            values.push(value);
            if let Some((name, meaning)) = value.as_str().zip(choice["description"].as_str()) {
                meanings.push(format!("- `{name}`: {meaning}"));
            }
        }
    }
    if !meanings.is_empty() {
        let summary = keywords.get("description").and_then(Value::as_str).unwrap_or_default();
        let description = format!("{summary}\n\n{}", meanings.join("\n"));
        keywords.insert("description".to_owned(), description.trim_start().into());
    }
    keywords.remove("oneOf");
    keywords.insert("type".to_owned(), json!("string"));
    keywords.insert("enum".to_owned(), json!(values));
}

/// Generators give a number 32 bits, unless its format is `int64` or `double`.
pub(super) fn size_number(schema: &mut Value) {
    let Value::Object(keywords) = schema else {
        return;
    };
    let stated = keywords.get("format").and_then(Value::as_str).unwrap_or_default();
    let fits = |bound| {
        keywords.get(bound).and_then(Value::as_i64).is_some_and(|n| i32::try_from(n).is_ok())
    };
    let format = if has_type(keywords, "integer") {
        if stated == "int32" || (fits("minimum") && fits("maximum")) { "int32" } else { "int64" }
    } else if has_type(keywords, "number") && stated != "float" {
        "double"
    } else {
        return;
    };
    keywords.insert("format".to_owned(), format.into());
}

/// Java's client refuses `null` in a required field, unless the field is a plain scalar.
fn release_nullable_fields(keywords: &mut Keywords) {
    let is_nullable_structure = |field: &Keywords| {
        let is_structure =
            has_type(field, "array") || has_type(field, "object") || field.contains_key("enum");
        (is_structure && has_type(field, "null")) || choices(field).any(is_null)
    };
    let fields = keywords.get("properties").and_then(Value::as_object).into_iter().flatten();
    let released: Vec<Value> = fields
        .filter(|(_, field)| field.as_object().is_some_and(is_nullable_structure))
        .map(|(name, _)| json!(name))
        .collect();
    if let Some(Value::Array(required)) = keywords.get_mut("required") {
        required.retain(|name| !released.contains(name));
    }
}

/// Beside `additionalProperties`, even `false`, the TypeScript client sends its own names of fields too,
/// such as `_function`.
fn restate_other_fields(keywords: &mut Keywords) {
    if keywords.contains_key("properties")
        && let Some(others) = keywords.remove("additionalProperties")
        && others != json!({})
    {
        keywords.insert("unevaluatedProperties".to_owned(), others);
    }
}

/// Whether a generated class would lose data or not compile. The TypeScript client sends `{}` for a
/// choice among several forms, and two fields cannot have one name.
fn has_no_class(keywords: &Keywords) -> bool {
    let types = list(keywords, "type").iter().filter(|name| *name != "null");
    let fields = keywords.get("properties").and_then(Value::as_object);
    choices(keywords).filter(|choice| !is_null(choice)).count() > 1
        || types.count() > 1
        || keywords.contains_key("prefixItems")
        || keywords.get("unevaluatedProperties").is_some_and(Value::is_object)
        || fields.is_some_and(have_clashing_names)
}

fn have_clashing_names(fields: &Keywords) -> bool {
    let names: BTreeSet<String> = fields.keys().map(|name| identifier(name)).collect();
    let is_accessor = |name: &String| {
        let mut rests = ACCESSORS.iter().filter_map(|prefix| name.strip_prefix(prefix));
        rests.any(|rest| names.contains(rest))
    };
    names.len() < fields.len() || names.contains("") || names.iter().any(is_accessor)
}

/// Validators apply `then`, since `if` always holds. Generators skip both, and take any JSON.
fn leave_untyped(keywords: &mut Keywords) {
    let description = keywords.remove_entry("description");
    let rules = std::mem::take(keywords);
    keywords.extend(description);
    keywords.insert("if".to_owned(), json!({}));
    keywords.insert("then".to_owned(), rules.into());
}

fn list<'a>(keywords: &'a Keywords, keyword: &str) -> &'a [Value] {
    keywords.get(keyword).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

fn choices(keywords: &Keywords) -> impl Iterator<Item = &Value> {
    list(keywords, "oneOf").iter().chain(list(keywords, "anyOf"))
}

fn is_null(schema: &Value) -> bool {
    schema["type"] == "null"
}

fn has_type(keywords: &Keywords, wanted: &str) -> bool {
    keywords.get("type").into_iter().chain(list(keywords, "type")).any(|name| name == wanted)
}
