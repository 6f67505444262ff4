//! A server's knowledge of the client of a connection.

use std::net::SocketAddr;
use std::sync::Arc;

use rustls_pki_types::{CertificateDer, UnixTime};
use weft_crypto::{Certificate, Digest, Timestamp, tls_certificate_hash};

use crate::holder::Holder;
use crate::tls::{RootSet, TlsSession};

/// The certificates that a client presented, and whether the server's roots accept them.
///
/// A client whose certificates are not accepted is anonymous: they prove only the possession of
/// a key, to which its requests can be bound.
#[derive(Debug, Clone, Default)]
pub struct PeerCertificates {
    presented: Arc<[CertificateDer<'static>]>,
    accepted: bool,
    hash: Option<Digest>,
    holder: Option<Holder>,
    expires: Option<Timestamp>,
    session: TlsSession,
}

impl PeerCertificates {
    /// A valid chain, leaf first; empty for a client without one.
    pub fn new(chain: Vec<CertificateDer<'static>>) -> Self {
        let hash = chain.first().map(|leaf| tls_certificate_hash(leaf));
        let (accepted, session) = (hash.is_some(), TlsSession::default());
        Self { accepted, presented: chain.into(), hash, holder: None, expires: None, session }
    }

    /// The same certificates, presented in this session.
    pub(crate) fn shown_in(self, session: TlsSession) -> Self {
        Self { session, ..self }
    }

    /// The same certificates as `roots` verify them now, with the holder of their share.
    pub(crate) fn verified_by(self, roots: &RootSet, now: UnixTime) -> Self {
        let accepted = roots.verify_client(&self.presented, now).is_ok();
        let holder = accepted.then(|| roots.holder_of(&self.presented, now)).flatten();
        let leaf = self.presented.first().filter(|_| accepted);
        let expires = leaf.and_then(|leaf| Some(Certificate::from_der(leaf).ok()?.not_after()));
        Self { accepted, holder, expires, ..self }
    }

    /// Whether the client's certificate was accepted, and has expired since.
    pub(crate) fn have_expired(&self, now: Timestamp) -> bool {
        self.expires.is_some_and(|at| at.seconds() < now.seconds())
    }

    /// Whether the certificates still verify against `roots` as before.
    pub(crate) fn stand_under(&self, roots: &RootSet, now: UnixTime) -> bool {
        let nothing = self.presented.is_empty();
        nothing || roots.verify_client(&self.presented, now).is_ok() == self.accepted
    }

    /// The valid chain, leaf first; empty when the client has none.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        if self.accepted { &self.presented } else { &[] }
    }

    /// The presented chain, leaf first, valid or not.
    pub fn presented(&self) -> &[CertificateDer<'static>] {
        &self.presented
    }

    /// DER of the client's own certificate, when it is valid.
    pub fn leaf(&self) -> Option<&[u8]> {
        self.chain().first().map(AsRef::as_ref)
    }

    /// [`tls_certificate_hash`] of the presented certificate, valid or not: the value in requests
    /// that are bound to a certificate.
    pub fn leaf_sha256(&self) -> Option<Digest> {
        self.hash
    }
}

/// The client of a connection. Every request of a server of this crate carries it as an extension.
#[derive(Debug, Clone)]
pub struct PeerInfo {
    /// The client's address.
    pub remote: SocketAddr,
    /// Whether the connection is TLS.
    pub secure: bool,
    /// The client's certificates.
    pub certificates: PeerCertificates,
}

impl PeerInfo {
    /// The client of a gRPC request; `None` for a request outside of this crate's servers.
    pub fn of<T>(request: &tonic::Request<T>) -> Option<&Self> {
        request.extensions().get()
    }

    /// The connection's TLS session.
    #[must_use]
    pub fn session(&self) -> &TlsSession {
        &self.certificates.session
    }

    /// The holder whose share the connection's calls use.
    #[must_use]
    pub fn holder(&self) -> Holder {
        self.certificates.holder.clone().unwrap_or_else(|| Holder::address(self.remote))
    }
}
