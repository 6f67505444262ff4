//! A channel of several owners: what one of them proposes, signs and sends. Pure.
//!
//! The ledger is the truth. An owner writes its own part of the config with its own signature. All
//! else changes by proposal, and only an edit of the manifest or a person's decision proposes.
//!
//! One turn of an owner has two steps. [`Review::of`] compares manifest, record and ledger.
//! [`decide`] adds what the others have said, and returns what this owner says and sends.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`record`] | whether a setting was edited or merely lags |
//! | [`settings`] | the shared settings, as manifest and ledger have them |
//! | [`review`] | which of them were edited, and the change that each edit asks for |
//! | [`contest`] | an own change that somebody keeps undoing |
//! | [`change`] | a change apart from its config, and when it is provably the same |
//! | [`docket`] | the open proposals, read from the members' statements |
//! | [`seating`] | an owner's next change of the consenters |
//! | [`consent`] | what a standing consent covers |
//! | [`lockout`] | changes after which nobody could administer the channel |
//! | [`unusual`] | what an admission contains beyond a standard one |
//! | `approvals` | what people have decided, and how long an approval counts |
//! | [`turn`] | the owner's stance on each proposal |
//! | [`pending`] | what the owner waits for after its turn |
//! | [`collected`] | signatures that were collected in files |
//! | [`exclusion`] | an owner that the other owners' orderers refuse |
//! | [`statements`] | the newest statement of each member, and this owner's next ones |
//! | [`definitions`] | the same for chaincodes' definitions, which are approved on the ledger |
//! | [`words`] | what a proposed definition changes |
//! | [`ledger_spec`] | a config as a manifest would write it |
//! | [`lines`] | the lines that bring a manifest up to the ledger |
//! | [`risks`] | changes that leave too few endorsers or administrators |
//! | [`tolerance`] | whose failure a channel survives |

mod approvals;
pub mod change;
pub mod collected;
pub mod consent;
pub mod contest;
pub mod definitions;
pub mod docket;
pub mod exclusion;
#[cfg(test)]
pub(crate) mod fixture;
pub mod ledger_spec;
pub mod lines;
pub mod lockout;
pub mod pending;
pub mod record;
pub mod review;
pub mod risks;
pub mod seating;
pub mod settings;
pub mod statements;
pub mod tolerance;
pub mod turn;
pub mod unusual;
pub mod words;

pub use review::Review;
pub use turn::{Decided, Turn, decide};

#[cfg(test)]
mod tests;
