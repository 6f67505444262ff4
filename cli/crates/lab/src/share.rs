//! Shares of the hash rate, and who finds the next block.

use serde::Serialize;
use weft_engine::rng::Rng;

/// A number that is no [`Share`].
#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
#[error("{0} is no share of the hash rate: it must be above 0 and below 1")]
pub struct ShareError(pub f64);

/// The attacker's part of all hashes: above 0 and below 1.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd, Serialize)]
pub struct Share(f64);

impl Share {
    /// Checks the number.
    ///
    /// # Errors
    /// Unless it is above 0 and below 1.
    pub fn new(share: f64) -> Result<Self, ShareError> {
        if share > 0.0 && share < 1.0 { Ok(Self(share)) } else { Err(ShareError(share)) }
    }

    /// The number; `q` in the papers on double spending.
    #[must_use]
    pub fn get(self) -> f64 {
        self.0
    }

    /// The attacker's blocks for each honest one, in the long run: `q / p`.
    #[must_use]
    pub fn odds(self) -> f64 {
        self.0 / (1.0 - self.0)
    }
}

/// The chance in mining: each block is the attacker's with its share, whatever came before.
pub(crate) struct Luck {
    rng: Rng,
    /// The share's binary digits behind the point.
    digits: u64,
}

impl Luck {
    /// Each `point` of an experiment has numbers of its own: its result is independent of the other
    /// points, and of which ones there are.
    pub fn new(share: Share, seed: u64, point: [u64; 2]) -> Self {
        let parts = point.into_iter().chain([share.0.to_bits()]);
        let rng = parts.fold(Rng::new(seed), |mut rng, part| Rng::new(rng.draw() ^ part));
        Self { rng, digits: (share.0 * 2_f64.powi(64)) as u64 }
    }

    /// Whether the attacker finds the next block.
    pub fn is_attackers(&mut self) -> bool {
        self.rng.draw() < self.digits
    }

    /// How many of the next `blocks`, 1 to 64, the attacker finds.
    ///
    /// Each bit of a word is one block, whose random number is compared with the share digit by digit.
    /// A digit settles half of the blocks, so 64 of them take about 8 draws.
    pub fn attackers_of(&mut self, blocks: u64) -> u64 {
        let (mut unsettled, mut found, mut digits) = (u64::MAX >> (64 - blocks), 0, self.digits);
        while unsettled != 0 && digits != 0 {
            let differing = unsettled & self.rng.draw();
            if digits >> 63 == 1 {
                found |= differing;
            }
            unsettled ^= differing;
            digits <<= 1;
        }
        found.count_ones().into()
    }

    /// A number in `0..1`.
    pub fn uniform(&mut self) -> f64 {
        (self.rng.draw() >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// The time until a miner's next block, in units of its mean: exponential.
    pub fn wait(&mut self) -> f64 {
        -(1.0 - self.uniform()).ln()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_neither_nothing_nor_all() {
        for wrong in [0.0, 1.0, -0.1, 51.0, f64::NAN] {
            assert!(Share::new(wrong).is_err(), "{wrong}");
        }
    }

    /// Blocks that depended on each other would have the mean, but another variance.
    #[test]
    fn blocks_that_are_drawn_together_are_binomial() {
        for (share, blocks) in [(0.1, 1), (0.3, 7), (0.5, 64), (0.51, 64)] {
            let mut luck = Luck::new(Share(share), 1, [0, 0]);
            let (mean, runs) = (share * blocks as f64, 40_000);
            let off = Vec::from_iter((0..runs).map(|_| luck.attackers_of(blocks) as f64 - mean));
            let moment = |n| off.iter().map(|off| off.powi(n)).sum::<f64>() / f64::from(runs);
            assert!((moment(1) / mean).abs() < 0.05, "{share}: {}", moment(1));
            assert!((moment(2) / (mean * (1.0 - share)) - 1.0).abs() < 0.05, "{share}");
        }
    }
}
