//! Visits the schemas of a document.

use serde_json::Value;

use crate::api::components::SCHEMAS;

/// Keywords whose value is a schema, or a list of schemas.
const NESTING: [&str; 7] =
    ["items", "prefixItems", "additionalProperties", "oneOf", "anyOf", "allOf", "then"];

/// Visits every schema, each after those that it contains.
pub(super) fn visit_document(document: &mut Value, visit: &mut dyn FnMut(&mut Value)) {
    visit_bodies(document, visit);
    for operation in operations(document) {
        for parameter in members(operation.get_mut("parameters")) {
            visit_holders(parameter, visit);
        }
    }
}

/// The same without the schemas of parameters.
pub(super) fn visit_bodies(document: &mut Value, visit: &mut dyn FnMut(&mut Value)) {
    for schema in members(document.pointer_mut(SCHEMAS)) {
        visit_schema(schema, visit);
    }
    for operation in operations(document) {
        for name in ["requestBody", "responses"] {
            members(operation.get_mut(name)).for_each(|part| visit_holders(part, visit));
        }
    }
}

fn operations(document: &mut Value) -> impl Iterator<Item = &mut Value> {
    members(document.get_mut("paths")).flat_map(|path| members(Some(path)))
}

/// Visits the `schema` of `part`, or else those of its members.
fn visit_holders(part: &mut Value, visit: &mut dyn FnMut(&mut Value)) {
    match part.get_mut("schema") {
        Some(schema) => visit_schema(schema, visit),
        None => members(Some(part)).for_each(|member| visit_holders(member, visit)),
    }
}

fn visit_schema(schema: &mut Value, visit: &mut dyn FnMut(&mut Value)) {
    for (keyword, value) in schema.as_object_mut().into_iter().flatten() {
        let is_nesting = NESTING.contains(&keyword.as_str());
        // Generators know this one boolean.
        let is_closed = keyword == "additionalProperties" && *value == false;
        if keyword == "properties" || (is_nesting && value.is_array()) {
            members(Some(value)).for_each(|member| visit_schema(member, visit));
        } else if is_nesting && !is_closed {
            visit_schema(value, visit);
        }
    }
    visit(schema);
}

/// The values of an object or an array.
pub(super) fn members(value: Option<&mut Value>) -> Box<dyn Iterator<Item = &mut Value> + '_> {
    match value {
        Some(Value::Object(fields)) => Box::new(fields.values_mut()),
        Some(Value::Array(items)) => Box::new(items.iter_mut()),
        _ => Box::new(std::iter::empty()),
    }
}
