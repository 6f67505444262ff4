//! What becomes of a chaincode's definition: it stays, is committed, is proposed, or the manifest is
//! behind. [`review`] decides that, as for the code that acts.

use weft_api::ProposalStatus;
use weft_config::Bundle;
use weft_model::{Chaincode, Channel};
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;

use super::network_facts::{Config, KnownConfig, NetworkFacts};
use super::updates::ignored_edit;
use crate::consortium::definitions::{Course, DEFINITION, Definition, id_of, review};
use crate::consortium::{lines, risks};
use crate::endorsers::{LIFECYCLE_POLICY, policy_at};
use crate::error::PlanError;
use crate::preview::{Effect, Plan};
use crate::signers;

/// A chaincode of the new manifest.
pub(super) struct Defining<'a> {
    pub(super) subject: &'a str,
    pub(super) facts: &'a NetworkFacts,
    pub(super) channel: &'a Channel,
    pub(super) chaincode: &'a Chaincode,
    /// Whether the manifest names other code under the same version.
    pub(super) has_other_code: bool,
}

impl Defining<'_> {
    /// Adds the lines of the definition that follows the `committed` one.
    pub(super) fn add_to(
        &self,
        plan: &mut Plan,
        committed: Option<&QueryChaincodeDefinitionResult>,
    ) {
        let Defining { subject, facts, channel, chaincode, .. } = *self;
        let sharing = &channel.sharing;
        let ledger = facts.ledgers.get(&channel.id);
        if ledger.is_none() && !sharing.is_founder() {
            let text = format!("approve version {} once the channel is joined", chaincode.version);
            return plan.change(subject, text);
        }
        let record = ledger.and_then(|ledger| ledger.records.get(&chaincode.name));
        let mut members = committed.into_iter().flat_map(|committed| committed.approvals.keys());
        let has_others = sharing.names_others() || members.any(|msp_id| !self.runs_here(msp_id));
        let owners = (has_others, sharing.decisions.as_slice());
        let reviewed = match review(chaincode, committed, record, owners, facts.now) {
            Ok(reviewed) => reviewed,
            Err(PlanError::Chaincode { what, .. }) => {
                return plan.add(subject, Effect::Refused, what);
            }
            Err(error) => return plan.refuse(subject, &error),
        };
        let is_shared = reviewed.record.shared && ledger.is_some();
        match (&reviewed.course, committed) {
            (Course::Keep(_), Some(committed)) if is_shared => self.keep(plan, committed),
            (Course::Keep(_), _) => {}
            (Course::Propose(next), _) => {
                self.propose(plan, next, is_shared);
                if let Some(warning) = committed.and_then(|committed| self.risk(next, committed)) {
                    plan.change(subject, format!("warning: {warning}"));
                }
            }
            (Course::Behind, Some(committed)) => {
                if let Some(warning) = ignored_edit(DEFINITION, record, &reviewed.record) {
                    plan.change(subject, warning);
                }
                for line in lines::of_definition(chaincode, committed) {
                    plan.add(subject, Effect::Behind, line);
                }
            }
            (Course::Behind, None) => {
                let text = "its first definition was withdrawn or has expired: edit it to propose it again";
                plan.add(subject, Effect::Behind, text);
            }
        }
    }

    fn keep(&self, plan: &mut Plan, committed: &QueryChaincodeDefinitionResult) {
        let QueryChaincodeDefinitionResult { version, sequence, approvals, .. } = committed;
        if approvals.iter().any(|(msp_id, has)| !has && self.runs_here(msp_id)) {
            let text =
                format!("approve version {version}, which the channel has as sequence {sequence}");
            plan.change(self.subject, text);
        }
        if self.has_other_code {
            let text = "warning: the other members keep their code, and calls fail where its results \
                        differ: to upgrade all members, change spec.version too";
            plan.change(self.subject, text);
        }
    }

    fn propose(&self, plan: &mut Plan, next: &Definition, is_shared: bool) {
        let what = format!("version {} as sequence {}", next.version, next.sequence);
        match is_shared.then(|| self.awaited(next)).flatten() {
            Some(awaited) => {
                let text = format!("approve {what}; proposed here, needs approvals of {awaited}");
                plan.add(self.subject, Effect::Proposed, text);
            }
            None => plan.change(self.subject, format!("approve and commit {what}")),
        }
    }

    /// The members whose approvals are missing after those here; `None` if it needs no more.
    fn awaited(&self, next: &Definition) -> Option<String> {
        let unknown = || Some("other members".to_owned());
        let Some(config) = self.config() else { return unknown() };
        let mut approving = self.own_members(&config.current)?;
        approving.extend(self.open(next).into_iter().flat_map(|open| open.signed.clone()));
        let Some(policy) = policy_at(&config.current, LIFECYCLE_POLICY) else { return unknown() };
        signers::awaited(&[policy], &approving.into_iter().collect())
    }

    /// The warning if this edit commits a definition that too few members can endorse.
    fn risk(
        &self,
        next: &Definition,
        committed: &QueryChaincodeDefinitionResult,
    ) -> Option<String> {
        let bundle = &self.config()?.current;
        let own = self.own_members(bundle)?;
        let ProposalStatus { signed, proposers, .. } = self.open(next).cloned().unwrap_or_default();
        let approving = [own.as_slice(), &signed].concat();
        // An approval by id keeps the package of an unchanged version, and names none for another.
        let with_code = [own, if next.version == committed.version { signed } else { proposers }];
        risks::of_definition(bundle, next, &approving, &with_code.concat())
    }

    /// The members that run here; `None` if there are no others.
    fn own_members(&self, bundle: &Bundle) -> Option<Vec<String>> {
        let members = bundle.application().into_iter().flat_map(|group| group.msp_ids());
        let (own, others): (Vec<String>, Vec<String>) =
            members.map(ToString::to_string).partition(|msp_id| self.runs_here(msp_id));
        (!others.is_empty()).then_some(own)
    }

    /// The same definition as others have proposed it.
    fn open(&self, next: &Definition) -> Option<&ProposalStatus> {
        let id = id_of(next);
        let proposals = &self.facts.ledgers.get(&self.channel.id)?.proposals;
        proposals.iter().find(|open| open.id == id.as_str())
    }

    fn config(&self) -> Option<&KnownConfig> {
        match &self.facts.ledgers.get(&self.channel.id)?.config {
            Config::Known(config) => Some(config),
            Config::Unknown(_) | Config::Refused(_) => None,
        }
    }

    /// Whether the keys of a member are here, also of one that is leaving.
    fn runs_here(&self, msp_id: &str) -> bool {
        let listed = |network: &weft_model::Network| {
            let found = network.organizations.iter().find(|org| org.msp_id.as_str() == msp_id);
            found.map(|org| org.external.is_none())
        };
        let listed = listed(&self.facts.after).or_else(|| listed(self.facts.before.as_ref()?));
        let mut admins = self.config().into_iter().flat_map(|config| &config.admins);
        listed.unwrap_or_else(|| admins.any(|admin| admin.msp_id().as_str() == msp_id))
    }
}
