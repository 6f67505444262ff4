//! What becomes of a chaincode's definition: it stays, is committed, is proposed, or the manifest is
//! behind. [`review`] decides that, as for the code that acts.

use weft_model::{Chaincode, Channel};
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;

use super::network_facts::{Config, KnownConfig, NetworkFacts};
use crate::consortium::definitions::{Course, review};
use crate::consortium::lines;
use crate::endorsers::{LIFECYCLE_POLICY, policy_at, would_do};
use crate::error::PlanError;
use crate::preview::{Effect, Plan};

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
            (Course::Propose(next), _) => self.propose(plan, next.sequence, is_shared),
            (Course::Behind, Some(committed)) => {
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

    fn propose(&self, plan: &mut Plan, sequence: i64, is_shared: bool) {
        let what = format!("version {} as sequence {sequence}", self.chaincode.version);
        match is_shared.then(|| self.awaited()).flatten() {
            Some(awaited) => {
                let text = format!("approve {what}; proposed here, needs approvals of {awaited}");
                plan.add(self.subject, Effect::Proposed, text);
            }
            None => plan.change(self.subject, format!("approve and commit {what}")),
        }
    }

    /// The members whose approvals can help; `None` if those here are enough.
    fn awaited(&self) -> Option<String> {
        let Some(config) = self.config() else { return Some("other members".to_owned()) };
        let members = config.current.application().into_iter().flat_map(|group| group.msp_ids());
        let (own, others): (Vec<String>, Vec<String>) =
            members.map(ToString::to_string).partition(|msp_id| self.runs_here(msp_id));
        let policy = policy_at(&config.current, LIFECYCLE_POLICY);
        let is_enough = others.is_empty() || policy.is_some_and(|policy| would_do(&policy, &own));
        (!is_enough).then(|| others.join(", "))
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
