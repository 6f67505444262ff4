//! A node's operations: the port with `/healthz`, `/report`, `/metrics`, `/logspec` and `/version`,
//! the set-up of logging, and private files. Other crates register their health checks ([`health::Health`])
//! and metrics here.
//!
//! Paths and JSON are those of Fabric's operations service, so that its dashboards and probes
//! work unchanged.

pub mod certificates;
pub mod channel_states;
pub mod escape;
pub mod health;
pub mod logging;
pub mod logspec;
pub mod metrics;
pub mod open_files;
pub mod private;
pub mod report;
pub mod rotate;
pub mod service;
pub mod terminal;
pub mod version;
pub mod volume;
pub mod yaml_file;

pub use weft_rpc::field;
