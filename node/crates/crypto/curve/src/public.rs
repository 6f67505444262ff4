//! The sum u·G + v·P that verifies a signature. All of it is public, so nothing takes constant time.

use std::sync::Arc;

use multiversion::multiversion;

use crate::{
    Number,
    cache::{LARGE_TABLES, Slot, TABLES},
    curves::Curve,
    field::{Element, Limbs, add, limbs, sub},
    point::{Affine, Jacobian},
    tables::{COLUMNS, Columns, Comb, multiples},
};

/// The table of a public point: 32 KiB.
type Table<C> = Comb<C, 8>;
/// The table of a point in constant use: 512 KiB.
type LargeTable<C> = Comb<C, 12>;

/// A point of the curve, such as a public key. While it is used often, it has a table.
pub struct PublicPoint<C> {
    point: Affine<C>,
    table: Arc<Slot<Table<C>>>,
    large_table: Arc<Slot<LargeTable<C>>>,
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
        self.has_x_by_table(|| [*u, *v], x).unwrap_or_else(|| {
            has_x(&combination(&limbs(u), &Factor::windowed(self.point, limbs(v))), x)
        })
    }

    /// The same for the `factors` u and v; `None` while the point has no table.
    pub(crate) fn has_x_by_table(
        &self,
        factors: impl FnOnce() -> [Number; 2],
        x: &Number,
    ) -> Option<bool> {
        let table = TABLES.get(&self.table, || Table::new(self.point))?;
        let [u, v] = factors().map(|factor| limbs(&factor));
        let columns = self.columns_by(table.as_ref()?, &v)?;
        Some(has_x(&combination(&u, &Factor::Combed(columns)), x))
    }

    pub(crate) fn has_table(&self) -> bool {
        self.table.is_filled()
    }

    /// The terms of v·P; `None` while the point has no table.
    pub(crate) fn columns(&self, v: &Limbs) -> Option<Columns<C>> {
        self.columns_by(TABLES.get(&self.table, || Table::new(self.point))?.as_ref()?, v)
    }

    #[inline(always)]
    fn columns_by(&self, small: &Table<C>, v: &Limbs) -> Option<Columns<C>> {
        match LARGE_TABLES.get(&self.large_table, || LargeTable::new(self.point)) {
            Some(large) => Some(large.as_ref()?.columns(v)),
            None => Some(small.columns(v)),
        }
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
    Combed(Columns<C>),
    /// The points P to 15·P, and digits of which at most every fifth is not zero.
    Windowed(Vec<Affine<C>>, [i8; 257]),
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
        Self::Windowed(Jacobian::all_to_affine(&multiples(point, 15).collect::<Vec<_>>()), digits)
    }

    fn bits(&self) -> usize {
        match self {
            Self::Combed(..) => COLUMNS,
            Self::Windowed(_, digits) => digits.len(),
        }
    }

    #[inline(always)]
    fn at(&self, bit: usize) -> [Option<Affine<C>>; 2] {
        match self {
            Self::Combed(columns) => columns.get(bit).copied().unwrap_or_default(),
            Self::Windowed(points, digits) => {
                let signed = |Affine { x, y }: Affine<C>| Affine {
                    x,
                    y: if digits[bit] < 0 { -y } else { y },
                };
                let place = usize::from(digits[bit].unsigned_abs()).checked_sub(1);
                [place.map(|place| signed(points[place])), None]
            }
        }
    }
}

/// Both products share their doublings (Straus, 1964).
#[multiversion(targets("x86_64+avx2+bmi1+bmi2"))]
fn combination<C: Curve>(u: &Limbs, v: &Factor<C>) -> Jacobian<C> {
    let u = Factor::Combed(C::generator().comb().columns(u));
    let mut sum = Jacobian::INFINITY;
    for bit in (0..v.bits()).rev() {
        if !sum.z.is_zero() {
            sum = sum.double();
        }
        for point in [u.at(bit), v.at(bit)].as_flattened().iter().flatten() {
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
        let large = LargeTable::new(point);
        let factor = || prop::array::uniform4(prop_oneof![0..2_u64, Just(u64::MAX), any::<u64>()]);
        proptest!(|(u in factor(), v in factor())| {
            let x = |v: Factor<C>| combination(&u, &v).to_affine().x.to_number();
            assert_eq!(x(Factor::Combed(large.columns(&v))), x(Factor::windowed(point, v)));
        });
    }

    #[test]
    fn a_large_table_gives_the_sums_of_no_table() {
        tables_agree::<P256>();
        tables_agree::<Sm2>();
    }
}
