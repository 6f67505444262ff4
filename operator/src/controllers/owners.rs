//! What channels and chaincodes with several owners have in common: their pace, the condition
//! `ManifestCurrent`, and limits on the text of others.

use std::time::Duration;

use weft_api::Condition;
use weft_model::text::escaped;
use weft_objects::conditions::{Finding, kind};

/// When an object is reconciled again that follows other owners. No watch shows what they do, and
/// every turn asks their nodes.
pub const TURN: Duration = Duration::from_secs(3);

/// The longest message of a condition that quotes other owners.
pub const MAX_MESSAGE_BYTES: usize = 4000;

/// What the summary of an object says while its manifest lags.
pub const LAGS: &str = "the manifest is behind the ledger";

/// The condition of a manifest in which these lines have to change.
pub fn manifest(lines: &[String]) -> Finding {
    if lines.is_empty() {
        return Finding::yes(kind::MANIFEST, "Current", "has what the owners have agreed on");
    }
    behind(&format!("{LAGS}: {}", lines.join("; ")))
}

/// The condition of a manifest that lags.
pub fn behind(message: &str) -> Finding {
    Finding::no(kind::MANIFEST, "Behind", bounded(message, MAX_MESSAGE_BYTES))
}

/// The condition that an earlier reconcile found for this generation, for one that cannot tell.
pub fn last_manifest(conditions: &[Condition], generation: Option<i64>) -> Option<Finding> {
    let last = conditions.iter().find(|condition| condition.type_ == kind::MANIFEST)?;
    let finding = if last.status == "True" { manifest(&[]) } else { behind(&last.message) };
    (last.observed_generation == generation).then_some(finding)
}

/// Text of another owner, without control characters and within a number of bytes.
pub fn bounded(text: &str, max_bytes: usize) -> String {
    const CUT: &str = "...";
    let mut text = escaped(text);
    if text.len() > max_bytes {
        let room = max_bytes.saturating_sub(CUT.len());
        let end = (0..=room).rev().find(|end| text.is_char_boundary(*end));
        text.truncate(end.unwrap_or(0));
        text.push_str(CUT);
    }
    text
}
