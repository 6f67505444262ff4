//! The orderers' sessions with the brokers.

use weft_engine::partition::Request;
use weft_sim::brokers::BROKERS;

use super::{What, World};
use weft_ordering::chain::{Input, Ticket};

impl World {
    pub(super) fn ask_brokers(&mut self, host: u64, request: Request) {
        let (now, network) = (self.now(), self.network);
        if let Some(ticket) = self.brokers.request(host, request, now, (network, &mut self.rng)) {
            self.serve_later(host, ticket);
        }
    }

    fn serve_later(&mut self, host: u64, ticket: Ticket) {
        let (life, delay) = (self.host(host).life, self.network.delay(&mut self.rng));
        self.calendar.after(delay, What::Serve { host, life, ticket });
    }

    pub(super) fn serve(&mut self, host: u64, ticket: Ticket) {
        let (now, linked) = (self.now(), |host| self.cuts.are_linked(host, BROKERS));
        let Some(replies) = self.brokers.serve(host, ticket, now, linked) else { return };
        self.serve_later(host, ticket);
        if let Some(running) = self.host(host).running.as_mut().filter(|_| !replies.is_empty()) {
            running.inbox.extend(replies.into_iter().map(|reply| Input::Partition(ticket, reply)));
            self.work(host);
        }
    }

    /// Inflicts a fault on the brokers, if the orderers use them. Records may expire once two
    /// consenters have them in blocks on their disks: one of the disks may be damaged.
    pub fn trouble_brokers(&mut self) {
        let hosts = self.consenters().into_iter().map(|host| &self.hosts[host as usize]);
        let idle = hosts.filter_map(|host| host.running.as_ref()).filter(|running| {
            running.effects.is_empty() && running.syncing.is_none() && running.fetch.is_none()
        });
        let engines = idle.filter_map(|running| running.core.view().engine);
        let mut indices: Vec<u64> = engines.map(|engine| engine.applied).collect();
        indices.sort_unstable();
        self.brokers.trouble(indices.into_iter().nth_back(1).unwrap_or(0), &mut self.rng);
    }
}
