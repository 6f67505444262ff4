//! The directory of a local network: where its files are, what they record, and who may change them.

pub mod copies;
pub(crate) mod deletion;
pub(crate) mod instance;
pub(crate) mod journal;
pub mod layout;
pub(crate) mod lock;
pub mod records;
pub mod state;
