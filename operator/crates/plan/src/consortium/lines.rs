//! The lines that bring a manifest up to the ledger.

use weft_config::Bundle;
use weft_model::channel_config::DesiredChannel;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;

use super::settings::Setting;

/// What to change in the manifest for each of these settings, a line each.
pub fn of_settings(_bundle: &Bundle, _desired: &DesiredChannel, behind: &[Setting]) -> Vec<String> {
    behind.iter().map(Setting::name).collect()
}

/// What to change in a `Chaincode`, a line each.
pub fn of_definition(
    _chaincode: &weft_model::Chaincode,
    committed: &QueryChaincodeDefinitionResult,
) -> Vec<String> {
    vec![committed.version.clone()]
}
