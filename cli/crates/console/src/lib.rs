//! `weft console`: web pages, an HTTP API and a SQL index of a ledger. It speaks only Fabric's
//! protocols, so it works on networks of Weft and of Fabric.
//!
//! For each channel, `follow` writes verified blocks into the [index](weft_index), `status` asks the
//! nodes how they are, and `deliveries` posts webhooks. `supervise` starts these.
//!
//! A request passes `guard`, which checks `Host` and `Origin`, the rate, and who is asking. `scope`
//! then decides by `access` what that person may do on the channel. The `operations` are all that can
//! be asked; `api` serves them as JSON, and `pages` as HTML and CSV.

mod access;
mod api;
mod app;
pub mod backup;
mod channel;
mod counters;
mod database;
mod deliveries;
mod erasure;
mod error;
mod feed;
mod files;
mod fill;
mod follow;
#[doc(hidden)]
pub mod fuzzing;
mod gather;
mod guard;
mod lacking;
mod leases;
mod login;
mod metrics;
mod network;
mod operations;
mod origins;
mod outbound;
mod pages;
mod problem;
mod profile;
mod rate;
mod retention;
mod running;
mod scope;
mod server;
mod sessions;
mod status;
mod supervise;
mod upload;

pub use erasure::{ERASED_METRIC, erased_in_file};
pub use error::ConsoleError;
pub use files::read_settings;
pub use gather::{GatherError, Gatherer};
pub use network::ProfileSource;
pub use profile::{Credentials, Node, Profile};
pub use server::{Console, Options, Paused};
