//! Placeholders for the values that a newer schema allows and this program's types do not.

use serde_json::{Map, Value, json};

/// Replaces every part of `value` that the type behind `schema` cannot hold, and describes each in
/// `unknown`. Unknown fields stay as they are.
pub(super) fn replace_unknown(
    schema: &Value,
    value: &mut Value,
    path: &str,
    unknown: &mut Vec<String>,
) {
    if !fits(schema, value) {
        // Other text than the name of a variant may be long, or confidential.
        let is_shown = value.is_number() || value.is_string() && schema["enum"].is_array();
        let shown = if is_shown { value.to_string() } else { "of another type".to_owned() };
        unknown.push(format!("{path} is {shown}"));
        *value = of(schema);
        return;
    }
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                replace_unknown(&schema["items"], item, &format!("{path}[{index}]"), unknown);
            }
        }
        Value::Object(fields) => replace_in_fields(schema, fields, path, unknown),
        _ => {}
    }
}

fn replace_in_fields(
    schema: &Value,
    fields: &mut Map<String, Value>,
    path: &str,
    unknown: &mut Vec<String>,
) {
    let path_of = |name: &str| match path {
        "" => name.to_owned(),
        _ => format!("{path}.{name}"),
    };
    for (name, field) in fields.iter_mut() {
        if let Some(schema) = schema["properties"].get(name).or(schema.get("additionalProperties"))
        {
            replace_unknown(schema, field, &path_of(name), unknown);
        }
    }
    for name in required(schema) {
        if !fields.contains_key(name) {
            unknown.push(format!("{} is absent", path_of(name)));
            fields.insert(name.to_owned(), of(&schema["properties"][name]));
        }
    }
}

fn fits(schema: &Value, value: &Value) -> bool {
    if value.is_null() && schema["nullable"] == true {
        return true;
    }
    if let Some(variants) = schema["enum"].as_array() {
        return variants.contains(value);
    }
    match schema["type"].as_str() {
        Some("string") => value.is_string(),
        Some("boolean") => value.is_boolean(),
        Some("array") => value.is_array(),
        Some("object") => value.is_object(),
        Some("integer") => (value.is_i64() || value.is_u64()) && is_within_bounds(schema, value),
        _ => true,
    }
}

fn is_within_bounds(schema: &Value, number: &Value) -> bool {
    let least = schema["minimum"].as_f64().unwrap_or(f64::MIN);
    let most = schema["maximum"].as_f64().unwrap_or(f64::MAX);
    number.as_f64().is_some_and(|number| (least..=most).contains(&number))
}

/// The simplest value that the type behind `schema` holds.
pub(super) fn of(schema: &Value) -> Value {
    if let Some(named) = schema.get("default").or(schema["enum"].get(0)) {
        return named.clone();
    }
    match schema["type"].as_str() {
        Some("boolean") => json!(false),
        Some("integer") => json!(0),
        Some("array") => json!([]),
        Some("object") => {
            required(schema).map(|name| (name, of(&schema["properties"][name]))).collect()
        }
        _ => json!(""),
    }
}

fn required(schema: &Value) -> impl Iterator<Item = &str> {
    schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str)
}
