//! A channel as a whole: how much of it is indexed, its health, and its activity.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_index::read::{Activity, Checkpoint, Page};

use super::certificates;
use super::parameters::{Answer, Nothing, whole};
use crate::access::Person;
use crate::app::{App, now};
use crate::channel::NodeStatus;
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

/// How a channel is. The nodes' answers are up to 10 seconds old.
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
    Ok(whole(all))
}

pub(crate) async fn channel(scope: Scope, _: Nothing) -> Answer<Channel> {
    Ok(Channel {
        name: scope.channel.id.to_string(),
        checkpoint: scope.read(|reader| reader.checkpoint()).await?,
    })
}

pub(crate) async fn activity(scope: Scope, Recent { window }: Recent) -> Answer<Page<Activity>> {
    let seconds = window.unwrap_or_default().period_seconds();
    Ok(whole(scope.read(move |reader| reader.activity(now(), seconds, PERIODS)).await?))
}

pub(crate) async fn nodes(scope: Scope, _: Nothing) -> Answer<Page<NodeStatus>> {
    scope.channel.viewed.notify_one();
    let mut surveys = scope.channel.survey.subscribe();
    let _ = tokio::time::timeout(FIRST_SURVEY_TIMEOUT, surveys.wait_for(Option::is_some)).await;
    Ok(whole(scope.channel.survey().nodes.clone()))
}

pub(crate) async fn health(scope: Scope, _: Nothing) -> Answer<Health> {
    let nodes = nodes(scope.clone(), Nothing {}).await?.items;
    let survey = scope.channel.survey();
    let checkpoint = scope.read(|reader| reader.checkpoint()).await?;
    let recent = activity(scope.clone(), Recent { window: None }).await?.items;
    let due = certificates::of_network(&scope).await?.into_iter().filter(|one| one.is_due);
    let findings = health::findings(Facts {
        survey: &survey,
        checkpoint: &checkpoint,
        failure: scope.channel.failure.lock().clone(),
        recent: &recent,
        due: due.map(|one| (one.name, one.days_left)).collect(),
    });
    Ok(Health {
        level: findings.first().map_or(Level::Healthy, |worst| worst.level),
        findings,
        nodes,
    })
}
