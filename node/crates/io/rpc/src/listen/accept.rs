//! The server's part of a TLS handshake.

use std::io;
use std::sync::Arc;

use rustls::PeerIncompatible;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::tls::{Alpn, ClientAuth, Profile, ReloadingTls, RootSet, Socket, TlsError};

/// Less than for outgoing connections, of which there are few.
const READ_BYTES: usize = 16 * 1024;

/// Why a client was not accepted.
#[derive(Debug, thiserror::Error)]
pub(super) enum AcceptError {
    #[error(
        "the client does not offer GM TLS (RFC 8998), and this port speaks nothing else because its \
         certificate is of SM2: use a client with RFC 8998 and the SM2 root certificate, or give \
         the nodes TLS certificates of P-256 (in a manifest: standardTls)"
    )]
    OnlyGm,
    #[error(
        "the client offers no algorithms of standard TLS, and this port speaks nothing else because \
         its certificate is not of SM2: if the client expects GM TLS (RFC 8998), give it the root \
         certificate of this node's TLS CA"
    )]
    OnlyStandard,
    #[error(transparent)]
    Setup(TlsError),
    #[error(transparent)]
    Other(io::Error),
}

/// Accepts each client with the certificate that is in use when it connects, and so in its profile.
#[derive(Debug, Clone)]
pub(super) struct Acceptor {
    pub(super) tls: ReloadingTls,
    /// `None` asks for no certificate.
    pub(super) client_auth: Option<ClientAuth>,
    pub(super) client_roots: RootSet,
    pub(super) alpn: Alpn,
}

impl Acceptor {
    pub(super) fn current(&self) -> Result<(TlsAcceptor, Profile), TlsError> {
        let identity = self.tls.identity().ok_or(TlsError::NoIdentity)?;
        let config = identity.server_config(self.client_auth, self.alpn, &self.client_roots)?;
        Ok((Arc::new(config).into(), identity.profile()))
    }

    pub(super) async fn accept(&self, tcp: TcpStream) -> Result<TlsStream<Socket>, AcceptError> {
        let (acceptor, profile) = self.current().map_err(AcceptError::Setup)?;
        let socket = Socket::with_capacity(READ_BYTES, tcp);
        acceptor.accept(socket).await.map_err(|error| AcceptError::read(error, profile))
    }
}

impl AcceptError {
    fn read(error: io::Error, profile: Profile) -> Self {
        use PeerIncompatible::{
            NoCipherSuitesInCommon, NoKxGroupsInCommon, NoSignatureSchemesInCommon,
            SupportedVersionsExtensionRequired, Tls12NotOfferedOrEnabled,
        };
        let cause = error.get_ref().and_then(|inner| inner.downcast_ref());
        let Some(rustls::Error::PeerIncompatible(lack)) = cause else { return Self::Other(error) };
        match (profile, lack) {
            (
                Profile::Gm,
                NoKxGroupsInCommon
                | NoCipherSuitesInCommon
                | NoSignatureSchemesInCommon
                | SupportedVersionsExtensionRequired
                | Tls12NotOfferedOrEnabled,
            ) => Self::OnlyGm,
            (Profile::Standard, NoKxGroupsInCommon) => Self::OnlyStandard,
            _ => Self::Other(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::net::TcpListener;
    use weft_crypto::{CaProfile, CertificateAuthority, KeyAlgorithm, Name, PrivateKey, Validity};
    use weft_settings::Limits;

    use super::*;
    use crate::connect::{ConnectOptions, Connector, Endpoint};
    use crate::tls::TlsIdentity;

    const PATIENCE: Duration = Duration::from_secs(60);

    /// A certificate that is its own root: these handshakes end before it is verified.
    fn material(algorithm: KeyAlgorithm) -> ReloadingTls {
        let validity = Validity::starting(crate::clock::now(), PATIENCE);
        let profile = CaProfile { name: Name::common("ca"), validity, max_path_len: None };
        let key = PrivateKey::generate_for(algorithm).unwrap();
        let ca = CertificateAuthority::new_root(key, &profile).unwrap();
        let (cert, key) = (ca.certificate().pem(), ca.key().to_pkcs8_pem().unwrap());
        let own = TlsIdentity::from_pem(cert.as_bytes(), key.as_bytes(), "test").unwrap();
        let roots = RootSet::fixed(own.chain().to_vec()).unwrap();
        ReloadingTls::from_parts(Some(own), roots, RootSet::new())
    }

    #[tokio::test]
    async fn both_ends_name_the_profile_that_the_other_lacks() {
        let (gm, standard) = (material(KeyAlgorithm::Sm2), material(KeyAlgorithm::default()));
        for (tls, client, logged, returned) in [
            (gm.clone(), standard.clone(), "does not offer GM TLS", "refused standard TLS"),
            (standard, gm, "offers no algorithms of standard TLS", "refused GM TLS"),
        ] {
            let (client_auth, client_roots) = (Some(ClientAuth::Optional), RootSet::new());
            let acceptor = Acceptor { tls, client_auth, client_roots, alpn: Alpn::H2 };
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let endpoint = Endpoint::tls(listener.local_addr().unwrap().to_string());
            let client = Connector::new(client, ConnectOptions::new(PATIENCE, &Limits::default()));
            let serve = async { acceptor.accept(listener.accept().await.unwrap().0).await };
            let (accepted, connected) = tokio::join!(serve, client.connect(&endpoint));
            let (at_server, at_client) = (accepted.unwrap_err(), connected.unwrap_err());
            assert!(at_server.to_string().contains(logged), "{at_server}");
            assert!(at_client.to_string().contains(returned), "{at_client}");
        }
    }
}
