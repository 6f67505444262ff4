//! The calls of the API, by subject.

pub(crate) mod affiliations;
pub(crate) mod certificates;
pub(crate) mod enrollment;
pub(crate) mod identities;
pub(crate) mod revocation;
