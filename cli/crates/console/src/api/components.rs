//! Where a document keeps its named schemas.

pub(super) const SCHEMAS: &str = "/components/schemas";

/// The `$ref` of a component.
pub(super) fn reference(name: &str) -> String {
    format!("#{SCHEMAS}/{name}")
}
