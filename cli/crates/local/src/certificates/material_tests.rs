use std::time::Duration;

use weft_crypto::{
    CaProfile, CertificateAuthority, Name, PrivateKey, SubjectAltName, Suite, Validity,
};

use super::*;

fn certificates() -> Certificates {
    let day = 24 * 3600;
    Certificates {
        suite: Suite::P256Sha256,
        tls_suite: Suite::P256Sha256,
        encryption: false,
        duration: Duration::from_secs(90 * day),
        renew_before: Duration::from_secs(30 * day),
        ca_duration: Duration::from_secs(3650 * day),
    }
}

struct Place {
    _folder: tempfile::TempDir,
    layout: Layout,
    state: State,
}

impl Place {
    fn new() -> Place {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().to_owned());
        Place { _folder: folder, layout, state: State::default() }
    }

    fn ensure(&mut self, now: Timestamp) -> Result<OrgMaterial, MaterialError> {
        let msp_id = MspId::new("Org1MSP").unwrap();
        let leaves = pki::user_leaves("admin", pki::Role::Admin, "org1").to_vec();
        let (layout, state) = (&self.layout, &mut self.state);
        let found = OrgMaterial::find(layout, state, "org1", &msp_id, certificates(), leaves, now)?;
        found.keep(layout, state)?;
        Ok(found)
    }
}

fn user() -> UserSpec {
    UserSpec::new("user1", weft_api::UserRole::Client)
}

#[test]
fn a_second_run_issues_nothing_and_a_late_one_renews_with_the_same_key() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    let material = place.ensure(now).unwrap();
    let issued = material.ensure_user(&place.layout, &user(), now).unwrap();
    assert_eq!(issued.len(), 2);
    assert_eq!(issued[0].reason, Reason::Missing);
    let folder = place.layout.user("org1", "user1");
    let first = load_signer(&folder, &material.msp_id).unwrap();
    load_client_tls(&folder).unwrap();

    let material = place.ensure(now).unwrap();
    assert_eq!(material.ensure_user(&place.layout, &user(), now).unwrap(), []);

    let late = now.saturating_add(Duration::from_secs(61 * 24 * 3600));
    let material = place.ensure(late).unwrap();
    let issued = material.ensure_user(&place.layout, &user(), late).unwrap();
    assert!(issued.iter().all(|one| one.reason == Reason::Expiring), "{issued:?}");
    let second = load_signer(&folder, &material.msp_id).unwrap();
    assert_eq!(first.certificate().public_key(), second.certificate().public_key());
    assert_ne!(first.certificate(), second.certificate());
}

#[test]
fn a_root_of_another_suite_is_refused() {
    let (mut place, now) = (Place::new(), Timestamp::from_seconds(1_800_000_000));
    let OrgMaterial { msp_id, .. } = place.ensure(now).unwrap();
    let (gm, state) = (Certificates { suite: Suite::Sm2Sm3, ..certificates() }, State::default());
    let found = OrgMaterial::find(&place.layout, &state, "org1", &msp_id, gm, Vec::new(), now);
    let error = weft_model::text::report(&found.unwrap_err());
    assert!(error.ends_with("has a key of P-256, and the manifest asks for GM here"), "{error}");
}

#[test]
fn a_root_that_is_gone_or_altered_is_never_regenerated() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    place.ensure(now).unwrap();
    let folder = place.layout.ca("org1", RootUse::Identity);
    let key = std::fs::read(folder.join("key.pem")).unwrap();
    std::fs::remove_file(folder.join("key.pem")).unwrap();
    let error = place.ensure(now).unwrap_err();
    assert!(matches!(error, MaterialError::RootHalf { missing: "key.pem", .. }), "{error}");
    std::fs::rename(folder.join("ca.pem"), folder.join("kept.pem")).unwrap();
    assert!(matches!(place.ensure(now), Err(MaterialError::RootGone { .. })));
    std::fs::rename(folder.join("kept.pem"), folder.join("ca.pem")).unwrap();
    std::fs::write(folder.join("key.pem"), key).unwrap();
    place.ensure(now).unwrap();

    let mut other = Place::new();
    other.ensure(now).unwrap();
    let foreign = other.layout.ca("org1", RootUse::Identity);
    for name in ["ca.pem", "key.pem"] {
        std::fs::copy(foreign.join(name), folder.join(name)).unwrap();
    }
    assert!(matches!(place.ensure(now), Err(MaterialError::RootAltered { .. })));
}

#[test]
fn a_contracts_certificate_names_its_package_and_follows_it() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    let material = place.ensure(now).unwrap();
    let folder = place.layout.contract("org1", &"supply".parse().unwrap(), "asset");
    let package = |digit: &str| format!("asset_1.0:{}", digit.repeat(64)).parse().unwrap();
    let named = || {
        let pem = files::read_text(&folder.join("client.crt")).unwrap().unwrap();
        Certificate::from_pem(&pem).unwrap().sans().to_vec()
    };
    let (first, second): (PackageId, PackageId) = (package("a"), package("b"));
    let issued = material.ensure_contract(&folder, "asset", &first, now).unwrap();
    assert_eq!(issued.unwrap().reason, Reason::Missing);
    assert_eq!(named(), [SubjectAltName::Uri(first.certificate_name())]);
    assert_eq!(material.ensure_contract(&folder, "asset", &first, now).unwrap(), None);
    let issued = material.ensure_contract(&folder, "asset", &second, now).unwrap();
    assert_eq!(issued.unwrap().reason, Reason::Hosts);
    assert_eq!(named(), [SubjectAltName::Uri(second.certificate_name())]);

    let wrapped = std::fs::read(folder.join("client.key.base64")).unwrap();
    let key = std::fs::read(folder.join("client.key")).unwrap();
    assert_eq!(STANDARD.decode(wrapped).unwrap(), key);
}

#[test]
fn the_public_folder_holds_no_key() {
    let mut place = Place::new();
    let material = place.ensure(Timestamp::from_seconds(1_800_000_000)).unwrap();
    let config = material.msp_config(&place.layout).unwrap();
    assert_eq!(config.root_certs.len(), 1);
    assert_eq!(config.tls_root_certs.len(), 1);
    assert!(config.signing_identity.is_none());
    assert!(!material.msp_folder(&place.layout).join("keystore").exists());
}

#[test]
fn half_a_ca_of_the_users_is_reported_and_left_as_it_is() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    let folder = place.layout.ca("org1", RootUse::Tls);
    for (here, missing) in [("ca.pem", "key.pem"), ("key.pem", "ca.pem")] {
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(here), "the user's").unwrap();
        let error = place.ensure(now).unwrap_err().to_string();
        assert!(error.contains("org1/tlsca") && error.contains(missing), "{error}");
        assert_eq!(std::fs::read_to_string(folder.join(here)).unwrap(), "the user's");
        assert!(!folder.join(missing).exists());
        std::fs::remove_file(folder.join(here)).unwrap();
    }
    place.ensure(now).unwrap();
}

/// A CA below a root: the certificates, PEM, and the key.
fn own_ca(now: Timestamp) -> ([String; 2], String) {
    let validity = Validity {
        not_before: now.saturating_sub(Duration::from_secs(3600)),
        not_after: now.saturating_add(certificates().ca_duration),
    };
    let profile = |name: &str| CaProfile { name: Name::common(name), validity, max_path_len: None };
    let key = || PrivateKey::generate().unwrap();
    let root = CertificateAuthority::new_root(key(), &profile("root")).unwrap();
    let ca = root.new_intermediate(key(), &profile("ca")).unwrap();
    let key = ca.key().to_pkcs8_pem().unwrap().to_string();
    ([ca.certificate().pem(), root.certificate().pem()], key)
}

#[test]
fn a_ca_of_the_users_may_stand_below_a_root() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    let ([own, root], key) = own_ca(now);
    for use_ in [RootUse::Identity, RootUse::Tls] {
        let folder = place.layout.ca("org1", use_);
        files::write(&folder.join("ca.pem"), (own.clone() + &root).as_bytes()).unwrap();
        files::write(&folder.join("key.pem"), key.as_bytes()).unwrap();
    }
    let material = place.ensure(now).unwrap();
    assert_eq!(
        load_tls_roots(&place.layout, "org1").unwrap(),
        [Certificate::from_pem(&root).unwrap()]
    );
    let config = material.msp_config(&place.layout).unwrap();
    assert_eq!(
        (&config.root_certs[0], &config.intermediate_certs[0]),
        (&root.into(), &own.clone().into())
    );

    material.ensure_user(&place.layout, &user(), now).unwrap();
    let folder = place.layout.user("org1", "user1");
    let shown = std::fs::read_to_string(folder.join("tls/client.crt")).unwrap();
    assert_eq!(shown.matches("BEGIN CERTIFICATE").count(), 2);
    assert!(shown.ends_with(&own));
    let signer = load_signer(&folder, &material.msp_id).unwrap();
    let msp = weft_msp::Msp::new(&config).unwrap();
    msp.deserialize_identity(&weft_types::Signer::serialized_identity(&signer)).unwrap();
    assert_eq!(material.ensure_user(&place.layout, &user(), now).unwrap(), []);
}

#[test]
fn a_ca_that_cannot_issue_is_refused_before_anything_is_written() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    let ([own, root], key) = own_ca(now);
    let folder = place.layout.ca("org1", RootUse::Tls);
    files::write(&folder.join("ca.pem"), own.as_bytes()).unwrap();
    files::write(&folder.join("key.pem"), key.as_bytes()).unwrap();
    let error = weft_model::text::report(&place.ensure(now).unwrap_err());
    assert!(error.contains("org1/tlsca") && error.contains("up to the root"), "{error}");
    assert!(place.state.cas.is_empty());
    assert!(!place.layout.ca("org1", RootUse::Identity).exists());
    // The other CA may be managed.
    files::write(&folder.join("ca.pem"), (own + &root).as_bytes()).unwrap();
    place.ensure(now).unwrap();
    assert_eq!(place.state.cas.len(), 2);
}

/// Issued by the organization's CA in the user's own way, by another one, or without a key here.
#[test]
fn certificates_that_were_issued_elsewhere_are_never_replaced() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    let material = place.ensure(now).unwrap();
    let other = Place::new().ensure(now).unwrap();
    let folder = place.layout.user("org1", "user1");
    let msp = folder.join("msp");
    let (cert, key) = (msp.join("signcerts/cert.pem"), msp.join("keystore/key.pem"));
    let late = now.saturating_add(Duration::from_secs(89 * 24 * 3600));
    for (ca, name, with_key) in [
        (material.issuing[0].issuer(), "User1@org1.example.com", true),
        (other.issuing[0].issuer(), "user1@org1", true),
        (other.issuing[0].issuer(), "user1@org1", false),
    ] {
        let [mut leaf, _] = pki::user_leaves("user1", pki::Role::Client, "org1");
        leaf.common_name = name.to_owned();
        let fresh = pki::issue(&leaf, None, ca, Reason::Missing, now, &certificates()).unwrap();
        files::write(&cert, fresh.certificate.pem().as_bytes()).unwrap();
        if with_key {
            files::write(&key, fresh.key.to_pkcs8_pem().unwrap().as_bytes()).unwrap();
        } else {
            std::fs::remove_file(&key).unwrap();
        }
        let read = || (std::fs::read(&cert).unwrap(), std::fs::read(&key).ok());
        let before = read();
        for time in [now, late] {
            let issued = material.ensure_user(&place.layout, &user(), time).unwrap();
            assert!(issued.iter().all(|one| one.subject.ends_with("(TLS)")), "{issued:?}");
            assert_eq!(read(), before, "{name}");
        }
    }
    files::write(&cert, b"the user's").unwrap();
    let error = material.ensure_user(&place.layout, &user(), now).unwrap_err().to_string();
    assert!(error.contains("signcerts/cert.pem"), "{error}");
}

/// Revokes the certificate that the user signs with, and returns it.
fn revoke_user(place: &mut Place, now: Timestamp) -> Certificate {
    let mut material = place.ensure(now).unwrap();
    let revoked = certificate_of_user(place);
    material.revoke(Vec::new(), &pki::on_purpose(&[pki::serial_of(&revoked)]), now).unwrap();
    material.keep(&place.layout, &mut place.state).unwrap();
    revoked
}

fn certificate_of_user(place: &Place) -> Certificate {
    let path = place.layout.user("org1", "user1").join("msp/signcerts/cert.pem");
    read_certificate(&path).unwrap().unwrap()
}

#[test]
fn a_revoked_user_who_returns_after_a_roll_over_gets_a_new_key() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    place.ensure(now).unwrap().ensure_user(&place.layout, &user(), now).unwrap();
    let revoked = revoke_user(&mut place, now);
    let material = place.ensure(now).unwrap();
    let begun = material.roll_over(&place.layout, 1, &CaSpec::default(), Vec::new(), now).unwrap();
    for phase in [rollover::Phase::Trusting, rollover::Phase::Done] {
        place.state.rollovers.insert("org1".to_owned(), Rollover { phase, ..begun.clone() });
        place.ensure(now).unwrap();
    }
    place.ensure(now).unwrap().ensure_user(&place.layout, &user(), now).unwrap();
    assert_ne!(certificate_of_user(&place).public_key(), revoked.public_key());
}

#[test]
fn a_certificate_that_was_issued_elsewhere_is_replaced_when_it_is_revoked() {
    let mut place = Place::new();
    let now = Timestamp::from_seconds(1_800_000_000);
    let material = place.ensure(now).unwrap();
    let [leaf, _] = pki::user_leaves("User1", pki::Role::Client, "org1.example.com");
    let msp = place.layout.user("org1", "user1").join("msp");
    let (cert, key) = (msp.join("signcerts/cert.pem"), msp.join("keystore/key.pem"));
    material.ensure_leaf(&leaf, &cert, &key, now).unwrap();
    let revoked = revoke_user(&mut place, now);
    place.ensure(now).unwrap().ensure_user(&place.layout, &user(), now).unwrap();
    assert_ne!(certificate_of_user(&place).public_key(), revoked.public_key());
}
