//! Why a TLS handshake failed, and which side refused.

use std::error::Error;
use std::io;

use rustls::{AlertDescription, CertificateError};
use rustls_pki_types::UnixTime;
use weft_types::Timestamp;

use super::{Offer, Profile};

/// A failed handshake, as the client sees it. The texts follow the name of the server.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HandshakeFailure {
    /// The client does not accept the server's certificate.
    #[error("its certificate {0}")]
    Server(CertificateFault),
    /// The server does not accept the client's certificate.
    #[error("it refused the client certificate, which {0}")]
    Client(CertificateFault),
    /// The server requires a client certificate.
    #[error("it requires a client certificate, and none was shown")]
    NoCertificate,
    /// The server requires a client certificate of another [`Profile`] than the client's.
    #[error(
        "it requires a client certificate {}: use one from a TLS CA of the server's kind",
        match .0 {
            Profile::Standard => "with an SM2 key, and this client's has another",
            Profile::Gm => "for standard TLS, and this client's has an SM2 key",
        }
    )]
    UnfitCertificate(Profile),
    /// The server has no algorithms in common with the one [`Profile`] that the client offers.
    #[error("{}", match .0 {
        Profile::Standard => "it refused standard TLS, as a server with an SM2 certificate does: \
            for GM TLS (RFC 8998), give this client the SM2 root certificate of the server's TLS CA",
        Profile::Gm => "it refused GM TLS (RFC 8998), which this client offers because all its root \
            certificates are of SM2: give it the root certificate of the server's TLS CA",
    })]
    Refused(Profile),
    /// The server chose parts of both profiles.
    #[error(
        "it mixes GM TLS (RFC 8998) with standard TLS: set it to use TLS_SM4_GCM_SM3 and curveSM2 \
         with an SM2 certificate, and with no other"
    )]
    Mixed,
    /// The server's answer is not TLS.
    #[error("it does not speak TLS")]
    NotTls,
    /// The connection ended.
    #[error("it closed the connection during the TLS handshake")]
    Closed,
    /// Anything else, in the TLS library's words.
    #[error("the TLS handshake failed: {0}")]
    Other(String),
}

/// Why one side does not accept the other's certificate.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateFault {
    /// It has expired.
    #[error("expired at {0}")]
    Expired(Timestamp),
    /// It is not valid yet.
    #[error("is not valid before {0}")]
    Early(Timestamp),
    /// Its time has not come or is over; a server does not say which.
    #[error("has expired or is not valid yet")]
    Time,
    /// It is for other names than the server's.
    #[error("is not for {wanted}, but for {}", listed(.names))]
    Name {
        /// The expected name.
        wanted: String,
        /// The names in it.
        names: Vec<String>,
    },
    /// No trusted CA signed it.
    #[error("is from a CA that is not trusted")]
    Authority,
    /// Its CA has revoked it.
    #[error("is revoked")]
    Revoked,
    /// It is for another use: a server's must be for servers, a client's for clients.
    #[error("is for another use")]
    Use,
    /// Anything else, in the TLS library's words.
    #[error("is not accepted: {0}")]
    Other(String),
}

/// What a client showed when it was asked for a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shown {
    /// The server did not ask, in reply to this offer.
    Unasked(Offer),
    /// It had none.
    Nothing,
    /// Nothing: its certificate is of this profile, and the server of the other.
    Unfit(Profile),
    /// Its certificate.
    Certificate,
}

impl HandshakeFailure {
    /// The failure that an error of a TLS connection reports.
    pub(crate) fn read(error: &io::Error, shown: Shown) -> Self {
        use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
        match error.get_ref().and_then(|error| error.downcast_ref::<rustls::Error>()) {
            Some(rustls::Error::InvalidCertificate(fault)) => Self::Server(fault.into()),
            Some(rustls::Error::AlertReceived(alert)) => Self::alert(*alert, shown),
            Some(rustls::Error::InvalidMessage(_)) => Self::NotTls,
            Some(error) => Self::Other(error.to_string()),
            None => match error.kind() {
                UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe => Self::Closed,
                _ => Self::Other(error.to_string()),
            },
        }
    }

    /// The meaning of a server's alert (RFC 8446, 6.2). Servers of TLS 1.2 have no alert of their own
    /// for a missing certificate: Go's send `bad_certificate`, OpenSSL's `handshake_failure`.
    fn alert(alert: AlertDescription, shown: Shown) -> Self {
        use AlertDescription as Alert;
        match (alert, shown) {
            (Alert::HandshakeFailure, Shown::Unasked(Offer::Only(profile)))
            | (Alert::ProtocolVersion, Shown::Unasked(Offer::Only(profile @ Profile::Gm))) => {
                Self::Refused(profile)
            }
            (
                Alert::CertificateRequired | Alert::BadCertificate | Alert::HandshakeFailure,
                Shown::Unfit(profile),
            ) => Self::UnfitCertificate(profile),
            (Alert::CertificateRequired, _)
            | (Alert::BadCertificate | Alert::HandshakeFailure, Shown::Nothing) => {
                Self::NoCertificate
            }
            (Alert::CertificateExpired, _) => Self::Client(CertificateFault::Time),
            (Alert::UnknownCA, _) => Self::Client(CertificateFault::Authority),
            (Alert::CertificateRevoked, _) => Self::Client(CertificateFault::Revoked),
            (Alert::UnsupportedCertificate, _) => Self::Client(CertificateFault::Use),
            (
                Alert::BadCertificate
                | Alert::CertificateUnknown
                | Alert::AccessDenied
                | Alert::DecryptError,
                Shown::Certificate,
            ) => Self::Client(CertificateFault::Other(format!("{alert:?}"))),
            _ => Self::Other(format!("the server's alert is {alert:?}")),
        }
    }

    /// The failure among an error and its causes, if there is one.
    pub fn behind<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Self> {
        weft_base::causes(error).find_map(|cause| {
            // The source of an `io::Error` is that of the error in it, which is left out.
            let inner = cause.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
            cause.downcast_ref().or_else(|| inner.and_then(|inner| inner.downcast_ref()))
        })
    }
}

impl From<&CertificateError> for CertificateFault {
    fn from(error: &CertificateError) -> Self {
        match error {
            CertificateError::ExpiredContext { not_after, .. } => Self::Expired(moment(*not_after)),
            CertificateError::NotValidYetContext { not_before, .. } => {
                Self::Early(moment(*not_before))
            }
            CertificateError::Expired | CertificateError::NotValidYet => Self::Time,
            CertificateError::NotValidForNameContext { expected, presented } => {
                let names = presented.iter().map(|name| plain(name).to_owned()).collect();
                Self::Name { wanted: expected.to_str().into_owned(), names }
            }
            CertificateError::UnknownIssuer => Self::Authority,
            CertificateError::Revoked => Self::Revoked,
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
                Self::Use
            }
            other => Self::Other(other.to_string()),
        }
    }
}

fn moment(at: UnixTime) -> Timestamp {
    Timestamp::from_seconds(i64::try_from(at.as_secs()).unwrap_or(i64::MAX))
}

/// The name in `DnsName("a.example")` or `IpAddress(10.0.0.1)`, as the TLS library prints names.
fn plain(name: &str) -> &str {
    let inner = name.split_once('(').and_then(|(_, rest)| rest.strip_suffix(')'));
    inner.unwrap_or(name).trim_matches('"')
}

fn listed(names: &[String]) -> String {
    if names.is_empty() { "no name".to_owned() } else { names.join(", ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alerts_report_what_the_server_refused() {
        use AlertDescription as Alert;
        for (alert, shown, text) in [
            (Alert::CertificateRequired, Shown::Nothing, "it requires a client certificate"),
            (Alert::BadCertificate, Shown::Nothing, "it requires a client certificate"),
            (Alert::HandshakeFailure, Shown::Nothing, "it requires a client certificate"),
            (Alert::HandshakeFailure, Shown::Unasked(Offer::Both), "the TLS handshake failed"),
            (
                Alert::UnknownCA,
                Shown::Certificate,
                "it refused the client certificate, which is from",
            ),
            (Alert::BadCertificate, Shown::Certificate, "it refused the client certificate, which"),
            (Alert::ProtocolVersion, Shown::Unasked(Offer::Both), "the TLS handshake failed"),
        ] {
            let error = io::Error::other(rustls::Error::AlertReceived(alert));
            let failure = HandshakeFailure::read(&error, shown).to_string();
            assert!(failure.starts_with(text), "{alert:?} {shown:?}: {failure}");
        }
    }

    #[test]
    fn a_failure_is_found_inside_of_other_errors() {
        let failure = HandshakeFailure::NoCertificate;
        let inner = io::Error::new(io::ErrorKind::InvalidData, failure.clone());
        assert_eq!(HandshakeFailure::behind(&inner), Some(&failure));
        assert_eq!(HandshakeFailure::behind(&io::Error::other("disk")), None);
    }
}
