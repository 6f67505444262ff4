//! A channel as a whole: how much of it is indexed, its health, and its activity.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_index::read::{Activity, Checkpoint, Page};

use super::certificates::{self, Usage};
use super::contracts;
use super::parameters::{Answer, Nothing};
use super::revocations::name_of;
use super::standing::Standing;
use crate::access::Person;
use crate::app::{App, now};
use crate::channel::NodeStatus;
use crate::running::Contracts;
use crate::scope::Scope;
use crate::status::health::{self, Facts, Finding, Level};

/// The periods of a plot.
const PERIODS: i64 = 60;
/// How long the first request waits for the nodes' first answers.
const FIRST_SURVEY_TIMEOUT: Duration = Duration::from_secs(8);

/// A channel, and how much of it is indexed.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Channel {
    /// Its id.
    pub name: String,
    #[serde(flatten)]
    pub checkpoint: Checkpoint,
}

/// How a channel is. The nodes' answers are up to 10 seconds old, and the contracts' up to 20.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Health {
    /// The level of the most serious finding.
    pub level: Level,
    /// What is wrong, the most serious first.
    pub findings: Vec<Finding>,
    /// Its orderers and peers.
    pub nodes: Vec<NodeStatus>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Recent {
    /// The time that the 60 periods cover; `5m` when absent.
    pub window: Option<Window>,
}

#[derive(Clone, Copy, Default, Deserialize, Serialize, JsonSchema)]
#[schemars(inline)]
pub(crate) enum Window {
    #[default]
    #[serde(rename = "5m")]
    FiveMinutes,
    #[serde(rename = "1h")]
    Hour,
    #[serde(rename = "24h")]
    Day,
}

impl Window {
    pub(crate) fn period_seconds(self) -> i64 {
        match self {
            Self::FiveMinutes => 300 / PERIODS,
            Self::Hour => 3600 / PERIODS,
            Self::Day => 24 * 3600 / PERIODS,
        }
    }
}

pub(crate) async fn channels(app: &App, person: &Person) -> Answer<Page<Channel>> {
    let mut all = Vec::new();
    for channel in app.channels_of(person) {
        let checkpoint = app.index.read(channel.id.as_str(), |reader| reader.checkpoint()).await?;
        all.push(Channel { name: channel.id.to_string(), checkpoint });
    }
    Ok(Page::whole(all))
}

pub(crate) async fn channel(scope: Scope, _: Nothing) -> Answer<Channel> {
    Ok(Channel {
        name: scope.channel.id.to_string(),
        checkpoint: scope.read_unchecked(|reader| reader.checkpoint()).await?,
    })
}

pub(crate) async fn activity(scope: Scope, Recent { window }: Recent) -> Answer<Page<Activity>> {
    let seconds = window.unwrap_or_default().period_seconds();
    Ok(Page::whole(
        scope.read_unchecked(move |reader| reader.activity(now(), seconds, PERIODS)).await?,
    ))
}

pub(crate) async fn nodes(scope: Scope, _: Nothing) -> Answer<Page<NodeStatus>> {
    scope.channel.viewed.notify_one();
    let mut surveys = scope.channel.survey.subscribe();
    let _ = tokio::time::timeout(FIRST_SURVEY_TIMEOUT, surveys.wait_for(Option::is_some)).await;
    Ok(Page::whole(scope.channel.survey().nodes.clone()))
}

pub(crate) async fn health(scope: Scope, _: Nothing) -> Answer<Health> {
    let nodes = nodes(scope.clone(), Nothing {}).await?.items;
    let mut contracts = Contracts::clone(&*contracts::running(&scope).await);
    if let Some(in_use) = scope.network.profile().contracts.get(scope.channel.id.as_str()) {
        contracts.retain(|name, _| in_use.contains(name));
    }
    let survey = scope.channel.survey();
    let (checkpoint, webhooks) =
        scope.read_unchecked(|reader| Ok((reader.checkpoint()?, reader.webhooks()?))).await?;
    let recent = activity(scope.clone(), Recent { window: None }).await?.items;
    let certificates = certificates::of_network(&scope).await?;
    let due = certificates.iter().filter(|one| one.is_due);
    let revoked = certificates.iter().filter(|one| {
        let is_in_use = matches!(one.usage, Usage::Console | Usage::Node);
        let standing = one.judgement.standing;
        is_in_use
            && matches!(standing, Standing::Revoked | Standing::NotMember | Standing::Untrusted)
    });
    let revoked = revoked.map(|one| (one.name.clone(), one.judgement.standing_reason.clone()));
    let failing = webhooks
        .iter()
        .filter(|hook| hook.failure.is_some() || hook.is_stopped || hook.is_retrying);
    let findings = health::findings(Facts {
        survey: &survey,
        checkpoint: &checkpoint,
        contracts: &contracts,
        is_other_ledger: *scope.channel.is_other_ledger.borrow(),
        failure: scope.channel.failure.lock().clone(),
        reader: name_of(scope.network.reader.signer.certificate()),
        recent: &recent,
        due: due.map(|one| (one.name.clone(), one.days_left)).collect(),
        revoked: revoked.collect(),
        failing_webhooks: failing.count() as u64,
    });
    Ok(Health {
        level: findings.first().map_or(Level::Healthy, |worst| worst.level),
        findings,
        nodes,
    })
}
