//! `connection.json`: the address of a contract that runs as a service (Fabric:
//! core/container/externalbuilder/instance.go ChaincodeServerUserData).

use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use weft_base::address::HostPort;
use weft_base::duration;

/// Default timeout of connecting, as in Fabric.
const DEFAULT_DIAL_TIMEOUT: Duration = Duration::from_secs(3);
/// The longest duration of Go, about 292 years.
const LONGEST_DIAL_TIMEOUT: Duration = Duration::from_nanos(i64::MAX.cast_unsigned());

/// Connection settings that contradict themselves.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConnectionError {
    /// `root_cert` is missing although TLS is required.
    #[error("chaincode tls root cert not provided")]
    RootCert,
    /// `client_key` is missing although client authentication is required.
    #[error("chaincode tls key not provided")]
    ClientKey,
    /// `client_cert` is missing although client authentication is required.
    #[error("chaincode tls cert not provided")]
    ClientCert,
    /// `weft_peer_tls` stands beside settings that it would override.
    #[error("weft_peer_tls needs tls_required, and takes the place of client_key")]
    PeerTls,
}

/// The address of a contract, and the settings of the connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connection {
    /// `host:port`. Empty: the contract registers with the peer.
    #[serde(default)]
    pub address: String,
    /// Name expected in the server's certificate, when it is not the address's host.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub domain: String,
    /// Time to connect, in Go's form such as `10s`, or nanoseconds; default 3 s.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        serialize_with = "write_duration",
        deserialize_with = "read_duration"
    )]
    pub dial_timeout: Option<Duration>,
    /// Whether the server speaks TLS.
    #[serde(default)]
    pub tls_required: bool,
    /// Whether the server requests a client certificate.
    #[serde(default)]
    pub client_auth_required: bool,
    /// The client's key, PEM.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub client_key: String,
    /// The client's certificate, PEM.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub client_cert: String,
    /// CA certificates for the server's, PEM.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub root_cert: String,
    /// Weft's own field. With TLS, the peer shows its own certificate, and trusts these CAs unless
    /// there is a `root_cert`. The package then has no key, and outlives renewals and rollovers.
    #[serde(default, rename = "weft_peer_tls", skip_serializing_if = "Option::is_none")]
    pub peer_tls: Option<PeerRoots>,
}

/// Which of the CAs that a peer knows may have issued a contract's certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PeerRoots {
    /// Those of its own organization's contracts.
    Organization,
    /// The CAs that the member with this MSP id lists in the peer's channels, and the peer's own.
    Member(String),
}

/// TLS settings to connect with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionTls<'a> {
    /// CA certificates for the server's, PEM.
    pub root_cert: &'a str,
    /// The client's certificate and key, PEM.
    pub client: Option<(&'a str, &'a str)>,
}

impl Connection {
    /// A server without TLS.
    #[must_use]
    pub fn plain(address: impl Into<String>) -> Self {
        Self {
            address: address.into(),
            domain: String::new(),
            dial_timeout: None,
            tls_required: false,
            client_auth_required: false,
            client_key: String::new(),
            client_cert: String::new(),
            root_cert: String::new(),
            peer_tls: None,
        }
    }

    /// A server with mutual TLS, to which each peer shows its own certificate. A peer that does not
    /// know [`peer_tls`](Self::peer_tls) misses the client's key, and refuses the package.
    #[must_use]
    pub fn with_peer_tls(address: impl Into<String>, roots: PeerRoots) -> Self {
        Self {
            tls_required: true,
            client_auth_required: true,
            peer_tls: Some(roots),
            ..Self::plain(address)
        }
    }

    /// Whether the address has the form `host:port`.
    #[must_use]
    pub fn has_host_and_port(&self) -> bool {
        HostPort::parse(&self.address).is_some_and(|HostPort { host, .. }| {
            !host.is_empty() && !host.contains(['/', ' ', '{', '$'])
        })
    }

    /// Checks that required TLS settings are complete.
    ///
    /// # Errors
    /// Fails for the first missing one.
    pub fn validate(&self) -> Result<(), ConnectionError> {
        if self.peer_tls.is_some() {
            let fits = self.tls_required && self.client_key.is_empty();
            return fits.then_some(()).ok_or(ConnectionError::PeerTls);
        }
        if !self.tls_required {
            return Ok(());
        }
        let missing = |text: &str| text.trim().is_empty();
        if self.client_auth_required && missing(&self.client_key) {
            return Err(ConnectionError::ClientKey);
        }
        if self.client_auth_required && missing(&self.client_cert) {
            return Err(ConnectionError::ClientCert);
        }
        if missing(&self.root_cert) {
            return Err(ConnectionError::RootCert);
        }
        Ok(())
    }

    /// Time to connect.
    #[must_use]
    pub fn dial_timeout(&self) -> Duration {
        self.dial_timeout.filter(|d| !d.is_zero()).unwrap_or(DEFAULT_DIAL_TIMEOUT)
    }

    /// The package's own TLS settings; `None` without TLS, and with [`peer_tls`](Self::peer_tls).
    #[must_use]
    pub fn tls(&self) -> Option<ConnectionTls<'_>> {
        (self.tls_required && self.peer_tls.is_none()).then(|| ConnectionTls {
            root_cert: &self.root_cert,
            client: self
                .client_auth_required
                .then_some((self.client_cert.as_str(), self.client_key.as_str())),
        })
    }
}

#[allow(clippy::ref_option)] // The signature that serde's attribute asks for.
fn write_duration<S: Serializer>(value: &Option<Duration>, to: S) -> Result<S::Ok, S::Error> {
    let millis = value.unwrap_or(DEFAULT_DIAL_TIMEOUT).as_millis();
    if millis.is_multiple_of(1000) {
        to.collect_str(&format_args!("{}s", millis / 1000))
    } else {
        to.collect_str(&format_args!("{millis}ms"))
    }
}

fn read_duration<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Duration>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Written {
        Text(String),
        Nanos(f64),
    }
    match Option::<Written>::deserialize(from)? {
        None => Ok(None),
        Some(Written::Text(text)) if text.is_empty() => Ok(None),
        Some(Written::Text(text)) => go_duration(&text)
            .map(Some)
            .ok_or_else(|| de::Error::custom(format!("{text:?} is not a duration such as 10s"))),
        Some(Written::Nanos(nanos)) => Duration::try_from_secs_f64(nanos / 1e9)
            .map(Some)
            .map_err(|_| de::Error::custom(format!("{nanos} is not a number of nanoseconds"))),
    }
}

/// A stored package may have a timeout that is too long for Go, and must open.
fn go_duration(text: &str) -> Option<Duration> {
    match duration::parse(text) {
        Err(error) if error.is_too_long() => Some(LONGEST_DIAL_TIMEOUT),
        parsed => parsed.ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_duration(text: &str, expect: Option<Duration>) {
        assert_eq!(go_duration(text), expect, "{text:?}");
    }

    #[test]
    fn durations() {
        check_duration("10s", Some(Duration::from_secs(10)));
        check_duration("1m30.5s", Some(Duration::from_millis(90_500)));
        check_duration("250ms", Some(Duration::from_millis(250)));
        check_duration("0", Some(Duration::ZERO));
        check_duration(".5s1.us", Some(Duration::from_micros(500_001)));
        check_duration("99999999h", Some(LONGEST_DIAL_TIMEOUT));
        check_duration("", None);
        check_duration("10", None);
        check_duration("s", None);
        check_duration("-1s", None);
        check_duration("10 s", None);
        check_duration("1e400h", None);
    }

    #[test]
    fn as_the_sample_packages_write_it() {
        let text = r#"{"address":"asset:9999","dial_timeout":"10s","tls_required":false}"#;
        let connection: Connection = serde_json::from_str(text).unwrap();
        assert_eq!(connection.address, "asset:9999");
        assert_eq!(connection.dial_timeout(), Duration::from_secs(10));
        assert_eq!(connection.tls(), None);
        let nanos: Connection = serde_json::from_str(r#"{"dial_timeout":1000000}"#).unwrap();
        assert_eq!(nanos.dial_timeout(), Duration::from_millis(1));
    }

    #[test]
    fn the_peers_own_tls_puts_no_key_into_the_package() {
        let connection = Connection::with_peer_tls("a:1", PeerRoots::Organization);
        let expected = serde_json::json!({
            "address": "a:1",
            "tls_required": true,
            "client_auth_required": true,
            "weft_peer_tls": "organization",
        });
        assert_eq!(serde_json::to_value(&connection).unwrap(), expected);
        assert_eq!(connection.validate(), Ok(()));
        let ignored = Connection { peer_tls: None, ..connection.clone() };
        assert_eq!(ignored.validate(), Err(ConnectionError::ClientKey));
        let plain = Connection { tls_required: false, ..connection };
        assert_eq!(plain.validate(), Err(ConnectionError::PeerTls));
    }

    #[test]
    fn incomplete_tls() {
        let mut connection = Connection::plain("a:1");
        connection.client_auth_required = true;
        assert_eq!(connection.validate(), Ok(()));
        connection.tls_required = true;
        assert_eq!(connection.validate(), Err(ConnectionError::ClientKey));
        connection.client_key = "key".into();
        assert_eq!(connection.validate(), Err(ConnectionError::ClientCert));
        connection.client_cert = "cert".into();
        assert_eq!(connection.validate(), Err(ConnectionError::RootCert));
        connection.root_cert = "root".into();
        assert_eq!(connection.validate(), Ok(()));
        let tls = ConnectionTls { root_cert: "root", client: Some(("cert", "key")) };
        assert_eq!(connection.tls(), Some(tls));
    }
}
