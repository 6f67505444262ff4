//! Fits a value into a schema of the kinds, as an API server does, and finds every fault at once.
//!
//! Schemas are structural (Kubernetes: "Specifying a structural schema"): one type for each value, no
//! references, and a small set of keywords, all of which are read here.

use std::collections::BTreeSet;

use serde_json::{Map, Value};
use weft_api::{NUMBER_OR_TEXT, patterns};

/// What is wrong with a value: the path of the field, and the sentence about it.
pub(super) type Fault = (String, String);

/// Changes `value` to what the API server would keep of it (no null where a field cannot be null), and adds
/// everything that it would refuse to `faults`.
pub(super) fn fit(schema: &Value, value: &mut Value, field: &str, faults: &mut Vec<Fault>) {
    if value.is_null() && schema["nullable"] == true {
        return;
    }
    let before = faults.len();
    match kind(schema) {
        Kind::Any => {}
        Kind::Boolean if value.is_boolean() => {}
        Kind::Boolean => {
            faults.push(at(field, format!("must be true or false, not {}", shown(value))));
        }
        Kind::Number => number(schema, value, field, faults),
        Kind::Text => text(schema, value, field, faults),
        Kind::NumberOrText if value.is_i64() => {}
        Kind::NumberOrText => text(schema, value, field, faults),
        Kind::List => match &mut *value {
            Value::Array(items) => list(schema, items, field, faults),
            other => faults.push(at(field, format!("must be a list, as in [{}]", shown(other)))),
        },
        Kind::Fields => match &mut *value {
            Value::Object(fields) => object(schema, fields, field, faults),
            other => {
                let known = names(schema);
                let message = match known.is_empty() {
                    true => format!("must have names with values, not {}", shown(other)),
                    false => format!("must have fields ({known}), not {}", shown(other)),
                };
                faults.push(at(field, message));
            }
        },
    }
    // One sentence about a value is enough.
    if faults.len() == before
        && let Some(allowed) = schema["enum"].as_array()
        && !allowed.contains(value)
    {
        let allowed: Vec<_> = allowed.iter().filter_map(Value::as_str).collect();
        let message = format!("must be {}, not {}", allowed.join(" or "), shown(value));
        faults.push(at(field, message));
    }
}

/// Whether `value` has a field that its schema forbids. [`fit`] reports each.
pub(super) fn has_unknown_field(schema: &Value, value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|item| has_unknown_field(&schema["items"], item)),
        Value::Object(fields) => {
            fields.iter().any(|(name, field)| match schema["properties"].get(name) {
                Some(schema) => has_unknown_field(schema, field),
                None => schema["additionalProperties"] == false,
            })
        }
        _ => false,
    }
}

enum Kind {
    Any,
    Boolean,
    Number,
    Text,
    NumberOrText,
    List,
    Fields,
}

fn kind(schema: &Value) -> Kind {
    match schema["type"].as_str() {
        Some("boolean") => Kind::Boolean,
        Some("integer") => Kind::Number,
        Some("string") => Kind::Text,
        Some("array") => Kind::List,
        Some("object") => Kind::Fields,
        _ if schema[NUMBER_OR_TEXT] == true => Kind::NumberOrText,
        _ => Kind::Any,
    }
}

fn at(field: &str, message: impl Into<String>) -> Fault {
    (field.to_owned(), message.into())
}

/// A value as the user wrote it, more or less.
fn shown(value: &Value) -> String {
    match value {
        Value::Array(_) => "a list".to_owned(),
        Value::Object(_) => "fields".to_owned(),
        Value::Null => "nothing".to_owned(),
        Value::String(text) if text.len() > 80 => {
            format!("{:?}…", text.chars().take(60).collect::<String>())
        }
        value => value.to_string(),
    }
}

fn names(schema: &Value) -> String {
    let names = schema["properties"].as_object().into_iter().flat_map(Map::keys);
    names.map(String::as_str).collect::<Vec<_>>().join(", ")
}

fn number(schema: &Value, value: &mut Value, field: &str, faults: &mut Vec<Fault>) {
    let whole =
        |number: f64| format!("{number:.0}").parse::<i64>().ok().filter(|_| number.fract() == 0.0);
    let Some(number) = value.as_i64().or_else(|| value.as_f64().and_then(whole)) else {
        let is_quoted = value.as_str().is_some_and(|text| text.parse::<i64>().is_ok());
        let message = match is_quoted {
            true => format!("{} is text: leave the quotes out", shown(value)),
            false => format!("must be a whole number, not {}", shown(value)),
        };
        return faults.push(at(field, message));
    };
    *value = number.into();
    if let Some(message) = bounds(schema, "minimum", "maximum", number, "") {
        faults.push(at(field, format!("{message}, not {number}")));
    }
}

/// The sentence about a number that is out of bounds.
fn bounds(schema: &Value, least: &str, most: &str, number: i64, unit: &str) -> Option<String> {
    // Bounds are whole numbers, which schemas write as decimals.
    let bound =
        |name: &str| schema[name].as_f64().and_then(|bound| format!("{bound:.0}").parse().ok());
    let (least, most): (Option<i64>, Option<i64>) = (bound(least), bound(most));
    let is_inside =
        least.is_none_or(|least| number >= least) && most.is_none_or(|most| number <= most);
    if is_inside {
        return None;
    }
    Some(match (least, most) {
        (Some(least), Some(most)) => format!("must be from {least} to {most}{unit}"),
        (Some(least), None) => format!("must be at least {least}{unit}"),
        (None, most) => format!("must be at most {}{unit}", most.unwrap_or_default()),
    })
}

fn text(schema: &Value, value: &Value, field: &str, faults: &mut Vec<Fault>) {
    let Some(text) = value.as_str() else {
        let (what, more) = match value {
            Value::Number(_) => ("a number", ""),
            Value::Bool(_) => ("a boolean", " (yes, no, on and off are booleans, too)"),
            _ => return faults.push(at(field, format!("must be text, not {}", shown(value)))),
        };
        // It may have been written otherwise (1.10 is 1.1 here), so the user has to set the quotes.
        let message = format!("{value} is {what}, not text: put it in quotes{more}");
        return faults.push(at(field, message));
    };
    let length = i64::try_from(text.chars().count()).unwrap_or(i64::MAX);
    let pattern = schema["pattern"].as_str();
    let does_match = |pattern| regex::Regex::new(pattern).is_ok_and(|regex| regex.is_match(text));
    if let Some(message) = bounds(schema, "minLength", "maxLength", length, " characters long") {
        let message = if text.is_empty() { "must not be empty".to_owned() } else { message };
        faults.push(at(field, message));
    } else if let Some(pattern) = pattern.filter(|pattern| !does_match(pattern)) {
        let words = patterns::in_words(pattern).map(str::to_owned);
        let words = words.unwrap_or_else(|| format!("text that matches {pattern}"));
        faults.push(at(field, format!("must be {words}, not {}", shown(value))));
    }
}

fn list(schema: &Value, items: &mut [Value], field: &str, faults: &mut Vec<Fault>) {
    let length = i64::try_from(items.len()).unwrap_or(i64::MAX);
    if let Some(message) = bounds(schema, "minItems", "maxItems", length, " elements long") {
        let message = if items.is_empty() { "must not be empty".to_owned() } else { message };
        faults.push(at(field, message));
    }
    for (index, item) in items.iter_mut().enumerate() {
        fit(&schema["items"], item, &format!("{field}[{index}]"), faults);
    }
    let key = match schema["x-kubernetes-list-type"].as_str() {
        Some("map") => "/name",
        Some("set") => "",
        _ => return,
    };
    let mut seen = BTreeSet::new();
    for (index, item) in items.iter().enumerate() {
        let name = item.pointer(key).and_then(Value::as_str);
        if let Some(name) = name.filter(|name| !seen.insert(*name)) {
            let field = format!("{field}[{index}]{}", key.replace('/', "."));
            faults.push((field, format!("{name:?} is listed twice")));
        }
    }
}

fn object(schema: &Value, fields: &mut Map<String, Value>, field: &str, faults: &mut Vec<Fault>) {
    let known = schema["properties"].as_object();
    // A free map has one schema for all values, and other objects have a schema for each name.
    let free = schema.get("additionalProperties").filter(|free| free.is_object());
    let schema_of = |name: &str| known.and_then(|known| known.get(name)).or(free);
    fields.retain(|name, value| {
        !value.is_null() || schema_of(name).is_none_or(|schema| schema["nullable"] == true)
    });
    for (name, value) in fields.iter_mut() {
        let is_named = known.is_some_and(|known| known.contains_key(name));
        let field = match (field, is_named) {
            ("", _) => name.clone(),
            (field, true) => format!("{field}.{name}"),
            (field, false) if free.is_some() => format!("{field}[{name:?}]"),
            (field, false) => format!("{field}.{name}"),
        };
        match schema_of(name) {
            Some(schema) => fit(schema, value, &field, faults),
            None if known.is_none() || schema["x-kubernetes-preserve-unknown-fields"] == true => {}
            None => {
                faults
                    .push((field, format!("there is no such field; there are {}", names(schema))));
            }
        }
    }
    let required = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
    for name in required.filter(|name| !fields.contains_key(*name)) {
        let dot = if field.is_empty() { "" } else { "." };
        faults.push((format!("{field}{dot}{name}"), "must be set".to_owned()));
    }
}
