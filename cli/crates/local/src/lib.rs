//! A network as processes on this machine: `weft up`.
//!
//! [`Runner`] takes a validated [`weft_model::Network`] from nothing to ready: certificates,
//! nodes, channels, chaincodes. Each module uses only those above it in this table.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`process`] | child processes, their logs, and the ports that they hold |
//! | [`directory`] | the network's directory: its layout, its records and its lock |
//! | [`manifest`] | reading the manifest, and what of it runs here |
//! | `project` | a contract's files: which they are, their build, their package |
//! | [`nodes`] | the nodes' names, addresses and settings, and their reports |
//! | [`certificates`] | CAs, keys and certificates on disk |
//! | [`network`] | the manifest together with its directory, which all steps work on |
//! | `node_control` | starting, restarting and restoring nodes; CA servers and rollovers |
//! | [`channels`] | the driver of a channel |
//! | `contracts` | deploying, replacing and scaling a contract |
//! | `turns` | what a supervisor does on channels with other owners |
//! | `runner` | the order of the steps in a run, its plan, and its undoing |
//! | `supervisor` | keeping programs running, and `--watch` |
//! | [`checkpoint`] | copies of a network, to which it can go back |

pub mod certificates;
pub mod channels;
pub mod checkpoint;
mod contracts;
pub mod directory;
mod error;
pub mod files;
pub mod manifest;
pub mod network;
mod node_control;
pub mod nodes;
pub mod process;
pub mod progress;
mod project;
mod runner;
pub mod shell;
mod supervisor;
mod turns;
mod wait;

pub use channels::agreement::find_forks;
pub use contracts::environment::text as environment_text;
pub use error::state::StateError;
pub use error::{LocalError, Unready};
pub use manifest::{
    CollectionsError, DEFAULT_MANIFEST, LocalManifest, SCHEMA_FILE, check_links, check_objects,
    describe, folder_of, read_collections, read_manifest, read_manifest_for, read_networks,
    read_objects,
};
pub use network::UpOptions;
pub use project::packing::{check_directories, index_files};
pub use runner::Runner;
pub use supervisor::watch::report_manifest_changes;
pub use supervisor::{End, SUPERVISOR, down, leave_supervisor, supervise};
