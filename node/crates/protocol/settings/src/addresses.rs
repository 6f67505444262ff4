//! Where other nodes are dialled, if not at the addresses that they announce.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_base::address::{HostPort, host_of, join, unbracket};

/// Another way to nodes (Fabric has a like setting for orderers: `deliveryclient.addressOverrides`).
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct AddressOverride {
    /// The `host` or `host:port` that channel configs and peers announce. Either one `*` stands for any
    /// text, or one `{n}` for a number. Required.
    pub from: String,
    /// The `host` or `host:port` to dial instead. A `*` or `{n}` is the text that it stood for. Required.
    pub to: String,
    /// Whether the node's TLS certificate has the new host. Default false: it has the announced one,
    /// as behind a node port or a gateway.
    pub moved: bool,
}

/// How an address is reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Way {
    /// `host:port` to dial.
    pub address: String,
    /// The host that the server's certificate must have.
    pub server_name: String,
}

impl AddressOverride {
    /// The wildcard for a number without leading zeros.
    pub const NUMBER: &str = "{n}";

    /// The way to `host:port` by the first of the overrides that fits; `None` if none does.
    #[must_use]
    pub fn way(overrides: &[Self], host: &str, port: u16) -> Option<Way> {
        overrides.iter().find_map(|one| one.lead(host, port))
    }

    fn lead(&self, host: &str, port: u16) -> Option<Way> {
        let to = match self.target(host) {
            None if self.from.contains(':') => self.target(&join(host, port))?,
            by_host => by_host?,
        };
        let (to, port) = match HostPort::parse(&to) {
            Some(address) => (address.host, address.port),
            None => (unbracket(&to), port),
        };
        let server_name = if self.moved { to } else { host };
        Some(Way { address: join(to, port), server_name: server_name.to_owned() })
    }

    /// `to` with its wildcard filled in, if `from` fits the announced text.
    fn target(&self, announced: &str) -> Option<String> {
        let is_numbered = self.from.contains(Self::NUMBER);
        let wildcard = if is_numbered { Self::NUMBER } else { "*" };
        let matched = match self.from.split_once(wildcard) {
            Some((before, after)) => announced.strip_prefix(before)?.strip_suffix(after)?,
            None => (self.from == announced).then_some("")?,
        };
        let is_number = matched.parse::<u32>().is_ok_and(|number| number.to_string() == matched);
        (is_number || !is_numbered).then(|| self.to.replacen(wildcard, matched, 1))
    }
}

/// Whether only this machine reaches a `host:port`.
pub(crate) fn is_loopback(address: &str) -> bool {
    let host = host_of(address);
    let ip = host.parse::<IpAddr>();
    ip.map_or(host == "localhost", |ip| ip.is_loopback())
}

pub(crate) fn is_address(text: &str) -> bool {
    HostPort::parse(text).is_some_and(|address| valid_host(address.written_host))
}

pub(crate) fn valid_host(host: &str) -> bool {
    let bracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    match bracketed {
        Some(address) => address.parse::<std::net::Ipv6Addr>().is_ok(),
        None => {
            !host.is_empty()
                && host.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_override_that_fits_leads_the_way() {
        let overrides = [
            ("orderer-0.a.svc", "10.0.0.5:31050", false),
            ("orderer-1.a.svc", "[fd00::1]", false),
            ("orderer-*.a.svc", "edge.example.com:443", false),
            ("*.a.svc", "*.b.svc", true),
        ]
        .map(|(from, to, moved)| AddressOverride {
            from: from.into(),
            to: to.into(),
            moved,
        });
        for (host, address, server_name) in [
            ("orderer-0.a.svc", "10.0.0.5:31050", "orderer-0.a.svc"),
            ("orderer-1.a.svc", "[fd00::1]:7050", "orderer-1.a.svc"),
            ("orderer-2.a.svc", "edge.example.com:443", "orderer-2.a.svc"),
            ("peer-0.a.svc", "peer-0.b.svc:7050", "peer-0.b.svc"),
        ] {
            let way = Way { address: address.into(), server_name: server_name.into() };
            assert_eq!(AddressOverride::way(&overrides, host, 7050), Some(way));
        }
        assert_eq!(AddressOverride::way(&overrides, "peer-0.data.svc", 7050), None);
    }

    #[test]
    fn a_port_and_a_number_tell_nodes_apart() {
        let overrides = [
            ("edge:3005{n}", "orderer-{n}:7050"),
            ("peer{n}.example.com:443", "peer-{n}:7051"),
            ("[fd00::1]:443", "one:7051"),
            ("other*1", "other"),
        ]
        .map(|(from, to)| AddressOverride {
            from: from.into(),
            to: to.into(),
            moved: true,
        });
        for (host, port, expected) in [
            ("edge", 30052, Some("orderer-2:7050")),
            ("edge", 30062, None),
            ("peer12.example.com", 443, Some("peer-12:7051")),
            ("peer12.example.com", 7051, None),
            ("peer0.b.example.com", 443, None),
            ("peer01.example.com", 443, None),
            ("fd00::1", 443, Some("one:7051")),
            ("otherwise", 7051, None),
        ] {
            let way = AddressOverride::way(&overrides, host, port);
            assert_eq!(way.map(|way| way.address).as_deref(), expected, "{host} {port}");
        }
    }

    #[test]
    fn an_ipv6_target_needs_no_brackets() {
        for (to, address) in [
            ("fd00::1", "[fd00::1]:7050"),
            ("[fd00::1]:443", "[fd00::1]:443"),
            ("fd00::1:443", "[fd00::1]:443"),
        ] {
            let moved = AddressOverride { from: "a".into(), to: to.into(), moved: true };
            let way = Way { address: address.into(), server_name: "fd00::1".into() };
            assert_eq!(moved.lead("a", 7050), Some(way), "{to}");
        }
    }
}
