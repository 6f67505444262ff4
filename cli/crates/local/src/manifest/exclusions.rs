//! Finds entries of `gateway.hotKeyExclusions` that exclude nothing. A chaincode may be deployed
//! without the manifest, so they are reported and not refused.

use std::collections::BTreeSet;

use weft_model::Network;

use super::owners::own_organizations;

const SETTING: &str = "gateway.hotKeyExclusions";

/// A note for each entry that names no chaincode of the manifest.
pub(crate) fn unmatched_exclusions(network: &Network) -> Vec<String> {
    let mut known = BTreeSet::new();
    for channel in &network.channels {
        for chaincode in &channel.chaincodes {
            known.insert(chaincode.name.clone());
            known.insert(format!("{}.{}", channel.id, chaincode.name));
        }
    }
    let mut notes = Vec::new();
    for organization in own_organizations(network) {
        let Some(entries) = organization.node.config.get(SETTING) else { continue };
        for entry in entries.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            if !known.contains(entry) {
                notes.push(format!(
                    "organization {}: {SETTING} lists {entry:?}, which is no chaincode of the \
                     manifest; a contract that is not listed still takes turns",
                    organization.name
                ));
            }
        }
    }
    notes
}

#[cfg(test)]
mod tests {
    use weft_model::manifest::Manifest;

    use super::*;

    #[test]
    fn an_entry_that_names_no_chaincode_gets_a_note() {
        let manifest = Manifest::parse(include_str!("../../../../../examples/basic.yaml")).unwrap();
        let mut network = weft_model::validate(&manifest).unwrap().remove(0);
        let entries = "asset, supply.asset, assets, other.asset,";
        network.organizations[0].node.config.insert(SETTING.to_owned(), entries.to_owned());
        let notes = unmatched_exclusions(&network);
        assert_eq!(notes.len(), 2, "{notes:?}");
        assert!(notes[0].contains(r#""assets""#), "{notes:?}");
        assert!(notes[1].contains(r#""other.asset""#), "{notes:?}");
    }
}
