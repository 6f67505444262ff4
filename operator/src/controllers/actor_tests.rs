use std::time::Duration;

use k8s_openapi::ByteString;
use weft_crypto::Suite;
use weft_crypto::{CaProfile, CertificateAuthority, Name, PrivateKey, Validity};
use weft_model::Certificates;
use weft_model::pki::{self, Role};
use weft_objects::identity::{Ca, CaPair, Hold};
use weft_types::{Signer, Timestamp};

use super::*;

type Check = fn(&ActorError) -> bool;

const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

fn days(count: u64) -> Duration {
    Duration::from_secs(count * 24 * 3600)
}

fn msp_id() -> MspId {
    MspId::new("Org1MSP").unwrap()
}

/// A CA below another one, as its Secret has it.
fn ca(name: &str) -> Ca {
    let validity = Validity { not_before: NOW, not_after: NOW.saturating_add(days(3650)) };
    let profile = |name: &str| CaProfile { name: Name::common(name), validity, max_path_len: None };
    let key = || PrivateKey::generate().unwrap();
    let root = CertificateAuthority::new_root(key(), &profile(&format!("root of {name}"))).unwrap();
    let own = root.new_intermediate(key(), &profile(name)).unwrap();
    let chain = own.certificate().pem() + &root.certificate().pem();
    let data = SecretData::from([
        (key::CA_CERT.to_owned(), value(&chain)),
        (key::CA_KEY.to_owned(), value(&own.key().to_pkcs8_pem().unwrap())),
    ]);
    Ca::read("own", &data, &KeyPlace::default(), NOW).unwrap()
}

fn issue() -> SecretData {
    let certificates = Certificates {
        suite: Suite::P256Sha256,
        tls_suite: Suite::P256Sha256,
        encryption: false,
        duration: days(90),
        renew_before: days(30),
        ca_duration: days(3650),
    };
    let group = CaPair::new(msp_id(), ca("ca"), ca("tlsca"), certificates).unwrap();
    let leaves = pki::user_leaves("admin", Role::Admin, "org1");
    group.ensure(&leaves, None, Hold::Nothing, NOW).unwrap().data.unwrap()
}

fn value(text: &str) -> ByteString {
    ByteString(text.as_bytes().to_vec())
}

fn text<'a>(data: &'a SecretData, name: &str) -> &'a str {
    std::str::from_utf8(&data[name].0).unwrap()
}

#[test]
fn an_identity_is_read_back_to_sign_and_connect_with() {
    let data = issue();
    let actor = read("org1-user-admin", &data, &msp_id(), &KeyPlace::default()).unwrap();
    assert_eq!(actor.signer.msp_id(), &msp_id());
    assert_eq!(actor.signer.certificate().subject_cn(), Some("admin@org1"));
    let signature = actor.signer.sign(b"message").unwrap();
    let certificate = Certificate::from_pem(text(&data, key::SIGN_CERT)).unwrap();
    assert!(certificate.public_key().verify(b"message", &signature).is_ok());
    assert_eq!(actor.tls.chain().len(), 2);
}

#[test]
fn an_error_names_the_secret_and_its_key() {
    let (data, other) = (issue(), issue());
    let with = |name: &str, value: &ByteString| {
        let mut data = data.clone();
        data.insert(name.to_owned(), value.clone());
        data
    };
    let without = |name: &str| {
        let mut data = data.clone();
        data.remove(name);
        data
    };
    let (binary, nothing) = (ByteString(vec![0xff]), value("none"));
    let cases: [(SecretData, Check); 8] = [
        (without(key::SIGN_CERT), |e| matches!(e, ActorError::NoKey { key: key::SIGN_CERT, .. })),
        (without(key::TLS_KEY), |e| matches!(e, ActorError::NoKey { key: key::TLS_KEY, .. })),
        (with(key::SIGN_KEY, &binary), |e| matches!(e, ActorError::NotText { .. })),
        (with(key::SIGN_CERT, &nothing), |e| matches!(e, ActorError::Certificate { .. })),
        (with(key::SIGN_KEY, &nothing), |e| matches!(e, ActorError::Key { .. })),
        (with(key::SIGN_KEY, &other[key::SIGN_KEY]), |e| matches!(e, ActorError::Signer { .. })),
        (with(key::TLS_KEY, &other[key::TLS_KEY]), |e| matches!(e, ActorError::Tls { .. })),
        (with(key::TLS_CERT, &nothing), |e| matches!(e, ActorError::Tls { .. })),
    ];
    for (index, (data, is_expected)) in cases.iter().enumerate() {
        let error = read("org1-user-admin", data, &msp_id(), &KeyPlace::default()).unwrap_err();
        assert!(is_expected(&error), "case {index}: {error:?}");
        assert!(error.to_string().contains("org1-user-admin"), "case {index}: {error}");
    }
}

/// Keys where something else belongs, and keys that are almost one, stay out of errors.
#[test]
fn no_key_is_shown() {
    let data = issue();
    let body = text(&data, key::SIGN_KEY).lines().nth(2).unwrap()[..24].to_owned();
    assert!(
        !format!("{:?}", read("a", &data, &msp_id(), &KeyPlace::default()).unwrap())
            .contains(&body)
    );
    let pem = text(&data, key::SIGN_KEY);
    let middle = pem.len() / 2;
    let patched = format!("{}!{}", &pem[..middle], &pem[middle..]);
    for bad in [pem, &pem[..middle], &patched] {
        for name in [key::SIGN_CERT, key::SIGN_KEY, key::TLS_CERT, key::TLS_KEY] {
            let mut data = data.clone();
            data.insert(name.to_owned(), value(bad));
            let Err(error) = read("a", &data, &msp_id(), &KeyPlace::default()) else { continue };
            let causes =
                std::iter::successors(Some(&error as &dyn std::error::Error), |one| one.source());
            for cause in causes {
                assert!(!format!("{cause} {cause:?}").contains(&body), "{cause}");
            }
        }
    }
}
