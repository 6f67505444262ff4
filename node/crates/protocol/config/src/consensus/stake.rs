//! Settings of channels whose votes are weighted by stake. The consenters are those of a BFT
//! channel ([`BftConsenter`]).

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_crypto::Digest;
use weft_protos::{common, stake};

use super::bft::{BftConsenter, BftOptions, signatures_of};
use super::fields::{ConsensusError, above_zero};

/// The settings of a channel whose votes are weighted by stake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StakeConfig {
    /// Timing and limits.
    pub options: BftOptions,
    /// The stake of each consenter by its id; above zero, and their sum fits.
    pub stakes: BTreeMap<u32, u64>,
    /// The most by which one update may change a stake; above zero.
    pub max_change: u64,
    /// The consenters that signed two blocks: the id of each, and the
    /// [hash of its key](BftConsenter::key_hash). Neither may return.
    pub expelled: BTreeMap<u32, Digest>,
}

impl StakeConfig {
    /// Reads and validates the settings; `batch` as in [`BftOptions::read`].
    ///
    /// # Errors
    /// Fails on options that cannot work, and on stakes that cannot be counted.
    pub fn read(metadata: &stake::Metadata, batch: (u32, u32)) -> Result<Self, ConsensusError> {
        let options = BftOptions::read(&metadata.options.clone().unwrap_or_default(), batch)?;
        above_zero("max_change", metadata.max_change)?;
        let (mut stakes, mut total) = (BTreeMap::new(), 0_u64);
        for &stake::Stake { consenter, amount } in &metadata.stakes {
            let sum = total.checked_add(amount).filter(|_| amount > 0);
            total = sum.ok_or(ConsensusError::Stake { consenter, amount })?;
            if stakes.insert(consenter, amount).is_some() {
                return Err(ConsensusError::StakeTwice { consenter });
            }
        }
        let mut expelled = BTreeMap::new();
        for stake::Expelled { consenter, key } in &metadata.expelled {
            let unreadable = ConsensusError::Expelled { consenter: *consenter };
            match Digest::try_from(&key[..]) {
                Ok(key) if expelled.insert(*consenter, key).is_none() => {}
                _ => return Err(unreadable),
            }
        }
        Ok(Self { options, stakes, max_change: metadata.max_change, expelled })
    }

    /// Checks that the consenters, and nobody else, have a stake, and that none was expelled.
    pub(crate) fn check(&self, consenters: &[BftConsenter]) -> Result<(), ConsensusError> {
        if let Some(without) = consenters.iter().find(|one| !self.stakes.contains_key(&one.id)) {
            let (id, endpoint) = (without.id, without.endpoint.clone());
            return Err(ConsensusError::NoStake { id, endpoint });
        }
        let is_expelled =
            |one: &&BftConsenter| self.expelled.contains_key(&one.id) || self.bans_key_of(one);
        if let Some(back) = consenters.iter().find(is_expelled) {
            let (id, endpoint) = (back.id, back.endpoint.clone());
            return Err(ConsensusError::Returns { id, endpoint });
        }
        let is_listed = |id: &u32| consenters.iter().any(|one| one.id == *id);
        match self.stakes.keys().find(|id| !is_listed(id)) {
            Some(&consenter) => Err(ConsensusError::StakeOfNobody { consenter }),
            None => Ok(()),
        }
    }

    /// Whether a consenter with the same key was expelled.
    #[must_use]
    pub fn bans_key_of(&self, consenter: &BftConsenter) -> bool {
        self.expelled.values().any(|gone| consenter.key_hash() == Some(*gone))
    }

    /// The stake of all consenters.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.stakes.values().fold(0, |sum, stake| sum.saturating_add(*stake))
    }

    /// The stake of a quorum: more than two thirds of all. Any two quorums share more than a third,
    /// and so an honest consenter if those that lie have less than that.
    #[must_use]
    pub fn quorum(&self) -> u64 {
        stake_quorum(self.total())
    }

    /// The settings as a message.
    #[must_use]
    pub fn to_message(&self) -> stake::Metadata {
        let stake = |(consenter, amount): (&u32, &u64)| stake::Stake {
            consenter: *consenter,
            amount: *amount,
        };
        let expelled = |(consenter, key): (&u32, &Digest)| stake::Expelled {
            consenter: *consenter,
            key: Bytes::copy_from_slice(key),
        };
        stake::Metadata {
            options: Some(self.options.to_message()),
            stakes: self.stakes.iter().map(stake).collect(),
            max_change: self.max_change,
            expelled: self.expelled.iter().map(expelled).collect(),
        }
    }
}

/// The least stake that is more than two thirds of `total`.
#[must_use]
pub fn stake_quorum(total: u64) -> u64 {
    total - total.saturating_sub(1) / 3
}

/// The block validation policy of a channel whose votes are weighted by stake. Policies count
/// signatures, not stake: this one asks for as many as the smallest quorum has. Nodes count the
/// stake ([`verify_signatures`](crate::block::verify_signatures)).
#[must_use]
pub fn stake_block_validation(config: &StakeConfig, consenters: &[BftConsenter]) -> common::Policy {
    let mut stakes: Vec<u64> = config.stakes.values().copied().collect();
    stakes.sort_unstable_by(|a, b| b.cmp(a));
    let reached = stakes.iter().scan(0_u64, |sum, stake| {
        *sum = sum.saturating_add(*stake);
        Some(*sum)
    });
    let too_few = reached.take_while(|sum| *sum < config.quorum()).count();
    signatures_of(consenters, too_few + 1)
}
