//! Names in definitions and approvals.

/// The namespace of definitions, and the name of the system chaincode that manages them.
pub const NAMESPACE: &str = weft_protos::names::LIFECYCLE;
/// The prefix of organizations' implicit collections
/// (Fabric: core/chaincode/implicitcollection).
pub const IMPLICIT_COLLECTION: &str = weft_protos::names::IMPLICIT_COLLECTION;
/// The default endorsement plugin.
pub const ENDORSEMENT_PLUGIN: &str = "escc";
/// The default validation plugin.
pub const VALIDATION_PLUGIN: &str = "vscc";
/// The key in a chaincode's namespace with the version for which it has been initialized
/// (Fabric: core/chaincode/chaincode_support.go).
pub const INITIALIZED: &str = "\u{0}\u{10ffff}initialized";

/// The name of an organization's implicit collection.
#[must_use]
pub fn implicit_collection(msp_id: &str) -> String {
    format!("{IMPLICIT_COLLECTION}{msp_id}")
}

/// Whether a definition with this validation plugin has the default rules.
#[must_use]
pub fn is_default_validation(plugin: &str) -> bool {
    plugin.is_empty() || plugin == VALIDATION_PLUGIN
}
