//! Public keys and signatures: ECDSA on P-256 over SHA-256, in forms of a fixed length.

use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};

use crate::encoding::{DecodeError, Encoding, Reader};

/// Half the order of P-256, rounded down (FIPS 186-4, D.1.2.3).
const HALF_ORDER: [u8; 32] = [
    0x7f, 0xff, 0xff, 0xff, 0x80, 0x00, 0x00, 0x00, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
    0xde, 0x73, 0x7d, 0x56, 0xd3, 0x8b, 0xcf, 0x42, 0x79, 0xdc, 0xe5, 0x61, 0x7e, 0x31, 0x92, 0xa8,
];

/// A public key, as a compressed point (SEC 1, 2.3.3). Bytes that are no point verify nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key(pub [u8; 33]);

/// A signature: `r`, then `s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signature(pub [u8; 64]);

impl Key {
    /// Whether this key has signed `message`. Of the two values of `s` that verify, only the lower
    /// one counts (BIP 146), as everywhere on the ledger.
    pub fn verifies(&self, message: &[u8], signature: &Signature) -> bool {
        let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, &self.0);
        signature.0[32..] <= HALF_ORDER[..] && key.verify(message, &signature.0).is_ok()
    }
}

impl Encoding for Key {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.0.write(bytes);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        match reader.read::<[u8; 33]>()? {
            point @ [2 | 3, ..] => Ok(Key(point)),
            _ => Err(DecodeError("a key is not a compressed point")),
        }
    }
}

impl Encoding for Signature {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.0.write(bytes);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.read().map(Signature)
    }
}
