use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use p256::ecdsa::Signature;
use x509_parser::certificate::X509Certificate;

use super::*;
use crate::{
    CaError, Certificate, CertificateAuthority, Name, Scheme, Signer, Timestamp, Validity,
};

const SERIAL: [u8; 16] = [0x41; 16];

/// From 2026, a UTCTime, to 2065, a GeneralizedTime.
const VALIDITY: Validity = Validity {
    not_before: Timestamp::from_seconds(1_767_225_600),
    not_after: Timestamp::from_seconds(3_000_000_000),
};

const COUNTRY: &[u8] = &[0x55, 4, 6];
const UNIT: &[u8] = &[0x55, 4, 11];
const COMMON_NAME: &[u8] = &[0x55, 4, 3];

const UTF8: u8 = 0x0c;
const PRINTABLE: u8 = 0x13;
const TELETEX: u8 = 0x14;

fn ca_profile(max_path_len: Option<u8>) -> CaProfile {
    let name = Name { organization: Some("Örg 1".to_owned()), ..Name::common("ca") };
    CaProfile { name, validity: VALIDITY, max_path_len }
}

fn tls_profile() -> LeafProfile {
    LeafProfile {
        name: Name { units: vec!["peer".to_owned()], ..Name::common("peer0") },
        sans: vec![
            SubjectAltName::host("*.org1.example"),
            SubjectAltName::host("127.0.0.1"),
            SubjectAltName::host("::1"),
            SubjectAltName::Email("ops@org1.example".to_owned()),
            SubjectAltName::Uri("spiffe://org1/peer0".to_owned()),
        ],
        usage: LeafUsage::Tls,
        validity: VALIDITY,
        attributes: Vec::new(),
    }
}

fn to_be_signed<'a>(name: &'a [u8], key: &'a PublicKey, role: Role<'a>) -> ToBeSigned<'a> {
    let authority_key_id = vec![7; 32];
    ToBeSigned { issuer: name, subject: name, validity: VALIDITY, key, authority_key_id, role }
}

fn attribute(oid: &[u8], tag: u8, text: &str) -> Vec<u8> {
    der::sequence([der::oid(oid), der::element(tag, text.as_bytes())])
}

fn name_of(sets: &[Vec<u8>]) -> Vec<u8> {
    der::sequence(sets.iter().map(|set| der::set_of_one(set)))
}

/// Whether each is critical, and its value, by object identifier.
type Extensions = BTreeMap<String, (bool, Vec<u8>)>;

/// The encoded fields, and the extensions in any order.
fn contents(certificate: &[u8]) -> (Vec<u8>, Extensions) {
    let (_, parsed) = X509Certificate::from_der(certificate).unwrap();
    let tbs = parsed.tbs_certificate.as_ref();
    let key = parsed.public_key().raw;
    let key_start = tbs.windows(key.len()).position(|window| window == key).unwrap();
    let mut fields = tbs[..key_start + key.len()].to_vec();
    fields.extend(tbs.len().to_be_bytes());
    let extensions = parsed.extensions().iter().map(|extension| {
        (extension.oid.to_id_string(), (extension.critical, extension.value.to_vec()))
    });
    (fields, extensions.collect())
}

/// rcgen's certificates have the authority key identifier first, the others the key usage.
fn is_by_rcgen(certificate: &Certificate) -> bool {
    let (_, parsed) = X509Certificate::from_der(certificate.der()).unwrap();
    parsed.extensions()[0].oid.to_id_string() == "2.5.29.35"
}

#[test]
fn both_writers_agree_on_everything_but_the_order_of_extensions() {
    let tls = tls_profile();
    let identity = LeafProfile {
        sans: Vec::new(),
        usage: LeafUsage::Identity,
        attributes: br#"{"attrs":{"role":"auditor"}}"#.to_vec(),
        ..tls_profile()
    };
    let root = ca_profile(None);
    let intermediate = ca_profile(Some(0));
    let roles = [Role::Leaf(&tls), Role::Leaf(&identity), Role::Ca(&root), Role::Ca(&intermediate)];
    let own_name = root.name.to_der().unwrap();
    let foreign_name =
        name_of(&[attribute(COMMON_NAME, UTF8, "ca"), attribute(COUNTRY, PRINTABLE, "DE")]);
    let leaf_key = PrivateKey::generate().unwrap();
    for algorithm in [KeyAlgorithm::P256, KeyAlgorithm::P384, KeyAlgorithm::Ed25519] {
        let key = PrivateKey::generate_for(algorithm).unwrap();
        for role in roles {
            for (name, subject_key) in [(&own_name, &key), (&foreign_name, &leaf_key)] {
                let tbs = to_be_signed(name, subject_key.public_key(), role);
                let by_rcgen = write(&tbs, &SERIAL, &key).unwrap().unwrap();
                assert_eq!(contents(&by_rcgen), contents(&tbs.write_der(&SERIAL, &key).unwrap()));
            }
        }
    }
}

#[test]
fn an_issuer_name_that_rcgen_would_change_is_written_byte_for_byte() {
    let unit = |text| attribute(UNIT, UTF8, text);
    let common_name = attribute(COMMON_NAME, UTF8, "ca");
    let key = PrivateKey::generate().unwrap();
    let profile = tls_profile();
    let subject = profile.name.to_der().unwrap();
    for issuer in [
        name_of(&[unit("a"), unit("b")]),
        name_of(&[[common_name.clone(), unit("in one set")].concat()]),
        name_of(&[attribute(COMMON_NAME, TELETEX, "ca")]),
        name_of(&[attribute(COMMON_NAME, PRINTABLE, "not_printable")]),
        name_of(&[attribute(&[0x88, 0x37, 1], UTF8, "2.999.1"), common_name.clone()]),
    ] {
        let tbs = to_be_signed(&subject, key.public_key(), Role::Leaf(&profile));
        let tbs = ToBeSigned { issuer: &issuer, ..tbs };
        assert!(write(&tbs, &SERIAL, &key).is_none());
        assert_eq!(tbs.sign(&key).unwrap().issuer(), issuer);
    }
}

#[test]
fn a_ca_uses_rcgen_unless_there_is_sm2_or_a_second_unit() {
    let p256 = PrivateKey::generate().unwrap();
    let sm2 = PrivateKey::generate_for(KeyAlgorithm::Sm2).unwrap();
    let one_unit = tls_profile();
    let mut two_units = tls_profile();
    two_units.name.units.push("org1".to_owned());
    for (ca_key, leaf_key, profile, by_rcgen) in [
        (&p256, &p256, &one_unit, true),
        (&p256, &p256, &two_units, false),
        (&p256, &sm2, &one_unit, false),
        (&sm2, &p256, &one_unit, false),
    ] {
        let ca = CertificateAuthority::new_root(ca_key.clone(), &ca_profile(None)).unwrap();
        let leaf = ca.issue(leaf_key.public_key(), profile).unwrap();
        assert_eq!(is_by_rcgen(&leaf), by_rcgen);
        assert_eq!(leaf.subject_ous(), profile.name.units);
        leaf.verify_signed_by(ca.certificate()).unwrap();
    }
}

/// Exports no key, answers with a high S as tokens may, and fails after two signatures.
struct Token {
    key: PrivateKey,
    calls: Arc<AtomicUsize>,
}

impl Signer for Token {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        if self.calls.fetch_add(1, Ordering::Relaxed) >= 2 {
            return Err(SignError::Holder("the token was removed".to_owned()));
        }
        let low = Signature::from_der(&self.key.sign_as(scheme, message)?).unwrap();
        let high = Signature::from_scalars(low.r(), -low.s()).unwrap();
        Ok(high.to_der().as_bytes().to_vec())
    }
}

#[test]
fn a_key_in_a_token_signs_once_with_a_low_s_and_its_failure_is_reported() {
    let key = PrivateKey::generate().unwrap();
    let public = key.public_key().clone();
    let calls = Arc::new(AtomicUsize::new(0));
    let held = PrivateKey::held_by(Token { key, calls: calls.clone() }, public.clone());
    let ca = CertificateAuthority::new_root(held, &ca_profile(None)).unwrap();
    let leaf = ca.issue(&public, &tls_profile()).unwrap();
    for certificate in [ca.certificate(), &leaf] {
        assert!(is_by_rcgen(certificate));
        let (_, parsed) = X509Certificate::from_der(certificate.der()).unwrap();
        // This check refuses a high S.
        public.verify(parsed.tbs_certificate.as_ref(), &parsed.signature_value.data).unwrap();
    }
    let removed = CaError::Sign(SignError::Holder("the token was removed".to_owned()));
    assert_eq!(ca.issue(&public, &tls_profile()).unwrap_err(), removed);
    assert_eq!(calls.load(Ordering::Relaxed), 3);
}
