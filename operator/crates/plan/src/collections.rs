//! Pure: the collections of a chaincode as a definition has them, and which changes of them a
//! channel allows (Fabric: core/chaincode/lifecycle/scc.go, validateCollectionConfigs).

use std::collections::BTreeMap;

use weft_model::{self as model, Collection};
use weft_protos::peer::collection_config::Payload;
use weft_protos::peer::collection_policy_config::Payload as Members;
use weft_protos::peer::{
    CollectionConfig, CollectionConfigPackage, CollectionPolicyConfig, StaticCollectionConfig,
};

use crate::chaincode::application_policy;
use crate::error::PlanError;

/// The collections of a definition; `None` when there are none.
///
/// # Errors
/// [`PlanError::Chaincode`] when the text of a policy does not parse.
pub fn package(chaincode: &model::Chaincode) -> Result<Option<CollectionConfigPackage>, PlanError> {
    let config = |(index, collection)| {
        let payload = Payload::StaticCollectionConfig(encoded(chaincode, index, collection)?);
        Ok(CollectionConfig { payload: Some(payload) })
    };
    let all = chaincode.collections.iter().enumerate().map(config);
    let config = all.collect::<Result<Vec<_>, PlanError>>()?;
    Ok((!config.is_empty()).then_some(CollectionConfigPackage { config }))
}

fn encoded(
    chaincode: &model::Chaincode,
    index: usize,
    collection: &Collection,
) -> Result<StaticCollectionConfig, PlanError> {
    let field = format!("spec.collections[{index}].endorsementPolicy");
    let endorsement = collection.endorsement.as_ref();
    let endorsement = endorsement.map(|policy| application_policy(chaincode, &field, policy));
    let members = Members::SignaturePolicy(collection.members.clone());
    Ok(StaticCollectionConfig {
        name: collection.name.clone(),
        member_orgs_policy: Some(CollectionPolicyConfig { payload: Some(members) }),
        required_peer_count: collection.required_peers,
        maximum_peer_count: collection.maximum_peers,
        block_to_live: collection.block_to_live,
        member_only_read: collection.member_only_read,
        member_only_write: collection.member_only_write,
        endorsement_policy: endorsement.transpose()?,
    })
}

/// Whether both define the same collections, in whichever order.
pub fn same(
    one: Option<&CollectionConfigPackage>,
    other: Option<&CollectionConfigPackage>,
) -> bool {
    by_name(one) == by_name(other)
}

/// The collections of a definition, by name.
pub(crate) fn by_name(
    package: Option<&CollectionConfigPackage>,
) -> BTreeMap<&str, &StaticCollectionConfig> {
    let configs = package.into_iter().flat_map(|package| &package.config);
    let payloads = configs.filter_map(|config| config.payload.as_ref());
    payloads.map(|Payload::StaticCollectionConfig(one)| (one.name.as_str(), one)).collect()
}

/// Checks that peers accept a change: a collection stays, and so does its `blockToLive`.
///
/// # Errors
/// [`PlanError::Chaincode`] naming the field and the value that it must have.
pub fn check_kept(
    chaincode: &str,
    wanted: Option<&CollectionConfigPackage>,
    committed: Option<&CollectionConfigPackage>,
) -> Result<(), PlanError> {
    let wanted = by_name(wanted);
    for (name, before) in by_name(committed) {
        let what = match wanted.get(name) {
            None => format!(
                "spec.collections: {name:?} is committed on the channel and cannot be removed; \
                 put it back, with blockToLive {}",
                before.block_to_live
            ),
            Some(after) if after.block_to_live != before.block_to_live => format!(
                "spec.collections: blockToLive of {name:?} is {} on the channel and cannot be \
                 changed to {}",
                before.block_to_live, after.block_to_live
            ),
            Some(_) => continue,
        };
        return Err(PlanError::Chaincode { chaincode: chaincode.to_owned(), what });
    }
    Ok(())
}
