//! The config updates of a channel: what this owner changes alone, what it proposes, and where its
//! manifest is behind.
//!
//! The questions are those of the code that acts: [`Review::of`] for the updates, and
//! [`Signatories::check`] for their signatures.

use std::collections::BTreeSet;
use std::sync::Arc;

use weft_api::{ManifestRecord, ProposalStatus};
use weft_config::{Bundle, Endpoint, update};
use weft_model::channel_config::{self, DesiredChannel, Edit, seats};
use weft_model::sharing::Decision;
use weft_model::text::{counted, report};
use weft_protos::common::Config;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_types::Timestamp;

use super::network_facts::{Definition, KnownConfig, Ledger};
use crate::changes::purposes;
use crate::consortium::change::Change;
use crate::consortium::docket::Proposal;
use crate::consortium::review::{Review, Wish};
use crate::consortium::settings::Setting;
use crate::consortium::{lines, lockout, risks};
use crate::endorsers::policy_at;
use crate::error::PlanError;
use crate::moves;
use crate::preview::{Effect, Plan};
use crate::signatures::{NeedsSignatures, Signatories, SignedUpdate, Verdict};
use crate::signers;

/// How an owner's consenters change where other owners have some too.
const BY_CONSENT: &str =
    "proposed here, needs the signatures or the standing consent of other orderers' owners";

/// Adds the lines of a channel whose config is known. An orderer without certificates in the desired
/// config keeps those that it has on the ledger.
pub(super) fn add(
    plan: &mut Plan,
    subject: &str,
    config: &KnownConfig,
    ledger: &Ledger,
    now: Timestamp,
) {
    let mut committed = Vec::new();
    for (name, definition) in &ledger.definitions {
        if let Definition::Committed(definition) = definition {
            committed.push((name.clone(), QueryChaincodeDefinitionResult::clone(definition)));
        }
    }
    let moved = moves::preview(&config.current, &config.desired);
    for line in moved.iter().flat_map(|(_, lines)| lines) {
        if config.desired.orders_alone(&config.current) {
            plan.change(subject, line.as_str());
        } else {
            plan.add(subject, Effect::Proposed, format!("{line}; {BY_CONSENT}"));
        }
    }
    let updates = Updates {
        subject,
        current: moved.as_ref().map_or(&config.current, |(bundle, _)| bundle),
        desired: &config.desired,
        signatories: Signatories { admins: config.admins.iter().map(Arc::as_ref).collect(), now },
        committed,
        proposals: &ledger.proposals,
    };
    if let Err(error) = updates.add_to(plan, config.record.as_ref()) {
        plan.refuse(subject, &error);
    }
}

/// The warning on a setting that lags, if the manifest has changed it since the `last` record.
pub(super) fn ignored_edit(
    setting: &str,
    last: Option<&ManifestRecord>,
    next: &ManifestRecord,
) -> Option<String> {
    let seen = |record: &ManifestRecord| {
        record.items.get(setting).map(|item| item.seen.clone()).unwrap_or_default()
    };
    (seen(last?) != seen(next)).then(|| {
        format!(
            "warning: this edit of {setting} proposes nothing, because the manifest was behind in \
             it: apply the channel's value first, then edit it again"
        )
    })
}

struct Updates<'a> {
    subject: &'a str,
    current: &'a Bundle,
    desired: &'a DesiredChannel,
    signatories: Signatories<'a>,
    committed: Vec<(String, QueryChaincodeDefinitionResult)>,
    proposals: &'a [ProposalStatus],
}

/// Whether the administrators here can make an update.
enum Signing {
    /// These can, and none of them can be spared.
    By(String),
    /// They cannot.
    Lacks(NeedsSignatures),
}

impl Updates<'_> {
    fn add_to(&self, plan: &mut Plan, record: Option<&ManifestRecord>) -> Result<(), PlanError> {
        let Signatories { admins, now } = &self.signatories;
        let review = Review::of(self.current, self.desired, admins, record, *now)?;
        for obstacle in &review.obstacles {
            plan.add(self.subject, Effect::Refused, &obstacle.message);
        }
        let mut edits = review.direct.clone();
        // These wait for the consenters, so the present config cannot validate them.
        let waits = |edit: &mut Edit| matches!(edit, Edit::Timing | Edit::Voting);
        let later: Vec<Edit> = edits.extract_if(.., waits).collect();
        if !edits.is_empty() {
            self.edit(plan, &edits)?;
        }
        for wish in &review.wishes {
            if let Err(error) = self.propose(plan, wish) {
                plan.refuse(self.subject, &error);
            }
        }
        self.carry(plan);
        if self.desired.orders_alone(self.current) {
            self.order_alone(plan, &later);
        } else if !self.desired.sharing.ordering_elsewhere {
            self.order_with_others(plan, &review);
        }
        // A member is either listed or not, so an edit of one that lagged catches up.
        let lagging = review.behind.iter().filter(|setting| !matches!(setting, Setting::Member(_)));
        for warning in lagging.filter_map(|it| ignored_edit(&it.name(), record, &review.record)) {
            plan.change(self.subject, warning);
        }
        for line in lines::of_settings(self.current, self.desired, &review.behind) {
            plan.add(self.subject, Effect::Behind, line);
        }
        Ok(())
    }

    /// The edits that need no proposal. They go into one update.
    fn edit(&self, plan: &mut Plan, edits: &[Edit]) -> Result<(), PlanError> {
        let next = channel_config::apply(self.current, self.desired, edits);
        let next = next.map_err(PlanError::Config)?;
        let what = edits.iter().map(Edit::to_string).collect::<Vec<_>>().join(", ");
        let (effect, who) = match self.signing(&next)? {
            Signing::By(names) => (Effect::Changes, format!("signed by {names}")),
            Signing::Lacks(needed) => {
                (Effect::Unsigned, format!("needs signatures of {}", needed.missing.join(", ")))
            }
        };
        plan.add(self.subject, effect, format!("config update: {what}; {who}"));
        // An owner that is alone signs for all members, and starts their contracts itself.
        if self.desired.sharing.names_others() {
            self.warn(plan, &next);
        }
        Ok(())
    }

    fn propose(&self, plan: &mut Plan, wish: &Wish) -> Result<(), PlanError> {
        let next = wish.change.after();
        let what = self.purpose(wish);
        if let Some(why) = lockout::of(self.current.config(), next) {
            plan.add(self.subject, Effect::Refused, format!("{what}: {why}"));
            return Ok(());
        }
        let (effect, who) = match self.signing(next)? {
            Signing::By(names) => (Effect::Changes, format!("signed by {names}")),
            Signing::Lacks(needed) => self.with_others(&wish.change, needed),
        };
        let is_open = matches!(effect, Effect::Proposed);
        plan.add(self.subject, effect, format!("config update: {what}; {who}"));
        if is_open {
            self.warn_of_removal(plan, wish);
        }
        self.warn(plan, next);
        Ok(())
    }

    /// Whether the signatures here complete a change that others have signed, or whom it waits for.
    fn with_others(&self, change: &Change, here: NeedsSignatures) -> (Effect, String) {
        let now = self.signatories.now;
        let proposal = Proposal::of(self.current, change.clone(), here.signed, now);
        let status = proposal.status(self.current, now);
        let paths = proposal.unsatisfied(self.current, now).unwrap_or_default();
        let policies: Vec<_> =
            paths.iter().filter_map(|path| policy_at(self.current, path)).collect();
        let open = self.proposals.iter().filter(|open| open.id == change.id().as_str());
        let mut signed: BTreeSet<String> = open.flat_map(|open| open.signed.clone()).collect();
        let has_others = signed.iter().any(|msp_id| !status.signed.contains(msp_id));
        signed.extend(status.signed);
        match signers::awaited(&policies, &signed) {
            None if has_others => {
                (Effect::Changes, format!("signed here, which completes proposal {}", change.id()))
            }
            _ => {
                let mut awaited = status.awaited;
                awaited.retain(|msp_id| !signed.contains(msp_id));
                let signed = signed.into_iter().collect();
                let open = ProposalStatus { signed, awaited, ..ProposalStatus::default() };
                let open = signers::with_counts(open, self.current, &policies);
                let awaited = open.waits_for(|names| names.join(", "));
                (Effect::Proposed, format!("proposed here, needs signatures of {awaited}"))
            }
        }
    }

    /// An older file lacks the later members, and applying it is an edit like any other.
    fn warn_of_removal(&self, plan: &mut Plan, wish: &Wish) {
        let Setting::Member(msp_id) = &wish.setting else { return };
        if self.current.application().is_some_and(|group| group.org_of(msp_id).is_some()) {
            let text = format!(
                "warning: the manifest no longer has {msp_id}, so your company proposes and approves \
                 its removal; if that is not meant, as with an older file, run `weft proposal \
                 withdraw {}`",
                wish.change.id()
            );
            plan.change(self.subject, text);
        }
    }

    /// The CAs of a new organization here are not made yet, so its words have no fingerprint.
    fn purpose(&self, wish: &Wish) -> String {
        let application = self.current.application();
        match &wish.setting {
            Setting::Member(msp_id)
                if application.is_none_or(|group| group.org_of(msp_id).is_none()) =>
            {
                Edit::AddMember(msp_id.clone()).to_string()
            }
            Setting::Seats => {
                let count = counted(self.desired.orderers.len(), "seat");
                format!("give {} {count}", self.desired.orderer_msp_id)
            }
            _ => self.purposes_of(&wish.change),
        }
    }

    fn purposes_of(&self, change: &Change) -> String {
        let lines = purposes(self.current, change.after()).lines;
        if lines.is_empty() { "change the config".to_owned() } else { lines.join(", ") }
    }

    /// The signed files that this owner passes on, while they fit the config.
    fn carry(&self, plan: &mut Plan) {
        for (index, decision) in self.desired.sharing.decisions.iter().enumerate() {
            let Decision::Carry(file) = decision else { continue };
            match SignedUpdate::read(file) {
                Ok(signed) => {
                    let Some(change) = Change::of_update(self.current, &signed.update) else {
                        continue;
                    };
                    let what = self.purposes_of(&change);
                    let text = format!("config update: {what}; passed on here with its signatures");
                    plan.add(self.subject, Effect::Proposed, text);
                }
                Err(error) => {
                    let text = format!("spec.decisions[{index}].carry: {}", report(&error));
                    plan.add(self.subject, Effect::Refused, text);
                }
            }
        }
    }

    fn order_alone(&self, plan: &mut Plan, later: &[Edit]) {
        let mut consenters = channel_config::consenter_differences(self.current, self.desired);
        for unknown in self.desired.orderers.iter().filter(|orderer| orderer.tls_cert.is_empty()) {
            consenters.retain(|edit| *edit != Edit::ReplaceConsenter(unknown.endpoint.clone()));
        }
        for edit in consenters.iter().chain(later) {
            let ordering = &self.desired.orderer_msp_id;
            plan.change(self.subject, format!("config update: {edit}; signed by {ordering}"));
        }
    }

    /// An owner adds its orderers within its seats, and removes a consenter only to free a seat.
    fn order_with_others(&self, plan: &mut Plan, review: &Review) {
        let own = &self.desired.orderer_msp_id;
        let listed = seats::consenters(self.current);
        let wanted: Vec<&Endpoint> =
            self.desired.orderers.iter().map(|orderer| &orderer.endpoint).collect();
        let asks_for_seats = review.wishes.iter().any(|wish| wish.setting == Setting::Seats);
        let allowed =
            if asks_for_seats { wanted.len() } else { seats::seats(self.current, &listed, own) };
        let taken = listed.iter().filter(|consenter| consenter.owner.as_ref() == Some(own));
        let (kept, mut leaving): (Vec<&Endpoint>, Vec<&Endpoint>) =
            taken.map(|consenter| &consenter.endpoint).partition(|at| wanted.contains(at));
        let mut coming = wanted;
        coming.retain(|at| listed.iter().all(|consenter| consenter.endpoint != **at));
        coming.truncate(allowed.saturating_sub(kept.len()));
        leaving.truncate((kept.len() + leaving.len() + coming.len()).saturating_sub(allowed));
        let added = coming.into_iter().cloned().map(Edit::AddConsenter);
        for edit in added.chain(leaving.into_iter().cloned().map(Edit::RemoveConsenter)) {
            let text = format!("config update: {edit}; {BY_CONSENT}");
            plan.add(self.subject, Effect::Proposed, text);
        }
    }

    fn warn(&self, plan: &mut Plan, next: &Config) {
        for warning in risks::of_change(self.current, next, &self.committed) {
            plan.change(self.subject, format!("warning: {warning}"));
        }
    }

    fn signing(&self, next: &Config) -> Result<Signing, PlanError> {
        let channel = &self.desired.id;
        let update = update::compute(channel, self.current.config(), next).map_err(|error| {
            PlanError::Update { channel: channel.clone(), what: error.to_string() }
        })?;
        let all = &self.signatories;
        if let Verdict::Missing(needed) = all.check(self.current, &update)? {
            return Ok(Signing::Lacks(needed));
        }
        let mut needed = all.admins.clone();
        for index in (0..needed.len()).rev() {
            let mut fewer = Signatories { admins: needed.clone(), now: all.now };
            fewer.admins.remove(index);
            if matches!(fewer.check(self.current, &update), Ok(Verdict::Enough(_))) {
                needed = fewer.admins;
            }
        }
        let names: Vec<&str> = needed.iter().map(|admin| admin.msp_id().as_str()).collect();
        Ok(Signing::By(names.join(", ")))
    }
}
