//! What a run has changed of a chaincode.

use weft_converge::chaincode::ChaincodeOutcome;

/// What was changed of a chaincode.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChaincodeChanges {
    /// Peers on which their package was installed.
    pub(crate) installed: Vec<String>,
    /// Peers that built its source.
    pub(crate) built: Vec<String>,
    /// MSP ids of organizations that approved.
    pub(crate) approved: Vec<String>,
    /// The sequence that was committed.
    pub(crate) committed: Option<i64>,
    /// Whether a program of it was started.
    pub(crate) started: bool,
    /// The number of processes that its programs were scaled to.
    pub(crate) scaled_to: Option<u32>,
    /// Whether its first call was made.
    pub(crate) initialized: bool,
    /// Organizations for which a certificate of a contract that registers was issued.
    pub(crate) certificates: Vec<String>,
    /// Whether its shared channel does not have the manifest's definition, or has not admitted this
    /// owner.
    pub(crate) waits: bool,
}

impl ChaincodeChanges {
    /// User-facing text.
    pub(crate) fn summary(&self) -> String {
        let mut parts = Vec::new();
        if self.started {
            parts.push("started".to_owned());
        }
        if !self.certificates.is_empty() {
            parts.push(format!("certificates issued for {}", self.certificates.join(", ")));
        }
        if !self.built.is_empty() {
            parts.push(format!("built on {}", self.built.join(", ")));
        }
        if !self.installed.is_empty() {
            parts.push(format!("installed on {}", self.installed.join(", ")));
        }
        if !self.approved.is_empty() {
            parts.push(format!("approved by {}", self.approved.join(", ")));
        }
        if let Some(sequence) = self.committed {
            parts.push(format!("committed as sequence {sequence}"));
        }
        if let Some(replicas) = self.scaled_to {
            parts.push(format!("scaled to {replicas}"));
        }
        if self.initialized {
            parts.push("initialized".to_owned());
        }
        if self.waits {
            parts.push("waits".to_owned());
        }
        if parts.is_empty() { "unchanged".to_owned() } else { parts.join("; ") }
    }

    pub(crate) fn add(&mut self, outcome: &ChaincodeOutcome) {
        self.installed.extend(outcome.newly_installed.iter().cloned());
        self.approved.extend(outcome.newly_approved.iter().cloned());
        self.committed = outcome.newly_committed.or(self.committed);
    }
}
