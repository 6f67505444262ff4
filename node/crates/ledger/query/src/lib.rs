//! Rich queries: CouchDB's Mango language, as a Fabric peer on CouchDB answers it.
//!
//! This crate owns the meaning of a query: which values match, in which order they come, which
//! index is used, and what its entries and bookmarks look like. Storage belongs to a [`Source`], and
//! time is an input.
//!
//! A [`Query`] is parsed, then a [`Search`] plans it against the [`IndexDefinition`]s at hand and
//! reads its results one by one. [`memory::find`] does all of that for values in memory.
//!
//! # Sources of the rules
//!
//! Selectors, the choice of an index and bookmarks follow CouchDB 3.3 (`src/mango`), with
//! `$beginsWith` of 3.4. What Fabric adds follows its `statecouchdb` package: it sorts the fields
//! of queries and values, reads stored numbers as 64-bit floats, ignores `limit`, and asks in
//! batches. Surprising rules are kept, because peers of both kinds must endorse the same bytes.
//! `docs/reference/compatibility.md` lists the differences.

#![deny(rustdoc::broken_intra_doc_links)]

mod bookmark;
mod collate;
mod document;
mod error;
mod field;
mod index;
mod json;
mod limits;
pub mod memory;
mod pattern;
mod plan;
mod query;
mod search;
mod selector;

pub use collate::KEY_FORM;
pub use document::{
    MAX_DOCUMENT_BYTES, RefusedWrite, check_couchdb_write, couchdb_form, couchdb_range_bookmark,
};
pub use error::{QueryError, SourceError};
pub use index::{IndexDefinition, IndexError, entries_of};
pub use limits::{Dialect, Limits};
pub use plan::{Span, chosen_index};
pub use query::Query;
pub use search::{Page, Row, Search, Source};
