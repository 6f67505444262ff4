//! What a build leaves for the start of its contract.

use serde::{Deserialize, Serialize};

use crate::recipe::Inner;

/// The directory with the result of a build.
pub(crate) const OUTPUT: &str = "output";
/// In the output: the program of a Go contract.
pub(crate) const GO_PROGRAM: &str = "chaincode";
/// In the output: the command line of Fabric's library for Node.
pub(crate) const NODE_SHIM: &str = "node_modules/.bin/fabric-chaincode-node";
/// In the output: a jar with all dependencies.
pub(crate) const JAVA_JAR: &str = "chaincode.jar";
/// The class of Fabric's library that starts a contract in several jars.
pub(crate) const JAVA_MAIN_CLASS: &str = "org.hyperledger.fabric.contract.ContractRouter";

/// How the result of a build starts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Start {
    Go,
    Npm,
    NodeShim,
    /// A Node project in a directory of the output: by the command line `shim`, or else by npm.
    NodeInside {
        directory: Inner,
        shim: Option<Inner>,
    },
    JavaJar,
    JavaClassPath,
    /// By the external builder of this name, or by someone else if it released an address.
    External(String),
}
