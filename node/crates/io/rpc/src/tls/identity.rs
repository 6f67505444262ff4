//! A certificate chain with its private key.

use std::path::Path;
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoClientAuth, NoServerSessionStorage};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use weft_crypto::{Digest, pem, tls_certificate_hash};

use super::verify::ClientVerifier;
use super::{Alpn, ClientAuth, Offer, Profile, RootSet, TlsError, certificates_from_pem};

/// A TLS certificate chain with its private key. Cheap to clone; `Debug` omits the key.
#[derive(Clone)]
pub struct TlsIdentity {
    certified: Arc<CertifiedKey>,
    profile: Profile,
}

impl TlsIdentity {
    /// Reads a chain (leaf first) and its key (PKCS#8, PKCS#1 or SEC 1)
    /// from PEM text. `origin` names the certificate in errors.
    ///
    /// # Errors
    /// When either text cannot be parsed or the key is not that of the leaf certificate.
    pub fn from_pem(cert: &[u8], key: &[u8], origin: &str) -> Result<Self, TlsError> {
        let chain = certificates_from_pem(cert, origin)?;
        let key = PrivateKeyDer::from_pem_slice(key)
            .or_else(|error| labelled_sm2(key).ok_or(error))
            .map_err(|source| TlsError::Pem { origin: format!("the key of {origin}"), source })?;
        let profile = chain.first().map_or(Profile::Standard, Profile::of);
        let certified = CertifiedKey::from_der(chain, key, &profile.provider())
            .map_err(|source| TlsError::Key { origin: origin.to_owned(), source })?;
        Ok(Self { certified: Arc::new(certified), profile })
    }

    /// Reads a chain and its key from PEM files; the key may be [encrypted](weft_keyfile).
    ///
    /// # Errors
    /// When a file cannot be read, and as [`TlsIdentity::from_pem`].
    pub fn load(cert: &Path, key: &Path) -> Result<Self, TlsError> {
        let cert_pem = read(cert)?;
        let key_pem = weft_keyfile::read(key).map_err(TlsError::KeyFile)?;
        Self::from_pem(&cert_pem, key_pem.as_bytes(), &cert.display().to_string())
    }

    /// The chain, leaf first, DER.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        &self.certified.cert
    }

    /// The leaf certificate's [`tls_certificate_hash`].
    pub fn leaf_sha256(&self) -> Digest {
        tls_certificate_hash(self.chain().first().map_or(&[][..], AsRef::as_ref))
    }

    /// The TLS that a server with this certificate speaks.
    pub fn profile(&self) -> Profile {
        self.profile
    }

    /// The configuration of a server with this certificate.
    pub(crate) fn server_config(
        &self,
        auth: Option<ClientAuth>,
        alpn: Alpn,
        client_roots: &RootSet,
    ) -> Result<ServerConfig, TlsError> {
        let offer = Offer::Only(self.profile);
        let verifier: Arc<dyn ClientCertVerifier> = match auth {
            Some(auth) => Arc::new(ClientVerifier::new(client_roots.clone(), auth, offer)),
            None => Arc::new(NoClientAuth),
        };
        let mut config = ServerConfig::builder_with_provider(offer.provider())
            .with_protocol_versions(offer.versions())
            .map_err(|source| TlsError::Protocol { source })?
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(self.certified())));
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        config.alpn_protocols = alpn.protocols();
        Ok(config)
    }

    pub(crate) fn certified(&self) -> Arc<CertifiedKey> {
        self.certified.clone()
    }
}

impl std::fmt::Debug for TlsIdentity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TlsIdentity").field("certificates", &self.chain().len()).finish()
    }
}

/// `openssl ec` writes SEC 1 for SM2 under a label of its own, which the TLS library skips.
fn labelled_sm2(text: &[u8]) -> Option<PrivateKeyDer<'static>> {
    let der = pem::parse_first(str::from_utf8(text).ok()?, "SM2 PRIVATE KEY").ok()?;
    Some(PrivateKeyDer::Sec1(der.to_vec().into()))
}

pub(super) fn read(path: &Path) -> Result<Vec<u8>, TlsError> {
    std::fs::read(path).map_err(|source| TlsError::Read { path: path.to_owned(), source })
}
