//! A transaction with what its bytes do not say in words: the meaning of its code, the contract that
//! it defined, the endorsement that it lacked, and the write into a range that it read.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as _;
use schemars::JsonSchema;
use serde::Serialize;
use weft_client::inspect;
use weft_index::read::{Conflict, Transaction, TransactionDetail};
use weft_index::{IndexError, Position, Reader};
use weft_protos::common::Envelope;
use weft_protos::lifecycle::{
    ApproveChaincodeDefinitionForMyOrgArgs, CommitChaincodeDefinitionArgs, chaincode_source,
};
use weft_protos::names::LIFECYCLE;
use weft_types::{ParsedEnvelope, Signer as _, ValidationCode};
use weft_validation::lifecycle::Definition;

use super::contracts::{self, ANSWER_TIMEOUT, Collection};
use super::disclosure;
use super::endorsement::{Endorsed, EndorsementFailure, Past};
use super::ledger::{self, Accesses};
use super::parameters::Answer;
use crate::scope::Scope;

/// The most written keys whose policies are looked up.
const MAX_KEYS: usize = 1000;

const NOT_SHOWN: &str = "the console did not find the write: blocks may be missing, a private key may \
    have expired, or the search has reached its limit of keys or of time";

/// A transaction with what it read and wrote.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TransactionDetail")]
pub(crate) struct Explained {
    #[serde(flatten)]
    pub detail: TransactionDetail,
    /// Its validation code in words.
    pub meaning: &'static str,
    /// What an approval or a commit of a contract defined, or tried to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub definition: Option<StatedDefinition>,
    /// For `ENDORSEMENT_POLICY_FAILURE`, whose endorsement was missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endorsement: Option<EndorsementFailure>,
    /// Why a conflict has no `conflict`.
    #[serde(rename = "conflictUnknown", skip_serializing_if = "Option::is_none")]
    pub conflict_unknown: Option<String>,
}

/// What a transaction does with a definition.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LifecycleAction {
    Approve,
    Commit,
}

/// The definition in an approval or a commit.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StatedDefinition {
    /// What the transaction does with it.
    pub action: LifecycleAction,
    /// The contract.
    pub name: String,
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
    /// The package that the approving organization runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub package_id: Option<String>,
}

pub(crate) async fn transaction(scope: Scope, wanted: Accesses) -> Answer<Explained> {
    let mut detail = ledger::transaction(scope.clone(), wanted).await?;
    let code = ValidationCode::from_str_name(&detail.transaction.code);
    let endorsement = match code {
        Some(ValidationCode::EndorsementPolicyFailure) => {
            Some(endorsement(&scope, &detail.transaction).await?)
        }
        _ => None,
    };
    let conflict = match code {
        Some(ValidationCode::MvccReadConflict) => {
            Some(detail.conflict.take().ok_or(NOT_SHOWN.into()))
        }
        Some(ValidationCode::PhantomReadConflict) => {
            Some(phantom(&scope, &detail.transaction).await?)
        }
        _ => None,
    };
    detail.conflict = conflict.clone().and_then(Result::ok);
    Ok(Explained {
        conflict_unknown: conflict.and_then(Result::err),
        meaning: inspect::explain(code.unwrap_or(ValidationCode::InvalidOtherReason)),
        definition: definition(&detail.transaction),
        endorsement,
        detail,
    })
}

pub(crate) fn definition(transaction: &Transaction) -> Option<StatedDefinition> {
    transaction.chaincode.as_ref().filter(|name| *name == LIFECYCLE)?;
    let encoded = Bytes::from(transaction.arguments.first()?.bytes());
    let (action, source, Definition { name, sequence, parameters }) =
        match transaction.function.as_deref()? {
            "ApproveChaincodeDefinitionForMyOrg" => {
                let mut approval = ApproveChaincodeDefinitionForMyOrgArgs::decode(encoded).ok()?;
                (LifecycleAction::Approve, approval.source.take(), approval.into())
            }
            "CommitChaincodeDefinition" => {
                let commit = CommitChaincodeDefinitionArgs::decode(encoded).ok()?;
                (LifecycleAction::Commit, None, commit.into())
            }
            _ => return None,
        };
    let package_id = match source.and_then(|source| source.r#type) {
        Some(chaincode_source::Type::LocalPackage(package)) => Some(package.package_id),
        _ => None,
    };
    Some(StatedDefinition {
        action,
        name,
        sequence,
        version: parameters.version,
        endorsement_policy: contracts::policy_text(parameters.validation_parameter),
        init_required: parameters.init_required,
        collections: contracts::collections(parameters.collections),
        package_id,
    })
}

/// The index has the writes of that time, and only a peer has the results of the ranges.
async fn phantom(scope: &Scope, transaction: &Transaction) -> Answer<Result<Conflict, String>> {
    let suite = scope.network.reader.signer.suite();
    let raw = match fetch(scope, transaction).await {
        Ok(raw) => raw,
        Err(reason) => return Ok(Err(reason)),
    };
    let envelope = Envelope::decode(raw).unwrap_or_default();
    let set = disclosure::rwset(&envelope, suite)?;
    let at = transaction.at;
    let found = scope.read(move |reader| reader.winner_of_ranges(suite, &set, at)).await?;
    Ok(found.ok_or_else(|| NOT_SHOWN.to_owned()))
}

/// The index has the policies of that time, and only a peer has the signatures.
async fn endorsement(scope: &Scope, transaction: &Transaction) -> Answer<EndorsementFailure> {
    let at = transaction.at;
    let before = at.block.saturating_sub(1);
    let config = scope.read(move |reader| {
        Ok(if reader.config_gap(before)?.is_none() { reader.config_at(before)? } else { None })
    });
    let Some((_, bundle)) = config.await? else {
        return Ok(EndorsementFailure::unknown("the index lacks the config of that block"));
    };
    let raw = match fetch(scope, transaction).await {
        Ok(raw) => raw,
        Err(reason) => return Ok(EndorsementFailure::unknown(reason)),
    };
    let explain = move |reader: &mut Reader<'_>| match Endorsed::read(bundle, raw) {
        Some(endorsed) => explain(reader, &endorsed, at),
        None => Ok(EndorsementFailure::unknown("the transaction cannot be read")),
    };
    scope.read(explain).await
}

/// A transaction's bytes from a peer, or why none gave them.
async fn fetch(scope: &Scope, Transaction { at, id, .. }: &Transaction) -> Result<Bytes, String> {
    let channel = &scope.channel.id;
    let reader = &scope.network.reader;
    let ask = |peer: weft_client::Peer| async move { peer.block(channel, at.block).await };
    let block = scope.ask(reader, ANSWER_TIMEOUT, ask).await;
    let block = block.map_err(|problem| format!("no peer gave its block ({})", problem.detail))?;
    let is_wanted = |raw: &Bytes| {
        let envelope = ParsedEnvelope::parse(raw.clone());
        envelope.is_ok_and(|one| one.header().tx_id_text(reader.signer.suite()) == *id)
    };
    let raw = block.data.unwrap_or_default().data.into_iter().nth(at.position as usize);
    raw.filter(is_wanted).ok_or_else(|| "the peer's block has another transaction".to_owned())
}

fn explain(
    reader: &mut Reader<'_>,
    endorsed: &Endorsed,
    at: Position,
) -> Result<EndorsementFailure, IndexError> {
    if endorsed.keys.len() > MAX_KEYS {
        return Ok(EndorsementFailure::unknown(format!("it writes more than {MAX_KEYS} keys")));
    }
    let mut definitions = BTreeMap::new();
    for name in endorsed.chaincodes.iter().filter(|name| *name != LIFECYCLE) {
        if let Some(gap) = reader.gaps_of(name)?.iter().find(|gap| gap.first_block < at.block) {
            return Ok(EndorsementFailure::unknown(format!(
                "the index lacks the blocks {} to {}, which may have set policies",
                gap.first_block, gap.last_block
            )));
        }
        match reader.definition_before(name, at.block)? {
            Ok(found) => definitions.extend(found.map(|definition| (name.clone(), definition))),
            Err(reason) => return Ok(EndorsementFailure::unknown(reason)),
        }
    }
    let key_policies = endorsed.keys.iter().map(|(space, key)| reader.key_policy(space, key, at));
    let key_policies = key_policies.collect::<Result<_, _>>()?;
    Ok(endorsed.explain(&Past { definitions, key_policies }))
}
