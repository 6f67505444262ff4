//! What a manifest says about other owners: their organizations, an invitation, and decisions.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use weft_api::{
    ChannelCapability, ChannelSpec, ConsensusType, DecisionSpec, InvitationSpec, LedgerNetworkSpec,
    OrganizationSpec, StandingConsent,
};
use weft_config::Endpoint;
use weft_crypto::Certificate;
use weft_types::MspId;

use super::checker::Checker;
use crate::manifest::Object;
use crate::membership::read_answer;
use crate::problem::ObjectId;
use crate::sharing::{Decision, Genesis, Invitation, ObjectNames, ProposalId, Sharing};

impl Checker {
    /// The number of peers that an organization runs here.
    pub(super) fn peers_here(&mut self, object: &ObjectId, spec: &OrganizationSpec) -> u32 {
        let Some(external) = &spec.external else { return spec.peers.replicas };
        // 1 is the default, which an API server writes into the object.
        if spec.peers.replicas > 1 {
            let message = "an external organization runs its own peers: leave it out";
            self.problem(object, "spec.peers.replicas", message);
        }
        if external.bundle_ref.is_none() && !external.anchor_peers.is_empty() {
            let message = "go with bundleRef: leave them out, and the channel's config names them";
            self.problem(object, "spec.external.anchorPeers", message);
        }
        0
    }

    /// How a channel is shared. `organizations` are all of its network.
    pub(super) fn sharing(
        &mut self,
        object: &ObjectId,
        spec: &ChannelSpec,
        network: &Object<LedgerNetworkSpec>,
        organizations: &[&Object<OrganizationSpec>],
    ) -> Option<Sharing> {
        let ordering = &network.spec.ordering;
        if spec.invitation.is_some() && !ordering.shared && ordering.external.is_none() {
            let message = format!(
                "other owners order this channel: set spec.ordering.shared of LedgerNetwork {:?} \
                 to true",
                network.name
            );
            self.waits(object, "spec.invitation", message);
        }
        if let (Some(named), Some(invitation)) = (&spec.genesis_hash, &spec.invitation)
            && *named != invitation.genesis_hash
        {
            let message = "spec.invitation names another ledger: leave it out";
            self.problem(object, "spec.genesisHash", message);
        }
        let invitation = match &spec.invitation {
            Some(invitation) => self.invitation(object, invitation).map(Some),
            None => Some(None),
        };
        let mut decisions = Vec::new();
        let mut accepted = Vec::new();
        for (index, decision) in spec.decisions.iter().enumerate() {
            decisions.push(self.decision(object, &format!("spec.decisions[{index}]"), decision));
            let field = format!("spec.decisions[{index}].accept");
            accepted.extend(decision.accept.iter().map(|id| self.take(object, &field, id.parse())));
        }
        let mut sharing = Sharing {
            ordering_elsewhere: ordering.external.is_some() && !ordering.shared,
            genesis: Genesis::of(spec),
            invitation: invitation?,
            consents_to_consenters: spec.standing_consent == Some(StandingConsent::Consenters),
            decisions: decisions.into_iter().collect::<Option<_>>()?,
            accepted: accepted.into_iter().collect::<Option<_>>()?,
            names: ObjectNames { network: network.name.clone(), ..ObjectNames::default() },
            ..Sharing::default()
        };
        sharing.adoption.is_adopted = spec.adopted;
        sharing.admits_fabric_2 = spec.initial_capability == Some(ChannelCapability::V2_0);
        let is_of_fabric_2 =
            matches!(ordering.consensus_type(), ConsensusType::Raft | ConsensusType::Solo);
        if sharing.admits_fabric_2 && !is_of_fabric_2 {
            self.problem(object, "spec.initialCapability", "V2_0 needs the consensus Raft or Solo");
        }
        if let Ok(msp_id) = MspId::new(&ordering.msp_id) {
            sharing.adoption.add(&msp_id, &ordering.ca);
        }
        for organization in organizations {
            // An invalid id is the organization's own problem.
            let Ok(msp_id) = MspId::new(&organization.spec.msp_id) else { continue };
            let is_member = spec.organizations.contains(&organization.name);
            if is_member && organization.spec.external.is_some() {
                sharing.partners.insert(msp_id.clone());
            }
            sharing.adoption.add(&msp_id, &organization.spec.ca);
            let kept = &organization.spec.peers.kept_anchor_peers;
            if !kept.is_empty() {
                sharing.adoption.kept_anchor_peers.insert(msp_id.clone(), kept.clone());
            }
            sharing.names.organizations.insert(msp_id, organization.name.clone());
        }
        Some(sharing)
    }

    fn invitation(&mut self, object: &ObjectId, spec: &InvitationSpec) -> Option<Invitation> {
        let mut orderers = Vec::new();
        for (index, address) in spec.orderers.iter().enumerate() {
            let field = format!("spec.invitation.orderers[{index}]");
            orderers.push(self.take(object, &field, address.parse::<Endpoint>()));
        }
        let field = "spec.invitation.tlsRoots";
        let tls_roots = self.take(object, field, Certificate::all_from_pem(&spec.tls_roots))?;
        if tls_roots.is_empty() {
            self.problem(object, field, "must have a certificate in PEM");
        }
        let fingerprints = tls_roots.iter().map(Certificate::fingerprint);
        Some(Invitation {
            inviter_roots: fingerprints
                .filter(|ca| spec.inviter_roots.contains(&ca.to_string()))
                .collect(),
            genesis_hash: spec.genesis_hash.clone(),
            orderers: orderers.into_iter().collect::<Option<_>>()?,
            tls_roots,
        })
    }

    fn decision(
        &mut self,
        object: &ObjectId,
        field: &str,
        spec: &DecisionSpec,
    ) -> Option<Decision> {
        let below = |name: &str| format!("{field}.{name}");
        let needs_at = spec.admit.is_some() || spec.remove.is_some();
        if needs_at != spec.at.is_some() {
            let message = "must be set with admit and remove, and only then: `--dry-run` of `weft \
                           member admit` and `weft member remove` prints it";
            self.problem(object, below("at"), message);
        }
        let at = spec.at.map(u64::from);
        match (&spec.approve, &spec.reject, &spec.admit, &spec.remove, &spec.carry) {
            (Some(id), None, None, None, None) => self
                .take(object, &below("approve"), id.parse::<ProposalId>())
                .map(Decision::Approve),
            (None, Some(id), None, None, None) => {
                self.take(object, &below("reject"), id.parse::<ProposalId>()).map(Decision::Reject)
            }
            (None, None, Some(answer), None, None) => {
                let newcomer = self.take(object, &below("admit"), read_answer(answer))?;
                Some(Decision::Admit { newcomer: Box::new(newcomer), at: at? })
            }
            (None, None, None, Some(msp_id), None) => {
                let member = self.take(object, &below("remove"), MspId::new(msp_id))?;
                Some(Decision::Remove { member, at: at? })
            }
            (None, None, None, None, Some(text)) => {
                // `base64` breaks its output into lines.
                let text: String = text.split_whitespace().collect();
                let file = STANDARD.decode(text).map_err(|error| {
                    self.problem(object, below("carry"), format!("must be base64: {error}"));
                });
                file.ok().map(|file| Decision::Carry(file.into()))
            }
            _ => {
                let message = "set exactly one of approve, reject, admit, remove and carry";
                self.problem(object, field, message);
                None
            }
        }
    }
}

#[cfg(test)]
#[path = "sharing_tests.rs"]
mod tests;
