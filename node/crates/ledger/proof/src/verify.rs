//! The verification of a proof.

use std::sync::Arc;

use weft_config::{Bundle, block as config_block};
use weft_crypto::{Digest, Suite};
use weft_ledger::merkle;
use weft_msp::{Identity, ValidAt};
use weft_protos::common::Block;
use weft_types::{ParsedEnvelope, TxFilter, ValidationCode};

use crate::error::ProofError;
use crate::file::{Proof, SignedHeader, Transaction};
use crate::history::{Demand, History};
use crate::signers;

/// A proof holds: its transaction is in the ledger. That does not make it valid.
#[derive(Clone, Debug)]
#[must_use = "a transaction in the ledger can be invalid: look at its code"]
pub struct Proved {
    /// The transaction's validation code. Only a valid one took effect.
    pub code: ValidationCode,
    /// The orderers that signed its block.
    pub orderers: Vec<Arc<Identity>>,
    /// The peers that vouch for it.
    pub peers: Vec<Arc<Identity>>,
    /// The paths of the policies that these peers satisfy.
    pub policies: Vec<String>,
    /// The sequence of the config under which they do.
    pub sequence: u64,
}

impl Proof {
    /// Verifies everything, and trusts nothing but `genesis`.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, genesis: &Block, demand: &Demand) -> Result<Proved, ProofError> {
        self.verify_under(&self.history(genesis)?, demand)
    }

    /// The first half of [`Self::verify`]: the proof's configs.
    ///
    /// # Errors
    /// When the proof is of another channel, or a config must not follow the one before.
    pub fn history(&self, genesis: &Block) -> Result<History, ProofError> {
        let history = History::new(genesis)?;
        self.check_channel(history.newest())?;
        history.follow(&self.configs)
    }

    /// The second half, under configs that are verified already: block, statements, path.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify_under(&self, history: &History, demand: &Demand) -> Result<Proved, ProofError> {
        let newest = history.newest();
        self.check_channel(newest)?;
        let orderers = check_block(history, &self.block)?;
        let policies = demand.policies(newest)?;
        let peers = self.check_statements(newest, &policies)?;
        self.check_path(newest.suite())?;
        check_id(newest.suite(), &self.transaction)?;
        let code = TxFilter::from_bytes(&[self.transaction.code]).get(0);
        let code = code.unwrap_or(ValidationCode::InvalidOtherReason);
        Ok(Proved { code, orderers, peers, policies, sequence: newest.sequence() })
    }

    fn check_channel(&self, bundle: &Bundle) -> Result<(), ProofError> {
        let expected = bundle.channel_id().to_string();
        if self.channel != expected {
            return Err(ProofError::Channel { found: self.channel.clone(), expected });
        }
        Ok(())
    }

    fn check_statements(
        &self,
        bundle: &Bundle,
        policies: &[String],
    ) -> Result<Vec<Arc<Identity>>, ProofError> {
        let each = self.statements.iter().map(|one| signers::of_statement(bundle, self, one));
        let (peers, signed): (Vec<_>, Vec<_>) = each.collect::<Result<_, _>>()?;
        for path in policies {
            let satisfied = bundle.policies().evaluate(path, &signed, ValidAt::Issuance);
            satisfied.map_err(|error| ProofError::Policy(error.into()))?;
        }
        Ok(peers)
    }

    pub(crate) fn check_path(&self, suite: Suite) -> Result<(), ProofError> {
        let (index, size) = (self.transaction.index, self.tree.size);
        if merkle::sides(index, size) != Some(self.path.iter().map(|step| step.side).collect()) {
            return Err(ProofError::Shape { index, size });
        }
        let path = self.path.iter().map(|step| Ok((step.side, Digest::try_from(&*step.hash.0)?)));
        let path: Result<Vec<_>, weft_crypto::DigestError> = path.collect();
        let leaf = merkle::leaf(suite, self.transaction.code, &self.transaction.envelope.0);
        match path.is_ok_and(|path| merkle::climb(suite, leaf, path) == *self.tree.root.0) {
            true => Ok(()),
            false => Err(ProofError::Root),
        }
    }
}

/// A block is signed under the config before it, and names the newest config up to itself.
fn check_block(history: &History, header: &SignedHeader) -> Result<Vec<Arc<Identity>>, ProofError> {
    let (number, block) = (header.number, header.to_block(Vec::new()));
    let (newest, _) = history.before(number.saturating_add(1));
    // First, as signatures under the wrong config would fail for a reason that misleads.
    match config_block::last_config_index(&block) {
        Ok(named) if named != newest => Err(ProofError::LastConfig { number, named, newest }),
        _ => {
            let (_, bundle) = history.before(number);
            let orderers = signers::of_block(bundle, header)?;
            config_block::verify_signatures(bundle, &block, ValidAt::Issuance)
                .map_err(|error| ProofError::Quorum(error.into()))?;
            Ok(orderers)
        }
    }
}

/// The id is the one under which peers index the envelope.
fn check_id(suite: Suite, transaction: &Transaction) -> Result<(), ProofError> {
    let envelope = ParsedEnvelope::parse(transaction.envelope.0.clone());
    let found = envelope.map(|envelope| envelope.header().tx_id_text(suite)).unwrap_or_default();
    if found == transaction.id { Ok(()) } else { Err(ProofError::Id { found }) }
}
