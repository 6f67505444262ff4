//! Rewrites an OpenAPI document into the part of 3.1 from which generators make working clients. It
//! describes the same requests and answers afterwards.

mod forms;
mod names;
mod walk;

use serde_json::Value;

use self::walk::{visit_bodies, visit_document};

pub(super) fn rewrite(document: &mut Value) {
    names::separate(document);
    visit_document(document, &mut forms::simplify);
    // A parameter takes any `uint64`, which `int64` would deny.
    visit_bodies(document, &mut forms::size_number);
    names::name_constants(document);
}

#[cfg(test)]
mod tests;
