//! The open proposals of a channel as people see them, from one node of their own.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as _;
use weft_api::ProposalStatus;
use weft_client::lifecycle::{self, Definition};
use weft_client::{Board, ClientError, Peer};
use weft_config::Bundle;
use weft_plan::consortium::definitions::{self, Proposed};
use weft_plan::consortium::docket::{Docket, Proposal};
use weft_plan::consortium::statements::{CONFIG_TOPIC, Statements};
use weft_plan::consortium::words;
use weft_plan::endorsers::{LIFECYCLE_POLICY, policy_at};
use weft_plan::signers;
use weft_protos::board::{Request, SignedStatement};
use weft_protos::lifecycle::{QueryChaincodeDefinitionResult, QueryChaincodeDefinitionsResult};
use weft_protos::names::LIFECYCLE;
use weft_rpc::clock::now;
use weft_types::ChannelId;
use weft_types::Timestamp;

use crate::presence;

/// The open proposals at one node.
#[derive(Clone, Debug)]
pub struct Listed {
    /// The proposals.
    pub open: Vec<Open>,
    /// MSP ids of the organizations of which the node has no recent statement. Their proposals and
    /// decisions may be missing. On a channel of one owner nobody makes statements.
    pub unheard: Vec<String>,
}

impl Listed {
    /// The same for a reader that knows its own organizations. A sole owner misses nothing.
    #[must_use]
    pub fn for_owner(mut self, bundle: &Bundle, is_own: impl Fn(&str) -> bool) -> Listed {
        if bundle.organizations().iter().all(|org| org.is_idemix || is_own(org.msp_id.as_str())) {
            self.unheard.clear();
        }
        self
    }
}

/// The warning on a list that lacks the statements of these organizations, if there are any.
pub fn unheard_warning(unheard: &[String]) -> Option<String> {
    (!unheard.is_empty()).then(|| {
        format!(
            "proposals and decisions of {} may be missing: your node has no recent statement of \
             theirs; it has just restarted, a supervisor or operator is stopped or cut off, or they \
             run Fabric",
            unheard.join(", ")
        )
    })
}

/// An open proposal.
#[derive(Clone, Debug)]
pub struct Open {
    /// What people see of it.
    pub status: ProposalStatus,
    /// What it is about.
    pub subject: Subject,
}

/// What a proposal is about.
#[derive(Clone, Debug)]
pub enum Subject {
    /// The channel's config.
    Config(Box<Proposal>),
    /// A chaincode's definition.
    Definition(Box<OpenDefinition>),
}

/// A definition that is to follow the committed one.
#[derive(Clone, Debug)]
pub struct OpenDefinition {
    /// The definition, and who proposes it.
    pub proposed: Proposed,
    /// The committed one.
    pub committed: Option<QueryChaincodeDefinitionResult>,
    /// Whether each member has approved it on the ledger.
    pub approvals: BTreeMap<String, bool>,
}

/// A contract's name, and its committed definition.
pub type Committed = (String, QueryChaincodeDefinitionResult);

/// The committed definitions of a channel, with their approvals.
///
/// # Errors
/// [`ClientError`] when the peer does not answer.
pub async fn committed(peer: &Peer, channel: &ChannelId) -> Result<Vec<Committed>, ClientError> {
    let asked = peer.call(Some(channel), LIFECYCLE, "QueryChaincodeDefinitions", Bytes::new());
    let listed = QueryChaincodeDefinitionsResult::decode(asked.await?).map_err(|error| {
        ClientError::Answer { node: peer.address().to_owned(), what: error.to_string() }
    })?;
    // The list lacks the approvals, which show the members that endorse.
    let mut all = Vec::new();
    for name in listed.chaincode_definitions.into_iter().map(|listed| listed.name) {
        all.extend(lifecycle::committed(peer, channel, &name).await?.map(|found| (name, found)));
    }
    Ok(all)
}

/// The open proposals at a board. Definitions need a `peer`, and are left out without one.
///
/// # Errors
/// [`ClientError`] when a node does not answer, or has no board.
pub async fn list(
    board: &Board,
    peer: Option<&Peer>,
    bundle: &Bundle,
) -> Result<Listed, ClientError> {
    let channel = bundle.channel_id();
    let answer = board.exchange(channel, &Request::default()).await?;
    let answer = answer.ok_or_else(|| ClientError::Answer {
        node: channel.to_string(),
        what: "the node has no board for proposals: it is Fabric's, or of an earlier release"
            .to_owned(),
    })?;
    of_statements(answer.statements, peer, bundle).await
}

/// The open proposals in the statements that a board gave. Those that do not verify are left out.
///
/// # Errors
/// [`ClientError`] when the peer does not answer.
pub async fn of_statements(
    received: Vec<SignedStatement>,
    peer: Option<&Peer>,
    bundle: &Bundle,
) -> Result<Listed, ClientError> {
    let mut statements = Statements::default();
    statements.receive(received, bundle, now());
    let changes = Docket::read(bundle, statements.on(CONFIG_TOPIC), now()).into_open();
    let mut all = of_changes(bundle, changes, now());
    if let Some(peer) = peer {
        all.extend(of_definitions(peer, bundle, &statements).await?);
    }
    Ok(Listed { open: all, unheard: presence::unheard(&statements, bundle, now()) })
}

pub(crate) fn of_changes(bundle: &Bundle, proposals: Vec<Proposal>, now: Timestamp) -> Vec<Open> {
    let open = proposals.into_iter().map(|proposal| Open {
        status: proposal.status(bundle, now),
        subject: Subject::Config(Box::new(proposal)),
    });
    open.collect()
}

pub(crate) async fn of_definitions(
    peer: &Peer,
    bundle: &Bundle,
    statements: &Statements,
) -> Result<Vec<Open>, ClientError> {
    let channel = bundle.channel_id();
    let policies = Vec::from_iter(policy_at(bundle, LIFECYCLE_POLICY));
    let mut all = Vec::new();
    for (id, proposed) in definitions::proposed(statements) {
        let Some(open) = still_open(peer, channel, proposed).await? else { continue };
        let rejected: Vec<String> =
            open.proposed.rejecters.iter().map(ToString::to_string).collect();
        let members =
            |has: bool| open.approvals.iter().filter(move |(_, approved)| **approved == has);
        let members = |has: bool| members(has).map(|(msp_id, _)| msp_id.clone());
        let awaited: Vec<String> =
            members(false).filter(|msp_id| !rejected.contains(msp_id)).collect();
        let status = ProposalStatus {
            id: id.to_string(),
            chaincode: Some(open.proposed.definition.name.clone()),
            changes: words::of_definition(&open.proposed.definition, open.committed.as_ref()),
            proposers: open.proposed.proposers.iter().map(ToString::to_string).collect(),
            signed: members(true).collect(),
            awaited,
            rejected,
            ..ProposalStatus::default()
        };
        let status = signers::with_counts(status, bundle, &policies);
        all.push(Open { status, subject: Subject::Definition(Box::new(open)) });
    }
    Ok(all)
}

/// `None` for a definition that is not the next one, or that the peer calls invalid.
async fn still_open(
    peer: &Peer,
    channel: &ChannelId,
    proposed: Proposed,
) -> Result<Option<OpenDefinition>, ClientError> {
    let asked = async {
        let committed = lifecycle::committed(peer, channel, &proposed.definition.name).await?;
        let sequence = committed.as_ref().map_or(0, |committed| committed.sequence);
        if proposed.definition.sequence != sequence.saturating_add(1) {
            return Ok(None);
        }
        let approvals =
            lifecycle::readiness(peer, channel, &for_client(&proposed.definition)).await?;
        Ok(Some((committed, approvals)))
    };
    match asked.await {
        Ok(found) => Ok(found.map(|(committed, approvals)| OpenDefinition {
            proposed,
            committed,
            approvals,
        })),
        // A refusal of the caller says nothing about the definition.
        Err(error @ ClientError::Proposal { .. }) if !error.is_denied() => Ok(None),
        Err(error) => Err(error),
    }
}

pub(crate) fn for_client(definition: &definitions::Definition) -> Definition {
    Definition {
        name: definition.name.clone(),
        version: definition.version.clone(),
        sequence: definition.sequence,
        policy: definition.validation_parameter.clone(),
        init_required: definition.init_required,
        collections: definition.collections.clone(),
    }
}
