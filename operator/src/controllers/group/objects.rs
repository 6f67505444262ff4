//! The objects of a group on their way to the API server.

use weft_objects::group::{self, Existing, GroupSpec, Planned};

use super::cas::Cas;

/// What a group should have. `S` is the stage: [`Objects::plan`] makes `Objects<Planned>`, and nothing but
/// [`super::apply::apply`] makes `Objects<Applied>` of them, which a status is computed from.
#[derive(Debug)]
pub struct Objects<S> {
    /// The group.
    pub spec: GroupSpec,
    /// Its CAs.
    pub cas: Cas,
    /// The planned objects, or those that were applied.
    pub stage: S,
}

impl Objects<Planned> {
    /// Builds all objects of a group. `node_image` is that of nodes whose spec names none.
    pub fn plan(spec: GroupSpec, cas: Cas, existing: &Existing, node_image: &str) -> Self {
        let stage = group::plan(&spec, cas.parts(), existing, node_image);
        Objects { spec, cas, stage }
    }
}
