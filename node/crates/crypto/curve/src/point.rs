//! Points, and their sums in Jacobian coordinates (the Explicit-Formulas Database, "g1p/shortw",
//! a = −3).

use std::ops::Neg;

use crate::field::{Element, Mask, Prime};

/// A point other than the one at infinity. In a table it takes one cache line, not parts of two.
#[derive(Clone, Copy)]
#[repr(align(64))]
pub struct Affine<F> {
    pub x: Element<F>,
    pub y: Element<F>,
}

impl<F: Prime> Neg for Affine<F> {
    type Output = Self;

    #[inline(always)]
    fn neg(self) -> Self {
        Self { x: self.x, y: -self.y }
    }
}

/// The point (x / z², y / z³); the point at infinity where z is zero.
#[derive(Clone, Copy)]
pub struct Jacobian<F> {
    pub x: Element<F>,
    pub y: Element<F>,
    pub z: Element<F>,
}

impl<F: Prime> From<Affine<F>> for Jacobian<F> {
    #[inline(always)]
    fn from(Affine { x, y }: Affine<F>) -> Self {
        Self { x, y, z: Element::ONE }
    }
}

impl<F: Prime> Jacobian<F> {
    pub const INFINITY: Self = Self { x: Element::ONE, y: Element::ONE, z: Element::ZERO };

    /// Twice the point, whichever it is.
    #[inline(always)]
    pub fn double(&self) -> Self {
        let (zz, y2) = (self.z.square(), self.y.double());
        let slope = (self.x - zz) * (self.x + zz);
        let slope = slope.double() + slope;
        let yy2 = self.y * y2;
        let xyy4 = (self.x * yy2).double();
        let x = slope.square() - xyy4.double();
        Self { x, y: slope * (xyy4 - x) - yy2.square().double(), z: y2 * self.z }
    }

    /// The sum by the chord through both points, in constant time. It is wrong if `self` is at
    /// infinity or equals `other`; in the second case alone it is (0, 0, 0).
    #[inline(always)]
    pub fn chord(&self, other: &Affine<F>) -> Self {
        let zz = self.z.square();
        let (run, rise) = (other.x * zz - self.x, other.y * (zz * self.z) - self.y);
        let run2 = run.square();
        let (run3, scaled) = (run2 * run, self.x * run2);
        let x = rise.square() - run3 - scaled.double();
        Self { x, y: rise * (scaled - x) - self.y * run3, z: self.z * run }
    }

    /// The sum of any two points, in a time that depends on them.
    #[inline(always)]
    pub fn plus(&self, other: &Affine<F>) -> Self {
        if self.z.is_zero() {
            return (*other).into();
        }
        let sum = self.chord(other);
        if sum.z.is_zero() && sum.x.is_zero() { self.doubled(1) } else { sum }
    }

    /// The point times 2^`times`. Not inlined: for tables and rare cases.
    #[inline(never)]
    pub fn doubled(&self, times: usize) -> Self {
        (0..times).fold(*self, |point, _| point.double())
    }

    /// `other` where the mask is set.
    #[inline(always)]
    pub fn or(&self, other: &Self, mask: Mask) -> Self {
        let (x, y) = (self.x.or(other.x, mask), self.y.or(other.y, mask));
        Self { x, y, z: self.z.or(other.z, mask) }
    }

    /// The point must not be at infinity.
    pub fn to_affine(self) -> Affine<F> {
        self.scaled(self.z.invert())
    }

    fn scaled(&self, inverse: Element<F>) -> Affine<F> {
        let squared = inverse.square();
        Affine { x: self.x * squared, y: self.y * squared * inverse }
    }

    /// Many points with one inversion (Montgomery's trick). None may be at infinity.
    pub fn all_to_affine(points: &[Self]) -> Vec<Affine<F>> {
        let mut product = Element::ONE;
        let mut before = Vec::with_capacity(points.len());
        for point in points {
            before.push(product);
            product = product * point.z;
        }
        let mut inverse = product.invert();
        let mut all = Vec::with_capacity(points.len());
        for (point, before) in points.iter().zip(before).rev() {
            all.push(point.scaled(inverse * before));
            inverse = inverse * point.z;
        }
        all.reverse();
        all
    }
}
