//! Keys of SM2 in MSPs: under which CAs they count, and what a GM channel takes.
#![allow(clippy::unwrap_used, missing_docs)]

use crate::common::{ca_profile, identity, leaf_profile, node_ous, pem, serialized};
use weft_crypto::KeyAlgorithm::{self, P256, Sm2};
use weft_crypto::{Certificate, CertificateAuthority, LeafProfile, LeafUsage, PrivateKey, Suite};
use weft_msp::{ChainError, DeserializeError, IdentityError, Msp, MspError, ValidAt};
use weft_protos::msp::{FabricCryptoConfig, FabricMspConfig};

fn key(kind: KeyAlgorithm) -> PrivateKey {
    PrivateKey::generate_for(kind).unwrap()
}

fn root(kind: KeyAlgorithm) -> CertificateAuthority {
    CertificateAuthority::new_root(key(kind), &ca_profile(&format!("root of {kind}"))).unwrap()
}

fn leaf(ca: &CertificateAuthority, kind: KeyAlgorithm, usage: LeafUsage) -> Certificate {
    let profile = LeafProfile { usage, ..leaf_profile("ada", &["client"]) };
    ca.issue(key(kind).public_key(), &profile).unwrap()
}

fn config(roots: &[&CertificateAuthority]) -> FabricMspConfig {
    FabricMspConfig {
        name: "Org1MSP".to_owned(),
        root_certs: roots.iter().map(|root| pem(root.certificate())).collect(),
        fabric_node_ous: node_ous(),
        ..FabricMspConfig::default()
    }
}

fn validity(msp: &Msp, certificate: &Certificate) -> Result<(), IdentityError> {
    identity(msp, certificate).validate(ValidAt::Issuance)
}

#[test]
fn only_a_ca_of_sm2_certifies_sm2() {
    let ca = root(P256);
    let ada = serialized("Org1MSP", &leaf(&ca, Sm2, LeafUsage::Identity));
    let refused = Msp::new(&config(&[&ca])).unwrap().deserialize_identity(&ada);
    assert!(matches!(
        refused,
        Err(DeserializeError::Untrusted { source: ChainError::IssuerNotSm2 { .. }, .. })
    ));

    let below = ca.new_intermediate(key(Sm2), &ca_profile("below")).unwrap();
    let intermediate_certs = vec![pem(below.certificate())];
    assert!(matches!(
        Msp::new(&FabricMspConfig { intermediate_certs, ..config(&[&ca]) }),
        Err(MspError::Authorities { source: ChainError::IssuerNotSm2 { .. }, .. })
    ));
}

#[test]
fn a_gm_channel_takes_sm2_alone_and_others_take_every_kind() {
    let (gm, fabric) = (root(Sm2), root(P256));
    let msp = || Msp::new(&config(&[&gm, &fabric])).unwrap();
    for (ca, kind, on_gm) in [
        (&gm, Sm2, Ok(())),
        (&gm, P256, Err(IdentityError::NotSm2)),
        (&fabric, P256, Err(IdentityError::NotSm2)),
    ] {
        let ada = leaf(ca, kind, LeafUsage::Identity);
        assert_eq!(validity(&msp(), &ada), Ok(()));
        assert_eq!(validity(&msp().only_sm2().unwrap(), &ada), on_gm);
    }
    assert!(Msp::new(&config(&[&fabric])).unwrap().only_sm2().is_none());
}

#[test]
fn a_certificate_for_encryption_signs_nothing_under_a_ca_of_sm2() {
    for (kind, expected) in [(Sm2, Err(IdentityError::NotForSigning)), (P256, Ok(()))] {
        let ca = root(kind);
        let second = leaf(&ca, kind, LeafUsage::Encryption);
        assert_eq!(validity(&Msp::new(&config(&[&ca])).unwrap(), &second), expected);
    }
}

#[test]
fn sm3_is_for_msps_with_a_root_of_sm2() {
    let naming = |suite: Suite, ca: &CertificateAuthority| {
        let crypto_config = Some(FabricCryptoConfig {
            signature_hash_family: suite.hash_family().to_owned(),
            identity_identifier_hash_function: suite.hash_name().to_owned(),
        });
        Msp::new(&FabricMspConfig { crypto_config, ..config(&[ca]) })
    };
    assert!(matches!(naming(Suite::Sm2Sm3, &root(P256)), Err(MspError::HashFunction { .. })));
    let ca = root(Sm2);
    for suite in Suite::ALL {
        let ada = identity(&naming(*suite, &ca).unwrap(), &leaf(&ca, Sm2, LeafUsage::Identity));
        assert_eq!(ada.certifiers_identifier()[..], Suite::Sm2Sm3.hash(ca.certificate().der())[..]);
    }
}
