//! Why a network's record cannot be used.

use weft_base::format::JsonError;
use weft_model::addresses::AddressTaken;

use crate::files::FileError;

/// Why the record cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    /// The file cannot be read or written.
    #[error("failed to read or write the network's record")]
    File(#[source] FileError),
    /// The file is not what this program wrote, or has a newer format.
    #[error("failed to read the network's record {path}: {source}")]
    Json {
        /// The file.
        path: String,
        /// Where and why.
        #[source]
        source: JsonError,
    },
    /// Every port of the range is taken.
    #[error("no free port from {} to {}", .0.start, .0.end)]
    NoPort(std::ops::Range<u16>),
    /// The manifest gives a port to two.
    #[error("port {port} is wanted for {one} and for {other}; give one of them another port")]
    SamePort {
        /// The port.
        port: u16,
        /// Node and purpose.
        one: String,
        /// The other one's.
        other: String,
    },
    /// The manifest gives an orderer the former address of another.
    #[error(transparent)]
    AddressTaken(AddressTaken),
    /// An orderer cannot move.
    #[error(
        "{node} has port {found} since its first start, and the channels' configs name it: it cannot move to {wanted}; keep the port, or delete the network with `weft down --delete` and start a new one"
    )]
    PortFixed {
        /// The orderer.
        node: String,
        /// The port that it has.
        found: u16,
        /// The port that the manifest wants.
        wanted: u16,
    },
    /// An orderer cannot move to another address.
    #[error(
        "the channels' configs name {node} at {found}: it cannot move to {wanted}; keep the host of `listen`, or delete the network with `weft down --delete` and start a new one"
    )]
    HostFixed {
        /// The orderer.
        node: String,
        /// The host that it has.
        found: String,
        /// The host that the manifest wants.
        wanted: String,
    },
}
