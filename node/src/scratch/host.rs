//! What a contract finds in place of a peer during a replay.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use weft_protos::peer::{ChaincodeInput, Response, SignedProposal};
use weft_replay::Reason;
use weft_runtime::{BlockingState, CollectionAccess, Host, HostError, StateAccess, Target};

use super::contracts::Contracts;

/// The [`Host`] of one run. It checks no access: the transaction has had it.
pub(super) struct ReplayHost<'a> {
    contracts: &'a Contracts,
    channel: &'a str,
    lacks: OnceLock<Reason>,
    has_used_collection: AtomicBool,
}

impl<'a> ReplayHost<'a> {
    pub(super) fn new(contracts: &'a Contracts, channel: &'a str) -> Self {
        Self { contracts, channel, lacks: OnceLock::new(), has_used_collection: false.into() }
    }

    /// The first contract or channel that the run called in vain.
    pub(super) fn lacks(&self) -> Option<Reason> {
        self.lacks.get().copied()
    }

    pub(super) fn has_used_collection(&self) -> bool {
        self.has_used_collection.load(Ordering::Relaxed)
    }

    fn lack(&self, reason: Reason, name: &str) -> HostError {
        self.lacks.get_or_init(|| reason);
        HostError::new(format!("this replay does not have {name:?}"))
    }
}

#[tonic::async_trait]
impl Host for ReplayHost<'_> {
    fn resolve(
        &self,
        _channel: &str,
        chaincode: &str,
        is_init: bool,
        _state: &mut dyn StateAccess,
    ) -> Result<Target, HostError> {
        let found = self.contracts.package_id(chaincode);
        let package_id = found.ok_or_else(|| self.lack(Reason::OtherContract, chaincode))?;
        Ok(Target::Contract { package_id: package_id.to_owned(), init: is_init })
    }

    fn check_call(
        &self,
        channel: &str,
        _chaincode: &str,
        _proposal: Option<&SignedProposal>,
    ) -> Result<(), HostError> {
        if channel == self.channel { Ok(()) } else { Err(self.lack(Reason::OtherChannel, channel)) }
    }

    fn is_system(&self, _chaincode: &str) -> bool {
        false
    }

    fn open_state(&self, channel: &str, _tx_id: &str) -> Result<Box<BlockingState>, HostError> {
        Err(self.lack(Reason::OtherChannel, channel))
    }

    async fn invoke_system(
        &self,
        _channel: &str,
        _tx_id: &str,
        chaincode: &str,
        _input: &ChaincodeInput,
        _proposal: Option<&SignedProposal>,
        _state: &mut BlockingState,
    ) -> Result<Response, HostError> {
        Err(self.lack(Reason::OtherContract, chaincode))
    }

    fn key_level_endorsement(&self, _channel: &str) -> bool {
        true
    }

    fn purges_private_data(&self, _channel: &str) -> bool {
        true
    }

    /// Every collection exists, because the new version's definition may add some.
    fn collection(
        &self,
        _channel: &str,
        _chaincode: &str,
        _collection: &str,
        _state: &mut dyn StateAccess,
    ) -> Result<Option<CollectionAccess>, HostError> {
        self.has_used_collection.store(true, Ordering::Relaxed);
        Ok(Some(CollectionAccess { may_read: true, may_write: true, held: true }))
    }
}
