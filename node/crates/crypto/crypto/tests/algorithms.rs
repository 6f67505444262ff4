//! Every kind of key, verified by openssl.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use crate::common::{Openssl, ca_profile, days, identity};
use weft_crypto::suite::Malleability;
use weft_crypto::{
    Certificate, CertificateAuthority, Csr, KeyAlgorithm, KeyError, Name, PrivateKey, Scheme,
    SignError, SignatureError, Signer, SubjectAltName,
};

/// Each kind with openssl's options for its key and for the ledger's signatures.
const KINDS: [(KeyAlgorithm, &str, &str); 4] = [
    (KeyAlgorithm::P256, "EC -pkeyopt ec_paramgen_curve:P-256", "-digest sha256"),
    (KeyAlgorithm::P384, "EC -pkeyopt ec_paramgen_curve:P-384", "-digest sha256"),
    (KeyAlgorithm::Ed25519, "ED25519", ""),
    (KeyAlgorithm::Sm2, "SM2", "-digest sm3 -pkeyopt distid:1234567812345678"),
];

#[test]
fn signatures_of_the_ledger_verify_both_ways() {
    for (algorithm, kind, digest) in KINDS {
        let openssl = Openssl::new();
        openssl.run(&format!("genpkey -algorithm {kind} -out key"));
        let key = PrivateKey::from_pkcs8_pem(&openssl.read("key")).unwrap();
        assert_eq!(key.algorithm(), algorithm);
        openssl.write("key", &key.to_pkcs8_pem().unwrap());
        openssl.write("message", "hello");
        let with = format!("-inkey key -rawin {digest} -in message");

        let ours = key.sign(b"hello").unwrap();
        key.public_key().verify(b"hello", &ours).unwrap();
        assert_eq!(key.public_key().verify(b"hallo", &ours), Err(SignatureError::Mismatch));
        std::fs::write(openssl.path("ours"), ours).unwrap();
        openssl.run(&format!("pkeyutl -verify {with} -sigfile ours"));

        openssl.run(&format!("pkeyutl -sign {with} -out theirs"));
        let theirs = std::fs::read(openssl.path("theirs")).unwrap();
        key.public_key().verify_with(b"hello", &theirs, Malleability::Accept).unwrap();
    }
}

#[test]
fn every_kind_of_ca_issues_to_every_kind_of_key() {
    let openssl = Openssl::new();
    let key = |algorithm| PrivateKey::generate_for(algorithm).unwrap();
    for issuer in KeyAlgorithm::ALL {
        // openssl has no way to name the identifier of the signer of a revocation list.
        let is_sm2 = issuer == KeyAlgorithm::Sm2;
        let options = if is_sm2 { "-vfyopt distid:1234567812345678" } else { "-crl_check" };
        let ca = CertificateAuthority::new_root(key(issuer), &ca_profile("root")).unwrap();
        let life = days(0, 3650);
        let list = ca.issue_crl(&[], 1, life.not_before, life.not_after).unwrap();
        openssl.write("ca", &(ca.certificate().pem() + &list.pem()));
        for subject in KeyAlgorithm::ALL {
            let request = Csr::create(&key(subject), &Name::common("ada"), &[]).unwrap();
            openssl.write("leaf", &ca.issue_for(&request, &identity("ada")).unwrap().pem());
            openssl.run(&format!("verify -no_check_time {options} -CAfile ca leaf"));
        }
    }
}

#[test]
fn both_forms_of_a_certificate_are_one_on_every_curve_and_hash() {
    let openssl = Openssl::new();
    for (curve, hash) in [("P-256", "sha384"), ("P-384", "sha256"), ("P-384", "sha384")] {
        openssl.run(&format!("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:{curve} -out key"));
        let root = || openssl.run(&format!("req -x509 -key key -{hash} -subj /CN=root"));
        let mut roots = (0..64).map(|_| Certificate::from_pem(&root()).unwrap());
        let high = roots.find(|one| one.canonical_der() != one.der()).expect("half have a high s");
        let low = Certificate::from_der(&high.canonical_der()).unwrap();
        assert!(high.is_self_signed() && low.is_self_signed());
        assert_eq!(high.canonical_fingerprint(), low.canonical_fingerprint());
    }
}

#[test]
fn the_ledger_refuses_a_high_s_on_p384() {
    let key = PrivateKey::generate_for(KeyAlgorithm::P384).unwrap();
    let low = p384::ecdsa::Signature::from_der(&key.sign(b"m").unwrap()).unwrap();
    let high = p384::ecdsa::Signature::from_scalars(low.r(), -low.s()).unwrap().to_der();
    assert_eq!(key.public_key().verify(b"m", high.as_bytes()), Err(SignatureError::HighS));
}

#[test]
fn a_holder_that_signs_with_another_key_is_noticed() {
    struct Holder(PrivateKey);
    impl Signer for Holder {
        fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
            self.0.sign_as(scheme, message)
        }
    }
    let [one, other] = [(); 2].map(|()| PrivateKey::generate().unwrap());
    let held =
        |key: &PrivateKey| PrivateKey::held_by(Holder(key.clone()), one.public_key().clone());
    held(&one).sign(b"m").unwrap();
    assert!(matches!(held(&other).sign(b"m"), Err(SignError::Holder(_))));
    assert_eq!(held(&one).to_pkcs8_der().unwrap_err(), KeyError::NotExportable);
}

#[test]
fn name_constraints_hold_for_each_kind_of_name() {
    let ca = Openssl::new().run(
        "req -x509 -newkey ed25519 -nodes -keyout key -subj /CN=root -addext \
         nameConstraints=critical,permitted;DNS:org1.test,excluded;DNS:.lab.org1.test,\
         permitted;IP:10.0.0.0/255.0.0.0,permitted;email:org1.test,excluded;URI:other.test",
    );
    let ca = Certificate::from_pem(&ca).unwrap();
    assert!(ca.unknown_critical_extensions().is_empty());
    let (host, mail, uri) = (SubjectAltName::host, SubjectAltName::Email, SubjectAltName::Uri);
    for (name, is_permitted) in [
        (host("org1.test"), true),
        (host("Peer0.ORG1.test"), true),
        (host("evilorg1.test"), false),
        (host("lab.org1.test"), true),
        (host("a.lab.org1.test"), false),
        (host("10.1.2.3"), true),
        (host("11.1.2.3"), false),
        (host("::1"), false),
        (mail("ada@org1.test".into()), true),
        (mail("org1.test@other.test".into()), false),
        (uri("https://org1.test/other.test".into()), true),
        (uri("https://ada@other.test:1/".into()), false),
    ] {
        assert_eq!(ca.permits(&name), is_permitted, "{name}");
    }
}
