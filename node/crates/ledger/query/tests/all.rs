//! The crate's tests, as one program. A real CouchDB judges the rules in the tests of `weft-ledger`;
//! these cover what it cannot judge, and hold on a machine without it.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod common;

mod couchdb_form;
mod indexes;
mod limits;
mod selectors;
