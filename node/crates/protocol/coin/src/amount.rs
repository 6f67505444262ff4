//! How much.

use std::fmt;
use std::str::FromStr;

use crate::encoding::{DecodeError, Encoding, MAX_NUMBER, Reader};

/// A whole number of coins from 1 to 2⁵³ − 1. All coins together are an amount too, so no sum of
/// unspent outputs overflows, in Rust or in JavaScript.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Amount(u64);

/// A text that is no amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an amount is a whole number from 1 to {MAX_NUMBER}")]
pub struct AmountError;

impl Amount {
    /// The largest amount, and the most coins that can exist.
    pub const MAX: Amount = Amount(MAX_NUMBER);

    /// The amount, if the number is one.
    pub fn new(number: u64) -> Option<Amount> {
        (1..=MAX_NUMBER).contains(&number).then_some(Amount(number))
    }

    /// The number of coins.
    pub fn get(self) -> u64 {
        self.0
    }

    /// The sum; `None` of nothing, and beyond [`Amount::MAX`].
    pub fn sum(amounts: impl IntoIterator<Item = Amount>) -> Option<Amount> {
        Amount::new(amounts.into_iter().fold(0, |sum: u64, amount| sum.saturating_add(amount.0)))
    }
}

impl FromStr for Amount {
    type Err = AmountError;

    /// Digits alone, without a leading zero: languages differ about all else.
    fn from_str(text: &str) -> Result<Self, AmountError> {
        let amount = text.parse().ok().and_then(Amount::new);
        amount.filter(|amount| amount.to_string() == text).ok_or(AmountError)
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Encoding for Amount {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend(self.0.to_be_bytes());
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Amount::new(reader.number()?).ok_or(DecodeError("an amount is zero"))
    }
}
