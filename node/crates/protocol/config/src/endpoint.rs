//! Addresses of nodes as the configuration writes them.

use std::fmt;

use weft_base::address::{HostPort, join};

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

#[cfg(test)]
mod tests {
    use super::Endpoint;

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
