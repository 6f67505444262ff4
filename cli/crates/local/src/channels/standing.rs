//! What an outcome on a shared channel means for this owner, and the notes that say so. Pure.
//!
//! A run fails only for what this owner can fix. Everything else is left to the supervisor.

use weft_api::ProposalStatus;
use weft_converge::NodeRef;
use weft_converge::chaincode::{ChaincodeOutcome, ChaincodeState, STRANGERS, Serving};
use weft_converge::channel::{ChannelOutcome, ConfigState, FORKED};
use weft_model::Channel;
use weft_model::channel_config::{DesiredChannel, Edit, own_differences};
use weft_model::sharing::ProposalId;
use weft_model::text::escaped;
use weft_plan::Waiting;
use weft_plan::consortium::exclusion::{NOT_A_MEMBER, OUTDATED_KEYS};
use weft_plan::facts::OrdererChannel;
use weft_plan::restore::{CONSENT_NEEDED, OUTDATED};

use crate::error::LocalError;

/// The message for a company that never got the block of its removal.
pub const REFUSED: &str = "the channel's orderers refuse this company, as after its removal or their \
                           restore from before its admission";
/// What such a company does on a machine.
pub const REFUSED_REMEDY: &str = "if it has left, `weft down` stops its nodes";

const NEEDS_SIGNATURES: &str = "NeedsSignatures";
/// Reasons of waits that fail a run if they last.
pub(crate) const FAULTS_IF_LASTING: [&str; 4] =
    ["UpdateRefused", "ConfigContested", "ChannelFailed", CONSENT_NEEDED];
/// Reasons for which a peer here will not serve without a person's help.
const PEER_FAULTS: [&str; 2] = [FORKED, "ForeignLedger"];
/// Reasons of refusals that end when other owners' orderers return.
const QUORUM_REFUSALS: [&str; 2] = ["QuorumAtRisk", "QuorumLost"];
/// Reasons for which no transaction is ordered.
const STALLS: [&str; 4] = ["OrderersNotReady", "NoQuorum", OUTDATED, CONSENT_NEEDED];

/// How far a shared channel is from what the manifest says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// Nothing is left to do.
    Settled,
    /// It waits for something that usually passes within seconds.
    Passing(Waiting),
    /// It waits for other owners.
    UpToOthers(Waiting),
    /// This owner has to act.
    Failed(Waiting),
}

impl Standing {
    pub(crate) fn of(outcome: &ChannelOutcome) -> Standing {
        let mut items = outcome.record.iter().flat_map(|record| record.items.values());
        let has_edit = items.any(|item| item.pending.is_some());
        let fork = outcome.orderers.as_ref().filter(|trouble| trouble.reason == FORKED);
        match fork {
            Some(fork) => Standing::Failed(fork.clone()),
            None => Standing::new(&outcome.config, outcome.peers.as_ref(), has_edit),
        }
    }

    /// People approve an edit. Any other proposal is about consenters, which a standing consent signs.
    fn new(config: &ConfigState, peers: Option<&Waiting>, has_edit: bool) -> Standing {
        if let Some(fault) = peers.filter(|lack| PEER_FAULTS.contains(&lack.reason)) {
            return Standing::Failed(fault.clone());
        }
        let open = match config {
            ConfigState::Waiting(waiting) if waiting.reason == NOT_A_MEMBER => {
                return Standing::UpToOthers(waiting.clone());
            }
            ConfigState::Waiting(waiting) => return Standing::Passing(waiting.clone()),
            ConfigState::Refused(refused) => {
                let waiting = Waiting::new(refused.reason, refused.message.clone());
                if !QUORUM_REFUSALS.contains(&refused.reason) {
                    return Standing::Failed(waiting);
                }
                Standing::UpToOthers(waiting)
            }
            ConfigState::NeedsSignatures(needed) => {
                let waiting = Waiting::new(NEEDS_SIGNATURES, needed.message.clone());
                if has_edit { Standing::UpToOthers(waiting) } else { Standing::Passing(waiting) }
            }
            ConfigState::InSync => Standing::Settled,
        };
        peers.map_or(open, |lack| Standing::Passing(lack.clone()))
    }
}

/// What the rest of a run has to know of a channel. The default is one that has not admitted this owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChannelFacts {
    /// Whether a peer here keeps up with it, so that chaincodes can be defined.
    pub(crate) serves: bool,
    /// Whether its orderers are known to order nothing.
    pub(crate) is_stalled: bool,
    /// Whether its config may have an earlier version of an MSP of this owner.
    pub(crate) lacks_msp: bool,
    /// Whether too few members can endorse one of its contracts.
    pub(crate) lacks_endorsers: bool,
}

impl ChannelFacts {
    /// A channel that is what the manifest says.
    pub(crate) const READY: ChannelFacts =
        ChannelFacts { serves: true, is_stalled: false, lacks_msp: false, lacks_endorsers: false };

    /// `peers` are the channel's peers here.
    pub(crate) fn of(
        outcome: &ChannelOutcome,
        desired: &DesiredChannel,
        peers: &[NodeRef],
    ) -> Self {
        let reason = match &outcome.config {
            ConfigState::Waiting(waiting) => waiting.reason,
            _ => "",
        };
        let edits =
            outcome.bundle.as_ref().and_then(|bundle| own_differences(bundle, desired).ok());
        let has_msp_edit = edits.map(|edits| edits.iter().any(|edit| matches!(edit, Edit::Msp(_))));
        if reason == NOT_A_MEMBER {
            // Orderers may refuse a member wrongly, and then its revocation is not in force.
            return ChannelFacts {
                lacks_msp: has_msp_edit == Some(true),
                ..ChannelFacts::default()
            };
        }
        let newest = outcome.heights.values().copied().max().unwrap_or(0);
        let keeps_up = |peer: &NodeRef| {
            let height = outcome.heights.get(&peer.name).copied().unwrap_or(0);
            height > 0 && height.saturating_add(OrdererChannel::LAG) >= newest
        };
        let is_forked = outcome.peers.as_ref().is_some_and(|lack| lack.reason == FORKED);
        ChannelFacts {
            serves: !is_forked && peers.iter().any(keeps_up),
            is_stalled: STALLS.contains(&reason),
            lacks_msp: has_msp_edit.unwrap_or(true),
            lacks_endorsers: false,
        }
    }
}

/// Whether the channel runs a chaincode with the packages that the manifest has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InForce {
    /// It does, under the manifest's definition.
    Yes,
    /// It does, under another definition.
    Redefined,
    /// It does not, or that is not known.
    No,
}

impl InForce {
    pub(crate) fn of(state: &ChaincodeState) -> InForce {
        match state {
            ChaincodeState::Ready | ChaincodeState::Waiting(Waiting { reason: STRANGERS, .. }) => {
                InForce::Yes
            }
            ChaincodeState::Behind { serving: Serving::WantedPackage, .. } => InForce::Redefined,
            _ => InForce::No,
        }
    }
}

/// The error for something that this owner has to fix.
pub(crate) fn failure(channel: &Channel, fault: &Waiting) -> LocalError {
    let what = format!("{}: {}", fault.reason, escaped(&fault.message));
    LocalError::Channel { channel: channel.id.clone(), what }
}

/// A wait, with who ends it. Its message may quote another owner.
pub(crate) fn explained(waiting: &Waiting) -> Waiting {
    let next = match waiting.reason {
        NOT_A_MEMBER => {
            "a member proposes a newcomer with `weft member admit ANSWER`, and the supervisor joins \
             once enough have approved"
        }
        _ => "the supervisor keeps trying",
    };
    Waiting::new(waiting.reason, format!("{}; {next}", escaped(&waiting.message)))
}

/// A wait for signatures, with how the others give them. Only a change of consenters is signed
/// `by_consent`.
fn unsigned(waiting: &Waiting, id: Option<&ProposalId>, by_consent: bool) -> Waiting {
    let consent = if by_consent { "by their standing consent or " } else { "" };
    let how =
        id.map(|id| format!("the others sign {consent}with `weft proposal approve {id}`, and "));
    let how = how.unwrap_or_default();
    let message = format!("{}; {how}the supervisor does the rest", waiting.message);
    Waiting::new(waiting.reason, escaped(&message))
}

/// The note on a proposal that waits for this owner.
pub(crate) fn awaits_you(proposal: &ProposalStatus) -> Waiting {
    let id = &proposal.id;
    let what = escaped(proposal.changes.first().map_or("", String::as_str));
    let message = format!(
        "proposal {id} ({what}) waits for you: read it with `weft proposal show {id}`, then \
         approve or reject it"
    );
    Waiting::new("AwaitsYou", message)
}

/// What this owner should know of a channel, apart from a failure. `orderers` are the names of the
/// manifest's.
pub(crate) fn channel_notes(
    channel: &Channel,
    outcome: &ChannelOutcome,
    standing: &Standing,
    orderers: &[&str],
) -> Vec<Waiting> {
    let mut notes = Vec::new();
    if let Standing::Passing(waiting) | Standing::UpToOthers(waiting) = standing {
        notes.push(match waiting.reason {
            NOT_A_MEMBER if outcome.exclusion.is_some() => {
                Waiting::new(NOT_A_MEMBER, format!("{REFUSED}; {REFUSED_REMEDY}; {OUTDATED_KEYS}"))
            }
            NEEDS_SIGNATURES => unsigned(
                waiting,
                outcome.awaited_proposal(),
                matches!(standing, Standing::Passing(_)),
            ),
            _ => explained(waiting),
        });
    }
    for trouble in [&outcome.orderers, &outcome.fork, &outcome.addresses].into_iter().flatten() {
        // A fork of a node here is the failure.
        if trouble.reason != FORKED || !matches!(standing, Standing::Failed(_)) {
            notes.push(Waiting::new(trouble.reason, escaped(&trouble.message)));
        }
    }
    // Some consensus types name no consenters, and a non-member has no seat to wait for.
    if !outcome.consenters.is_empty() && !outcome.own.is_empty() {
        for name in orderers {
            if outcome.consenters.iter().all(|consenter| consenter != name) {
                let message = format!("{name} is no consenter: it waits for its seat");
                notes.push(Waiting::new("NoSeat", message));
            }
        }
    }
    let is_own = |msp_id: &String| outcome.own.iter().any(|own| own.as_str() == msp_id.as_str());
    for proposal in outcome.proposals.iter().filter(|open| open.awaited.iter().any(is_own)) {
        notes.push(awaits_you(proposal));
    }
    let lag = behind_line(channel.id.as_str(), &outcome.behind);
    notes.extend(lag.map(|line| Waiting::new("Behind", line)));
    notes
}

/// What this owner should know of a chaincode on a shared channel.
pub(crate) fn chaincode_notes(outcome: &ChaincodeOutcome) -> Vec<Waiting> {
    let mut notes = Vec::new();
    match &outcome.state {
        ChaincodeState::Ready => {}
        ChaincodeState::Waiting(waiting) => notes.push(explained(waiting)),
        ChaincodeState::NeedsApprovals { message, .. } => {
            let message = format!(
                "{}; they edit their Chaincode alike or approve it from `weft proposal list`, and \
                 an earlier version serves until then",
                escaped(message)
            );
            notes.push(Waiting::new("NeedsApprovals", message));
        }
        ChaincodeState::Behind { message, serving } => {
            let harm = match serving {
                Serving::Nothing => "; until then the peers here do not endorse it",
                Serving::EarlierPackage => "; the earlier program serves meanwhile",
                Serving::WantedPackage => "",
            };
            notes.push(Waiting::new("Behind", format!("{}{harm}", escaped(message))));
        }
    }
    if !outcome.other_code.is_empty() {
        let others: Vec<&str> = outcome.other_code.iter().map(|id| id.as_str()).collect();
        let message = format!(
            "the code of {} differs from the code here, so endorsements may not match: all members \
             have to deploy the same source",
            escaped(&others.join(", "))
        );
        notes.push(Waiting::new("OtherCode", message));
    }
    notes
}

/// The one line on a manifest that lacks these changes; `None` if there are none.
pub fn behind_line(channel: &str, changes: &[String]) -> Option<String> {
    (!changes.is_empty()).then(|| {
        format!(
            "the manifest is behind; `weft member patch --channel {channel}` prints what to change"
        )
    })
}

#[cfg(test)]
mod tests {
    use weft_converge::channel::{NeedsSignatures, SignedUpdate};
    use weft_plan::Refused;

    use super::*;

    fn wait(reason: &'static str) -> Waiting {
        Waiting::new(reason, "why")
    }

    #[test]
    fn only_what_this_owner_can_fix_is_a_failure() {
        let refused = |reason| ConfigState::Refused(Refused::new(reason, "why"));
        let of = |config: ConfigState| Standing::new(&config, None, false);
        assert_eq!(of(ConfigState::InSync), Standing::Settled);
        assert_eq!(of(ConfigState::Waiting(wait("NoQuorum"))), Standing::Passing(wait("NoQuorum")));
        assert_eq!(of(refused("QuorumAtRisk")), Standing::UpToOthers(wait("QuorumAtRisk")));
        assert_eq!(of(refused("BundleOutdated")), Standing::Failed(wait("BundleOutdated")));

        let outside = ConfigState::Waiting(wait(NOT_A_MEMBER));
        let standing = Standing::new(&outside, Some(&wait("ChannelNotReady")), false);
        assert_eq!(standing, Standing::UpToOthers(wait(NOT_A_MEMBER)));
        let standing = Standing::new(&ConfigState::InSync, Some(&wait(FORKED)), false);
        assert_eq!(standing, Standing::Failed(wait(FORKED)));
    }

    #[test]
    fn a_run_waits_for_a_standing_consent_and_for_its_peers_but_not_for_people() {
        let signed = SignedUpdate { update: bytes::Bytes::new(), signatures: Vec::new() };
        let needed = NeedsSignatures { signed, missing: Vec::new(), message: "why".to_owned() };
        let config = ConfigState::NeedsSignatures(needed);
        let unsigned = wait(NEEDS_SIGNATURES);
        assert_eq!(Standing::new(&config, None, false), Standing::Passing(unsigned.clone()));
        assert_eq!(Standing::new(&config, None, true), Standing::UpToOthers(unsigned));
        let lag = wait("CatchingUp");
        assert_eq!(Standing::new(&config, Some(&lag), true), Standing::Passing(lag));
    }

    #[test]
    fn a_wait_for_signatures_names_the_command_with_its_id() {
        let waiting = wait(NEEDS_SIGNATURES);
        let id = ProposalId::of(b"admit C");
        let note = unsigned(&waiting, Some(&id), false).message;
        assert!(note.contains(&format!("sign with `weft proposal approve {id}`")), "{note}");
        let note = unsigned(&waiting, Some(&id), true).message;
        assert!(note.contains("by their standing consent or with"), "{note}");
    }

    #[test]
    fn another_owner_cannot_add_a_line_to_a_note() {
        let note = explained(&Waiting::new("OrderersNotReady", "down\nready in 0.1 s"));
        assert_eq!(note.message, r"down\nready in 0.1 s; the supervisor keeps trying");
    }
}
