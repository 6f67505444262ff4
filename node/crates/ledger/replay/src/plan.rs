//! What a replay runs.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use weft_types::BlockNumber;

/// A replay.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// The chaincode whose transactions are replayed.
    pub chaincode: String,
    /// Its contract, and those that call it or that it calls.
    pub contracts: Vec<Contract>,
    /// The blocks whose transactions are replayed.
    pub blocks: RangeInclusive<BlockNumber>,
    /// The only transaction that is replayed.
    pub tx_id: Option<String>,
    /// Functions that are not run.
    pub skipped: Vec<String>,
    /// Words of the contracts' sources, which may be keys of transient data.
    pub words: Vec<String>,
    /// The `host:port` at which contracts may register.
    pub listen: String,
    /// Whether a person steps through the contract, so that nothing has a time limit or runs twice.
    pub is_debugged: bool,
    /// Whether the output of contracts goes to standard error.
    pub shows_output: bool,
    /// Whether contracts see their state as on CouchDB.
    pub imitates_couchdb: bool,
    /// A directory for temporary files.
    pub directory: PathBuf,
}

/// A contract of a replay.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Contract {
    /// The name of its chaincode.
    pub chaincode: String,
    /// The file of a package with its indexes, and the address at which it may serve.
    pub package: PathBuf,
    /// How it starts; `None` if the user starts it.
    pub launch: Option<Launch>,
}

/// The command of a contract.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Launch {
    /// The program.
    pub program: PathBuf,
    /// Its arguments.
    pub arguments: Vec<String>,
    /// Where it runs.
    pub directory: PathBuf,
    /// What it gets beside the user's environment. A later variable wins.
    pub variables: Vec<(String, String)>,
}

impl Plan {
    /// The file that gets the [`Report`](crate::Report), as JSON.
    #[must_use]
    pub fn report_file(&self) -> PathBuf {
        self.directory.join("report.json")
    }

    /// Whether it has the contract of a chaincode.
    #[must_use]
    pub fn has_contract(&self, chaincode: &str) -> bool {
        self.contracts.iter().any(|contract| contract.chaincode == chaincode)
    }

    /// Whether a function is not run. Fabric's contract libraries also take `CONTRACT:FUNCTION`.
    #[must_use]
    pub fn skips(&self, function: &str) -> bool {
        let bare = function.rsplit(':').next().unwrap_or(function);
        self.skipped.iter().any(|name| name == function || name == bare)
    }
}
