//! Reserved names of the protocol.

/// The namespace, and system chaincode, that holds the definitions of chaincodes.
pub const LIFECYCLE: &str = "_lifecycle";

/// Prefix of the name of an organization's implicit collection, followed by its MSP id. Every
/// chaincode has one for every organization, without a definition.
pub const IMPLICIT_COLLECTION: &str = "_implicit_org_";
