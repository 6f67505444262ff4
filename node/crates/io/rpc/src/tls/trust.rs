//! Verifies chains against the anchors of one profile, so that no anchor can hide another.
//!
//! webpki gives up on a chain after 100 signatures or 250,000 comparisons of names, and every member
//! of a channel adds anchors with names of its own choice. So the anchors are split into stores, each
//! with a budget of its own that its anchors cannot use up. Usually there is one store.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{ServerCertVerified, ServerCertVerifier};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, Error, RootCertStore};
use rustls_pki_types::{
    CertificateDer, CertificateRevocationListDer, ServerName, TrustAnchor, UnixTime,
};
use webpki::{EndEntityCert, KeyUsage, VerifiedPath};

use super::Profile;

/// Each costs a signature for every certificate that names it as issuer, and a path has at most seven.
const MAX_NAMESAKES_IN_STORE: usize = 8;

/// The roots of one profile. They verify chains with its algorithms alone.
pub(crate) struct Trust {
    profile: Profile,
    stores: Vec<Store>,
}

struct Store {
    server: Arc<dyn ServerCertVerifier>,
    client: Arc<dyn ClientCertVerifier>,
    anchors: Arc<RootCertStore>,
}

impl Trust {
    /// `None` for unusable lists (checked when set): all certificates are refused.
    pub(super) fn new(
        profile: Profile,
        anchors: Vec<TrustAnchor<'static>>,
        crls: &[CertificateRevocationListDer<'static>],
    ) -> Option<Self> {
        let stores = split_anchors(anchors).into_iter().map(|part| Store::new(profile, part, crls));
        Some(Self { profile, stores: stores.collect::<Option<_>>()? })
    }

    pub(super) fn verify_server(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.try_stores(|store| {
            store.server.verify_server_cert(leaf, intermediates, name, ocsp_response, now)
        })
    }

    pub(super) fn verify_client(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.try_stores(|store| store.client.verify_client_cert(leaf, intermediates, now))
    }

    /// All anchors at which a chain can end. The first alone may be another member's copy of an
    /// intermediate CA.
    pub(super) fn find_anchors(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        usage: KeyUsage,
    ) -> Vec<TrustAnchor<'static>> {
        let algorithms = self.profile.provider().signature_verification_algorithms.all;
        let Ok(leaf) = EndEntityCert::try_from(leaf) else { return Vec::new() };
        let found = RefCell::new(Vec::new());
        // The search goes on after a path that is refused.
        let note = |path: &VerifiedPath<'_>| -> Result<(), webpki::Error> {
            found.borrow_mut().push(path.anchor().to_owned());
            Err(webpki::Error::UnknownIssuer)
        };
        for store in &self.stores {
            let roots = &store.anchors.roots;
            let _ = leaf.verify_for_usage(
                algorithms,
                roots,
                intermediates,
                now,
                usage,
                None,
                Some(&note),
            );
        }
        found.take()
    }

    /// The first success, or else the most telling error.
    fn try_stores<T>(&self, verify: impl Fn(&Store) -> Result<T, Error>) -> Result<T, Error> {
        let mut telling = Error::from(CertificateError::UnknownIssuer);
        for store in &self.stores {
            match verify(store) {
                Ok(verified) => return Ok(verified),
                Err(error) if has_too_many_paths(&error) => return Err(error),
                Err(error) if rank_error(&error) > rank_error(&telling) => telling = error,
                Err(_) => {}
            }
        }
        Err(telling)
    }
}

impl Store {
    fn new(
        profile: Profile,
        roots: Vec<TrustAnchor<'static>>,
        crls: &[CertificateRevocationListDer<'static>],
    ) -> Option<Self> {
        let anchors = Arc::new(RootCertStore { roots });
        let provider = profile.provider();
        let server = WebPkiServerVerifier::builder_with_provider(anchors.clone(), provider.clone())
            .with_crls(crls.iter().cloned())
            .allow_unknown_revocation_status()
            .build();
        let client = WebPkiClientVerifier::builder_with_provider(anchors.clone(), provider)
            .with_crls(crls.iter().cloned())
            .allow_unknown_revocation_status()
            .allow_unauthenticated()
            .clear_root_hint_subjects()
            .build();
        Some(Self { server: server.ok()?, client: client.ok()?, anchors })
    }
}

/// An anchor with name constraints stands alone: a single copy of another CA's name and key, with
/// enough constraints, uses up the comparisons.
fn split_anchors(anchors: Vec<TrustAnchor<'static>>) -> Vec<Vec<TrustAnchor<'static>>> {
    let mut shared: BTreeMap<usize, Vec<_>> = BTreeMap::new();
    let mut alone = Vec::new();
    let mut namesakes: BTreeMap<Vec<u8>, usize> = BTreeMap::new();
    for anchor in anchors {
        if anchor.name_constraints.is_some() {
            alone.push(vec![anchor]);
            continue;
        }
        let earlier = namesakes.entry(anchor.subject.to_vec()).or_default();
        shared.entry(*earlier / MAX_NAMESAKES_IN_STORE).or_default().push(anchor);
        *earlier += 1;
    }
    shared.into_values().chain(alone).collect()
}

/// A fault of the chain alone, and a costly one, which every further store would only find again.
fn has_too_many_paths(error: &Error) -> bool {
    let Error::InvalidCertificate(CertificateError::Other(other)) = error else { return false };
    matches!(other.0.downcast_ref(), Some(webpki::Error::MaximumPathBuildCallsExceeded))
}

/// What is wrong with the certificate itself says more than the bad signature that a namesake finds.
fn rank_error(error: &Error) -> u8 {
    use CertificateError as Fault;
    match error {
        Error::InvalidCertificate(Fault::UnknownIssuer) => 0,
        Error::InvalidCertificate(Fault::BadSignature) => 2,
        Error::InvalidCertificate(
            Fault::ExpiredContext { .. }
            | Fault::NotValidYetContext { .. }
            | Fault::NotValidForNameContext { .. }
            | Fault::InvalidPurposeContext { .. }
            | Fault::Revoked,
        )
        | Error::InvalidCertRevocationList(_) => 3,
        _ => 1,
    }
}
