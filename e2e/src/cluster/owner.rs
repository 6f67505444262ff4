//! A namespace with an operator of its own, as each of several owners has.

use anyhow::Context;
use serde_json::json;

use super::namespace::keep;
use super::operator::{LABELS, RELEASE, is_ready};
use super::{Cluster, KINDS, Namespace, Operator, tools};

/// The cluster's release has what is cluster-wide.
const VALUES: &str = "crds.enabled=false,rbac.userRoles=false,admissionPolicies.enabled=false,resources.requests.cpu=10m";

/// The cluster's operator while it has no pod, because two operators must not serve one namespace.
/// It starts again when this is dropped, unless `KEEP=1`, and lets deleted namespaces go.
pub struct StoppedOperator(Operator);

impl StoppedOperator {
    /// Installs the cluster's operator if it is missing, and stops it.
    ///
    /// # Errors
    /// What Helm says, or that its pod stays.
    pub async fn stop(cluster: &Cluster) -> anyhow::Result<StoppedOperator> {
        let stopped = StoppedOperator(Operator::ensure(cluster).await?);
        stopped.0.scale(0).await?;
        Ok(stopped)
    }
}

impl Drop for StoppedOperator {
    fn drop(&mut self) {
        if !keep() {
            // If this fails, the next `Operator::ensure` starts it.
            let _ = self.0.upgrade(&[]);
        }
    }
}

impl Namespace {
    /// Installs an operator that runs in this namespace, and has no rights in any other.
    ///
    /// # Errors
    /// What Helm says, or that it does not become ready.
    pub async fn install_operator(&self) -> anyhow::Result<()> {
        let chart = tools::checkout().join("charts/weft-operator");
        let chart = chart.to_str().context("the checkout's path is not text")?;
        let watched = format!("watchNamespaces={{{}}}", self.name());
        let mut helm = self.cluster().command(&tools::helm_program());
        helm.args(["install", RELEASE, chart, "-n", self.name()]);
        helm.args(["--set", VALUES, "--set", watched.as_str()]);
        tools::run(&mut helm, "")?;
        self.until("its operator", async || {
            let pods = self.cluster().pods(self.name(), LABELS).await?;
            Ok(pods.iter().any(is_ready).then_some(()))
        })
        .await
    }

    /// Loses its operator, objects, keys and volumes, and leaves it empty. As with a lost cluster, no
    /// operator sees the objects go.
    ///
    /// # Errors
    /// When something stays.
    pub async fn lose(&self) -> anyhow::Result<()> {
        self.delete("Deployment", RELEASE).await?;
        self.until("its operator to be gone", async || {
            let pods = self.cluster().pods(self.name(), LABELS).await?;
            Ok(pods.is_empty().then_some(()))
        })
        .await?;
        for kind in KINDS.into_iter().chain(["ChannelUpdate", "LedgerBackup"]) {
            for object in self.list(kind).await? {
                let name = object["metadata"]["name"].as_str().context("an object without name")?;
                self.patch(kind, name, json!({"metadata": {"finalizers": null}})).await?;
            }
        }
        self.recreate().await
    }
}
