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
        match self.vouches_for(&certificate, now) {
            true => None,
            false => Some(CertificateFault::Untrusted),
        }
    }

    /// Visits each intermediate CA once. A member chooses its own, and may have them all sign each other.
    fn vouches_for(&self, certificate: &Certificate, now: Option<Timestamp>) -> bool {
        let vouches = |ca: &Certificate, below: &Certificate| {
            ca.is_ca()
                && now.is_none_or(|now| ca.is_valid_at(now))
                && below.issuer() == ca.subject()
                && below.verify_signed_by(ca).is_ok()
        };
        let is_rooted = |below: &&Certificate| {
            self.roots.iter().any(|root| root.der() == below.der() || vouches(root, below))
        };
        let mut unvisited = Vec::from_iter(&self.intermediates);
        let mut level = vec![certificate];
        for _ in 0..=MAX_CHAIN {
            if level.iter().any(is_rooted) {
                return true;
            }
            let is_above = |ca: &mut &Certificate| level.iter().any(|below| vouches(ca, below));
            level = unvisited.extract_if(.., is_above).collect();
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use weft_crypto::{CaProfile, CertificateAuthority, Name, PrivateKey, Validity};
    use weft_testkit::clock::NOW;

    use super::*;

    #[test]
    fn cas_that_all_sign_each_other_cost_no_more_than_their_pairs() {
        let profile = CaProfile {
            name: Name::common("ca"),
            validity: Validity::starting(NOW, Duration::from_secs(3600)),
            max_path_len: None,
        };
        let ca = CertificateAuthority::new_root(PrivateKey::generate().unwrap(), &profile).unwrap();
        let twin = |_| ca.issue_ca(ca.key().public_key(), &profile).unwrap();
        let mut cas = TlsCas { roots: Vec::new(), intermediates: (0..16).map(twin).collect() };
        // Depth first, this would take 16 to the power of 9 signature checks.
        assert!(!cas.vouches_for(&twin(0), None));
        cas.roots.push(ca.certificate().clone());
        assert!(cas.vouches_for(&twin(0), None));
    }
}
