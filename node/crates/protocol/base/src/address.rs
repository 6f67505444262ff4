//! The syntax of `host:port`, with IPv6 addresses in brackets (RFC 3986, 3.2.2).
//!
//! Callers decide which hosts and ports they allow: a listener may have port 0, a consenter may not.

use std::fmt::Display;
use std::net::Ipv6Addr;

/// The parts of a `host:port`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HostPort<'a> {
    /// The host without brackets, as certificates and resolvers take it. It may be empty.
    pub host: &'a str,
    /// The host with its brackets, if it had any.
    pub written_host: &'a str,
    /// The port.
    pub port: u16,
}

impl<'a> HostPort<'a> {
    /// Splits an address; `None` if it has no valid port. Like the standard library's resolver, it
    /// reads `::1:7050` as `[::1]:7050`.
    #[must_use]
    pub fn parse(address: &'a str) -> Option<Self> {
        let (written_host, port) = split(address)?;
        Some(Self { host: unbracket(written_host), written_host, port: port.parse().ok()? })
    }

    /// The same address with another port.
    #[must_use]
    pub fn with_port(self, port: u16) -> String {
        format!("{}:{port}", self.written_host)
    }
}

/// The host, without brackets, of an address whose port may be missing or invalid.
#[must_use]
pub fn host_of(address: &str) -> &str {
    unbracket(split(address).map_or(address, |(host, _)| host))
}

/// Writes `host:port`, given a host without brackets.
#[must_use]
pub fn join(host: &str, port: impl Display) -> String {
    format!("{}:{port}", bracket(host))
}

/// A host as it stands before a port: an IPv6 address gets brackets.
#[must_use]
pub fn bracket(host: &str) -> String {
    if host.contains(':') { format!("[{host}]") } else { host.to_owned() }
}

/// A host without the pair of brackets around it, if it has one.
#[must_use]
pub fn unbracket(host: &str) -> &str {
    host.strip_prefix('[').and_then(|inner| inner.strip_suffix(']')).unwrap_or(host)
}

fn split(address: &str) -> Option<(&str, &str)> {
    let (host, port) = address.rsplit_once(':')?;
    let is_ipv6 = |text: &str| text.parse::<Ipv6Addr>().is_ok();
    // The last colon of `[fd00::1]` and of `fd00::1` belongs to the host.
    let is_host_alone = port.ends_with(']') || (is_ipv6(address) && !is_ipv6(host));
    (!is_host_alone).then_some((host, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_split_and_keeps_its_spelling() {
        for (address, host, port) in [
            ("peer.example.com:7051", "peer.example.com", 7051),
            ("127.0.0.1:0", "127.0.0.1", 0),
            (":65535", "", 65535),
            ("[::]:1", "::", 1),
            ("[fe80::1%2]:1", "fe80::1%2", 1),
            ("::1:7050", "::1", 7050),
            ("[::1:7050", "[::1", 7050),
        ] {
            let parsed = HostPort::parse(address).unwrap();
            assert_eq!((parsed.host, parsed.port), (host, port));
            assert_eq!(parsed.with_port(port), address);
            assert_eq!(host_of(address), host);
        }
    }

    #[test]
    fn an_address_without_a_valid_port_has_only_a_host() {
        for (address, host) in [
            ("", ""),
            ("peer", "peer"),
            ("peer:", "peer"),
            ("peer:-1", "peer"),
            ("peer:65536", "peer"),
            ("[fd00::1]", "fd00::1"),
            ("fd00::1", "fd00::1"),
            ("fd00:0:0:0:0:0:0:1", "fd00:0:0:0:0:0:0:1"),
        ] {
            assert_eq!(HostPort::parse(address), None, "{address}");
            assert_eq!(host_of(address), host);
        }
    }

    #[test]
    fn only_ipv6_is_written_in_brackets() {
        assert_eq!(join("peer", 1), "peer:1");
        assert_eq!(join("192.0.2.1", 1), "192.0.2.1:1");
        assert_eq!(join("fd00::1", 1), "[fd00::1]:1");
    }
}
