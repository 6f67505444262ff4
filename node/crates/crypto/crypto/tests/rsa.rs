//! RSA keys of CAs and of TLS, against openssl.

use weft_crypto::{
    Certificate, CertificateAuthority, CertificateError, Crl, Csr, KeyAlgorithm, Name, PrivateKey,
    PublicKey, RevokedCertificate, RsaScheme, Scheme, SignError, SignatureError, der, sha256,
};

use crate::common::{Openssl, START, ca_profile, days, identity, tls};

const PSS: &str = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen";

/// A directory with an RSA root in `ca.pem` and `ca.key`, and a request for a P-256 key.
fn with_root() -> (Openssl, Certificate) {
    let openssl = Openssl::new();
    openssl.run("req -x509 -newkey rsa:2048 -nodes -keyout ca.key -subj /CN=ca -sha1 -out ca.pem");
    openssl.run("ecparam -name prime256v1 -genkey -noout -out ada.key");
    openssl.run("req -new -key ada.key -subj /CN=ada -out ada.csr");
    let root = Certificate::from_pem(&openssl.read("ca.pem")).unwrap();
    (openssl, root)
}

fn issue(openssl: &Openssl, options: &str) -> Certificate {
    let text = openssl.run(&format!("x509 -req -in ada.csr -CA ca.pem -CAkey ca.key {options}"));
    Certificate::from_pem(&text).unwrap()
}

#[test]
fn signatures_count_as_in_go() {
    let (openssl, root) = with_root();
    assert!(root.is_self_signed(), "a root may sign itself with SHA-1");
    openssl.write("index", "");
    openssl.write("ca.cnf", "[ca]\ndefault_ca=d\n[d]\ndatabase=index\ndefault_crl_days=1\n");
    for (hash, padding, on_certificates, on_lists) in [
        ("sha256", String::new(), true, true),
        ("sha384", String::new(), true, true),
        ("sha512", String::new(), true, true),
        ("sha256", format!("{PSS}:32"), true, true),
        ("sha384", format!("{PSS}:48"), true, true),
        ("sha512", format!("{PSS}:64"), true, true),
        ("sha1", String::new(), false, true),
        ("md5", String::new(), false, false),
        ("sha224", String::new(), false, false),
        ("sha256", format!("{PSS}:max"), false, false),
        ("sha256", format!("{PSS}:32 -sigopt rsa_mgf1_md:sha384"), false, false),
    ] {
        let leaf = issue(&openssl, &format!("-{hash} {padding}"));
        assert_eq!(leaf.verify_signed_by(&root).is_ok(), on_certificates, "{hash} {padding}");
        assert!(leaf.is_signed_with_rsa());
        assert_eq!(leaf.canonical_fingerprint(), sha256(leaf.der()));

        let mut forged = leaf.der().to_vec();
        *forged.last_mut().unwrap() ^= 1;
        assert!(Certificate::from_der(&forged).unwrap().verify_signed_by(&root).is_err());

        let ca = "ca -config ca.cnf -cert ca.pem -keyfile ca.key";
        let list = Crl::from_pem(&openssl.run(&format!("{ca} -gencrl -md {hash} {padding}")));
        assert_eq!(list.unwrap().verify_signed_by(&root).is_ok(), on_lists, "{hash} {padding}");
    }
    let refusal = issue(&openssl, "-sha1").verify_signed_by(&root);
    assert!(matches!(refusal, Err(CertificateError::Sha1 { .. })));

    // Bytes that the signature does not cover must not make a second identity of one certificate.
    let leaf = issue(&openssl, "-sha256");
    let (tbs, signature) = weft_crypto::cert::signed_parts(leaf.der()).unwrap();
    let oid = der::oid(&[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x0b]);
    let with = |parameters: &[u8]| {
        let algorithm = der::sequence([oid.as_slice(), parameters]);
        Certificate::from_der(&der::sequence([&tbs, &algorithm, &der::bit_string(&signature)]))
    };
    assert_eq!(with(&[5, 0]), Ok(leaf));
    assert!(with(&[]).is_err());
    assert!(with(&[5, 0, 5, 0]).is_err());
    assert!(with(&[5, 0x81, 0]).is_err());
}

#[test]
fn an_rsa_key_issues_but_does_not_sign_on_the_ledger() {
    let openssl = Openssl::new();
    let key = PrivateKey::generate_for(KeyAlgorithm::Rsa).unwrap();
    openssl.write("pkcs8.pem", &key.to_pkcs8_pem().unwrap());
    let pkcs1 = openssl.run("rsa -in pkcs8.pem -traditional");
    assert!(pkcs1.starts_with("-----BEGIN RSA PRIVATE KEY-----"));
    for text in [pkcs1, openssl.read("pkcs8.pem")] {
        assert_eq!(PrivateKey::from_pkcs8_pem(&text).unwrap().public_key(), key.public_key());
    }
    assert_eq!(openssl.run("pkey -in pkcs8.pem -pubout"), key.public_key().to_spki_pem());

    let ca = CertificateAuthority::new_root(key.clone(), &ca_profile("root")).unwrap();
    openssl.write("ca.pem", &ca.certificate().pem());
    let revoked_at = days(0, 1).not_before;
    let revoked = RevokedCertificate { serial: vec![1], revoked_at, reason: None };
    let list = ca.issue_crl(&[revoked], 1, revoked_at, days(0, 9).not_after).unwrap();
    openssl.write("crl.pem", &list.pem());
    // Both writers: only our own can repeat the units of an identity.
    let member = ca.issue(PrivateKey::generate().unwrap().public_key(), &identity("ada"));
    for leaf in [member, ca.issue(key.public_key(), &tls("peer0"))] {
        openssl.write("leaf.pem", &leaf.unwrap().pem());
        let at = START + 60;
        openssl.run(&format!(
            "verify -attime {at} -CAfile ca.pem -crl_check -CRLfile crl.pem leaf.pem"
        ));
    }
    Csr::create(&key, &Name::common("peer0"), &[]).unwrap().verify().unwrap();

    assert_eq!(key.sign(b"message"), Err(SignError::Rsa));
    let signature = key.sign_as(Scheme::Rsa(RsaScheme::Sha256), b"message").unwrap();
    assert_eq!(key.public_key().verify(b"message", &signature), Err(SignatureError::Rsa));
}

#[test]
fn public_keys_have_limits() {
    let read = |bytes: usize, exponent: u64| {
        let numbers = [der::unsigned_integer(&vec![0xff; bytes]), der::integer(exponent)];
        PublicKey::from_bits(KeyAlgorithm::Rsa, &der::sequence(numbers))
    };
    assert!(read(256, 3).is_ok());
    assert!(read(1024, 0x7fff_ffff).is_ok());
    for (bytes, exponent, reason) in [
        (255, 65_537, "not 2040"),
        (1025, 65_537, "not 8200"),
        (256, 1, "exponent"),
        (256, 65_536, "exponent"),
        (256, 0x8000_0001, "exponent"),
    ] {
        let refusal = read(bytes, exponent).unwrap_err().to_string();
        assert!(refusal.contains(reason), "{refusal}");
    }
}
