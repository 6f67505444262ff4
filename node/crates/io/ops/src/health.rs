//! Health checks by name, and degradations.
//!
//! Probes restart an unhealthy node, so a check fails only for faults that a restart may repair.
//! The fault of a part of the node, such as one channel, is a degradation: it is reported beside
//! the checks while the node serves the rest. A node with a fault of its own, such as a full disk, is
//! healthy and not ready.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use parking_lot::RwLock;
use serde::Serialize;

use crate::report::Reporter;

/// The timeout of a check.
const LIMIT: Duration = Duration::from_secs(5);

type Parts = Arc<dyn Fn() -> Vec<(String, String)> + Send + Sync>;
type OwnFault = Arc<dyn Fn() -> bool + Send + Sync>;
type Check = Arc<dyn Fn() -> BoxFuture<'static, Result<(), String>> + Send + Sync>;

/// The checks of a node. Clones share them.
#[derive(Clone, Default)]
pub struct Health {
    checks: Arc<RwLock<BTreeMap<String, Check>>>,
    degradations: Arc<RwLock<BTreeMap<String, Parts>>>,
    own_faults: Arc<RwLock<Vec<OwnFault>>>,
    reporter: Reporter,
}

/// A failed check or an unavailable part, as written by `/healthz`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FailedCheck {
    /// Name of the component.
    pub component: String,
    /// The reason.
    pub reason: String,
}

impl Health {
    /// No checks: healthy.
    pub fn new() -> Self {
        Self::default()
    }

    /// The node's report, which has the facts behind the checks.
    pub fn reporter(&self) -> &Reporter {
        &self.reporter
    }

    /// Adds a check, or replaces the one of that name. It must not block; it has 5 s.
    pub fn register<F, R>(&self, component: impl Into<String>, check: F)
    where
        F: Fn() -> R + Send + Sync + 'static,
        R: Future<Output = Result<(), String>> + Send + 'static,
    {
        let check: Check = Arc::new(move || Box::pin(check()));
        self.checks.write().insert(component.into(), check);
    }

    /// Adds a component whose parts can be unavailable while the node serves; `parts` returns the
    /// name of each unavailable part with the reason. It must not block.
    pub fn register_parts(
        &self,
        component: impl Into<String>,
        parts: impl Fn() -> Vec<(String, String)> + Send + Sync + 'static,
    ) {
        self.degradations.write().insert(component.into(), Arc::new(parts));
    }

    /// Adds a test for a fault that makes the node unready. No other member and no lack of a quorum
    /// may cause that fault. It must not block.
    pub fn register_own_fault(&self, has_fault: impl Fn() -> bool + Send + Sync + 'static) {
        self.own_faults.write().push(Arc::new(has_fault));
    }

    /// Whether the node has such a fault.
    pub fn has_own_fault(&self) -> bool {
        let tests = self.own_faults.read().clone();
        tests.iter().any(|has_fault| has_fault())
    }

    /// The unavailable parts; each has a component `COMPONENT/PART`.
    pub fn degraded(&self) -> Vec<FailedCheck> {
        let components: Vec<_> = {
            let registered = self.degradations.read();
            registered.iter().map(|(name, parts)| (name.clone(), parts.clone())).collect()
        };
        let of = |(component, parts): (String, Parts)| {
            let parts = parts().into_iter();
            parts.map(move |(part, reason)| FailedCheck {
                component: format!("{component}/{part}"),
                reason,
            })
        };
        components.into_iter().flat_map(of).collect()
    }

    /// Removes a check.
    pub fn deregister(&self, component: &str) {
        self.checks.write().remove(component);
    }

    /// Runs all checks concurrently and returns the failed ones, by name.
    pub async fn run(&self) -> Vec<FailedCheck> {
        let checks: Vec<_> = {
            let checks = self.checks.read();
            checks.iter().map(|(name, check)| (name.clone(), check.clone())).collect()
        };
        let runs = checks.into_iter().map(|(component, check)| async move {
            let result = tokio::time::timeout(LIMIT, check()).await;
            let reason = match result {
                Ok(Ok(())) => return None,
                Ok(Err(reason)) => reason,
                Err(_) => format!("no answer in {} s", LIMIT.as_secs()),
            };
            Some(FailedCheck { component, reason })
        });
        join_all(runs).await.into_iter().flatten().collect()
    }
}

impl std::fmt::Debug for Health {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.checks.read().keys()).finish()
    }
}
