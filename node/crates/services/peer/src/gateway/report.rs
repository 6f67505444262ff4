//! The gateway's section of the peer's [report](weft_report): the path of a transaction to its endorsers
//! and to the orderers.

use std::collections::BTreeMap;

use weft_committer::Channel;
use weft_endorsing::discovery::analysis::{AnalysisError, Descriptor, Group};
use weft_ops::report::{rules, sighting};
use weft_protos::peer::{ChaincodeCall, ChaincodeInterest};
use weft_report::{ChannelReport, Endorsers, Rules, Sighting, Submitting};
use weft_rpc::contacts::Contacts;
use weft_validation::lifecycle::definitions;

use super::inner::Inner;

/// A policy of many organizations has thousands of layouts.
const MAX_LAYOUTS: usize = 128;

impl Inner {
    /// Adds a channel's rules, orderers and endorsers. It blocks.
    pub(super) fn add_path(&self, channel: &Channel, contacts: &Contacts, to: &mut ChannelReport) {
        let bundle = channel.bundle();
        let rules = rules(&bundle).unwrap_or_default();
        let orderers = self.orderers(channel, &bundle);
        let votes = orderers.list.iter().map(|orderer| {
            (orderer.endpoint.address.clone(), if rules.is_byzantine { orderer.votes } else { 1 })
        });
        to.submitting = Some(Submitting {
            endorsers: self.known_endorsers(channel),
            votes: votes.collect(),
            needed: if rules.is_byzantine { orderers.quorum } else { 1 },
            is_receiving: channel.source_watch().borrow().endpoint.is_some(),
        });
        to.orderers = self.sightings(channel, contacts, &rules);
        to.rules = Some(rules);
    }

    /// Whether every orderer of a channel is silent, or withholds the channel from this peer.
    pub(super) fn is_cut_off(&self, channel: &Channel, contacts: &Contacts) -> bool {
        let sightings = self.sightings(channel, contacts, &Rules::default());
        sightings.values().all(|seen| matches!(seen, Sighting::Silent { .. } | Sighting::Withholds))
    }

    fn sightings(
        &self,
        channel: &Channel,
        contacts: &Contacts,
        rules: &Rules,
    ) -> BTreeMap<String, Sighting> {
        let orderers = self.orderers(channel, &channel.bundle());
        let addresses = orderers.list.iter().map(|orderer| &orderer.endpoint.address);
        let seen = |address: &String| {
            (address.clone(), sighting(contacts.answer(address), channel.id().as_str(), rules))
        };
        let mut all: BTreeMap<String, Sighting> = addresses.map(seen).collect();
        // An orderer that sends blocks, and withholds its standing, does not know this peer's TLS CA.
        let source = channel.source_watch().borrow().endpoint.clone();
        if source.is_some_and(|source| all.get(&source) == Some(&Sighting::Withholds)) {
            let withholding = all.values_mut().filter(|seen| **seen == Sighting::Withholds);
            withholding.for_each(|seen| *seen = Sighting::Answers);
        }
        all
    }

    /// A chaincode whose definition cannot be used is left out.
    fn known_endorsers(&self, channel: &Channel) -> BTreeMap<String, Endorsers> {
        let defined = definitions(&channel.ledger().state()).unwrap_or_default();
        let mut all = BTreeMap::new();
        for definition in defined {
            let call = ChaincodeCall { name: definition.name.clone(), ..ChaincodeCall::default() };
            let interest = ChaincodeInterest { chaincodes: vec![call] };
            let endorsers = match self.deps.endorsers.describe(channel, &interest) {
                Ok(descriptor) => summary(&descriptor),
                Err(AnalysisError::NoPeers | AnalysisError::NotInstalled) => Endorsers::default(),
                Err(_) => continue,
            };
            all.insert(definition.name, endorsers);
        }
        all
    }
}

fn summary(descriptor: &Descriptor) -> Endorsers {
    let addresses = |group: &Group| group.peers.iter().map(|peer| peer.endpoint.clone()).collect();
    Endorsers {
        groups: descriptor.groups.iter().map(addresses).collect(),
        layouts: descriptor.layouts.iter().take(MAX_LAYOUTS).cloned().collect(),
        has_more: descriptor.layouts.len() > MAX_LAYOUTS,
    }
}
