//! Config updates of a channel: checked, sent, and confirmed on the ledger.

use futures::stream::{FuturesUnordered, StreamExt};
use tokio::time::{Instant, sleep};
use weft_client::ClientError;
use weft_config::{Bundle, block, update};
use weft_model::channel_config::{self, Edit};
use weft_model::text::report;
use weft_msp::SigningIdentity;
use weft_plan::consenters::{self, Standing};
use weft_plan::consortium::review::is_known;
use weft_plan::consortium::{Review, contest};
use weft_plan::signatures::{NeedsSignatures, Signatories, Verdict};
use weft_plan::{PlanError, Waiting};
use weft_protos::common::{Config, ConfigUpdate, Envelope, Status};

use super::newest::Current;
use super::run::{ConfigState, POLL, Progress, Run, SETTLE};
use crate::LedgerError;
use crate::node_ref::NodeRef;

/// The reason of a condition for an update that cannot be made.
const UPDATE_REFUSED: &str = "UpdateRefused";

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

impl Run<'_> {
    /// The administrators who sign here, the one who sends first.
    pub(super) fn admins(&self) -> Vec<&SigningIdentity> {
        let mut names = vec![self.asking];
        for name in std::iter::once(self.input.ordering)
            .chain(self.input.signers.iter().map(String::as_str))
        {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        // The certificate of an organization that is no member stays out of the channel's blocks.
        let admins = names.into_iter().filter_map(|name| {
            let signer = self.access.admin(name)?.signer.as_ref();
            (name == self.asking || is_known(self.bundle(), signer)).then_some(signer)
        });
        admins.collect()
    }

    fn check(&self, bundle: &Bundle, edits: &[Edit]) -> Result<Verdict, LedgerError> {
        let next = channel_config::apply(bundle, self.input.desired, edits)?;
        self.check_config(bundle, &next)
    }

    fn check_config(&self, bundle: &Bundle, next: &Config) -> Result<Verdict, LedgerError> {
        let update = self.update_to(bundle, next)?;
        Ok(Signatories { admins: self.admins(), now: self.access.now() }.check(bundle, &update)?)
    }

    fn update_to(&self, bundle: &Bundle, next: &Config) -> Result<ConfigUpdate, PlanError> {
        update::compute(self.id, bundle.config(), next).map_err(|error| PlanError::Update {
            channel: self.id.clone(),
            what: error.to_string(),
        })
    }

    /// Whether an edit would announce peers of which none runs, on a channel that others have set up.
    /// A first attempt to move there may never get that far.
    fn is_premature(&self, edit: &Edit) -> bool {
        let Edit::AnchorPeers(msp_id) = edit else { return false };
        let desired = self.input.desired;
        let announces =
            desired.members.get(msp_id).is_some_and(|member| !member.anchor_peers.is_empty());
        let answers = |peer: &NodeRef| peer.msp_id == *msp_id && self.seen.answered(&peer.name);
        desired.sharing.adoption.is_adopted
            && announces
            && desired.own_members().any(|own| own == msp_id)
            && !self.input.peers.iter().any(answers)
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
        let edits = consenters::allowed(wanted, orderers, self.height());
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
        let Some(bundle) = self.current.as_ref().map(|current| current.bundle.clone()) else {
            return;
        };
        // Without orderers elsewhere, nobody else is asked before the usual update.
        if self.unasked_orderers().is_empty() {
            return;
        }
        let review = Review::of(
            &bundle,
            self.input.desired,
            &self.admins(),
            self.input.record,
            self.access.now(),
        );
        let mut edits = review.map(|review| review.direct).unwrap_or_default();
        edits.retain(|edit| matches!(edit, Edit::Msp(_)));
        if !edits.is_empty()
            && matches!(self.edit_allowed(&bundle, &edits).await, Ok(Edited::Sent(_)))
        {
            self.ask_again().await;
        }
    }

    /// Makes all edits in one update if the signatures made here are enough; otherwise the allowed
    /// part, and the rest is left to others.
    async fn edit_allowed(
        &mut self,
        bundle: &Bundle,
        edits: &[Edit],
    ) -> Result<Edited, LedgerError> {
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
        let next = channel_config::apply(bundle, self.input.desired, edits)?;
        let writes = self.update_to(bundle, &next)?.write_set.unwrap_or_default();
        let last = self.review.as_ref().and_then(|review| review.record.last_change.as_ref());
        let round = contest::next_round(last, writes, self.access.now());
        // A revocation is made again, however often it is undone.
        let is_counted = !edits.iter().all(|edit| matches!(edit, Edit::Msp(_)));
        if is_counted && round.is_none() {
            return Ok(Edited::Withheld(contested(edits)));
        }
        let why = format!("Changed the config of channel {}: {}", self.id, list(edits));
        let progress = self.send(bundle, envelope, why).await;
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
        let next = channel_config::apply(bundle, self.input.desired, std::slice::from_ref(edit))?;
        self.send_config(bundle, &next, &why).await
    }

    pub(super) async fn send_config(
        &mut self,
        bundle: &Bundle,
        next: &Config,
        why: &str,
    ) -> Result<Progress, LedgerError> {
        let why = format!("{why} (channel {})", self.id);
        match self.check_config(bundle, next)? {
            Verdict::Enough(envelope) => Ok(self.send(bundle, *envelope, why).await),
            Verdict::Missing(needed) => Ok(Progress::Settled(ConfigState::NeedsSignatures(needed))),
        }
    }

    /// Sends an update to the leader, or else to any orderer that accepts it, and polls for a
    /// moment until it is on the ledger. A leader that may lie could hold it back: then all get it at
    /// once, and replace one that does. All get it too while some were not asked yet, and may be silent.
    pub(super) async fn send(
        &mut self,
        bundle: &Bundle,
        envelope: Envelope,
        why: String,
    ) -> Progress {
        let unasked = self.unasked_orderers();
        let leader = self.seen.leader(self.id.as_str()).map(str::to_owned);
        let mut orderers: Vec<&NodeRef> =
            self.orderers().filter(|node| self.chain(node).is_some()).collect();
        orderers.sort_by_key(|node| Some(&node.name) != leader.as_ref());
        let is_byzantine = bundle.orderer().is_some_and(|group| group.consensus.bft().is_some());
        orderers.extend(&unasked);
        let at_once = if is_byzantine || !unasked.is_empty() { orderers.len().max(1) } else { 1 };
        let mut last = "no orderer has the channel".to_owned();
        for asked in orderers.chunks(at_once) {
            let errors = match self.send_to(asked, &envelope, bundle.sequence() + 1).await {
                Ok(true) => {
                    self.did.push(why);
                    return Progress::Changed;
                }
                Ok(false) => {
                    let message = "an update was sent and is not on the ledger yet";
                    return Waiting::new("ChangingConfig", message).into();
                }
                Err(errors) => errors,
            };
            if let Some(refusal) = errors.iter().find(|error| is_refusal(error)) {
                return self.after_refusal(bundle, report(refusal)).await;
            }
            last = errors.last().map_or(last, |error| report(error));
        }
        Waiting::new("OrderersNotReady", format!("no orderer accepts a config update: {last}"))
            .into()
    }

    /// Sends an update to these orderers at once. When the first one accepts it, polls for a moment
    /// whether it gets on the ledger. When none does, returns all their errors.
    async fn send_to(
        &self,
        orderers: &[&NodeRef],
        envelope: &Envelope,
        sequence: u64,
    ) -> Result<bool, Vec<ClientError>> {
        let each = orderers
            .iter()
            .map(|node| async move { (*node, self.broadcast(node, envelope).await) });
        let mut answers: FuturesUnordered<_> = each.collect();
        let mut errors = Vec::new();
        while let Some((node, answer)) = answers.next().await {
            let Err(error) = answer else {
                // The others get it meanwhile, and one that hangs delays nothing.
                let others = async {
                    while answers.next().await.is_some() {}
                    std::future::pending().await
                };
                return Ok(tokio::select! {
                    is_there = self.is_on_ledger(self.witness(node), sequence) => is_there,
                    never = others => never,
                });
            };
            errors.push(error);
        }
        Err(errors)
    }

    async fn broadcast(&self, node: &NodeRef, envelope: &Envelope) -> Result<(), ClientError> {
        let call = async { self.access.node_as(node, self.asking)?.broadcast(envelope).await };
        self.access.within_ordering(node, "a config update", call).await
    }

    /// Another party may have changed the config meanwhile; then the update is computed again.
    async fn after_refusal(&mut self, bundle: &Bundle, why: String) -> Progress {
        self.read().await;
        let moved = |current: &Current| current.bundle.sequence() != bundle.sequence();
        if self.current.as_ref().is_some_and(moved) {
            return Progress::Changed;
        }
        Waiting::new(UPDATE_REFUSED, format!("the orderers refuse a config update: {why}")).into()
    }

    /// The node that is polled for an update: the orderer that has accepted it, or the furthest node
    /// that has answered if that orderer was not asked yet.
    fn witness<'a>(&'a self, accepting: &'a NodeRef) -> &'a NodeRef {
        if self.chain(accepting).is_some() {
            return accepting;
        }
        let heights = self.seen.heights(self.id.as_str());
        let nodes = self.input.peers.iter().chain(self.input.orderers);
        nodes.max_by_key(|node| heights.get(&node.name)).unwrap_or(accepting)
    }

    async fn is_on_ledger(&self, node: &NodeRef, sequence: u64) -> bool {
        let deadline = Instant::now() + SETTLE + self.access.delay();
        while Instant::now() < deadline {
            if self.sequence_at(node).await.is_some_and(|at| at >= sequence) {
                return true;
            }
            sleep(POLL).await;
        }
        false
    }

    async fn sequence_at(&self, node: &NodeRef) -> Option<u64> {
        let asked = async { self.access.node(node)?.config_block(self.id).await };
        let newest = self.access.within(node, "the config", asked).await.ok()??;
        let (_, config) = block::config_from_block(&newest).ok()?;
        Some(config.sequence)
    }
}

fn list(edits: &[Edit]) -> String {
    edits.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Whether an orderer refused an envelope, rather than being unable to take it.
fn is_refusal(error: &ClientError) -> bool {
    matches!(error, ClientError::Broadcast { status: Status::BadRequest | Status::Forbidden, .. })
}
