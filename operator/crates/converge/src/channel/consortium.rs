//! The turn of one of a channel's several owners: statements are read and posted, and a proposal that
//! has enough signatures is sent. [`weft_plan::consortium`] decides.

use std::collections::BTreeMap;

use weft_api::ManifestRecord;
use weft_config::Bundle;
use weft_config::statement::Statement;
use weft_model::channel_config::{seats, shared};
use weft_model::sharing::Decision;
use weft_plan::consenters::Standing;
use weft_plan::consortium::change::Change;
use weft_plan::consortium::docket::Proposal;
use weft_plan::consortium::review::{Wish, is_known};
use weft_plan::consortium::settings::Setting;
use weft_plan::consortium::{Decided, Review, Turn, decide};
use weft_plan::signatures::NeedsSignatures;
use weft_plan::{Refused, Waiting};
use weft_protos::board;
use weft_types::MspId;

use super::collected;
use super::elsewhere::anchor_peers;
use super::run::{ConfigState, Progress, Run};
use crate::LedgerError;
use crate::board::{Boards, in_turn};
use crate::node_ref::NodeRef;
use crate::presence;
use crate::proposals::of_changes;

impl Run<'_> {
    /// Takes this owner's turn.
    pub(super) async fn consult(
        &mut self,
        bundle: &Bundle,
        review: &Review,
        orderers: &[Standing],
    ) -> Result<Progress, LedgerError> {
        let decisions = &self.input.desired.sharing.decisions;
        let carries = decisions.iter().any(|decision| matches!(decision, Decision::Carry(_)));
        if !review.is_shared() && review.wishes.is_empty() && !carries {
            self.proposed = Some(BTreeMap::new());
            return Ok(Progress::Settled(obstacle(review).unwrap_or(ConfigState::InSync)));
        }
        let mut boards = match self.boards.take() {
            Some(boards) => boards,
            None => self.read_boards(bundle, review).await,
        };
        self.proposed = None;
        let mut desired = self.input.desired.clone();
        let carried =
            collected::to_carry(self.collected, bundle, &boards.statements, self.access.now());
        desired.sharing.decisions.extend(carried);
        let turn = Turn {
            bundle,
            genesis: &self.genesis_hash,
            desired: &desired,
            review,
            admins: &self.admins(),
            statements: &boards.statements,
            orderers,
            height: self.height(),
            now: self.access.now(),
        };
        let mut decided = decide(&turn)?;
        self.add_own_statements(&mut boards, bundle, std::mem::take(&mut decided.statements))?;
        boards.post(&self.access, self.id).await;
        let unheard = boards.problem.clone().filter(|_| !boards.is_served());
        self.boards = Some(boards);
        let mut sent = None;
        if let Some((proposal, envelope)) = decided.complete.take() {
            let what = proposal.words(bundle).into_iter().next().unwrap_or_default();
            let why = format!(
                "Changed the config of channel {} by proposal {}: {what}",
                self.id,
                proposal.id()
            );
            match self.send(bundle, envelope, why).await {
                Progress::Changed => return Ok(Progress::Changed),
                // What the orderers think of another owner's proposal is that owner's trouble.
                Progress::Settled(state) => {
                    sent = decided.own.contains(proposal.id()).then_some(state)
                }
            }
        }
        self.proposals = of_changes(bundle, decided.proposals.clone(), self.access.now());
        let own = decided.proposals.iter().filter(|proposal| decided.own.contains(proposal.id()));
        let own = own.map(|proposal| (proposal.id().clone(), self.needs(proposal, 0, None)));
        self.proposed = Some(own.collect());
        let state = sent.or_else(|| obstacle(review));
        Ok(Progress::Settled(state.unwrap_or_else(|| self.state(bundle, review, decided, unheard))))
    }

    /// MSP ids of the other owners' organizations of which no board had a recent statement.
    pub(super) fn unheard(&self) -> Vec<String> {
        let Some(boards) = &self.boards else { return Vec::new() };
        let mut unheard = presence::unheard(&boards.statements, self.bundle(), self.access.now());
        unheard.retain(|msp_id| !self.access.signs_for(msp_id));
        unheard
    }

    /// Adds this owner's `changed` statements, and keeps the rest recent.
    fn add_own_statements(
        &self,
        boards: &mut Boards,
        bundle: &Bundle,
        changed: Vec<Statement>,
    ) -> Result<(), LedgerError> {
        for statement in changed {
            boards.statements.insert(statement);
        }
        let blank = board::Statement {
            channel: self.id.to_string(),
            genesis: self.genesis_hash.clone(),
            ..board::Statement::default()
        };
        for admin in self.admins().into_iter().filter(|admin| is_known(bundle, admin)) {
            presence::renew(&mut boards.statements, &blank, admin, self.access.now())?;
        }
        Ok(())
    }

    /// The turn of an owner that has no manifest of the channel any more. It asks only for changes of
    /// its own consenters, and gives up the seats of the orderers that it removes.
    pub(super) async fn consult_on_consenters(
        &mut self,
        bundle: &Bundle,
        orderers: &[Standing],
    ) -> Result<Progress, LedgerError> {
        let desired = self.input.desired;
        if desired.own_ordering(bundle).is_none() {
            return Ok(Progress::Settled(ConfigState::InSync));
        }
        let is_surplus = |orderer: &Standing| orderer.here && orderer.listed && !orderer.wanted;
        let granted = seats::seats(bundle, &seats::consenters(bundle), &desired.orderer_msp_id);
        let mut wishes = Vec::new();
        if orderers.iter().any(is_surplus) && granted > desired.orderers.len() {
            let change = Change::to(bundle, shared::set_own_seats(bundle, desired)?);
            wishes.extend(change.map(|change| Wish { setting: Setting::Seats, change }));
        }
        let known = self.admins().into_iter().filter(|admin| is_known(bundle, admin));
        let review = Review {
            record: ManifestRecord { shared: true, ..ManifestRecord::default() },
            own: known.map(|admin| admin.msp_id().clone()).collect(),
            direct: Vec::new(),
            wishes,
            behind: Vec::new(),
            obstacles: Vec::new(),
        };
        self.consult(bundle, &review, orderers).await
    }

    async fn read_boards(&self, bundle: &Bundle, review: &Review) -> Boards {
        let heights = self.seen.heights(self.id.as_str());
        let serves = |node: &&NodeRef| heights.contains_key(&node.name);
        let (own, orderers): (Vec<&NodeRef>, Vec<&NodeRef>) =
            self.orderers().filter(serves).partition(|node| node.participation.is_some());
        let own: Vec<&NodeRef> =
            own.into_iter().chain(self.input.peers.iter().filter(serves)).collect();
        let mut boards = Boards::read_own(&self.access, &own, bundle).await;
        let peers = anchor_peers(&self.access, bundle, |org| !review.own.contains(&org.msp_id));
        let mut asked: Vec<&NodeRef> = Vec::new();
        let mut unlisted = orderers.clone();
        for org in bundle.orderer().into_iter().flat_map(|group| group.orgs.values()) {
            let mut listed = orderers.clone();
            listed.retain(|node| org.endpoints.contains(&node.endpoint));
            unlisted.retain(|node| !listed.contains(node));
            asked.extend(in_turn(&self.access, listed));
        }
        asked.extend(in_turn(&self.access, unlisted));
        for of_member in peers.chunk_by(|left, right| left.msp_id == right.msp_id) {
            asked.extend(in_turn(&self.access, of_member.iter().collect()));
        }
        let others: Vec<NodeRef> = asked.into_iter().cloned().collect();
        boards.read_others(&self.access, &others, bundle).await;
        boards
    }

    /// What keeps the config from being what this owner asks for. `unheard` says why the others cannot
    /// read its proposals.
    fn state(
        &self,
        bundle: &Bundle,
        review: &Review,
        decided: Decided,
        unheard: Option<String>,
    ) -> ConfigState {
        if let Some(Refused { reason, message }) = decided.refused.into_iter().next() {
            return ConfigState::Refused(Refused { reason, message });
        }
        let mut own =
            decided.proposals.iter().filter(|proposal| decided.own.contains(proposal.id()));
        if let Some(proposal) = own.next() {
            return ConfigState::NeedsSignatures(self.needs(proposal, own.count(), unheard));
        }
        let is_member = |msp_id: &MspId| {
            bundle.application().is_some_and(|group| group.org_of(msp_id).is_some())
        };
        let mut members = self.input.desired.own_members();
        if let Some(msp_id) = members.find(|msp_id| review.is_shared() && !is_member(msp_id)) {
            let message = format!(
                "the config does not have {msp_id}: the members have not admitted it yet, or have removed it"
            );
            return ConfigState::Waiting(Waiting::new("NotAMember", message));
        }
        decided.waiting.into_iter().next().map_or(ConfigState::InSync, ConfigState::Waiting)
    }

    fn needs(&self, proposal: &Proposal, more: usize, unheard: Option<String>) -> NeedsSignatures {
        let status = self.proposals.iter().map(|open| &open.status);
        let status = status.into_iter().find(|status| status.id == proposal.id().as_str());
        let status = status.cloned().unwrap_or_default();
        let what = status.changes.first().map(|line| line.chars().take(200).collect::<String>());
        let mut message = format!("proposal {} ({})", status.id, what.unwrap_or_default());
        if !status.rejected.is_empty() {
            message += &format!(" is rejected by {}, and", status.rejected.join(", "));
        }
        message += &match status.awaited.as_slice() {
            [] => " lacks signatures".to_owned(),
            awaited => format!(" waits for {}", status.waits_for(&awaited.join(", "))),
        };
        if more > 0 {
            message += &format!("; {more} more wait");
        }
        if let Some(why) = unheard {
            message += &format!("; the others cannot read it here: {why}");
        }
        NeedsSignatures { signed: proposal.signed(), missing: status.awaited, message }
    }
}

fn obstacle(review: &Review) -> Option<ConfigState> {
    let Waiting { reason, message } = review.obstacles.first()?.clone();
    Some(ConfigState::Refused(Refused { reason, message }))
}
