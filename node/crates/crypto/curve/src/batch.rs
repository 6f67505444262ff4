//! Many sums u·G + v·P of P-256 in step, in affine coordinates. All of it is public, so nothing takes
//! constant time.
//!
//! An affine addition needs an inversion, but any number of them can share one (Montgomery's trick).
//! Each then takes 6 multiplications, where one in Jacobian coordinates takes 11.

use crate::{
    curves::{Curve as _, P256},
    field::{Element, Limbs, Prime as _, limbs},
    inverse::invert,
    packed::{LANES, Packed, difference, product, square},
    tables::{Comb, ROWS, Terms},
};

/// The factors u and v of a sum, and the table of its point P.
pub struct Sum<'a, const TEETH: usize> {
    pub factors: [Limbs; 2],
    pub table: &'a Comb<P256, TEETH>,
}

/// A point of each of several sums.
#[derive(Clone, Copy)]
struct Points {
    x: Packed,
    y: Packed,
}

/// The x of each sum. `None` if two points on the way have the same x, which takes chosen factors.
pub fn xs_of<const TEETH: usize>(sums: &[Sum<'_, TEETH>]) -> Option<Vec<Element<P256>>> {
    let groups = sums.len().div_ceil(LANES);
    let generator = P256::generator().comb();
    let of_points = Vec::from_iter(sums.iter().map(|sum| sum.table.terms(&sum.factors[1])));
    let of_generator = Vec::from_iter(sums.iter().map(|sum| generator.terms(&sum.factors[0])));
    let fill = |points: &mut Vec<Points>, row: usize| {
        points.clear();
        append_row(points, &of_points, row);
        append_row(points, &of_generator, row);
    };
    let mut all_columns = Vec::new();
    let mut terms = Vec::new();
    fill(&mut all_columns, 0);
    for row in 1..ROWS {
        fill(&mut terms, row);
        add_all(&mut all_columns, &terms)?;
    }
    // No table has fewer columns than the generator's.
    let (columns, of_generator) = all_columns.split_at_mut(Comb::<P256, TEETH>::COLUMNS * groups);
    add_all(columns, of_generator)?;
    let mut columns = columns.chunks_mut(groups.max(1)).rev();
    let totals = columns.next().unwrap_or_default();
    for column in columns {
        // Twice the total and the column, without a doubling.
        add_all(column, totals)?;
        add_all(totals, column)?;
    }
    Some(totals.iter().flat_map(|points| points.x.elements()).take(sums.len()).collect())
}

/// Appends a row's terms: those in the first column of all products, then in the second, and so on.
fn append_row<const TEETH: usize>(
    points: &mut Vec<Points>,
    products: &[Terms<'_, P256, TEETH>],
    row: usize,
) {
    let columns = Comb::<P256, TEETH>::COLUMNS;
    let lanes = products.len().next_multiple_of(LANES);
    points.reserve(columns * lanes / LANES);
    let mut fetched = Vec::with_capacity(lanes);
    let mut signs = Vec::with_capacity(lanes);
    for column in 0..columns {
        // Spare lanes repeat the last product.
        let terms = (0..lanes).map(|lane| products[lane.min(products.len() - 1)].at(column, row));
        // In a short loop, the processor waits for many points that are not in its cache together.
        fetched.clear();
        fetched.extend(terms.clone().map(|term| *term.point));
        signs.clear();
        signs.extend(terms.map(|term| term.is_negative));
        for (group, signs) in fetched.as_chunks::<LANES>().0.iter().zip(signs.as_chunks().0) {
            points.push(Points {
                x: Packed::new(|lane| group[lane].x, &[false; LANES]),
                y: Packed::new(|lane| group[lane].y, signs),
            });
        }
    }
}

/// Adds each term to its sum, with one inversion. `None` if a pair has the same x.
fn add_all(sums: &mut [Points], terms: &[Points]) -> Option<()> {
    let minus = |one: &Packed, other: &Packed| difference(one, other, &Packed::ZERO);
    let mut lines = Vec::with_capacity(terms.len());
    let mut runs = Packed::factor(&[Element::ONE; LANES]);
    for (sum, term) in sums.iter().zip(terms) {
        let run = minus(&term.x, &sum.x);
        lines.push((product(&minus(&term.y, &sum.y), &runs), run));
        runs = product(&runs, &run);
    }
    let mut inverse = inverses(&runs)?;
    for ((sum, term), (scaled_rise, run)) in sums.iter_mut().zip(terms).zip(&lines).rev() {
        let slope = product(scaled_rise, &inverse);
        inverse = product(&inverse, run);
        let x = difference(&square(&slope), &sum.x, &term.x);
        sum.y = minus(&product(&slope, &minus(&sum.x, &x)), &sum.y);
        sum.x = x;
    }
    Some(())
}

/// The inverse of each lane; `None` if one is zero.
fn inverses(factor: &Packed) -> Option<Packed> {
    let elements = factor.elements();
    let mut all = Element::ONE;
    let mut results = elements.map(|element| {
        let before = all;
        all = all * element;
        before
    });
    if all.is_zero() {
        return None;
    }
    let mut rest = Element::constant(invert(&limbs(&all.to_number()), &P256::P));
    for (result, element) in results.iter_mut().zip(elements).rev() {
        *result = *result * rest;
        rest = rest * element;
    }
    Some(Packed::factor(&results))
}

#[cfg(test)]
mod tests {
    use p256::elliptic_curve::{ops::Reduce, point::AffineCoordinates as _};
    use p256::{FieldBytes, ProjectivePoint, Scalar};

    use super::*;
    use crate::{field::number, point::Affine};

    fn scalar(words: &Limbs) -> Scalar {
        <Scalar as Reduce<FieldBytes>>::reduce(&number(words).into())
    }

    fn table<const TEETH: usize>(point: ProjectivePoint) -> Comb<P256, TEETH> {
        let point = point.to_affine();
        let [x, y] = [point.x(), point.y()].map(|one| Element::constant(limbs(&one.into())));
        Comb::new(Affine { x, y }, P256::ORDER)
    }

    /// Callers fall back on single sums, which would hide a batch that never succeeds.
    fn sums_agree<const TEETH: usize>() {
        let point = ProjectivePoint::GENERATOR * scalar(&P256::B);
        let table = table::<TEETH>(point);
        for count in [1, LANES - 1, LANES, 2 * LANES + 1] {
            let factors = |at: u64| P256::G.map(|words| words.map(|word| word.wrapping_mul(at)));
            let sums = (1..).take(count).map(|at| Sum { factors: factors(at), table: &table });
            let sums = Vec::from_iter(sums);
            let expected = sums.iter().map(|Sum { factors: [u, v], .. }| {
                let sum = ProjectivePoint::GENERATOR * scalar(u) + point * scalar(v);
                <[u8; 32]>::from(sum.to_affine().x())
            });
            assert!(xs_of(&sums).unwrap().iter().map(|x| x.to_number()).eq(expected));
        }
    }

    #[test]
    fn sums_are_those_of_the_library() {
        sums_agree::<8>();
        sums_agree::<13>();
    }

    #[test]
    fn equal_and_opposite_points_give_no_answer() {
        for point in [ProjectivePoint::GENERATOR, -ProjectivePoint::GENERATOR] {
            let table = table::<13>(point);
            let sums = [P256::G, [P256::B; 2]].map(|factors| Sum { factors, table: &table });
            assert!(xs_of(&sums).is_none());
        }
    }
}
