//! Keys at a signer.

use std::sync::{Arc, Mutex};

use weft_crypto::reference::KeyReference;
use weft_crypto::{KeyError, Scheme, SignError, Signer};
use weft_model::NodeKind;
use weft_model::pki::rollover::{CaRef, Phase, Rollover};
use weft_model::pki::{Role, node_leaves, user_leaves};
use zeroize::Zeroizing;

use super::*;
use crate::identity::turn::Turn;
use crate::identity::{Hold, KeyService, SignerCa};
use crate::names::Group;

/// A signer with its keys in memory.
#[derive(Clone, Default)]
struct Memory(Arc<Mutex<Vec<PrivateKey>>>);

struct Opened(PrivateKey, KeyReference);

impl KeyService for Memory {
    fn create(&self, holder: &str) -> Result<KeyReference, KeyError> {
        let (group, key) = (Group::Organization("org1".to_owned()), PrivateKey::generate()?);
        let ca = SignerCa::read(&group, &SignerCa::make(&group, NOW).unwrap()).unwrap();
        self.0.lock().unwrap().push(key.clone());
        Ok(KeyReference { access: ca.admit(holder).unwrap(), public: key.public_key().clone() })
    }

    fn open(&self, reference: &KeyReference) -> Result<PrivateKey, KeyError> {
        let keys = self.0.lock().unwrap();
        let key = keys.iter().find(|key| *key.public_key() == reference.public).unwrap();
        Ok(PrivateKey::held_by(Opened(key.clone(), reference.clone()), reference.public.clone()))
    }
}

impl Signer for Opened {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        self.0.sign_as(scheme, message)
    }

    fn reference(&self) -> Option<Zeroizing<String>> {
        self.1.to_text().ok()
    }
}

impl Memory {
    fn count(&self) -> usize {
        self.0.lock().unwrap().len()
    }

    fn cas(&self) -> CaPair {
        let place = KeyPlace::at(self.clone());
        let [identity, tls] = RootUse::ALL.map(|use_| {
            let made = Ca::make("ca", name_of(use_), use_, &certificates(), &place, NOW).unwrap();
            assert_eq!(references(&made.data), [key::CA_KEY]);
            Ca::read("ca", &made.data, &place, NOW).unwrap()
        });
        let msp_id = MspId::new("Org1MSP").unwrap();
        CaPair::new(msp_id, identity, tls, certificates()).unwrap().creating_keys(place)
    }
}

fn references(data: &SecretData) -> Vec<&str> {
    let found = data.iter().filter(|(_, content)| KeyReference::is_in(&content.0));
    found.map(|(name, _)| name.as_str()).collect()
}

#[test]
fn nodes_and_administrators_keep_their_references_through_a_renewal() {
    let signer = Memory::default();
    let cas = signer.cas();
    for (leaves, expected) in [
        (node_leaves("peer0", NodeKind::Peer, vec!["peer0".to_owned()]), &[key::SIGN_KEY][..]),
        (user_leaves("admin", Role::Admin, "org1"), &[key::SIGN_KEY]),
        (user_leaves("ada", Role::Client, "org1"), &[]),
    ] {
        let first = cas.ensure(&leaves, None, Hold::Nothing, NOW).unwrap();
        let (data, due) = (first.data.unwrap(), first.renew_at.unwrap());
        assert_eq!(references(&data), expected);
        let renewed = cas.ensure(&leaves, Some(&data), Hold::Nothing, due).unwrap().data.unwrap();
        assert_ne!(renewed[key::SIGN_CERT], data[key::SIGN_CERT]);
        assert_eq!(renewed[key::SIGN_KEY], data[key::SIGN_KEY]);
    }
    assert_eq!(signer.count(), 4);
}

#[test]
fn after_a_leak_an_orderer_gets_one_key_at_the_signer_however_long_it_waits() {
    let leaves = node_leaves("orderer0", NodeKind::Orderer, vec!["orderer0".to_owned()]);
    let (old, signer) = (cas(), Memory::default());
    let mut data = old.ensure(&leaves, None, Hold::Nothing, NOW).unwrap().data.unwrap();
    let refs = || [(); 2].map(|()| CaRef { place: String::new(), fingerprint: String::new() });
    let begun = Rollover::begin(1, refs(), refs(), NOW);
    let record = Rollover { phase: Phase::Reissuing, new_keys_at: Some(1), ..begun };
    let cas = signer.cas().beside([old.identity().clone(), old.tls().clone()]).unwrap();
    let cas = cas.after(Some(record));
    for (is_free, is_pinned) in [(false, true), (true, true), (false, false), (true, true)] {
        let ensured = cas.ensure_in_turn(&leaves, &data, Turn { is_free, is_pinned }, NOW).unwrap();
        data = ensured.data.unwrap_or(data);
    }
    assert_eq!((references(&data), signer.count()), (vec![key::SIGN_KEY], 3));
}

#[test]
fn a_damaged_reference_is_an_error_and_no_part_of_one_is_taken_for_a_key() {
    let text = Memory::default().create("peer0").unwrap().to_text().unwrap();
    assert!(PrivateKey::from_pkcs8_pem(&text).is_err());
    let read = |text: &str| KeyPlace::default().read(text);
    assert_eq!(read(&format!(" {}\r\n", text.trim())).unwrap().to_stored().unwrap(), text);
    assert!(read(&text[..text.len() - 9]).unwrap_err().to_string().contains("damaged"));
}
