//! Chaincodes' definitions among several owners.
//!
//! Organizations approve a definition on the ledger, but the others see only its hash there. So its
//! proposer also says it on the board, under the chaincode's name.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use prost::Message as _;
use weft_api::{ManifestRecord, ProposalStatus, RecordedItem};
use weft_model::sharing::{Decision, ProposalId};
use weft_model::{Chaincode, Program};
use weft_protos::board::{Code, Stance, Vote};
use weft_protos::lifecycle::{CommitChaincodeDefinitionArgs, QueryChaincodeDefinitionResult};
use weft_protos::peer::CollectionConfigPackage;
use weft_types::{MspId, Timestamp};

use super::docket::MAX_PROPOSALS;
use super::record::{self, Values, digest};
use super::statements::{CONFIG_TOPIC, Statements};
use crate::revision::revision;
use crate::{PlanError, chaincode, collections};

/// The name of the definition in a chaincode's record.
pub(crate) const DEFINITION: &str = "definition";

/// A definition, as it is approved and committed.
pub type Definition = CommitChaincodeDefinitionArgs;

/// What an owner does about a chaincode's definition.
#[derive(Clone, Debug, PartialEq)]
pub enum Course {
    /// The manifest has the committed definition.
    Keep(Definition),
    /// It approves this one, which is to follow.
    Propose(Definition),
    /// The manifest lags, or its proposal was withdrawn or has expired. It approves nothing new.
    Behind,
}

/// A chaincode's manifest, record and ledger, compared.
#[derive(Clone, Debug, PartialEq)]
pub struct Reviewed {
    /// The record to keep for the next turn.
    pub record: ManifestRecord,
    /// What to do.
    pub course: Course,
    /// Whether this owner has given up a proposal that is still the next one. Its approval on the
    /// ledger then has to be replaced, or the others could still commit the definition with it.
    pub retracts: bool,
}

/// Compares them. `has_others` says whether the channel has a member that runs elsewhere.
///
/// # Errors
/// As [`revision`].
pub fn review(
    chaincode: &Chaincode,
    committed: Option<&QueryChaincodeDefinitionResult>,
    last: Option<&ManifestRecord>,
    (has_others, decisions): (bool, &[Decision]),
    now: Timestamp,
) -> Result<Reviewed, PlanError> {
    let values = values(chaincode, committed)?;
    let recorded = last.and_then(|last| last.items.get(DEFINITION));
    let earlier = match (recorded, committed) {
        (Some(recorded), _) => recorded.clone(),
        // A first definition has no way back.
        (None, None) => values.edited(),
        (None, Some(_)) => values.unedited(),
    };
    let shared = has_others || last.is_some_and(|last| last.shared);
    let mut item = values.follow(&earlier, now);
    if committed.is_none() && earlier.seen != values.wanted {
        item = values.follow(&values.edited(), now);
    }
    let mut course = Course::Behind;
    if !shared || item.pending.is_some() || values.wanted == values.ledger {
        let next = revision(chaincode, committed)?;
        let definition = Definition {
            sequence: next.sequence,
            name: chaincode.name.clone(),
            version: chaincode.version.clone(),
            validation_parameter: next.policy,
            init_required: chaincode.init_required,
            collections: next.collections,
            ..Definition::default()
        };
        if next.is_committed {
            course = Course::Keep(definition);
        } else if shared && record::is_newly_rejected(&id_of(&definition), last, decisions) {
            item = RecordedItem { pending: None, ..item };
        } else {
            course = Course::Propose(definition);
        }
    }
    let was_next = earlier.pending.is_some_and(|edit| edit.version == values.version);
    let retracts = shared && was_next && item.pending.is_none();
    let items = BTreeMap::from([(DEFINITION.to_owned(), item)]);
    let rejections = record::rejections(decisions);
    let record = ManifestRecord { shared, items, rejections, ..ManifestRecord::default() };
    Ok(Reviewed { record, course, retracts })
}

fn values(
    chaincode: &Chaincode,
    committed: Option<&QueryChaincodeDefinitionResult>,
) -> Result<Values, PlanError> {
    let policy = chaincode::policy(chaincode)?;
    let wanted = collections::package(chaincode)?;
    let ledger = committed.map(|committed| {
        content(
            &committed.version,
            &committed.validation_parameter,
            committed.init_required,
            committed.collections.as_ref(),
        )
    });
    Ok(Values {
        wanted: content(&chaincode.version, &policy, chaincode.init_required, wanted.as_ref()),
        ledger: ledger.unwrap_or_default(),
        version: committed
            .and_then(|committed| u64::try_from(committed.sequence).ok())
            .unwrap_or(0),
        is_stepwise: false,
    })
}

fn content(
    version: &str,
    policy: &Bytes,
    init_required: bool,
    collections: Option<&CollectionConfigPackage>,
) -> String {
    let mut config = collections.map(|package| package.config.clone()).unwrap_or_default();
    config.sort_by_key(|collection| collection.encode_to_vec());
    let content = Definition {
        version: version.to_owned(),
        validation_parameter: policy.clone(),
        init_required,
        collections: Some(CollectionConfigPackage { config }),
        ..Definition::default()
    };
    digest(&content.encode_to_vec())
}

/// The committed definition of a chaincode.
pub fn of_committed(name: &str, committed: &QueryChaincodeDefinitionResult) -> Definition {
    Definition {
        sequence: committed.sequence,
        name: name.to_owned(),
        version: committed.version.clone(),
        validation_parameter: committed.validation_parameter.clone(),
        init_required: committed.init_required,
        collections: committed.collections.clone(),
        ..Definition::default()
    }
}

/// What an organization approves in place of a definition that it has approved and then rejected, as
/// an approval cannot be deleted. `None` if the rejected one changes nothing.
pub fn in_place_of(
    rejected: &Definition,
    committed: Option<&QueryChaincodeDefinitionResult>,
    msp_id: &MspId,
) -> Option<Definition> {
    let next = match committed {
        Some(committed) => {
            Definition { sequence: rejected.sequence, ..of_committed(&rejected.name, committed) }
        }
        // Each has its own, so that these approvals add up to nothing.
        None => {
            let version = format!("rejected-{}", digest(msp_id.as_str().as_bytes()));
            Definition { version, ..rejected.clone() }
        }
    };
    (next != *rejected).then_some(next)
}

/// The id of a definition's proposal. It covers the sequence, so an approval counts once.
pub fn id_of(definition: &Definition) -> ProposalId {
    ProposalId::of(&[b"definition\0", definition.encode_to_vec().as_slice()].concat())
}

/// A definition that members propose. It is open while its sequence is the next one.
#[derive(Clone, Debug, PartialEq)]
pub struct Proposed {
    /// The definition.
    pub definition: Definition,
    /// The organizations that propose it.
    pub proposers: BTreeSet<MspId>,
    /// The organizations that have rejected it.
    pub rejecters: BTreeSet<MspId>,
}

/// The definitions that are proposed in these statements, by id.
pub fn proposed(statements: &Statements) -> BTreeMap<ProposalId, Proposed> {
    let mut all: BTreeMap<ProposalId, Proposed> = BTreeMap::new();
    let mut counts: BTreeMap<&MspId, usize> = BTreeMap::new();
    for statement in statements.iter() {
        let said = statement.body();
        let vote = said.votes.iter().find(|vote| vote.stance() == Stance::Propose);
        let Some(definition) = vote.and_then(|vote| vote.definition.as_ref()) else { continue };
        // A definition with plugins could not be approved as it is shown.
        let is_plain =
            definition.endorsement_plugin.is_empty() && definition.validation_plugin.is_empty();
        let count = counts.entry(statement.author()).or_default();
        if definition.name != said.topic
            || said.topic.is_empty()
            || !is_plain
            || *count >= MAX_PROPOSALS
        {
            continue;
        }
        *count += 1;
        let entry = all.entry(id_of(definition)).or_insert_with(|| Proposed {
            definition: definition.clone(),
            proposers: BTreeSet::new(),
            rejecters: BTreeSet::new(),
        });
        entry.proposers.insert(statement.author().clone());
    }
    for statement in statements.on(CONFIG_TOPIC) {
        let rejections =
            statement.body().votes.iter().filter(|vote| vote.stance() == Stance::Reject);
        for definition in rejections.filter_map(|vote| vote.definition.as_ref()) {
            if let Some(entry) = all.get_mut(&id_of(definition)) {
                entry.rejecters.insert(statement.author().clone());
            }
        }
    }
    all
}

/// The latest decision on each id.
pub fn decided(decisions: &[Decision]) -> BTreeMap<ProposalId, Stance> {
    let stances = decisions.iter().filter_map(|decision| match decision {
        Decision::Approve(id) => Some((id.clone(), Stance::Approve)),
        Decision::Reject(id) => Some((id.clone(), Stance::Reject)),
        _ => None,
    });
    stances.collect()
}

/// The decisions to carry out. An organization has one approval of a chaincode's next definition, so of
/// several open ones only the last approved counts: they would replace each other in every turn.
pub fn to_follow(open: &[ProposalStatus], decisions: &[Decision]) -> BTreeMap<ProposalId, Stance> {
    let mut decided = decided(decisions);
    let mut last_approved = BTreeMap::new();
    for decision in decisions {
        if let Decision::Approve(id) = decision
            && decided.get(id) == Some(&Stance::Approve)
            && let Some(proposal) = open.iter().find(|proposal| proposal.id == id.as_str())
        {
            last_approved.insert(&proposal.chaincode, id);
        }
    }
    decided.retain(|id, stance| {
        *stance == Stance::Reject || last_approved.values().any(|last| *last == id)
    });
    decided
}

/// The votes with which an owner shows its rejections. Its approvals are on the ledger.
pub(super) fn votes(statements: &Statements, decisions: &[Decision]) -> Vec<Vote> {
    let decided = decided(decisions);
    let rejected = proposed(statements).into_iter();
    let rejected = rejected.filter(|(id, _)| decided.get(id) == Some(&Stance::Reject));
    rejected.map(|(_, proposed)| vote(Stance::Reject, proposed.definition)).collect()
}

/// A vote on a definition.
pub fn vote(stance: Stance, definition: Definition) -> Vote {
    Vote { stance: stance.into(), definition: Some(definition), ..Vote::default() }
}

/// What identifies a contract's code at every owner: the id of a source package, or an image's digest.
/// A tag, a command or an address says nothing about the code.
pub fn code_of(chaincode: &Chaincode, package_id: &str) -> Option<String> {
    match &chaincode.program {
        Program::Source(_) | Program::Package(_) => {
            Some(format!("package:{}", package_id.rsplit_once(':')?.1))
        }
        Program::Image(image) => Some(format!("image:{}", image.split_once('@')?.1)),
        Program::Command(_) | Program::Address(_) | Program::Registers => None,
    }
}

/// The organizations that say that they run other code of the same kind under the same definition.
pub fn with_other_code(statements: &Statements, name: &str, own: &Code) -> Vec<MspId> {
    let kind = |code: &Code| code.digest.split(':').next().map(str::to_owned);
    let differs = |theirs: &Code| {
        theirs.sequence == own.sequence && kind(theirs) == kind(own) && theirs.digest != own.digest
    };
    let others =
        statements.on(name).filter(|statement| statement.body().code.as_ref().is_some_and(differs));
    others.map(|statement| statement.author().clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consortium::fixture::{Company, Fields, committed};

    #[test]
    fn a_rejected_definition_gives_way_to_one_that_changes_nothing() {
        let company = Company::new(1, 1);
        let own = &company.member.msp_id;
        let committed = committed(&company.manifest(Fields::default(), &[2]));
        let first = of_committed("asset", &committed);
        let same = Definition { sequence: 2, ..first.clone() };
        let upgrade = Definition { version: "2".to_owned(), ..same.clone() };
        assert_eq!(in_place_of(&same, Some(&committed), own), None);
        assert_eq!(in_place_of(&upgrade, Some(&committed), own), Some(same));

        let other = MspId::new("Org2MSP").unwrap();
        let [here, there] = [own, &other].map(|msp_id| in_place_of(&first, None, msp_id).unwrap());
        assert_ne!(here, there);
    }

    #[test]
    fn of_rival_definitions_only_the_last_approved_is_followed() {
        let [second, third, other, closed] = ["asset 2", "asset 3", "notary 2", "asset 1"]
            .map(|text| ProposalId::of(text.as_bytes()));
        let open = [(&second, "asset"), (&third, "asset"), (&other, "notary")].map(|(id, name)| {
            ProposalStatus {
                id: id.to_string(),
                chaincode: Some(name.to_owned()),
                ..ProposalStatus::default()
            }
        });
        let mut decisions =
            [&other, &second, &third, &closed].map(|id| Decision::Approve(id.clone())).to_vec();
        let expected = [(other.clone(), Stance::Approve), (third.clone(), Stance::Approve)];
        assert_eq!(to_follow(&open, &decisions), BTreeMap::from(expected));

        decisions.push(Decision::Reject(third.clone()));
        let expected =
            [(other, Stance::Approve), (second, Stance::Approve), (third, Stance::Reject)];
        assert_eq!(to_follow(&open, &decisions), BTreeMap::from(expected));
    }
}
