//! The tests of TLS once more, with certificates of SM2 and so with RFC 8998 (`support::profile`).
#![allow(clippy::duplicate_mod)]

#[path = "handshake.rs"]
mod handshake;
#[path = "https.rs"]
mod https;
#[path = "revocation.rs"]
mod revocation;
#[path = "session.rs"]
mod session;
#[path = "tls.rs"]
mod tls;
