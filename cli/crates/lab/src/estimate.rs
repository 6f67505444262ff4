//! Confidence intervals of 95 %, and how often they should miss a formula that is right.

use serde::Serialize;

/// The normal quantile that leaves 2.5 % on each side.
const Z: f64 = 1.959_963_984_540_054;

/// A simulated number between 0 and 1, with its confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Estimate {
    /// What the runs gave.
    pub simulated: f64,
    /// The interval's lower end.
    pub low: f64,
    /// Its upper end.
    pub high: f64,
}

impl Estimate {
    /// A probability by its successes, with the score interval (Wilson, "Probable inference, the law
    /// of succession, and statistical inference", 1927), which is sound also near 0 and 1.
    #[must_use]
    pub fn wilson(successes: u32, runs: u32) -> Self {
        let (k, n) = (f64::from(successes), f64::from(runs));
        let (centre, half) = (k + Z * Z / 2.0, Z * (k * (n - k) / n + Z * Z / 4.0).sqrt());
        // Rounding must not move an end off 0 or 1.
        let low = if successes == 0 { 0.0 } else { (centre - half) / (n + Z * Z) };
        let high = if successes == runs { 1.0 } else { (centre + half) / (n + Z * Z) };
        Self { simulated: k / n, low, high }
    }

    /// The sum of the parts by that of the wholes, over independent runs of `(part, whole)`. The
    /// interval is the normal one of a ratio (the delta method), and needs many runs.
    #[must_use]
    pub fn ratio(runs: &[(f64, f64)]) -> Self {
        let wholes: f64 = runs.iter().map(|(_, whole)| whole).sum();
        let simulated = runs.iter().map(|(part, _)| part).sum::<f64>() / wholes;
        let squares: f64 =
            runs.iter().map(|(part, whole)| (part - simulated * whole).powi(2)).sum();
        let half = Z * squares.sqrt() / wholes;
        Self { simulated, low: (simulated - half).max(0.0), high: (simulated + half).min(1.0) }
    }

    /// Whether the interval has this number.
    #[must_use]
    pub fn contains(&self, number: f64) -> bool {
        (self.low..=self.high).contains(&number)
    }
}

/// The probability that the `interval` of the successes in so many runs misses their true probability
/// `p`. It is near 5 % only where both outcomes are frequent.
pub(crate) fn chance_to_miss(p: f64, runs: u32, interval: impl Fn(u32) -> Estimate) -> f64 {
    if p <= 0.0 || p >= 1.0 {
        return 0.0;
    }
    // The binomial distribution in logarithms, as its ends are too small for a float.
    let (mut ln, odds, mut misses) = (f64::from(runs) * (-p).ln_1p(), p / (1.0 - p), 0.0);
    for k in 0..=runs {
        if ln > -30.0 && !interval(k).contains(p) {
            misses += ln.exp();
        }
        ln += (odds * f64::from(runs - k) / (f64::from(k) + 1.0)).ln();
    }
    misses
}

/// One point of an experiment beside its formula.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Point<Case> {
    /// What was simulated.
    #[serde(flatten)]
    pub case: Case,
    /// What came of it.
    #[serde(flatten)]
    pub estimate: Estimate,
    /// What the paper says.
    pub formula: f64,
    /// Whether the formula lies outside the interval.
    pub outside: bool,
    /// The probability of that if simulation and formula are both right.
    pub chance_outside: f64,
}

impl<Case> Point<Case> {
    pub(crate) fn new(case: Case, estimate: Estimate, formula: f64, chance_outside: f64) -> Self {
        Self { case, estimate, formula, outside: !estimate.contains(formula), chance_outside }
    }
}

/// How an experiment is repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Sampling {
    /// The runs of each point; at least 1.
    pub runs: u32,
    /// All chance follows from it.
    pub seed: u64,
}

/// The points of an experiment, and whether they agree with their formulas as well as they should.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report<Case> {
    /// Runs and seed.
    #[serde(flatten)]
    pub sampling: Sampling,
    /// The number of points whose formula lies outside their interval.
    pub outside: usize,
    /// The mean of that number by chance alone.
    pub expected_outside: f64,
    /// Its standard deviation.
    pub deviation: f64,
    /// The points.
    pub points: Vec<Point<Case>>,
}

impl<Case> Report<Case> {
    pub(crate) fn new(sampling: Sampling, points: Vec<Point<Case>>) -> Self {
        let chances = || points.iter().map(|point| point.chance_outside);
        let outside = points.iter().filter(|point| point.outside).count();
        let deviation = chances().map(|chance| chance * (1.0 - chance)).sum::<f64>().sqrt();
        Self { sampling, outside, expected_outside: chances().sum(), deviation, points }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Newcombe, "Two-sided confidence intervals for the single proportion", 1998.
    #[test]
    fn published_wilson_intervals() {
        let ends = |(k, n)| {
            let Estimate { low, high, .. } = Estimate::wilson(k, n);
            format!("{low:.4} {high:.4}")
        };
        assert_eq!(
            [(81, 263), (15, 148), (0, 20), (1, 29)].map(ends),
            ["0.2553 0.3662", "0.0624 0.1605", "0.0000 0.1611", "0.0061 0.1718"]
        );
    }

    #[test]
    fn an_interval_misses_once_in_twenty_unless_the_outcome_is_certain() {
        let chance = |p, runs| chance_to_miss(p, runs, |k| Estimate::wilson(k, runs));
        assert!((chance(0.3, 10_000) - 0.05).abs() < 0.002);
        // Of ten fair coins, 0, 1, 9 or 10 heads.
        assert!((chance(0.5, 10) - 22.0 / 1024.0).abs() < 1e-12);
        assert_eq!(chance(1.0, 10_000), 0.0);
    }
}
