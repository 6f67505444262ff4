//! Config updates that need no other owner: which edits go together, and whether they are signed enough.

use weft_config::{Bundle, update};
use weft_model::channel_config::{self, Edit};
use weft_model::text::report;
use weft_plan::consenters::{self, Standing};
use weft_plan::consortium::{Review, contest};
use weft_plan::signatures::{NeedsSignatures, Signatories, Verdict};
use weft_plan::{ConfigState, PlanError, Waiting};
use weft_protos::common::{Config, ConfigUpdate, Envelope};

use super::progress::{Done, Progress};
use super::sending::{Sender, UPDATE_REFUSED};
use super::view::View;
use crate::LedgerError;
use crate::node_ref::NodeRef;

/// The result for all differences but the consenters.
pub(super) enum Edited {
    Nothing,
    Sent(Progress),
    Needs(NeedsSignatures),
    Withheld(Waiting),
}

fn contested(edits: &[Edit]) -> Waiting {
    let minutes = contest::PAUSE.as_secs() / 60;
    let message = format!(
        "somebody keeps undoing the update to {}, such as a second deployment of this organization: \
         remove that one; the next attempt is within {minutes} minutes",
        list(edits)
    );
    Waiting::new("ConfigContested", message)
}

/// Makes the updates that this owner signs alone.
pub(super) struct Updates<'r, 'a> {
    pub(super) view: &'r mut View<'a>,
    pub(super) done: &'r mut Done,
    /// The manifest compared with the present config. Its record counts the updates that are undone.
    pub(super) review: Option<&'r mut Review>,
}

impl Updates<'_, '_> {
    fn check(&self, bundle: &Bundle, edits: &[Edit]) -> Result<Verdict, LedgerError> {
        let next = channel_config::apply(bundle, self.view.input.desired, edits)?;
        self.check_config(bundle, &next)
    }

    fn check_config(&self, bundle: &Bundle, next: &Config) -> Result<Verdict, LedgerError> {
        let update = self.update_to(bundle, next)?;
        Ok(Signatories { admins: self.view.admins(), now: self.view.access.now() }
            .check(bundle, &update)?)
    }

    fn update_to(&self, bundle: &Bundle, next: &Config) -> Result<ConfigUpdate, PlanError> {
        update::compute(self.view.id, bundle.config(), next).map_err(|error| PlanError::Update {
            channel: self.view.id.clone(),
            what: error.to_string(),
        })
    }

    /// Whether an edit would announce peers of which none runs, on a channel that others have set up.
    /// A first attempt to move there may never get that far.
    fn is_premature(&self, edit: &Edit) -> bool {
        let Edit::AnchorPeers(msp_id) = edit else { return false };
        let desired = self.view.input.desired;
        let announces =
            desired.members.get(msp_id).is_some_and(|member| !member.anchor_peers.is_empty());
        let answers =
            |peer: &NodeRef| peer.msp_id == *msp_id && self.view.seen.answered(&peer.name);
        desired.sharing.adoption.is_adopted
            && announces
            && desired.own_members().any(|own| own == msp_id)
            && !self.view.input.peers.iter().any(answers)
    }

    /// Makes the edits that need no proposal. If that is refused, the MSPs change alone: a
    /// revocation must not wait until somebody corrects a setting.
    pub(super) async fn edit(
        &mut self,
        bundle: &Bundle,
        mut wanted: Vec<Edit>,
        orderers: &[Standing],
    ) -> Result<Edited, LedgerError> {
        if wanted.is_empty() {
            return Ok(Edited::Nothing);
        }
        let premature: Vec<Edit> = wanted.extract_if(.., |edit| self.is_premature(edit)).collect();
        if wanted.is_empty() {
            let message = format!("to {}, one of the new peers has to answer", list(&premature));
            return Ok(Edited::Withheld(Waiting::new("PeersNotReady", message)));
        }
        let message =
            format!("to {}, the orderers have to be consenters and take part", list(&wanted));
        let edits = consenters::allowed(wanted, orderers, self.view.height());
        if edits.is_empty() {
            return Ok(Edited::Withheld(Waiting::new("OrderersNotReady", message)));
        }
        let refusal = match self.edit_allowed(bundle, &edits).await {
            Ok(Edited::Withheld(refusal)) => refusal,
            Err(LedgerError::Plan(error @ (PlanError::Config(_) | PlanError::Update { .. }))) => {
                Waiting::new(UPDATE_REFUSED, report(&error))
            }
            other => return other,
        };
        let (msps, others): (Vec<Edit>, Vec<Edit>) =
            edits.into_iter().partition(|edit| matches!(edit, Edit::Msp(_)));
        if msps.is_empty() || others.is_empty() {
            return Ok(Edited::Withheld(refusal));
        }
        self.edit_allowed(bundle, &msps).await
    }

    /// Sends this owner's changed MSPs by the config of the nodes here. A revocation must not wait for
    /// other owners' nodes, which may be silent, or refuse this owner wrongly. If that config has an
    /// outdated version of the MSP, the orderers refuse the update; the later steps then repeat it,
    /// and report any failure.
    pub(super) async fn send_msps_first(&mut self) {
        let Some(bundle) = self.view.current.as_ref().map(|current| current.bundle.clone()) else {
            return;
        };
        // Without orderers elsewhere, nobody else is asked before the usual update.
        if self.view.unasked_orderers().is_empty() {
            return;
        }
        let review = Review::of(
            &bundle,
            self.view.input.desired,
            &self.view.admins(),
            self.view.input.record,
            self.view.access.now(),
        );
        let mut edits = review.map(|review| review.direct).unwrap_or_default();
        edits.retain(|edit| matches!(edit, Edit::Msp(_)));
        if !edits.is_empty()
            && matches!(self.edit_allowed(&bundle, &edits).await, Ok(Edited::Sent(_)))
        {
            self.view.ask_again().await;
        }
    }

    /// Makes all edits in one update if the signatures made here are enough; otherwise the allowed
    /// part, and the rest is left to others.
    async fn edit_allowed(
        &mut self,
        bundle: &Bundle,
        edits: &[Edit],
    ) -> Result<Edited, LedgerError> {
        debug_assert!(!edits.is_empty(), "an empty update is never sent");
        let needed = match self.check(bundle, edits)? {
            Verdict::Enough(envelope) => return self.send_edits(bundle, edits, *envelope).await,
            Verdict::Missing(needed) => needed,
        };
        let mut able = Vec::new();
        for edit in edits {
            if matches!(self.check(bundle, std::slice::from_ref(edit))?, Verdict::Enough(_)) {
                able.push(edit.clone());
            }
        }
        if !able.is_empty()
            && let Verdict::Enough(envelope) = self.check(bundle, &able)?
        {
            return self.send_edits(bundle, &able, *envelope).await;
        }
        let message = format!("to {}: {}", list(edits), needed.message);
        Ok(Edited::Needs(NeedsSignatures { message, ..needed }))
    }

    async fn send_edits(
        &mut self,
        bundle: &Bundle,
        edits: &[Edit],
        envelope: Envelope,
    ) -> Result<Edited, LedgerError> {
        let next = channel_config::apply(bundle, self.view.input.desired, edits)?;
        let writes = self.update_to(bundle, &next)?.write_set.unwrap_or_default();
        let last = self.review.as_ref().and_then(|review| review.record.last_change.as_ref());
        let round = contest::next_round(last, writes, self.view.access.now());
        // A revocation is made again, however often it is undone.
        let is_counted = !edits.iter().all(|edit| matches!(edit, Edit::Msp(_)));
        if is_counted && round.is_none() {
            return Ok(Edited::Withheld(contested(edits)));
        }
        let why = format!("Changed the config of channel {}: {}", self.view.id, list(edits));
        let progress =
            Sender { view: self.view, done: self.done }.send(bundle, envelope, why).await;
        if let Some(review) = &mut self.review
            && is_counted
            && matches!(progress, Progress::Changed)
        {
            review.record.last_change = round;
        }
        Ok(match progress {
            Progress::Settled(ConfigState::Waiting(refusal))
                if refusal.reason == UPDATE_REFUSED =>
            {
                Edited::Withheld(refusal)
            }
            progress => Edited::Sent(progress),
        })
    }

    pub(super) async fn change_consenters(
        &mut self,
        bundle: &Bundle,
        edit: &Edit,
        why: String,
    ) -> Result<Progress, LedgerError> {
        let next =
            channel_config::apply(bundle, self.view.input.desired, std::slice::from_ref(edit))?;
        self.send_config(bundle, &next, &why).await
    }

    pub(super) async fn send_config(
        &mut self,
        bundle: &Bundle,
        next: &Config,
        why: &str,
    ) -> Result<Progress, LedgerError> {
        let why = format!("{why} (channel {})", self.view.id);
        match self.check_config(bundle, next)? {
            Verdict::Enough(envelope) => {
                Ok(Sender { view: self.view, done: self.done }.send(bundle, *envelope, why).await)
            }
            Verdict::Missing(needed) => Ok(Progress::Settled(ConfigState::NeedsSignatures(needed))),
        }
    }
}

fn list(edits: &[Edit]) -> String {
    edits.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
