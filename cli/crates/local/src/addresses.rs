//! The host at which a local node is reached, given where it listens.

use std::net::{IpAddr, ToSocketAddrs};
use std::sync::LazyLock;

use weft_base::address::HostPort;

/// Host by which everything on this machine is reached, unless it listens elsewhere. Each TLS
/// certificate names it.
pub const HOST: &str = "localhost";

/// The addresses of `localhost`. Some machines have `::1` among them, and some do not.
static LOCALHOST: LazyLock<Vec<IpAddr>> = LazyLock::new(|| {
    let found = (HOST, 0).to_socket_addrs().into_iter().flatten();
    found.map(|address| address.ip()).collect()
});

/// The one host that a `listen` setting names, without brackets; `None` for all addresses.
pub(super) fn bound_host(listen: &str) -> Option<&str> {
    let host = HostPort::parse(listen)?.host;
    let is_any = host.is_empty() || host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
    (!is_any).then_some(host)
}

/// The host for certificates, channel configs and clients. It is `localhost` wherever that name
/// reaches the listener.
pub(super) fn public_host(listen: Option<&str>) -> &str {
    let is_localhost = |host: &&str| host.parse().is_ok_and(|ip: IpAddr| LOCALHOST.contains(&ip));
    listen.and_then(bound_host).filter(|host| !is_localhost(host)).unwrap_or(HOST)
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
