//! What people here have decided about changes of the config, and how long an approval counts.
//!
//! An approval names only a change. So it counts on the ledger whose record has seen it arrive, for
//! [`PROPOSAL_LIFETIME`]. One that a manifest has from the start was given for another ledger, or before
//! a restore; the owner's statement at the other members' nodes then says what still holds.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use prost::Message as _;
use weft_api::{ManifestRecord, RecordedApproval};
use weft_config::Bundle;
use weft_config::statement::{LIFETIME, Statement};
use weft_model::sharing::{Decision, ProposalId};
use weft_protos::board::Stance;
use weft_types::Timestamp;

use super::change::Change;
use super::record::PROPOSAL_LIFETIME;

/// The most approvals that a record keeps. One that has left the manifest stays, so that it is not taken
/// for new when an older file returns.
const MAX_RECORDED: usize = 256;

/// A person's decision on a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// It is approved until this time, in seconds since 1970.
    Until(i64),
    Rejected,
}

impl Answer {
    pub(super) fn stance(self) -> Stance {
        match self {
            Answer::Until(_) => Stance::Approve,
            Answer::Rejected => Stance::Reject,
        }
    }

    /// The end of an approval; 0 for a rejection.
    pub(super) fn expires(self) -> i64 {
        match self {
            Answer::Until(end) => end,
            Answer::Rejected => 0,
        }
    }
}

/// The approvals of the record that follows `last`.
pub(super) fn record(
    decisions: &[Decision],
    last: Option<&ManifestRecord>,
    now: Timestamp,
) -> BTreeMap<String, RecordedApproval> {
    let mut lines: BTreeMap<String, u32> = BTreeMap::new();
    for decision in decisions {
        if let Decision::Approve(id) = decision {
            *lines.entry(id.to_string()).or_default() += 1;
        }
    }
    let expires = last.map_or(0, |_| now.saturating_add(PROPOSAL_LIFETIME).seconds());
    let mut all = last.map(|last| last.approvals.clone()).unwrap_or_default();
    for (id, lines) in &lines {
        let known = all.entry(id.clone()).or_default();
        if known.lines < *lines {
            *known = RecordedApproval { lines: *lines, expires };
        }
    }
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|(id, known)| (!lines.contains_key(id), Reverse(known.expires)));
    all.into_iter().take(MAX_RECORDED.max(lines.len())).collect()
}

/// The decisions that hold now, by the present ids of their changes. They come from the manifest, and from
/// the owner's `latest` statement where a change is provably the same as then.
pub(super) fn answers(
    bundle: &Bundle,
    decisions: &[Decision],
    record: &ManifestRecord,
    latest: Option<&Statement>,
    now: Timestamp,
) -> BTreeMap<ProposalId, Answer> {
    let answer = |decision: &Decision| match decision {
        Decision::Approve(id) => {
            let expires = record.approvals.get(id.as_str()).map_or(0, |known| known.expires);
            (expires > 0).then(|| (id.clone(), Answer::Until(expires)))
        }
        Decision::Reject(id) => Some((id.clone(), Answer::Rejected)),
        _ => None,
    };
    let written: BTreeMap<ProposalId, Answer> = decisions.iter().filter_map(answer).collect();
    let mut all = written.clone();
    let said_at = latest.map_or(0, |it| it.body().expires - LIFETIME.as_secs().cast_signed());
    let end_if_approved_then = said_at + PROPOSAL_LIFETIME.as_secs().cast_signed();
    for vote in latest.iter().flat_map(|statement| &statement.body().votes) {
        let said = match (vote.stance(), vote.expires) {
            // Statements of 0.2.0 name no end.
            (Stance::Approve, 0) => Answer::Until(now.saturating_add(PROPOSAL_LIFETIME).seconds()),
            (Stance::Approve, end) => Answer::Until(end),
            (Stance::Reject, _) => Answer::Rejected,
            _ => continue,
        };
        let Some(steps) = &vote.change else { continue };
        let Some(change) = Change::follow(bundle, steps) else { continue };
        // The statement may be older than a decision on the id that the change had then.
        let ids = [change.id().clone(), ProposalId::of(&steps.encode_to_vec())];
        let since = ids.iter().find_map(|id| written.get(id)).copied();
        // A manifest that lacks the rejection is older than it, as after a revert. So is an approval that
        // was recorded before the statement was made, as after a restore.
        let lacks_it = !ids.iter().any(|id| decisions.contains(&Decision::Reject(id.clone())));
        let is_earlier = matches!(since, Some(Answer::Until(end)) if end < end_if_approved_then);
        let is_older = said == Answer::Rejected && (lacks_it || is_earlier);
        all.insert(change.id().clone(), since.filter(|_| !is_older).unwrap_or(said));
    }
    all.retain(|_, answer| *answer == Answer::Rejected || answer.expires() > now.seconds());
    all
}
