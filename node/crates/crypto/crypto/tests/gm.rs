//! SM2, SM3 and SM4 beside openssl, both ways. Other implementations have their turn in `e2e/clients`.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::fs;

use crate::common::{Openssl, ca_profile, days, identity};
use weft_crypto::{
    Certificate, CertificateAuthority, CertificateError, Crl, CrlError, Csr, KeyAlgorithm,
    LeafProfile, LeafUsage, Name, PrivateKey, PublicKey, RevokedCertificate, SignatureError,
    cert::signed_parts, der,
};
use weft_gm::{sm3, sm4};

/// openssl's default is the empty identifier.
const ID: &str = "distid:1234567812345678";

/// A root and its key from OpenSSL 3.0.10, whose algorithm is `sm2` and not `id-ecPublicKey`.
const EARLY: &str = "\
-----BEGIN PRIVATE KEY-----
MIGIAgEAMBQGCCqBHM9VAYItBggqgRzPVQGCLQRtMGsCAQEEIHGstCRMbmK7KsGX
ahcyr+CFa1Zunz4n7J3JruMKIdEFoUQDQgAEZOEXRLGaAci4x53pYHGnZ5BksEph
5t79hZbRK49rUNhIlMThY0DQuUehK4/sx1ST4+jXOFnws+Wvg5uBGCAxow==
-----END PRIVATE KEY-----
-----BEGIN CERTIFICATE-----
MIIBLjCB1KADAgECAhQ9P4F0n8zEXBex3TYyq/Mc5ED/XTAKBggqgRzPVQGDdTAM
MQowCAYDVQQDDAFhMB4XDTI2MTIyNjAyNTkxNFoXDTI3MDEyNTAyNTkxNFowDDEK
MAgGA1UEAwwBYTBaMBQGCCqBHM9VAYItBggqgRzPVQGCLQNCAARk4RdEsZoByLjH
nelgcadnkGSwSmHm3v2FltErj2tQ2EiUxOFjQNC5R6Erj+zHVJPj6Nc4WfCz5a+D
m4EYIDGjoxMwETAPBgNVHRMBAf8EBTADAQH/MAoGCCqBHM9VAYN1A0kAMEYCIQDK
iJY7/jw6X9bxHj1FgphI+GTY/jGMgSYM6QsF9tTR2QIhAPeQONQe9y7QzG53TbKR
yA2qy56bRMI3ONUdrYNjDtwF
-----END CERTIFICATE-----
";

fn key() -> PrivateKey {
    PrivateKey::generate_for(KeyAlgorithm::Sm2).unwrap()
}

/// Whether openssl accepts the signature.
fn verifies(openssl: &Openssl, key: &PrivateKey, message: &[u8], signature: &[u8]) -> bool {
    openssl.write("signer", &key.to_pkcs8_pem().unwrap());
    fs::write(openssl.path("message"), message).unwrap();
    fs::write(openssl.path("signature"), signature).unwrap();
    let with = format!("-inkey signer -rawin -digest sm3 -pkeyopt {ID}");
    openssl.attempt(&format!("pkeyutl -verify {with} -in message -sigfile signature")).0
}

#[test]
fn hashes_and_ciphertexts_are_the_same() {
    let openssl = Openssl::new();
    let output = |arguments: &str| {
        openssl.run(arguments);
        fs::read(openssl.path("out")).unwrap()
    };
    let (key, iv) = (*b"a key of 16 byte", *b"and a first bloc");
    for length in [0, 15, 16, 55, 56, 64, 1009] {
        let data: Vec<u8> = (0..=250).cycle().take(length).collect();
        fs::write(openssl.path("in"), &data).unwrap();
        assert_eq!(output("dgst -sm3 -binary -out out in"), sm3::hash(&[&data]));
        let long = "k".repeat(length + 9);
        let tag = output(&format!("dgst -sm3 -hmac {long} -binary -out out in"));
        assert_eq!(tag, sm3::Hmac::new(long.as_bytes()).tag(&[&data]));
        let with = format!("-K {} -iv {}", hex::encode(key), hex::encode(iv));
        let theirs = output(&format!("enc -sm4-cbc {with} -in in -out out"));
        assert_eq!(theirs, sm4::cbc_encrypt(&key, &iv, &data));
        assert_eq!(*sm4::cbc_decrypt(&key, &iv, &theirs).unwrap(), data);
    }
}

#[test]
fn openssl_accepts_short_numbers_and_a_high_s_but_no_other_message() {
    let (openssl, key) = (Openssl::new(), key());
    // SEQUENCE { INTEGER r, INTEGER s }: one number of 512 has 31 bytes, and a high one 33.
    let lengths = |der: &[u8]| [der[3], der[5 + usize::from(der[3])]];
    for (number, length) in [(0, 31), (1, 31), (1, 33)] {
        let mut signatures = (0..20_000).map(|_| key.sign(b"hello").unwrap());
        let signature = signatures.find(|one| lengths(one)[number] == length).unwrap();
        assert!(verifies(&openssl, &key, b"hello", &signature));
        assert!(!verifies(&openssl, &key, b"hallo", &signature));
    }
}

#[test]
fn keys_are_read_in_each_form_that_openssl_writes() {
    let openssl = Openssl::new();
    openssl.write("ours", &key().to_pkcs8_pem().unwrap());
    for command in [
        "genpkey -algorithm SM2",
        "genpkey -algorithm EC -pkeyopt ec_paramgen_curve:SM2",
        "ecparam -name SM2 -genkey",
        "ec -in ours",
        "ec -in ours -no_public",
    ] {
        openssl.run(&format!("{command} -out key"));
        let public = PublicKey::from_spki_pem(&openssl.run("pkey -in key -pubout")).unwrap();
        let key = PrivateKey::from_pkcs8_pem(&openssl.read("key")).expect(command);
        assert_eq!((key.algorithm(), key.public_key()), (KeyAlgorithm::Sm2, &public), "{command}");
    }
    assert!(CertificateAuthority::from_pem(EARLY, EARLY).unwrap().certificate().is_self_signed());

    // Another curve of 256 bits is not taken for ours.
    let other = openssl.run("ecparam -name secp256k1 -genkey");
    openssl.write("other", &other);
    for pem in [other, openssl.run("ec -in other -no_public"), openssl.run("pkey -in other")] {
        assert!(PrivateKey::from_pkcs8_pem(&pem).is_err());
    }
}

#[test]
fn the_parameter_null_is_read_where_it_was_signed() {
    let (bare, null) = ("300a06082a811ccf55018375", "300c06082a811ccf550183750500");
    let root = CertificateAuthority::from_pem(EARLY, EARLY).unwrap();
    let (signed, _) = signed_parts(root.certificate().der()).unwrap();
    let with = |inner, outer| {
        let fields = hex::encode(&signed[3..]).replace(bare, inner);
        let signed = der::sequence([hex::decode(fields).unwrap()]);
        let signature = der::bit_string(&root.key().sign(&signed).unwrap());
        Certificate::from_der(&der::sequence([signed, hex::decode(outer).unwrap(), signature]))
    };
    assert!(with(null, null).unwrap().is_self_signed());
    // Anybody could make these from a certificate, and each would be a second identity.
    for (inner, outer) in [(bare, null), (null, bare), (null, "300d06082a811ccf55018375058100")] {
        assert!(with(inner, outer).is_err());
    }
}

#[test]
fn openssl_verifies_what_we_issue() {
    let openssl = Openssl::new();
    let root = CertificateAuthority::new_root(key(), &ca_profile("root")).unwrap();
    let ca = root.new_intermediate(key(), &ca_profile("intermediate")).unwrap();
    openssl.write("root", &root.certificate().pem());
    openssl.write("ca", &ca.certificate().pem());
    // `-vfyopt` applies to the first certificate of a chain alone, so each link is verified by itself.
    let verify = |issuer, subject| {
        format!("verify -no_check_time -partial_chain -vfyopt {ID} -trusted {issuer} {subject}")
    };
    openssl.run(&verify("root", "ca"));
    let (signed, signature) = signed_parts(root.certificate().der()).unwrap();
    assert!(verifies(&openssl, root.key(), &signed, &signature));

    let request = Csr::create(&key(), &Name::common("ada"), &[]).unwrap();
    openssl.write("request", &request.pem());
    // `req` does not report a failure by its exit code.
    let (_, out, err) = openssl.attempt(&format!("req -verify -vfyopt {ID} -noout -in request"));
    assert!((out + &err).contains("verify OK"));

    let mut revoked = Vec::new();
    for (usage, text) in [
        (LeafUsage::Identity, "Digital Signature\n"),
        (LeafUsage::Encryption, " Key Encipherment, Data Encipherment, Key Agreement\n"),
    ] {
        let leaf = ca.issue_for(&request, &LeafProfile { usage, ..identity("ada") }).unwrap();
        openssl.write("leaf", &leaf.pem());
        openssl.run(&verify("ca", "leaf"));
        assert!(!openssl.attempt(&verify("ca", "leaf").replace(ID, "distid:other")).0);
        let shown = openssl.run("x509 -text -noout -in leaf");
        for line in ["Signature Algorithm: SM2-with-SM3", "ASN1 OID: SM2", text] {
            assert!(shown.contains(line), "no {line:?} in {shown}");
        }
        let (serial, revoked_at) = (leaf.serial().to_vec(), leaf.not_before());
        revoked.push(RevokedCertificate { serial, revoked_at, reason: None });
    }

    let life = days(0, 30);
    let list = ca.issue_crl(&revoked, 1, life.not_before, life.not_after).unwrap();
    openssl.write("list", &list.pem());
    let shown = openssl.run("crl -text -noout -in list");
    assert!(shown.contains("SM2-with-SM3"));
    assert!(revoked.iter().all(|one| shown.contains(&hex::encode_upper(&one.serial))));
    // `crl` takes no identifier.
    let (_, list) = x509_parser::parse_x509_crl(list.der()).unwrap();
    assert!(verifies(&openssl, ca.key(), list.tbs_cert_list.as_ref(), &list.signature_value.data));
}

/// A root, an intermediate CA, a request, its two certificates, and a list that revokes the second.
fn issued_by_openssl(identifier: &str) -> ([Certificate; 4], Csr, Crl) {
    let openssl = Openssl::new();
    let (sign, verify) = (format!("-sm3 -sigopt {identifier}"), format!("-vfyopt {identifier}"));
    let (sign, verify) = if identifier.is_empty() { ("-sm3", "") } else { (&*sign, &*verify) };
    let authority = "basicConstraints=critical,CA:true\nkeyUsage=critical,keyCertSign,cRLSign";
    for name in ["root", "ca", "ada"] {
        openssl.run(&format!("genpkey -algorithm SM2 -out {name}.key"));
        openssl.run(&format!("req -new {sign} -key {name}.key -subj /CN={name} -out {name}.csr"));
    }
    let certificates = [
        ("root", "root", "-signkey root.key", authority),
        ("ca", "ca", "-CA root -CAkey root.key", authority),
        ("signing", "ada", "-CA ca -CAkey ca.key", "keyUsage=critical,digitalSignature"),
        ("encryption", "ada", "-CA ca -CAkey ca.key", "keyUsage=critical,keyEncipherment"),
    ]
    .map(|(name, subject, issuer, extensions)| {
        openssl.write("extensions", extensions);
        let files = format!("-in {subject}.csr -extfile extensions -out {name}");
        openssl.run(&format!("x509 -req {sign} {verify} {issuer} {files}"));
        Certificate::from_pem(&openssl.read(name)).unwrap()
    });
    openssl.write("index", "");
    openssl.write("config", "[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_crl_days=30");
    let ca =
        format!("ca -config config -cert ca -keyfile ca.key {}", sign.replace("-sm3", "-md sm3"));
    openssl.run(&format!("{ca} -revoke encryption"));
    let list = Crl::from_pem(&openssl.run(&format!("{ca} -gencrl"))).unwrap();
    (certificates, Csr::from_pem(&openssl.read("ada.csr")).unwrap(), list)
}

#[test]
fn we_verify_what_openssl_issues() {
    let ([root, ca, signing, encryption], request, list) = issued_by_openssl(ID);
    for (subject, issuer) in [(&root, &root), (&ca, &root), (&signing, &ca), (&encryption, &ca)] {
        subject.verify_signed_by(issuer).unwrap();
    }
    request.verify().unwrap();
    assert_eq!(signing.public_key(), request.public_key());
    let usage = encryption.key_usage().unwrap();
    assert!(usage.key_encipherment && !usage.digital_signature);
    list.verify_signed_by(&ca).unwrap();
    assert!(list.revokes(&encryption) && !list.revokes(&signing));
}

#[test]
fn the_empty_identifier_is_refused_by_name() {
    let ([_, ca, signing, _], request, list) = issued_by_openssl("");
    let source = SignatureError::EmptyId;
    assert_eq!(list.verify_signed_by(&ca), Err(CrlError::Signature(source)));
    assert!(format!("{:?}", request.verify()).contains("EmptyId"));
    let subject = "CN=ada".to_owned();
    assert_eq!(signing.verify_signed_by(&ca), Err(CertificateError::Signature { subject, source }));
}
