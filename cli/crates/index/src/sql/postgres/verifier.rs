//! Checks a server's certificate.
//!
//! webpki checks the usual ones. It refuses what PostgreSQL's manual has people make: certificates
//! of version 1, those that call themselves a CA, those with only a common name, and revocation
//! lists of version 1. These are checked here, and only against CAs that the user has named.

use std::net::IpAddr;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, ServerName, SignatureVerificationAlgorithm,
    SubjectPublicKeyInfoDer, UnixTime,
};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use webpki::RawPublicKeyEntity;
use x509_parser::prelude::{
    ASN1Time, CertificateRevocationList, FromDer as _, GeneralName, ParsedExtension,
    X509Certificate, X509Version,
};

use super::security::Check;

/// The most CAs between a certificate and its root.
const MAX_INTERMEDIATES: usize = 6;

#[derive(Debug)]
pub(super) struct Verifier {
    pub check: Check,
    pub own_roots: Vec<CertificateDer<'static>>,
    pub public_roots: Vec<CertificateDer<'static>>,
    /// If there are any, each issuer of the chain needs a current one.
    pub revocations: Option<Vec<CertificateRevocationListDer<'static>>>,
    pub algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.check == Check::Nothing {
            return Ok(ServerCertVerified::assertion());
        }
        let leaf = parse(end_entity)?;
        let time = ASN1Time::from_timestamp(now.as_secs().cast_signed())
            .or(Err(Error::FailedToGetCurrentTime))?;
        let own_chain = || self.own_chain(end_entity, intermediates, time);
        if leaf.version() == X509Version::V3 && !leaf.is_ca() {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(
                self.own_roots.iter().chain(&self.public_roots).cloned(),
            );
            let parsed = ParsedCertificate::try_from(end_entity)?;
            let algorithms = self.algorithms.all;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &roots,
                intermediates,
                now,
                algorithms,
            )?;
        } else {
            check_unusual(&own_chain()?, time)?;
        }
        if let Some(lists) = &self.revocations {
            for pair in own_chain()?.windows(2) {
                self.check_revocation(lists, &pair[0], &pair[1], time)?;
            }
        }
        if self.check == Check::ChainAndName {
            let is_named = ParsedCertificate::try_from(end_entity)
                .and_then(|parsed| verify_server_name(&parsed, server_name))
                .is_ok();
            if !(is_named || is_named_for_libpq(&leaf, server_name) && own_chain().is_ok()) {
                return Err(CertificateError::NotValidForName.into());
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(certificate)?;
        let mut schemes = self.algorithms.mapping.iter();
        let algorithms = schemes.find(|(scheme, _)| *scheme == signed.scheme);
        match algorithms.is_some_and(|(_, all)| is_signed(&key, all, message, signed.signature())) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(certificate)?;
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl Verifier {
    /// The certificate and its issuers up to a named root, each signed by the next.
    fn own_chain<'a>(
        &'a self,
        leaf: &'a CertificateDer<'_>,
        intermediates: &'a [CertificateDer<'_>],
        time: ASN1Time,
    ) -> Result<Vec<X509Certificate<'a>>, Error> {
        let mut last = parse(leaf)?;
        if self.own_roots.iter().any(|root| root[..] == leaf[..]) {
            return Ok(vec![last]);
        }
        let mut chain = Vec::new();
        while chain.len() <= MAX_INTERMEDIATES {
            let has_issued = |issuer: &X509Certificate<'_>| {
                issuer.subject().as_raw() == last.issuer().as_raw()
                    && issuer.validity().is_valid_at(time)
                    && self.has_signed(
                        issuer,
                        last.tbs_certificate.as_ref(),
                        &last.signature_value.data,
                    )
            };
            let mut roots = self.own_roots.iter().filter_map(|root| parse(root).ok());
            if let Some(root) = roots.find(has_issued) {
                chain.extend([last, root]);
                return Ok(chain);
            }
            let sent = intermediates.iter().filter_map(|sent| parse(sent).ok());
            let mut issuers = sent.filter(|issuer| issuer.is_ca());
            let Some(issuer) = issuers.find(has_issued) else { break };
            chain.push(std::mem::replace(&mut last, issuer));
        }
        Err(CertificateError::UnknownIssuer.into())
    }

    fn check_revocation(
        &self,
        lists: &[CertificateRevocationListDer<'_>],
        certificate: &X509Certificate<'_>,
        issuer: &X509Certificate<'_>,
        time: ASN1Time,
    ) -> Result<(), CertificateError> {
        let mut outcome = Err(CertificateError::UnknownRevocationStatus);
        for (_, list) in
            lists.iter().filter_map(|der| CertificateRevocationList::from_der(der).ok())
        {
            if list.issuer().as_raw() != issuer.subject().as_raw()
                || !self.has_signed(issuer, list.tbs_cert_list.as_ref(), &list.signature_value.data)
            {
                continue;
            }
            if list.iter_revoked_certificates().any(|entry| *entry.serial() == certificate.serial) {
                return Err(CertificateError::Revoked);
            }
            // A critical extension makes it a part of the issuer's list, or a change to it.
            let is_whole = list.extensions().iter().all(|extension| !extension.critical);
            if is_whole && list.next_update().is_none_or(|next| time <= next) {
                outcome = Ok(());
            }
        }
        outcome
    }

    fn has_signed(&self, issuer: &X509Certificate<'_>, message: &[u8], signature: &[u8]) -> bool {
        is_signed(&issuer.public_key().raw.into(), self.algorithms.all, message, signature)
    }
}

/// What webpki would check beside the signatures. A constraint that is not evaluated refuses.
fn check_unusual(chain: &[X509Certificate<'_>], time: ASN1Time) -> Result<(), CertificateError> {
    for (height, certificate) in chain.iter().enumerate() {
        if time < certificate.validity().not_before {
            return Err(CertificateError::NotValidYet);
        }
        if time > certificate.validity().not_after {
            return Err(CertificateError::Expired);
        }
        let is_issuer = height > 0;
        for extension in certificate.extensions() {
            let is_fit = match extension.parsed_extension() {
                ParsedExtension::BasicConstraints(basic) => {
                    let longest = basic.path_len_constraint.map_or(usize::MAX, |n| n as usize);
                    !is_issuer || basic.ca && height - 1 <= longest
                }
                ParsedExtension::KeyUsage(usage) => !is_issuer || usage.key_cert_sign(),
                ParsedExtension::ExtendedKeyUsage(usage) => usage.server_auth,
                ParsedExtension::SubjectAlternativeName(_) => true,
                ParsedExtension::NameConstraints(_) | ParsedExtension::ParseError { .. } => false,
                _ => !extension.critical,
            };
            if !is_fit {
                return Err(CertificateError::InvalidPurpose);
            }
        }
    }
    Ok(())
}

/// libpq also finds an address among the DNS names, and takes the common name of a certificate
/// that has no other name of the host's kind.
fn is_named_for_libpq(certificate: &X509Certificate<'_>, server: &ServerName<'_>) -> bool {
    let host = server.to_str();
    let is_address = host.parse::<IpAddr>().is_ok();
    let Ok(alternatives) = certificate.subject_alternative_name() else { return false };
    let mut has_own_kind = false;
    for name in alternatives.iter().flat_map(|extension| &extension.value.general_names) {
        match name {
            GeneralName::DNSName(pattern) if fits(pattern, &host) => return true,
            GeneralName::DNSName(_) => has_own_kind |= !is_address,
            GeneralName::IPAddress(_) => has_own_kind |= is_address,
            _ => {}
        }
    }
    let common =
        certificate.subject().iter_common_name().next().and_then(|name| name.as_str().ok());
    !has_own_kind && common.is_some_and(|pattern| fits(pattern, &host))
}

/// `*.` stands for one label.
fn fits(pattern: &str, host: &str) -> bool {
    match (pattern.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => domain.eq_ignore_ascii_case(rest),
        _ => pattern.eq_ignore_ascii_case(host),
    }
}

fn is_signed(
    key: &SubjectPublicKeyInfoDer<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    RawPublicKeyEntity::try_from(key).is_ok_and(|key| {
        algorithms.iter().any(|one| key.verify_signature(*one, message, signature).is_ok())
    })
}

fn parse<'a>(der: &'a CertificateDer<'_>) -> Result<X509Certificate<'a>, Error> {
    match X509Certificate::from_der(der) {
        Ok(([], certificate)) => Ok(certificate),
        _ => Err(CertificateError::BadEncoding.into()),
    }
}

pub(super) fn public_key(
    certificate: &CertificateDer<'_>,
) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    Ok(parse(certificate)?.public_key().raw.to_vec().into())
}
