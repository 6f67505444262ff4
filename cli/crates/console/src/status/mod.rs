//! How a channel's nodes are: [`survey`] asks them, `probe` their contracts, and [`health`] says what
//! follows from that. [`proposals`] reads what the channel's owners propose.

pub(crate) mod health;
mod history;
mod probe;
pub(crate) mod proposals;
pub(crate) mod survey;
