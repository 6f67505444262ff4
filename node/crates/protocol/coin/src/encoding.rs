//! The one way in which a value is written as bytes. The crate's page has the grammar.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use weft_crypto::{Digest, Timestamp};

/// The most items of a list: inputs, outputs or signatures of a payment.
pub const MAX_ITEMS: usize = 256;

/// The largest integer that JavaScript tells from its neighbours (`Number.MAX_SAFE_INTEGER`).
pub(crate) const MAX_NUMBER: u64 = (1 << 53) - 1;

/// Bytes that are not the encoding of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to decode: {0}")]
pub struct DecodeError(pub(crate) &'static str);

/// A value with exactly one encoding: whatever decodes, encodes to the same bytes again.
pub trait Encoding: Sized {
    /// Appends the value.
    fn write(&self, bytes: &mut Vec<u8>);

    /// Takes a value from the front.
    ///
    /// # Errors
    /// [`DecodeError`] names the first violation of the grammar.
    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError>;

    /// The value's bytes.
    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.write(&mut bytes);
        bytes
    }

    /// The value that is all of `bytes`.
    ///
    /// # Errors
    /// As [`read`](Self::read), and when bytes are left.
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader(bytes);
        let value = reader.read()?;
        if reader.0.is_empty() { Ok(value) } else { Err(DecodeError("bytes follow the end")) }
    }

    /// The value's bytes in hexadecimal, as arguments and files have them.
    fn to_hex(&self) -> String {
        hex::encode(self.encode())
    }

    /// The reverse of [`to_hex`](Self::to_hex).
    ///
    /// # Errors
    /// As [`decode`](Self::decode), and when the text is not hexadecimal.
    fn from_hex(text: &str) -> Result<Self, DecodeError> {
        Self::decode(&hex::decode(text).map_err(|_| DecodeError("it is not hexadecimal"))?)
    }
}

/// The bytes that are not decoded yet.
pub struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn read<T: Encoding>(&mut self) -> Result<T, DecodeError> {
        T::read(self)
    }

    pub(crate) fn take(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        self.0.split_off(..count).ok_or(DecodeError("it ends early"))
    }

    pub(crate) fn byte(&mut self) -> Result<u8, DecodeError> {
        self.read().map(u8::from_be_bytes)
    }

    pub(crate) fn number(&mut self) -> Result<u64, DecodeError> {
        let number = u64::from_be_bytes(self.read()?);
        if number <= MAX_NUMBER { Ok(number) } else { Err(DecodeError("a number is too large")) }
    }
}

impl<const N: usize> Encoding for [u8; N] {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend(self);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut array = [0; N];
        array.copy_from_slice(reader.take(N)?);
        Ok(array)
    }
}

impl Encoding for Digest {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.as_bytes().write(bytes);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.read::<[u8; Digest::LEN]>().map(Digest::from)
    }
}

/// Whole seconds.
impl Encoding for Timestamp {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend(self.seconds().max(0).to_be_bytes());
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Timestamp::from_seconds(reader.number()?.cast_signed()))
    }
}

impl<A: Encoding, B: Encoding> Encoding for (A, B) {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.0.write(bytes);
        self.1.write(bytes);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok((reader.read()?, reader.read()?))
    }
}

/// A list of more than [`MAX_ITEMS`] is written so that it does not decode.
impl<T: Encoding> Encoding for Vec<T> {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend(u16::try_from(self.len()).unwrap_or(u16::MAX).to_be_bytes());
        self.iter().for_each(|item| item.write(bytes));
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let count = usize::from(u16::from_be_bytes(reader.read()?));
        if count > MAX_ITEMS {
            return Err(DecodeError("a list is too long"));
        }
        (0..count).map(|_| reader.read()).collect()
    }
}

/// A value in JSON: its encoding as a hexadecimal string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hex<T>(pub T);

impl<T: Encoding> Serialize for Hex<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0.to_hex())
    }
}

impl<'de, T: Encoding> Deserialize<'de> for Hex<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::from_hex(&String::deserialize(deserializer)?).map(Hex).map_err(de::Error::custom)
    }
}
