//! Transport between nodes: TLS with certificates and roots that can be replaced while connections
//! are open, gRPC and HTTPS listeners with limits, connections to other nodes, and the logic of the
//! Deliver service that orderers and peers share.
//!
//! The crates with the services give meaning to the calls. A node uses four parts:
//!
//! 1. [`tls::ReloadingTls`] holds the node's TLS certificate and the two root sets.
//! 2. [`server::GrpcServer`] and [`https::HttpsServer`] serve over it; every request carries a
//!    [`listen::PeerInfo`] extension with the client's certificate. A [`budget::Budget`] bounds the
//!    memory, calls and connections of its callers.
//! 3. [`connect::ChannelPool`] provides lazy, reconnecting channels to other nodes.
//! 4. [`deliver::DeliverService`] serves Deliver streams from any chain of blocks.

pub mod budget;
mod caller;
pub mod clock;
mod coalesce;
pub mod connect;
pub mod contacts;
mod deadline;
pub mod deliver;
pub mod field;
mod holder;
pub mod https;
pub mod listen;
pub mod metrics;
mod missing;
pub mod outbox;
pub mod probe;
mod round_trips;
pub mod sample;
pub mod server;
mod shortcut;
pub mod tls;
mod window;

pub use deadline::Deadline;
pub use round_trips::RoundTrips;
