//! The keys of an open wallet, and what they sign.

use std::collections::{BTreeMap, BTreeSet};

use p256::ecdsa::signature::Signer as _;
use p256::ecdsa::{self, SigningKey};
use p256::pkcs8::EncodePrivateKey as _;
use serde::{Deserialize, Serialize};
use weft_base::format::{Format, JsonError};
use weft_coin::{Encoding, Hex, Key, Payment, Refusal, Signature, SignedPayment};
use weft_crypto::{KeyError, PrivateKey};

use crate::derive::{ExtendedKey, ExtendedPublicKey, HARDENED};
use crate::review::Review;
use crate::seal::Seed;

const ADDRESSES: [u32; 4] = [HARDENED + 44, HARDENED + 1, HARDENED, 0];
/// Hardened, so that it betrays no other key to somebody who has the watching wallet as well.
const IDENTITY: [u32; 3] = [HARDENED + 44, HARDENED + 1, HARDENED + 1];

/// Keys that are searched beyond a draft's hint, which is that of another wallet for a co-signer.
const LOOKAHEAD: u32 = 256;
/// The largest hint that is followed.
const MAX_HINT: u32 = 1 << 16;

/// A payment on its way from signer to signer, as JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Draft {
    /// The payment, with the signatures so far.
    pub payment: Hex<SignedPayment>,
    /// How many addresses its maker's wallet uses. It only tells a signer how far to look for keys.
    pub addresses: u32,
}

impl Draft {
    const FORMAT: Format = Format::new("the prepared payment", 1);

    /// Reads the file of a prepared payment.
    ///
    /// # Errors
    /// [`JsonError`] for another kind of file, or a newer format.
    pub fn from_json(json: &[u8]) -> Result<Draft, JsonError> {
        Self::FORMAT.read_json(json)
    }

    /// The file. Version 1 is not stated, because released signers refuse unknown fields.
    ///
    /// # Errors
    /// Those of `serde_json`.
    pub fn to_json(&self) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec_pretty(&Self::FORMAT.stamp_after_first(self))
    }
}

/// A payment that is not signed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SignError {
    /// No ledger would take it.
    #[error("the payment is not sound")]
    Unsound(#[source] Refusal),
    /// It spends nothing of this wallet's.
    #[error("the payment needs no key of this wallet")]
    Foreign,
}

/// The private keys. Their memory is cleared when it is dropped.
pub struct Keyring {
    addresses: ExtendedKey,
    identity: ExtendedKey,
}

impl Keyring {
    pub(crate) fn new(seed: &Seed) -> Keyring {
        let master = ExtendedKey::master(seed.as_slice());
        Keyring { addresses: master.descend(&ADDRESSES), identity: master.descend(&IDENTITY) }
    }

    pub(crate) fn account(&self) -> ExtendedPublicKey {
        self.addresses.public()
    }

    /// The key for an X.509 identity. It spends nothing.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn identity(&self) -> Result<PrivateKey, KeyError> {
        let der = self.identity.secret.to_pkcs8_der();
        let der = der.map_err(|error| KeyError::Private { reason: error.to_string() })?;
        PrivateKey::from_der(der.as_bytes())
    }

    /// What signing the draft would mean.
    ///
    /// # Errors
    /// [`SignError`].
    pub fn review<'a>(&self, draft: &'a Draft) -> Result<Review<'a>, SignError> {
        let payment = &draft.payment.0.payment;
        let named = payment.parties().into_iter().flat_map(|party| party.keys().iter().copied());
        let own = self.find(named.collect(), draft);
        payment.check().map_err(SignError::Unsound)?;
        if !spenders(payment).iter().any(|key| own.contains_key(key)) {
            return Err(SignError::Foreign);
        }
        Ok(Review::new(payment, own))
    }

    /// Adds the signatures of all keys that the inputs ask for (deterministic, RFC 6979).
    pub fn sign(&self, draft: &mut Draft) {
        let own = self.find(spenders(&draft.payment.0.payment), draft);
        let SignedPayment { payment, signatures } = &mut draft.payment.0;
        let message = payment.encode();
        signatures.retain(|(key, _)| !own.contains_key(key));
        for (key, index) in own {
            let signer = SigningKey::from(&self.addresses.child(index).secret);
            let signature: ecdsa::Signature = signer.sign(&message);
            signatures.push((key, Signature(signature.normalize_s().to_bytes().into())));
        }
    }

    /// Those of the keys that derive from the seed, with their indexes.
    fn find(&self, keys: BTreeSet<Key>, draft: &Draft) -> BTreeMap<Key, u32> {
        let account = self.account();
        let indexes = 0..draft.addresses.min(MAX_HINT) + LOOKAHEAD;
        let own = indexes.map(|index| (account.child(index), index));
        own.filter(|(key, _)| keys.contains(key)).take(keys.len()).collect()
    }
}

fn spenders(payment: &Payment) -> BTreeSet<Key> {
    payment.inputs.iter().flat_map(|input| input.spender().0.keys()).copied().collect()
}
