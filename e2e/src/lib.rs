//! A harness for tests with real processes on loopback.
//!
//! [`LocalNetwork`] is what `weft up` makes, in a folder of its own; it stops its processes
//! when it is dropped. [`load`] keeps transactions coming and remembers which of them were
//! acknowledged, so that a test can ask for every one of them afterwards.
//!
//! [`proxy`] stands in front of a node and makes its links slow, silent or cut.
//!
//! [`script`] is the language of a contract for tests, `weft-scripted-contract`.
//!
//! [`cluster`] is the same for pods: namespaces of a Kubernetes cluster and the operator in it.
//!
//! With `WEFT_SUITE=GM` both start GM networks ([`in_suite`]).
//!
//! The programs are those beside the test's own: build `weft-node`, `weft` and
//! the sample contracts first (`make test` does).

pub mod cluster;
pub mod load;
mod network;
pub mod page;
mod plain_http;
pub mod proxy;
pub mod script;
mod suite;

pub use network::{LocalNetwork, connection, programs};
pub use plain_http::http_client;
pub use suite::{in_suite, skips_gm, suite};
