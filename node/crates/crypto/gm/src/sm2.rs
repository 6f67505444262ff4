//! Signatures with SM2 (GB/T 32918.2-2016), and Diffie-Hellman on its curve (RFC 8998, 3.3.1).
//!
//! # One form of a signature
//!
//! A signature is two numbers r and s between 1 and n − 1, and each such s counts, high or low. With
//! ECDSA anybody can turn (r, s) into (r, n − s), so a ledger must refuse one of them. With SM2 the
//! signature that belongs to the opposite point is (r, −s − 2·r·d / (1 + d)): to compute it is to know
//! the key d.

use sm2::{
    AffinePoint, FieldBytes, Scalar,
    elliptic_curve::{
        PrimeField as _, ops::Reduce, point::AffineCoordinates as _, sec1::FromSec1Point as _,
    },
};
use weft_curve::{Curve as _, Number, PublicPoint, Sm2, secret_multiple};
use zeroize::Zeroizing;

use crate::sm3::{self, Sm3};

/// A point: the octet 4, then x and y (GB/T 32918.1, 4.2.9).
pub type Point = [u8; 65];
/// A signature: r and s, most significant byte first.
pub type Signature = [Number; 2];

/// The distinguishing identifier of a signer, which is hashed into each of its signatures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Id<'a>(&'a [u8]);

impl<'a> Id<'a> {
    /// What is used where nothing else is agreed (GB/T 35276-2017, 10): in certificates, on the ledger.
    pub const DEFAULT: Id<'static> = Id(b"1234567812345678");
    /// That of the signature in a handshake of TLS 1.3 (RFC 8998, 3.2.1).
    pub const TLS: Id<'static> = Id(b"TLSv1.3+GM+Cipher+Suite");

    /// `None` if the length in bits does not fit two bytes.
    #[must_use]
    pub fn new(id: &'a [u8]) -> Option<Self> {
        (id.len() < 1 << 13).then_some(Self(id))
    }
}

/// A public key. It verifies faster once it has been used a few times.
pub struct VerifyingKey {
    bytes: Point,
    point: PublicPoint<Sm2>,
    /// Z for the default identifier.
    identity: Number,
}

impl VerifyingKey {
    /// `None` unless `point` is a [`Point`] of the curve.
    #[must_use]
    pub fn new(point: &[u8]) -> Option<Self> {
        let bytes: Point = point.try_into().ok()?;
        let (4, ([x, y], _)) = (bytes[0], bytes[1..].as_chunks()) else { return None };
        Some(Self {
            point: PublicPoint::new(x, y)?,
            identity: identity(Id::DEFAULT, &bytes),
            bytes,
        })
    }

    /// The key's point.
    #[must_use]
    pub fn point(&self) -> &Point {
        &self.bytes
    }

    /// The hash e that is signed for `message` (6.1, steps 1 and 2).
    #[must_use]
    pub fn digest(&self, id: Id<'_>, message: &[u8]) -> Number {
        let identity = if id == Id::DEFAULT { self.identity } else { identity(id, &self.bytes) };
        sm3::hash(&[&identity, message])
    }

    /// Whether `signature` is this key's over a [digest](Self::digest) (7.1).
    #[must_use]
    pub fn verifies(&self, digest: &Number, [r, s]: &Signature) -> bool {
        let (Some(r), Some(s)) = (nonzero(r), nonzero(s)) else { return false };
        let (t, x) = (r + s, r - reduced(digest));
        t != Scalar::ZERO && self.point.combination_has_x(&number(&s), &number(&t), &number(&x))
    }
}

/// A private key. Its memory is cleared when it is dropped.
pub struct SigningKey {
    d: Zeroizing<Scalar>,
    /// 1 / (1 + d).
    inverse: Zeroizing<Scalar>,
    public: VerifyingKey,
}

impl SigningKey {
    /// `None` unless `d` is between 1 and n − 2 (GB/T 32918.1, 6.1), as all but one of 2³² random
    /// numbers are.
    #[must_use]
    pub fn new(d: &Number) -> Option<Self> {
        let secret = Zeroizing::new(nonzero(d)?);
        let inverse = Zeroizing::new((Scalar::ONE + *secret).invert().into_option()?);
        let point = secret_multiple::<Sm2>(d);
        let public = VerifyingKey::new(&[&[4], point.as_flattened()].concat())?;
        Some(Self { d: secret, inverse, public })
    }

    /// The number d.
    #[must_use]
    pub fn secret(&self) -> Zeroizing<Number> {
        Zeroizing::new(number(&self.d))
    }

    /// The public half.
    #[must_use]
    pub fn verifying_key(&self) -> &VerifyingKey {
        &self.public
    }

    /// Signs a [digest](VerifyingKey::digest). The nonce is a hash of the key, the digest and
    /// `random`, so a generator that repeats itself does not give the key away.
    #[must_use]
    pub fn sign(&self, digest: &Number, random: &[u8; 32]) -> Signature {
        let mut k = Zeroizing::new(*random);
        loop {
            *k = sm3::hash(&[&*self.secret(), digest, &*k]);
            if let Some(signature) = self.sign_with_nonce(digest, &k) {
                return signature;
            }
        }
    }

    /// The signature for the nonce `k` (6.1, steps 3 to 6); `None` where the standard asks for another
    /// nonce. This is for test vectors: a nonce that is known, biased or used twice gives the key away.
    #[must_use]
    pub fn sign_with_nonce(&self, digest: &Number, k: &Number) -> Option<Signature> {
        let nonce = Zeroizing::new(nonzero(k)?);
        let [x, _] = secret_multiple::<Sm2>(k);
        let r = reduced(digest) + reduced(&x);
        let s = *self.inverse * (*nonce - r * *self.d);
        let is_unfit = r.is_zero() | (r + *nonce).is_zero() | s.is_zero();
        (!bool::from(is_unfit)).then(|| [number(&r), number(&s)])
    }

    /// The x of d times the other side's point.
    #[must_use]
    pub fn agree(&self, other: &VerifyingKey) -> Option<Zeroizing<Number>> {
        let point = AffinePoint::from_sec1_bytes(other.point()).ok()?;
        Some(Zeroizing::new((point * *self.d).to_affine().x().into()))
    }
}

/// Z, the hash of a signer's identifier, the curve and its key (5.5).
fn identity(Id(id): Id<'_>, point: &Point) -> Number {
    let mut hash = Sm3::new().and(&[&(id.len() as u16 * 8).to_be_bytes(), id]);
    Sm2::parameters().iter().for_each(|parameter| hash.update(parameter));
    hash.and(&[&point[1..]]).finish()
}

/// A number between 1 and n − 1.
fn nonzero(number: &Number) -> Option<Scalar> {
    let scalar = Scalar::from_repr((*number).into()).into_option()?;
    (!bool::from(scalar.is_zero())).then_some(scalar)
}

fn reduced(number: &Number) -> Scalar {
    <Scalar as Reduce<FieldBytes>>::reduce(&(*number).into())
}

fn number(scalar: &Scalar) -> Number {
    scalar.to_repr().into()
}
