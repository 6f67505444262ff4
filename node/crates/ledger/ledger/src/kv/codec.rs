//! The stored form of the keys and values of columns: one form for each type.

use std::borrow::Cow;

use bytes::Bytes;
use weft_crypto::Digest;

/// The key of a column. A store iterates over a column in the byte order of its keys.
pub trait Key {
    /// The stored form.
    fn to_stored(&self) -> Cow<'_, [u8]>;
}

/// The value of a column.
pub trait Value: Sized {
    /// The stored form.
    fn to_stored(&self) -> Bytes;

    /// Reads a stored value.
    ///
    /// # Errors
    /// The name of the malformed part.
    fn from_stored(stored: Bytes) -> Result<Self, &'static str>;
}

/// Bytes in a form of the column's owner.
impl Key for Bytes {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        Cow::Borrowed(self)
    }
}

/// Bytes in a form of the column's owner.
impl Value for Bytes {
    fn to_stored(&self) -> Bytes {
        self.clone()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        Ok(stored)
    }
}

/// The text itself.
impl Key for &str {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        Cow::Borrowed(self.as_bytes())
    }
}

/// The hash itself.
impl Key for Digest {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        Cow::Borrowed(self)
    }
}

/// Big-endian, so that byte order is number order.
impl Key for u64 {
    fn to_stored(&self) -> Cow<'_, [u8]> {
        Cow::Owned(self.to_be_bytes().to_vec())
    }
}

/// Big-endian, 8 bytes.
impl Value for u64 {
    fn to_stored(&self) -> Bytes {
        Bytes::copy_from_slice(&self.to_be_bytes())
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        stored.as_ref().try_into().map(Self::from_be_bytes).map_err(|_| "number")
    }
}

/// No bytes: the key holds all information.
impl Value for () {
    fn to_stored(&self) -> Bytes {
        Bytes::new()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        if stored.is_empty() { Ok(()) } else { Err("value") }
    }
}
