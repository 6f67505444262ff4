//! What every controller works with.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use kube::{Resource, ResourceExt};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use weft_converge::Connections;
use weft_converge::enrollment::Enrollments;
use weft_crypto::Digest;
use weft_crypto::reference::SignerAccess;
use weft_objects::names::{CLUSTER_DOMAIN, service_host};
use weft_objects::packages::Toolchains;
use weft_rpc::clock;
use weft_types::Timestamp;

use super::shipments::Shipments;
use super::stores::{Cached, Stores, find, select};
use crate::apply::{Applier, ApplyError, Refusals};
use crate::events::Events;
use crate::metrics::{Metrics, ObjectKey};
use crate::workload_identity::WorkloadIdentity;

/// The signers' clients whose keys no Secret has yet, by the signer's CA and by holder. A signer keeps each key for
/// good, so an attempt that fails again and again must ask for the same key each time.
pub type Unstored = Arc<Mutex<HashMap<(Digest, String), SignerAccess>>>;

/// What every controller works with. Cheap to clone.
#[derive(Clone)]
pub struct Context {
    /// Caches of the cluster's objects.
    pub stores: Stores,
    /// Writes to the API server.
    pub applier: Applier,
    /// Writes Events.
    pub events: Events,
    /// The operator's metrics.
    pub metrics: Metrics,
    /// Connections to nodes.
    pub connections: Connections,
    /// The recent enrollments at CAs that others run.
    pub enrollments: Enrollments,
    /// Image of nodes whose spec names none.
    pub node_image: String,
    /// Image of consoles whose spec names none.
    pub console_image: String,
    /// The images in which source packages are built and run.
    pub toolchains: Toolchains,
    /// The DNS domain of the cluster.
    pub cluster_domain: String,
    /// How far the increments of each schedule have come.
    pub shipments: Shipments,
    /// The keys that signers were asked for, and that no Secret has yet.
    pub unstored_keys: Unstored,
    /// The volume for backups.
    pub backup_dir: Option<PathBuf>,
    /// The identity of the operator's pod at the clouds.
    pub workload_identity: Arc<WorkloadIdentity>,
    /// A permit for each ledger that may be on its way: each takes some 30 MiB.
    pub transfers: Arc<Semaphore>,
}

impl Context {
    /// The present.
    pub fn now(&self) -> Timestamp {
        clock::now()
    }

    /// The full name of a Service, unless the cluster has the domain that certificates name anyway.
    pub fn full_host(&self, service: &str, namespace: &str) -> Option<String> {
        let domain = self.cluster_domain.trim_matches('.');
        (domain != CLUSTER_DOMAIN).then(|| format!("{}.{domain}", service_host(service, namespace)))
    }

    /// Applies an object of a kind that is cached.
    ///
    /// # Errors
    /// [`ApplyError`] naming the object.
    pub async fn write<K: Cached>(&self, desired: &K) -> Result<(), ApplyError> {
        let namespace = desired.namespace().unwrap_or_default();
        let live = find(K::cache(&self.stores), &namespace, &desired.name_any());
        self.applier.apply(desired, live.as_deref()).await?;
        Ok(())
    }

    /// [`write`](Self::write) as one step of several. Returns whether the object is as desired.
    ///
    /// # Errors
    /// Those of [`Refusals::pass`].
    pub async fn try_write<K: Cached>(
        &self,
        desired: &K,
        refusals: &mut Refusals,
    ) -> Result<bool, ApplyError> {
        Ok(refusals.pass(self.write(desired).await)?.is_some())
    }

    /// The cached objects of a kind that match, by name.
    pub fn select<K: Cached>(&self, namespace: &str, matches: impl Fn(&K) -> bool) -> Vec<Arc<K>> {
        select(K::cache(&self.stores), namespace, matches)
    }

    /// Deletes the cached objects of a kind that match, and returns their names.
    ///
    /// # Errors
    /// [`ApplyError`] naming the first that was refused; the others are deleted all the same.
    pub async fn delete_where<K: Cached>(
        &self,
        namespace: &str,
        matches: impl Fn(&K) -> bool,
    ) -> Result<Vec<String>, ApplyError> {
        let found = self.select(namespace, matches);
        let names: Vec<String> = found.iter().map(|one| one.name_any()).collect();
        let mut refusals = Refusals::default();
        for name in &names {
            refusals.pass(self.applier.delete::<K>(namespace, name).await)?;
        }
        refusals.lasting()?.into_iter().next().map_or(Ok(names), Err)
    }

    /// An object, as metrics name it.
    pub fn key<K: Resource>(&self, object: &K) -> ObjectKey {
        ObjectKey {
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            uid: object.uid().unwrap_or_default(),
        }
    }
}
