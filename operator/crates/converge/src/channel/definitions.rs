//! The definitions that other owners propose, and this owner's approvals of them by id. An owner that
//! edits its `Chaincode` approves in [`crate::chaincode`] instead.

use weft_api::ProposalStatus;
use weft_client::lifecycle::{self, Definition};
use weft_client::{ClientError, Orderer};
use weft_model::text::report;
use weft_plan::consortium::definitions;
use weft_plan::endorsers::would_do;
use weft_protos::board::Stance;
use weft_protos::lifecycle::chaincode_source::Type;

use super::view::View;
use crate::board::Boards;
use crate::chaincode::policy_of;
use crate::node_ref::NodeRef;
use crate::proposals::{Open, OpenDefinition, Subject, for_client, of_definitions};

/// The definitions that the members' boards show.
pub(super) struct Definitions<'r> {
    pub(super) view: &'r View<'r>,
    pub(super) boards: &'r Boards,
}

/// What came of the decisions on them.
#[derive(Default)]
pub(super) struct Followed {
    pub(super) open: Vec<ProposalStatus>,
    /// What was done, a sentence each.
    pub(super) did: Vec<String>,
    /// Why a decision was not carried out.
    pub(super) trouble: Option<String>,
}

impl Definitions<'_> {
    /// Carries out what people have decided on the open definitions.
    pub(super) async fn follow_all(&self) -> Followed {
        let heights = self.view.seen.heights(self.view.id.as_str());
        let mut peers: Vec<&NodeRef> = self.view.input.peers.iter().collect();
        peers.retain(|node| heights.contains_key(&node.name));
        // The furthest peer of each organization.
        peers.sort_by_key(|node| (node.msp_id.clone(), std::cmp::Reverse(heights.get(&node.name))));
        peers.dedup_by_key(|node| node.msp_id.clone());
        let Some(first) = peers.first() else { return Followed::default() };
        let mut open = self.open_definitions(first).await;
        let statuses: Vec<ProposalStatus> = open.iter().map(|open| open.status.clone()).collect();
        let decided = definitions::to_follow(&statuses, &self.view.input.desired.sharing.decisions);
        let mut did = Vec::new();
        let mut trouble = None;
        for proposal in &open {
            let Subject::Definition(definition) = &proposal.subject else { continue };
            let id = definitions::id_of(&definition.proposed.definition);
            let Some(stance) = decided.get(&id).copied() else { continue };
            for node in &peers {
                match self
                    .view
                    .access
                    .within_ordering(node, "an approval", self.follow(node, definition, stance))
                    .await
                {
                    Ok(done) => did.extend(done),
                    Err(error) => {
                        trouble = Some(format!(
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
        Followed { open: open.into_iter().map(|open| open.status).collect(), did, trouble }
    }

    /// The open definitions, with the approvals that a peer knows.
    async fn open_definitions(&self, peer: &NodeRef) -> Vec<Open> {
        let asked = async {
            of_definitions(
                &self.view.access.peer(peer)?,
                self.view.bundle(),
                &self.boards.statements,
            )
            .await
        };
        self.view.access.within(peer, "the proposed definitions", asked).await.unwrap_or_default()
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
        let statement = self.boards.statements.get(name, &node.msp_id);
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
            let peer = self.view.access.peer(node)?;
            let approving = open.approvals.iter().filter(|(_, has)| **has);
            let approving: Vec<String> = approving.map(|(msp_id, _)| msp_id.clone()).collect();
            if !would_do(&policy_of(self.view.bundle())?, &approving) {
                return Ok(None);
            }
            // Another owner may be committing it at this moment.
            let committed =
                lifecycle::commit_through(&peer, approving, self.view.id, &definition).await;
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
        let peer = self.view.access.peer(node)?;
        // The package of another version would endorse differently from the others' peers.
        let mut package_id = None;
        if let Some(committed) =
            open.committed.as_ref().filter(|committed| committed.version == *version)
        {
            let present =
                lifecycle::approved(&peer, self.view.id, name, committed.sequence).await?;
            if let Some(Type::LocalPackage(local)) =
                present.and_then(|approval| approval.source?.r#type)
            {
                package_id = Some(local.package_id);
            }
        }
        let orderers = self.view.orderers().filter(|orderer| self.view.chain(orderer).is_some());
        let orderers =
            orderers.map(|orderer| self.view.access.orderer(orderer, &node.organization));
        let orderers: Vec<Orderer> = orderers.collect::<Result<_, _>>()?;
        lifecycle::approve(&[peer], &orderers, self.view.id, definition, package_id.as_deref())
            .await?;
        Ok(())
    }
}
