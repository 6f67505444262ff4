//! Many sums u·G + v·P in step, in affine coordinates. All of it is public, so nothing takes constant
//! time.
//!
//! An affine addition needs an inversion, but any number of them can share one (Montgomery's trick).
//! Each then takes 6 multiplications, where one in Jacobian coordinates takes 11.

use multiversion::multiversion;

use crate::{
    curves::Curve,
    field::{Element, limbs},
    inverse::invert,
    point::Affine,
    tables::{COLUMNS, Columns},
};

/// `None` is the point at infinity.
type Point<C> = Option<Affine<C>>;

/// The terms of several sums.
pub struct Batch<C> {
    count: usize,
    /// The two rows of u and of v. Each has the first column of all sums, then the second, and so on.
    rows: [Vec<Point<C>>; 4],
}

impl<C: Curve> Batch<C> {
    /// `count` sums without terms.
    pub fn new(count: usize) -> Self {
        Self { count, rows: std::array::from_fn(|_| vec![None; COLUMNS * count]) }
    }

    /// Sets the terms of one sum.
    pub fn set(&mut self, index: usize, u: &Columns<C>, v: &Columns<C>) {
        for (column, (u, v)) in u.iter().zip(v).enumerate() {
            for (row, term) in self.rows.iter_mut().zip(u.iter().chain(v)) {
                row[column * self.count + index] = *term;
            }
        }
    }

    /// The sums, in the order of their indices.
    pub fn sums(self) -> Vec<Point<C>> {
        let [mut columns, others @ ..] = self.rows;
        for row in &others {
            add_all(&mut columns, row);
        }
        let mut sums = vec![None; self.count];
        for column in columns.chunks_mut(self.count.max(1)).rev() {
            // Twice the sum and the column: an addition costs less than a doubling.
            add_all(column, &sums);
            add_all(&mut sums, column);
        }
        sums
    }
}

/// Adds each term to its sum, with one inversion.
#[multiversion(targets("x86_64+avx2+bmi1+bmi2"))]
fn add_all<C: Curve>(sums: &mut [Point<C>], terms: &[Point<C>]) {
    let mut lines = Vec::with_capacity(sums.len());
    // No run is zero, so their product has an inverse.
    let mut product = Element::<C>::ONE;
    for (sum, term) in sums.iter_mut().zip(terms) {
        let Some(term) = term else { continue };
        match sum {
            None => *sum = Some(*term),
            Some(point) => match slope(point, term) {
                None => *sum = None,
                Some((rise, run)) => {
                    lines.push((sum, term, rise * product, run));
                    product = product * run;
                }
            },
        }
    }
    if lines.is_empty() {
        return;
    }
    let mut inverse = Element::constant(invert(&limbs(&product.to_number()), &C::P));
    for (sum, term, scaled_rise, run) in lines.into_iter().rev() {
        let Some(point) = sum else { continue };
        let slope = scaled_rise * inverse;
        inverse = inverse * run;
        let x = slope.square() - point.x - term.x;
        *point = Affine { x, y: slope * (point.x - x) - point.y };
    }
}

/// The rise and the run of the chord, or of the tangent for equal points; `None` for opposite points.
#[inline(always)]
fn slope<C: Curve>(one: &Affine<C>, other: &Affine<C>) -> Option<(Element<C>, Element<C>)> {
    let run = other.x - one.x;
    if !run.is_zero() {
        return Some((other.y - one.y, run));
    }
    // The group has an odd order, so no y is zero.
    (one.y == other.y).then(|| {
        let third = one.x.square() - Element::ONE;
        (third.double() + third, one.y.double())
    })
}
