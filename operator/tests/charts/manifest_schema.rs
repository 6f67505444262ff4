//! `docs/manifest.schema.json`, which `weft schema` prints: the JSON Schema of a manifest's documents.
//!
//! `weft` embeds the file and does not derive it, because it is built without the types of
//! Kubernetes and without the kinds that only a cluster has.

use serde_json::{Map, Value, json};
use weft_api::{API_VERSION, patterns};

use crate::check_or_write;
use crate::schema::plain;

#[test]
fn the_schema_of_manifests_is_that_of_the_kinds() {
    let schema = serde_json::to_string_pretty(&manifest_schema()).unwrap();
    check_or_write("docs/manifest.schema.json", &(schema + "\n"));
}

/// Like `weft validate`, it accepts empty documents, lists and objects of other API groups.
fn manifest_schema() -> Value {
    let definitions: Map<String, Value> = weft_api::crds().iter().map(definition).collect();
    let kinds: Vec<&String> = definitions.keys().collect();
    let is_ours = json!({"pattern": "^weft[.]dev/"});
    let is_list = json!({"pattern": "List$"});
    let known_kind = json!({"properties": {
        "apiVersion": {"enum": [API_VERSION]},
        "kind": {"enum": kinds},
    }});
    let mut rules = vec![
        rule(&json!({}), &is_list, &json!({"properties": {"items": {"items": {"$ref": "#"}}}})),
        rule(&is_ours, &json!({"not": is_list}), &known_kind),
    ];
    for kind in &kinds {
        let object = json!({"$ref": format!("#/definitions/{kind}")});
        rules.push(rule(&is_ours, &json!({"const": kind}), &object));
    }
    json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Weft manifest",
        "description": "One document of a manifest. `weft validate` also checks the rules that concern several fields or objects.",
        "type": ["object", "null"],
        "required": ["apiVersion", "kind"],
        "properties": {
            "apiVersion": {"type": "string", "examples": [API_VERSION]},
            "kind": {"type": "string", "examples": kinds},
        },
        "allOf": rules,
        "definitions": definitions,
    })
}

/// A schema that applies to the documents whose `apiVersion` and `kind` match.
fn rule(api_version: &Value, kind: &Value, then: &Value) -> Value {
    let condition = json!({
        "type": "object",
        "required": ["apiVersion", "kind"],
        "properties": {"apiVersion": api_version, "kind": kind},
    });
    json!({"if": condition, "then": then})
}

/// The kind of a CustomResourceDefinition, and the schema of its objects.
fn definition(crd: &impl serde::Serialize) -> (String, Value) {
    let crd = serde_json::to_value(crd).unwrap();
    let object = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    let label = json!({"type": "string", "pattern": patterns::LABEL_VALUE, "maxLength": 63});
    let schema = json!({
        "description": object["description"],
        "type": "object",
        "required": ["metadata", "spec"],
        "additionalProperties": false,
        "properties": {
            "apiVersion": {"type": "string"},
            "kind": {"type": "string"},
            "metadata": {
                "type": "object",
                "required": ["name"],
                "properties": {
                    "name": {"type": "string", "minLength": 1},
                    "namespace": {"type": "string"},
                    "labels": {"type": "object", "additionalProperties": label},
                    "annotations": {"type": "object", "additionalProperties": {"type": "string"}},
                },
            },
            "spec": plain(&object["properties"]["spec"]),
            "status": {"description": "Written by the operator; ignored in a manifest."},
        },
    });
    (crd["spec"]["names"]["kind"].as_str().unwrap().to_owned(), schema)
}
