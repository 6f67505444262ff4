//! The other owners' nodes that may have blocks which a backup lacks.

use std::collections::BTreeSet;

use weft_config::{Bundle, Endpoint};
use weft_model::NodeKind;
use weft_model::channel_config::seats::{self, Consenter};
use weft_types::MspId;

/// The most addresses of one organization that are asked.
const MAX_ADDRESSES: usize = 25;

/// A node that may have blocks which the backup lacks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    /// Its organization.
    pub msp_id: MspId,
    /// What it does.
    pub kind: NodeKind,
    /// Where it serves.
    pub endpoint: Endpoint,
}

/// A config, split into the restored owner's part and the others'.
#[derive(Clone, Copy)]
pub struct Others<'a> {
    /// The config.
    pub bundle: &'a Bundle,
    /// The MSP ids of the restored owner.
    pub own: &'a BTreeSet<MspId>,
}

impl Others<'_> {
    /// Whether the config has an organization of another owner. One of Idemix runs no node.
    pub fn exist(self) -> bool {
        let organizations = self.bundle.organizations();
        organizations.iter().any(|org| !org.is_idemix && !self.own.contains(&org.msp_id))
    }

    /// Every node of theirs that the config names.
    pub fn sources(self) -> BTreeSet<Source> {
        let mut sources = self.witnesses();
        let orgs = self.bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
        for found in orgs.filter(|found| !self.own.contains(&found.org.msp_id)) {
            let endpoints = found.endpoints.iter().take(MAX_ADDRESSES);
            sources.extend(endpoints.map(|endpoint| orderer(&found.org.msp_id, endpoint)));
        }
        sources
    }

    /// The nodes that can be alone with an acknowledged block: consenters and anchor peers.
    pub(super) fn witnesses(self) -> BTreeSet<Source> {
        let consenters = seats::consenters(self.bundle);
        let mut witnesses: BTreeSet<Source> =
            consenters.iter().filter_map(|consenter| self.source_of(consenter)).collect();
        let members = self.bundle.application().into_iter().flat_map(|group| group.orgs.values());
        for member in members.filter(|member| !self.own.contains(&member.org.msp_id)) {
            for peer in member.anchor_peers.iter().take(MAX_ADDRESSES) {
                let Ok(endpoint) = peer.address().parse::<Endpoint>() else { continue };
                let msp_id = member.org.msp_id.clone();
                witnesses.insert(Source { msp_id, kind: NodeKind::Peer, endpoint });
            }
        }
        witnesses
    }

    /// Their members that name no anchor peer.
    pub(super) fn without_address(self) -> Vec<MspId> {
        let mut peers = self.witnesses();
        peers.retain(|source| source.kind == NodeKind::Peer);
        let members = self.bundle.application().into_iter().flat_map(|group| group.orgs.values());
        let members = members.filter(|member| !member.org.is_idemix);
        let mut msp_ids: Vec<MspId> = members.map(|member| member.org.msp_id.clone()).collect();
        msp_ids.retain(|msp_id| {
            !self.own.contains(msp_id) && peers.iter().all(|peer| peer.msp_id != *msp_id)
        });
        msp_ids
    }

    /// A consenter as a node of another owner; `None` for one of the restored owner.
    pub(super) fn source_of(self, consenter: &Consenter) -> Option<Source> {
        let orgs = self.bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
        let mut msp_ids = orgs.map(|found| &found.org.msp_id);
        // In doubt it is another owner's, and has to answer.
        let owner = match &consenter.owner {
            Some(owner) => owner,
            None => msp_ids.find(|msp_id| !self.own.contains(*msp_id))?,
        };
        (!self.own.contains(owner)).then(|| orderer(owner, &consenter.endpoint))
    }
}

fn orderer(msp_id: &MspId, endpoint: &Endpoint) -> Source {
    Source { msp_id: msp_id.clone(), kind: NodeKind::Orderer, endpoint: endpoint.clone() }
}
