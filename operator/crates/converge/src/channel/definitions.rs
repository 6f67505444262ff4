//! The definitions that other owners propose, and this owner's approvals of them by id. An owner that
//! edits its `Chaincode` approves in [`crate::chaincode`] instead.

use std::collections::BTreeMap;

use weft_api::ProposalStatus;
use weft_client::lifecycle::{self, Definition};
use weft_client::{ClientError, Orderer};
use weft_model::sharing::{Decision, ProposalId};
use weft_model::text::report;
use weft_plan::consortium::definitions;
use weft_plan::endorsers::would_do;
use weft_protos::board::Stance;
use weft_protos::lifecycle::chaincode_source::Type;

use super::run::Run;
use crate::chaincode::policy_of;
use crate::node_ref::NodeRef;
use crate::proposals::{Open, OpenDefinition, Subject, for_client, of_definitions};

impl Run<'_> {
    /// Adds the open definitions to the proposals, and carries out what people have decided on them.
    pub(super) async fn follow_definitions(&mut self) {
        let heights = self.seen.heights(self.id.as_str());
        let mut peers: Vec<&NodeRef> = self.input.peers.iter().collect();
        peers.retain(|node| heights.contains_key(&node.name));
        // The furthest peer of each organization.
        peers.sort_by_key(|node| (node.msp_id.clone(), std::cmp::Reverse(heights.get(&node.name))));
        peers.dedup_by_key(|node| node.msp_id.clone());
        let Some(first) = peers.first() else { return };
        let mut open = self.open_definitions(first).await;
        let statuses: Vec<ProposalStatus> = open.iter().map(|open| open.status.clone()).collect();
        let decided = to_follow(&statuses, &self.input.desired.sharing.decisions);
        let mut did = Vec::new();
        for proposal in &open {
            let Subject::Definition(definition) = &proposal.subject else { continue };
            let id = definitions::id_of(&definition.proposed.definition);
            let Some(stance) = decided.get(&id).copied() else { continue };
            for node in &peers {
                match self
                    .access
                    .within_ordering(node, "an approval", self.follow(node, definition, stance))
                    .await
                {
                    Ok(done) => did.extend(done),
                    Err(error) => {
                        self.trouble = Some(format!(
                            "failed to carry out the decision on {id}: {}",
                            report(&error)
                        ))
                    }
                }
            }
        }
        // Otherwise a proposal would still wait for the approval that was just given.
        if !did.is_empty() {
            open = self.open_definitions(first).await;
        }
        self.did.extend(did);
        self.proposals.extend(open);
    }

    /// The open definitions, with the approvals that a peer knows.
    async fn open_definitions(&self, peer: &NodeRef) -> Vec<Open> {
        let Some(boards) = &self.boards else { return Vec::new() };
        let asked = async {
            of_definitions(&self.access.peer(peer)?, self.bundle(), &boards.statements).await
        };
        self.access.within(peer, "the proposed definitions", asked).await.unwrap_or_default()
    }

    /// Approves for a peer's organization, commits once enough have, or takes an approval back.
    /// Returns what was done.
    async fn follow(
        &self,
        node: &NodeRef,
        open: &OpenDefinition,
        stance: Stance,
    ) -> Result<Option<String>, ClientError> {
        let proposed = &open.proposed.definition;
        let name = &proposed.name;
        let version = &proposed.version;
        // An organization has one approval of a sequence, and an edit of its manifest comes first.
        let statement =
            self.boards.as_ref().and_then(|boards| boards.statements.get(name, &node.msp_id));
        let own =
            statement.and_then(|statement| statement.body().votes.first()?.definition.as_ref());
        if own.is_some_and(|own| own.sequence == proposed.sequence) {
            return Ok(None);
        }
        let has_approved = open.approvals.get(node.msp_id.as_str()) == Some(&true);
        if stance == Stance::Reject {
            let other = definitions::in_place_of(proposed, open.committed.as_ref(), &node.msp_id);
            let Some(other) = other.filter(|_| has_approved) else { return Ok(None) };
            self.approve(node, open, &for_client(&other)).await?;
            return Ok(Some(format!("Took back {}'s approval of {name} {version}", node.msp_id)));
        }
        let definition = for_client(proposed);
        if has_approved {
            let peer = self.access.peer(node)?;
            let approving = open.approvals.iter().filter(|(_, has)| **has);
            let approving: Vec<String> = approving.map(|(msp_id, _)| msp_id.clone()).collect();
            if !would_do(&policy_of(self.bundle())?, &approving) {
                return Ok(None);
            }
            // Another owner may be committing it at this moment.
            let committed = lifecycle::commit_through(&peer, approving, self.id, &definition).await;
            return Ok(committed.ok().map(|()| format!("Committed {name} {version}")));
        }
        self.approve(node, open, &definition).await?;
        Ok(Some(format!("Approved {name} {version} for {}", node.msp_id)))
    }

    async fn approve(
        &self,
        node: &NodeRef,
        open: &OpenDefinition,
        definition: &Definition,
    ) -> Result<(), ClientError> {
        let name = &definition.name;
        let version = &definition.version;
        let peer = self.access.peer(node)?;
        // The package of another version would endorse differently from the others' peers.
        let mut package_id = None;
        if let Some(committed) =
            open.committed.as_ref().filter(|committed| committed.version == *version)
        {
            let present = lifecycle::approved(&peer, self.id, name, committed.sequence).await?;
            if let Some(Type::LocalPackage(local)) =
                present.and_then(|approval| approval.source?.r#type)
            {
                package_id = Some(local.package_id);
            }
        }
        let orderers = self.orderers().filter(|orderer| self.chain(orderer).is_some());
        let orderers = orderers.map(|orderer| self.access.orderer(orderer, &node.organization));
        let orderers: Vec<Orderer> = orderers.collect::<Result<_, _>>()?;
        lifecycle::approve(&[peer], &orderers, self.id, definition, package_id.as_deref()).await?;
        Ok(())
    }
}

/// The decisions to carry out. An organization has one approval of a chaincode's next definition, so of
/// several open ones only the last approved counts: they would replace each other in every turn.
fn to_follow(open: &[ProposalStatus], decisions: &[Decision]) -> BTreeMap<ProposalId, Stance> {
    let mut decided = definitions::decided(decisions);
    let mut last_approved = BTreeMap::new();
    for decision in decisions {
        if let Decision::Approve(id) = decision
            && decided.get(id) == Some(&Stance::Approve)
            && let Some(proposal) = open.iter().find(|proposal| proposal.id == id.as_str())
        {
            last_approved.insert(&proposal.chaincode, id);
        }
    }
    decided.retain(|id, stance| {
        *stance == Stance::Reject || last_approved.values().any(|last| *last == id)
    });
    decided
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_rival_definitions_only_the_last_approved_is_followed() {
        let [second, third, other, closed] = ["asset 2", "asset 3", "notary 2", "asset 1"]
            .map(|text| ProposalId::of(text.as_bytes()));
        let open = [(&second, "asset"), (&third, "asset"), (&other, "notary")].map(|(id, name)| {
            ProposalStatus {
                id: id.to_string(),
                chaincode: Some(name.to_owned()),
                ..ProposalStatus::default()
            }
        });
        let mut decisions =
            [&other, &second, &third, &closed].map(|id| Decision::Approve(id.clone())).to_vec();
        let expected = [(other.clone(), Stance::Approve), (third.clone(), Stance::Approve)];
        assert_eq!(to_follow(&open, &decisions), BTreeMap::from(expected));

        decisions.push(Decision::Reject(third.clone()));
        let expected =
            [(other, Stance::Approve), (second, Stance::Approve), (third, Stance::Reject)];
        assert_eq!(to_follow(&open, &decisions), BTreeMap::from(expected));
    }
}
