//! Posts webhooks: each item at least once and in order, signed as Standard Webhooks describes. The
//! checkpoint moves only after a receiver has answered with success, and never across a gap.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::{Client, Response, StatusCode};
use tokio::task::{AbortHandle, JoinSet};
use weft_base::{Backoff, report};
use weft_index::Position;
use weft_index::records::Webhook;

use crate::app::{App, now};
use crate::channel::Channel;
use crate::feed::{Feed, FeedError, Item};
use crate::outbound;

/// Pauses between attempts to post an event.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));
/// The longest pause that a receiver can ask for.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(24 * 3600);
/// How often the webhooks are read again, because another replica may have changed them, and otherwise.
const SHARED_INTERVAL: Duration = Duration::from_secs(2);
const OWN_INTERVAL: Duration = Duration::from_secs(30);
/// A webhook without new items stores how far it has looked this often.
const IDLE_INTERVAL: Duration = Duration::from_secs(15);

/// Keeps one task running for each of the channel's webhooks.
pub(crate) async fn run(app: Arc<App>, channel: Arc<Channel>, client: Client) {
    let mut tasks = JoinSet::new();
    let mut running: HashMap<String, AbortHandle> = HashMap::new();
    let interval = if app.index.is_shared() { SHARED_INTERVAL } else { OWN_INTERVAL };
    loop {
        // Before the read, which then shows whether such a webhook is stopped.
        running.retain(|_, task| !task.is_finished());
        let Ok(mut hooks) = app.index.read(channel.id.as_str(), |reader| reader.webhooks()).await
        else {
            tokio::time::sleep(BACKOFF.first).await;
            continue;
        };
        hooks.retain(|hook| !hook.is_stopped);
        running
            .extract_if(|id, _| !hooks.iter().any(|hook| hook.id == *id))
            .for_each(|(_, task)| task.abort());
        while tasks.try_join_next().is_some() {}
        for hook in hooks {
            running.entry(hook.id.clone()).or_insert_with(|| {
                tasks.spawn(
                    Sender {
                        app: app.clone(),
                        channel: channel.clone(),
                        client: client.clone(),
                        hook,
                    }
                    .run(),
                )
            });
        }
        let _ = tokio::time::timeout(interval, channel.webhooks_changed.notified()).await;
    }
}

struct Sender {
    app: Arc<App>,
    channel: Arc<Channel>,
    client: Client,
    hook: Webhook,
}

/// Why an item was not delivered.
struct Failure {
    reason: String,
    /// The pause that the receiver asks for.
    retry_after: Duration,
    /// Whether the receiver wants no more.
    is_gone: bool,
}

impl Failure {
    fn new(reason: String) -> Self {
        Self { reason, retry_after: Duration::ZERO, is_gone: false }
    }

    fn of(response: &Response) -> Self {
        let asked = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok());
        Self {
            reason: format!("the receiver answered {}", response.status()),
            retry_after: asked
                .and_then(|text| retry_after(text, SystemTime::now()))
                .unwrap_or_default(),
            is_gone: response.status() == StatusCode::GONE,
        }
    }
}

fn dated(failure: &str) -> String {
    format!("{}: {failure}", now())
}

impl Sender {
    /// Ends when the receiver wants no more.
    async fn run(self) {
        let mut checkpoint = self.hook.next;
        let mut feed =
            Feed::new(self.app.index.clone(), &self.channel, self.hook.events.clone(), checkpoint);
        let mut stored_failure = self.hook.failure.clone();
        let mut is_retrying = self.hook.is_retrying;
        loop {
            if *self.channel.is_other_ledger.borrow() {
                stored_failure = Some("the peers have another ledger than the index".to_owned());
                self.store(checkpoint, stored_failure.clone()).await;
                let mut is_other_ledger = self.channel.is_other_ledger.subscribe();
                tokio::select! {
                    _ = is_other_ledger.wait_for(|is_other| !is_other) => {}
                    () = self.resumption() => continue,
                }
            }
            let (next, failure) = match tokio::time::timeout(IDLE_INTERVAL, feed.next()).await {
                Ok(Ok(item)) if self.deliver(&item, checkpoint).await => (item.following, None),
                Ok(Ok(_)) => return,
                Ok(Err(FeedError::Index(_))) => {
                    tokio::time::sleep(BACKOFF.first).await;
                    continue;
                }
                Ok(Err(gap @ FeedError::Gap(_))) => (checkpoint, Some(gap.to_string())),
                Err(_) => (feed.passed().unwrap_or(checkpoint), None),
            };
            if is_retrying || (next, &failure) != (checkpoint, &stored_failure) {
                self.store(next, failure.clone()).await;
            }
            is_retrying = false;
            checkpoint = next;
            stored_failure = failure;
            if stored_failure.is_some() {
                tokio::time::sleep(BACKOFF.first).await;
                // A gap outlasts a resumption, and must be reported again.
                if self.is_resumed().await {
                    stored_failure = None;
                }
            }
        }
    }

    /// Posts an item until the receiver takes it; `false` if it wants no more.
    async fn deliver(&self, item: &Item, checkpoint: Position) -> bool {
        let mut pause = BACKOFF.first;
        while let Err(Failure { reason, retry_after, is_gone }) = self.post(item).await {
            tracing::warn!(webhook = self.hook.id, failure = reason, "failed to post a webhook");
            if is_gone && self.stop(reason.clone()).await {
                return false;
            }
            let is_stored = self.store(checkpoint, Some(reason)).await;
            tokio::select! {
                () = tokio::time::sleep(pause.max(retry_after)) => {}
                // A failure that was never stored looks like one that somebody has cleared.
                () = self.resumption(), if is_stored => {}
            }
            pause = BACKOFF.after(pause);
        }
        true
    }

    async fn resumption(&self) {
        tokio::time::sleep(SHARED_INTERVAL).await;
        while !self.is_resumed().await {
            tokio::time::sleep(SHARED_INTERVAL).await;
        }
    }

    /// Whether somebody has resumed the webhook, at any replica. That clears its failure.
    async fn is_resumed(&self) -> bool {
        let is_cleared = |hook: &Webhook| hook.id == self.hook.id && hook.failure.is_none();
        let hooks = self.app.index.read(self.channel.id.as_str(), |reader| reader.webhooks());
        hooks.await.is_ok_and(|hooks| hooks.iter().any(is_cleared))
    }

    /// Whether the database has taken it.
    async fn stop(&self, reason: String) -> bool {
        let id = self.hook.id.clone();
        let reason = dated(&reason);
        self.app.index.record(move |records| records.stop_webhook(&id, Some(&reason))).await.is_ok()
    }

    async fn post(&self, item: &Item) -> Result<(), Failure> {
        // The operator may have taken the address off the list since the webhook was created.
        let url = outbound::allowed(&self.hook.url, &self.app.settings.webhooks.allow);
        let url =
            url.ok_or_else(|| Failure::new("its URL is not among webhooks.allow".to_owned()))?;
        let id = format!("{}_{}_{:.16}", self.hook.id, item.id.replace('.', "_"), item.hash);
        let timestamp = now().millis() / 1000;
        let body = format!(
            r#"{{"type":"{}","channel":"{}","data":{}}}"#,
            item.kind, self.channel.id, item.json
        );
        let request = self.client.post(url).header(CONTENT_TYPE, "application/json");
        let request =
            request.header("webhook-signature", sign(&self.hook.secret, &id, timestamp, &body));
        let request = request.header("webhook-id", id).header("webhook-timestamp", timestamp);
        match request.body(body).send().await {
            Ok(response) if response.status().is_success() => Ok(()),
            Ok(response) => Err(Failure::of(&response)),
            // A URL may have a secret in its query.
            Err(error) => Err(Failure::new(report(&error.without_url()))),
        }
    }

    /// Whether the database has taken it. A checkpoint that it lacks only repeats items after a
    /// restart.
    async fn store(&self, next: Position, failure: Option<String>) -> bool {
        let id = self.hook.id.clone();
        let failure = failure.as_deref().map(dated);
        let stored = self
            .app
            .index
            .record(move |records| records.update_webhook(&id, next, failure.as_deref()));
        let Err(error) = stored.await else { return true };
        tracing::warn!(
            webhook = self.hook.id,
            error = report(&error),
            "failed to store a checkpoint"
        );
        false
    }
}

/// The pause that `Retry-After` asks for: seconds, or a date (RFC 9110, 10.2.3).
fn retry_after(text: &str, now: SystemTime) -> Option<Duration> {
    let until_date = || httpdate::parse_http_date(text).ok()?.duration_since(now).ok();
    let pause = text.trim().parse().ok().map(Duration::from_secs).or_else(until_date)?;
    Some(pause.min(MAX_RETRY_AFTER))
}

fn sign(secret: &[u8], id: &str, timestamp: i64, body: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
    format!(
        "v1,{}",
        STANDARD.encode(hmac::sign(&key, format!("{id}.{timestamp}.{body}").as_bytes()))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_receiver_asks_for_seconds_or_a_date() {
        let now = httpdate::parse_http_date("Sun, 01 Mar 2026 08:00:00 GMT").unwrap();
        let seconds = |text| retry_after(text, now).map(|pause| pause.as_secs());
        assert_eq!(seconds("120"), Some(120));
        assert_eq!(seconds("Sun, 01 Mar 2026 08:01:30 GMT"), Some(90));
        assert_eq!(seconds("99999999999"), Some(MAX_RETRY_AFTER.as_secs()));
        assert_eq!(["Sun, 01 Mar 2026 07:00:00 GMT", "-1", "soon"].map(seconds), [None; 3]);
    }
}
