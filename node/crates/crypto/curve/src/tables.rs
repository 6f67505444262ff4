//! Multiples of one point, computed ahead.
//!
//! All of them are multiples by less than the order of the group, so none is at infinity.

use std::iter::successors;

use crate::{
    field::{Limbs, Prime},
    point::{Affine, Jacobian},
};

/// The most doublings in a multiplication with a [`Comb`], which has 8 teeth at least.
pub const COLUMNS: usize = 16;

/// The points of a [`Comb`] for a factor, by the number of doublings that follow them.
pub type Columns<F> = [[Option<Affine<F>>; 2]; COLUMNS];

/// Two rows, for the lower and the upper half of a factor. Each has all sums of `TEETH` points that are
/// [`SPACING`](Self::SPACING) doublings apart (Lim and Lee, "More flexible exponentiation with
/// precomputation", 1994).
pub struct Comb<F, const TEETH: usize>([Vec<Affine<F>>; 2]);

impl<F: Prime, const TEETH: usize> Comb<F, TEETH> {
    /// The number of doublings in a multiplication; each is followed by two additions.
    const SPACING: usize = 128_usize.div_ceil(TEETH);

    pub fn new(point: Affine<F>) -> Self {
        let teeth = powers(point, Self::SPACING, 2 * TEETH);
        Self([&teeth[..TEETH], &teeth[TEETH..]].map(|teeth| {
            let mut sums = vec![Jacobian::INFINITY];
            for tooth in teeth {
                for at in 0..sums.len() {
                    sums.push(sums[at].plus(tooth));
                }
            }
            Jacobian::all_to_affine(&sums[1..])
        }))
    }

    /// What is to be added after each doubling. The entries are fetched in one go, so that the processor
    /// waits for those that are not in its cache together.
    #[inline(always)]
    pub fn columns(&self, factor: &Limbs) -> Columns<F> {
        let mut indices = [[0_usize; 2]; COLUMNS];
        for tooth in 0..2 * TEETH {
            for (column, indices) in indices.iter_mut().enumerate().take(Self::SPACING) {
                let at = tooth * Self::SPACING + column;
                let bit = factor.get(at / 64).map_or(0, |word| word >> (at % 64) & 1);
                indices[tooth / TEETH] |= (bit as usize) << (tooth % TEETH);
            }
        }
        let mut columns = [[None; 2]; COLUMNS];
        for (column, indices) in columns.iter_mut().zip(indices) {
            for row in 0..2 {
                column[row] = indices[row].checked_sub(1).map(|index| self.0[row][index]);
            }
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
