//! The host at which a local node is reached, given where it listens, and its public addresses.

use std::net::{IpAddr, ToSocketAddrs};
use std::path::Path;
use std::sync::LazyLock;

use weft_api::NodeSpec;
use weft_base::address::{HostPort, join};
use weft_config::Endpoint;
use weft_crypto::Certificate;
use weft_model::addresses::{Addresses, is_loopback};

use crate::directory::state::State;
use crate::error::state::StateError;

/// Host by which everything on this machine is reached, unless it listens elsewhere. Each TLS
/// certificate names it.
pub const HOST: &str = "localhost";

/// The addresses of `localhost`. Some machines have `::1` among them, and some do not.
static LOCALHOST: LazyLock<Vec<IpAddr>> = LazyLock::new(|| {
    let found = (HOST, 0).to_socket_addrs().into_iter().flatten();
    found.map(|address| address.ip()).collect()
});

/// The one host that a `listen` setting names, without brackets; `None` for all addresses.
pub(crate) fn bound_host(listen: &str) -> Option<&str> {
    let host = HostPort::parse(listen)?.host;
    let is_any = host.is_empty() || host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
    (!is_any).then_some(host)
}

/// The host for certificates, channel configs and clients. It is `localhost` wherever that name
/// reaches the listener.
pub(crate) fn public_host(listen: Option<&str>) -> &str {
    let is_localhost = |host: &&str| host.parse().is_ok_and(|ip: IpAddr| LOCALHOST.contains(&ip));
    listen.and_then(bound_host).filter(|host| !is_localhost(host)).unwrap_or(HOST)
}

/// Records an orderer's host, which cannot change once channels name it.
pub(crate) fn keep_host(
    state: &mut State,
    node: &str,
    wanted: &str,
    port: u16,
    has_started: bool,
) -> Result<(), StateError> {
    let found = recorded_host(state, node);
    if found != wanted && has_started && !state.channels.is_empty() {
        return Err(StateError::HostFixed {
            node: node.to_owned(),
            found: found.to_owned(),
            wanted: wanted.to_owned(),
        });
    }
    let prefix = host_prefix(node);
    state.ports.retain(|key, _| !key.starts_with(&prefix));
    if wanted != HOST {
        state.ports.insert(format!("{prefix}{wanted}"), port);
    }
    Ok(())
}

fn recorded_host<'a>(state: &'a State, node: &str) -> &'a str {
    let prefix = host_prefix(node);
    state.ports.keys().find_map(|key| key.strip_prefix(prefix.as_str())).unwrap_or(HOST)
}

fn host_prefix(node: &str) -> String {
    format!("{node}/grpc@")
}

/// Records the public address that a spec gives to a node, and returns it with the former ones.
pub(crate) fn announce(state: &mut State, spec: &NodeSpec, node: &str, index: u32) -> Addresses {
    let mut addresses = Addresses::of(spec, node, index);
    addresses.remember(state.addresses.get(node).map_or("", String::as_str));
    state.addresses.extend(addresses.record().map(|record| (node.to_owned(), record)));
    addresses
}

/// Where a node listens that has a public address and no setting `listen`.
pub(crate) fn listener(address: &Endpoint) -> String {
    let host = match address.host.as_str() {
        HOST => "127.0.0.1",
        host if is_loopback(host) => host,
        _ => "0.0.0.0",
    };
    join(host, address.port)
}

/// The public hosts that a node's TLS certificate is to name. The file has its present certificate.
pub(crate) fn certified_hosts<'a>(addresses: &'a Addresses, certificate: &Path) -> Vec<&'a str> {
    let mut hosts: Vec<&str> =
        addresses.present.iter().map(|address| address.host.as_str()).collect();
    if !addresses.former.is_empty()
        && let Ok(pem) = std::fs::read_to_string(certificate)
        && let Ok(present) = Certificate::from_pem(&pem)
    {
        hosts.extend(addresses.former_hosts(&present));
    }
    hosts
}

/// Where the orderers beyond `replicas` listen, and the addresses that they had. They stay consenters
/// until the others have removed them.
pub(crate) fn removed_orderers(state: &State, replicas: u32) -> Vec<(Endpoint, Addresses)> {
    let removed = |(node, record): (&String, &String)| {
        let index: u32 = node.strip_prefix("orderer")?.parse().ok()?;
        let port = *state.ports.get(&format!("{node}/grpc"))?;
        let mut addresses = Addresses::default();
        addresses.remember(record);
        (index >= replicas).then(|| (Endpoint::new(recorded_host(state, node), port), addresses))
    };
    state.addresses.iter().filter_map(removed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_is_reached_at_localhost_unless_it_is_elsewhere() {
        assert_eq!(public_host(None), "localhost");
        for listen in ["0.0.0.0:1", "[::]:1", ":1", "127.0.0.1:1", "localhost:1"] {
            assert_eq!(public_host(Some(listen)), "localhost", "{listen}");
        }
        assert_eq!(public_host(Some("127.0.0.2:1")), "127.0.0.2");
        assert_eq!(public_host(Some("[fd00::2]:1")), "fd00::2");
        assert_eq!(public_host(Some("peer.example.com:1")), "peer.example.com");
    }
}
