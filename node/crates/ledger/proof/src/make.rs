//! The making of a proof: a peer issues its part, a client joins the parts and adds the configs.

use weft_config::{Bundle, block as config_block};
use weft_ledger::{Ledger, merkle};
use weft_msp::{SigningIdentity, ValidAt};
use weft_protos::common::{Block, BlockMetadataIndex};
use weft_types::Signer as _;
use weft_types::block::{self, metadata};

use crate::error::{Cause, MakeError, ProofError};
use crate::file::{ConfigBlock, Hex, Proof, SignedHeader, Statement, Step, Transaction, Tree};
use crate::history::History;
use crate::signers;

fn part<E: Into<Cause>>(step: &'static str) -> impl FnOnce(E) -> MakeError {
    move |source| MakeError::Part { step, source: source.into() }
}

impl Proof {
    /// What one peer can prove of the first transaction with this id: everything but the configs, with its
    /// own statement.
    ///
    /// # Errors
    /// When the ledger does not have the transaction or cannot be read, or the key fails.
    pub fn issue(ledger: &Ledger, id: &str, peer: &SigningIdentity) -> Result<Self, MakeError> {
        let found = ledger.blocks().transaction(id).map_err(part("look up a transaction"))?;
        let found = found.ok_or_else(|| MakeError::Unknown { id: id.to_owned() })?;
        let unsigned = Self::unsigned(ledger, id, found.block, found.index as usize);
        let mut proof = unsigned.map_err(part("read a transaction's block and tree"))?;
        let (msp_id, certificate) = (peer.msp_id().to_string(), peer.certificate().pem());
        let message = proof.message(ledger.suite(), &msp_id, &certificate);
        let signature = Hex(peer.sign(message.as_bytes()).map_err(part("sign a statement"))?);
        proof.statements.push(Statement { msp_id, certificate, signature });
        Ok(proof)
    }

    fn unsigned(ledger: &Ledger, id: &str, number: u64, index: usize) -> Result<Self, Cause> {
        let block = ledger.blocks().block(number)?.ok_or("the block is missing")?;
        let tree = ledger.tree(number)?.ok_or(match ledger.blocks().base() {
            Some(_) => "this peer joined by a snapshot of Fabric, and keeps no Merkle trees",
            None => "the tree is missing",
        })?;
        let code = metadata::filter(&block).and_then(|codes| codes.as_bytes().get(index).copied());
        let envelope = block::transactions(&block).get(index).cloned().map(Hex);
        let path = merkle::path(ledger.suite(), &tree.leaves, index);
        let (Some(code), Some(envelope), Some(path)) = (code, envelope, path) else {
            return Err("they are too short".into());
        };
        let (root, chain) = (Hex(tree.root.into()), Hex(tree.chain.into()));
        let step = |(side, hash): (_, weft_crypto::Digest)| Step { side, hash: Hex(hash.into()) };
        Ok(Self {
            channel: ledger.channel_id().to_string(),
            transaction: Transaction { id: id.to_owned(), index, code, envelope },
            path: path.into_iter().map(step).collect(),
            tree: Tree { size: tree.leaves.len(), root, chain },
            block: SignedHeader::of(&block)?,
            statements: Vec::new(),
            configs: Vec::new(),
        })
    }

    /// Checks a peer's part as far as it goes without policies, so that one bad answer need not spoil a
    /// proof. `newest` is the channel's present config.
    ///
    /// # Errors
    /// When a statement is invalid, or the path does not lead to its root.
    pub fn check_part(&self, newest: &Bundle) -> Result<(), ProofError> {
        for statement in &self.statements {
            signers::of_statement(newest, self, statement)?;
        }
        self.check_path(newest.suite())
    }

    /// Adds the statements of another peer's part. Its orderers' signatures may be others.
    ///
    /// # Errors
    /// [`MakeError::Disagreement`] when they are about something else.
    pub fn join(&mut self, other: Self) -> Result<(), MakeError> {
        let what = if self.block.header() != other.block.header() {
            "the block"
        } else if self.tree.root != other.tree.root || self.tree.size != other.tree.size {
            "the block's transactions or their codes"
        } else if self.tree.chain != other.tree.chain {
            "the state, or an earlier block"
        } else {
            self.statements.extend(other.statements);
            return Ok(());
        };
        Err(MakeError::Disagreement { what })
    }

    /// Adds the config blocks after `genesis`, oldest first, and keeps of all orderers' signatures only as
    /// many as the policy needs.
    ///
    /// # Errors
    /// When a block is no config block, or must not follow the one before.
    pub fn complete(&mut self, genesis: &Block, configs: &[Block]) -> Result<(), MakeError> {
        let mut history = History::new(genesis).map_err(part("add the configs"))?;
        for block in configs {
            let envelope = Hex(block::transactions(block).first().cloned().unwrap_or_default());
            let mut block = SignedHeader::of(block).map_err(part("add the configs"))?;
            block.trim(history.newest());
            let config = [ConfigBlock { block, envelope }];
            history = history.follow(&config).map_err(part("add the configs"))?;
            self.configs.extend(config);
        }
        self.block.trim(history.before(self.block.number).1);
        Ok(())
    }
}

impl SignedHeader {
    fn of(block: &Block) -> Result<Self, Cause> {
        let header = block::header(block)?;
        let slot = metadata::get(block, BlockMetadataIndex::Signatures)?;
        Ok(Self {
            number: header.number,
            previous_hash: Hex(header.previous_hash.clone()),
            data_hash: Hex(header.data_hash.clone()),
            metadata: Hex(slot.value),
            signatures: slot.signatures.into_iter().map(Into::into).collect(),
        })
    }

    /// Drops every signature that the policy can do without; invalid ones are among them.
    fn trim(&mut self, bundle: &Bundle) {
        for index in (0..self.signatures.len()).rev() {
            let dropped = self.signatures.remove(index);
            let block = self.to_block(Vec::new());
            if config_block::verify_signatures(bundle, &block, ValidAt::Issuance).is_err() {
                self.signatures.insert(index, dropped);
            }
        }
    }
}
