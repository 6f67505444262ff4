//! A config update that several owners sign: read against the channel's config, and sent once its
//! signatures suffice.

use futures::future::join_all;
use prost::Message as _;
use weft_client::ClientError;
use weft_config::Bundle;
use weft_model::NodeKind;
use weft_model::text::report;
use weft_plan::signatures::{SignedUpdate, Verdict};
use weft_plan::{PlanError, changes};
use weft_protos::common::ConfigUpdate;
use weft_types::ChannelId;

use crate::LedgerError;
use crate::access::{Access, ELSEWHERE};
use crate::channel::{config_orderers, read_config, read_later};
use crate::node_ref::NodeRef;

/// What has become of an update.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpdateState {
    /// The config has all of it.
    Applied,
    /// It does not fit the config, and no signature helps; why.
    Unfit(String),
    /// It fits.
    Open {
        /// What it changes, in words.
        changes: Vec<String>,
        /// MSP ids of those who have signed.
        signed: Vec<String>,
        /// MSP ids of those whose signature can help; `None` once it was sent.
        missing: Option<Vec<String>>,
    },
}

/// Checks an update, and sends it if it has enough signatures. `sender` is the organization whose
/// administrator asks and sends; that approves nothing. The config of one of the `nodes`, which may be
/// peers, names further orderers.
///
/// # Errors
/// [`LedgerError::Node`] when no node returns the config, or no orderer takes the update.
pub async fn advance(
    access: &Access,
    (nodes, sender): (&[NodeRef], &str),
    channel: &ChannelId,
    signed: SignedUpdate,
) -> Result<UpdateState, LedgerError> {
    let access = &access.asking_elsewhere(sender, Vec::new());
    let admin = access.admin(sender);
    let admin = admin.ok_or_else(|| PlanError::NoAdmin { organization: sender.to_owned() })?;
    let Ok(update) = ConfigUpdate::decode(signed.update.clone()) else {
        return Ok(UpdateState::Unfit("it is no config update".to_owned()));
    };
    let known = known_config(access, nodes, channel).await;
    let mut bundle = known.map_err(LedgerError::node(format!("read the config of {channel}")))?;
    let access = &access.trusting(sender, &bundle);
    let orderers = orderers_of(access, nodes, &bundle);
    // The update may be for a config that the nodes here have yet to receive.
    if bundle.preview(&update).is_err() && !changes::is_applied(&update, bundle.config()) {
        let asked: Vec<&NodeRef> = orderers.iter().collect();
        if let Some(later) = read_later(access, &asked, &bundle).await {
            bundle = later.bundle;
        }
    }
    let changes = changes::describe(channel, &update, Some(bundle.config()));
    let signers = signed.signers(&bundle, access.now()).into_iter().collect();
    let missing = match signed.check(&bundle, &admin.signer, access.now()) {
        Err(PlanError::Update { .. }) if changes::is_applied(&update, bundle.config()) => {
            return Ok(UpdateState::Applied);
        }
        Err(error @ PlanError::Update { .. }) => return Ok(UpdateState::Unfit(report(&error))),
        Err(error) => return Err(error.into()),
        Ok(Verdict::Missing(needed)) => Some(needed.missing),
        Ok(Verdict::Enough(envelope)) => {
            // To all: a leader that lies could hold it back, and only the first copy fits the config.
            let send = orderers.iter().map(|node| {
                let call = async { access.node_as(node, sender)?.broadcast(&envelope).await };
                access.within_ordering(node, "a config update", call)
            });
            let answer = join_all(send).await.into_iter().reduce(Result::or);
            answer.transpose().map_err(LedgerError::node("send the update"))?;
            None
        }
    };
    Ok(UpdateState::Open { changes, signed: signers, missing })
}

/// The config of the nodes here, which have validated it. Without one, the other nodes' config.
async fn known_config(
    access: &Access,
    nodes: &[NodeRef],
    channel: &ChannelId,
) -> Result<Bundle, ClientError> {
    let (here, others): (Vec<&NodeRef>, Vec<&NodeRef>) =
        nodes.iter().partition(|node| node.organization != ELSEWHERE);
    match read_config(access, &here, channel).await {
        Err(_) if !others.is_empty() => Ok(read_config(access, &others, channel).await?.bundle),
        read => Ok(read?.bundle),
    }
}

/// The orderers among these nodes, and the others that a config names.
fn orderers_of(access: &Access, nodes: &[NodeRef], bundle: &Bundle) -> Vec<NodeRef> {
    let given = nodes.iter().filter(|node| node.kind == NodeKind::Orderer);
    let mut orderers: Vec<NodeRef> = given.cloned().collect();
    for named in config_orderers(access, bundle) {
        if orderers.iter().all(|orderer| orderer.endpoint != named.endpoint) {
            orderers.push(named);
        }
    }
    orderers
}
