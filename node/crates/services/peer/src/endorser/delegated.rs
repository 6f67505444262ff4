//! Proposals that a busy gateway of this organization delegates to this peer.
//!
//! The gateway could have run such a proposal itself, so the answer must be as good as its own. This
//! peer declines if it lacks a block that the gateway has, or anything that the contract asked for. It
//! also declines a simulation that writes private values, because the gateway may yet discard it.
//! Otherwise the answer has a [`Receipt`]. Fabric's peers and earlier releases send none.

use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::timeout;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response};
use weft_committer::Channel;

use super::admission::Admitted;
use super::seen;
use super::simulation::Run;

/// In a request; its value is [`TAKES_TURN`] or [`TAKES_NO_TURN`].
const DELEGATED: &str = "weft-delegated";
const TAKES_TURN: &str = "turn";
const TAKES_NO_TURN: &str = "no-turn";
/// In a response: [`Receipt::height`], decimal.
const HEIGHT: &str = "weft-answer-height";
/// In a response, if [`Receipt::is_repeatable`].
const REPEATABLE: &str = "weft-repeatable";
/// Longest wait for the gateway's blocks.
const CATCH_UP: Duration = Duration::from_millis(100);

/// A peer's word that its answer is as good as the gateway's own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Receipt {
    /// The simulation has seen at most so many blocks.
    pub height: u64,
    /// Whether the call takes a turn, and its contracts can run it again.
    pub is_repeatable: bool,
}

impl Receipt {
    pub fn of<T>(response: &Response<T>) -> Option<Self> {
        let height = response.metadata().get(HEIGHT)?.to_str().ok()?.parse().ok()?;
        Some(Self { height, is_repeatable: response.metadata().contains_key(REPEATABLE) })
    }
}

/// Marks a proposal as delegated.
pub(crate) fn mark<T>(request: &mut Request<T>, takes_turn: bool) {
    let value = if takes_turn { TAKES_TURN } else { TAKES_NO_TURN };
    request.metadata_mut().insert(DELEGATED, MetadataValue::from_static(value));
}

/// A delegated proposal at the peer that runs it.
pub(super) struct Delegation {
    takes_turn: bool,
    receipt: OnceLock<Receipt>,
}

impl Delegation {
    pub fn of<T>(request: &Request<T>) -> Option<Self> {
        let takes_turn = request.metadata().get(DELEGATED)? == TAKES_TURN;
        Some(Self { takes_turn, receipt: OnceLock::new() })
    }

    /// Whether the channel has the gateway's blocks, after a short wait.
    pub async fn catches_up(channel: &Channel, height: u64) -> bool {
        let _ = timeout(CATCH_UP, seen::reach(channel, height)).await;
        channel.height() >= height
    }

    /// Whether a simulation may be answered.
    pub async fn accepts(&self, admitted: &Admitted, run: &Run) -> bool {
        let Some(channel) = &admitted.channel else { return false };
        if run.results.private.is_some() || admitted.has_lacked.load(Ordering::Relaxed) {
            return false;
        }
        let height = channel.ledger().height();
        let is_repeatable = self.takes_turn && run.streams.allow_repeats().await;
        self.receipt.set(Receipt { height, is_repeatable }).is_ok()
    }

    pub fn add_receipt<T>(&self, response: &mut Response<T>) {
        let Some(receipt) = self.receipt.get() else { return };
        response.metadata_mut().insert(HEIGHT, receipt.height.into());
        if receipt.is_repeatable {
            response.metadata_mut().insert(REPEATABLE, 1_u16.into());
        }
    }
}
