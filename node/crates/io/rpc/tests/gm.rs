//! The tests of TLS once more, with certificates of SM2 and so with RFC 8998 (`support::profile`).
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod support;

mod handshake;
mod https;
mod namesakes;
mod revocation;
mod session;
mod tls;
