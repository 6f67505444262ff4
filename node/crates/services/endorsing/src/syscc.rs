//! The names of system chaincodes.

use weft_validation::lifecycle::NAMESPACE;

/// The chaincode of channels.
pub const CSCC: &str = "cscc";
/// The chaincode of ledger queries.
pub const QSCC: &str = "qscc";
/// The chaincode of the older lifecycle.
pub const LSCC: &str = "lscc";
/// The version that system chaincodes have in endorsements. Fabric: core/scc/scc.go.
pub const VERSION: &str = "syscc";

/// Whether `chaincode` is a system chaincode.
#[must_use]
pub fn is_system(chaincode: &str) -> bool {
    matches!(chaincode, CSCC | QSCC | LSCC | NAMESPACE)
}

/// Whether `chaincode` reads and writes through a simulation. The queries of the others
/// do not, so their endorsements carry an empty read-write set.
#[must_use]
pub fn simulates(chaincode: &str) -> bool {
    !matches!(chaincode, CSCC | QSCC | LSCC)
}
