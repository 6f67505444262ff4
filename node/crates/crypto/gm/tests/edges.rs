//! Signatures that chance never makes. They are constructed with RustCrypto's arithmetic, for a digest
//! that is chosen to fit.
#![allow(clippy::unwrap_used, missing_docs)]

use sm2::{
    AffinePoint, FieldBytes, ProjectivePoint, Scalar, U256,
    elliptic_curve::{
        Curve as _, PrimeField as _,
        ops::Reduce,
        point::{AffineCoordinates as _, DecompressPoint as _},
        sec1::ToSec1Point as _,
    },
};
use weft_gm::sm2::{SigningKey, VerifyingKey};

const G: ProjectivePoint = ProjectivePoint::GENERATOR;
const P: U256 =
    U256::from_be_hex("FFFFFFFEFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF00000000FFFFFFFFFFFFFFFF");

fn number(scalar: Scalar) -> [u8; 32] {
    scalar.to_repr().into()
}

fn plus_order(small: u64) -> [u8; 32] {
    sm2::Sm2::ORDER.wrapping_add(&small.into()).to_be_bytes().into()
}

fn x(point: ProjectivePoint) -> Scalar {
    <Scalar as Reduce<FieldBytes>>::reduce(&point.to_affine().x())
}

/// The verdict, which must be the same before and after the key has its table.
fn verifies(key: ProjectivePoint, e: [u8; 32], r: [u8; 32], s: [u8; 32]) -> bool {
    let key = VerifyingKey::new(key.to_sec1_point(false).as_bytes()).unwrap();
    let verdicts = [(); 10].map(|()| key.verifies(&e, &[r, s]));
    assert_eq!(verdicts, [verdicts[0]; 10]);
    verdicts[0]
}

/// Whether the signature verifies whose check computes s·G + t·P and expects `x`.
fn sum_has_x(key: ProjectivePoint, s: Scalar, t: Scalar, x: Scalar) -> bool {
    verifies(key, number(t - s - x), number(t - s), number(s))
}

/// Numbers with few bits and their opposites: with them partial sums meet, double and cancel.
fn special() -> Vec<Scalar> {
    let power = |bits| (0..bits).fold(Scalar::ONE, |power, _| power.double());
    let small = [power(0), power(1), Scalar::from(15_u64), power(32), power(255)];
    small.into_iter().flat_map(|one| [one, -one]).collect()
}

#[test]
fn sums_that_double_or_cancel_on_the_way_are_right() {
    for d in special() {
        let key = G * d;
        for s in special() {
            for t in special().into_iter().filter(|t| *t != s) {
                let sum = s + t * d;
                assert_eq!(sum_has_x(key, s, t, x(G * sum)), sum != Scalar::ZERO);
            }
        }
    }
}

#[test]
fn the_point_at_infinity_has_no_x() {
    let (d, t) = (Scalar::from(77_u64), Scalar::from(1234_u64));
    assert!([0_u64, 1].into_iter().all(|x| !sum_has_x(G * d, -(t * d), t, x.into())));
}

#[test]
fn an_x_above_the_order_counts_by_its_remainder() {
    let at = |x: [u8; 32]| AffinePoint::decompress(&x.into(), 0.into()).into_option();
    let (small, sum) = (1..).find_map(|small| Some((small, at(plus_order(small))?))).unwrap();
    let (s, t) = (Scalar::from(5_u64), Scalar::from(9_u64));
    let key = (-(G * s) + sum) * t.invert().unwrap();
    assert!(sum_has_x(key, s, t, small.into()));
    assert!(!sum_has_x(key, s, t, (small + 1).into()));
}

#[test]
fn an_x_is_not_taken_modulo_p_or_a_power_of_two() {
    let at = |x: u64| AffinePoint::decompress(&number(x.into()).into(), 0.into()).into_option();
    let (small, sum) = (1..).find_map(|small| Some((small, at(small)?))).unwrap();
    let (s, t) = (Scalar::from(5_u64), Scalar::from(9_u64));
    let key = (-(G * s) + sum) * t.invert().unwrap();
    assert!(sum_has_x(key, s, t, small.into()));
    for modulus in [P, U256::ZERO] {
        let wrapped = modulus.wrapping_add(&small.into()).wrapping_sub(&sm2::Sm2::ORDER);
        assert!(!sum_has_x(key, s, t, <Scalar as Reduce<U256>>::reduce(&wrapped)));
    }
}

#[test]
fn numbers_outside_of_their_range_are_refused() {
    let key = G * Scalar::from(77_u64);
    let digest = |r: u64, s: u64| {
        let (r, s) = (Scalar::from(r), Scalar::from(s));
        number(r - x(G * s + key * (r + s)))
    };
    let [zero, three, five] = [0_u64, 3, 5].map(|small| number(small.into()));
    assert!(verifies(key, digest(3, 5), three, five));
    assert!(!verifies(key, digest(3, 5), plus_order(3), five));
    assert!(!verifies(key, digest(3, 5), three, plus_order(5)));
    assert!(!verifies(key, digest(0, 5), zero, five));
    assert!(!verifies(key, digest(3, 0), three, zero));
    // r + s = n: the key would drop out, and anybody could sign.
    let s = Scalar::from(5_u64);
    assert!(!sum_has_x(key, s, Scalar::ZERO, x(G * s)));
}

#[test]
fn any_s_counts_and_its_opposite_does_not() {
    let d = Scalar::from(77_u64);
    let key = SigningKey::new(&number(d)).unwrap();
    let signatures: Vec<_> = (0..32).map(|n| key.sign(&[1; 32], &[n; 32])).collect();
    assert!([false, true].iter().all(|high| signatures.iter().any(|[_, s]| (s[0] > 127) == *high)));
    for [r, s] in signatures {
        assert!(verifies(G * d, [1; 32], r, s));
        assert!(!verifies(G * d, [1; 32], r, number(-Scalar::from_repr(s.into()).unwrap())));
    }
}

#[test]
fn nonces_that_the_standard_rejects_sign_nothing() {
    let (d, k) = (Scalar::from(77_u64), Scalar::from(1234_u64));
    let key = SigningKey::new(&number(d)).unwrap();
    let with_r = |r: Scalar| key.sign_with_nonce(&number(r - x(G * k)), &number(k));
    assert!(with_r(Scalar::ONE).is_some());
    // r = 0, r + k = n, s = 0.
    assert_eq!([Scalar::ZERO, -k, k * d.invert().unwrap()].map(with_r), [None; 3]);
    assert_eq!([[0; 32], plus_order(0)].map(|k| key.sign_with_nonce(&[1; 32], &k)), [None; 2]);
}

#[test]
fn keys_are_between_1_and_n_minus_2() {
    for d in special().into_iter().filter(|d| *d != -Scalar::ONE) {
        let key = SigningKey::new(&number(d)).unwrap();
        assert_eq!(key.verifying_key().point(), (G * d).to_sec1_point(false).as_bytes());
    }
    let outside = [[0; 32], number(-Scalar::ONE), plus_order(0), plus_order(1), [0xff; 32]];
    assert!(outside.iter().all(|d| SigningKey::new(d).is_none()));
}

#[test]
fn only_points_of_the_curve_are_keys() {
    let at = |x: u64| AffinePoint::decompress(&number(x.into()).into(), 0.into()).into_option();
    let (small, point) = (1..).find_map(|small| Some((small, at(small)?))).unwrap();
    let good = point.to_sec1_point(false).as_bytes().to_vec();
    assert!(VerifyingKey::new(&good).is_some());
    let changed = |at: usize| [&good[..at], &[good[at] ^ 2], &good[at + 1..]].concat();
    let unreduced = [&[4], &P.wrapping_add(&small.into()).to_be_bytes()[..], &good[33..]].concat();
    let compressed = point.to_sec1_point(true).as_bytes().to_vec();
    let origin = [&[4][..], &[0; 64]].concat();
    for bad in
        [changed(0), changed(20), changed(64), unreduced, compressed, origin, vec![0], vec![]]
    {
        assert!(VerifyingKey::new(&bad).is_none(), "{bad:?}");
    }
}
