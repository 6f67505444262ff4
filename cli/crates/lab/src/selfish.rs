//! Selfish mining: a pool keeps its blocks secret, and shows them when they void honest ones.
//!
//! The strategy is algorithm 1 of Eyal and Sirer (see [`eyal_sirer`]). A run lasts from one block that
//! all agree on to the next such block. Runs are independent; the blocks within one are not, so the
//! interval is that of a [ratio](Estimate::ratio) and not Wilson's. Close to one half a few very long
//! runs decide the result, and the interval misses more often than it should.

use serde::Serialize;

use crate::estimate::{Estimate, Point, Report, Sampling};
use crate::formulas::eyal_sirer;
use crate::plot::{Curve, Figure, Panel, Scale};
use crate::share::{Luck, Share};

/// The greatest share that is simulated. At one half, the mean length of a run is infinite.
pub const MOST_SHARE: f64 = 0.499;

/// A pool that cannot be simulated.
#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
pub enum SelfishError {
    /// Above [`MOST_SHARE`].
    #[error(
        "failed to simulate a share of {0}: the most is {MOST_SHARE}. From one half on, a pool can \
         keep its lead for ever and mine the whole chain"
    )]
    Majority(f64),
    /// Not from 0 to 1.
    #[error("failed to simulate a gamma of {0}: it is a part of the honest miners, from 0 to 1")]
    Gamma(f64),
}

/// A selfish pool.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Pool {
    /// Its share of the hash rate.
    pub share: Share,
    /// The part of the honest miners that build on the pool's block in a tie.
    pub gamma: f64,
}

impl Pool {
    /// The blocks that one run adds to the final chain: the pool's, and the others'.
    fn run(self, luck: &mut Luck) -> (u32, u32) {
        if !luck.is_attackers() {
            return (0, 1);
        }
        let (mut secret, mut public) = (1, 0);
        loop {
            if luck.is_attackers() {
                secret += 1;
                continue;
            }
            public += 1;
            match secret - public {
                0 => return self.tie(luck),
                // The last moment at which the secret chain is certain to win.
                1 => return (secret, 0),
                _ => {}
            }
        }
    }

    /// Two blocks compete, and the next one decides.
    fn tie(self, luck: &mut Luck) -> (u32, u32) {
        if luck.is_attackers() {
            (2, 0)
        } else if luck.uniform() < self.gamma {
            (1, 1)
        } else {
            (0, 2)
        }
    }

    fn point(self, sampling: Sampling) -> Result<Point<Self>, SelfishError> {
        if self.share.get() > MOST_SHARE {
            return Err(SelfishError::Majority(self.share.get()));
        }
        if !(0.0..=1.0).contains(&self.gamma) {
            return Err(SelfishError::Gamma(self.gamma));
        }
        let mut luck = Luck::new(self.share, sampling.seed, [0, self.gamma.to_bits()]);
        let runs = (0..sampling.runs).map(|_| self.run(&mut luck));
        let runs = Vec::from_iter(runs.map(|(own, others)| (own.into(), (own + others).into())));
        Ok(Point::new(self, Estimate::ratio(&runs), eyal_sirer(self.share, self.gamma), 0.05))
    }
}

/// Estimates the pool's part of the final chain for each gamma and share.
///
/// # Errors
/// For the first pool that cannot be simulated.
pub fn simulate(
    shares: &[Share],
    gammas: &[f64],
    sampling: Sampling,
) -> Result<Report<Pool>, SelfishError> {
    let pools =
        gammas.iter().flat_map(|&gamma| shares.iter().map(move |&share| Pool { share, gamma }));
    Ok(Report::new(sampling, pools.map(|pool| pool.point(sampling)).collect::<Result<_, _>>()?))
}

/// A curve for each gamma, and the line of honest mining.
#[must_use]
pub fn figure(report: &Report<Pool>) -> Figure {
    let points =
        report.points.iter().map(|point| (point.case.gamma, point.case.share, point.estimate));
    let formula = |share: Share, gamma| (share.get() <= 0.5).then(|| eyal_sirer(share, gamma));
    let mut curves = Curve::of(points, |gamma| format!("γ = {gamma}"), formula);
    let line = vec![(0.0, 0.0), (0.5, 0.5)];
    curves.push(Curve { label: "honest".to_owned(), line, points: Vec::new() });
    Figure {
        x_title: "pool's share of the hash rate",
        x_end: 0.5,
        y_title: "pool's share of the final chain",
        scale: Scale::Linear,
        legend_title: "strategy",
        runs: report.sampling.runs,
        panels: vec![Panel { title: "Selfish mining (Eyal and Sirer 2014)", curves }],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_formula_lies_in_nineteen_of_twenty_intervals() {
        let shares = Vec::from_iter((10..=45).map(|q| Share::new(f64::from(q) / 100.0).unwrap()));
        let sampling = Sampling { runs: 10_000, seed: 1 };
        let report = simulate(&shares, &[0.0, 0.2, 0.4, 0.6, 0.8, 1.0], sampling).unwrap();
        // Too few would show intervals that are too wide.
        let off = report.outside as f64 - report.expected_outside;
        assert!(off.abs() < 3.0 * report.deviation, "{} outside", report.outside);
    }

    #[test]
    fn a_majority_and_a_wrong_gamma_are_refused() {
        let sampling = Sampling { runs: 100, seed: 1 };
        let error = |q, gamma| simulate(&[Share::new(q).unwrap()], &[gamma], sampling).unwrap_err();
        assert_eq!(error(0.5, 0.0), SelfishError::Majority(0.5));
        assert_eq!(error(0.3, 1.5), SelfishError::Gamma(1.5));
    }
}
