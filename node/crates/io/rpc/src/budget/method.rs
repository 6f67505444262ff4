//! The limits of a method's requests, by its path.

use weft_protos::methods::{self, Requests};

use super::BudgetOptions;

/// Queries, whose requests hold a name, a position or an identity.
const QUERIES: [&str; 10] = [
    "/discovery.Discovery/Discover",
    "/gateway.Gateway/ChaincodeEvents",
    "/gateway.Gateway/CommitStatus",
    "/orderer.AtomicBroadcast/Deliver",
    "/protos.Deliver/Deliver",
    "/protos.Deliver/DeliverFiltered",
    "/protos.Deliver/DeliverWithPrivateData",
    "/weft.link.Echo/Ping",
    "/weft.link.Routing/Report",
    "/weft.link.Routing/Survey",
];
/// Methods between nodes, which send large messages once the first one has authenticated them.
const BETWEEN_NODES: [&str; 3] =
    ["/gossip.Gossip/GossipStream", "/orderer.Cluster/Step", "/orderer.ClusterNodeService/Step"];
/// The stream of a contract that connects to its peer.
const REGISTER: &str = "/protos.ChaincodeSupport/Register";

/// Streams that clients open before they have a message. Fabric's `peer` command opens Broadcast
/// first and then waits for endorsements, which may have to start a contract.
const OPENED_EARLY: [&str; 5] = [
    "/orderer.AtomicBroadcast/Broadcast",
    "/orderer.AtomicBroadcast/Deliver",
    "/protos.Deliver/Deliver",
    "/protos.Deliver/DeliverFiltered",
    "/protos.Deliver/DeliverWithPrivateData",
];

/// The limits of a method's requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Method {
    /// The method's path; empty for an unknown method.
    pub path: &'static str,
    /// The number of messages.
    pub requests: Requests,
    /// Largest message of a known organization, bytes.
    pub limit: usize,
    /// Largest message of an unauthenticated caller, bytes. It is the same for methods that receive
    /// transactions: clients of Fabric have no TLS certificate, and sign their messages.
    pub stranger_limit: usize,
}

impl Method {
    pub(super) fn of(path: &str, options: &BudgetOptions) -> Self {
        let Some((path, requests)) = methods::find(path) else {
            // Unknown methods get UNIMPLEMENTED for any message.
            return Self { path: "", requests: Requests::Many, limit: 0, stranger_limit: 0 };
        };
        let (query, message) = (options.max_query, options.max_message);
        let limit = if QUERIES.contains(&path) { query } else { message };
        let stranger_limit = if BETWEEN_NODES.contains(&path) { query } else { limit };
        Self { path, requests, limit, stranger_limit }
    }

    /// Whether clients open the stream before they have its first message.
    pub(super) fn is_opened_early(&self) -> bool {
        OPENED_EARLY.contains(&self.path)
    }

    /// Whether the stream is the link to a node or a contract. Links are few, and each carries the
    /// work of many callers.
    pub(super) fn is_link(&self) -> bool {
        self.requests == Requests::Many
            && (self.path == REGISTER || BETWEEN_NODES.contains(&self.path))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_method_named_here_exists() {
        for path in QUERIES.iter().chain(&BETWEEN_NODES).chain(&OPENED_EARLY).chain(&[REGISTER]) {
            assert!(methods::find(path).is_some(), "{path}");
        }
    }
}
