//! How a gateway and other peers' endorsers speak of turns. Fabric's peers ignore the headers, and
//! its gateways send none.

use tonic::Request;
use weft_endorsing::schedule::GatewayId;

/// The gateway's number, decimal: the proposal is to become a transaction.
const GATEWAY: &str = "weft-gateway";
/// The gateway would rather hear of a collision than get an endorsement.
const CAN_WAIT: &str = "weft-can-wait";

/// A gateway that holds a claim for its proposal.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sender {
    pub gateway: GatewayId,
    pub can_wait: bool,
}

impl Sender {
    pub fn of<T>(request: &Request<T>) -> Option<Self> {
        let gateway = request.metadata().get(GATEWAY)?.to_str().ok()?.parse().ok()?;
        Some(Self { gateway, can_wait: request.metadata().contains_key(CAN_WAIT) })
    }

    pub fn add_to<T>(self, request: &mut Request<T>) {
        request.metadata_mut().insert(GATEWAY, self.gateway.into());
        if self.can_wait {
            request.metadata_mut().insert(CAN_WAIT, 1_u16.into());
        }
    }
}
