//! Chaincodes of a local network: the program and package of each organization, and the definition
//! that the channel's members agree on. [`deployment`] has the order of the steps.

mod answering;
pub(crate) mod changes;
pub(crate) mod definition;
pub(crate) mod deployment;
pub(crate) mod environment;
pub(crate) mod indexes;
pub(crate) mod program;
pub(crate) mod replacement;
pub(crate) mod scaling;
pub(crate) mod service;
pub(crate) mod source;
pub(crate) mod wanted;
