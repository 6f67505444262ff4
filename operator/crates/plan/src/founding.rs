//! Whether an owner without a channel's genesis block may make one, and whether a block is the right one.
//!
//! Lost state looks like a first start. Only the manifest can tell them apart, and a second ledger of a
//! shared channel's name would acknowledge transactions that the other members never see.

use weft_model::sharing::{Decision, Genesis, Sharing};

/// Why a ledger is not founded, or not used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FoundingError {
    /// Other members may have the ledger already.
    #[error(
        "there is no ledger here, but the manifest lists members that run elsewhere, and a second \
         ledger would fork the channel: if the channel exists, restore a backup; to found a new \
         ledger, set `genesisHash: new` in the spec of the Channel"
    )]
    NoConsent,
    /// The manifest names a ledger that is not here.
    #[error(
        "there is no ledger here, but spec.genesisHash says that it exists: restore a backup; to \
         found another ledger of this name, set `genesisHash: new` in the spec of the Channel"
    )]
    Lost,
    /// The ledger here is not the one that the manifest names.
    #[error(
        "the ledger here has the genesis hash {found}, but spec.genesisHash names {named}: restore \
         a backup of that ledger, or correct the field"
    )]
    Other {
        /// The hash in the manifest.
        named: String,
        /// That of the block here.
        found: String,
    },
}

/// Checks that a founder without a genesis block may make one.
///
/// # Errors
/// [`FoundingError::NoConsent`] and [`FoundingError::Lost`].
pub fn check_consent(sharing: &Sharing) -> Result<(), FoundingError> {
    let admits = |decision: &Decision| matches!(decision, Decision::Admit { .. });
    let lists_others = !sharing.partners.is_empty() || sharing.decisions.iter().any(admits);
    match sharing.genesis {
        Genesis::Exists(_) => Err(FoundingError::Lost),
        Genesis::Unstated if lists_others => Err(FoundingError::NoConsent),
        Genesis::Unstated | Genesis::New => Ok(()),
    }
}

/// Checks that the manifest names no other ledger than the one with this genesis hash.
///
/// # Errors
/// [`FoundingError::Other`].
pub fn check_hash(sharing: &Sharing, found: &str) -> Result<(), FoundingError> {
    match sharing.genesis.hash().filter(|named| *named != found) {
        Some(named) => {
            Err(FoundingError::Other { named: named.to_owned(), found: found.to_owned() })
        }
        None => Ok(()),
    }
}

/// Asks to take back a consent that has been used: it would also cover the next loss of state.
pub fn spent_consent(sharing: &Sharing, hash: &str) -> Option<String> {
    (sharing.genesis == Genesis::New).then(|| {
        format!(
            "replace `genesisHash: new` by `genesisHash: \"{hash}\"`, or a start after a loss of \
             state founds a second ledger"
        )
    })
}

#[cfg(test)]
mod tests {
    use weft_types::MspId;

    use super::*;

    fn alone(genesis: Genesis) -> Sharing {
        Sharing { genesis, ..Sharing::default() }
    }

    fn with_partner(genesis: Genesis) -> Sharing {
        Sharing { partners: [MspId::new("Org2MSP").unwrap()].into(), ..alone(genesis) }
    }

    #[test]
    fn only_a_ledger_with_external_members_needs_consent() {
        assert_eq!(check_consent(&alone(Genesis::Unstated)), Ok(()));
        assert_eq!(check_consent(&with_partner(Genesis::Unstated)), Err(FoundingError::NoConsent));
        assert_eq!(check_consent(&with_partner(Genesis::New)), Ok(()));
    }

    #[test]
    fn a_named_ledger_is_never_founded_and_no_other_is_used() {
        let named = alone(Genesis::Exists("aa".to_owned()));
        assert_eq!(check_consent(&named), Err(FoundingError::Lost));
        assert_eq!(check_hash(&named, "aa"), Ok(()));
        assert!(matches!(check_hash(&named, "bb"), Err(FoundingError::Other { .. })));
        assert_eq!(check_hash(&alone(Genesis::New), "bb"), Ok(()));
    }

    #[test]
    fn a_used_consent_is_to_be_replaced_by_the_hash() {
        assert!(spent_consent(&alone(Genesis::New), "aa").unwrap().contains("\"aa\""));
        assert_eq!(spent_consent(&alone(Genesis::Unstated), "aa"), None);
    }
}
