//! What a channel should be: addresses, MSPs and certificates, as they are now.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_api::{ExternalOrganization, PolicyOverrides};
use weft_base::address::HostPort;
use weft_config::{AnchorPeer, Bundle, Endpoint, OrdererOrg};
use weft_crypto::Suite;
use weft_protos::msp::FabricMspConfig;
use weft_types::{ChannelId, MspId};

use crate::consensus::Consensus;
use crate::network::{Batch, Channel, Ordering};
use crate::sharing::Sharing;

/// What a channel should be.
#[derive(Clone, Debug)]
pub struct DesiredChannel {
    /// The channel.
    pub id: ChannelId,
    /// The suite of its ledger.
    pub suite: Suite,
    /// How orderers agree.
    pub consensus: Consensus,
    /// The organization of the orderers.
    pub orderer_msp_id: MspId,
    /// Its MSP.
    pub orderer_msp: FabricMspConfig,
    /// The orderers.
    pub orderers: Vec<DesiredOrderer>,
    /// When blocks are cut.
    pub batch: Batch,
    /// Members, by MSP id. Partners without a bundle are not among them.
    pub members: BTreeMap<MspId, DesiredMember>,
    /// Policies that differ from the defaults.
    pub policies: PolicyOverrides,
    /// ACLs that differ from the defaults.
    pub acls: BTreeMap<String, String>,
    /// How it is shared with other owners.
    pub sharing: Sharing,
}

impl DesiredChannel {
    /// A channel of a manifest, with the MSPs and nodes that the caller has found for it.
    #[must_use]
    pub fn new(
        ordering: &Ordering,
        channel: &Channel,
        orderer_msp: FabricMspConfig,
        orderers: Vec<DesiredOrderer>,
        members: BTreeMap<MspId, DesiredMember>,
    ) -> Self {
        Self {
            id: channel.id.clone(),
            suite: channel.suite,
            consensus: ordering.consensus.clone(),
            orderer_msp_id: ordering.msp_id.clone(),
            orderer_msp,
            orderers,
            batch: channel.batch,
            members,
            policies: channel.policies.clone(),
            acls: channel.acls.clone(),
            sharing: channel.sharing.clone(),
        }
    }

    /// The MSP ids of the members that run here.
    pub fn own_members(&self) -> impl Iterator<Item = &MspId> {
        self.members.keys().filter(|msp_id| !self.sharing.partners.contains(*msp_id))
    }

    /// The organization of the orderers that run here, if the config has it.
    pub fn own_ordering<'a>(&self, bundle: &'a Bundle) -> Option<&'a OrdererOrg> {
        let found = bundle.orderer()?.org_of(&self.orderer_msp_id);
        found.filter(|_| !self.sharing.ordering_elsewhere)
    }

    /// Whether this owner alone decides on the channel's orderers.
    pub fn orders_alone(&self, bundle: &Bundle) -> bool {
        let is_only = bundle.orderer().is_some_and(|orderer| orderer.orgs.len() == 1);
        self.own_ordering(bundle).is_some()
            && (is_only || super::succession::is_successor(bundle, &self.orderer_msp_id))
    }
}

/// An orderer of a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredOrderer {
    /// Where it serves.
    pub endpoint: Endpoint,
    /// Its TLS certificate, PEM; it both serves and dials with it.
    pub tls_cert: Bytes,
    /// The certificate that it signs with, PEM.
    pub identity: Bytes,
    /// Its stake, where votes are weighted by it.
    pub stake: u64,
}

/// A member of a channel.
#[derive(Clone, Debug, PartialEq)]
pub struct DesiredMember {
    /// Its MSP.
    pub msp: FabricMspConfig,
    /// Its anchor peers.
    pub anchor_peers: Vec<AnchorPeer>,
}

impl DesiredMember {
    /// A member whose anchor peers are its own `peers`, and those that it names if it is external.
    /// An address without a valid port is left out.
    #[must_use]
    pub fn new(
        msp: FabricMspConfig,
        peers: impl IntoIterator<Item = Endpoint>,
        external: Option<&ExternalOrganization>,
    ) -> Self {
        let named = external
            .into_iter()
            .flat_map(|external| &external.anchor_peers)
            .filter_map(|address| HostPort::parse(address))
            .map(|address| Endpoint::new(address.host, address.port));
        let anchor = |peer: Endpoint| AnchorPeer { host: peer.host, port: peer.port.into() };
        Self { msp, anchor_peers: peers.into_iter().chain(named).map(anchor).collect() }
    }

    /// Whether a config lists its anchor peers. Brackets around a host do not count: removing them
    /// would take an update that an external member has to sign.
    pub(super) fn has_anchor_peers(&self, listed: &[AnchorPeer]) -> bool {
        self.anchor_peers.iter().map(AnchorPeer::address).eq(listed.iter().map(AnchorPeer::address))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn anchor(host: &str, port: i32) -> AnchorPeer {
        AnchorPeer { host: host.to_owned(), port }
    }

    #[test]
    fn anchor_peers_are_the_own_peers_and_the_named_addresses() {
        let external = r#"{"bundleRef": {"name": "a"}, "anchorPeers": ["b:2", "c", "[::1]:3"]}"#;
        let external = serde_json::from_str(external).unwrap();
        let peers = [Endpoint::new("a", 1)];
        let member = DesiredMember::new(FabricMspConfig::default(), peers, Some(&external));
        assert_eq!(member.anchor_peers, [anchor("a", 1), anchor("b", 2), anchor("::1", 3)]);
    }

    #[test]
    fn a_listed_host_in_brackets_is_dialled_and_needs_no_update() {
        let peers = [Endpoint::new("::1", 3)];
        let member = DesiredMember::new(FabricMspConfig::default(), peers, None);
        assert_eq!(anchor("[::1]", 3).address(), "[::1]:3");
        assert!(member.has_anchor_peers(&[anchor("[::1]", 3)]));
        assert!(!member.has_anchor_peers(&[anchor("::1", 4)]));
        assert!(!member.has_anchor_peers(&[]));
    }
}
