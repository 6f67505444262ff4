//! A channel's configs, each verified under the one before.

use weft_config::{Bundle, block as config_block, keys};
use weft_protos::common::Block;
use weft_types::{BlockNumber, block};
use weft_validation::{ConfigVerdict, Progress};

use crate::error::{Cause, ProofError};
use crate::file::ConfigBlock;
use crate::signers;

/// A channel's configs from its genesis block on. None is skipped: each has the next sequence.
#[derive(Clone, Debug)]
pub struct History {
    genesis: Bundle,
    /// The later config blocks, ascending, each with the config that it leaves in force.
    later: Vec<(BlockNumber, Bundle)>,
}

/// What a verifier demands of the peers' statements.
#[derive(Clone, Debug, Default)]
pub struct Demand {
    /// MSP ids of organizations that must all vouch, each by its own policy `Endorsement`. With none, the
    /// statements must satisfy `/Channel/Application/Endorsement`.
    pub organizations: Vec<String>,
    /// The least sequence of the config under which they count.
    pub sequence: u64,
}

impl History {
    /// The history that begins with a trusted genesis block.
    ///
    /// # Errors
    /// [`ProofError::Genesis`] for any other block.
    pub fn new(genesis: &Block) -> Result<Self, ProofError> {
        let read = || -> Result<Bundle, Cause> {
            match block::header(genesis)?.number {
                0 => Ok(config_block::bundle_from_block(genesis)?),
                number => Err(format!("it is block {number}, not block 0").into()),
            }
        };
        Ok(Self { genesis: read().map_err(ProofError::Genesis)?, later: Vec::new() })
    }

    /// The history after these config blocks, which are checked as peers check them: the orderers'
    /// signatures, the sequence, and the administrators' signatures on the update.
    ///
    /// # Errors
    /// The first block that must not follow.
    pub fn follow(mut self, configs: &[ConfigBlock]) -> Result<Self, ProofError> {
        for ConfigBlock { block, envelope } in configs {
            let (number, (last, bundle)) = (block.number, self.before(BlockNumber::MAX));
            if number <= last {
                return Err(ProofError::Order { number });
            }
            signers::of_block(bundle, block)?;
            // The blocks between two configs are not at hand, so the link is not checked.
            let mut progress = Progress::new(number, block.previous_hash.0.clone(), bundle.clone());
            let verified = progress.advance(block.to_block(vec![envelope.0.clone()]));
            let next = match verified.map_err(|error| ProofError::Config(error.into()))?.config {
                Some(ConfigVerdict::Next(next)) => next,
                Some(ConfigVerdict::Invalid(_)) => bundle.clone(),
                None => return Err(ProofError::Order { number }),
            };
            self.later.push((number, next));
        }
        Ok(self)
    }

    /// The newest config. Peers sign with the certificates that they have today, also about old blocks,
    /// so their statements count under this one.
    pub fn newest(&self) -> &Bundle {
        self.before(BlockNumber::MAX).1
    }

    /// The newest config block before a block, and its config.
    pub(crate) fn before(&self, number: BlockNumber) -> (BlockNumber, &Bundle) {
        self.configs().take_while(|(at, _)| *at < number).last().unwrap_or((0, &self.genesis))
    }

    /// All config blocks with their configs, oldest first.
    pub(crate) fn configs(&self) -> impl Iterator<Item = (BlockNumber, &Bundle)> {
        let later = self.later.iter().map(|(number, bundle)| (*number, bundle));
        std::iter::once((0, &self.genesis)).chain(later)
    }
}

impl Demand {
    /// The paths of the policies that statements must all satisfy under `bundle`.
    pub(crate) fn policies(&self, bundle: &Bundle) -> Result<Vec<String>, ProofError> {
        if bundle.sequence() < self.sequence {
            return Err(ProofError::Stale { found: bundle.sequence(), wanted: self.sequence });
        }
        let group = format!("/{}/{}", keys::CHANNEL, keys::APPLICATION);
        if self.organizations.is_empty() {
            return Ok(vec![format!("{group}/{}", keys::ENDORSEMENT)]);
        }
        let policy = |msp_id: &String| {
            let mut members = bundle.application().into_iter().flat_map(|all| &all.orgs);
            let found = members.find(|(_, one)| one.org.msp_id.as_str() == msp_id);
            let (name, _) = found.ok_or_else(|| ProofError::Stranger { msp_id: msp_id.clone() })?;
            Ok(format!("{group}/{name}/{}", keys::ENDORSEMENT))
        };
        self.organizations.iter().map(policy).collect()
    }
}
