//! Posts webhooks: each item at least once and in order, signed as Standard Webhooks describes. The
//! checkpoint moves only after a receiver has answered with success.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::Client;
use reqwest::header::CONTENT_TYPE;
use tokio::task::{AbortHandle, JoinSet};
use weft_base::{Backoff, report};
use weft_index::Position;
use weft_index::records::Webhook;

use crate::app::{App, now};
use crate::channel::Channel;
use crate::feed::{Feed, Item};
use crate::outbound;

/// Pauses between attempts to post an event.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));

/// Keeps one task running for each of the channel's webhooks.
pub(crate) async fn run(app: Arc<App>, channel: Arc<Channel>, client: Client) {
    let mut tasks = JoinSet::new();
    let mut running: HashMap<String, AbortHandle> = HashMap::new();
    loop {
        let Ok(hooks) = app.index.read(channel.id.as_str(), |reader| reader.webhooks()).await
        else {
            tokio::time::sleep(BACKOFF.first).await;
            continue;
        };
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
        channel.webhooks_changed.notified().await;
    }
}

struct Sender {
    app: Arc<App>,
    channel: Arc<Channel>,
    client: Client,
    hook: Webhook,
}

impl Sender {
    async fn run(self) {
        let mut checkpoint = self.hook.next;
        let mut feed =
            Feed::new(self.app.index.clone(), &self.channel, self.hook.events.clone(), checkpoint);
        loop {
            let Ok(item) = feed.next().await else {
                tokio::time::sleep(BACKOFF.first).await;
                continue;
            };
            let mut pause = BACKOFF.first;
            while let Err(failure) = self.post(&item).await {
                tracing::warn!(webhook = self.hook.id, failure, "failed to post a webhook");
                self.store(checkpoint, Some(failure)).await;
                tokio::time::sleep(pause).await;
                pause = BACKOFF.after(pause);
            }
            checkpoint = item.following;
            self.store(checkpoint, None).await;
        }
    }

    async fn post(&self, item: &Item) -> Result<(), String> {
        // The operator may have taken the address off the list since the webhook was created.
        let url = outbound::allowed(&self.hook.url, &self.app.settings.webhooks.allow);
        let url = url.ok_or("its URL is not among webhooks.allow")?;
        let id = format!("{}_{}", self.hook.id, item.id.replace('.', "_"));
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
            Ok(response) => Err(format!("the receiver answered {}", response.status())),
            // A URL may have a secret in its query.
            Err(error) => Err(report(&error.without_url())),
        }
    }

    /// A checkpoint that is not stored only repeats items after a restart.
    async fn store(&self, next: Position, failure: Option<String>) {
        let id = self.hook.id.clone();
        let stored = self
            .app
            .index
            .record(move |records| records.update_webhook(&id, next, failure.as_deref()));
        if let Err(error) = stored.await {
            tracing::warn!(
                webhook = self.hook.id,
                error = report(&error),
                "failed to store a checkpoint"
            );
        }
    }
}

fn sign(secret: &[u8], id: &str, timestamp: i64, body: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
    format!(
        "v1,{}",
        STANDARD.encode(hmac::sign(&key, format!("{id}.{timestamp}.{body}").as_bytes()))
    )
}
