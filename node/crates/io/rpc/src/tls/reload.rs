//! The node's TLS material, reloaded when its files change.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use rustls::ClientConfig;
use rustls::client::{ResolvesClientCert, Resumption};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, CertificateRevocationListDer};
use tracing::{info, warn};
use weft_crypto::{Digest, Suite};
use weft_settings::{KeyPair, Tls};
use zeroize::Zeroizing;

use super::identity::read;
use super::verify::ServerVerifier;
use super::{Alpn, Offer, RootSet, TlsError, TlsIdentity, certificates_from_pem};

/// The source name of roots from files.
const FILES: &str = "files";

/// Paths of a node's TLS material.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsFiles {
    /// PEM: certificate chain, leaf first.
    pub cert: PathBuf,
    /// PEM: private key of the leaf.
    pub key: PathBuf,
    /// PEM: trusted CAs of servers.
    pub root_cas: Vec<PathBuf>,
    /// PEM: trusted CAs of clients.
    pub client_root_cas: Vec<PathBuf>,
    /// PEM or DER: certificate revocation lists.
    pub crls: Vec<PathBuf>,
}

impl From<&Tls> for TlsFiles {
    fn from(tls: &Tls) -> Self {
        Self {
            cert: tls.cert.clone(),
            key: tls.key.clone(),
            root_cas: tls.root_cas.clone(),
            client_root_cas: tls.effective_client_root_cas().to_vec(),
            crls: tls.crls.clone(),
        }
    }
}

/// A node's TLS certificate and root sets. Clones share the state; new connections follow
/// every change, and open connections continue.
#[derive(Debug, Clone)]
pub struct ReloadingTls {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    files: Option<TlsFiles>,
    /// Whether the root sets are another instance's, which keeps them current.
    borrows_roots: bool,
    fingerprint: Mutex<Option<Digest>>,
    identity: ArcSwapOption<TlsIdentity>,
    server_roots: RootSet,
    client_roots: RootSet,
}

/// Stops watching the files when dropped.
#[derive(Debug)]
pub struct WatchGuard(tokio::task::JoinHandle<()>);

impl Drop for WatchGuard {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl ReloadingTls {
    /// Reads the files.
    ///
    /// # Errors
    /// [`TlsError`] names the file that cannot be used.
    pub fn load(files: TlsFiles) -> Result<Self, TlsError> {
        let tls = Self::new(Some(files), None, RootSet::new(), RootSet::new());
        tls.reload()?;
        Ok(tls)
    }

    /// Another certificate with the same root sets; a clone if `pair` names none.
    ///
    /// # Errors
    /// [`TlsError`] names the file that cannot be used.
    pub fn with_certificate(&self, pair: &KeyPair) -> Result<Self, TlsError> {
        if !pair.is_set() {
            return Ok(self.clone());
        }
        let KeyPair { cert, key } = pair.clone();
        let shared = Shared {
            files: Some(TlsFiles { cert, key, ..TlsFiles::default() }),
            borrows_roots: true,
            fingerprint: Mutex::default(),
            identity: ArcSwapOption::empty(),
            server_roots: self.server_roots().clone(),
            client_roots: self.client_roots().clone(),
        };
        let tls = Self { shared: Arc::new(shared) };
        tls.reload()?;
        Ok(tls)
    }

    /// TLS material without files: `server_roots` check servers, `client_roots` check
    /// clients. Without an identity it can only connect, as a client without certificate.
    pub fn from_parts(
        identity: Option<TlsIdentity>,
        server_roots: RootSet,
        client_roots: RootSet,
    ) -> Self {
        Self::new(None, identity, server_roots, client_roots)
    }

    fn new(
        files: Option<TlsFiles>,
        identity: Option<TlsIdentity>,
        server_roots: RootSet,
        client_roots: RootSet,
    ) -> Self {
        let identity = ArcSwapOption::from_pointee(identity);
        let fingerprint = Mutex::default();
        let shared = Shared {
            files,
            borrows_roots: false,
            fingerprint,
            identity,
            server_roots,
            client_roots,
        };
        Self { shared: Arc::new(shared) }
    }

    /// The certificate in use.
    pub fn identity(&self) -> Option<TlsIdentity> {
        self.shared.identity.load().as_deref().cloned()
    }

    /// Replaces the certificate in use.
    pub fn set_identity(&self, identity: TlsIdentity) {
        self.shared.identity.store(Some(Arc::new(identity)));
    }

    /// The trusted CAs of servers. Sources can be added, such as those of a channel.
    pub fn server_roots(&self) -> &RootSet {
        &self.shared.server_roots
    }

    /// The trusted CAs of servers that are in the node's own files.
    pub fn roots_of_files(&self) -> Vec<CertificateDer<'static>> {
        self.shared.server_roots.of_source(FILES)
    }

    /// The trusted CAs of clients. Sources can be added, such as those of a channel.
    pub fn client_roots(&self) -> &RootSet {
        &self.shared.client_roots
    }

    /// Reloads the files and applies their changes, all or nothing. Returns whether there was a
    /// change; never without files.
    ///
    /// # Errors
    /// [`TlsError`] names the file that cannot be used; the material in use stays in use.
    pub fn reload(&self) -> Result<bool, TlsError> {
        let Some(files) = &self.shared.files else { return Ok(false) };
        let mut fingerprint = self.shared.fingerprint.lock();
        let contents = Contents::read(files)?;
        let read = contents.fingerprint();
        if *fingerprint == Some(read) {
            return Ok(false);
        }
        let parsed = contents.parse(files)?;
        if !self.shared.borrows_roots {
            self.shared.server_roots.set_crls(parsed.crls.clone())?;
            self.shared.client_roots.set_crls(parsed.crls)?;
            self.shared.server_roots.set(FILES, parsed.roots);
            self.shared.client_roots.set(FILES, parsed.client_roots);
        }
        self.set_identity(parsed.identity);
        *fingerprint = Some(read);
        Ok(true)
    }

    /// Checks the files' contents at an interval and reloads changed ones; never with
    /// `Duration::ZERO`. A failure is logged and tried again: certificate and key are often
    /// replaced one after the other.
    pub fn watch(&self, interval: Duration) -> WatchGuard {
        let tls = self.clone();
        WatchGuard(tokio::spawn(async move {
            if interval.is_zero() || tls.shared.files.is_none() {
                return;
            }
            loop {
                tokio::time::sleep(interval).await;
                let again = tls.clone();
                match tokio::task::spawn_blocking(move || again.reload()).await {
                    Ok(Ok(true)) => info!("reloaded changed TLS files"),
                    Ok(Ok(false)) => {}
                    Ok(Err(error)) => warn!(%error, "kept the TLS files in use"),
                    Err(error) => warn!(%error, "the reload of TLS files was aborted"),
                }
            }
        }))
    }

    /// The configuration of a client that checks the server against `roots` and shows what `own`
    /// resolves.
    pub(crate) fn client_config(
        &self,
        roots: &RootSet,
        offer: Offer,
        alpn: Alpn,
        own: Arc<dyn ResolvesClientCert>,
    ) -> Result<ClientConfig, TlsError> {
        let verifier = ServerVerifier::new(roots.clone(), self.server_roots().clone(), offer);
        let mut config = ClientConfig::builder_with_provider(offer.provider())
            .with_protocol_versions(offer.versions())
            .map_err(|source| TlsError::Protocol { source })?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(own);
        config.resumption = Resumption::disabled();
        config.alpn_protocols = alpn.protocols();
        Ok(config)
    }
}

/// The files' bytes.
struct Contents {
    cert: Vec<u8>,
    key: Zeroizing<String>,
    roots: Vec<Vec<u8>>,
    client_roots: Vec<Vec<u8>>,
    crls: Vec<Vec<u8>>,
}

/// The parsed files.
struct Parsed {
    identity: TlsIdentity,
    roots: Vec<CertificateDer<'static>>,
    client_roots: Vec<CertificateDer<'static>>,
    crls: Vec<CertificateRevocationListDer<'static>>,
}

impl Contents {
    fn read(files: &TlsFiles) -> Result<Self, TlsError> {
        let all = |paths: &[PathBuf]| -> Result<Vec<_>, TlsError> {
            paths.iter().map(|path| read(path)).collect()
        };
        Ok(Self {
            cert: read(&files.cert)?,
            key: weft_keyfile::read(&files.key).map_err(TlsError::KeyFile)?,
            roots: all(&files.root_cas)?,
            client_roots: all(&files.client_root_cas)?,
            crls: all(&files.crls)?,
        })
    }

    fn fingerprint(&self) -> Digest {
        let lists = [&self.roots, &self.client_roots, &self.crls];
        let lists = lists.into_iter().flatten().map(Vec::as_slice);
        let contents = [&self.cert, self.key.as_bytes()].into_iter().chain(lists);
        let suite = Suite::P256Sha256;
        suite.hash_parts(contents.map(|content| suite.hash(content)))
    }

    fn parse(&self, files: &TlsFiles) -> Result<Parsed, TlsError> {
        let origin = files.cert.display().to_string();
        Ok(Parsed {
            identity: TlsIdentity::from_pem(&self.cert, self.key.as_bytes(), &origin)?,
            roots: roots(&self.roots, &files.root_cas)?,
            client_roots: roots(&self.client_roots, &files.client_root_cas)?,
            crls: crls(&self.crls, &files.crls)?,
        })
    }
}

fn roots(pems: &[Vec<u8>], paths: &[PathBuf]) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let mut all = Vec::new();
    for (pem, path) in pems.iter().zip(paths) {
        let origin = path.display().to_string();
        let certificates = certificates_from_pem(pem, &origin)?;
        if let Some(refused) = RootSet::new().set(FILES, certificates.clone()).into_iter().next() {
            return Err(TlsError::Root { origin, index: refused.index, reason: refused.reason });
        }
        all.extend(certificates);
    }
    Ok(all)
}

fn crls(
    contents: &[Vec<u8>],
    paths: &[PathBuf],
) -> Result<Vec<CertificateRevocationListDer<'static>>, TlsError> {
    let mut all = Vec::new();
    for (content, path) in contents.iter().zip(paths) {
        if content.starts_with(b"-----") {
            let origin = || path.display().to_string();
            let lists = CertificateRevocationListDer::pem_slice_iter(content)
                .collect::<Result<Vec<_>, _>>()
                .map_err(|source| TlsError::Pem { origin: origin(), source })?;
            all.extend(lists);
        } else if !content.is_empty() {
            all.push(CertificateRevocationListDer::from(content.clone()));
        }
    }
    Ok(all)
}
