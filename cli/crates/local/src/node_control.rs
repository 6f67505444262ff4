//! Starts, restarts, restores and stops a network's nodes and CA servers, and changes their CAs.

pub(crate) mod ca_server;
pub(crate) mod refused_ca;
pub(crate) mod restarts;
pub(crate) mod restore;
pub(crate) mod rollout;
pub(crate) mod rollover;
mod starting;
