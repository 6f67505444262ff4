//! The first call of a contract that requires one.

use std::time::Duration;

use tokio::time::timeout;
use weft_client::{Call, Cause, ClientError, Peer};
use weft_model as model;
use weft_model::text::report;
use weft_plan::Waiting;
use weft_types::ChannelId;

use super::access::Access;
use super::chaincode::{ChaincodeInput, ChaincodeOutcome, ChaincodeState};

/// Longest time for the call: a contract may fill its ledger, for which peers give it 30 s by default.
const PATIENCE: Duration = Duration::from_secs(60);

/// Makes the first call that the manifest names, unless it was made for this version; whether it did.
/// The chaincode's definition is committed, and `peer` knows its endorsers. `delay` is
/// [`Access::delay`].
///
/// # Errors
/// [`ClientError`] with the contract's or a node's message.
pub async fn initialize(
    peer: &Peer,
    channel: &ChannelId,
    chaincode: &model::Chaincode,
    delay: Duration,
) -> Result<bool, ClientError> {
    let [function, args @ ..] = chaincode.init.as_slice() else { return Ok(false) };
    let call = Call { is_init: true, ..Call::new(&chaincode.name, function, args) };
    let patience = PATIENCE.saturating_add(delay);
    match timeout(patience, peer.gateway(channel).submit(call)).await {
        Ok(Ok(_)) => Ok(true),
        Ok(Err(error)) if error.cause() == Cause::AlreadyInitialized => Ok(false),
        Ok(Err(error)) => Err(error),
        Err(_) => Err(ClientError::Timeout {
            node: peer.address().to_owned(),
            what: "the contract's first call",
            seconds: patience.as_secs(),
        }),
    }
}

/// Makes the first call of a chaincode that was found ready, and adds to the outcome what came of it.
pub async fn complete(access: &Access, input: &ChaincodeInput<'_>, outcome: &mut ChaincodeOutcome) {
    let (true, Some(node)) = (outcome.state == ChaincodeState::Ready, input.peers.first()) else {
        return;
    };
    let model::Chaincode { name, version, .. } = input.chaincode;
    let called = match access.peer(node) {
        Ok(peer) => initialize(&peer, input.channel, input.chaincode, access.delay()).await,
        Err(error) => Err(error),
    };
    match called {
        Ok(true) => outcome.did.push(format!("Initialized {name} {version}")),
        Ok(false) => {}
        Err(error) => {
            let message = format!("the first call of {name} fails: {}", report(&error));
            outcome.state = ChaincodeState::Waiting(Waiting::new("InitFailed", message));
        }
    }
}
