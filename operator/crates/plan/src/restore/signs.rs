//! Signs that a channel has members which a restored chain does not name.
//!
//! A config from before the first admission names no node to ask. Only manifests, records and a
//! block that an orderer was offered can show then that ordering from it would fork the channel.

use std::collections::BTreeMap;

use weft_api::ChannelSpec;
use weft_config::keys;
use weft_model::manifest::Manifest;
use weft_model::membership::read_answer;
use weft_model::sharing::Genesis;
use weft_types::{ChannelId, MspId};

use super::others::Others;
use crate::facts::OrdererChannel;

/// What is known of one channel's other owners, apart from its chain. The default is nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Signs {
    named: Vec<Named>,
    /// The first sign that names no member.
    unnamed: Option<String>,
    offers: Vec<Offer>,
}

/// A block that an orderer was offered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Offer {
    number: u64,
    /// Whether the orderer has another block in its place.
    is_contradicted: bool,
}

/// A member that runs elsewhere, according to a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Named {
    msp_id: MspId,
    /// The version of the application group at its admission, if a decision names it.
    admitted_at: Option<u64>,
    origin: String,
}

impl Signs {
    /// Adds the signs in one network's manifest, which need not be valid. `origin` names the manifest
    /// in messages.
    pub fn add_manifest(&mut self, origin: &str, manifest: &Manifest, channel: &str) {
        let described = manifest.channels.iter().find(|object| object.name == channel);
        for organization in &manifest.organizations {
            if organization.spec.external.is_none() {
                continue;
            }
            let lists = |spec: &ChannelSpec| spec.organizations.contains(&organization.name);
            if described.is_some_and(|object| lists(&object.spec))
                && let Ok(msp_id) = MspId::new(&organization.spec.msp_id)
            {
                self.named.push(Named { msp_id, admitted_at: None, origin: origin.to_owned() });
            } else if !manifest.channels.iter().any(|object| lists(&object.spec)) {
                // It is about to join a channel. A member of another channel is no sign for this one.
                self.add(format!("{origin} has the external Organization {}", organization.name));
            }
        }
        if let Some(object) = described {
            self.add_channel(origin, &object.spec);
        }
        for network in &manifest.networks {
            if network.spec.ordering.shared {
                self.add(format!("{origin} has ordering.shared"));
            } else if network.spec.ordering.external.is_some() {
                self.add(format!("{origin} has ordering.external"));
            }
        }
    }

    fn add_channel(&mut self, origin: &str, spec: &ChannelSpec) {
        for decision in &spec.decisions {
            self.add(format!("{origin} has decisions"));
            if let Some(Ok(newcomer)) = decision.admit.as_deref().map(read_answer) {
                self.named.push(Named {
                    msp_id: newcomer.msp_id,
                    admitted_at: decision.at.map(u64::from),
                    origin: origin.to_owned(),
                });
            }
        }
        if spec.standing_consent.is_some() {
            self.add(format!("{origin} has standingConsent"));
        }
        if Genesis::of(spec).hash().is_some() {
            self.add(format!("{origin} has genesisHash"));
        }
    }

    /// Adds a sign that names no member, as a clause.
    pub fn add(&mut self, sign: String) {
        self.unnamed.get_or_insert(sign);
    }

    /// Adds the block that one of the owner's orderers was offered.
    pub fn add_orderer(&mut self, chain: &OrdererChannel) {
        let offer = |number| Offer { number, is_contradicted: chain.contradicted().is_some() };
        self.offers.extend(chain.offered.map(offer));
    }

    /// The first offered block that a chain of this height, which continues the orderers', cannot have.
    pub(super) fn lacking_offer(&self, height: u64) -> Option<u64> {
        let lacking = self.offers.iter().filter(|it| it.is_contradicted || it.number >= height);
        lacking.map(|offer| offer.number).min()
    }

    /// The members that manifests name.
    pub(super) fn members(&self) -> impl Iterator<Item = &MspId> {
        self.named.iter().map(|named| &named.msp_id)
    }

    /// Whether a manifest or a record has any.
    pub fn exist(&self) -> bool {
        self.unnamed.is_some() || !self.named.is_empty()
    }

    /// One of them, as a clause.
    pub(super) fn first(&self) -> Option<String> {
        let named = self.named.first().map(|it| format!("{} names {}", it.origin, it.msp_id));
        named.or_else(|| self.unnamed.clone())
    }

    /// Whether a config has no other owner, although there are signs of one.
    pub fn contradict(&self, others: Others<'_>) -> bool {
        !others.exist() && (self.unnamed.is_some() || !self.admitted_later(others).is_empty())
    }

    /// The members that may have joined after a config, each with the reason.
    pub(super) fn admitted_later(&self, others: Others<'_>) -> BTreeMap<MspId, String> {
        let root = others.bundle.config().channel_group.as_ref();
        let application = root.and_then(|root| root.groups.get(keys::APPLICATION));
        let version = application.map_or(0, |group| group.version);
        let organizations = others.bundle.organizations();
        let mut members = BTreeMap::new();
        for Named { msp_id, admitted_at, origin } in &self.named {
            let is_known = organizations.iter().any(|org| org.msp_id == *msp_id);
            if !is_known && admitted_at.is_none_or(|at| at >= version) {
                members.entry(msp_id.clone()).or_insert_with(|| {
                    format!("{origin} names {msp_id}, which the restored config lacks")
                });
            }
        }
        members
    }

    /// A sign of other members, where neither a config nor a manifest names one.
    pub(super) fn of_unknown_members(&self, others: Others<'_>) -> Option<&str> {
        self.unnamed
            .as_deref()
            .filter(|_| !others.exist() && self.admitted_later(others).is_empty())
    }
}

/// A manifest in which a restore would find no sign of a channel's first partner.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "failed to admit the first partner to {channel}: the manifest does not say that the ledger is \
     shared, so the restore of an earlier backup would fork it. Add this to the Channel {channel}, \
     apply the manifest, and admit again:\n  spec:\n    genesisHash: \"{genesis_hash}\""
)]
pub struct Unshared {
    channel: ChannelId,
    genesis_hash: String,
}

/// Checks that a channel without another owner may get one. `manifest` may have several networks.
///
/// # Errors
/// [`Unshared`].
pub fn check_first_admission(
    manifest: &Manifest,
    channel: &ChannelId,
    genesis_hash: &str,
) -> Result<(), Unshared> {
    let described = manifest.channels.iter().find(|object| object.name == channel.as_str());
    let is_its_network = |name: &str| described.is_some_and(|it| it.spec.network_ref == name);
    let mut written = manifest.clone();
    written.networks.retain(|network| is_its_network(&network.name));
    written.organizations.retain(|organization| is_its_network(&organization.spec.network_ref));
    // Commands record decisions with the network's state, so they are lost with it.
    written.channels.iter_mut().for_each(|object| object.spec.decisions.clear());
    let mut signs = Signs::default();
    signs.add_manifest("the manifest", &written, channel.as_str());
    if signs.exist() {
        return Ok(());
    }
    Err(Unshared { channel: channel.clone(), genesis_hash: genesis_hash.to_owned() })
}
