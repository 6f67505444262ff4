//! An Idemix MSP and a member. Their keys and signatures have the right form and prove nothing.

use bytes::Bytes;
use prost::Message as _;
use prost::encoding::{bytes as bytes_field, string};
use weft_config::capabilities::Scope;
use weft_config::genesis::OrgProfile;
use weft_config::org::MSP_TYPE_IDEMIX;
use weft_config::{edit, keys};
use weft_crypto::{KeyAlgorithm, PrivateKey, Suite};
use weft_protos::common::Config;
use weft_protos::msp::{FabricMspConfig, IdemixMspConfig, MspConfig, SerializedIdentity};
use weft_types::{MspId, SignError, Signer};

/// The id of the MSP, and the name of its organization.
pub const MSP_ID: &str = "IdemixMSP";

/// An encoded public key of an issuer with these attributes.
#[must_use]
pub fn issuer_key(attributes: &[&str]) -> Bytes {
    let mut key: Vec<u8> = Vec::new();
    for name in attributes {
        string::encode(1, &(*name).to_owned(), &mut key);
    }
    for proof_field in [8, 9] {
        bytes_field::encode(proof_field, &Bytes::from_static(&[7; 32]), &mut key);
    }
    key.into()
}

/// The definition of the MSP.
#[must_use]
pub fn definition() -> IdemixMspConfig {
    let revocation = PrivateKey::generate_for(KeyAlgorithm::P384).expect("a key can be drawn");
    IdemixMspConfig {
        name: MSP_ID.to_owned(),
        ipk: issuer_key(&["OU", "Role", "EnrollmentID", "RevocationHandle"]),
        signer: None,
        revocation_pk: revocation.public_key().to_spki_pem().into(),
        epoch: 1,
    }
}

/// Adds an application organization with this MSP, and lowers the channel's capability to V2_0.
pub fn add(config: &mut Config, definition: &IdemixMspConfig) {
    edit::set_capabilities(config, Scope::Channel, &["V2_0".to_owned()].into()).unwrap();
    let profile = OrgProfile::transacting(&MspId::new(MSP_ID).unwrap(), FabricMspConfig::default());
    edit::add_application_org(config, &profile).unwrap();
    let root = config.channel_group.as_mut().unwrap();
    let org = root.groups.get_mut(keys::APPLICATION).unwrap().groups.get_mut(MSP_ID).unwrap();
    let value = MspConfig { r#type: MSP_TYPE_IDEMIX, config: definition.encode_to_vec().into() };
    org.values.get_mut(keys::MSP).unwrap().value = value.encode_to_vec().into();
}

/// A member of the MSP.
pub struct Member;

impl Signer for Member {
    fn serialized_identity(&self) -> Bytes {
        let id_bytes = Bytes::from_static(b"\x0a\x03nym");
        SerializedIdentity { mspid: MSP_ID.to_owned(), id_bytes }.encode_to_vec().into()
    }

    fn suite(&self) -> Suite {
        crate::suite()
    }

    fn sign(&self, _: &[u8]) -> Result<Bytes, SignError> {
        Ok(Bytes::from_static(b"a signature of a pseudonym"))
    }
}
