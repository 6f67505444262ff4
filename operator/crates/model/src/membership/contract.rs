//! A committed definition, as a `Chaincode` spells it.

use serde::{Deserialize, Serialize};
use weft_api::CollectionSpec;
use weft_msp::policy::application::{ApplicationPolicy, DEFAULT_ENDORSEMENT};
use weft_msp::policy::dsl;
use weft_protos::common::SignaturePolicyEnvelope;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_protos::peer::CollectionConfig;
use weft_protos::peer::collection_config::Payload;
use weft_protos::peer::collection_policy_config::Payload as Members;

/// What the members have agreed on about a contract. Its program is each member's own choice, so an
/// invitation cannot name one.
#[derive(Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Contract {
    /// Its name on the channel.
    pub name: String,
    /// Its version.
    pub version: String,
    /// Who must endorse, unless that is the channel's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endorsement_policy: Option<String>,
    /// Whether `Init` comes first.
    #[serde(default)]
    pub init_required: bool,
    /// Its collections, each with its members as a policy.
    #[serde(default)]
    pub collections: Vec<CollectionSpec>,
}

impl Contract {
    /// The contract of a definition; `None` if no `Chaincode` has exactly its policies.
    pub fn of(name: &str, committed: &QueryChaincodeDefinitionResult) -> Option<Contract> {
        let policy = ApplicationPolicy::decode(committed.validation_parameter.clone()).ok()?;
        let collections = committed.collections.iter().flat_map(|package| &package.config);
        Some(Contract {
            name: name.to_owned(),
            version: committed.version.clone(),
            endorsement_policy: Some(policy_text(policy)?)
                .filter(|text| text != DEFAULT_ENDORSEMENT),
            init_required: committed.init_required,
            collections: collections.map(collection).collect::<Option<_>>()?,
        })
    }
}

fn collection(config: &CollectionConfig) -> Option<CollectionSpec> {
    let Payload::StaticCollectionConfig(found) = config.payload.as_ref()?;
    let Members::SignaturePolicy(members) = found.member_orgs_policy.as_ref()?.payload.as_ref()?;
    let endorsement_policy = match &found.endorsement_policy {
        Some(policy) => Some(policy_text(ApplicationPolicy::try_from(policy.clone()).ok()?)?),
        None => None,
    };
    Some(CollectionSpec {
        name: found.name.clone(),
        organizations: None,
        policy: Some(signature_text(members)?),
        required_peer_count: u32::try_from(found.required_peer_count).ok()?,
        max_peer_count: Some(u32::try_from(found.maximum_peer_count).ok()?),
        block_to_live: found.block_to_live,
        member_only_read: found.member_only_read,
        member_only_write: found.member_only_write,
        endorsement_policy,
    })
}

fn policy_text(policy: ApplicationPolicy) -> Option<String> {
    match policy {
        ApplicationPolicy::ChannelReference(path) => Some(path),
        ApplicationPolicy::Signature(envelope) => signature_text(&envelope),
    }
}

/// Approvals are of the very bytes, so the text must parse to the same policy.
fn signature_text(policy: &SignaturePolicyEnvelope) -> Option<String> {
    let text = dsl::format(policy).ok()?;
    dsl::parse(&text).is_ok_and(|parsed| parsed == *policy).then_some(text)
}
