//! The commit of a definition that needs organizations whose peers run elsewhere.

use std::collections::BTreeSet;

use weft_client::lifecycle::{self, Definition};
use weft_model::text::report;
use weft_plan::endorsers::would_do;
use weft_plan::signers;
use weft_protos::common::SignaturePolicyEnvelope;
use weft_types::MspId;

use super::{ChaincodeState, Run, View};

impl Run<'_> {
    /// Has a peer's gateway ask the others for their endorsements, once enough have approved. `able` are
    /// the peers here whose organizations have.
    pub(super) async fn commit_with_others(
        &mut self,
        policy: &SignaturePolicyEnvelope,
        able: &[&View],
        definition: &Definition,
    ) -> ChaincodeState {
        let approving = self.approvals.iter().filter(|(_, has)| **has);
        let approving: Vec<String> = approving.map(|(id, _)| id.clone()).collect();
        let is_here = |id: &String| self.input.peers.iter().any(|node| node.msp_id.as_str() == id);
        let helps = !approving.iter().all(is_here) && would_do(policy, &approving);
        let Some(view) = able.first().filter(|_| helps) else {
            return self.unsatisfied(Some(policy));
        };
        let call = lifecycle::commit_through(&view.peer, approving, self.input.channel, definition);
        match self.access.within_ordering(&view.node, "the commit of the chaincode", call).await {
            Ok(()) => {
                let Definition { name, version, sequence, .. } = definition;
                self.did.push(format!("Committed {name} {version} as sequence {sequence}"));
                self.waiting("CatchingUp", "the peers are receiving the definition")
            }
            Err(error) => self.waiting("CommitFailed", &report(&error)),
        }
    }

    /// The organizations that have to act before the definition can be committed.
    pub(super) fn unsatisfied(&self, policy: Option<&SignaturePolicyEnvelope>) -> ChaincodeState {
        let here: BTreeSet<&MspId> = self.input.peers.iter().map(|node| &node.msp_id).collect();
        let approved = |id: &MspId| self.approvals.get(id.as_str()).copied().unwrap_or(false);
        let elsewhere: Vec<&MspId> = self.members.iter().filter(|id| !here.contains(id)).collect();
        let missing: Vec<String> =
            elsewhere.iter().filter(|id| !approved(id)).map(ToString::to_string).collect();
        let name = self.name();
        if elsewhere.is_empty() || !self.problems.is_empty() {
            let message = format!("{name} lacks approvals that the lifecycle policy requires");
            return self.waiting("PeersNotReady", &message);
        }
        let message = match missing.as_slice() {
            [] => format!("{name} is approved, and no peer here can ask the others for its commit"),
            missing => {
                let signed = self.members.iter().filter(|id| approved(id)).map(ToString::to_string);
                let policies = Vec::from_iter(policy.cloned());
                let needed = signers::needed(&policies, &signed.collect(), missing);
                let some = needed.map(|count| format!("{count} of ")).unwrap_or_default();
                format!("{name} has to be approved by {some}{}", missing.join(", "))
            }
        };
        ChaincodeState::NeedsApprovals { missing, message }
    }
}
