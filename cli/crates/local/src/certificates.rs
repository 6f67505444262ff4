//! CAs, keys and certificates of a local network, and connections that use them.

pub mod access;
pub mod expiry;
pub(crate) mod issuing;
pub mod material;
