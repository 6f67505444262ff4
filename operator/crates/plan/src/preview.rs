//! What a change would do to a running network, in words. Pure.

use std::fmt;

use serde_json::{Value, json};
use weft_model::text::{escaped, report};

/// Everything that a change would do, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// Its lines.
    pub entries: Vec<Entry>,
}

/// One line of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Kind and name, such as `channel supply`.
    pub subject: String,
    /// Whether it happens.
    pub effect: Effect,
    /// What happens, or why not.
    pub text: String,
}

/// Whether a step of a plan happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// It does.
    Changes,
    /// It needs signatures that are missing here, and no other owner is asked for them.
    Unsigned,
    /// It is proposed to the channel's other owners. The rest of the change does not wait for them.
    Proposed,
    /// The manifest lags behind the ledger, which stays as it is. The text is a line to change.
    Behind,
    /// It cannot be done.
    Refused,
    /// The nodes that could tell do not answer.
    Unknown,
}

impl Effect {
    /// One word, for programs.
    fn word(self) -> &'static str {
        match self {
            Effect::Changes => "changes",
            Effect::Unsigned | Effect::Proposed => "unsigned",
            Effect::Behind => "behind",
            Effect::Refused => "refused",
            Effect::Unknown => "unknown",
        }
    }
}

impl Plan {
    /// Adds a line. Its control characters are escaped, except the line ends of `text`.
    pub fn add(&mut self, subject: &str, effect: Effect, text: impl Into<String>) {
        let text = text.into();
        let text = text.strip_prefix(&format!("{subject}: ")).unwrap_or(&text);
        let text = text.split('\n').map(escaped).collect::<Vec<_>>().join("\n");
        self.entries.push(Entry { subject: escaped(subject), effect, text });
    }

    /// Adds a step that happens.
    pub fn change(&mut self, subject: &str, text: impl Into<String>) {
        self.add(subject, Effect::Changes, text);
    }

    /// Adds a step that cannot be done.
    pub fn refuse(&mut self, subject: &str, why: &(impl std::error::Error + 'static)) {
        self.add(subject, Effect::Refused, report(why));
    }

    /// The plan for programs.
    pub fn to_json(&self) -> Value {
        let step = |one: &Entry| json!({"subject": one.subject, "effect": one.effect.word(), "text": one.text});
        json!({"steps": self.entries.iter().map(step).collect::<Vec<_>>()})
    }

    /// Whether a line has this effect.
    pub fn has(&self, effect: Effect) -> bool {
        self.entries.iter().any(|entry| entry.effect == effect)
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = match self.effect {
            Effect::Changes | Effect::Unsigned | Effect::Proposed => "",
            Effect::Behind => "behind: ",
            Effect::Refused => "refused: ",
            Effect::Unknown => "unknown: ",
        };
        write!(f, "{}: {mark}{}", self.subject, self.text.replace('\n', "\n    "))
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.entries.is_empty() {
            return writeln!(f, "nothing changes");
        }
        self.entries.iter().try_for_each(|entry| writeln!(f, "{entry}"))
    }
}
