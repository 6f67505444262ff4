//! What a payment creates: amounts with an owner, and perhaps a lock.

use std::fmt;

use weft_crypto::{Digest, Timestamp};

use crate::address::Address;
use crate::amount::Amount;
use crate::encoding::{DecodeError, Encoding, Reader};

/// An amount that can be spent once, as a whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// How much.
    pub amount: Amount,
    /// For whom.
    pub to: Address,
    /// What it takes besides their signatures.
    pub lock: Lock,
}

/// A condition of spending.
///
/// Time is the transaction's time stamp. The client chooses it, and an endorser refuses one that is
/// further from its clock than its time window, so a lock opens up to that window early. No lock
/// *closes* at a time: an endorsed transaction can be held back and ordered whenever.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lock {
    /// None.
    Open,
    /// Not before this time (BIP 65).
    Time(Timestamp),
    /// The recipient must show a secret; from a time on, the sender can take the output back instead
    /// (a hashed time-locked contract, BIP 199).
    Hash {
        /// SHA-256 of the secret.
        hash: Digest,
        /// Who can take it back.
        refund: Address,
        /// From when.
        after: Timestamp,
    },
}

/// The name of an output. As text: `PAYMENT:INDEX`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OutPoint {
    /// The id of the payment that created it.
    pub payment: Digest,
    /// Its place among that payment's outputs.
    pub index: u16,
}

/// An output with its name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coin {
    /// The name.
    pub point: OutPoint,
    /// The output.
    pub output: Output,
}

impl Output {
    /// An output without a lock.
    pub fn open(amount: Amount, to: Address) -> Output {
        Output { amount, to, lock: Lock::Open }
    }

    /// The addresses that may come to spend it.
    pub fn parties(&self) -> impl Iterator<Item = &Address> {
        let refund = match &self.lock {
            Lock::Hash { refund, .. } => Some(refund),
            Lock::Open | Lock::Time(_) => None,
        };
        std::iter::once(&self.to).chain(refund)
    }

    /// The address that it belongs to for certain: with a hash lock that is still open.
    pub fn owner(&self) -> Option<&Address> {
        (!matches!(self.lock, Lock::Hash { .. })).then_some(&self.to)
    }
}

impl Encoding for Output {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.amount.write(bytes);
        self.to.write(bytes);
        match &self.lock {
            Lock::Open => bytes.push(0),
            Lock::Time(until) => {
                bytes.push(1);
                until.write(bytes);
            }
            Lock::Hash { hash, refund, after } => {
                bytes.push(2);
                hash.write(bytes);
                refund.write(bytes);
                after.write(bytes);
            }
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (amount, to) = reader.read()?;
        let lock = match reader.byte()? {
            0 => Lock::Open,
            1 => Lock::Time(reader.read()?),
            2 => Lock::Hash { hash: reader.read()?, refund: reader.read()?, after: reader.read()? },
            _ => return Err(DecodeError("a tag is unknown")),
        };
        Ok(Output { amount, to, lock })
    }
}

impl Encoding for Coin {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.point.payment.write(bytes);
        bytes.extend(self.point.index.to_be_bytes());
        self.output.write(bytes);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let point = OutPoint { payment: reader.read()?, index: u16::from_be_bytes(reader.read()?) };
        Ok(Coin { point, output: reader.read()? })
    }
}

impl fmt::Display for OutPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.payment, self.index)
    }
}

impl fmt::Display for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lock::Open => Ok(()),
            Lock::Time(until) => write!(f, "not before {until}"),
            Lock::Hash { hash, refund, after } => {
                write!(f, "for the secret of {hash}, or from {after} back to {refund}")
            }
        }
    }
}
