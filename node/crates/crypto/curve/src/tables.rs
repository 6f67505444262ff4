//! Multiples of one point, computed ahead.
//!
//! All of them are multiples by less than the order of the group, so none is at infinity.

use std::{array, iter::successors};

use crate::{
    field::{Limbs, Mask, Prime, sub},
    point::{Affine, Jacobian},
};

/// A [`Comb`] has a row for each quarter of a factor.
pub const ROWS: usize = 4;

/// The bits of a byte, 16 bits apart. A [`Comb`] has from 8 to 16 teeth, and so at most 8 columns.
static SPREAD: [u128; 256] = {
    let mut all = [0; 256];
    let mut byte = 1;
    while byte < 256 {
        all[byte] = all[byte / 2] << 16 | byte as u128 & 1;
        byte += 1;
    }
    all
};

/// Each row has the sums of `TEETH` points that are [`COLUMNS`](Self::COLUMNS) doublings apart (Lim and
/// Lee, "More flexible exponentiation with precomputation", 1994). Every tooth is added or subtracted,
/// so half of the sums are the negatives of the others, and are not stored (Hamburg, "Fast and compact
/// elliptic-curve cryptography", 2012).
pub struct Comb<C, const TEETH: usize> {
    rows: [Vec<Affine<C>>; ROWS],
    /// The order n of the group.
    order: Limbs,
}

/// The table of a public point: 32 KiB.
pub type SmallComb<C> = Comb<C, 8>;
/// The table of a point in constant use: 1 MiB.
pub type LargeComb<C> = Comb<C, 13>;

impl<C: Prime, const TEETH: usize> Comb<C, TEETH> {
    pub const COLUMNS: usize = 256_usize.div_ceil(ROWS * TEETH);
    const BITS: usize = ROWS * TEETH * Self::COLUMNS;

    pub fn new(point: Affine<C>, order: Limbs) -> Self {
        let teeth = powers(point, Self::COLUMNS, ROWS * TEETH);
        let doubled =
            powers(Jacobian::from(point).doubled(1).to_affine(), Self::COLUMNS, teeth.len());
        let rows = array::from_fn(|row| {
            let last = row * TEETH + TEETH - 1;
            let others = row * TEETH..last;
            let subtract = |sum: Jacobian<C>, tooth: &Affine<C>| sum.plus(&-*tooth);
            let mut sums = Vec::with_capacity(1 << (TEETH - 1));
            sums.push(teeth[others.clone()].iter().fold(teeth[last].into(), subtract));
            for twice in &doubled[others] {
                for at in 0..sums.len() {
                    sums.push(sums[at].plus(twice));
                }
            }
            Jacobian::all_to_affine(&sums)
        });
        Self { rows, order }
    }

    /// The terms of `factor` times the point.
    #[inline(always)]
    pub fn terms(&self, factor: &Limbs) -> Terms<'_, C, TEETH> {
        let signs = self.signs(factor);
        let mut teeth = [0; ROWS];
        for at in 0..ROWS * TEETH {
            let bit = at * Self::COLUMNS;
            let words = u128::from(signs[bit / 64 + 1]) << 64 | u128::from(signs[bit / 64]);
            teeth[at / TEETH] |= SPREAD[usize::from((words >> (bit % 64)) as u8)] << (at % TEETH);
        }
        Terms { table: self, teeth }
    }

    /// The factor as a sum of all powers of two below 2^[`BITS`](Self::BITS), which are added where a bit
    /// is set and otherwise subtracted. Such a sum is odd, so an even factor k counts as −(n − k).
    #[inline(always)]
    fn signs(&self, factor: &Limbs) -> [u64; 5] {
        let (excess, is_reduced) = sub(*factor, self.order);
        let reduced = if is_reduced { *factor } else { excess };
        let is_odd = reduced[0] & 1 == 1;
        let odd = if is_odd { reduced } else { sub(self.order, reduced).0 };
        let word = |at: usize| odd.get(at).copied().unwrap_or(0);
        let mut signs: [u64; 5] = array::from_fn(|at| word(at) >> 1 | word(at + 1) << 63);
        signs[(Self::BITS - 1) / 64] |= 1 << ((Self::BITS - 1) % 64);
        if is_odd { signs } else { signs.map(|word| !word) }
    }
}

/// The points of a [`Comb`] that make up a product.
pub struct Terms<'a, C, const TEETH: usize> {
    table: &'a Comb<C, TEETH>,
    /// For each row, 16 bits a column: one is set for each tooth that is added.
    teeth: [u128; ROWS],
}

/// A point of a table, or its negative.
#[derive(Clone, Copy)]
pub struct Term<'a, C> {
    pub point: &'a Affine<C>,
    pub is_negative: bool,
}

impl<'a, C: Prime, const TEETH: usize> Terms<'a, C, TEETH> {
    /// A row's term in the column that so many doublings follow.
    #[inline(always)]
    pub fn at(&self, column: usize, row: usize) -> Term<'a, C> {
        let teeth = usize::from((self.teeth[row] >> (16 * column)) as u16);
        let is_negative = teeth >> (TEETH - 1) == 0;
        let index = if is_negative { !teeth } else { teeth } & ((1 << (TEETH - 1)) - 1);
        Term { point: &self.table.rows[row][index], is_negative }
    }

    /// The points of each column. They are fetched in one go, so that the processor waits for those that
    /// are not in its cache together.
    pub fn fetch(&self) -> Vec<[Affine<C>; ROWS]> {
        let of_column = |column: usize| array::from_fn(|row| *self.at(column, row).point);
        let mut columns = Vec::from_iter((0..Comb::<C, TEETH>::COLUMNS).map(of_column));
        for (at, point) in columns.as_flattened_mut().iter_mut().enumerate() {
            let is_negative = self.at(at / ROWS, at % ROWS).is_negative;
            point.y = point.y.or(-point.y, Mask::new(is_negative));
        }
        columns
    }
}

/// The points d·16^i·P for each digit d from 1 to 15 and each place i of a factor, 60 KiB.
pub struct Windows<F>(Vec<Affine<F>>);

impl<F: Prime> Windows<F> {
    pub fn new(point: Affine<F>) -> Self {
        let rows = powers(point, 4, 64).into_iter().flat_map(|power| multiples(power, 15));
        Self(Jacobian::all_to_affine(&rows.collect::<Vec<_>>()))
    }

    /// The points of each place, from the least significant one.
    pub fn places(&self) -> &[[Affine<F>; 15]] {
        self.0.as_chunks().0
    }
}

/// P, 2·P, …, `count`·P.
pub fn multiples<F: Prime>(point: Affine<F>, count: usize) -> impl Iterator<Item = Jacobian<F>> {
    successors(Some(Jacobian::from(point)), move |sum| Some(sum.plus(&point))).take(count)
}

/// The first `count` points 2^(`bits`·i)·P.
fn powers<F: Prime>(point: Affine<F>, bits: usize, count: usize) -> Vec<Affine<F>> {
    let mut powers = vec![Jacobian::from(point)];
    for at in 1..count {
        powers.push(powers[at - 1].doubled(bits));
    }
    Jacobian::all_to_affine(&powers)
}
