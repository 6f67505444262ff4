//! Which orderers are near enough to choose among. Pure.

use std::time::Duration;

/// A smaller gain is noise. So near peers keep taking blocks from all orderers.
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

/// A transaction's way to the leader through one orderer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Way {
    pub round_trip: Duration,
    /// Whether the orderer is the leader itself.
    pub is_direct: bool,
}

/// [`shortest`] of the ways' round trips.
pub(super) fn shortest_ways(ways: &[Option<Way>]) -> Vec<usize> {
    shortest(&Vec::from_iter(ways.iter().map(|way| way.map(|way| way.round_trip))))
}

/// The orderers to submit to. Among the shortest ways a direct one wins, because a follower would
/// verify and send each transaction, and spare the leader nothing.
pub(super) fn best_for_transactions(ways: &[Option<Way>]) -> Vec<usize> {
    let is_direct = |index: &usize| matches!(ways.get(*index), Some(Some(way)) if way.is_direct);
    let mut best = shortest_ways(ways);
    if best.iter().any(is_direct) {
        best.retain(is_direct);
    }
    best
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

    #[test]
    fn the_leader_wins_unless_the_way_through_a_follower_is_clearly_shorter() {
        let way = |ms, is_direct| Some(Way { round_trip: Duration::from_millis(ms), is_direct });
        assert_eq!(best_for_transactions(&[way(1, false), way(3, true), way(2, false)]), [1]);
        assert_eq!(
            best_for_transactions(&[way(81, false), way(160, true), way(80, false)]),
            [2, 0]
        );
        assert_eq!(best_for_transactions(&[way(1, false), None, way(2, false)]), [0, 2]);
        assert_eq!(best_for_transactions(&[way(1, true), way(2, true)]), [0, 1]);
    }
}
