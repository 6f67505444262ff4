//! `weft verify-proof`: needs no network and no identity.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use serde::Serialize;
use weft_client::inspect::{self, TransactionView};
use weft_crypto::Certificate;
use weft_model::text::report;
use weft_msp::Identity;
use weft_proof::{Demand, Proof, ProofError, Proved, Trust};
use weft_protos::ext::decode;
use weft_types::ValidationCode;

use crate::answer::{CommandError, Output, load, put, save};

/// Arguments of `verify-proof`.
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// The file of `weft proof tx`.
    #[arg(value_name = "FILE")]
    proof: PathBuf,
    /// The channel's genesis block: all that is trusted.
    #[arg(long, value_name = "FILE")]
    genesis: PathBuf,
    /// Demand the statements of these organizations' peers, in place of the channel's policy
    /// Application/Endorsement.
    #[arg(long, value_name = "MSP_ID,…", value_delimiter = ',')]
    from: Vec<String>,
    /// Refuse a proof whose configs end before this sequence, such as that of a revocation.
    #[arg(long, value_name = "SEQUENCE", default_value_t = 0)]
    min_config: u64,
    /// Write the keys that a verifier in a browser needs: those of this proof's signers, of BFT consenters,
    /// and of --node.
    #[arg(long, value_name = "FILE")]
    export_trust: Option<PathBuf>,
    /// Certificates of further orderers and peers for that file. They count as far as the configs accept them.
    #[arg(long, value_name = "CERT", num_args = 1.., requires = "export_trust")]
    node: Vec<PathBuf>,
}

/// Verifies a proof and prints what it proves.
///
/// # Errors
/// Why the proof is refused; also that it holds and its transaction is invalid.
pub fn verify(args: VerifyArgs, output: Output) -> Result<(), CommandError> {
    // Reasons quote the file, whose maker would like them to read as "proved".
    let refused = |error: ProofError| inspect::printable(&report(&error));
    let proof = Proof::from_json(&load(&args.proof)?).map_err(refused)?;
    let genesis = decode("the genesis block", load(&args.genesis)?)?;
    let history = proof.history(&genesis).map_err(refused)?;
    let demand = Demand { organizations: args.from, sequence: args.min_config };
    let proved = proof.verify_under(&history, &demand).map_err(refused)?;
    if let Some(path) = &args.export_trust {
        let signers = proved.orderers.iter().chain(&proved.peers);
        let signers = signers.map(|one| Ok(one.certificate().clone()));
        let nodes = signers.chain(args.node.iter().map(|path| certificate(path)));
        let trust = Trust::new(&history, &demand, &nodes.collect::<Result<Vec<_>, _>>()?)?;
        save(
            path,
            format!("{}\n", serde_json::to_string_pretty(&trust.stamped())?).as_bytes(),
            true,
        )?;
    }
    let verdict = Verdict::new(&proof, &proved);
    let printed = put(&output.structured(&verdict)?.unwrap_or_else(|| verdict.to_string()));
    // Before an error of printing: a closed pipe counts as success.
    if !verdict.valid {
        return Err(
            format!("the proof holds, but the transaction is invalid: {}", verdict.code).into()
        );
    }
    printed
}

fn certificate(path: &Path) -> Result<Certificate, CommandError> {
    let read = Certificate::from_pem(&String::from_utf8_lossy(&load(path)?));
    Ok(read.map_err(|error| format!("{}: {error}", path.display()))?)
}

/// What a proof proves.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Verdict<'a> {
    valid: bool,
    code: &'static str,
    meaning: &'static str,
    id: &'a str,
    channel: &'a str,
    block: u64,
    index: usize,
    leaves: usize,
    orderers: Vec<String>,
    peers: Vec<String>,
    policies: &'a [String],
    config_sequence: u64,
    /// Absent if the envelope cannot be read.
    transaction: Option<TransactionView>,
}

impl<'a> Verdict<'a> {
    fn new(proof: &'a Proof, proved: &'a Proved) -> Self {
        let names = |all: &[Arc<Identity>]| all.iter().map(ToString::to_string).collect();
        Self {
            valid: proved.code == ValidationCode::Valid,
            code: proved.code.as_str_name(),
            meaning: inspect::explain(proved.code),
            id: &proof.transaction.id,
            channel: &proof.channel,
            block: proof.block.number,
            index: proof.transaction.index,
            leaves: proof.tree.size,
            orderers: names(&proved.orderers),
            peers: names(&proved.peers),
            policies: &proved.policies,
            config_sequence: proved.sequence,
            transaction: inspect::envelope(proof.transaction.envelope.0.clone()).ok(),
        }
    }
}

impl fmt::Display for Verdict<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { code, meaning, channel, block, index, leaves, config_sequence, .. } = self;
        // The id of an invalid transaction is any text of its sender's.
        let id = inspect::printable(self.id);
        match self.valid {
            true => writeln!(f, "proved: transaction {id} is in the ledger and VALID")?,
            false => writeln!(f, "INVALID: transaction {id} is in the ledger, but had no effect")?,
        }
        writeln!(f, "  code      {code}: {meaning}")?;
        writeln!(f, "  place     channel {channel}, block {block}, index {index} of {leaves}")?;
        writeln!(f, "  orderers  {}", self.orderers.join(", "))?;
        writeln!(f, "  peers     {}", self.peers.join(", "))?;
        writeln!(f, "  policy    {}", self.policies.join(", "))?;
        writeln!(f, "  config    sequence {config_sequence}, followed from the genesis block")?;
        self.transaction.iter().try_for_each(|view| write!(f, "\n{view}"))
    }
}
