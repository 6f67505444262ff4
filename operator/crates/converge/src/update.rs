//! A config update that several owners sign: read against the channel's config, and sent once its
//! signatures suffice.

use futures::future::join_all;
use prost::Message as _;
use weft_model::text::report;
use weft_plan::signatures::{SignedUpdate, Verdict};
use weft_plan::{PlanError, changes};
use weft_protos::common::ConfigUpdate;
use weft_rpc::clock::now;
use weft_types::ChannelId;

use crate::LedgerError;
use crate::access::{Access, NodeRef};
use crate::channel::read_config;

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
/// administrator asks and sends; that approves nothing.
///
/// # Errors
/// [`LedgerError::Node`] when no orderer returns the config, or takes the update.
pub async fn advance(
    access: &Access,
    (orderers, sender): (&[NodeRef], &str),
    channel: &ChannelId,
    signed: SignedUpdate,
) -> Result<UpdateState, LedgerError> {
    let access = &access.asking_elsewhere(sender, Vec::new());
    let admin = access.admin(sender);
    let admin = admin.ok_or_else(|| PlanError::NoAdmin { organization: sender.to_owned() })?;
    let Ok(update) = ConfigUpdate::decode(signed.update.clone()) else {
        return Ok(UpdateState::Unfit("it is no config update".to_owned()));
    };
    let current = read_config(access, &Vec::from_iter(orderers), channel).await;
    let bundle =
        current.map_err(LedgerError::node(format!("read the config of {channel}")))?.bundle;
    let changes = changes::describe(channel, &update, Some(bundle.config()));
    let signers = signed.signers(&bundle, now()).into_iter().collect();
    let missing = match signed.check(&bundle, &admin.signer, now()) {
        Err(PlanError::Update { .. }) if changes::is_applied(&update, bundle.config()) => {
            return Ok(UpdateState::Applied);
        }
        Err(error @ PlanError::Update { .. }) => return Ok(UpdateState::Unfit(report(&error))),
        Err(error) => return Err(error.into()),
        Ok(Verdict::Missing(needed)) => Some(needed.missing),
        Ok(Verdict::Enough(envelope)) => {
            // To all: a leader that lies could hold it back, and only the first copy fits the config.
            let send = orderers.iter().map(|node| {
                let call =
                    async { access.orderer(node, sender)?.broadcast(*envelope.clone()).await };
                access.within_ordering(node, "a config update", call)
            });
            let answer = join_all(send).await.into_iter().reduce(Result::or);
            answer.transpose().map_err(LedgerError::node("send the update"))?;
            None
        }
    };
    Ok(UpdateState::Open { changes, signed: signers, missing })
}
