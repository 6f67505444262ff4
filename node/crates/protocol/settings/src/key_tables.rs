//! `limits.keyTables` for the programs that verify signatures and have no settings that users write.

use std::collections::BTreeMap;
use std::ffi::OsString;

use crate::{Limits, SettingsError};

/// The setting's path.
pub const PATH: &str = "limits.keyTables";
/// The variable that overrides it.
pub const VARIABLE: &str = "WEFT_LIMITS_KEY_TABLES";

/// The limit that the value of [`VARIABLE`] sets, or else the default.
///
/// # Errors
/// [`SettingsError::Override`]: a mistyped value must not leave the tables on.
pub fn limit(value: Option<OsString>) -> Result<usize, SettingsError> {
    let Some(value) = value else { return Ok(Limits::default().key_tables) };
    weft_yaml::from_str(&value.to_string_lossy()).map_err(|source| SettingsError::Override {
        variable: VARIABLE.to_owned(),
        path: PATH.to_owned(),
        source,
    })
}

/// The limit in a manifest's overrides for a group of nodes, which the group's CA server shares.
/// A value that the nodes refuse allows no tables.
#[must_use]
pub fn limit_of_group(overrides: &BTreeMap<String, String>) -> usize {
    limit(overrides.get(PATH).map(OsString::from)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{PeerSettings, override_names};

    #[test]
    fn the_variable_of_nodes_sets_the_limit_and_must_be_a_number() {
        assert!(override_names::<PeerSettings>().contains(&(VARIABLE.into(), PATH.into())));
        assert_eq!(limit(None).unwrap(), 256);
        assert_eq!(limit(Some("0".into())).unwrap(), 0);
        for mistyped in ["off", "-1"] {
            assert!(limit(Some(mistyped.into())).unwrap_err().to_string().contains(VARIABLE));
        }
    }
}
