//! What a change would do to a running network, in words. Pure.
//!
//! The functions here ask the same questions as the code that acts: [`channel_config::differences`]
//! for updates, [`Signatories::check`] for signatures, and [`revision`] for a chaincode's definition.

use std::fmt;

use serde_json::{Value, json};
use weft_config::{Bundle, update};
use weft_model::Chaincode;
use weft_model::channel_config::{self, DesiredChannel, Edit};
use weft_model::text::escaped;
use weft_model::text::report;
use weft_protos::common::ConfigUpdate;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;

use crate::error::PlanError;
use crate::moves;
use crate::revision::revision;
use crate::signatures::{Signatories, Verdict};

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
    /// It needs the signatures of others.
    Unsigned,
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
            Effect::Unsigned => "unsigned",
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

    /// Adds the config updates that lead from the config on the ledger to the desired one, and who
    /// signs them. An orderer without certificates in `desired` keeps those that the config has.
    pub(crate) fn update_channel(
        &mut self,
        current: &Bundle,
        desired: &DesiredChannel,
        signatories: &Signatories<'_>,
    ) {
        let subject = format!("channel {}", desired.id);
        let moved = moves::preview(current, desired);
        for line in moved.iter().flat_map(|(_, lines)| lines) {
            self.change(&subject, line.as_str());
        }
        let current = moved.as_ref().map_or(current, |(bundle, _)| bundle);
        if let Err(error) = self.add_updates(&subject, current, desired, signatories) {
            self.refuse(&subject, &error);
        }
    }

    fn add_updates(
        &mut self,
        subject: &str,
        current: &Bundle,
        desired: &DesiredChannel,
        signatories: &Signatories<'_>,
    ) -> Result<(), PlanError> {
        let config = current.config();
        let mut edits = channel_config::differences(current, desired).map_err(PlanError::Config)?;
        // These wait for the consenters, so the present config cannot judge them.
        let waits = |edit: &mut Edit| matches!(edit, Edit::Timing | Edit::Voting);
        let later: Vec<Edit> = edits.extract_if(.., waits).collect();
        if !edits.is_empty() {
            let next =
                channel_config::apply(current, desired, &edits).map_err(PlanError::Config)?;
            let update = update::compute(&desired.id, config, &next).map_err(|error| {
                PlanError::Update { channel: desired.id.clone(), what: error.to_string() }
            })?;
            let what = edits.iter().map(Edit::to_string).collect::<Vec<_>>().join(", ");
            let (effect, who) = signatures(current, &update, signatories)?;
            self.add(subject, effect, format!("config update: {what}; {who}"));
        }
        let mut consenters = channel_config::consenter_differences(current, desired);
        for unknown in desired.orderers.iter().filter(|one| one.tls_cert.is_empty()) {
            consenters.retain(|edit| *edit != Edit::ReplaceConsenter(unknown.endpoint.clone()));
        }
        for edit in consenters.iter().chain(&later) {
            let ordering = &desired.orderer_msp_id;
            self.change(subject, format!("config update: {edit}; signed by {ordering}"));
        }
        Ok(())
    }

    /// Adds the definition that follows the `committed` one, if that is not the wanted one.
    pub(crate) fn define_chaincode(
        &mut self,
        subject: &str,
        chaincode: &Chaincode,
        committed: Option<&QueryChaincodeDefinitionResult>,
    ) {
        match revision(chaincode, committed) {
            Ok(next) if next.is_committed => {}
            Ok(next) => {
                let (version, sequence) = (&chaincode.version, next.sequence);
                let text = format!("approve and commit version {version} as sequence {sequence}");
                self.change(subject, text);
            }
            Err(PlanError::Chaincode { what, .. }) => self.add(subject, Effect::Refused, what),
            Err(error) => self.refuse(subject, &error),
        }
    }
}

/// Whose signatures an update needs: a set of administrators of whom none can be spared.
fn signatures(
    current: &Bundle,
    update: &ConfigUpdate,
    all: &Signatories<'_>,
) -> Result<(Effect, String), PlanError> {
    if let Verdict::Missing(needed) = all.check(current, update)? {
        let missing = needed.missing.join(", ");
        return Ok((Effect::Unsigned, format!("needs signatures of {missing}")));
    }
    let mut needed = all.admins.clone();
    for index in (0..needed.len()).rev() {
        let mut fewer = Signatories { admins: needed.clone(), now: all.now };
        fewer.admins.remove(index);
        if matches!(fewer.check(current, update), Ok(Verdict::Enough(_))) {
            needed = fewer.admins;
        }
    }
    let names: Vec<&str> = needed.iter().map(|admin| admin.msp_id().as_str()).collect();
    Ok((Effect::Changes, format!("signed by {}", names.join(", "))))
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = match self.effect {
            Effect::Changes | Effect::Unsigned => "",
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
