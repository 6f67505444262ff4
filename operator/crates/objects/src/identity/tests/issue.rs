use proptest::prelude::*;
use weft_model::bundle::published;
use weft_model::pki::Reason;
use weft_msp::{Msp, SigningIdentity};
use weft_types::Signer;

use super::super::{Decision, IdentityError, hash};
use super::super::{Ensured, Hold, Issued};
use super::*;

fn ensure(cas: &CaPair, current: Option<&SecretData>, now: Timestamp) -> Ensured {
    cas.ensure(&leaves(), current, Hold::Nothing, now).unwrap()
}

fn issued(which: LeafUsage, reason: Reason) -> Issued {
    Issued { subject: "org1-peer-0".to_owned(), which, reason }
}

fn first(cas: &CaPair) -> SecretData {
    ensure(cas, None, NOW).data.unwrap()
}

#[test]
fn a_new_identity_has_all_parts_and_an_unchanged_one_is_left_alone() {
    let (managed, below) = (cas(), own(2, NOW));
    for cas in [&managed, &below] {
        let ensured = ensure(cas, None, NOW);
        let both =
            [LeafUsage::Identity, LeafUsage::Tls].map(|which| issued(which, Reason::Missing));
        assert_eq!(ensured.issued, both);
        let end = NOW.saturating_add(days(90));
        assert_eq!(ensured.expires, [(LeafUsage::Identity, end), (LeafUsage::Tls, end)]);
        assert_eq!(ensured.renew_at, Some(NOW.saturating_add(days(60))));
        let data = ensured.data.unwrap();
        let again = ensure(cas, Some(&data), NOW.saturating_add(days(59)));
        assert!(again.data.is_none() && again.issued.is_empty(), "{again:?}");
        assert_eq!(again.renew_at, ensured.renew_at);
    }
    let names = |data: &SecretData| data.keys().cloned().collect::<Vec<_>>();
    let short = names(&first(&managed));
    assert_eq!(
        short,
        [
            "cacerts.pem",
            "cert.pem",
            "config.yaml",
            "key.pem",
            "tls.crt",
            "tls.key",
            "tlscacerts.pem"
        ]
    );
    let long = names(&first(&below));
    assert_eq!(long.len(), short.len() + 2);
    assert!(long.iter().any(|name| name == "tlsintermediatecerts.pem"), "{long:?}");
}

#[test]
fn a_signing_certificate_stands_alone_and_a_tls_certificate_with_its_chain() {
    let data = first(&own(2, NOW));
    let count = |name: &str| Certificate::all_from_pem(text(&data, name)).unwrap().len();
    assert_eq!(count(key::SIGN_CERT), 1);
    assert_eq!(count(key::TLS_CERT), 3);
    assert_eq!((count(key::CA_CERTS), count(key::TLS_CA_CERTS)), (1, 1));
    assert_eq!((count(key::INTERMEDIATE_CERTS), count(key::TLS_INTERMEDIATE_CERTS)), (2, 2));
}

#[test]
fn a_certificate_for_encryption_is_renewed_with_the_others_and_is_no_identity() {
    let (suite, tls_suite) = (Suite::Sm2Sm3, Suite::Sm2Sm3);
    let double = Certificates { suite, tls_suite, encryption: true, ..certificates() };
    let [identity, tls] = RootUse::ALL.map(|use_| {
        Ca::make("ca", name_of(use_), use_, &double, &KeyPlace::default(), NOW).unwrap().ca
    });
    let with = |kinds| CaPair::new(msp_id(), identity.clone(), tls.clone(), kinds).unwrap();
    let (cas, late) = (with(double), NOW.saturating_add(days(60)));
    let before = first(&cas);
    let after = ensure(&cas, Some(&before), late);
    assert_eq!(after.issued[2], issued(LeafUsage::Encryption, Reason::Expiring));
    let msp = Msp::new(cas.definition()).unwrap();
    assert_eq!(validate(&msp, &before, NOW), Ok(()));
    let mut swapped = before.clone();
    swapped.insert(key::SIGN_CERT.to_owned(), before[key::ENCRYPTION_CERT].clone());
    swapped.insert(key::SIGN_KEY.to_owned(), before[key::ENCRYPTION_KEY].clone());
    assert!(validate(&msp, &swapped, NOW).unwrap_err().contains("NotForSigning"));

    // The key stays, also when the spec no longer asks for it.
    let single = ensure(&with(Certificates { encryption: false, ..double }), Some(&before), late);
    assert_eq!(single.issued.len(), 2);
    for data in [after.data, single.data].map(Option::unwrap) {
        assert!(data[key::ENCRYPTION_KEY] == before[key::ENCRYPTION_KEY]);
        assert!(data[key::ENCRYPTION_KEY] != data[key::SIGN_KEY]);
    }
}

#[test]
fn a_renewal_keeps_the_keys() {
    let cas = cas();
    let before = first(&cas);
    let ensured = ensure(&cas, Some(&before), NOW.saturating_add(days(60)));
    let both = [LeafUsage::Identity, LeafUsage::Tls].map(|which| issued(which, Reason::Expiring));
    assert_eq!(ensured.issued, both);
    assert_eq!(
        ensured.issued[1].to_string(),
        "issued the TLS certificate of org1-peer-0: it was about to expire"
    );
    let after = ensured.data.unwrap();
    for name in [key::SIGN_KEY, key::TLS_KEY] {
        assert_eq!(before[name], after[name], "{name}");
    }
    for name in [key::SIGN_CERT, key::TLS_CERT] {
        assert_ne!(before[name], after[name], "{name}");
        let of = |data| certificate(data, name).public_key().clone();
        assert_eq!(of(&before), of(&after), "{name}");
    }
    assert_ne!(hash(&before), hash(&after));
}

#[test]
fn the_renewal_of_a_tls_certificate_can_be_held_back_but_not_its_making() {
    let cas = cas();
    let before = first(&cas);
    let late = NOW.saturating_add(days(60));
    let held = cas.ensure(&leaves(), Some(&before), Hold::Tls, late).unwrap();
    assert_eq!(held.issued, [issued(LeafUsage::Identity, Reason::Expiring)]);
    assert_eq!(held.held, Some(Reason::Expiring));
    assert_eq!(held.renew_at, Some(late.saturating_add(days(60))), "the held one is left out");
    assert_eq!(held.expires[1].1, NOW.saturating_add(days(90)));
    let after = held.data.unwrap();
    assert_eq!(before[key::TLS_CERT], after[key::TLS_CERT]);

    let mut without = after.clone();
    without.remove(key::TLS_CERT);
    let made = cas.ensure(&leaves(), Some(&without), Hold::Tls, late).unwrap();
    assert_eq!(made.issued, [issued(LeafUsage::Tls, Reason::Missing)]);
    assert_eq!(made.held, None);
    let fresh = cas.ensure(&leaves(), Some(&after), Hold::Nothing, late).unwrap();
    assert_eq!(fresh.issued, [issued(LeafUsage::Tls, Reason::Expiring)]);
}

#[test]
fn a_certificate_that_is_held_back_in_a_roll_over_keeps_its_chain() {
    let before = first(&own(1, NOW));
    let held = cas().ensure(&leaves(), Some(&before), Hold::Tls, NOW).unwrap();
    assert_eq!(held.held, Some(Reason::OtherIssuer));
    assert_eq!(held.data.unwrap()[key::TLS_CERT], before[key::TLS_CERT]);
}

#[test]
fn a_certificate_that_does_not_go_with_its_key_is_issued_for_the_key() {
    let cas = cas();
    let (data, other) = (first(&cas), first(&cas));
    let changed = |change: &dyn Fn(&mut SecretData)| {
        let mut changed = data.clone();
        change(&mut changed);
        let ensured = ensure(&cas, Some(&changed), NOW);
        assert_eq!(ensured.issued, [issued(LeafUsage::Identity, Reason::Missing)]);
        (changed, ensured.data.unwrap())
    };
    let no_certificate = changed(&|data| drop(data.remove(key::SIGN_CERT)));
    let broken = changed(&|data| drop(data.insert(key::SIGN_CERT.to_owned(), value("?"))));
    let other_key = changed(&|data| {
        data.insert(key::SIGN_KEY.to_owned(), other[key::SIGN_KEY].clone());
    });
    for (before, after) in [no_certificate, broken, other_key] {
        assert_eq!(before[key::SIGN_KEY], after[key::SIGN_KEY]);
        let private = PrivateKey::from_pkcs8_pem(text(&after, key::SIGN_KEY)).unwrap();
        assert_eq!(private.public_key(), certificate(&after, key::SIGN_CERT).public_key());
    }
    let (_, no_key) = changed(&|data| drop(data.remove(key::SIGN_KEY)));
    assert_ne!(no_key[key::SIGN_KEY], data[key::SIGN_KEY]);
}

#[test]
fn a_key_that_cannot_be_read_is_not_thrown_away() {
    let cas = cas();
    let failure = |bytes: &[u8]| {
        let mut data = first(&cas);
        data.insert(key::TLS_KEY.to_owned(), ByteString(bytes.to_vec()));
        cas.ensure(&leaves(), Some(&data), Hold::Nothing, NOW).unwrap_err()
    };
    assert!(matches!(failure(b"none"), IdentityError::Key { key: key::TLS_KEY, .. }));
    assert!(matches!(failure(&[0xff]), IdentityError::NotText { key: key::TLS_KEY, .. }));
}

#[test]
fn what_others_put_into_the_secret_does_not_matter_and_what_is_left_over_does() {
    let cas = cas();
    let mut data = first(&cas);
    data.insert("note".to_owned(), value("by someone"));
    assert!(ensure(&cas, Some(&data), NOW).data.is_none());
    data.insert(key::INTERMEDIATE_CERTS.to_owned(), data[key::CA_CERTS].clone());
    let ensured = ensure(&cas, Some(&data), NOW);
    assert!(ensured.issued.is_empty());
    assert!(!ensured.data.unwrap().contains_key(key::INTERMEDIATE_CERTS));
}

#[test]
fn an_ca_that_cannot_issue_for_so_long_says_so() {
    let cas = cas();
    let nameless = Leaf { common_name: String::new(), ..leaves()[0].clone() };
    let wanted = [nameless, leaves()[1].clone()];
    let error = cas.ensure(&wanted, None, Hold::Nothing, NOW).unwrap_err();
    assert!(matches!(error, IdentityError::Issue { which: LeafUsage::Identity, .. }), "{error}");
}

#[test]
fn certificates_that_expire_with_their_ca_have_no_renewal() {
    let cas = cas();
    let ensured = ensure(&cas, None, NOW.saturating_add(days(3600)));
    assert_eq!(ensured.renew_at, None);
    assert_eq!(ensured.expires[0].1, cas.identity().certificate().not_after());
}

/// Roots that a node accepts as TLS CAs, and an MSP does not as those of identities.
#[test]
fn cas_that_make_up_no_msp_are_refused() {
    let upper = root("root");
    let late = CertificateAuthority::new_root(
        upper.key().clone(),
        &profile("root", NOW.saturating_add(days(1))),
    )
    .unwrap();
    let issuer = below(&upper, "ca");
    let now = NOW.saturating_add(days(2));
    let identity = Ca::read("own", &secret(&[&issuer, &late]), &KeyPlace::default(), now).unwrap();
    let tls = managed(RootUse::Tls, NOW);
    let error = CaPair::new(msp_id(), identity, tls, certificates()).unwrap_err();
    assert!(matches!(error, IdentityError::Msp { .. }), "{error}");
}

fn validate(msp: &Msp, data: &SecretData, now: Timestamp) -> Result<(), String> {
    let private = PrivateKey::from_pkcs8_pem(text(data, key::SIGN_KEY)).unwrap();
    let signer =
        SigningIdentity::new(msp_id(), certificate(data, key::SIGN_CERT), private).unwrap();
    let identity = msp
        .deserialize_identity(&signer.serialized_identity())
        .map_err(|error| format!("{error:?}"))?;
    msp.validate(&identity, now).map_err(|error| format!("{error:?}"))?;
    assert!(identity.roles().contains(weft_msp::NodeRole::Peer));
    Ok(())
}

#[test]
fn identities_are_valid_members_of_the_msp_also_below_intermediates() {
    for depth in 0..3 {
        let cas = own(depth, NOW);
        let msp = Msp::new(cas.definition()).unwrap();
        let data = first(&cas);
        assert_eq!(validate(&msp, &data, NOW), Ok(()), "depth {depth}");
        let stranger = Msp::new(own(depth, NOW).definition()).unwrap();
        assert!(validate(&stranger, &data, NOW).is_err());
    }
}

/// The CA's certificate is renewed shortly before its expiry, with the key.
#[test]
fn identities_from_before_and_after_the_renewal_of_their_ca_are_valid() {
    let old = root("ca");
    let tls = managed(RootUse::Tls, NOW);
    let with = |identity: Ca| CaPair::new(msp_id(), identity, tls.clone(), certificates()).unwrap();
    let before = with(Ca::read("own", &secret(&[&old]), &KeyPlace::default(), NOW).unwrap());
    let soon = NOW.saturating_add(days(3500));
    let data = ensure(&before, None, soon).data.unwrap();

    let now = NOW.saturating_add(days(3510));
    let new = CertificateAuthority::new_root(old.key().clone(), &profile("ca", now)).unwrap();
    let (recorded, published) =
        (before.identity().fingerprint(), published(&bundle(&before), RootUse::Identity));
    let renewed = secret(&[&new]);
    let seen = Held { recorded: Some(&recorded), published: &published, ..held(&renewed) };
    let Ok(Decision::Renewed(ca)) = decide(&seen, now) else { panic!() };
    let after = with(ca);
    let ensured = ensure(&after, Some(&data), now);
    assert_eq!(ensured.issued, [issued(LeafUsage::Identity, Reason::IssuerRenewed)]);
    let fresh = ensured.data.unwrap();
    assert!(ensure(&after, Some(&fresh), now).data.is_none(), "it is issued once");

    let both = Msp::new(after.definition()).unwrap();
    let only_old = Msp::new(before.definition()).unwrap();
    let only_new = with(after.identity().clone().without_earlier());
    let only_new = Msp::new(only_new.definition()).unwrap();
    let at = now.saturating_add(DAY);
    assert_eq!(validate(&both, &data, at), Ok(()));
    assert_eq!(validate(&both, &fresh, at), Ok(()));
    assert_eq!(validate(&only_old, &fresh, at), Ok(()), "channels may take over later");
    assert_eq!(validate(&only_new, &fresh, at), Ok(()));
    assert!(validate(&only_new, &data, at).is_err(), "that is why it was issued again");

    // A channel has Fabric's rules, under which an identity with two chains is invalid.
    let on_channel = |pair: &CaPair| {
        let listed = weft_model::pki::renewal::listed_once(pair.definition().clone());
        Msp::with_rules(&listed, weft_msp::Rules::V2).unwrap()
    };
    assert_eq!(validate(&on_channel(&after), &data, at), Ok(()));
    assert_eq!(validate(&on_channel(&after), &fresh, at), Ok(()));
    let (recorded, published) =
        (after.identity().fingerprint(), self::published(&bundle(&after), RootUse::Identity));
    let seen = Held { recorded: Some(&recorded), published: &published, ..held(&renewed) };
    let late = old.certificate().not_after().saturating_sub(days(2));
    let Ok(Decision::Use(ca)) = decide(&seen, late) else { panic!() };
    let listed = on_channel(&with(ca));
    assert_eq!(listed.root_certificates()[0].not_after(), new.certificate().not_after());
}

#[test]
fn a_renewed_root_takes_over_only_after_the_ca_below_it_is_renewed_too() {
    let old = root("root");
    let issuing = below(&old, "issuing");
    let tls = managed(RootUse::Tls, NOW);
    let first = Ca::read("own", &secret(&[&issuing, &old]), &KeyPlace::default(), NOW).unwrap();
    let before = CaPair::new(msp_id(), first, tls, certificates()).unwrap();
    let renewal = profile("root", NOW.saturating_add(days(3000)));
    let new = CertificateAuthority::new_root(old.key().clone(), &renewal).unwrap();
    let recorded = before.identity().fingerprint();
    let published = published(&bundle(&before), RootUse::Identity);
    let data = secret(&[&issuing, &new]);
    let seen = Held { recorded: Some(&recorded), published: &published, ..held(&data) };
    let late = old.certificate().not_after().saturating_sub(days(2));
    let Ok(Decision::Use(ca)) = decide(&seen, late) else { panic!() };
    assert!(ca.roots().contains(old.certificate()));
}

#[test]
fn the_hash_is_of_certificates_and_not_of_keys() {
    let data = first(&cas());
    let with = |name: &str, text: &str| {
        let mut data = data.clone();
        data.insert(name.to_owned(), value(text));
        hash(&data)
    };
    assert_eq!(hash(&data).len(), 64);
    for name in [key::SIGN_KEY, key::TLS_KEY, "note"] {
        assert_eq!(with(name, "other"), hash(&data), "{name}");
    }
    for name in [key::SIGN_CERT, key::TLS_CERT, key::CA_CERTS, key::TLS_CA_CERTS, key::CONFIG] {
        assert_ne!(with(name, "other"), hash(&data), "{name}");
    }
    assert_ne!(with(key::INTERMEDIATE_CERTS, ""), hash(&data), "that a part is there counts");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    /// `renew_at` is exact: nothing happens before, and the renewal happens then.
    #[test]
    fn renewals_happen_at_the_time_that_was_announced(
        (minutes, share) in (10_u32..1_000_000, 1_u32..990),
        begin in 0_u64..2000,
        nanos in 0_u32..1_000_000_000,
    ) {
        let duration = Duration::from_secs(u64::from(minutes) * 60);
        let renew_before = duration * share / 1000;
        let certificates = Certificates { duration, renew_before, ..certificates() };
        let of = |use_| managed(use_, NOW);
        let cas =
            CaPair::new(msp_id(), of(RootUse::Identity), of(RootUse::Tls), certificates)
                .unwrap();
        let now = NOW.saturating_add(DAY * u32::try_from(begin).unwrap())
            .saturating_add(Duration::from_nanos(u64::from(nanos)));
        let made = ensure(&cas, None, now);
        let data = made.data.unwrap();
        match made.renew_at {
            None => prop_assert_eq!(made.expires[0].1, cas.identity().certificate().not_after()),
            Some(at) => {
                let before = ensure(&cas, Some(&data), at.saturating_sub(Duration::from_nanos(1)));
                prop_assert!(before.issued.is_empty());
                let then = ensure(&cas, Some(&data), at);
                prop_assert_eq!(then.issued.len(), 2);
                let renewed = then.data.unwrap();
                prop_assert_eq!(&renewed[key::SIGN_KEY], &data[key::SIGN_KEY]);
                prop_assert_eq!(&renewed[key::TLS_KEY], &data[key::TLS_KEY]);
                prop_assert!(ensure(&cas, Some(&renewed), at).data.is_none());
            }
        }
    }
}
