//! The sum u·G + v·P that verifies a signature. All of it is public, so nothing takes constant time.

use std::sync::Arc;

use multiversion::multiversion;

use crate::{
    Number,
    cache::{LARGE_TABLES, Slot, TABLES},
    curves::Curve,
    field::{Element, Limbs, add, limbs, sub},
    point::{Affine, Jacobian},
    tables::{LargeComb, ROWS, SmallComb, multiples},
};

/// A point of the curve, such as a public key. While it is used often, it has a table.
pub struct PublicPoint<C> {
    point: Affine<C>,
    table: Arc<Slot<SmallComb<C>>>,
    large_table: Arc<Slot<LargeComb<C>>>,
}

impl<C: Curve> PublicPoint<C> {
    /// `None` unless both coordinates are below p and satisfy the curve's equation. The order of the
    /// group is prime, so that is all that a public key must satisfy.
    #[must_use]
    pub fn new(x: &Number, y: &Number) -> Option<Self> {
        let (x, y) = (Element::new(limbs(x))?, Element::new(limbs(y))?);
        let is_on_curve = y.square() == x.square() * x - x.double() - x + Element::constant(C::B);
        is_on_curve.then(|| Self {
            point: Affine { x, y },
            table: Arc::default(),
            large_table: Arc::default(),
        })
    }

    /// Whether u·G + v·P is a point, other than the one at infinity, whose x is `x` modulo the order
    /// of the group. `x` must be below that order.
    #[must_use]
    pub fn combination_has_x(&self, u: &Number, v: &Number, x: &Number) -> bool {
        let factors = [u, v].map(limbs);
        match self.table() {
            Some(table) => table.combination_has_x(&factors, x),
            None => has_x(&combination(&factors[0], &Factor::windowed(self.point, factors[1])), x),
        }
    }

    pub(crate) fn has_table(&self) -> bool {
        self.table.is_filled()
    }

    /// Counts a use, and returns the largest table that the point has.
    pub(crate) fn table(&self) -> Option<Table<C>> {
        let small = TABLES.get(&self.table, || SmallComb::new(self.point, C::ORDER))?;
        let large = LARGE_TABLES.get(&self.large_table, || LargeComb::new(self.point, C::ORDER));
        Some(large.map_or(Table::Small(small), Table::Large))
    }
}

/// The table of a point.
pub(crate) enum Table<C> {
    Small(Arc<SmallComb<C>>),
    Large(Arc<LargeComb<C>>),
}

/// The kinds of a point's table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TableSize {
    /// 32 KiB, for a point in use.
    Small,
    /// 1 MiB, for the busiest points.
    Large,
}

impl<C: Curve> Table<C> {
    pub(crate) fn size(&self) -> TableSize {
        match self {
            Self::Small(_) => TableSize::Small,
            Self::Large(_) => TableSize::Large,
        }
    }

    /// As [`PublicPoint::combination_has_x`].
    pub(crate) fn combination_has_x(&self, [u, v]: &[Limbs; 2], x: &Number) -> bool {
        let columns = match self {
            Self::Small(table) => table.terms(v).fetch(),
            Self::Large(table) => table.terms(v).fetch(),
        };
        has_x(&combination(u, &Factor::Combed(columns)), x)
    }
}

/// Two numbers below p may have the remainder `x`. Multiplying them by z² saves the inversion.
pub(crate) fn has_x<C: Curve>(point: &Jacobian<C>, x: &Number) -> bool {
    let (x, zz) = (limbs(x), point.z.square());
    let matches = |x| Element::new(x).is_some_and(|x| x * zz == point.x);
    let (larger, overflows) = add(x, C::ORDER);
    !zz.is_zero() && (matches(x) || !overflows && matches(larger))
}

/// A factor and its point, as what is to be added at each bit.
#[expect(clippy::large_enum_variant, reason = "there is one, on the stack")]
enum Factor<C> {
    Combed(Vec<[Affine<C>; ROWS]>),
    /// The points ±P to ±15·P, and digits of which at most every fifth is not zero.
    Windowed(Vec<[Affine<C>; 2]>, [i8; 257]),
}

impl<C: Curve> Factor<C> {
    /// The non-adjacent form of width 5 (Hankerson, Menezes, Vanstone, "Guide to elliptic curve
    /// cryptography", algorithm 3.35).
    fn windowed(point: Affine<C>, mut factor: Limbs) -> Self {
        let mut digits = [0; 257];
        for digit in &mut digits {
            let mut carried = false;
            if factor[0] & 1 == 1 {
                *digit = (factor[0] as i8) << 3 >> 3;
                let size = [u64::from(digit.unsigned_abs()), 0, 0, 0];
                (factor, carried) = if *digit < 0 { add(factor, size) } else { sub(factor, size) };
            }
            let above = [factor[1], factor[2], factor[3], u64::from(carried)];
            factor = std::array::from_fn(|at| factor[at] >> 1 | above[at] << 63);
        }
        let points = Jacobian::all_to_affine(&multiples(point, 15).collect::<Vec<_>>());
        Self::Windowed(points.into_iter().map(|point| [point, -point]).collect(), digits)
    }

    fn bits(&self) -> usize {
        match self {
            Self::Combed(columns) => columns.len(),
            Self::Windowed(_, digits) => digits.len(),
        }
    }

    #[inline(always)]
    fn at(&self, bit: usize) -> &[Affine<C>] {
        match self {
            Self::Combed(columns) => columns.get(bit).map_or(&[], |column| column),
            Self::Windowed(_, digits) if digits[bit] == 0 => &[],
            Self::Windowed(points, digits) => {
                let both = &points[usize::from(digits[bit].unsigned_abs()) - 1];
                std::slice::from_ref(&both[usize::from(digits[bit] < 0)])
            }
        }
    }
}

/// Both products share their doublings (Straus, 1964). No table has fewer columns than the generator's.
#[multiversion(targets("x86_64+avx2+bmi1+bmi2"))]
fn combination<C: Curve>(u: &Limbs, v: &Factor<C>) -> Jacobian<C> {
    let u = Factor::Combed(C::generator().comb().terms(u).fetch());
    let mut sum = Jacobian::INFINITY;
    for bit in (0..v.bits()).rev() {
        if !sum.z.is_zero() {
            sum = sum.double();
        }
        for point in u.at(bit).iter().chain(v.at(bit)) {
            sum = sum.plus(point);
        }
    }
    sum
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::curves::{P256, Sm2};

    fn tables_agree<C: Curve>() {
        let [x, y] = C::G.map(Element::<C>::constant);
        let point = Jacobian::from(Affine { x, y }).doubled(3).to_affine();
        let small = SmallComb::new(point, C::ORDER);
        let large = LargeComb::new(point, C::ORDER);
        let factor = || prop::array::uniform4(prop_oneof![0..2_u64, Just(u64::MAX), any::<u64>()]);
        proptest!(|(u in factor(), v in factor())| {
            let x = |v: Factor<C>| combination(&u, &v).to_affine().x.to_number();
            assert_eq!(x(Factor::Combed(small.terms(&v).fetch())), x(Factor::windowed(point, v)));
            assert_eq!(x(Factor::Combed(large.terms(&v).fetch())), x(Factor::windowed(point, v)));
        });
    }

    #[test]
    fn a_table_gives_the_sums_of_no_table() {
        tables_agree::<P256>();
        tables_agree::<Sm2>();
    }
}
