//! What a proposed definition changes, for those who approve it.

use weft_protos::lifecycle::QueryChaincodeDefinitionResult;

use super::definitions::Definition;

/// Every change, one a line, the main thing first.
pub fn of_definition(
    definition: &Definition,
    _committed: Option<&QueryChaincodeDefinitionResult>,
) -> Vec<String> {
    vec![weft_model::text::escaped(&definition.version)]
}
