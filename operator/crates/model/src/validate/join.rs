//! How an organization's peers join channels.

use weft_api::{EncryptionScope, JoinFrom, PeersSpec};
use weft_msp::policy::dsl;

use super::checker::Checker;
use super::policies::organizations;
use crate::network::SnapshotJoin;
use crate::problem::ObjectId;

const POLICY: &str = "spec.peers.join.policy";

impl Checker {
    /// The policy may name organizations that are not there: one that leaves must not make the
    /// others invalid.
    pub(super) fn snapshot_join(
        &mut self,
        object: &ObjectId,
        peers: &PeersSpec,
    ) -> Option<SnapshotJoin> {
        let join = peers.join.as_ref()?;
        if join.from == JoinFrom::Genesis {
            if join.policy.is_some() {
                self.problem(
                    object,
                    POLICY,
                    "it applies to snapshots: remove it, or set `from: Snapshot`",
                );
            }
            return None;
        }
        if peers.encryption.as_ref().is_some_and(|one| one.scope == EncryptionScope::All) {
            let message =
                "a snapshot has the state in plain, and these peers encrypt it (`scope: All`)";
            self.problem(object, "spec.peers.join.from", message);
        }
        let Some(text) = &join.policy else { return Some(SnapshotJoin::default()) };
        let policy = self.take(object, POLICY, dsl::parse(text))?;
        let reporters = organizations(&policy).into_iter().collect();
        Some(SnapshotJoin { policy: Some(policy), reporters })
    }
}
