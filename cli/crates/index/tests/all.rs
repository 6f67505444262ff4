//! The tests of the index, in one program. They use SQLite; the console's tests run on both databases.

#![allow(clippy::unwrap_used, clippy::panic)]

mod backfill;
mod chain;
mod conflicts;
mod content;
mod filters;
mod ledger;
mod lists;
