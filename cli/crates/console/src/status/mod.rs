//! How a channel's nodes are: [`survey`] asks them, and [`health`] says what follows from that.

pub(crate) mod health;
mod history;
pub(crate) mod survey;
