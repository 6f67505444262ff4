//! Which node a connection to the published port is meant for.

use weft_base::address::HostPort;
use weft_local::directory::layout::Layout;
use weft_local::network::connection::ConnectionFile;
use weft_local::nodes::{self, HOST, Node};
use weft_model::NodeKind;

use crate::answer::CommandError;
use crate::local;

/// The listeners that clients may reach. Operations, participation and contract ports are not among them.
#[derive(Clone, Debug, Default)]
pub(super) struct Routes {
    /// Peers first.
    pub(super) nodes: Vec<Route>,
    /// `host:port` of each CA server, in the order of the connection file.
    pub(super) ca_servers: Vec<String>,
}

/// The way to one node.
#[derive(Clone, Debug)]
pub(super) struct Route {
    /// Names in its TLS certificate. Several nodes of a group may have the same.
    pub(super) names: Vec<String>,
    /// The port that discovery announces.
    pub(super) announced_port: u16,
    /// `host:port` of its gRPC services.
    pub(super) address: String,
}

impl Routes {
    pub(super) fn read(layout: &Layout) -> Result<Routes, CommandError> {
        let (_, mut state, network) = local::network(layout.root())?;
        let mut nodes = nodes::nodes(&network, layout, &mut state)?;
        nodes.sort_by_key(|node| node.kind != NodeKind::Peer);
        let servers = ConnectionFile::load(layout)?.into_iter().flat_map(|file| file.cas);
        Ok(Routes {
            nodes: nodes.iter().map(Route::of).collect(),
            ca_servers: servers.map(|ca| ca.url.replace("https://", "")).collect(),
        })
    }

    /// The address of the node with the TLS `server_name`. Among several, or without a known name,
    /// the `target` of a proxy request decides; then the first peer serves.
    pub(super) fn choose(&self, server_name: Option<&str>, target: Option<&str>) -> Option<&str> {
        let port = target.and_then(HostPort::parse).map(|target| target.port);
        let is_named = |route: &Route| {
            let mut names = route.names.iter();
            server_name.is_some_and(|wanted| names.any(|name| name.eq_ignore_ascii_case(wanted)))
        };
        let misses = |route: &&Route| (!is_named(route), Some(route.announced_port) != port);
        self.nodes.iter().min_by_key(misses).map(|route| route.address.as_str())
    }
}

impl Route {
    fn of(node: &Node) -> Route {
        let announced = node.endpoint();
        let mut names = node.hosts.clone();
        names.extend([node.name.clone(), announced.host]);
        names.retain(|name| name != HOST);
        Route { names, announced_port: announced.port, address: node.address() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_decides_before_the_port() {
        let route = |name: &str, announced_port| Route {
            names: vec![name.to_owned(), "peers.example".to_owned()],
            announced_port,
            address: name.to_owned(),
        };
        let nodes = vec![route("peer0.org1", 1), route("peer1.org1", 2)];
        let routes = Routes { nodes, ..Routes::default() };
        for (name, target, expected) in [
            (None, None, "peer0.org1"),
            (Some("localhost"), None, "peer0.org1"),
            (Some("PEER1.org1"), None, "peer1.org1"),
            (Some("peer1.org1"), Some("localhost:1"), "peer1.org1"),
            (Some("localhost"), Some("localhost:2"), "peer1.org1"),
            (Some("peers.example"), Some("peers.example:2"), "peer1.org1"),
            (Some("localhost"), Some("localhost:3"), "peer0.org1"),
        ] {
            assert_eq!(routes.choose(name, target), Some(expected), "{name:?} {target:?}");
        }
        assert_eq!(Routes::default().choose(None, None), None);
    }
}
