//! Changes every field of every CustomResourceDefinition, and looks for its path in the plan.
//!
//! The values have the right types and are otherwise arbitrary: the lines of fields do not depend on
//! validation, which can only replace them by a refusal.

use serde::de::DeserializeOwned;
use serde_json::json;
use weft_api::{API_VERSION, NUMBER_OR_TEXT};

use super::*;

/// Two values that differ in the field at `path` alone.
struct Sample {
    path: String,
    values: [Value; 2],
}

/// A sample for each field below `path` that has no fields of its own.
fn samples(schema: &Value, path: &str) -> Vec<Sample> {
    let wrapped = |inner: Vec<Sample>, wrap: &dyn Fn(Value) -> Value| -> Vec<Sample> {
        let wrap_both =
            |sample: Sample| Sample { path: sample.path, values: sample.values.map(wrap) };
        inner.into_iter().map(wrap_both).collect()
    };
    if let Some(properties) = schema["properties"].as_object() {
        let mut all = Vec::new();
        for (name, property) in properties {
            let in_object = |value: Value| {
                let mut object = least(schema);
                object[name.as_str()] = value;
                object
            };
            all.extend(wrapped(samples(property, &format!("{path}.{name}")), &in_object));
        }
        all
    } else if schema["additionalProperties"].is_object() {
        let in_map = |value: Value| json!({"key": value});
        wrapped(samples(&schema["additionalProperties"], path), &in_map)
    } else if schema["type"] == "array" {
        let in_list = |value: Value| json!([value]);
        wrapped(samples(&schema["items"], path), &in_list)
    } else {
        vec![Sample { path: path.to_owned(), values: two_values(schema) }]
    }
}

fn two_values(schema: &Value) -> [Value; 2] {
    match schema["type"].as_str() {
        _ if schema["enum"].is_array() => [schema["enum"][0].clone(), schema["enum"][1].clone()],
        _ if schema[NUMBER_OR_TEXT] == true => [json!("1"), json!("2")],
        Some("boolean") => [json!(false), json!(true)],
        Some("integer" | "number") => [json!(1), json!(2)],
        Some("object") => [json!({"key": "a"}), json!({"key": "b"})],
        _ => [json!("a"), json!("b")],
    }
}

/// A value with the required fields and no others.
fn least(schema: &Value) -> Value {
    if schema["type"] == "array" {
        return json!([]);
    }
    if schema["type"] != "object" {
        return two_values(schema)[0].clone();
    }
    let mut object = json!({});
    for name in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        object[name] = least(&schema["properties"][name]);
    }
    object
}

fn manifest_of(kind: &str, spec: &Value) -> Manifest {
    fn objects<S: DeserializeOwned>(spec: &Value) -> Vec<Object<S>> {
        let read = serde_json::from_value(spec.clone());
        vec![Object { name: "x".to_owned(), spec: read.unwrap_or_else(|e| panic!("{spec}: {e}")) }]
    }
    let mut manifest = Manifest::default();
    match kind {
        "LedgerNetwork" => manifest.networks = objects(spec),
        "Organization" => manifest.organizations = objects(spec),
        "Channel" => manifest.channels = objects(spec),
        _ => manifest.chaincodes = objects(spec),
    }
    manifest
}

/// The plan of a change of an object's spec, by the function that `kubectl weft diff` uses for its kind.
fn plan_of(object: &Raw, schema: &Value, [was, spec]: &[Value; 2]) -> Plan {
    if object.is_of_network() {
        let before = manifest_of(object.id.kind, was);
        let after = manifest_of(object.id.kind, spec);
        return compare(&before, &after, Place::Cluster, &[]);
    }
    let mut plan = Plan::default();
    let given = Raw { id: object.id.clone(), value: json!({"spec": spec}) };
    compare_written(&mut plan, &given, schema, Some(&json!({"spec": was})));
    plan
}

/// Whether a line has exactly this path, apart from the keys of the samples' elements.
fn names(plan: &Plan, path: &str) -> bool {
    // The name of an element shows as its key.
    let mut text = plan.to_string().replace(r#"["b"]"#, ".name");
    for key in [r#"["a"]"#, r#"["key"]"#, "[0]"] {
        text = text.replace(key, "");
    }
    text.split([' ', ';', '\n']).any(|word| word == path)
}

#[test]
fn a_change_of_any_field_of_any_kind_is_in_the_plan() {
    let mut checked = 0;
    let mut silent = Vec::new();
    for Kind { resource, spec_schema } in kinds().unwrap() {
        let kind = resource.kind;
        let empty = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": "x"}});
        let mut reading = Reading::default();
        reading.add(empty.to_string().as_bytes()).unwrap();
        let object = &reading.written[0];
        assert!(spec_schema["properties"].is_object(), "{kind} has no fields");
        for Sample { path, values } in samples(&spec_schema, "spec") {
            let plan = plan_of(object, &spec_schema, &values);
            if !names(&plan, &path) {
                silent.push(format!("{kind} {path}: {plan}"));
            }
            let same = [values[1].clone(), values[1].clone()];
            assert_eq!(plan_of(object, &spec_schema, &same), Plan::default(), "{kind} {path}");
            checked += 1;
        }
    }
    assert!(silent.is_empty(), "no line names these fields:\n{}", silent.concat());
    assert!(checked > 350, "the walk found only {checked} fields");
}
