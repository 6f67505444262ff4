//! Orderers that nobody here runs. A channel that was created by other means begins with them, and the
//! network's own orderers take their places, one after the other. Or the channel stays theirs, and the
//! peers here [`follow`].

use weft_config::block::bundle_from_block;
use weft_config::{Bundle, Endpoint};
use weft_crypto::Certificate;
use weft_model::channel_config::succession::{self, Successor};
use weft_model::channel_config::{self, DesiredChannel};
use weft_plan::Waiting;

use super::run::{ChannelInput, ChannelOutcome, ConfigState, Progress, Run};
use crate::LedgerError;
use crate::access::{Access, NodeRef};
use crate::observe::refresh;

impl Run<'_> {
    /// The orderers that are run here, and the consenters that are not.
    pub(super) fn orderers(&self) -> impl Iterator<Item = &NodeRef> {
        self.input.orderers.iter().chain(&self.elsewhere)
    }

    /// Whether an orderer is run here.
    pub(super) fn runs(&self, node: &NodeRef) -> bool {
        self.input.orderers.contains(node)
    }

    /// Asks the consenters that are not run here. They may have a newer config, with others.
    pub(super) async fn find_others(&mut self) {
        loop {
            let bundle = self.current.as_ref().map_or(&self.founders, |current| &current.bundle);
            let is_known = |at: &Endpoint| self.orderers().any(|node| node.endpoint == *at);
            let others = channel_config::consenters(bundle).into_iter().filter(|at| !is_known(at));
            let msp_id = &self.input.desired.orderer_msp_id;
            let others: Vec<NodeRef> =
                others.map(|at| self.access.elsewhere(at, msp_id.clone())).collect();
            if others.is_empty() {
                return;
            }
            refresh(&mut self.seen, self.access, &others, Some(self.id), |_| true).await;
            self.elsewhere.extend(others);
            self.read().await;
        }
    }
}

/// Access to the orderers that the channel was founded with, in the name of that organization.
pub(super) fn access_to_founders(
    access: &Access,
    input: &ChannelInput<'_>,
    asking: &str,
) -> Access {
    let founders = bundle_from_block(input.genesis).ok();
    let orgs = founders.iter().filter_map(Bundle::orderer).flat_map(|one| one.orgs.values());
    let roots = orgs.flat_map(|one| [one.org.tls_root_certs(), one.org.tls_intermediate_certs()]);
    let roots = roots.flatten().filter_map(|pem| Certificate::from_channel_pem(pem).ok());
    access.asking_elsewhere(asking, roots.collect())
}

/// Joins the peers here to a channel that another owner orders and manages. With a `successor`, the
/// orderers here first give the channel to that one.
///
/// # Errors
/// As [`super::converge`].
pub async fn follow(
    access: &Access,
    input: &ChannelInput<'_>,
    successor: Option<&Successor>,
) -> Result<ChannelOutcome, LedgerError> {
    let member = input.signers.iter().find(|name| *name != input.ordering);
    let access = access.asking_elsewhere(member.map_or(input.ordering, String::as_str), Vec::new());
    let mut run = Run::start(&access, *input).await?;
    let config = match run.current.as_ref().map(|current| current.bundle.clone()) {
        None => {
            let why = run.seen.orderers.values().find_map(|facts| facts.problem.as_deref());
            let why = why.unwrap_or("none has the channel");
            let message = format!("no orderer returns the config, which only members get: {why}");
            ConfigState::Waiting(Waiting::new("OrderersNotReady", message))
        }
        Some(bundle) => match successor.map(|to| succession::hand_over(&bundle, to)).transpose()? {
            Some(Some(next)) => {
                match run.send_config(&bundle, &next, "Handed the ordering over").await? {
                    Progress::Settled(state) => state,
                    Progress::Changed => membership(&bundle, input.desired),
                }
            }
            _ => membership(&bundle, input.desired),
        },
    };
    let peers = run.join_peers().await;
    run.outcome(config, peers)
}

/// Whether the config has the members as they are known here.
fn membership(bundle: &Bundle, desired: &DesiredChannel) -> ConfigState {
    let differs = desired.members.iter().find_map(|(msp_id, member)| {
        match bundle.application().and_then(|application| application.org_of(msp_id)) {
            None => Some(Waiting::new(
                "NotAMember",
                format!("the config does not have {msp_id}: those who manage the channel add members"),
            )),
            Some(found) if found.org.msp != member.msp => Some(Waiting::new(
                "BundleOutdated",
                format!("the config has another MSP of {msp_id}: those who manage the channel need its bundle"),
            )),
            Some(_) => None,
        }
    });
    differs.map_or(ConfigState::InSync, ConfigState::Waiting)
}
