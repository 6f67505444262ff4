//! The private-chain attack: an attacker pays, and mines a chain without the payment in secret.
//!
//! The seller waits until the honest chain has `confirmations` blocks, counting the payment's own. The
//! attack succeeds if the secret chain is as long as the honest one then, or ever after. Blocks travel
//! at once and the difficulty stays.
//!
//! # Races without an end
//!
//! The formulas let the attacker try for ever; a simulation must stop. Both ways to stop count as a
//! failure, and widen the interval upwards by all that they may hide:
//!
//! - Below half of the hash rate, the attacker gives up so far behind that it would come back with a
//!   probability of at most [`GIVEN_UP`] (the gambler's ruin: Feller, volume 1, XIV.2).
//! - A race that lasts [`MOST_BLOCKS`] is *open*. That happens near one half, where the attacker may be
//!   certain to win although the mean time until then is infinite.

use serde::Serialize;

use crate::estimate::{Estimate, Point, Report, Sampling, chance_to_miss};
use crate::formulas::{nakamoto, rosenfeld};
use crate::plot::{Curve, Figure, Panel, Scale};
use crate::share::{Luck, Share};

/// The most probability that is lost by giving up.
pub const GIVEN_UP: f64 = 1e-6;
/// The length at which a race is left open: 19 years of Bitcoin.
pub const MOST_BLOCKS: u64 = 1_000_000;

/// What happens while the seller waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Model {
    /// The honest blocks take exactly their expected time: the assumption of [`nakamoto`].
    Nakamoto,
    /// Both sides depend on luck: the true race, which [`rosenfeld`] solves.
    Rosenfeld,
}

impl Model {
    /// Both.
    pub const ALL: [Self; 2] = [Self::Nakamoto, Self::Rosenfeld];

    /// The model and its formula in words.
    #[must_use]
    pub fn title(self) -> &'static str {
        match self {
            Self::Nakamoto => "Honest blocks on time (Nakamoto 2008)",
            Self::Rosenfeld => "The true race (Rosenfeld 2014)",
        }
    }

    fn formula(self, share: Share, confirmations: u32) -> f64 {
        match self {
            Self::Nakamoto => nakamoto(share, confirmations),
            Self::Rosenfeld => rosenfeld(share, confirmations),
        }
    }

    /// How many blocks the attacker lacks when the seller stops waiting.
    fn deficit(self, share: Share, confirmations: u32, luck: &mut Luck) -> u64 {
        let (wanted, mut secret) = (u64::from(confirmations), 0);
        match self {
            Self::Nakamoto => {
                // In units of the attacker's mean time for a block.
                let mut left = f64::from(confirmations) * share.odds() - luck.wait();
                while left > 0.0 && secret < wanted {
                    secret += 1;
                    left -= luck.wait();
                }
            }
            Self::Rosenfeld => {
                let mut honest = 0;
                while honest < wanted && secret < wanted {
                    *(if luck.is_attackers() { &mut secret } else { &mut honest }) += 1;
                }
            }
        }
        wanted - secret
    }
}

/// One attack, and how its runs ended; the others were given up.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Attack {
    /// The model, and thus the formula.
    pub model: Model,
    /// The attacker's share.
    pub share: Share,
    /// The blocks that the seller waits for.
    pub confirmations: u32,
    /// Races that the attacker won.
    pub won: u32,
    /// Races that were open after [`MOST_BLOCKS`].
    pub open: u32,
}

/// Simulates each share with each number of confirmations in both models.
#[must_use]
pub fn simulate(shares: &[Share], confirmations: &[u32], sampling: Sampling) -> Report<Attack> {
    let cases = shares.iter().flat_map(|share| confirmations.iter().map(move |z| (*share, *z)));
    let points =
        cases.flat_map(|(share, z)| Model::ALL.map(|model| point(model, share, z, sampling)));
    Report::new(sampling, points.collect())
}

fn point(model: Model, share: Share, confirmations: u32, sampling: Sampling) -> Point<Attack> {
    let Sampling { runs, seed } = sampling;
    let mut luck = Luck::new(share, seed, [model as u64, confirmations.into()]);
    let (hopeless, mut won, mut open) = (hopeless(share), 0, 0);
    for _ in 0..runs {
        match race(model.deficit(share, confirmations, &mut luck), hopeless, &mut luck) {
            End::Won => won += 1,
            End::Open => open += 1,
            End::GivenUp => {}
        }
    }
    let interval = |won: u32| {
        let most = Estimate::wilson(won.saturating_add(open).min(runs), runs).high + GIVEN_UP;
        Estimate { high: most.min(1.0), ..Estimate::wilson(won, runs) }
    };
    let formula = model.formula(share, confirmations);
    let attack = Attack { model, share, confirmations, won, open };
    Point::new(attack, interval(won), formula, chance_to_miss(formula, runs, interval))
}

/// The deficit at which the attacker gives up.
fn hopeless(share: Share) -> u64 {
    if share.odds() < 1.0 { GIVEN_UP.log(share.odds()).ceil() as u64 } else { u64::MAX }
}

enum End {
    Won,
    GivenUp,
    Open,
}

fn race(mut deficit: u64, hopeless: u64, luck: &mut Luck) -> End {
    let mut mined = 0;
    while deficit > 0 {
        if deficit >= hopeless {
            return End::GivenUp;
        }
        if mined >= MOST_BLOCKS {
            return End::Open;
        }
        // The chains cannot be level before the last of these blocks, so their order does not matter.
        let blocks = deficit.min(64);
        deficit = deficit + blocks - 2 * luck.attackers_of(blocks);
        mined += blocks;
    }
    End::Won
}

/// A panel for each model, with a curve for each number of confirmations.
#[must_use]
pub fn figure(report: &Report<Attack>) -> Figure {
    let panel = |model: Model| {
        let points = report.points.iter().filter(|point| point.case.model == model);
        let points =
            points.map(|point| (point.case.confirmations, point.case.share, point.estimate));
        let curves = Curve::of(points, |z| z.to_string(), |share, z| Some(model.formula(share, z)));
        Panel { title: model.title(), curves }
    };
    let most = report.points.iter().map(|point| point.case.share.get()).fold(0.5, f64::max);
    Figure {
        x_title: "attacker's share of the hash rate",
        x_end: (most + 0.04).min(1.0),
        y_title: "probability that the attack succeeds",
        scale: Scale::Logarithmic,
        legend_title: "confirmations",
        runs: report.sampling.runs,
        panels: Model::ALL.map(panel).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLING: Sampling = Sampling { runs: 10_000, seed: 1 };

    fn shares(shares: &[f64]) -> Vec<Share> {
        shares.iter().map(|share| Share::new(*share).unwrap()).collect()
    }

    #[test]
    fn each_model_agrees_with_its_formula_as_often_as_chance_allows() {
        let shares = shares(&[0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45]);
        let report = simulate(&shares, &[1, 2, 3, 4, 6, 10], SAMPLING);
        assert!((4.0..6.0).contains(&report.expected_outside), "{}", report.expected_outside);
        assert!((report.outside as f64) < report.expected_outside + 3.0 * report.deviation);
        for Point { case, estimate, formula, .. } in report.points {
            assert!(
                (estimate.simulated - formula).abs() < estimate.high - estimate.low,
                "{case:?}"
            );
        }
    }

    #[test]
    fn neither_model_agrees_with_the_other_formula() {
        let points = simulate(&shares(&[0.3]), &[6], SAMPLING).points;
        assert!(points[0].estimate.high < points[1].formula);
        assert!(points[1].estimate.low > points[0].formula);
    }

    #[test]
    fn open_races_are_not_won_but_widen_the_interval() {
        let [half, more] =
            [0.5, 0.51].map(|q| point(Model::Rosenfeld, shares(&[q])[0], 10, SAMPLING));
        assert!(half.case.open > 0 && half.estimate.simulated < 1.0 && !half.outside);
        assert_eq!(half.case.won + half.case.open, SAMPLING.runs);
        assert_eq!((more.case.won, more.outside), (SAMPLING.runs, false));
    }

    #[test]
    fn the_attacker_gives_up_no_sooner_than_the_bound_allows() {
        assert_eq!(
            Vec::from_iter(shares(&[0.1, 0.45, 0.5]).into_iter().map(hopeless)),
            [7, 69, u64::MAX]
        );
    }

    #[test]
    fn a_point_depends_on_the_seed_and_not_on_the_other_points() {
        let last = |all: &[f64], seed| {
            simulate(&shares(all), &[2], Sampling { seed, ..SAMPLING }).points.pop()
        };
        assert_eq!(last(&[0.3], 1), last(&[0.1, 0.3], 1));
        assert_ne!(last(&[0.3], 1), last(&[0.3], 2));
    }
}
