//! Holders of shares, and the [groups](Group) in which they count together.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, LazyLock};

use parking_lot::RwLock;
use prost::Message;
use weft_base::shares::Group;
use weft_crypto::Digest;
use weft_types::MspId;

/// Bits of an IPv6 address that name a network; a host may use all addresses in it (RFC 4291,
/// 2.5.4).
const IPV6_PREFIX: u32 = 64;

/// The member that runs each organization of orderers. All channels of the process share its pools.
static COMPANIES: LazyLock<RwLock<HashMap<Arc<str>, Group>>> = LazyLock::new(RwLock::default);
/// The group of all [signers](Holder::Signer). No MSP id has a space.
static SIGNERS: LazyLock<Group> = LazyLock::new(|| "all signers".into());

/// Notes organizations of orderers, each with the member that runs it.
pub fn note_companies<'a>(orderers: impl IntoIterator<Item = (&'a MspId, MspId)>) {
    let named =
        orderers.into_iter().map(|(id, member)| (id.as_str().into(), member.as_str().into()));
    COMPANIES.write().extend(named);
}

/// A `msp.SerializedIdentity` without its certificate, which decoding would copy.
#[derive(Message)]
struct IdentityOwner {
    #[prost(string, tag = "1")]
    mspid: String,
}

/// Whose share something is.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Holder {
    /// Clients with TLS certificates from one CA of the node's own files.
    Authority(Digest),
    /// Clients with TLS certificates from the CAs that these organizations of several companies list.
    Shared(Arc<[MspId]>),
    /// An organization by its MSP id, which has proved that it is the caller.
    Organization(Arc<str>),
    /// The organization that has signed a message. Anybody who has seen the message can send it again, so
    /// this share is apart from the organization's own.
    Signer(Arc<str>),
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
        Self::Signer(identity.mspid.into())
    }

    /// The organization of such an identity, whose signature covers the connection.
    #[must_use]
    pub fn present(identity: &[u8]) -> Self {
        Self::Organization(IdentityOwner::decode(identity).unwrap_or_default().mspid.into())
    }

    /// The holder for a signer's message from this caller. It is the signer's organization if the caller
    /// has a CA of that organization, or of the node's own files.
    #[must_use]
    pub fn sent_by(self, caller: Option<&Self>) -> Self {
        let Self::Signer(signer) = self else { return self };
        let is_present = match caller {
            Some(Self::Authority(_)) => true,
            Some(Self::Shared(listers)) => listers.iter().any(|id| id.as_str() == &*signer),
            Some(Self::Organization(own)) => *own == signer,
            Some(Self::Signer(_) | Self::Address(_)) | None => false,
        };
        if is_present { Self::Organization(signer) } else { Self::Signer(signer) }
    }

    /// Its group: a company's organizations are one, and so are all signers.
    #[must_use]
    pub fn group(&self) -> Option<Group> {
        match self {
            Self::Organization(msp_id) => {
                Some(COMPANIES.read().get(msp_id).unwrap_or(msp_id).clone())
            }
            Self::Signer(_) => Some(SIGNERS.clone()),
            Self::Authority(_) | Self::Shared(_) | Self::Address(_) => None,
        }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Slots;

    fn id(name: &str) -> MspId {
        MspId::new(name).unwrap()
    }

    fn fill(slots: &Slots, holder: &Holder) -> Vec<crate::budget::Slot> {
        std::iter::from_fn(|| slots.enter(holder).ok()).collect()
    }

    #[test]
    fn a_company_gains_little_by_its_second_msp() {
        note_companies([(&id("TwiceOrdererMSP"), id("TwiceMSP"))]);
        let slots = Slots::new("streams", 1000);
        let held = ["TwiceMSP", "TwiceOrdererMSP", "OtherMSP"]
            .map(|name| fill(&slots, &Holder::organization(&id(name))));
        assert_eq!(held.each_ref().map(Vec::len), [800, 80, 96]);
    }

    #[test]
    fn replayed_messages_take_nothing_from_their_signers_own_connections() {
        let slots = Slots::new("streams", 1000);
        let replayer = Holder::organization(&id("ReplayMSP"));
        let sent =
            |signer: &str, caller: &Holder| Holder::Signer(signer.into()).sent_by(Some(caller));
        let two_msps = Holder::Shared([id("ReplayMSP"), id("ReplayOrdererMSP")].into());
        assert_eq!(sent("A", &two_msps), sent("A", &replayer));
        let _held = ["A", "B", "C", "D", "E"].map(|signer| fill(&slots, &sent(signer, &replayer)));
        assert!(fill(&slots, &sent("A", &Holder::organization(&id("A")))).len() > 80);
    }
}
