//! A contract's files in the user's project: which they are, their build, and their package.

pub(crate) mod build;
pub(crate) mod built;
pub(crate) mod packing;
pub(crate) mod sources;
mod unused_indexes;
