//! Addresses of nodes as the configuration writes them.

use std::fmt;

use weft_base::address::{HostPort, join};
use weft_types::MspId;

/// A host and a port, written `host:port`, or `[address]:port` for IPv6.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Endpoint {
    /// Host name or address, without brackets.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

/// A text that is not a node's address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("failed to read {text:?} as host:port")]
pub struct EndpointError {
    /// The text, cut to a readable length.
    pub text: String,
}

impl Endpoint {
    /// The endpoint of `host` and `port`.
    pub fn new(host: impl Into<String>, port: u16) -> Self {
        Self { host: host.into(), port }
    }
}

impl std::str::FromStr for Endpoint {
    type Err = EndpointError;

    fn from_str(text: &str) -> Result<Self, EndpointError> {
        let fail = || EndpointError { text: text.chars().take(256).collect() };
        let HostPort { host, written_host, port } = HostPort::parse(text).ok_or_else(fail)?;
        let lacks_brackets = host == written_host && (host.starts_with('[') || host.contains(':'));
        if lacks_brackets
            || port == 0
            || host.is_empty()
            || host.len() > 255
            || host.contains(|c: char| c.is_whitespace() || c == '/')
        {
            return Err(fail());
        }
        Ok(Self::new(host, port))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&join(&self.host, self.port))
    }
}

/// A peer that an orderer compares its ledger with: `own:MSPID@host:port` for one of the orderer's owner,
/// and `MSPID@host:port` for one of another owner.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PeerAddress {
    /// The organization whose TLS CAs vouch for it.
    pub member: MspId,
    /// Whether the orderer's owner runs it.
    pub is_own: bool,
    /// Where it serves.
    pub endpoint: Endpoint,
}

/// A text that is no [`PeerAddress`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not of the form MSPID@host:port")]
pub struct PeerAddressError(String);

/// No MSP id has a colon.
const OWN: &str = "own:";

impl std::str::FromStr for PeerAddress {
    type Err = PeerAddressError;

    fn from_str(text: &str) -> Result<Self, PeerAddressError> {
        let read = || {
            let own = text.strip_prefix(OWN);
            let (member, address) = own.unwrap_or(text).split_once('@')?;
            let member = MspId::new(member).ok()?;
            Some(Self { member, is_own: own.is_some(), endpoint: address.parse().ok()? })
        };
        read().ok_or_else(|| PeerAddressError(text.to_owned()))
    }
}

impl fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let own = if self.is_own { OWN } else { "" };
        write!(f, "{own}{}@{}", self.member, self.endpoint)
    }
}

#[cfg(test)]
mod tests {
    use super::{Endpoint, PeerAddress};

    #[test]
    fn a_members_host_cannot_make_its_peer_pass_for_the_owners() {
        for (text, is_own) in [("own:A@a:1", true), ("A@[::1]:1", false), ("A@B@a:1", false)] {
            let peer: PeerAddress = text.parse().unwrap();
            assert_eq!((peer.member.as_str(), peer.is_own), ("A", is_own));
            assert_eq!(peer.to_string(), text);
        }
    }

    #[test]
    fn reads_and_writes() {
        for text in ["127.0.0.1:7050", "orderer0.example.com:443", "[::1]:7050"] {
            let endpoint: Endpoint = text.parse().unwrap();
            assert_eq!(endpoint.to_string(), text);
        }
    }

    #[test]
    fn refuses_what_is_no_address() {
        for text in [
            "",
            "host",
            ":1",
            "host:",
            "host:0",
            "host:65536",
            "::1:7050",
            "[::1:7050",
            "a b:1",
            "http://a:1",
        ] {
            assert!(text.parse::<Endpoint>().is_err(), "{text}");
        }
    }
}
