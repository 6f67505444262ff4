//! Chaincode definitions, as a peer has them, and the approvals of their next sequences.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _};
use prost::Message as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_client::lifecycle;
use weft_index::read::{Page, Space};
use weft_index::{IndexError, Reader};
use weft_msp::policy::application::{ApplicationPolicy, DEFAULT_ENDORSEMENT};
use weft_msp::policy::dsl;
use weft_protos::lifecycle::{QueryChaincodeDefinitionResult, QueryChaincodeDefinitionsResult};
use weft_protos::names::LIFECYCLE;
use weft_protos::peer::{CollectionConfigPackage, collection_config, collection_policy_config};
use weft_validation::lifecycle::layout;

use super::endorsement::describe;
use super::parameters::{Answer, Nothing};
use crate::problem::Problem;
use crate::running::{ContractAtPeer, Contracts, Running};
use crate::scope::Scope;

pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
const ASKED_AT_ONCE: usize = 8;
/// How long the first request waits to learn where the contracts run.
const FIRST_PROBE_TIMEOUT: Duration = Duration::from_secs(12);

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneContract {
    /// The contract's name.
    pub chaincode: String,
}

/// A contract that is defined on the channel, or is being approved.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Contract {
    /// Its name.
    pub name: String,
    /// Its committed definition; `null` before the first one.
    pub definition: Option<Definition>,
    /// The different definitions that organizations have approved for the next sequence.
    pub proposed: Vec<Definition>,
    /// Whether its calls can be endorsed, as of up to 20 seconds ago.
    pub running: Running,
    /// How it is at each peer that was asked.
    pub peers: Vec<ContractAtPeer>,
}

/// A chaincode definition.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Definition {
    /// Its number, from 1.
    pub sequence: i64,
    /// The contract's version.
    pub version: String,
    /// A signature policy, or the path of a policy in the channel's config.
    pub endorsement_policy: String,
    /// Whether a first call must initialize the contract.
    pub init_required: bool,
    /// Its collections of private data.
    pub collections: Vec<Collection>,
    /// The organizations that have approved exactly this definition.
    pub approved: Vec<String>,
    /// The members that have not.
    pub missing: Vec<String>,
}

/// A collection of private data.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Collection {
    /// Its name.
    pub name: String,
    /// The policy that names its members.
    pub members: String,
    /// The blocks after which its values expire; 0 for never.
    pub block_to_live: u64,
    /// The endorsement policy of its keys, if it is not the contract's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endorsement_policy: Option<String>,
}

/// An index of rich queries at a peer.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Index {
    /// Its design document and its name.
    pub name: String,
    /// Its collection; empty for the public state.
    pub collection: String,
    /// Its fields.
    pub fields: Vec<String>,
    /// Whether it is built.
    pub is_complete: bool,
}

pub(crate) async fn contracts(scope: Scope, _: Nothing) -> Answer<Page<Contract>> {
    let id = &scope.channel.id;
    let list = |peer: weft_client::Peer| async move {
        peer.call(Some(id), LIFECYCLE, "QueryChaincodeDefinitions", Bytes::new()).await
    };
    let answer = scope.ask(&scope.network.reader, ANSWER_TIMEOUT, list).await?;
    let defined = QueryChaincodeDefinitionsResult::decode(answer).map_err(Problem::internal)?;
    let mut names: BTreeSet<String> =
        defined.chaincode_definitions.into_iter().map(|one| one.name).collect();
    let approved = scope.read(|reader| reader.with_gaps(None, Reader::approved_chaincodes));
    let (approved, gaps) = approved.await?;
    scope.allow_gap(gaps.first().copied())?;
    names.extend(approved);
    let asked: Vec<_> = names.into_iter().map(|name| find(scope.clone(), name)).collect();
    Ok(Page::whole(futures::stream::iter(asked).buffered(ASKED_AT_ONCE).try_collect().await?))
}

pub(crate) async fn contract(
    scope: Scope,
    OneContract { chaincode }: OneContract,
) -> Answer<Contract> {
    let found = find(scope, chaincode).await?;
    let exists = found.definition.is_some() || !found.proposed.is_empty();
    exists.then_some(found).ok_or_else(|| Problem::not_found("contract"))
}

/// Only Weft's peers list them, and only to their administrators.
pub(crate) async fn indexes(
    scope: Scope,
    OneContract { chaincode }: OneContract,
) -> Answer<Page<Index>> {
    let id = &scope.channel.id;
    let name = chaincode.as_str();
    let list = scope.ask(&scope.network.reader, ANSWER_TIMEOUT, |peer| async move {
        peer.indexes(id, Some(name)).await
    });
    let indexes = list.await?.indexes.into_iter().map(|status| {
        let index = status.index.unwrap_or_default();
        let name = format!("{}/{}", index.design_document, index.name);
        Index {
            name,
            collection: status.collection,
            fields: index.fields,
            is_complete: status.is_complete,
        }
    });
    Ok(Page::whole(indexes.collect()))
}

pub(super) async fn committed(
    scope: &Scope,
    name: &str,
) -> Answer<Option<QueryChaincodeDefinitionResult>> {
    let id = &scope.channel.id;
    scope
        .ask(&scope.network.reader, ANSWER_TIMEOUT, |peer| async move {
            lifecycle::committed(&peer, id, name).await
        })
        .await
}

async fn find(scope: Scope, name: String) -> Answer<Contract> {
    let definition = committed(&scope, &name).await?.map(|found| {
        let parameters = lifecycle::Definition {
            name: name.clone(),
            version: found.version,
            sequence: found.sequence,
            policy: found.validation_parameter,
            init_required: found.init_required,
            collections: found.collections,
        };
        Definition::new(parameters, found.approvals)
    });
    let next = definition.as_ref().map_or(1, |current| current.sequence + 1);
    let proposed = proposed(&scope, name.clone(), next).await?;
    let found = running(&scope).await.get(&name).cloned().unwrap_or_default();
    Ok(Contract { name, definition, proposed, running: found.running, peers: found.peers })
}

/// Where the contracts ran when the peers were last asked.
pub(super) async fn running(scope: &Scope) -> Arc<Contracts> {
    let mut results = scope.channel.contracts.subscribe();
    let _ = tokio::time::timeout(FIRST_PROBE_TIMEOUT, results.wait_for(Option::is_some)).await;
    results.borrow().clone().unwrap_or_default()
}

/// The block of a contract's last commit that the index has. The next sequence is approved after it.
fn last_commit(reader: &mut Reader<'_>, name: &str) -> Result<Option<u64>, IndexError> {
    let space = Space { chaincode: LIFECYCLE.to_owned(), collection: None };
    let key = layout::field_key(layout::NAMESPACES, name, layout::SEQUENCE);
    Ok(reader.key(&space, &key)?.map(|entry| entry.at.block))
}

/// The index knows what was approved, and a peer knows which approvals match it.
async fn proposed(scope: &Scope, name: String, sequence: i64) -> Answer<Vec<Definition>> {
    let mut found: Vec<Definition> = Vec::new();
    let read = move |reader: &mut Reader<'_>| {
        Ok((last_commit(reader, &name)?, reader.approvals(&name, sequence)?))
    };
    let ((commit, approvals), gaps) = scope.read(|reader| reader.with_gaps(None, read)).await?;
    scope.allow_gap(gaps.into_iter().find(|gap| Some(gap.last_block) > commit))?;
    for approval in approvals {
        if found.iter().any(|known| known.approved.contains(&approval.msp_id)) {
            continue;
        }
        let parameters = lifecycle::Definition {
            name: approval.definition.name,
            version: approval.definition.version,
            sequence,
            policy: approval.definition.validation_parameter,
            init_required: approval.definition.init_required,
            collections: approval.definition.collections,
        };
        let id = &scope.channel.id;
        let asked = &parameters;
        let readiness = |peer| async move { lifecycle::readiness(&peer, id, asked).await };
        let approvals = scope.ask(&scope.network.reader, ANSWER_TIMEOUT, readiness).await?;
        found.push(Definition::new(parameters, approvals));
    }
    Ok(found)
}

impl Definition {
    fn new(parameters: lifecycle::Definition, approvals: BTreeMap<String, bool>) -> Self {
        let those = |wanted: bool| {
            let matching = approvals.iter().filter(|(_, has_approved)| **has_approved == wanted);
            matching.map(|(msp_id, _)| msp_id.clone()).collect()
        };
        Self {
            sequence: parameters.sequence,
            version: parameters.version,
            endorsement_policy: policy_text(parameters.policy),
            init_required: parameters.init_required,
            collections: collections(parameters.collections.unwrap_or_default()),
            approved: those(true),
            missing: those(false),
        }
    }
}

pub(super) fn policy_text(encoded: Bytes) -> String {
    ApplicationPolicy::decode(encoded).map_or_else(|_| DEFAULT_ENDORSEMENT.to_owned(), describe)
}

pub(super) fn collections(package: CollectionConfigPackage) -> Vec<Collection> {
    let collection = |collection_config::Payload::StaticCollectionConfig(config)| {
        let policy = config.member_orgs_policy.and_then(|policy| policy.payload);
        let members = policy.map(|collection_policy_config::Payload::SignaturePolicy(policy)| {
            dsl::describe(&policy)
        });
        let own = config.endorsement_policy.and_then(|own| ApplicationPolicy::try_from(own).ok());
        Collection {
            endorsement_policy: own.map(describe),
            name: config.name,
            members: members.unwrap_or_default(),
            block_to_live: config.block_to_live,
        }
    };
    package.config.into_iter().filter_map(|config| config.payload).map(collection).collect()
}
