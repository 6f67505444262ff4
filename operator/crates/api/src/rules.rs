//! What a field's schema says beyond its type, as transforms for `#[schemars(transform = …)]`.
//!
//! The API server enforces all of it. Without one, `weft-model` reads the same schemas.

use schemars::Schema;
use schemars::transform::{Transform, transform_subschemas};
use serde_json::{Value, json};

use crate::patterns;

/// Keyword of rules in CEL.
pub const RULES: &str = "x-kubernetes-validations";
/// The rule of a field that keeps its first value.
const FIXED: &str = "self == oldSelf";
/// The rule of an ordering service whose consensus type stays, or changes within [`INTERCHANGEABLE`].
/// An owner that [has no orderers yet](is_ordered_elsewhere) is free to choose. A spec that names no type
/// means the one in the network's status, which a rule of the whole object compares.
pub(crate) const FIXED_ENGINE: &str = "!has(self.consensus) || !has(oldSelf.consensus) || \
    self.consensus == oldSelf.consensus || \
    [self.consensus, oldSelf.consensus].all(one, one in ['BFT', 'ProofOfStake']) || \
    (has(oldSelf.external) && oldSelf.replicas == 0 && !(has(oldSelf.shared) && oldSelf.shared))";
/// The rule of an ordering service whose MSP id stays, with the same exception.
pub(crate) const FIXED_ORDERER_MSP: &str = "self.mspId == oldSelf.mspId || \
    (has(oldSelf.external) && oldSelf.replicas == 0 && !(has(oldSelf.shared) && oldSelf.shared))";
/// The consensus types that may become each other.
const INTERCHANGEABLE: [&str; 2] = ["BFT", "ProofOfStake"];
/// Keyword of a value that is a number or text.
pub const NUMBER_OR_TEXT: &str = "x-kubernetes-int-or-string";

/// Whether a field may change from one value to another.
pub type Transition = fn(&Value, &Value) -> bool;

/// The meaning of a rule in CEL, if it is one about changes.
#[must_use]
pub fn transition(cel: &Value) -> Option<Transition> {
    match cel.as_str()? {
        FIXED => Some(|old, new| old == new),
        FIXED_ENGINE => Some(|old, new| {
            let is_named = |value: &Value| INTERCHANGEABLE.iter().any(|name| value == name);
            let (was, wanted) = (&old["consensus"], &new["consensus"]);
            let stays = was.is_null() || wanted.is_null() || was == wanted;
            stays || is_named(was) && is_named(wanted) || is_ordered_elsewhere(old)
        }),
        FIXED_ORDERER_MSP => {
            Some(|old, new| old["mspId"] == new["mspId"] || is_ordered_elsewhere(old))
        }
        _ => None,
    }
}

/// Whether an ordering service only names another owner's, so that nothing has used its own fields.
fn is_ordered_elsewhere(ordering: &Value) -> bool {
    ordering["external"].is_object() && ordering["replicas"] == 0 && ordering["shared"] != true
}

/// A rule in CEL, and what to say when it is broken.
pub(crate) fn rule(cel: &'static str, message: &'static str) -> impl Transform {
    move |schema: &mut Schema| add_rule(schema, json!({"rule": cel, "message": message}))
}

/// A rule of an object that is reported at one of its fields, such as `.mspId`.
pub(crate) fn rule_about(
    field: &'static str,
    cel: &'static str,
    message: &'static str,
) -> impl Transform {
    move |schema: &mut Schema| {
        add_rule(schema, json!({"rule": cel, "message": message, "fieldPath": field}));
    }
}

fn add_rule(schema: &mut Schema, rule: Value) {
    match schema.get_mut(RULES).and_then(Value::as_array_mut) {
        Some(rules) => rules.push(rule),
        None => drop(schema.insert(RULES.to_owned(), json!([rule]))),
    }
}

/// A field that keeps its first value.
pub(crate) fn fixed(message: &'static str) -> impl Transform {
    rule(FIXED, message)
}

/// An object whose optional `crypto` is neither added nor removed: the rule of a field is evaluated only
/// if both versions have it.
pub(crate) fn keeps_crypto(schema: &mut Schema) {
    rule("has(self.crypto) == has(oldSelf.crypto)", "crypto cannot be added or removed")
        .transform(schema);
}

/// A list whose elements are told apart by their `name`, each there once.
pub(crate) fn by_name(schema: &mut Schema) {
    schema.insert("x-kubernetes-list-type".to_owned(), "map".into());
    schema.insert("x-kubernetes-list-map-keys".to_owned(), json!(["name"]));
}

/// A list without repetition.
pub(crate) fn set(schema: &mut Schema) {
    schema.insert("x-kubernetes-list-type".to_owned(), "set".into());
}

/// Every amount of a resource is one that Kubernetes can read.
pub(crate) fn quantities(schema: &mut Schema) {
    if schema.get(NUMBER_OR_TEXT).is_some() {
        schema.insert("pattern".to_owned(), patterns::QUANTITY.into());
        schema.insert("description".to_owned(), "An amount such as `2`, `500m` or `512Mi`.".into());
    }
    transform_subschemas(&mut quantities, schema);
}

/// Names of variables are those that a container can have.
pub(crate) fn variables(schema: &mut Schema) {
    if let Some(name) = schema.pointer_mut("/items/properties/name").and_then(Value::as_object_mut)
    {
        name.insert("pattern".to_owned(), patterns::VARIABLE_NAME.into());
    }
}

/// Unsigned numbers by bounds: formats that only Rust has tell an API server nothing.
pub(crate) fn numbers(schema: &mut Schema) {
    let format = schema.get("format").and_then(Value::as_str).unwrap_or_default().to_owned();
    if format == "uint16" {
        schema.insert("format".to_owned(), "int32".into());
    }
    if format == "uint32" {
        schema.ensure_object().entry("maximum").or_insert(u32::MAX.into());
    }
    if matches!(format.as_str(), "uint32" | "uint64") {
        schema.insert("format".to_owned(), "int64".into());
    }
    transform_subschemas(&mut numbers, schema);
}
