//! The second phase of a restore: which volumes are deleted next, and who gets a copy. Pure.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use weft_model::NodeKind;
use weft_plan::facts::Observation;

use super::{Member, Phase, Record, Stop};
use crate::names::annotation;

/// A member with its objects, as the caches show them.
#[derive(Clone, Debug)]
pub struct Found {
    /// Whose they are.
    pub member: Member,
    /// Its claim.
    pub claim: Option<PersistentVolumeClaim>,
    /// Its pod.
    pub pod: Option<Pod>,
    /// Whether its StatefulSet is ready.
    pub is_ready: bool,
}

/// What is done now. All lists have names of members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// Those that serve from their copy.
    pub filled: Vec<String>,
    /// Those whose claims are deleted, if [`is_old`] still says so of the live claim.
    pub delete_claims: Vec<String>,
    /// Those whose StatefulSets are deleted: no pod that does not wait may meet the new claim.
    pub delete_sets: Vec<String>,
    /// Those that get their copy.
    pub fill: Vec<String>,
    /// If orderers get theirs: the peers that kept their volumes, whose blocks the orderers need too.
    pub ask_peers: Option<Vec<String>>,
    /// Whether nothing is left to do.
    pub is_done: bool,
}

/// Where a member stands in a restore.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// It keeps the volume that it had.
    Untouched,
    /// It still has the volume that is replaced.
    Old,
    /// It has no volume or no running pod yet.
    Coming,
    /// It runs, and does not serve.
    Waiting,
    Serving,
}

/// The next steps of a record in [`Phase::Filling`].
pub fn plan(record: &Record, found: &[Found]) -> Plan {
    let at = |stage| found.iter().filter(move |one| one.stage(record) == stage);
    let name = |one: &Found| one.member.name.clone();
    // No orderer begins again while an earlier one may run.
    let has_old_orderer = at(Stage::Old).any(|one| one.member.is_orderer());
    let fill = at(Stage::Waiting).filter(|one| !(has_old_orderer && one.member.is_orderer()));
    let fills_orderer = fill.clone().any(|one| one.member.is_orderer());
    let peers = at(Stage::Untouched).filter(|one| one.member.kind == Some(NodeKind::Peer));
    Plan {
        filled: at(Stage::Serving).map(name).collect(),
        delete_claims: at(Stage::Old).map(name).collect(),
        delete_sets: at(Stage::Old).filter(|one| one.is_scheduled()).map(name).collect(),
        fill: fill.map(name).collect(),
        ask_peers: fills_orderer.then(|| peers.map(name).collect()),
        is_done: at(Stage::Untouched).count() + at(Stage::Serving).count() == found.len(),
    }
}

impl Found {
    fn stage(&self, record: &Record) -> Stage {
        let Member { name, copy, .. } = &self.member;
        let Some(claim) = &self.claim else {
            return if record.fills(copy, name) { Stage::Coming } else { Stage::Untouched };
        };
        if !is_marked(record, claim) {
            return if record.replace.contains(name) { Stage::Old } else { Stage::Untouched };
        }
        match self.live_pod().and_then(|pod| pod.status.as_ref()?.phase.as_deref()) {
            Some("Running") if self.is_ready => Stage::Serving,
            Some("Running") => Stage::Waiting,
            _ => Stage::Coming,
        }
    }

    fn is_scheduled(&self) -> bool {
        self.live_pod().and_then(|pod| pod.spec.as_ref()?.node_name.as_ref()).is_some()
    }

    fn live_pod(&self) -> Option<&Pod> {
        self.pod.as_ref().filter(|pod| pod.metadata.deletion_timestamp.is_none())
    }
}

fn is_marked(record: &Record, claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().get(annotation::RESTORED_BY) == Some(&record.mark)
}

/// Whether a claim of [`Plan::delete_claims`] is still the one to delete. The cache may not show yet that
/// the new one has taken its name.
pub fn is_old(record: &Record, live: &PersistentVolumeClaim) -> bool {
    !is_marked(record, live) && live.metadata.deletion_timestamp.is_none()
}

/// Whether a claim loses its mark when the restore is given up, so that its node begins without a copy.
pub fn is_released(record: &Record, claim: &PersistentVolumeClaim) -> bool {
    record.phase == Phase::Filling && is_marked(record, claim)
}

/// Checks that each of [`Plan::ask_peers`] says what it has. Orderers that began behind one of them would
/// order other blocks under the same numbers.
///
/// # Errors
/// [`Stop::Waiting`].
pub fn check_peers(peers: &[String], seen: &Observation) -> Result<(), Stop> {
    match peers.iter().find(|name| !seen.has_all_heights(name)) {
        Some(name) => Err(Stop::Waiting(format!(
            "{name} does not say which blocks it has: start it, or replace it too"
        ))),
        None => Ok(()),
    }
}
