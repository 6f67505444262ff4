//! A network as processes on this machine: `weft up`.
//!
//! [`Runner`] takes a validated [`weft_model::Network`] from nothing to ready: certificates,
//! nodes, channels, chaincodes. Everything lives in one folder ([`layout`]); everything that
//! must stay the same from run to run is in its record ([`state`]).

pub mod access;
mod addresses;
mod agreement;
mod amending;
mod answering;
mod archives;
mod building;
mod built;
mod ca_server;
mod chaincodes;
mod channels;
pub mod checkpoint;
pub mod connection;
pub mod copies;
mod decisions;
mod deferred;
mod defining;
mod deletion;
mod earlier;
mod editing;
mod environment;
mod error;
pub mod evidence;
mod exclusions;
pub mod expiry;
pub mod files;
pub mod hangs;
mod held;
mod indexes;
mod instance;
mod issuing;
mod journal;
pub mod layout;
mod ledgers;
mod lock;
pub mod logs;
mod manifest;
pub mod material;
mod members;
mod news;
pub mod nodes;
pub mod overview;
pub mod owners;
mod packing;
pub mod peer_contracts;
mod planning;
pub mod process;
mod programs;
pub mod progress;
mod project_build;
mod quorum;
pub mod reach;
pub mod records;
mod refused_ca;
mod replacing;
mod restore;
mod rollover;
mod runner;
mod scaling;
mod shared_channels;
pub mod shell;
mod sources;
mod standing;
mod starting;
pub mod state;
mod supervise;
mod turn;
mod turns;
mod undoing;
mod unused_indexes;
mod wait;
mod watch;

pub use agreement::find_forks;
pub use chaincodes::ChaincodeChanges;
pub use channels::ChannelChanges;
pub use environment::text as environment_text;
pub use error::{LocalError, Unready};
pub use manifest::{
    CollectionsError, DEFAULT_MANIFEST, LocalManifest, SCHEMA_FILE, check_links, check_objects,
    describe, folder_of, read_collections, read_manifest, read_networks, read_objects,
};
pub use packing::{check_directories, index_files};
pub use runner::{Runner, UpOptions};
pub use supervise::{End, SUPERVISOR, down, leave_supervisor, supervise};
pub use watch::report_manifest_changes;
