//! How a channel's nodes are: [`survey`] asks them, `verdict` judges their reports, `probe` asks their
//! contracts, and [`health`] says what follows. [`proposals`] reads what the channel's owners propose.

pub(crate) mod health;
mod history;
mod probe;
pub(crate) mod proposals;
pub(crate) mod survey;
mod verdict;
