//! Events about objects: the operator's own, and the warnings of others.
//!
//! A repeated text about the same object becomes a series of one Event. Another text is a separate
//! Event, even with the same reason: `kube`'s recorder would count it as the first one, and lose
//! its text.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::{Event as CoreEvent, ObjectReference};
use k8s_openapi::api::events::v1::{Event, EventSeries};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use k8s_openapi::jiff::Timestamp;
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use kube::{Client, Resource, ResourceExt};
use parking_lot::Mutex;
use serde_json::json;
use weft_objects::conditions::Finding;
use weft_objects::names::MANAGER;

use crate::apply::is_namespace_ending;

/// Longest note that the API server takes, bytes (Kubernetes: `events/v1`, `Event.note`).
const MAX_NOTE: usize = 1000;
/// How long a repeated Event belongs to the series (client-go: `tools/events`).
const SERIES: Duration = Duration::from_secs(6 * 60);

/// How long a warning of others is taken for the present state: Kubernetes' controllers try again
/// after 17 minutes at most.
const RECENT: Duration = Duration::from_secs(20 * 60);

/// The content of an Event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// Whether it needs attention.
    pub warning: bool,
    /// One word in CamelCase.
    pub reason: &'static str,
    /// A summary in one sentence.
    pub text: String,
}

impl Note {
    /// An expected event.
    pub fn normal(reason: &'static str, text: impl Into<String>) -> Note {
        Note { warning: false, reason, text: text.into() }
    }
}

/// Uid of the object, reason and text.
type Key = (Option<String>, &'static str, String);

/// An Event that was published.
struct Series {
    name: String,
    count: i32,
    last: Instant,
}

/// Writes Events. A failure is logged and has no other effect.
#[derive(Clone)]
pub struct Events {
    client: Client,
    instance: String,
    published: Arc<Mutex<HashMap<Key, Series>>>,
}

impl Events {
    /// Events in the name of the operator's instance (its pod).
    pub fn new(client: Client, instance: Option<String>) -> Events {
        let instance = instance.unwrap_or_else(|| MANAGER.to_owned());
        Events { client, instance, published: Arc::default() }
    }

    /// Publishes an Event about an object.
    pub async fn publish<K: Resource<DynamicType = ()>>(&self, object: &K, note: &Note) {
        if let Err(error) = self.write(object.object_ref(&()), note).await
            && !is_namespace_ending(&error)
        {
            tracing::warn!(reason = note.reason, %error, "failed to write an Event");
        }
    }

    /// The last warning about an object of that name, in the words of its source; `None` without a
    /// recent one, or without the right to read Events.
    pub async fn last_warning(&self, namespace: &str, about: &str) -> Option<String> {
        let api: Api<CoreEvent> = Api::namespaced(self.client.clone(), namespace);
        let selector = format!("involvedObject.name={about},type=Warning");
        let found = match api.list(&ListParams::default().fields(&selector)).await {
            Ok(found) => found.items,
            Err(error) => {
                tracing::debug!(namespace, about, %error, "failed to read Events");
                return None;
            }
        };
        let oldest = Timestamp::now().as_second() - i64::try_from(RECENT.as_secs()).ok()?;
        let dated = found.into_iter().filter_map(|event| Some((last_seen(&event)?, event)));
        let recent = dated.filter(|(at, _)| at.as_second() >= oldest);
        let (_, last) = recent.max_by_key(|(at, _)| *at)?;
        last.message.map(|text| text.trim().trim_end_matches('.').to_owned())
    }

    async fn write(&self, about: ObjectReference, note: &Note) -> Result<(), kube::Error> {
        let namespace = about.namespace.as_deref().unwrap_or("default");
        let api: Api<Event> = Api::namespaced(self.client.clone(), namespace);
        let key: Key = (about.uid.clone(), note.reason, shortened(&note.text));
        // Removed first: after a failed update the next one creates a new Event.
        let (event, count) = match self.before(&key) {
            Some(Series { name, count, .. }) => {
                let count = count.saturating_add(1);
                let series = EventSeries { count, last_observed_time: MicroTime(Timestamp::now()) };
                let patch = Patch::Merge(json!({"series": series}));
                (api.patch(&name, &PatchParams::default(), &patch).await?, count)
            }
            None => (api.create(&PostParams::default(), &self.event(about, note)).await?, 1),
        };
        self.published
            .lock()
            .insert(key, Series { name: event.name_any(), count, last: Instant::now() });
        Ok(())
    }

    fn before(&self, key: &Key) -> Option<Series> {
        let mut published = self.published.lock();
        published.retain(|_, series| series.last.elapsed() < SERIES);
        published.remove(key)
    }

    fn event(&self, about: ObjectReference, note: &Note) -> Event {
        let now = Timestamp::now();
        let name = about.name.as_deref().unwrap_or(MANAGER);
        Event {
            metadata: ObjectMeta {
                name: Some(format!("{name}.{:x}", now.as_nanosecond())),
                namespace: about.namespace.clone(),
                ..ObjectMeta::default()
            },
            action: Some("Reconcile".to_owned()),
            event_time: Some(MicroTime(now)),
            note: Some(shortened(&note.text)),
            reason: Some(note.reason.to_owned()),
            regarding: Some(about),
            reporting_controller: Some(MANAGER.to_owned()),
            reporting_instance: Some(self.instance.clone()),
            type_: Some(if note.warning { "Warning" } else { "Normal" }.to_owned()),
            ..Event::default()
        }
    }

    /// Publishes the changed conditions of an object.
    pub async fn publish_transitions<K: Resource<DynamicType = ()>>(
        &self,
        object: &K,
        findings: &[&Finding],
    ) {
        for finding in findings {
            let note = Note {
                warning: is_alarming(finding),
                reason: finding.reason,
                text: format!("{}: {}", finding.kind, finding.message),
            };
            self.publish(object, &note).await;
        }
    }
}

/// When an Event was last true.
fn last_seen(event: &CoreEvent) -> Option<Timestamp> {
    let series = event.series.as_ref().and_then(|series| series.last_observed_time.as_ref());
    let exact = series.or(event.event_time.as_ref()).map(|time| time.0);
    let last = event.last_timestamp.as_ref().map(|time| time.0);
    last.max(exact).or_else(|| Some(event.metadata.creation_timestamp.as_ref()?.0))
}

/// Parts that are still starting need no attention; refused and broken ones do.
fn is_alarming(finding: &Finding) -> bool {
    let on_its_way = [
        "Starting",
        "Waiting",
        "NotJoined",
        "NoLeader",
        "JoiningBySnapshot",
        "BuildingIndexes",
        "RollingOut",
        "Hibernated",
        "Paused",
        "Restoring",
        "Running",
        "Discarded",
        "Sent",
        "MovingVolumes",
    ];
    let rolls_over = ["Trusting", "Reissuing", "Retiring"].contains(&finding.reason);
    finding.status == Some(false) && !on_its_way.contains(&finding.reason) && !rolls_over
}

fn shortened(text: &str) -> String {
    if text.len() <= MAX_NOTE {
        return text.to_owned();
    }
    let end = (0..=MAX_NOTE - 4).rev().find(|end| text.is_char_boundary(*end)).unwrap_or(0);
    format!("{}…", &text[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_notes_are_cut_at_a_character() {
        let long = "ä".repeat(MAX_NOTE);
        let cut = shortened(&long);
        assert!(cut.len() <= MAX_NOTE && cut.ends_with('…'));
        assert_eq!(shortened("short"), "short");
    }

    #[test]
    fn only_what_broke_is_alarming() {
        use weft_objects::conditions::kind;
        assert!(is_alarming(&Finding::no(kind::CERTIFICATES, "CaGone", "a")));
        assert!(!is_alarming(&Finding::no(kind::PEERS, "Starting", "a")));
        assert!(!is_alarming(&Finding::no(kind::PEERS, "JoiningBySnapshot", "a")));
        assert!(!is_alarming(&Finding::yes(kind::PEERS, "Serving", "a")));
    }

    #[tokio::test]
    async fn the_same_sentence_is_counted_and_another_one_is_published() {
        use weft_apiserver::{ApiServer, Fault, at_write};
        let server = ApiServer::new();
        let network = serde_json::json!({
            "apiVersion": "weft.dev/v1alpha1", "kind": "LedgerNetwork",
            "metadata": { "name": "trade" }, "spec": {},
        });
        let network = server.put(&network, "n");
        let network: weft_api::LedgerNetwork = serde_json::from_value(network).unwrap();
        let events = Events::new(server.client(), None);
        for text in ["removed a", "removed b", "removed a", "removed a"] {
            events.publish(&network, &Note::normal("OrdererRemoved", text)).await;
        }
        server.fail(at_write(1, Fault::Refuse(500)));
        let broken = Note { warning: true, ..Note::normal("Broken", "is broken") };
        events.publish(&network, &broken).await;
        let mut found: Vec<(String, i64)> = server
            .objects()
            .into_iter()
            .filter(|((kind, _, _), _)| *kind == "Event")
            .map(|(_, event)| {
                let note = event["note"].as_str().unwrap().to_owned();
                (note, event["series"]["count"].as_i64().unwrap_or(1))
            })
            .collect();
        found.sort();
        assert_eq!(found, [("removed a".to_owned(), 3), ("removed b".to_owned(), 1)]);
    }
}
