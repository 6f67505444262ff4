//! A transaction with what its bytes do not say in words: the meaning of its code, the contract that
//! it defined, and the endorsement that it lacked.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use prost::Message as _;
use schemars::JsonSchema;
use serde::Serialize;
use weft_base::report;
use weft_client::inspect;
use weft_index::read::{Space, Transaction, TransactionDetail};
use weft_index::{Data, IndexError, Position, Reader};
use weft_protos::lifecycle::{
    ApproveChaincodeDefinitionForMyOrgArgs, CommitChaincodeDefinitionArgs, chaincode_source,
};
use weft_protos::names::LIFECYCLE;
use weft_types::{ParsedEnvelope, ValidationCode};
use weft_validation::lifecycle::Definition;
use weft_validation::lifecycle::state::{AccessError, ReadState};

use super::contracts::{self, ANSWER_TIMEOUT, Collection};
use super::endorsement::{Endorsed, EndorsementFailure, Past};
use super::ledger::{self, OneTransaction};
use super::parameters::Answer;
use crate::scope::Scope;

/// The most written keys whose policies are looked up.
const MAX_KEYS: usize = 1000;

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

pub(crate) async fn transaction(scope: Scope, wanted: OneTransaction) -> Answer<Explained> {
    let detail = ledger::transaction(scope.clone(), wanted).await?;
    let code = ValidationCode::from_str_name(&detail.transaction.code);
    let endorsement = match code {
        Some(ValidationCode::EndorsementPolicyFailure) => {
            Some(endorsement(&scope, &detail.transaction).await?)
        }
        _ => None,
    };
    Ok(Explained {
        meaning: inspect::explain(code.unwrap_or(ValidationCode::InvalidOtherReason)),
        definition: definition(&detail.transaction),
        endorsement,
        detail,
    })
}

pub(crate) fn definition(transaction: &Transaction) -> Option<StatedDefinition> {
    transaction.chaincode.as_ref().filter(|name| *name == LIFECYCLE)?;
    let encoded = bytes_of(transaction.arguments.first()?)?;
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
    let id = &scope.channel.id;
    let ask = |peer: weft_client::Peer| async move { peer.block(id, at.block).await };
    let block = match scope.ask(&scope.network.reader, ANSWER_TIMEOUT, ask).await {
        Ok(block) => block,
        Err(problem) => {
            let reason = format!("no peer gave the block with the signatures ({})", problem.detail);
            return Ok(EndorsementFailure::unknown(reason));
        }
    };
    let is_wanted = |raw: &Bytes| {
        let envelope = ParsedEnvelope::parse(raw.clone());
        envelope.is_ok_and(|one| one.header().tx_id_text(bundle.suite()) == transaction.id)
    };
    let raw = block.data.unwrap_or_default().data.into_iter().nth(at.position as usize);
    let Some(raw) = raw.filter(is_wanted) else {
        return Ok(EndorsementFailure::unknown("the peer's block has another transaction"));
    };
    let explain = move |reader: &mut Reader<'_>| match Endorsed::read(bundle, raw) {
        Some(endorsed) => explain(reader, &endorsed, at),
        None => Ok(EndorsementFailure::unknown("the transaction cannot be read")),
    };
    scope.read(explain).await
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
        let mut state = Lifecycle { reader, before: Position::start_of(at.block), failure: None };
        let found = Definition::read(&mut state, name);
        state.failure.map_or(Ok(()), Err)?;
        match found {
            Ok(found) => definitions.extend(found.map(|definition| (name.clone(), definition))),
            Err(error) => return Ok(EndorsementFailure::unknown(report(&error))),
        }
    }
    let key_policies = endorsed.keys.iter().map(|(space, key)| reader.key_policy(space, key, at));
    let key_policies = key_policies.collect::<Result<_, _>>()?;
    Ok(endorsed.explain(&Past { definitions, key_policies }))
}

/// The state of `_lifecycle` before a place.
struct Lifecycle<'a, 'b> {
    reader: &'a mut Reader<'b>,
    before: Position,
    /// A failure of the database, which is no fault of the definition.
    failure: Option<IndexError>,
}

impl ReadState for Lifecycle<'_, '_> {
    fn read(&mut self, key: &str) -> Result<Option<Bytes>, AccessError> {
        let space = Space { chaincode: LIFECYCLE.to_owned(), collection: None };
        match self.reader.change_before(&space, key, self.before) {
            Ok(change) => Ok(change.and_then(|change| bytes_of(&change.value?))),
            Err(error) => {
                let cause = report(&error).into();
                self.failure = Some(error);
                Err(AccessError::Contract(cause))
            }
        }
    }
}

fn bytes_of(data: &Data) -> Option<Bytes> {
    match &data.text {
        Some(text) => Some(Bytes::copy_from_slice(text.as_bytes())),
        None => STANDARD.decode(data.base64.as_ref()?).ok().map(Bytes::from),
    }
}
