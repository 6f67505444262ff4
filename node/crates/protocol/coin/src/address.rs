//! Who owns an output.

use std::fmt;
use std::str::FromStr;

use bech32::primitives::decode::CheckedHrpstring;
use bech32::{Bech32m, Hrp};
use weft_crypto::{Digest, sha256};

use crate::encoding::{DecodeError, Encoding, Reader};
use crate::key::Key;

/// The most keys of an address.
pub const MAX_KEYS: usize = 8;

const PREFIX: Hrp = Hrp::parse_unchecked("coin");

/// An owner: any `threshold` of some keys (BIP 11). The keys are sorted, so that their holders come to
/// the same address in any order (BIP 67).
///
/// As text it is its encoding in Bech32m (BIP 350), in lower case: `coin1…`. It holds the keys and not
/// their hash, so there is no script to keep beside it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    threshold: u8,
    keys: Vec<Key>,
}

/// What is no address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The keys and the threshold make none.
    #[error("an address takes 1 to {MAX_KEYS} different keys, and a threshold within their number")]
    Keys,
    /// The text is none.
    #[error("failed to read the address: it is mistyped, cut off, or not one of coins")]
    Text,
}

impl Address {
    /// The address of which any `threshold` of the keys dispose.
    ///
    /// # Errors
    /// [`AddressError::Keys`].
    pub fn new(threshold: u8, mut keys: Vec<Key>) -> Result<Address, AddressError> {
        keys.sort_unstable();
        Some(Address { threshold, keys }).filter(Address::is_sound).ok_or(AddressError::Keys)
    }

    fn is_sound(&self) -> bool {
        (1..=self.keys.len()).contains(&self.threshold())
            && self.keys.len() <= MAX_KEYS
            && self.keys.is_sorted_by(|a, b| a < b)
    }

    /// How many of the keys must sign.
    pub fn threshold(&self) -> usize {
        self.threshold.into()
    }

    /// The keys, in ascending order.
    pub fn keys(&self) -> &[Key] {
        &self.keys
    }

    /// The key, if it is the only one.
    pub fn sole_key(&self) -> Option<Key> {
        self.keys.first().copied().filter(|_| self.keys.len() == 1)
    }

    /// SHA-256 of the encoding: what stands for the address in the keys of the state.
    pub fn digest(&self) -> Digest {
        sha256(&self.encode())
    }
}

impl From<Key> for Address {
    fn from(key: Key) -> Address {
        Address { threshold: 1, keys: vec![key] }
    }
}

impl Encoding for Address {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend([self.threshold, self.keys.len() as u8]);
        self.keys.iter().for_each(|key| key.write(bytes));
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let [threshold, count] = reader.read()?;
        let keys = (0..count).map(|_| reader.read()).collect::<Result<_, _>>()?;
        let address = Some(Address { threshold, keys }).filter(Address::is_sound);
        address.ok_or(DecodeError("an address has wrong keys or a wrong threshold"))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        bech32::encode_to_fmt::<Bech32m, _>(f, PREFIX, &self.encode()).map_err(|_| fmt::Error)
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let checked = CheckedHrpstring::new::<Bech32m>(text).map_err(|_| AddressError::Text)?;
        let address = Address::decode(&Vec::from_iter(checked.byte_iter())).ok();
        // The comparison covers the prefix, the case and the padding bits.
        address.filter(|address| address.to_string() == text).ok_or(AddressError::Text)
    }
}
