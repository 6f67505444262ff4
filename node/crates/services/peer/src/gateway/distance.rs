//! Which orderers are near enough to choose among. Pure.

use std::time::Duration;

/// A smaller gain is noise. So near peers keep spreading over all orderers.
const MIN_GAIN: Duration = Duration::from_millis(15);
/// The same as a part of the distance.
const GAIN_DIVISOR: u32 = 4;

/// The indices of the shortest distance and of those close to it, the shortest first. Unknown distances
/// are left out.
pub(super) fn shortest(distances: &[Option<Duration>]) -> Vec<usize> {
    let mut known: Vec<(Duration, usize)> = (distances.iter().enumerate())
        .filter_map(|(index, distance)| Some(((*distance)?, index)))
        .collect();
    known.sort_unstable();
    let Some(&(least, _)) = known.first() else { return Vec::new() };
    let limit = least.saturating_add(MIN_GAIN.max(least / GAIN_DIVISOR));
    known.into_iter().filter(|(distance, _)| *distance <= limit).map(|(_, index)| index).collect()
}

/// Whether a way through one of these nodes can be much longer than that through another.
pub(super) fn is_any_far(distances: &[Option<Duration>]) -> bool {
    distances.iter().flatten().any(|distance| *distance > MIN_GAIN / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check<const N: usize>(millis: [Option<u64>; N], expected: &[usize]) {
        assert_eq!(shortest(&millis.map(|ms| ms.map(Duration::from_millis))), expected);
    }

    #[test]
    fn only_a_clear_gain_excludes_an_orderer() {
        check([Some(160), Some(80), Some(161)], &[1]);
        check([Some(82), Some(80), Some(160)], &[1, 0]);
        check([Some(9), Some(1), Some(4)], &[1, 2, 0]);
        check([Some(300), Some(370), Some(380)], &[0, 1]);
        check([None, Some(80)], &[1]);
        check([None, None], &[]);
    }
}
