//! What an organization's approval on the ledger means for a definition and its package. Pure.

use weft_client::lifecycle::Definition;
use weft_plan::collections;
use weft_protos::lifecycle::QueryApprovedChaincodeDefinitionResult;
use weft_protos::lifecycle::chaincode_source::Type;

/// How the peers of a manifest that lags endorse the committed definition, the worst way first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Serving {
    /// They do not endorse it.
    Nothing,
    /// With a package that the manifest no longer has, as after a withdrawn upgrade.
    EarlierPackage,
    /// With the manifest's package.
    WantedPackage,
}

impl Serving {
    /// By an organization's approval for the sequence of the `committed` definition.
    pub(super) fn of(
        approval: Option<&QueryApprovedChaincodeDefinitionResult>,
        committed: &Definition,
        wanted_package: &str,
    ) -> Serving {
        match approval.and_then(|approval| approved_package(approval, committed)) {
            Some(package) if package == wanted_package => Serving::WantedPackage,
            Some(_) => Serving::EarlierPackage,
            None => Serving::Nothing,
        }
    }
}

/// Whether an organization's approval is of this definition, run by this package.
pub(super) fn is_approval_of(
    approved: &QueryApprovedChaincodeDefinitionResult,
    definition: &Definition,
    package_id: &str,
) -> bool {
    approved_package(approved, definition) == Some(package_id)
}

/// The id of the package that an approval names, if it approves this definition.
fn approved_package<'a>(
    approval: &'a QueryApprovedChaincodeDefinitionResult,
    definition: &Definition,
) -> Option<&'a str> {
    let Type::LocalPackage(local) = approval.source.as_ref()?.r#type.as_ref()? else { return None };
    let is_same = approval.version == definition.version
        && approval.validation_parameter == definition.policy
        && approval.init_required == definition.init_required
        && collections::same(approval.collections.as_ref(), definition.collections.as_ref());
    (is_same && !local.package_id.is_empty()).then_some(local.package_id.as_str())
}
