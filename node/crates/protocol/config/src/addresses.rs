//! Whose an orderer's address is. An organization lists any addresses with its own signature, while
//! only a vote names a consenter.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_types::MspId;

use crate::consensus::BftConsenter;
use crate::{Bundle, Endpoint};

/// Addresses of an organization that count beside one for each of its consenters.
const SPARE_ADDRESSES: usize = 2;

impl Bundle {
    /// The [endpoints](Self::orderer_endpoints) that nodes dial. Where several organizations order by
    /// BFT, none can claim another's consenter, or bury the consenters under addresses of its own.
    #[must_use]
    pub fn dialled_endpoints(&self) -> Vec<(Option<&MspId>, &Endpoint)> {
        let listed = self.orderer_endpoints();
        let consenters = self.bft_consenters();
        if consenters.is_empty() || self.orderer().is_some_and(|orderer| orderer.orgs.len() < 2) {
            return listed;
        }
        let mut taken: BTreeMap<&MspId, usize> = BTreeMap::new();
        let mut dialled = Vec::new();
        for &(lister, at) in &listed {
            let consenter = consenters.iter().find(|consenter| consenter.endpoint == *at);
            let counts = match (lister, consenter) {
                (None, _) => true,
                (Some(lister), Some(consenter)) => *lister == consenter.msp_id,
                // A consenter may have another address for clients than for the other consenters.
                (Some(lister), None) => {
                    let own = consenters.iter().filter(|one| one.msp_id == *lister).count();
                    let others = taken.entry(lister).or_default();
                    *others += 1;
                    *others <= own + SPARE_ADDRESSES
                }
            };
            if counts {
                dialled.push((lister, at));
            }
        }
        dialled
    }

    /// The organizations whose TLS CAs vouch for the orderer at an address; none if the config does
    /// not say.
    #[must_use]
    pub fn orderer_owners(&self, address: &Endpoint) -> Vec<&MspId> {
        match self.bft_consenters().iter().find(|consenter| consenter.endpoint == *address) {
            Some(consenter) => vec![&consenter.msp_id],
            None => {
                let listed = self.orderer_endpoints().into_iter();
                listed.filter(|(_, at)| *at == address).filter_map(|(lister, _)| lister).collect()
            }
        }
    }

    /// The [TLS CAs](Self::tls_root_certs), each with the organization that lists it.
    #[must_use]
    pub fn tls_cas(&self) -> Vec<(&MspId, &Bytes)> {
        let cas = self.organizations().into_iter().flat_map(|org| {
            let pems = org.tls_root_certs().iter().chain(org.tls_intermediate_certs());
            pems.map(move |pem| (&org.msp_id, pem))
        });
        cas.collect()
    }

    /// The organizations that vouch for the orderer at an address: its owners, or all ordering
    /// organizations if the config names none.
    #[must_use]
    pub fn orderer_vouchers(&self, address: &Endpoint) -> Vec<&MspId> {
        let owners = self.orderer_owners(address);
        let orgs = self.orderer().into_iter().flat_map(|group| group.orgs.values());
        let ids = orgs.map(|found| &found.org.msp_id);
        ids.filter(|id| owners.is_empty() || owners.contains(id)).collect()
    }

    /// Their TLS CAs.
    #[must_use]
    pub fn orderer_tls_cas(&self, address: &Endpoint) -> Vec<&Bytes> {
        let vouchers = self.orderer_vouchers(address);
        self.tls_cas()
            .into_iter()
            .filter(|(id, _)| vouchers.contains(id))
            .map(|(_, pem)| pem)
            .collect()
    }

    fn bft_consenters(&self) -> &[BftConsenter] {
        let orderer = self.orderer().filter(|orderer| orderer.consensus.bft().is_some());
        orderer.map_or(&[], |orderer| orderer.consenters.as_slice())
    }
}
