//! A transaction's proof: the file that `weft proof tx` writes.

use std::time::Duration;

use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};
use weft_base::report;
use weft_proof::{Demand, Proof};

use super::ledger::OneTransaction;
use super::parameters::Answer;
use crate::gather::{GatherError, Gatherer};
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// Longer than the wait for an organization that does not answer, so that the others may suffice.
const TIMEOUT: Duration = Duration::from_secs(50);

/// Evidence that a transaction is in the ledger, which `weft verify-proof` checks offline.
#[derive(JsonSchema)]
pub(crate) struct ProofFile(#[schemars(with = "serde_json::Map<String, serde_json::Value>")] Proof);

impl Serialize for ProofFile {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.stamped().serialize(serializer)
    }
}

pub(crate) async fn proof(scope: Scope, wanted: OneTransaction) -> Answer<ProofFile> {
    let found = scope.find(move |reader| reader.transaction(&wanted.transaction)).await?;
    let Some(transaction) = found else {
        return Err(scope.missing("transaction").await);
    };
    if transaction.id.is_empty() {
        return Err(Problem::new(Kind::Refused, "peers prove only a transaction that has an id"));
    }
    // It asks every organization, and holds all config blocks.
    let _permit = scope.open_stream()?;
    let late = || Problem::new(Kind::Unavailable, "the peers gave no proof in time");
    let gathered = tokio::time::timeout(TIMEOUT, gather(&scope, &transaction.id)).await;
    let proof = gathered.map_err(|_| late())??;
    let at = transaction.at;
    if (proof.block.number, proof.transaction.index as u64) != (at.block, at.position) {
        let detail = "an earlier transaction has the same id, and peers prove only that one";
        return Err(Problem::new(Kind::Refused, detail));
    }
    Ok(ProofFile(proof))
}

/// Asks through the organization's peers in turn, until one answers.
async fn gather(scope: &Scope, id: &str) -> Answer<Proof> {
    let reader = &scope.network.reader;
    let mut failure = Problem::new(Kind::Unavailable, "the profile has no peer of this channel");
    for node in scope.channel.peers(&scope.network, true) {
        let Some(peer) = reader.peer(node) else { continue };
        let absent = Mutex::new(Vec::new());
        let gatherer = Gatherer {
            peer,
            channel: &scope.channel.id,
            msp_id: reader.signer.msp_id().as_str(),
            describe: &|error| report(&error),
            on_absent: &|msp_id, error| {
                let is_lasting = matches!(error, GatherError::NoTrees);
                let text = format!("; no statement of {msp_id}: {}", report(error));
                absent.lock().push((is_lasting, text));
            },
        };
        let error = match gatherer.proof(id, &Demand::default()).await {
            Ok((proof, _)) => return Ok(proof),
            Err(error) => error,
        };
        let (are_lasting, reasons): (Vec<bool>, String) = absent.lock().drain(..).unzip();
        let is_lasting = matches!(error, GatherError::Peer { is_refusal: true, .. })
            || (!are_lasting.is_empty() && !are_lasting.contains(&false));
        let kind = if is_lasting { Kind::Refused } else { Kind::Unavailable };
        failure = Problem::new(kind, report(&error) + &reasons);
        if !matches!(error, GatherError::Peer { is_refusal: false, .. }) {
            break;
        }
    }
    Err(failure)
}
