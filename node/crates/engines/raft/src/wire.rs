//! The numbers in an engine's own records: unsigned LEB128.
//!
//! Decoding is strict (the shortest form only, no trailing bytes), so one value has one encoding.

use bytes::{Buf, Bytes};

/// Why bytes do not decode.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The input ends inside a value.
    #[error("it ends inside {0}")]
    Truncated(&'static str),
    /// A number is longer than it need be, or than 64 bits.
    #[error("{0} is not a canonical number")]
    Number(&'static str),
    /// A version or a kind that the format does not have.
    #[error("{what} {value} is unknown")]
    Unknown {
        /// Which number.
        what: &'static str,
        /// Its value.
        value: u64,
    },
    /// Bytes follow the last value.
    #[error("{0} bytes are left over")]
    Trailing(usize),
}

/// Appends `value` as LEB128.
pub fn put_number(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push((value as u8 & 0x7f) | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Takes one byte.
pub fn take_byte(input: &mut Bytes, what: &'static str) -> Result<u8, WireError> {
    if input.is_empty() {
        return Err(WireError::Truncated(what));
    }
    Ok(input.get_u8())
}

/// Takes one number.
pub fn take_number(input: &mut Bytes, what: &'static str) -> Result<u64, WireError> {
    let mut value = 0u64;
    for shift in (0..64).step_by(7) {
        let byte = take_byte(input, what)?;
        let bits = u64::from(byte & 0x7f);
        if shift == 63 && bits > 1 {
            return Err(WireError::Number(what));
        }
        value |= bits << shift;
        if byte & 0x80 == 0 {
            let padded = byte == 0 && shift > 0;
            return if padded { Err(WireError::Number(what)) } else { Ok(value) };
        }
    }
    Err(WireError::Number(what))
}

/// Takes bytes that follow their length, without a copy.
pub fn take_bytes(input: &mut Bytes, what: &'static str) -> Result<Bytes, WireError> {
    match usize::try_from(take_number(input, what)?) {
        Ok(length) if length <= input.len() => Ok(input.split_to(length)),
        _ => Err(WireError::Truncated(what)),
    }
}

/// Checks that no bytes are left.
pub fn finish(input: &Bytes) -> Result<(), WireError> {
    if input.is_empty() { Ok(()) } else { Err(WireError::Trailing(input.len())) }
}
