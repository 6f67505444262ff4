//! The operator on the server: its caches and reconcilers, driven without a clock until nothing is
//! left to do.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::time::Duration;

use kube::runtime::reflector::Store;
use kube::{Resource, ResourceExt};
use prometheus::Registry;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use weft_apiserver::{ApiServer, Call};
use weft_converge::Connections;
use weft_objects::names::{MANAGER, label};
use weft_objects::packages::Toolchains;

use crate::apply::Applier;
use crate::controllers::context::Context;
use crate::controllers::error::ReconcileError;
use crate::controllers::refusal::{Reconcile, attempt};
use crate::controllers::report::Managed;
use crate::controllers::watch::{self, Requests};
use crate::controllers::{chaincode, channel, network, organization};
use crate::events::Events;
use crate::metrics::{Metrics, field};

/// The namespace of all objects.
pub const NAMESPACE: &str = "ledgers";
/// Passes after which the operator counts as looping.
const MOST_PASSES: usize = 60;

/// One run of the operator's process.
pub struct Operator {
    pub context: Context,
    registry: Registry,
    server: ApiServer,
    tasks: Vec<JoinHandle<()>>,
}

impl Drop for Operator {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

/// What the operator works with, the requests that its watches make, and the watches.
pub fn context(server: &ApiServer, registry: &Registry) -> (Context, Requests, watch::Drive) {
    let client = server.client();
    let metrics = Metrics::register(registry).unwrap();
    let (stores, requests, drive) = watch::start(&client, None, &metrics);
    let context = Context {
        stores,
        applier: Applier::new(client.clone(), metrics.clone()),
        events: Events::new(client, Some("operator-0".to_owned())),
        metrics,
        connections: Connections::default(),
        enrollments: Default::default(),
        node_image: "weft-node:0.1.0".to_owned(),
        console_image: "weft-operator:0.1.0".to_owned(),
        toolchains: Toolchains {
            go: "golang:1".to_owned(),
            node: "node:22".to_owned(),
            java: "maven:3".to_owned(),
        },
        cluster_domain: weft_objects::names::CLUSTER_DOMAIN.to_owned(),
        shipments: Default::default(),
        unstored_keys: Default::default(),
        backup_dir: None,
        workload_identity: Default::default(),
        transfers: tokio::sync::Semaphore::new(1).into(),
    };
    (context, requests, drive)
}

impl Operator {
    /// A new process: nothing is remembered, the caches are read from the server.
    pub async fn start(server: &ApiServer) -> Operator {
        let registry = Registry::new();
        let (context, requests, drive) = context(server, &registry);
        let tasks = vec![tokio::spawn(drive), tokio::spawn(drain(requests))];
        let operator = Operator { context, registry, server: server.clone(), tasks };
        operator.context.stores.wait_until_ready().await.unwrap();
        operator.catch_up().await;
        operator
    }

    /// Ends the watches, as the loss of the Lease does.
    pub async fn stand_by(&mut self) {
        for task in self.tasks.drain(..) {
            task.abort();
            let _ = task.await;
        }
    }

    /// Waits until the caches show what the server has.
    pub async fn catch_up(&self) {
        let mut rounds = 0;
        while !self.server.is_down() && !self.sees_all() {
            tokio::time::sleep(Duration::from_millis(1)).await;
            rounds += 1;
            assert!(rounds < 20_000, "the caches never show what the server has");
        }
    }

    fn sees_all(&self) -> bool {
        let stores = &self.context.stores;
        self.sees(&stores.networks, false)
            && self.sees(&stores.organizations, false)
            && self.sees(&stores.channels, false)
            && self.sees(&stores.chaincodes, false)
            && self.sees(&stores.updates, false)
            && self.sees(&stores.stateful_sets, true)
            && self.sees(&stores.deployments, true)
            && self.sees(&stores.pods, true)
            && self.sees(&stores.services, true)
            && self.sees(&stores.config_maps, true)
            && self.sees(&stores.secrets, true)
            && self.sees(&stores.volumes, true)
            && self.sees(&stores.policies, true)
            && self.sees(&stores.budgets, true)
    }

    fn sees<K>(&self, store: &Store<K>, ours: bool) -> bool
    where
        K: Resource<DynamicType = ()> + Clone + Debug + 'static,
    {
        let kind = K::kind(&());
        if self.server.is_held(&kind) {
            return true;
        }
        let seen: BTreeMap<String, String> = store
            .state()
            .iter()
            .map(|one| (one.name_any(), one.resource_version().unwrap_or_default()))
            .collect();
        let selector =
            if ours { format!("{}={MANAGER}", label::MANAGED_BY) } else { String::new() };
        seen == self.server.versions(&kind, &selector)
    }

    /// The series about objects: each the metric's name with its labels.
    pub fn series(&self) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        for family in self.registry.gather() {
            for metric in family.get_metric() {
                let labels = metric.get_label().iter();
                let labels: BTreeMap<_, _> = labels.map(|one| (one.name(), one.value())).collect();
                if labels.contains_key(field::NAMESPACE) {
                    found.insert(format!("{} {labels:?}", family.name()));
                }
            }
        }
        found
    }

    /// Reconciles every object once, whatever the caches show.
    pub async fn pass(&self) -> Vec<ReconcileError> {
        let context = &self.context;
        let stores = &context.stores;
        let mut errors = Vec::new();
        self.each(&stores.organizations, &mut errors, |c, o| {
            Box::pin(async move { organization::reconcile(&c, &o).await })
        })
        .await;
        self.each(&stores.networks, &mut errors, |c, o| {
            Box::pin(async move { network::reconcile(&c, &o).await })
        })
        .await;
        self.each(&stores.channels, &mut errors, |c, o| {
            Box::pin(async move { channel::reconcile(&c, &o).await })
        })
        .await;
        self.each(&stores.chaincodes, &mut errors, |c, o| {
            Box::pin(async move { chaincode::reconcile(&c, &o).await })
        })
        .await;
        errors
    }

    async fn each<K: Managed>(
        &self,
        store: &Store<K>,
        errors: &mut Vec<ReconcileError>,
        reconcile: Reconcile<K>,
    ) {
        for object in sorted(store) {
            errors.extend(attempt(&self.context, &object, reconcile, 0).await.err());
        }
    }

    /// Reconciles everything until nothing is written and nothing fails, or the process died.
    pub async fn settle(&self) -> Result<(), Died> {
        for _ in 0..MOST_PASSES {
            self.catch_up().await;
            let before = self.server.write_count();
            let errors = self.pass().await;
            if self.server.is_down() {
                return Err(Died);
            }
            if errors.is_empty() && self.server.write_count() == before {
                return Ok(());
            }
        }
        let last: Vec<String> =
            self.server.writes().iter().rev().take(12).map(Call::to_string).collect();
        panic!("nothing settles; the last writes were {last:#?}");
    }
}

/// The process crashed at a [`weft_apiserver::Fault::Crash`].
#[derive(Debug)]
pub struct Died;

fn sorted<K>(store: &Store<K>) -> Vec<std::sync::Arc<K>>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let mut all = store.state();
    all.sort_by_key(|one| one.name_any());
    all
}

/// Full queues slow the watches down: they are emptied here.
async fn drain(mut requests: Requests) {
    loop {
        tokio::select! {
            Some(_) = requests.networks.recv() => {}
            Some(_) = requests.organizations.recv() => {}
            Some(_) = requests.channels.recv() => {}
            Some(_) = requests.chaincodes.recv() => {}
            Some(_) = requests.updates.recv() => {}
            Some(_) = requests.backups.recv() => {}
            Some(_) = requests.schedules.recv() => {}
            Some(_) = requests.restores.recv() => {}
            Some(_) = requests.packages.recv() => {}
            else => return,
        }
    }
}

/// Applies the documents of a manifest, as a user does.
pub fn apply_manifest(server: &ApiServer, text: &str) {
    for document in serde_yaml::Deserializer::from_str(text) {
        let object: Value = serde::Deserialize::deserialize(document).unwrap();
        server.put(&object, NAMESPACE);
    }
}

/// Starts the pods of all StatefulSets and Deployments, as the kubelets do; no node serves in
/// them. Returns whether that changed anything.
pub fn start_pods(server: &ApiServer) -> bool {
    let before = server.revision();
    for ((kind, namespace, name), object) in server.objects() {
        let replicas = object["spec"]["replicas"].as_i64().unwrap_or(1);
        let status = json!({
            "observedGeneration": object["metadata"]["generation"],
            "replicas": replicas, "readyReplicas": replicas, "updatedReplicas": replicas,
            "availableReplicas": replicas,
        });
        match kind {
            "StatefulSet" => {
                server.set_status(kind, &namespace, &name, status);
                let template = &object["spec"]["template"];
                let pod = json!({
                    "apiVersion": "v1", "kind": "Pod", "spec": template["spec"],
                    "metadata": {
                        "name": format!("{name}-0"),
                        "labels": template["metadata"]["labels"],
                    },
                });
                if server.object("Pod", &namespace, &format!("{name}-0")).is_none() {
                    server.put(&pod, &namespace);
                }
            }
            "Deployment" => server.set_status(kind, &namespace, &name, status),
            _ => {}
        }
    }
    server.revision() != before
}
