//! Decides which replica indexes a channel and posts its webhooks. All replicas serve requests. With
//! SQLite there is one console, which holds everything.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use reqwest::Client;
use tracing::{info, warn};
use weft_base::report;
use weft_index::{IndexError, Lease};

use crate::app::App;
use crate::channel::Channel;
use crate::{deliveries, erasure, follow, retention};

const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);
/// After a replica was killed, another takes over this much later.
const LIFETIME: Duration = Duration::from_secs(6);
/// How often the other replicas read the index's height, and compare its ledger with the peers'.
const HEIGHT_INTERVAL: Duration = Duration::from_millis(200);
const COMPARISON_INTERVAL: Duration = Duration::from_secs(5);

/// Sessions end when all replicas have stopped.
pub(crate) async fn join(app: &App) -> Result<(), IndexError> {
    if !app.index.is_shared() {
        return Ok(());
    }
    let replica = app.replica.clone();
    let joining = app.index.record(move |records| {
        if !records.has_holders()? {
            records.delete_sessions()?;
        }
        records.hold(&replica, &BTreeMap::new(), LIFETIME).map(drop)
    });
    joining.await
}

/// Lets another replica take over at once.
pub(crate) async fn leave(app: &App) -> Result<(), IndexError> {
    if !app.index.is_shared() {
        return Ok(());
    }
    let replica = app.replica.clone();
    app.index.record(move |records| records.release(&replica)).await
}

/// Takes and renews the leases of all channels.
pub(crate) async fn keep(app: Arc<App>) {
    while app.index.is_shared() {
        let channels: Vec<Arc<Channel>> = app.channels.read().values().cloned().collect();
        let failure =
            |channel: &Arc<Channel>| (channel.id.to_string(), channel.failure.lock().clone());
        let wanted: BTreeMap<String, Option<String>> = channels.iter().map(failure).collect();
        let replica = app.replica.clone();
        // While the database is away nothing changes: nobody can write, and webhooks have no new items.
        if let Ok(leases) =
            app.index.record(move |records| records.hold(&replica, &wanted, LIFETIME)).await
        {
            for channel in &channels {
                apply(&app, channel, leases.get(channel.id.as_str()));
            }
        }
        let _ = tokio::time::timeout(RENEWAL_INTERVAL, app.channel_added.notified()).await;
    }
}

fn apply(app: &App, channel: &Channel, lease: Option<&Lease>) {
    let is_held = lease.is_some_and(|lease| lease.holder == app.replica);
    if !is_held {
        *channel.failure.lock() = lease.and_then(|lease| lease.failure.clone());
    }
    if channel.is_held.send_replace(is_held) != is_held {
        let by = if is_held { "this replica" } else { "another replica" };
        info!(channel = %channel.id, "{by} indexes the channel");
    }
}

/// Does a channel's work while this replica holds its lease, and otherwise watches the holder's.
pub(crate) async fn work(app: Arc<App>, channel: Arc<Channel>, client: Client) {
    let mut is_held = channel.is_held.subscribe();
    loop {
        tokio::select! {
            biased;
            _ = is_held.wait_for(|is_held| *is_held) => {}
            () = watch(&app, &channel) => {}
        }
        // Tasks of their own, so that verifying blocks holds up no webhook. They end with the set.
        let mut tasks = tokio::task::JoinSet::new();
        tasks.spawn(follow::run(app.clone(), channel.clone()));
        tasks.spawn(of_each_ledger(app.clone(), channel.clone(), client.clone()));
        let _ = is_held.wait_for(|is_held| !*is_held).await;
    }
}

/// The tasks that keep a place in the ledger start again when the index is replaced.
async fn of_each_ledger(app: Arc<App>, channel: Arc<Channel>, client: Client) {
    let mut ledger_changes = channel.ledger_changes.subscribe();
    loop {
        let mut tasks = tokio::task::JoinSet::new();
        tasks.spawn(retention::run(app.clone(), channel.clone()));
        tasks.spawn(erasure::run(app.clone(), channel.clone()));
        tasks.spawn(deliveries::run(app.clone(), channel.clone(), client.clone()));
        let _ = ledger_changes.changed().await;
    }
}

async fn watch(app: &Arc<App>, channel: &Arc<Channel>) {
    let heights = async {
        let mut has_failed = false;
        loop {
            match app.index.read(channel.id.as_str(), |reader| reader.height()).await {
                Ok(height) => {
                    has_failed = false;
                    on_height(channel, height);
                }
                Err(error) if !std::mem::replace(&mut has_failed, true) => {
                    warn!(channel = %channel.id, error = report(&error), "failed to read a checkpoint");
                }
                Err(_) => {}
            }
            tokio::time::sleep(HEIGHT_INTERVAL).await;
        }
    };
    let comparisons = async {
        loop {
            let next = Instant::now() + COMPARISON_INTERVAL;
            follow::compare(app, channel).await;
            tokio::time::sleep_until(next.into()).await;
        }
    };
    tokio::join!(heights, comparisons);
}

fn on_height(channel: &Channel, height: u64) {
    // Only the index of another ledger is lower.
    if height < channel.height() {
        channel.note_replacement();
    }
    channel.height.send_if_modified(|known| std::mem::replace(known, height) != height);
}
