//! What a certificate is to contain, whichever writer encodes it.

use std::time::Duration;

use crate::cert::Certificate;
use crate::key::PublicKey;
use crate::name::{Name, SubjectAltName};
use crate::time::Timestamp;

/// The validity period of a certificate, both ends included, in whole seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    /// Start.
    pub not_before: Timestamp,
    /// End.
    pub not_after: Timestamp,
}

impl Validity {
    /// How long before it is issued a certificate becomes valid: clocks differ.
    const BACKDATE: Duration = Duration::from_secs(5 * 60);

    /// That of a certificate which is issued `now`.
    #[must_use]
    pub fn starting(now: Timestamp, lifetime: Duration) -> Self {
        Self {
            not_before: now.saturating_sub(Self::BACKDATE),
            not_after: now.saturating_add(lifetime),
        }
    }

    /// The part in which `issuer` is valid too.
    #[must_use]
    pub fn within(self, issuer: &Certificate) -> Self {
        Self {
            not_before: self.not_before.max(issuer.not_before()),
            not_after: self.not_after.min(issuer.not_after()),
        }
    }
}

/// The contents of a CA's certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CaProfile {
    /// Subject.
    pub name: Name,
    /// Validity.
    pub validity: Validity,
    /// How many CAs may follow below; `None` is no limit.
    pub max_path_len: Option<u8>,
}

/// The purpose of a leaf certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LeafUsage {
    /// Signing on the ledger (the MSP's signcerts): digitalSignature.
    Identity,
    /// Either side of a TLS connection: digitalSignature, serverAuth and clientAuth.
    Tls,
    /// The second of TLCP's two certificates (GB/T 38636-2020, 6.4.5.3): keyEncipherment,
    /// dataEncipherment and keyAgreement, and never a signature.
    Encryption,
}

/// The contents of a leaf certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeafProfile {
    /// Subject; its units carry the role (`client`, `peer`, `orderer`, `admin`).
    pub name: Name,
    /// Subject alternative names; TLS certificates need the host names of their server.
    pub sans: Vec<SubjectAltName>,
    /// Purpose.
    pub usage: LeafUsage,
    /// Validity.
    pub validity: Validity,
    /// What contracts may ask about the subject: the value of the extension that fabric-ca writes
    /// ([`ATTRIBUTES`](super::ATTRIBUTES)), a JSON object; empty for none.
    pub attributes: Vec<u8>,
}

/// What a certificate is for, which decides its extensions.
#[derive(Clone, Copy)]
pub(super) enum Role<'a> {
    Ca(&'a CaProfile),
    Leaf(&'a LeafProfile),
}

/// The parts of a TBSCertificate (RFC 5280, 4.1) that differ between certificates.
pub(super) struct ToBeSigned<'a> {
    pub(super) issuer: &'a [u8],
    pub(super) subject: &'a [u8],
    pub(super) validity: Validity,
    pub(super) key: &'a PublicKey,
    pub(super) authority_key_id: Vec<u8>,
    pub(super) role: Role<'a>,
}
