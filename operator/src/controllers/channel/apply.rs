//! Apply: the genesis block, joins and the config updates that are possible now.

use std::collections::{BTreeMap, BTreeSet};

use weft_api::{Channel, LedgerMember};
use weft_converge::channel::{self as ledger, ChannelInput, ChannelOutcome};
use weft_converge::holdings;
use weft_model::Network;
use weft_model::channel_config::DesiredChannel;
use weft_model::pki::fingerprint;
use weft_model::text::report;
use weft_objects::conditions::{Finding, kind};
use weft_types::MspId;

use super::dereference::Found;
use super::plan::Planned;
use super::{genesis, leavers, signatures};
use crate::apply::Refusals;
use crate::controllers::context::Context;
use crate::controllers::error::ReconcileError;
use crate::controllers::report::{record_of, refusals, status_of};
use crate::controllers::update;
use crate::events::Note;

/// What was found and done on the ledger.
pub(super) struct Applied {
    /// The state of the channel.
    pub outcome: ChannelOutcome,
    /// What each node lacks of it, if anything.
    pub lacks: BTreeMap<String, String>,
    /// Hash of the genesis block's header, hexadecimal.
    pub genesis_hash: String,
    /// Fingerprint of the TLS certificate of each orderer: what the config pins once it is in sync.
    pub certificates: BTreeMap<String, String>,
    /// What the channel should be.
    pub desired: DesiredChannel,
    /// MSP ids of the organizations whose administrators are here.
    pub signers: BTreeSet<MspId>,
    /// The members here that the config on the ledger has.
    pub organizations: Vec<LedgerMember>,
    /// What was done with the genesis block, for Events.
    pub note: Option<Note>,
    /// What the API server has refused.
    pub refused: Option<Finding>,
}

/// Applies what is possible now; the condition says what is missing.
pub(super) async fn apply(
    context: &Context,
    object: &Channel,
    network: &Network,
    planned: &Planned,
    found: &Found,
) -> Result<Result<Applied, Finding>, ReconcileError> {
    let genesis = match genesis::ensure(context, object, planned, found).await? {
        Ok(genesis) => genesis,
        Err(finding) => return Ok(Err(finding)),
    };
    let record = record_of(context, object);
    let collected = update::collected(context, object).await?;
    let input = ChannelInput {
        desired: &planned.desired,
        genesis: &genesis.block,
        orderers: &found.orderer_refs,
        peers: &found.peer_refs,
        snapshot_joins: &network.snapshot_joins(),
        ordering: &planned.ordering,
        signers: &planned.signers,
        known_height: known_height(object),
        never_created: planned.desired.sharing.is_founder() && never_created(object, &genesis),
        record: record.as_ref(),
        successor: planned.successor.as_ref(),
    };
    let mut outcome = match ledger::converge_with(&found.access, &input, &collected).await {
        Ok(outcome) => outcome,
        Err(error) => {
            return Ok(Err(Finding::no(kind::CONFIG, "OrderersUnreachable", report(&error))));
        }
    };
    // Before any step that can fail: the ledger may have changed by this record.
    context.stores.records.keep(context.key(object), outcome.record.as_ref());
    let organizations = if outcome.is_excluded() {
        // Nobody hears this owner any more.
        outcome.proposed = Some(BTreeMap::new());
        Vec::new()
    } else {
        leavers::record(context, object, network, &outcome.members)
    };
    let mut all_refusals = Refusals::default();
    let proposed = outcome.proposed.as_ref();
    all_refusals.pass(signatures::publish(context, object, &mut outcome.config, proposed).await)?;
    let nodes = [input.orderers, input.peers].concat();
    let channel = planned.desired.id.as_str();
    let lacks = holdings::summaries(&found.access, &nodes, &outcome.observation, channel).await;
    let certificates = found.orderers.iter();
    Ok(Ok(Applied {
        organizations,
        desired: planned.desired.clone(),
        signers: signers(planned, found),
        outcome,
        lacks,
        genesis_hash: genesis.hash,
        certificates: certificates
            .map(|orderer| (orderer.node.name.clone(), fingerprint(&orderer.tls)))
            .collect(),
        note: genesis.note,
        refused: refusals(all_refusals)?,
    }))
}

fn signers(planned: &Planned, found: &Found) -> BTreeSet<MspId> {
    planned.signers.iter().filter_map(|name| found.access.msp_id(name)).cloned().collect()
}

/// The greatest height that was ever reported: a channel that had blocks is never started again.
fn known_height(object: &Channel) -> u64 {
    let status = status_of(object);
    let heights = status.orderer_heights.into_values().chain(status.peer_heights.into_values());
    heights.chain(status.height).max().unwrap_or(0)
}

/// Whether the channel has its genesis block from this operator, and no node ever had the channel. A
/// genesis block that is older than this object, as in a restored namespace, proves nothing.
fn never_created(object: &Channel, genesis: &genesis::Genesis) -> bool {
    let recorded = status_of(object).genesis_hash.is_some();
    known_height(object) == 0 && (recorded || genesis.is_new)
}
