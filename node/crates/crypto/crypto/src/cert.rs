//! Parsed certificates: their contents, and the check of their signatures.

use std::{borrow::Cow, collections::BTreeMap, fmt, sync::Arc};

use x509_parser::{
    asn1_rs::Any,
    certificate::X509Certificate,
    extensions::{ParsedExtension, X509Extension},
    prelude::FromDer as _,
};

use crate::{
    algorithm::canonical,
    constraints::NameConstraints,
    der,
    digest::Digest,
    key::PublicKey,
    name::SubjectAltName,
    pem::{self, PemError},
    scheme::{RsaScheme, Scheme},
    signer::{KeyError, SignatureError},
    time::Timestamp,
    x509,
};

pub use crate::usage::{ExtendedKeyUsage, KeyUsage};

/// A certificate could not be read, or its signature does not match its issuer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// The text around the certificate is not PEM.
    #[error("failed to read a certificate")]
    Pem(#[source] PemError),
    /// The bytes are not an X.509 certificate.
    #[error("failed to read a certificate: {reason}")]
    Malformed {
        /// The parser's message.
        reason: String,
    },
    /// The subject's public key is of no known suite.
    #[error("failed to read the public key of certificate {subject:?}")]
    PublicKey {
        /// The certificate's subject.
        subject: String,
        /// The key's error.
        #[source]
        source: KeyError,
    },
    /// The certificate's issuer is not the subject of the other certificate.
    #[error("failed to verify certificate {subject:?}: its issuer is not {issuer:?}")]
    IssuerMismatch {
        /// The certificate's subject.
        subject: String,
        /// The subject of the supposed issuer.
        issuer: String,
    },
    /// The issuing certificate may not sign certificates (RFC 5280, 4.2.1.3 and 4.2.1.9).
    #[error("failed to verify certificate {subject:?}: {issuer:?} may not sign certificates")]
    IssuerNotAuthority {
        /// The certificate's subject.
        subject: String,
        /// The subject of the supposed issuer.
        issuer: String,
    },
    /// The signature is of an algorithm that no suite has.
    #[error("failed to verify certificate {subject:?}: signature algorithm {oid} is not supported")]
    SignatureAlgorithm {
        /// The certificate's subject.
        subject: String,
        /// Dotted object identifier of the algorithm.
        oid: String,
    },
    /// The issuer signed with SHA-1, which Fabric refuses too.
    #[error("failed to verify certificate {subject:?}: it is signed with SHA-1; reissue it")]
    Sha1 {
        /// The certificate's subject.
        subject: String,
    },
    /// The signature is invalid.
    #[error("failed to verify certificate {subject:?}")]
    Signature {
        /// The certificate's subject.
        subject: String,
        /// The signature's error.
        #[source]
        source: SignatureError,
    },
}

/// An X.509 certificate, parsed once and shared by its clones. Equality is of the DER bytes.
#[derive(Clone)]
pub struct Certificate(Arc<Inner>);

struct Inner {
    der: Vec<u8>,
    /// The range of the signed part in `der`.
    tbs: std::ops::Range<usize>,
    fingerprint: Digest,
    serial: Vec<u8>,
    has_negative_serial: bool,
    subject: Vec<u8>,
    issuer: Vec<u8>,
    subject_text: String,
    subject_cn: Option<String>,
    subject_ous: Vec<String>,
    not_before: Timestamp,
    not_after: Timestamp,
    public_key: PublicKey,
    signature: Vec<u8>,
    scheme: Result<Scheme, String>,
    extensions: Extensions,
}

#[derive(Default)]
struct Extensions {
    is_ca: bool,
    max_path_len: Option<u32>,
    key_usage: Option<KeyUsage>,
    extended_key_usage: Option<ExtendedKeyUsage>,
    ski: Option<Vec<u8>>,
    aki: Option<Vec<u8>>,
    sans: Vec<SubjectAltName>,
    constraints: NameConstraints,
    unknown_critical: Vec<String>,
    /// Dotted identifier and value of every extension.
    raw: BTreeMap<String, Vec<u8>>,
}

impl Certificate {
    /// Reads the first `CERTIFICATE` block of `text`.
    ///
    /// # Errors
    /// [`CertificateError`] when there is none or it cannot be read.
    pub fn from_pem(text: &str) -> Result<Self, CertificateError> {
        let der = pem::parse_first(text, pem::CERTIFICATE).map_err(CertificateError::Pem)?;
        Self::from_der(&der)
    }

    /// Reads a certificate in an identity, a policy or a channel's config: the
    /// [leading](pem::Leading) block of `bytes`.
    ///
    /// # Errors
    /// [`CertificateError`] when there is none or it is no certificate.
    pub fn from_channel_pem(bytes: &[u8]) -> Result<Self, CertificateError> {
        let read = || {
            let missing = CertificateError::Pem(PemError::Missing { label: pem::CERTIFICATE });
            Self::from_der(&pem::Leading::of(bytes).ok_or(missing)?.contents)
        };
        #[cfg(feature = "seeded")]
        let read = || {
            thread_local!(static READ: crate::seeded::Results<Certificate> = Default::default());
            READ.with(|known| crate::seeded::once(known, &[bytes], read))
        };
        read()
    }

    /// Reads all `CERTIFICATE` blocks of `text`, in order; none is an empty list.
    ///
    /// # Errors
    /// [`CertificateError`] when one cannot be read.
    pub fn all_from_pem(text: &str) -> Result<Vec<Self>, CertificateError> {
        let blocks = pem::parse(text).map_err(CertificateError::Pem)?;
        let certificates = blocks.iter().filter(|block| block.label == pem::CERTIFICATE);
        certificates.map(|block| Self::from_der(&block.contents)).collect()
    }

    /// Reads a certificate that is exactly `der`.
    ///
    /// # Errors
    /// [`CertificateError`] when it cannot be read or its key is of no known suite.
    pub fn from_der(der: &[u8]) -> Result<Self, CertificateError> {
        let (rest, parsed) = X509Certificate::from_der(der)
            .map_err(|error| CertificateError::Malformed { reason: error.to_string() })?;
        if !rest.is_empty() {
            return Err(malformed("bytes after the certificate"));
        }
        Inner::read(der, &parsed).map(|inner| Self(Arc::new(inner)))
    }

    /// The certificate's bytes.
    #[must_use]
    pub fn der(&self) -> &[u8] {
        &self.0.der
    }

    /// The certificate as one PEM block.
    #[must_use]
    pub fn pem(&self) -> String {
        pem::encode(pem::CERTIFICATE, &self.0.der)
    }

    /// The hash of the certificate's DER, by the suite of its key.
    #[must_use]
    pub fn fingerprint(&self) -> Digest {
        self.0.fingerprint
    }

    /// The certificate's DER with its signature in the one form that the ledger accepts; borrowed
    /// when it has that form.
    ///
    /// Without the key an ECDSA signature (r, s) can be turned into (r, n − s), so that every
    /// certificate has two validly signed forms. Fabric rewrites certificates to the smaller s
    /// (msp/cert.go, `sanitizeECDSASignedCert`).
    #[must_use]
    pub fn canonical_der(&self) -> Cow<'_, [u8]> {
        self.rewritten().map_or(Cow::Borrowed(self.der()), Cow::Owned)
    }

    /// The fingerprint of the canonical form: one certificate never counts as two identities.
    #[must_use]
    pub fn canonical_fingerprint(&self) -> Digest {
        match self.rewritten() {
            None => self.fingerprint(),
            Some(der) => self.public_key().suite().hash(&der),
        }
    }

    /// `None` when the certificate has its canonical form.
    fn rewritten(&self) -> Option<Vec<u8>> {
        let Inner { der, tbs, signature, scheme, .. } = &*self.0;
        let canonical = canonical(*scheme.as_ref().ok()?, signature)?;
        let end = der.len().checked_sub(der::bit_string(signature).len())?;
        let signed = der.get(tbs.start..end)?;
        Some(der::sequence([signed, &der::bit_string(&canonical)]))
    }

    /// Serial number, big-endian without leading zeros (zero itself is one zero octet).
    #[must_use]
    pub fn serial(&self) -> &[u8] {
        &self.0.serial
    }

    /// Whether the serial number is negative, which RFC 5280 forbids.
    #[must_use]
    pub fn has_negative_serial(&self) -> bool {
        self.0.has_negative_serial
    }

    /// The subject's common name.
    #[must_use]
    pub fn subject_cn(&self) -> Option<&str> {
        self.0.subject_cn.as_deref()
    }

    /// The subject's organizational units, in order.
    #[must_use]
    pub fn subject_ous(&self) -> &[String] {
        &self.0.subject_ous
    }

    /// The subject as DER of its Name.
    #[must_use]
    pub fn subject(&self) -> &[u8] {
        &self.0.subject
    }

    /// The subject as user-facing text (`CN=…, OU=…`); not for comparisons.
    #[must_use]
    pub fn subject_text(&self) -> &str {
        &self.0.subject_text
    }

    /// The issuer as DER of its Name.
    #[must_use]
    pub fn issuer(&self) -> &[u8] {
        &self.0.issuer
    }

    /// Start of validity; the certificate is valid at this second.
    #[must_use]
    pub fn not_before(&self) -> Timestamp {
        self.0.not_before
    }

    /// End of validity; the certificate is valid at this second.
    #[must_use]
    pub fn not_after(&self) -> Timestamp {
        self.0.not_after
    }

    /// Whether `at` lies within the validity, both ends included.
    #[must_use]
    pub fn is_valid_at(&self, at: Timestamp) -> bool {
        self.0.not_before <= at && at.seconds() <= self.0.not_after.seconds()
    }

    /// The subject's public key.
    #[must_use]
    pub fn public_key(&self) -> &PublicKey {
        &self.0.public_key
    }

    /// Whether the basic constraints name a CA.
    #[must_use]
    pub fn is_ca(&self) -> bool {
        self.0.extensions.is_ca
    }

    /// How many intermediate CAs may follow this one; `None` is no limit.
    #[must_use]
    pub fn max_path_len(&self) -> Option<u32> {
        self.0.extensions.max_path_len
    }

    /// Subject key identifier.
    #[must_use]
    pub fn ski(&self) -> Option<&[u8]> {
        self.0.extensions.ski.as_deref()
    }

    /// Authority key identifier.
    #[must_use]
    pub fn aki(&self) -> Option<&[u8]> {
        self.0.extensions.aki.as_deref()
    }

    /// Subject alternative names of the kinds in [`SubjectAltName`].
    #[must_use]
    pub fn sans(&self) -> &[SubjectAltName] {
        &self.0.extensions.sans
    }

    /// Key usage; `None` when the extension is absent, which allows every use.
    #[must_use]
    pub fn key_usage(&self) -> Option<KeyUsage> {
        self.0.extensions.key_usage
    }

    /// Extended key usage; `None` when the extension is absent, which allows every use.
    #[must_use]
    pub fn extended_key_usage(&self) -> Option<ExtendedKeyUsage> {
        self.0.extensions.extended_key_usage
    }

    /// Dotted identifiers of critical extensions that this crate does not know. A certificate that
    /// has any must not be trusted (RFC 5280, 4.2).
    #[must_use]
    pub fn unknown_critical_extensions(&self) -> &[String] {
        &self.0.extensions.unknown_critical
    }

    /// Value of the extension with the dotted identifier `oid`.
    #[must_use]
    pub fn extension(&self, oid: &str) -> Option<&[u8]> {
        self.0.extensions.raw.get(oid).map(Vec::as_slice)
    }

    /// Whether the subject is also the issuer by name (a root, when its own signature holds).
    #[must_use]
    pub fn is_self_issued(&self) -> bool {
        self.0.subject == self.0.issuer
    }

    /// Whether the certificate's own key signed it, CA or not. Equal names are no proof: a CA may
    /// issue to its own name.
    #[must_use]
    pub fn is_self_signed(&self) -> bool {
        self.is_self_issued() && self.verify_signature(&self.0.public_key).is_ok()
    }

    /// Whether its signature is of RSA, even with a hash or padding that cannot be verified.
    #[must_use]
    pub fn is_signed_with_rsa(&self) -> bool {
        match &self.0.scheme {
            Ok(scheme) => matches!(scheme, Scheme::Rsa(_)),
            Err(oid) => oid.starts_with("1.2.840.113549.1.1."),
        }
    }

    /// Checks that `issuer` signed this certificate: the names match byte for byte, `issuer` is a
    /// CA whose key may sign certificates, and the signature holds (in either form of s).
    ///
    /// Validity in time, revocation and the path's length are the caller's to check.
    ///
    /// # Errors
    /// [`CertificateError`] naming the first check that failed.
    pub fn verify_signed_by(&self, issuer: &Self) -> Result<(), CertificateError> {
        let subject = || self.0.subject_text.clone();
        let by = || issuer.0.subject_text.clone();
        if self.0.issuer != issuer.0.subject {
            return Err(CertificateError::IssuerMismatch { subject: subject(), issuer: by() });
        }
        if !issuer.may_sign_certificates() {
            return Err(CertificateError::IssuerNotAuthority { subject: subject(), issuer: by() });
        }
        self.verify_signature(issuer.public_key())
    }

    fn verify_signature(&self, key: &PublicKey) -> Result<(), CertificateError> {
        let subject = || self.0.subject_text.clone();
        let unknown = |oid| CertificateError::SignatureAlgorithm { subject: subject(), oid };
        let scheme = self.0.scheme.clone().map_err(unknown)?;
        // Many old roots sign themselves with SHA-1, and no trust rests on that signature.
        if scheme == Scheme::Rsa(RsaScheme::Sha1) && *key != self.0.public_key {
            return Err(CertificateError::Sha1 { subject: subject() });
        }
        let tbs = self.0.der.get(self.0.tbs.clone()).unwrap_or_default();
        key.verify_as(scheme, tbs, &self.0.signature)
            .map_err(|source| CertificateError::Signature { subject: subject(), source })
    }

    /// Whether this CA's name constraints (RFC 5280, 4.2.1.10) permit a name below it.
    #[must_use]
    pub fn permits(&self, name: &SubjectAltName) -> bool {
        self.0.extensions.constraints.permit(name)
    }

    fn may_sign_certificates(&self) -> bool {
        self.is_ca() && self.key_usage().is_none_or(|usage| usage.cert_sign)
    }
}

impl Inner {
    fn read(der: &[u8], parsed: &X509Certificate<'_>) -> Result<Self, CertificateError> {
        if parsed.tbs_certificate.signature != parsed.signature_algorithm {
            return Err(malformed("the signed and the outer signature algorithms differ"));
        }
        let subject_text = parsed.subject().to_string();
        let public_key = PublicKey::from_spki(parsed.public_key()).map_err(|source| {
            CertificateError::PublicKey { subject: subject_text.clone(), source }
        })?;
        let algorithm = &parsed.signature_algorithm;
        Ok(Self {
            der: der.to_vec(),
            tbs: tbs_range(der, parsed)?,
            fingerprint: public_key.suite().hash(der),
            serial: x509::magnitude(parsed.raw_serial()),
            has_negative_serial: x509::is_negative(parsed.raw_serial()),
            subject: parsed.subject().as_raw().to_vec(),
            issuer: parsed.issuer().as_raw().to_vec(),
            subject_text,
            subject_cn: x509::common_name(parsed.subject()),
            subject_ous: x509::texts(parsed.subject().iter_organizational_unit()),
            not_before: x509::timestamp(parsed.validity().not_before),
            not_after: x509::timestamp(parsed.validity().not_after),
            public_key,
            signature: parsed.signature_value.data.to_vec(),
            scheme: Scheme::of(algorithm),
            extensions: Extensions::read(parsed.extensions())?,
        })
    }
}

/// The signed part and the signature of a certificate, whatever its algorithms are.
#[must_use]
pub fn signed_parts(der: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
    let (_, parsed) = X509Certificate::from_der(der).ok()?;
    let tbs: &[u8] = parsed.tbs_certificate.as_ref();
    Some((tbs.to_vec(), parsed.signature_value.data.to_vec()))
}

/// The range of the signed part: after the outer SEQUENCE's tag and length.
///
/// The bytes around it are not signed, so they must have the only form that DER allows. Otherwise
/// one certificate could have several encodings. Whether the algorithm has a parameter is signed: the
/// caller has compared it with that of the signed part.
fn tbs_range(
    der: &[u8],
    parsed: &X509Certificate<'_>,
) -> Result<std::ops::Range<usize>, CertificateError> {
    let tbs: &[u8] = parsed.tbs_certificate.as_ref();
    let signature = der::bit_string(&parsed.signature_value.data);
    let head = element_head(der).ok_or_else(|| malformed("cut short"))?;
    let end = head + tbs.len();
    let (algorithm, rest) = der
        .get(end..)
        .and_then(|after| after.split_at_checked(after.len().checked_sub(signature.len())?))
        .ok_or_else(|| malformed("the signed part is misplaced"))?;
    let scheme = Scheme::of(&parsed.signature_algorithm).ok();
    let exact = der::sequence([tbs, algorithm, &signature]) == der
        && rest == signature
        && scheme.is_none_or(|scheme| match scheme {
            // A scheme of RSA has several valid identifiers, and the issuer chose one.
            Scheme::Rsa(_) => signed_algorithm(tbs) == Some(algorithm),
            _ => scheme.is_identified_by(algorithm),
        });
    if exact { Ok(head..end) } else { Err(malformed("not in the form that DER prescribes")) }
}

/// The encoded AlgorithmIdentifier in a TBSCertificate: after the optional version and the serial.
fn signed_algorithm(tbs: &[u8]) -> Option<&[u8]> {
    const VERSION_TAG: u8 = 0xa0;
    let mut fields = tbs.get(element_head(tbs)?..)?;
    if fields.first() == Some(&VERSION_TAG) {
        fields = Any::from_der(fields).ok()?.0;
    }
    let (from_algorithm, _serial) = Any::from_der(fields).ok()?;
    let (after_algorithm, _) = Any::from_der(from_algorithm).ok()?;
    from_algorithm.strip_suffix(after_algorithm)
}

/// Length of an element's tag and length octets.
fn element_head(der: &[u8]) -> Option<usize> {
    let length = *der.get(1)?;
    Some(if length < 0x80 { 2 } else { 2 + usize::from(length & 0x7f) })
}

fn malformed(reason: &str) -> CertificateError {
    CertificateError::Malformed { reason: reason.to_owned() }
}

impl Extensions {
    fn read(extensions: &[X509Extension<'_>]) -> Result<Self, CertificateError> {
        let mut out = Self::default();
        for extension in extensions {
            let oid = extension.oid.to_id_string();
            if out.raw.contains_key(&oid) {
                return Err(malformed(&format!("extension {oid} stands twice")));
            }
            out.take(extension, &oid)?;
            out.raw.insert(oid, extension.value.to_vec());
        }
        Ok(out)
    }

    fn take(&mut self, extension: &X509Extension<'_>, oid: &str) -> Result<(), CertificateError> {
        match extension.parsed_extension() {
            ParsedExtension::BasicConstraints(constraints) => {
                self.is_ca = constraints.ca;
                self.max_path_len = constraints.path_len_constraint;
            }
            ParsedExtension::KeyUsage(usage) => {
                self.key_usage = Some(KeyUsage {
                    digital_signature: usage.digital_signature(),
                    key_encipherment: usage.key_encipherment(),
                    cert_sign: usage.key_cert_sign(),
                    crl_sign: usage.crl_sign(),
                });
            }
            ParsedExtension::ExtendedKeyUsage(usage) => {
                self.extended_key_usage = Some(ExtendedKeyUsage {
                    any: usage.any,
                    server_auth: usage.server_auth,
                    client_auth: usage.client_auth,
                });
            }
            ParsedExtension::SubjectKeyIdentifier(id) => self.ski = Some(id.0.to_vec()),
            ParsedExtension::AuthorityKeyIdentifier(id) => {
                self.aki = id.key_identifier.as_ref().map(|id| id.0.to_vec());
            }
            ParsedExtension::SubjectAlternativeName(names) => {
                self.sans = x509::alternative_names(&names.general_names);
            }
            ParsedExtension::NameConstraints(constraints) => {
                self.constraints = NameConstraints::from(constraints);
                if extension.critical && self.constraints.has_unknown_kind() {
                    self.unknown_critical.push(oid.to_owned());
                }
            }
            ParsedExtension::ParseError { error } => {
                return Err(malformed(&format!("extension {oid}: {error}")));
            }
            _ if extension.critical => self.unknown_critical.push(oid.to_owned()),
            _ => {}
        }
        Ok(())
    }
}

impl PartialEq for Certificate {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0.der == other.0.der
    }
}

impl Eq for Certificate {}

impl std::hash::Hash for Certificate {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.0.fingerprint.hash(state);
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Certificate")
            .field("subject", &self.0.subject_text)
            .field("not_before", &self.0.not_before)
            .field("not_after", &self.0.not_after)
            .finish_non_exhaustive()
    }
}
