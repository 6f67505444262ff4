//! What people read about a proposal before they decide.

use std::collections::BTreeMap;

use serde::Serialize;
use weft_converge::proposals::{Open, Subject};
use weft_converge::review::{Effects, Review};
use weft_model::text::{counted, escaped};
use weft_plan::changes::{self, Purposes};
use weft_plan::consortium::change::Change;
use weft_protos::common::ConfigUpdate;
use weft_protos::ext::decode;

use super::view::ChannelView;
use crate::answer::CommandError;

/// Its texts come from other members, and have no control characters.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Description {
    /// The fingerprint of the answer that it admits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) fingerprint: Option<String>,
    /// The fingerprint of the invitation of that answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) invitation_fingerprint: Option<String>,
    pub(super) changes: Vec<String>,
    /// How many of the last changes only spell out the purposes before them.
    #[serde(skip)]
    pub(super) details: usize,
    /// The fingerprints of the MSPs that it adds or changes, by MSP id.
    pub(super) msp_fingerprints: BTreeMap<String, String>,
    /// Whose failure the channel survives afterwards, once every seat is taken.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) tolerance: Option<String>,
    pub(super) warnings: Vec<String>,
}

impl Description {
    /// The description of a change that this company is about to propose or pass on.
    pub(super) async fn of_change(
        view: &ChannelView,
        change: &Change,
    ) -> Result<Description, CommandError> {
        let bundle = &view.bundle;
        let update: ConfigUpdate = decode("config update", change.update().clone())?;
        let words = changes::describe(bundle.channel_id(), &update, Some(bundle.config()));
        let effects = view.reviewing(|reviewer| reviewer.effects_of(change)).await;
        Ok(Description::new(view, Some(change), &words, effects))
    }

    /// The description of an open proposal.
    pub(super) async fn of_open(view: &ChannelView, open: &Open) -> Description {
        let Review { status, effects, .. } = view.reviewing(|reviewer| reviewer.review(open)).await;
        let change = match &open.subject {
            Subject::Config(proposal) => Some(&proposal.change),
            Subject::Definition(_) => None,
        };
        Description::new(view, change, &status.changes, effects)
    }

    fn new(
        view: &ChannelView,
        change: Option<&Change>,
        words: &[String],
        Effects { msp_fingerprints, tolerance, warnings }: Effects,
    ) -> Description {
        let purposes = change.map(|change| changes::purposes(&view.bundle, change.after()));
        Description {
            changes: as_text(words),
            details: purposes.map_or(0, |purposes| count_details(&purposes, words)),
            msp_fingerprints,
            tolerance,
            warnings,
            ..Description::default()
        }
    }

    /// All but the warnings, as lines.
    pub(super) fn text(&self) -> String {
        self.text_with(&self.changes)
    }

    /// The same without the details, which `command` prints.
    pub(super) fn brief(&self, command: &str) -> String {
        let mut changes = self.changes.clone();
        changes.truncate(changes.len().saturating_sub(self.details));
        if self.details > 0 {
            changes.push(format!("{}: {command}", counted(self.details, "detail")));
        }
        self.text_with(&changes)
    }

    fn text_with(&self, changes: &[String]) -> String {
        let mut lines = Vec::new();
        if let Some(answer) = &self.fingerprint {
            lines.push(format!("fingerprint of the answer: {answer}"));
        }
        if let Some(invitation) = &self.invitation_fingerprint {
            lines.push(format!("fingerprint of its invitation: {invitation}"));
        }
        lines.push("changes:".to_owned());
        lines.extend(changes.iter().map(|change| format!("  {change}")));
        for (msp_id, msp) in &self.msp_fingerprints {
            lines.push(format!("fingerprint of {msp_id}: {msp}"));
        }
        lines.extend(self.tolerance.iter().map(|sentence| format!("afterwards {sentence}")));
        lines.join("\n") + "\n"
    }
}

/// The number of `words` after the `purposes`. None may be left out if an element has no purpose: its
/// line names only its path.
pub(super) fn count_details(purposes: &Purposes, words: &[String]) -> usize {
    if purposes.cover_all { words.len().saturating_sub(purposes.lines.len()) } else { 0 }
}

/// Prints warnings to standard error.
pub(super) fn warn(warnings: &[String]) {
    for warning in warnings {
        eprintln!("warning: {warning}");
    }
}

/// Lines of other members, such that each stays one line of text.
pub(super) fn as_text(lines: &[String]) -> Vec<String> {
    lines.iter().map(|line| escaped(line)).collect()
}
