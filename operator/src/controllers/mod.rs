//! The controllers, a folder a kind.
//!
//! Each takes five steps, a file each: *dereference* and *validate* ([`snapshot`]: the objects of a
//! network, from the caches, and what they mean), *plan* (pure, with the builders of
//! [`weft_objects`]), *apply* ([`crate::apply`], [`weft_converge`]) and *status* ([`report`]). A step that
//! cannot be taken ends in a condition that says why. So does every error ([`refusal`]), at once or,
//! where it may pass, when it came three times; it is tried again with growing pauses. What keeps
//! pods from running comes from [`pods`].
//!
//! | Controller | Brings about |
//! | --- | --- |
//! | [`organization`] | CAs, identities, peers |
//! | [`network`] | the ordering service; the state of the whole network |
//! | [`channel`] | genesis block, joins, config |
//! | [`chaincode`] | programs, packages, approvals, definitions |
//! | [`packages`] | the pods of source and `k8s` packages |
//! | [`update`] | signatures of a config update |
//! | [`backup`] | backups, their schedules and increments, restores |

pub mod actor;
mod addresses;
pub mod backup;
pub mod chaincode;
pub mod channel;
pub mod context;
pub mod endpoints;
pub mod error;
mod generated;
pub mod group;
mod key_service;
pub mod msps;
pub mod namespaces;
pub mod network;
pub mod organization;
mod owners;
pub mod packages;
pub mod pods;
mod programs;
pub mod records;
pub mod refusal;
pub mod report;
mod rollover;
pub mod shipments;
pub mod snapshot;
pub mod stores;
pub mod triggers;
pub mod update;
pub mod volumes;
pub mod watch;

use std::collections::HashMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use context::Context;
use error::ReconcileError;
use futures::{Stream, StreamExt};
use kube::ResourceExt;
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::{ObjectRef, Store};
use parking_lot::Mutex;
use refusal::{Reconcile, attempt};
use report::Managed;
use tokio::sync::mpsc;
use watch::Requests;
use weft_base::Backoff;

use crate::metrics::{PACKAGES, SHIPPING};

/// Objects of a kind that are reconciled at the same time.
const CONCURRENCY: u16 = 8;
/// How long a change waits for others of the same object: one `apply` changes many at once.
const DEBOUNCE: Duration = Duration::from_millis(20);
/// Pauses between attempts: the first, and the longest.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(60));

/// Runs all controllers until `stop` resolves. Reconciliations in progress are finished.
pub async fn run(context: Context, requests: Requests, stop: impl Future<Output = ()>) {
    let (ending, ended) = tokio::sync::watch::channel(false);
    let stores = &context.stores;
    let controllers = futures::future::join4(
        control(&context, &stores.organizations, requests.organizations, &ended, |c, o| {
            Box::pin(async move { organization::reconcile(&c, &o).await })
        }),
        control(&context, &stores.networks, requests.networks, &ended, |c, o| {
            Box::pin(async move { network::reconcile(&c, &o).await })
        }),
        control(&context, &stores.channels, requests.channels, &ended, |c, o| {
            Box::pin(async move { channel::reconcile(&c, &o).await })
        }),
        control(&context, &stores.chaincodes, requests.chaincodes, &ended, |c, o| {
            Box::pin(async move { chaincode::reconcile(&c, &o).await })
        }),
    );
    // Under its own name: its polls would hide the failures of organizations in the metrics.
    let packages =
        control_as(PACKAGES, &context, &stores.organizations, requests.packages, &ended, |c, o| {
            Box::pin(async move { Ok(packages::reconcile(&c, &o).await) })
        });
    // A transfer is not waited for: it begins again with the next process.
    let transfers = futures::future::join4(
        control(&context, &stores.updates, requests.updates, &ended, |c, o| {
            Box::pin(async move { update::reconcile(&c, &o).await })
        }),
        control(&context, &stores.backups, requests.backups, &ended, |c, o| {
            Box::pin(async move { backup::reconcile(&c, &o).await })
        }),
        control(&context, &stores.schedules, requests.schedules, &ended, |c, o| {
            Box::pin(async move { backup::schedule::reconcile(&c, &o).await })
        }),
        control(&context, &stores.networks, requests.restores, &ended, |c, o| {
            Box::pin(async move { backup::restore::reconcile(&c, &o).await })
        }),
    );
    let shipping =
        control_as(SHIPPING, &context, &stores.schedules, requests.shippings, &ended, |c, o| {
            Box::pin(async move { Ok(backup::shipping::reconcile(&c, &o).await) })
        });
    let signal = async {
        tokio::select! {
            () = stop => {}
            () = shipping => {}
            _ = transfers => {}
        }
        let _ = ending.send(true);
    };
    futures::future::join3(controllers, packages, signal).await;
}

/// A controller of one kind.
struct Control<K: Managed> {
    /// Its name in metrics.
    name: &'static str,
    context: Context,
    store: Store<K>,
    reconcile: Reconcile<K>,
    /// How often in a row each object has failed.
    failures: Mutex<HashMap<ObjectRef<K>, u32>>,
}

async fn control<K: Managed>(
    context: &Context,
    store: &Store<K>,
    requests: mpsc::Receiver<ObjectRef<K>>,
    ended: &tokio::sync::watch::Receiver<bool>,
    reconcile: Reconcile<K>,
) {
    control_as(K::KIND, context, store, requests, ended, reconcile).await;
}

async fn control_as<K: Managed>(
    name: &'static str,
    context: &Context,
    store: &Store<K>,
    requests: mpsc::Receiver<ObjectRef<K>>,
    ended: &tokio::sync::watch::Receiver<bool>,
    reconcile: Reconcile<K>,
) {
    let (context, objects) = (context.clone(), store.clone());
    let failures = Mutex::default();
    let control = Arc::new(Control { name, context, store: objects, reconcile, failures });
    let mut ended = ended.clone();
    // No limit: destinations that hang must not hold up the increments of other networks.
    let concurrency = if name == SHIPPING { 0 } else { CONCURRENCY };
    Controller::for_shared_stream(futures::stream::pending(), store.clone())
        .with_config(Config::default().debounce(DEBOUNCE).concurrency(concurrency))
        .reconcile_on(stream_of(requests))
        .graceful_shutdown_on(async move {
            // A dropped sender means the end as well.
            let _ = ended.wait_for(|ended| *ended).await;
        })
        .run(step, failed, control)
        .for_each(|_| std::future::ready(()))
        .await;
}

fn stream_of<K: Managed>(
    requests: mpsc::Receiver<ObjectRef<K>>,
) -> impl Stream<Item = ObjectRef<K>> {
    futures::stream::unfold(requests, |mut requests| async move {
        requests.recv().await.map(|request| (request, requests))
    })
}

async fn step<K: Managed>(object: Arc<K>, control: Arc<Control<K>>) -> Result<Action, Failed> {
    let timer = control.context.metrics.reconcile(control.name);
    let key = ObjectRef::from_obj(object.as_ref());
    let failures = control.failures.lock().get(&key).copied().unwrap_or_default();
    match attempt(&control.context, &object, control.reconcile, failures).await {
        Ok(again) => {
            timer.done();
            control.failures.lock().remove(&key);
            Ok(Action::requeue(again))
        }
        Err(error) => {
            timer.failed();
            Err(Failed(error))
        }
    }
}

/// A reconciliation that failed.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
struct Failed(ReconcileError);

fn failed<K: Managed>(object: Arc<K>, error: &Failed, control: Arc<Control<K>>) -> Action {
    if error.0.is_namespace_ending() {
        return Action::requeue(BACKOFF.longest);
    }
    let attempts = {
        let mut failures = control.failures.lock();
        failures.retain(|key, _| control.store.get(key).is_some());
        let attempts = failures.entry(ObjectRef::from_obj(object.as_ref())).or_default();
        *attempts = attempts.saturating_add(1);
        *attempts
    };
    let pause = pause_after(attempts);
    tracing::warn!(
        kind = K::KIND,
        namespace = object.namespace().unwrap_or_default(),
        name = object.name_any(),
        attempts,
        error = weft_model::text::report(error),
        "failed to reconcile"
    );
    Action::requeue(pause)
}

fn pause_after(attempts: u32) -> Duration {
    BACKOFF.delay(attempts.saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_up_to_a_minute() {
        assert_eq!(pause_after(1), Duration::from_millis(500));
        assert_eq!(pause_after(3), Duration::from_secs(2));
        assert_eq!(pause_after(1000), Duration::from_secs(60));
    }
}
