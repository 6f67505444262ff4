//! The layout and meaning of an MSP directory. It does no I/O: the `msp-folder` crate reads
//! directories.
//!
//! The layout is Fabric's (msp/configbuilder.go):
//!
//! | Entry | Contents |
//! | --- | --- |
//! | `cacerts/` | root certificates; at least one |
//! | `intermediatecerts/` | intermediate certificates |
//! | `admincerts/` | certificates of administrators, where no unit stands for them |
//! | `crls/` | revocation lists |
//! | `tlscacerts/`, `tlsintermediatecerts/` | the same for TLS |
//! | `config.yaml` | organizational units, among them those that stand for roles |
//! | `signcerts/` | the certificate of the identity itself; one |
//! | `keystore/` | its private key, possibly among others |
//!
//! All but `cacerts`, and `signcerts` and `keystore` for a signing identity, may be missing.

mod definition;
pub mod entry;
mod layout;
mod units;

pub use definition::{ConfigText, DefinitionError, FolderPems, define, parse_config};
pub use layout::{FolderFile, FolderParts, layout};
pub use units::{NodeOus, OuIdentifier};
