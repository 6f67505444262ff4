//! Payments, and what is signed of them.

use std::collections::BTreeSet;
use std::fmt;

use weft_crypto::{Digest, Timestamp, sha256};

use crate::address::Address;
use crate::encoding::{DecodeError, Encoding, Reader};
use crate::key::{Key, Signature};
use crate::output::{Coin, Lock, OutPoint, Output};

/// The first bytes of a payment: no signature of anything else can pass for one of a payment.
const DOMAIN: [u8; 11] = *b"weft-coin/1";

/// Spends outputs and creates others. Its encoding is what every owner signs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    /// Where it is valid.
    pub scope: Scope,
    /// What it spends; nothing in the record of a mint.
    pub inputs: Vec<Input>,
    /// What it creates.
    pub outputs: Vec<Output>,
}

/// A payment with the signatures that it has so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedPayment {
    /// The payment.
    pub payment: Payment,
    /// One for each key, however many of the inputs it owns.
    pub signatures: Vec<(Key, Signature)>,
}

/// An output that is spent. The payment repeats all of it, so that a signer without a ledger knows
/// what it gives away (as in BIP 143); a payment that lies about it is refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    /// The output.
    pub coin: Coin,
    /// The secret that claims a hash lock. Without it, a hash lock is refunded.
    pub preimage: Option<Preimage>,
}

/// The secret of a hash lock. Its length is fixed, so that what opens one side of a swap is never too
/// long for the other.
pub type Preimage = [u8; 32];

/// One currency: a contract on a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope {
    /// The channel.
    pub channel: Name,
    /// The chaincode.
    pub chaincode: Name,
}

/// The name of a channel or chaincode. It has no character that could mislead a terminal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name(String);

impl Payment {
    /// SHA-256 of the encoding. Signatures are no part of it, so nobody can give a payment, or its
    /// outputs, another name (BIP 141).
    pub fn id(&self) -> Digest {
        sha256(&self.encode())
    }

    /// The outputs, named after `id`.
    pub fn coins(&self, id: Digest) -> impl Iterator<Item = Coin> {
        let name = move |(index, output)| Coin { point: OutPoint { payment: id, index }, output };
        (0..).zip(self.outputs.iter().cloned()).map(name)
    }

    /// The outputs that it spends.
    pub fn spent(&self) -> impl Iterator<Item = &Output> {
        self.inputs.iter().map(|input| &input.coin.output)
    }

    /// The addresses in whose history it stands.
    pub fn parties(&self) -> BTreeSet<&Address> {
        self.spent().chain(&self.outputs).flat_map(Output::parties).collect()
    }
}

impl Input {
    /// Who must sign, and the time before which they cannot spend.
    pub fn spender(&self) -> (&Address, Option<Timestamp>) {
        let Output { to, lock, .. } = &self.coin.output;
        match (lock, self.preimage) {
            (Lock::Time(until), _) => (to, Some(*until)),
            (Lock::Hash { refund, after, .. }, None) => (refund, Some(*after)),
            (Lock::Open, _) | (Lock::Hash { .. }, Some(_)) => (to, None),
        }
    }
}

impl From<Coin> for Input {
    fn from(coin: Coin) -> Input {
        Input { coin, preimage: None }
    }
}

impl From<Payment> for SignedPayment {
    fn from(payment: Payment) -> SignedPayment {
        SignedPayment { payment, signatures: Vec::new() }
    }
}

impl Scope {
    /// The scope of these names.
    ///
    /// # Errors
    /// When one is empty, longer than 255 characters, or has others than `A-Z a-z 0-9 . _ -`.
    pub fn new(channel: &str, chaincode: &str) -> Result<Scope, DecodeError> {
        let [channel, chaincode] = [channel, chaincode].map(|name| Name::new(name.as_bytes()));
        Ok(Scope { channel: channel?, chaincode: chaincode? })
    }
}

impl Name {
    fn new(bytes: &[u8]) -> Result<Name, DecodeError> {
        let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
        if !(1..=255).contains(&bytes.len()) || !bytes.iter().all(is_plain) {
            return Err(DecodeError("a name is not one of a channel or chaincode"));
        }
        Ok(Name(bytes.iter().copied().map(char::from).collect()))
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on channel {}", self.chaincode, self.channel)
    }
}

impl Encoding for Name {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.push(self.0.len() as u8);
        bytes.extend(self.0.bytes());
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let length = reader.byte()?;
        Name::new(reader.take(length.into())?)
    }
}

impl Encoding for Input {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.coin.write(bytes);
        bytes.push(self.preimage.is_some().into());
        bytes.extend(self.preimage.iter().flatten());
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let coin = reader.read()?;
        match reader.byte()? {
            0 => Ok(Input { coin, preimage: None }),
            1 => Ok(Input { coin, preimage: Some(reader.read()?) }),
            _ => Err(DecodeError("a tag is unknown")),
        }
    }
}

impl Encoding for Payment {
    fn write(&self, bytes: &mut Vec<u8>) {
        DOMAIN.write(bytes);
        self.scope.channel.write(bytes);
        self.scope.chaincode.write(bytes);
        self.inputs.write(bytes);
        self.outputs.write(bytes);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        if reader.take(DOMAIN.len())? != DOMAIN {
            return Err(DecodeError("it is not a payment of this version"));
        }
        let scope = Scope { channel: reader.read()?, chaincode: reader.read()? };
        Ok(Payment { scope, inputs: reader.read()?, outputs: reader.read()? })
    }
}

impl Encoding for SignedPayment {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.payment.write(bytes);
        self.signatures.write(bytes);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(SignedPayment { payment: reader.read()?, signatures: reader.read()? })
    }
}
