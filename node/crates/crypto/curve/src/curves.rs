//! The curves' parameters.

use std::sync::OnceLock;

use crate::{
    Number,
    field::{Element, Limbs, Prime, sub},
    point::Affine,
    tables::{LargeComb, Windows},
};

/// A curve of this crate.
pub trait Curve: Prime {
    /// The coefficient b.
    const B: Limbs;
    /// The order of the group, which is between p / 2 and p.
    const ORDER: Limbs;
    /// The coordinates of the generator G.
    const G: [Limbs; 2];

    /// The process' tables of G.
    fn generator() -> &'static Generator<Self>;

    /// The coefficients a and b, and the coordinates of G.
    #[must_use]
    fn parameters() -> [Number; 4] {
        let a = sub(Self::P, [3, 0, 0, 0]).0;
        [a, Self::B, Self::G[0], Self::G[1]].map(|one| Element::<Self>::constant(one).to_number())
    }
}

/// The tables of a curve's generator, each built at its first use.
pub struct Generator<C> {
    comb: OnceLock<LargeComb<C>>,
    windows: OnceLock<Windows<C>>,
}

impl<C: Curve> Generator<C> {
    const fn new() -> Self {
        Self { comb: OnceLock::new(), windows: OnceLock::new() }
    }

    fn point() -> Affine<C> {
        let [x, y] = C::G.map(Element::constant);
        Affine { x, y }
    }

    pub(crate) fn comb(&self) -> &LargeComb<C> {
        self.comb.get_or_init(|| LargeComb::new(Self::point(), C::ORDER))
    }

    pub(crate) fn windows(&self) -> &Windows<C> {
        self.windows.get_or_init(|| Windows::new(Self::point()))
    }
}

/// A number as the standards print it: 64 hexadecimal digits in groups of eight.
const fn number(text: &str) -> Limbs {
    let (mut words, mut at) = ([0; 4], 0);
    while at < 64 {
        let digit = match text.as_bytes()[at + at / 8] {
            letter @ b'A'.. => letter - b'A' + 10,
            digit => digit - b'0',
        };
        words[3 - at / 16] = words[3 - at / 16] << 4 | digit as u64;
        at += 1;
    }
    words
}

/// NIST P-256 (SP 800-186, 3.2.1.3).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct P256;

impl Prime for P256 {
    const P: Limbs =
        number("FFFFFFFF 00000001 00000000 00000000 00000000 FFFFFFFF FFFFFFFF FFFFFFFF");
    const R2: Limbs =
        number("00000004 FFFFFFFD FFFFFFFF FFFFFFFE FFFFFFFB FFFFFFFF 00000000 00000003");

    /// (p + 1) / 2⁶⁴ is 2³², and the top word of p times 2¹²⁸.
    #[inline(always)]
    fn fold(m: u64) -> Limbs {
        let top = u128::from(m) * u128::from(Self::P[3]);
        [m << 32, m >> 32, top as u64, (top >> 64) as u64]
    }
}

impl Curve for P256 {
    const B: Limbs =
        number("5AC635D8 AA3A93E7 B3EBBD55 769886BC 651D06B0 CC53B0F6 3BCE3C3E 27D2604B");
    const ORDER: Limbs =
        number("FFFFFFFF 00000000 FFFFFFFF FFFFFFFF BCE6FAAD A7179E84 F3B9CAC2 FC632551");
    const G: [Limbs; 2] = [
        number("6B17D1F2 E12C4247 F8BCE6E5 63A440F2 77037D81 2DEB33A0 F4A13945 D898C296"),
        number("4FE342E2 FE1A7F9B 8EE7EB4A 7C0F9E16 2BCE3357 6B315ECE CBB64068 37BF51F5"),
    ];

    fn generator() -> &'static Generator<Self> {
        static GENERATOR: Generator<P256> = Generator::new();
        &GENERATOR
    }
}

/// The curve of SM2 (GB/T 32918.5-2017, 2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sm2;

impl Prime for Sm2 {
    const P: Limbs =
        number("FFFFFFFE FFFFFFFF FFFFFFFF FFFFFFFF FFFFFFFF 00000000 FFFFFFFF FFFFFFFF");
    const R2: Limbs =
        number("00000004 00000002 00000001 00000001 00000002 FFFFFFFF 00000002 00000003");

    /// (p + 1) / 2⁶⁴ is 2¹⁹² − 2¹⁶⁰ − 2³² + 1.
    #[inline(always)]
    fn fold(m: u64) -> Limbs {
        sub([m, 0, 0, m], [m << 32, m >> 32, m << 32, m >> 32]).0
    }
}

impl Curve for Sm2 {
    const B: Limbs =
        number("28E9FA9E 9D9F5E34 4D5A9E4B CF6509A7 F39789F5 15AB8F92 DDBCBD41 4D940E93");
    const ORDER: Limbs =
        number("FFFFFFFE FFFFFFFF FFFFFFFF FFFFFFFF 7203DF6B 21C6052B 53BBF409 39D54123");
    const G: [Limbs; 2] = [
        number("32C4AE2C 1F198119 5F990446 6A39C994 8FE30BBF F2660BE1 715A4589 334C74C7"),
        number("BC3736A2 F4F6779C 59BDCEE3 6B692153 D0A9877C C62A4740 02DF32E5 2139F0A0"),
    ];

    fn generator() -> &'static Generator<Self> {
        static GENERATOR: Generator<Sm2> = Generator::new();
        &GENERATOR
    }
}
