//! Validation of consenters' TLS certificates, as the other consenters do it.

use bytes::Bytes;
use weft_crypto::Certificate;
use weft_types::Timestamp;

use crate::orderer::OrdererConfig;

/// Why a consenter's TLS certificate is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CertificateFault {
    /// The certificate cannot be read.
    #[error("cannot be read")]
    Malformed,
    /// No TLS CA of an ordering organization issued it.
    #[error("is not issued by a TLS CA of an ordering organization")]
    Untrusted,
    /// It is outside its validity period.
    #[error("is not valid at this time")]
    NotValidNow,
    /// Its extended key usage allows neither side of TLS.
    #[error("is not for TLS")]
    Usage,
}

/// The fault of an unchanged certificate, if the update causes it.
pub(super) fn orphaned(before: &TlsCas, after: &TlsCas, pem: &Bytes) -> Option<CertificateFault> {
    let fault = after.fault(pem, None)?;
    before.fault(pem, None).is_none().then_some(fault)
}

/// The TLS CAs of all ordering organizations.
pub(super) struct TlsCas {
    roots: Vec<Certificate>,
    intermediates: Vec<Certificate>,
}

/// Longest chain of intermediate CAs between a certificate and its root.
const MAX_CHAIN: usize = 8;

impl TlsCas {
    pub(super) fn of(orderer: &OrdererConfig) -> Self {
        let read = |certs: &[Bytes]| -> Vec<Certificate> {
            certs.iter().filter_map(|pem| Certificate::from_channel_pem(pem).ok()).collect()
        };
        let mut cas = Self { roots: Vec::new(), intermediates: Vec::new() };
        for org in orderer.orgs.values() {
            cas.roots.extend(read(org.org.tls_root_certs()));
            cas.intermediates.extend(read(org.org.tls_intermediate_certs()));
        }
        cas
    }

    /// The fault of a certificate; its validity period is checked only if a time is given.
    pub(super) fn fault(&self, pem: &Bytes, now: Option<Timestamp>) -> Option<CertificateFault> {
        let Ok(certificate) = Certificate::from_channel_pem(pem) else {
            return Some(CertificateFault::Malformed);
        };
        if now.is_some_and(|now| !certificate.is_valid_at(now)) {
            return Some(CertificateFault::NotValidNow);
        }
        if certificate
            .extended_key_usage()
            .is_some_and(|usage| !(usage.any || usage.client_auth || usage.server_auth))
        {
            return Some(CertificateFault::Usage);
        }
        match self.vouches_for(&certificate, now, MAX_CHAIN) {
            true => None,
            false => Some(CertificateFault::Untrusted),
        }
    }

    fn vouches_for(&self, certificate: &Certificate, now: Option<Timestamp>, depth: usize) -> bool {
        let vouches = |ca: &&Certificate| {
            ca.is_ca()
                && now.is_none_or(|now| ca.is_valid_at(now))
                && certificate.issuer() == ca.subject()
                && certificate.verify_signed_by(ca).is_ok()
        };
        if self.roots.iter().any(|root| root.der() == certificate.der() || vouches(&root)) {
            return true;
        }
        let mut above = self.intermediates.iter().filter(vouches);
        depth > 0 && above.any(|ca| self.vouches_for(ca, now, depth - 1))
    }
}
