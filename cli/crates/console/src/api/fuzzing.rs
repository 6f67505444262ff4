//! The reader of a contract's schemas, for [`crate::fuzzing`].

use serde_json::Value;

use super::adopted::Components;
use crate::operations::metadata::functions_of;

pub(crate) fn schemas(metadata: &Value) {
    let components = Components::of(metadata);
    let parameters = functions_of(metadata).into_iter().flat_map(|function| function.parameters);
    let of_parameters = parameters.map(|parameter| components.adopt(&parameter.schema));
    for schema in of_parameters.chain(components.adopt_all().into_values()) {
        let target = schema["$ref"].as_str();
        assert!(target.is_none_or(|target| target.starts_with("#/")), "{schema}");
    }
}
