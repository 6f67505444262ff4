//! Algorithm suites: the hash of a channel.

pub use crate::signer::Malleability;
use crate::{digest::Digest, hash::Hasher};

/// A hash, and the [kinds of keys](crate::KeyAlgorithm) that are used with it.
///
/// A channel's configuration names the suite of all hashes on its ledger. There is no default,
/// which would be wrong on some channel. To add one, add a variant and follow the compiler through this file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Suite {
    /// SHA-256. Keys are of P-256 by default, or of P-384 or Ed25519.
    P256Sha256,
    /// SM3, with keys of SM2: China's national cryptography (GM).
    Sm2Sm3,
}

impl Suite {
    /// All suites.
    pub const ALL: &[Self] = &[Self::P256Sha256, Self::Sm2Sm3];

    /// The suite's hash of `data`.
    #[must_use]
    pub fn hash(self, data: &[u8]) -> Digest {
        self.hash_parts([data])
    }

    /// The suite's hash of the concatenation of `parts`, without building it.
    #[must_use]
    pub fn hash_parts<P: AsRef<[u8]>>(self, parts: impl IntoIterator<Item = P>) -> Digest {
        let mut hasher = self.hasher();
        for part in parts {
            hasher.update(part.as_ref());
        }
        hasher.finish()
    }

    /// A computation of the suite's hash that takes its input piece by piece.
    #[must_use]
    pub fn hasher(self) -> Hasher {
        match self {
            Self::P256Sha256 => Hasher::sha256(),
            Self::Sm2Sm3 => Hasher::sm3(),
        }
    }

    /// The name of the suite's hash in the configurations of channels and MSPs.
    #[must_use]
    pub const fn hash_name(self) -> &'static str {
        match self {
            Self::P256Sha256 => "SHA256",
            Self::Sm2Sm3 => "SM3",
        }
    }

    /// The name of the hash's family in the configurations of MSPs.
    #[must_use]
    pub const fn hash_family(self) -> &'static str {
        match self {
            Self::P256Sha256 => "SHA2",
            Self::Sm2Sm3 => "SM3",
        }
    }

    /// The suite whose hash has this name ([`hash_name`](Self::hash_name)).
    #[must_use]
    pub fn with_hash(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|suite| suite.hash_name() == name)
    }

    /// The suite's user-facing name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::P256Sha256 => "P-256 with SHA-256",
            Self::Sm2Sm3 => "SM2 with SM3",
        }
    }
}

impl std::fmt::Display for Suite {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}
