//! Keys, signatures, hashes and X.509 certificates of the ledger.
//!
//! This crate owns all handling of key material and certificate encodings: it creates and reads
//! keys, signs and verifies by the network's rule (ECDSA over SHA-256, DER, low-S; or SM2), and reads and
//! issues certificates, requests and revocation lists. It does no I/O and reads no clock: callers
//! pass a [`Timestamp`].
//!
//! Whether a certificate is *trusted* (chains, validity at a time, revocation, roles) is decided in
//! the `msp` crate.
//!
//! Hashes are reached through a [`Suite`] and keys through a [`KeyAlgorithm`], so that further ones
//! are added variants and change no caller. A [`PrivateKey`] signs through a [`Signer`],
//! which may keep the key outside of the process.

mod algorithm;
pub mod batch;
pub mod ca;
pub mod cert;
mod constraints;
pub mod crl;
pub mod csr;
pub mod der;
mod digest;
pub mod fingerprint;
mod go;
pub mod hash;
mod identifier;
pub mod key;
pub mod name;
mod parsed;
pub mod pem;
pub mod random;
pub mod reference;
mod scheme;
#[cfg(feature = "seeded")]
pub mod seeded;
mod signer;
pub mod suite;
pub mod time;
mod usage;
mod x509;

pub use algorithm::{KeyAlgorithm, sm2};
pub use ca::{
    ATTRIBUTES, CaError, CaProfile, CertificateAuthority, LeafProfile, LeafUsage,
    RevokedCertificate, Validity,
};
pub use cert::{Certificate, CertificateError, Reading};
pub use crl::{Crl, CrlEntry, CrlError};
pub use csr::{Csr, CsrError};
pub use digest::{Digest, DigestError};
pub use go::signature::trimmed_signature;
pub use hash::{Hasher, IdentifierHash, sha256, sha256_parts, tls_certificate_hash};
pub use key::{PrivateKey, PublicKey};
pub use name::{Name, SubjectAltName};
pub use random::{RandomError, random_bytes};
pub use scheme::{RsaScheme, Scheme};
pub use signer::{KeyError, SignError, SignatureError, Signer};
pub use suite::Suite;
pub use time::{Timestamp, TimestampError};
/// With 0, AWS-LC verifies all P-256 signatures and computes all [fingerprints](fingerprint).
///
pub use weft_curve::limit_tables as limit_key_tables;
