//! What the papers say. `q` is the attacker's share of the hash rate, `p = 1 - q` the rest.

use crate::share::Share;

/// The probability that an attacker ever draws level, `z` honest blocks after both began.
///
/// Nakamoto, "Bitcoin: A Peer-to-Peer Electronic Cash System", 2008, section 11. He assumes that the
/// honest blocks take exactly their expected time, so that the attacker's number `k` is Poisson with
/// mean `zq/p`. From `z - k` behind it catches up with probability `(q/p)^(z-k)`.
#[must_use]
pub fn nakamoto(share: Share, z: u32) -> f64 {
    let mean = f64::from(z) * share.odds();
    catches_up(share, z, (-mean).exp(), |k| mean / (k + 1.0))
}

/// The same without that assumption: `k` is negative binomial.
///
/// Rosenfeld, "Analysis of hashrate-based double-spending", 2014, equation 1. His attacker has mined
/// one block beforehand and must get ahead, which is the same as drawing level without it.
#[must_use]
pub fn rosenfeld(share: Share, z: u32) -> f64 {
    let (q, n) = (share.get(), f64::from(z));
    catches_up(share, z, (1.0 - q).powf(n), |k| q * (n + k) / (k + 1.0))
}

/// The sum over `k` of both papers. `none` is the probability of `k = 0`, and `next` the factor from
/// that of `k` to that of `k + 1`.
fn catches_up(share: Share, z: u32, none: f64, next: impl Fn(f64) -> f64) -> f64 {
    let odds = share.odds().min(1.0);
    let (mut probability, mut fails) = (none, 0.0);
    for k in 0..z {
        fails += probability * (1.0 - odds.powf(f64::from(z - k)));
        probability *= next(f64::from(k));
    }
    (1.0 - fails).max(0.0)
}

/// The part of the final chain that a selfish pool with less than half of the hash rate mines, if
/// `gamma` of the honest miners build on its block in a tie.
///
/// Eyal and Sirer, "Majority is not Enough: Bitcoin Mining is Vulnerable", 2014, equation 8.
#[must_use]
pub fn eyal_sirer(share: Share, gamma: f64) -> f64 {
    let a = share.get();
    (a * (1.0 - a).powi(2) * (4.0 * a + gamma * (1.0 - 2.0 * a)) - a.powi(3))
        / (1.0 - a * (1.0 + (2.0 - a) * a))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(q: f64) -> Share {
        Share::new(q).unwrap()
    }

    #[test]
    fn nakamotos_tables() {
        let row = |q, step: u32| {
            [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
                .map(|z| (nakamoto(share(q), z * step) * 1e7).round() as u32)
        };
        assert_eq!(
            row(0.1, 1),
            [10000000, 2045873, 509779, 131722, 34552, 9137, 2428, 647, 173, 46, 12]
        );
        assert_eq!(
            row(0.3, 5),
            [10000000, 1773523, 416605, 101008, 24804, 6132, 1522, 379, 95, 24, 6]
        );
        let safe = |q| (0..).find(|z| nakamoto(share(q), *z) < 0.001).unwrap();
        let shares = [0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45];
        assert_eq!(shares.map(safe), [5, 8, 11, 15, 24, 41, 89, 340]);
    }

    /// Table 1, in thousandths of a percent.
    #[test]
    fn rosenfelds_table() {
        let row = |q| {
            [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map(|z| (rosenfeld(share(q), z) * 1e5).round() as u32)
        };
        assert_eq!(row(0.1), [20000, 5600, 1712, 546, 178, 59, 20, 7, 2, 1]);
        assert_eq!(row(0.2), [40000, 20800, 11584, 6669, 3916, 2331, 1401, 848, 516, 316]);
        assert_eq!(row(0.3), [60000, 43200, 32616, 25207, 19762, 15645, 12475, 10003, 8055, 6511]);
        assert_eq!(row(0.5), [100_000; 10]);
        assert_eq!(row(0.51), [100_000; 10]);
    }

    /// Their observation 1: the pool gains from a share of `(1 - gamma) / (3 - 2 gamma)` on.
    #[test]
    fn eyal_and_sirers_thresholds() {
        for (gamma, threshold) in [(0.0, 1.0 / 3.0), (0.5, 0.25), (0.75, 1.0 / 6.0)] {
            let gain = |q| eyal_sirer(share(q), gamma) - q;
            assert!(gain(threshold).abs() < 1e-12);
            assert!(gain(threshold - 0.01) < 0.0 && gain(threshold + 0.01) > 0.0);
        }
    }
}
