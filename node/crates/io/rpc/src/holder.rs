//! Holders of shares.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use prost::Message;
use weft_crypto::Digest;
use weft_types::MspId;

/// Bits of an IPv6 address that name a network; a host may use all addresses in it (RFC 4291,
/// 2.5.4).
const IPV6_PREFIX: u32 = 64;

/// A `msp.SerializedIdentity` without its certificate, which decoding would copy.
#[derive(Message)]
struct IdentityOwner {
    #[prost(string, tag = "1")]
    mspid: String,
}

/// Whose share something is.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Holder {
    /// Clients with TLS certificates from one CA of the node's own files, or from the CAs that the same
    /// several organizations list.
    Authority(Digest),
    /// An organization by its MSP id, after its signature or its TLS certificate was verified.
    Organization(Arc<str>),
    /// Unauthenticated callers from one address or IPv6 network.
    Address(IpAddr),
}

impl Holder {
    /// An organization that has proved itself.
    #[must_use]
    pub fn organization(msp_id: &MspId) -> Self {
        Self::Organization(msp_id.as_str().into())
    }

    /// The organization of an encoded `msp.SerializedIdentity`. Only for identities with a verified
    /// signature; those without an organization count as one together.
    #[must_use]
    pub fn signer(identity: &[u8]) -> Self {
        let identity = IdentityOwner::decode(identity).unwrap_or_default();
        Self::Organization(identity.mspid.into())
    }

    /// Unauthenticated callers from an address.
    #[must_use]
    pub fn address(remote: SocketAddr) -> Self {
        Self::Address(match remote.ip().to_canonical() {
            IpAddr::V4(address) => IpAddr::V4(address),
            IpAddr::V6(address) => {
                let network = u128::from(address) & (u128::MAX << (128 - IPV6_PREFIX));
                IpAddr::V6(Ipv6Addr::from(network))
            }
        })
    }

    /// Whether the caller is unauthenticated.
    #[must_use]
    pub fn is_stranger(&self) -> bool {
        matches!(self, Self::Address(_))
    }

    /// Its label in metrics.
    #[must_use]
    pub fn class(&self) -> &'static str {
        if self.is_stranger() { "stranger" } else { "organization" }
    }
}
