//! The verdicts in `weft status`.

use serde::Serialize;
use weft_model::text::escaped;
use weft_plan::verdict::{self, Commits, Finding, Verdict};

/// The verdict on a channel.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ChannelVerdict {
    /// The channel.
    name: String,
    /// Whether a transaction can commit; `None` if that is unknown.
    can_commit: Option<bool>,
    /// Everything that is wrong.
    findings: Vec<ShownFinding>,
}

#[derive(Clone, Debug, Serialize)]
struct ShownFinding {
    reason: &'static str,
    cause: String,
    remedy: &'static str,
}

impl From<&Verdict> for ChannelVerdict {
    fn from(verdict: &Verdict) -> Self {
        let shown = |finding: &Finding| ShownFinding {
            reason: finding.reason(),
            cause: finding.to_string(),
            remedy: finding.remedy(),
        };
        Self {
            name: verdict.channel.clone(),
            can_commit: match verdict.commits {
                Commits::Yes => Some(true),
                Commits::Unknown(_) => None,
                Commits::No(_) => Some(false),
            },
            findings: verdict.findings.iter().map(shown).collect(),
        }
    }
}

impl ChannelVerdict {
    /// Whether it is known that nothing can commit.
    pub(super) fn is_stopped(&self) -> bool {
        self.can_commit == Some(false)
    }

    /// A line for each finding. They quote other members, so control characters are escaped.
    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        self.findings.iter().map(|ShownFinding { cause, remedy, .. }| {
            escaped(&format!("! channel {}: {cause}; {remedy}", self.name))
        })
    }
}

/// The verdict on all channels in one sentence.
pub(super) fn sentence(verdicts: &[Verdict]) -> String {
    match verdict::worst(verdicts) {
        None => "there is no channel".to_owned(),
        Some(Verdict { commits: Commits::Yes, .. }) if verdicts.len() > 1 => {
            format!("all {} channels can commit", verdicts.len())
        }
        Some(worst) => escaped(&worst.sentence()),
    }
}
