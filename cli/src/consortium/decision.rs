//! A decision of this company: recorded in its Channel, and followed until its effect shows.

use std::collections::BTreeSet;
use std::io::{IsTerminal as _, stderr, stdin};
use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::json;
use weft_api::{DecisionSpec, ProposalStatus};
use weft_converge::proposals::{Open, Subject};
use weft_model::manifest::to_document;
use weft_model::sharing::{Genesis, ProposalId};
use weft_model::text::report;
use weft_plan::consortium::change::Change;
use weft_plan::consortium::definitions::{self, Definition};
use weft_plan::consortium::{lockout, settings, unusual};
use weft_protos::board::Step;
use weft_protos::board::step::Action;
use weft_protos::common::{Config, ConfigGroup};

use super::description::{Description, as_text, warn};
use super::site::{OwnChannel, Site};
use super::view::ChannelView;
use crate::answer::{CommandError, Output, consents, patiently, put};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a decision may take to show at the company's own node.
const EFFECT_LIMIT: Duration = Duration::from_secs(30);
/// How long a definition that waits is watched: a majority may commit it without the others.
const COMMIT_WAIT: Duration = Duration::from_secs(3);
/// How long a proposal that waits for nobody is watched.
const ORDERING_WAIT: Duration = Duration::from_secs(15);

/// A decision that is about to be made.
pub(super) struct Decision {
    pub(super) spec: DecisionSpec,
    pub(super) target: Target,
    pub(super) intent: Intent,
    pub(super) description: Description,
}

/// What a decision is about.
pub(super) enum Target {
    Config(Box<Change>),
    Definition(Box<Definition>),
}

/// What a decision does to a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Intent {
    Sign,
    Reject,
    Withdraw,
    /// Adds the signatures of these organizations.
    Carry(BTreeSet<String>),
}

/// When a person is asked before a decision is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Confirm {
    OnTerminal,
    Never,
}

impl Confirm {
    /// For a command with the flag `--yes`.
    pub(super) fn unless(yes: bool) -> Confirm {
        if yes { Confirm::Never } else { Confirm::OnTerminal }
    }
}

/// What has become of a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum State {
    /// Nothing was decided: a dry run.
    Planned,
    /// The ledger has it.
    Applied,
    /// The ledger has moved on without it.
    Overtaken,
    Waiting,
    Rejected,
    Withdrawn,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Outcome<'a> {
    id: String,
    state: State,
    awaited: Vec<String>,
    rejected: Vec<String>,
    #[serde(flatten)]
    description: &'a Description,
    /// What a dry run leaves to the manifest.
    #[serde(skip_serializing_if = "Option::is_none")]
    decision: Option<&'a DecisionSpec>,
}

/// A state, with the proposal's present id and what the board says of it.
struct Effect {
    id: ProposalId,
    state: State,
    status: ProposalStatus,
}

impl Target {
    pub(super) fn of(open: &Open) -> Target {
        match &open.subject {
            Subject::Config(proposal) => Target::Config(Box::new(proposal.change.clone())),
            Subject::Definition(open) => {
                Target::Definition(Box::new(open.proposed.definition.clone()))
            }
        }
    }

    fn id(&self) -> ProposalId {
        match self {
            Target::Config(change) => change.id().clone(),
            Target::Definition(definition) => definitions::id_of(definition),
        }
    }
}

impl Decision {
    /// Prints the lines with which a manifest makes this decision.
    pub(super) fn print(&self, view: &ChannelView, output: Output) -> Result<(), CommandError> {
        self.check(view)?;
        warn(&self.description.warnings);
        let outcome = Outcome {
            id: self.target.id().to_string(),
            state: State::Planned,
            awaited: Vec::new(),
            rejected: Vec::new(),
            description: &self.description,
            decision: Some(&self.spec),
        };
        if let Some(text) = output.structured(&outcome)? {
            return put(&text);
        }
        eprint!("{}", self.description.text());
        eprintln!(
            "to make proposal {}, add this to the end of spec.decisions of Channel {}:",
            outcome.id, view.channel.id
        );
        let document = to_document(&json!([self.spec]));
        put(document.trim_start_matches("---\n"))
    }

    /// Records it, and says what becomes of the proposal.
    pub(super) async fn make(
        &self,
        site: &impl Site,
        view: &mut ChannelView,
        confirm: Confirm,
        output: Output,
    ) -> Result<(), CommandError> {
        self.check(view)?;
        if confirm == Confirm::OnTerminal && stdin().is_terminal() && stderr().is_terminal() {
            self.ask(view).await?;
        } else {
            if output == Output::Text {
                put(&self.announcement(view))?;
            }
            warn(&self.description.warnings);
        }
        let is_first_admission = self.spec.admit.is_some() && view.has_no_partner();
        if is_first_admission && Genesis::of(&view.channel.spec).hash().is_none() {
            warn(&[site.name_ledger(&view.channel, &view.genesis_hash)?]);
        }
        site.decide(&view.channel.id, self.spec.clone()).await?;
        let Effect { id, state, status } =
            patiently("waiting for the decision's effect", self.follow(view)).await?;
        let awaited = as_text(&status.awaited);
        let rejected = as_text(&status.rejected);
        let waits_for = status.waits_for(|names| as_text(names).join(", "));
        let line = match state {
            State::Planned => "is not made".to_owned(),
            State::Applied => "is applied".to_owned(),
            State::Overtaken => "no longer fits: the channel has changed meanwhile".to_owned(),
            State::Waiting if !rejected.is_empty() => {
                let mut line = format!(
                    "is rejected by {}",
                    as_text(&status.companies(&status.rejected)).join(", ")
                );
                if !awaited.is_empty() {
                    line += &format!(", and waits for {waits_for}");
                }
                line
            }
            State::Waiting if awaited.is_empty() => format!(
                "waits for no signature, and is not applied yet; `{} status` says why",
                view.program
            ),
            State::Waiting => format!("waits for {waits_for}"),
            State::Rejected => "is rejected by your company".to_owned(),
            State::Withdrawn => "is withdrawn by your company".to_owned(),
        };
        let line = format!("proposal {id} {line}");
        let description = &self.description;
        let outcome =
            Outcome { id: id.to_string(), state, awaited, rejected, description, decision: None };
        put(&output.structured(&outcome)?.unwrap_or_else(|| format!("{line}\n")))?;
        match (&self.intent, state) {
            (Intent::Reject | Intent::Withdraw, State::Applied) => {
                Err(format!("the decision came too late: {line}").into())
            }
            (Intent::Sign | Intent::Carry(_), State::Overtaken) => {
                Err("the decision has no effect; repeat it if it is still wanted".into())
            }
            _ => Ok(()),
        }
    }

    /// Fails unless the person at the terminal consents. Standard output may lead elsewhere.
    async fn ask(&self, view: &mut ChannelView) -> Result<(), CommandError> {
        eprint!("{}", self.announcement(view));
        warn(&self.description.warnings);
        let question = match self.description.fingerprint {
            Some(_) => "does the newcomer see the same fingerprints, and do you sign?",
            None => "sign?",
        };
        if !consents(question)? {
            return Err("not signed".into());
        }
        // The answer may have taken a phone call, and the warnings were about the members before it.
        let shown = settings::members_version(&view.bundle);
        view.refresh().await?;
        if settings::members_version(&view.bundle) != shown {
            return Err(
                "not signed: the members have changed meanwhile; run the command again".into()
            );
        }
        Ok(())
    }

    /// What is printed before the decision. An imported file may not be shown anywhere else.
    fn announcement(&self, view: &ChannelView) -> String {
        if matches!(self.intent, Intent::Carry(_)) {
            return self.description.text();
        }
        // An admission or a removal is no proposal yet, and may be applied at once.
        if self.spec.at.is_some() {
            return self.description.brief("see them with --dry-run");
        }
        self.description.brief(&format!("`{} proposal show {}`", view.program, self.target.id()))
    }

    /// No owner signs a lockout, or an item that nobody has accepted, so nobody should wait for that.
    fn check(&self, view: &ChannelView) -> Result<(), CommandError> {
        let (Intent::Sign, Target::Config(change)) = (&self.intent, &self.target) else {
            return Ok(());
        };
        let accepted = Vec::from_iter(self.spec.accept.iter().filter_map(|id| id.parse().ok()));
        let items = unusual::unaccepted(&view.bundle, change, &accepted);
        let items = items.iter().map(|item| format!("\n  {}: --accept {}", item.text, item.id));
        let why =
            match (lockout::of(view.bundle.config(), change.after()), items.collect::<String>()) {
                (Some(why), _) => why,
                (None, items) if items.is_empty() => return Ok(()),
                (None, items) => {
                    format!("it is no standard admission; consent to each item:{items}")
                }
            };
        Err(format!("refused to sign proposal {}: {why}", change.id()).into())
    }

    async fn follow(&self, view: &mut ChannelView) -> Result<Effect, CommandError> {
        let deadline = Instant::now() + EFFECT_LIMIT;
        let mut held: Option<(State, Instant)> = None;
        loop {
            let is_late = Instant::now() >= deadline;
            let why = match self.observe(view).await {
                Ok(Some(effect)) => {
                    let since = held.filter(|(state, _)| *state == effect.state);
                    let since = since.map_or_else(Instant::now, |(_, since)| since);
                    if is_late || since.elapsed() >= self.hold(&effect) {
                        return Ok(effect);
                    }
                    held = Some((effect.state, since));
                    String::new()
                }
                Ok(None) => {
                    held = None;
                    format!("`{} status` says why", view.program)
                }
                Err(error) => report(&*error),
            };
            if is_late {
                return Err(format!(
                    "the decision is in spec.decisions of Channel {}, but shows no effect on \
                     proposal {} after {} s; {why}",
                    view.channel.id,
                    self.target.id(),
                    EFFECT_LIMIT.as_secs()
                )
                .into());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// How long an effect must last. A proposal also leaves the board when it is applied.
    fn hold(&self, effect: &Effect) -> Duration {
        match (effect.state, &self.target) {
            (State::Applied | State::Overtaken, _) => Duration::ZERO,
            (State::Waiting, _) if effect.status.awaited.is_empty() => ORDERING_WAIT,
            (State::Waiting, Target::Definition(_)) => COMMIT_WAIT,
            _ => POLL_INTERVAL,
        }
    }

    /// `None` while the decision does not show.
    async fn observe(&self, view: &mut ChannelView) -> Result<Option<Effect>, CommandError> {
        view.refresh().await?;
        let ended = |is_applied: bool| {
            let state = if is_applied { State::Applied } else { State::Overtaken };
            Some(Effect { id: self.target.id(), state, status: ProposalStatus::default() })
        };
        let id = match &self.target {
            Target::Config(change) if is_made(change, view.bundle.config()) => {
                return Ok(ended(true));
            }
            Target::Config(change) => match Change::follow(&view.bundle, change.steps()) {
                Some(present) => present.id().clone(),
                None => return Ok(ended(false)),
            },
            Target::Definition(proposed) => {
                let committed = view.definition(&proposed.name).await?;
                if let Some(committed) =
                    committed.filter(|found| found.sequence >= proposed.sequence)
                {
                    let committed = definitions::of_committed(&proposed.name, &committed);
                    return Ok(ended(is_same(&committed, proposed)));
                }
                self.target.id()
            }
        };
        let listed = view.proposals().await?;
        let mut statuses = listed.open.into_iter().map(|open| open.status);
        let status = statuses.find(|status| status.id == id.as_str());
        // A node that has restarted lists nothing, which shows no withdrawal.
        if status.is_none() && listed.unheard.contains(&view.admin().msp_id().to_string()) {
            return Ok(None);
        }
        let state = self.intent.state(status.as_ref(), &view.channel);
        Ok(state.map(|state| Effect { id, state, status: status.unwrap_or_default() }))
    }
}

impl Intent {
    /// The state of a proposal that the ledger does not have, once the board shows this intent.
    pub(super) fn state(&self, open: Option<&ProposalStatus>, own: &OwnChannel) -> Option<State> {
        let (shows, state) = match self {
            Intent::Sign => (open.is_some_and(|open| own.is_among(&open.signed)), State::Waiting),
            Intent::Carry(signers) => {
                let has_all = |open: &ProposalStatus| {
                    signers.iter().all(|signer| open.signed.contains(signer))
                };
                (open.is_some_and(has_all), State::Waiting)
            }
            Intent::Reject => {
                (open.is_none_or(|open| own.is_among(&open.rejected)), State::Rejected)
            }
            Intent::Withdraw => {
                (open.is_none_or(|open| !own.is_among(&open.proposers)), State::Withdrawn)
            }
        };
        shows.then_some(state)
    }
}

/// A peer returns a definition without collections as one with an empty list.
fn is_same(committed: &Definition, proposed: &Definition) -> bool {
    let plain = |definition: &Definition| Definition {
        collections: definition.collections.clone().filter(|package| !package.config.is_empty()),
        ..definition.clone()
    };
    plain(committed) == plain(proposed)
}

/// Whether a config has all that a change writes.
pub(super) fn is_made(change: &Change, config: &Config) -> bool {
    change.steps().steps.iter().all(|step| {
        let root = config.channel_group.as_ref();
        let group = step.group.iter().fold(root, |group, name| group?.groups.get(name));
        group.is_some_and(|group| is_taken(step, group))
    })
}

fn is_taken(step: &Step, group: &ConfigGroup) -> bool {
    let value = group.values.get(&step.name);
    let policy = group.policies.get(&step.name);
    match &step.action {
        Some(Action::Value(next)) => value
            .is_some_and(|value| value.value == next.value && value.mod_policy == next.mod_policy),
        Some(Action::Policy(next)) => policy.is_some_and(|policy| {
            policy.policy == next.policy && policy.mod_policy == next.mod_policy
        }),
        Some(Action::AddGroup(added)) => {
            group.groups.get(&step.name).is_some_and(|found| is_added(added, found))
        }
        Some(Action::RemoveValue(_)) => value.is_none(),
        Some(Action::RemovePolicy(_)) => policy.is_none(),
        Some(Action::RemoveGroup(_)) => !group.groups.contains_key(&step.name),
        Some(Action::ModPolicy(next)) => group.mod_policy == *next,
        None => false,
    }
}

/// Another proposal may have added a group of that name with other CAs. A value with a later version
/// shows nothing: the group's owner has changed it since.
fn is_added(added: &ConfigGroup, found: &ConfigGroup) -> bool {
    added.values.iter().all(|(name, proposed)| {
        found
            .values
            .get(name)
            .is_none_or(|value| value.version > 0 || value.value == proposed.value)
    })
}
