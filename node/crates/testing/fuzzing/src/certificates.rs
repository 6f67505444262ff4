//! Identities and the certificates, requests and revocation lists they rest on.

use prost::Message as _;
use weft_crypto::{Certificate, Crl, Csr, PrivateKey, PublicKey};
use weft_msp::{Msp, Principal, ValidAt};
use weft_protos::common::MspPrincipal;
use weft_protos::msp::MspConfig;
use weft_testkit::clock::NOW;

use crate::fixture::BUNDLE;

/// A serialized identity, and the bytes as whatever an identity is made of.
pub(crate) fn identity(data: &[u8]) {
    if let Ok(identity) = BUNDLE.msps().deserialize_identity(data) {
        assert_eq!(identity.serialized(), data);
        let _ = identity.validate(NOW);
        let _ = identity.validate(ValidAt::Issuance);
        let _ = identity.verify(b"message", data);
    }
    der(data);
    if let Ok(text) = std::str::from_utf8(data) {
        pem(text);
    }
}

/// A certificate, as its own issuer.
pub(crate) fn certificate(data: &[u8]) {
    let Ok(certificate) = Certificate::from_der(data) else { return };
    assert_eq!(certificate.der(), data);
    assert_eq!(Certificate::from_pem(&certificate.pem()).as_ref(), Ok(&certificate));
    let canonical =
        Certificate::from_der(&certificate.canonical_der()).expect("both forms are read");
    assert_eq!(canonical.canonical_fingerprint(), certificate.canonical_fingerprint());
    let _ = certificate.verify_signed_by(&certificate);
    let _ = certificate.sans().iter().filter(|name| certificate.permits(name)).count();
}

/// A revocation list. No CA of the channel has signed any.
pub(crate) fn crl(data: &[u8]) {
    let Ok(list) = Crl::from_der(data) else { return };
    assert_eq!(Crl::from_pem(&list.pem()).as_ref(), Ok(&list));
    assert!(
        BUNDLE.msps().iter().flat_map(|msp| msp.cas()).all(|ca| list.verify_signed_by(ca).is_err())
    );
}

/// A signing request.
pub(crate) fn csr(data: &[u8]) {
    let Ok(request) = Csr::from_der(data) else { return };
    assert_eq!(Csr::from_pem(&request.pem()).expect("what was read").der(), data);
    let _ = request.verify();
}

fn der(data: &[u8]) {
    certificate(data);
    let _ = PublicKey::from_spki_der(data);
    let _ = PrivateKey::from_der(data);
}

fn pem(text: &str) {
    let _ = Certificate::all_from_pem(text);
    let _ = Crl::from_pem(text);
    let _ = Csr::from_pem(text);
    let _ = PrivateKey::from_pkcs8_pem(text);
    let _ = PublicKey::from_spki_pem(text);
}

/// An MSP definition in a configuration, and a principal of a policy.
pub(crate) fn msp(data: &[u8]) {
    if let Ok(config) = MspConfig::decode(data)
        && let Ok(msp) = Msp::from_config(&config)
    {
        let _ = msp.deserialize_identity(data);
        let _ = (msp.roles_enabled(), msp.admins().len());
    }
    if let Ok(principal) = MspPrincipal::decode(data) {
        let _ = Principal::decode(&principal);
    }
}
