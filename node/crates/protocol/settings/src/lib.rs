//! Settings of an orderer, a peer, a CA server and a remote signer.
//!
//! Owns the shape of the node's YAML file (camelCase keys, unknown keys refused), the defaults, the
//! environment overrides and the checks between fields. It opens no file: the caller passes the
//! YAML text and the environment, so that the operator can write the same types that the node
//! reads.
//!
//! ```
//! use weft_settings::{PeerSettings, Settings};
//!
//! let yaml = "
//! msp: { id: Org1MSP, dir: /etc/weft/msp }
//! externalAddress: peer0.org1.example:7051
//! tls: { cert: tls/server.crt, key: tls/server.key, rootCas: [tls/ca.crt] }
//! dataDir: /var/lib/weft
//! ";
//! let env = [("WEFT_LIMITS_MAX_CONNECTIONS".to_owned(), "64".to_owned())];
//! let settings = PeerSettings::load(yaml, env.into_iter())?;
//! assert_eq!(settings.limits.max_connections, 64);
//! # Ok::<(), weft_settings::SettingsError>(())
//! ```

mod addresses;
mod builders;
mod ca;
pub mod duration;
mod error;
pub mod fabric;
pub mod key_tables;
mod load;
mod orderer;
mod peer;
mod pruning;
mod shared;
mod signer;
mod validate;

pub use addresses::{AddressOverride, Way};
pub use builders::{ExternalBuilder, SandboxMode, SourceMode, SourcePackages};
pub use ca::{Bootstrap, Ca, CaSettings, IssuingPolicy};
pub use error::{Problem, SettingsError};
pub use load::{Settings, ignored_overrides, override_names};
pub use orderer::{
    Batching, Cluster, Kafka, KafkaSasl, KafkaTls, KeyPair, Mining, OrdererLimits, OrdererSettings,
    Participation, RaftOverrides, Recovery, Replication, SaslMechanism,
};
pub use peer::{
    Chaincode, DeliverClient, DeliverMode, Discovery, Encryption, EncryptionScope, Gateway,
    KnownPeer, LedgerOptions, PeerLimits, PeerSettings, PrivateData, Validation,
};
pub use pruning::{Archive, ArchiveAzure, ArchiveBucket, ArchiveGcs, Keep};
pub use shared::{
    Backup, ClientAuth, Keepalive, Limits, LogFile, LogFormat, Logging, Msp, Operations,
    OperationsTls, Storage, Tls,
};
pub use signer::{SignerKey, SignerSettings, SignerToken, SignerVault};
