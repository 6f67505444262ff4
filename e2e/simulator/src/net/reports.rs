//! The nodes' reports, from the same pure functions as at real nodes.

use std::collections::BTreeMap;

use weft_ops::report::{fault, rules};
use weft_ordering::standing;
use weft_ordering_sim::fixture;
use weft_report::{ChannelReport, Fault, NodeReport, Sighting, Standing, Submitting};

use super::{Id, Net};

impl Net {
    pub(super) fn report(&mut self, id: Id) -> NodeReport {
        self.report_requests += 1;
        let mut report = NodeReport::default();
        if self.has_channel(id) {
            let own = match self.failure(id) {
                Some(reason) => {
                    ChannelReport { fault: Some(Fault::Failed { reason }), ..Default::default() }
                }
                None if self.host(id).is_some() => self.of_orderer(id),
                None => self.of_peer(id),
            };
            let rules = self.bundle(id).and_then(|bundle| rules(bundle));
            let own = ChannelReport { height: self.height(id), rules, ..own };
            report.channels.insert(fixture::channel().to_string(), own);
        }
        self.flaw.twist.inspect(|twist| twist(&mut report));
        report
    }

    fn of_orderer(&self, id: Id) -> ChannelReport {
        let status = self.running(id).map(|running| running.core.view().status);
        let orderers = self.others(id, |other| self.standing(other));
        ChannelReport {
            fault: status.and_then(|status| standing::fault(status.doubt, status.trouble)),
            standing: self.standing_by(id, &orderers),
            orderers,
            ..ChannelReport::default()
        }
    }

    fn of_peer(&mut self, id: Id) -> ChannelReport {
        let fault = self.refusal(id).map(fault);
        let Some(bundle) = self.bundle(id) else { return ChannelReport::default() };
        let rules = rules(bundle).unwrap_or_default();
        let addresses = bundle.orderer_endpoints().into_iter().map(|(_, at)| at.to_string());
        let orderers: BTreeMap<String, Sighting> =
            addresses.map(|address| (address.clone(), self.sighting(id, &address))).collect();
        let votes = |address: &String| match rules.is_byzantine {
            true => rules.votes.get(address).copied().unwrap_or(0),
            false => 1,
        };
        let submitting = Submitting {
            endorsers: BTreeMap::new(),
            votes: orderers.keys().map(|address| (address.clone(), votes(address))).collect(),
            needed: if rules.is_byzantine { rules.quorum } else { 1 },
            is_receiving: !self.sources(id).is_empty(),
        };
        ChannelReport { fault, orderers, submitting: Some(submitting), ..ChannelReport::default() }
    }

    /// What a node hears from the orderer at an address.
    pub(super) fn sighting(&self, id: Id, address: &str) -> Sighting {
        self.sighting_by(id, address, |other| self.standing(other))
    }

    /// Whether this is an orderer that answers a peer, and does not serve it the channel.
    pub(crate) fn withholds(&self, id: Id, peer: Id) -> bool {
        let address = self.machines[id].node.endpoint.to_string();
        self.host(id).is_some() && self.sighting(peer, &address) == Sighting::Withholds
    }

    fn sighting_by(&self, id: Id, address: &str, of: impl Fn(Id) -> Option<Standing>) -> Sighting {
        let Some(other) = self.at(address).filter(|other| self.reaches(id, *other)) else {
            return Sighting::Silent {
                since: self.time().seconds(),
                error: "no answer".to_owned(),
            };
        };
        let is_served = self.serves(other, self.machines[id].node.msp_id.as_str());
        let of = |other: Id| self.machines[other].pretence.clone().or_else(|| of(other));
        is_served.then(|| of(other)).flatten().map_or(Sighting::Withholds, Sighting::Serves)
    }

    /// An orderer's sightings of the other consenters.
    fn others(&self, id: Id, of: impl Fn(Id) -> Option<Standing>) -> BTreeMap<String, Sighting> {
        let Some(running) = self.running(id) else { return BTreeMap::new() };
        let others = running.view.nodes().iter().filter(|(node, _)| Some(**node) != running.node);
        let addresses = others.map(|(_, node)| node.endpoint.to_string());
        addresses.map(|address| (address.clone(), self.sighting_by(id, &address, &of))).collect()
    }

    /// It depends only on the roles of the others, and those depend on no sighting.
    pub(crate) fn standing(&self, id: Id) -> Option<Standing> {
        self.standing_by(id, &self.others(id, |other| self.standing_by(other, &BTreeMap::new())))
    }

    /// An orderer's height, and its engine's role and term, whatever keeps it from ordering.
    pub(super) fn engine_standing(&self, id: Id) -> Option<Standing> {
        let running = self.running(id)?;
        let view = running.core.view();
        Some(Standing {
            height: running.store.height(),
            role: view.engine.map(|engine| standing::role(engine.role)).unwrap_or_default(),
            term: view.status.term,
            ..Standing::default()
        })
    }

    fn standing_by(&self, id: Id, sightings: &BTreeMap<String, Sighting>) -> Option<Standing> {
        let running = self.running(id)?;
        let (view, own) = (running.core.view(), self.engine_standing(id)?);
        let address_of = |node| Some(running.view.node(node)?.endpoint.to_string());
        Some(standing::of(own, &view.status, address_of, sightings))
    }
}
