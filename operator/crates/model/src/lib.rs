//! What a manifest means. Pure, but that new keys are drawn at random.
//!
//! - [`manifest`]: files of YAML or JSON documents, read into the kinds.
//! - [`validate()`]: every rule checked; the [`Network`] that results has parsed types, and
//!   nothing after it checks again.
//! - [`changes()`]: what a new manifest may not change of the network's last one.
//! - [`addresses`]: the public addresses of nodes.
//! - [`pki`]: which certificates a network needs, and when each is renewed.
//! - [`bundle`]: an MSP without keys, as the data of a ConfigMap.
//! - [`names`]: the names, labels, ports and paths that a network has in a cluster.
//! - [`channel_config`]: a channel's genesis block, and the next change of its config.
//! - [`sharing`]: what a manifest says about a channel's other owners.
//! - [`membership`]: the invitation and the answer by which a company joins a channel.
//! - [`links`]: which links to brokers and contracts have TLS.
//! - [`node_settings`]: a node's settings file with the manifest's overrides.
//! - [`console`]: the settings file of a console.
//! - [`text`]: pieces of user-facing sentences.

pub mod addresses;
pub mod bundle;
mod changes;
pub mod channel_config;
mod consensus;
pub mod console;
mod console_spec;
pub mod links;
pub mod manifest;
mod member;
pub mod membership;
pub mod names;
mod network;
pub mod node_settings;
pub mod pki;
mod place;
mod problem;
pub mod quantity;
mod running;
pub mod sharing;
pub mod storage;
pub mod text;
mod validate;

pub use changes::{Fixed, changes, fixed, refusals};
pub use consensus::{Bft, Consensus, Kafka, Quorum, Raft, Stake};
pub use network::{
    Batch, Certificates, Chaincode, Channel, Collection, Endorsement, Link, Network, NodeKind,
    Ordering, Organization, Program, SnapshotJoin, crypto_of, suite_of,
};
pub use place::{Place, SOURCE_NEEDS_MACHINE, misplaced};
pub use problem::{ObjectId, Problem, Problems, Remedy};
pub use running::keep_consensus;
pub use validate::{RESERVED_NAME, admissible, check, inherit_node, validate};
pub use weft_msp::policy::application::DEFAULT_ENDORSEMENT;
