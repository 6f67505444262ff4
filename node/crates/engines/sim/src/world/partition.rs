//! The nodes' sessions with the brokers.

use super::{What, World};
use crate::brokers::BROKERS;
use weft_engine::engine::Event;
use weft_engine::partition::Request;
use weft_engine::units::NodeId;

impl World {
    pub(super) fn ask_brokers(&mut self, id: NodeId, request: Request) {
        let (now, network) = (self.now(), self.options.network);
        if let Some(ticket) = self.brokers.request(id, request, now, (network, &mut self.rng)) {
            self.serve_later(id, ticket);
        }
    }

    fn serve_later(&mut self, node: NodeId, ticket: u64) {
        let life = self.nodes.get(&node).map_or(0, |node| node.life);
        let delay = self.options.network.delay(&mut self.rng);
        self.at(delay, What::Serve { node, life, ticket });
    }

    pub(super) fn serve(&mut self, id: NodeId, ticket: u64) {
        let (now, linked) = (self.now(), |node| self.cuts.are_linked(node, BROKERS));
        let Some(replies) = self.brokers.serve(id, ticket, now, linked) else { return };
        self.serve_later(id, ticket);
        if let Some(node) = self.nodes.get_mut(&id).filter(|_| !replies.is_empty()) {
            node.inbox.extend(replies.into_iter().map(|reply| Event::Partition { ticket, reply }));
            self.work(id);
        }
    }

    /// Inflicts a fault on the brokers, if the engines use them. If records `expire`, those may go
    /// that are in any node's blocks.
    pub(crate) fn trouble_brokers(&mut self, expire: bool) {
        let last = self.record.blocks().last().filter(|_| expire);
        self.brokers.trouble(last.map_or(0, |last| last.index), &mut self.rng);
    }
}
