//! The board, a service of peers and orderers: the [statements](weft_config::statement) of a channel's
//! members, in memory. It reads nothing of a channel but its config, so it also serves while nothing
//! can be ordered or endorsed.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `store` | which statements a node keeps and returns; pure |
//! | `sources` | the orderers that an administrator names for a node that is behind; pure |
//! | `service` | `weft.board.Board`: who may read, and who may post |
//! | `metrics` | what the store contains |
//!
//! A node that restarts has an empty board. Its owner posts everything again in its next turn.

mod metrics;
mod service;
mod sources;
mod store;

pub use service::{BoardParts, BoardService, Host};
pub use sources::{SuggestedOrderer, Suggestion};
pub use store::{Refusal, Store};
