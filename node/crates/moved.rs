//! A crate at the path that it had up to release 5e2aab0c, such as `node/crates/types`. It
//! re-exports the real crate, so both paths name the same types. A symbolic link would not do:
//! Cargo takes it for a second package with the same name and version, and refuses that.
//!
//! The real crates and `weft-client` and `weft-contract` have version 0.1.2, whatever the release,
//! and these forwarding packages 0.1.1:
//!
//! - `cargo add --path` wrote `version = "0.1.0"` into users' manifests, and both must match that.
//! - A lock file tells two packages with one name apart only by their versions.
//! - A git dependency finds both packages and takes the higher version, which must be the real one.

pub use moved::*;
