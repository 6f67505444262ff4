//! The peer as the runtime sees it while it executes a proposal.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use weft_blocking::Blocking;
use weft_committer::Channel;
use weft_endorsing::acl::PEER_CHAINCODE_TO_CHAINCODE;
use weft_endorsing::lifecycle::{Endorsable, development_id};
use weft_endorsing::{listed, syscc};
use weft_ledger::state::StateReader;
use weft_protos::cause::Cause;
use weft_protos::peer::{ChaincodeInput, Response, SignedProposal};
use weft_runtime::{
    BlockingState, CollectionAccess, Host, HostError, LedgerState, StateAccess, Target,
};
use weft_validation::lifecycle::layout::{self, NAMESPACES, SEQUENCE};
use weft_validation::lifecycle::state::{AccessError, ReadState};
use weft_validation::lifecycle::{
    Definition, DefinitionError, IMPLICIT_COLLECTION, INITIALIZED, NAMESPACE,
};
use weft_validation::{Collection, collection};

use super::admission::Admitted;
use super::error::EndorserError;
use super::error::ResolveError;
use super::parts::EndorserParts;
use super::results::ResultMemory;
use crate::syscc::SystemCall;

/// The [`Host`] of one proposal.
pub(super) struct ProposalHost<'a> {
    parts: &'a EndorserParts,
    admitted: &'a Admitted,
    memory: &'a ResultMemory<'a>,
    /// The proposal's own chaincode.
    first: Option<Arc<Endorsable>>,
}

impl<'a> ProposalHost<'a> {
    pub(super) fn new(
        parts: &'a EndorserParts,
        admitted: &'a Admitted,
        memory: &'a ResultMemory<'a>,
    ) -> Self {
        Self { parts, admitted, memory, first: None }
    }

    /// Resolves the proposal's own chaincode, and keeps the result for the call itself.
    pub(super) fn look_up_first(
        &mut self,
        state: &mut LedgerState,
    ) -> Result<Arc<Endorsable>, ResolveError> {
        let (channel, chaincode) = (self.admitted.channel_id(), &self.admitted.proposal.chaincode);
        let channel = self.channel(channel)?;
        // One snapshot for all reads, so that the definition cannot change in between.
        let snapshot = state.simulator().state().clone();
        let found = self.find(&channel, chaincode, state, &snapshot)?;
        self.first = Some(Arc::clone(&found));
        Ok(found)
    }

    fn channel(&self, id: &str) -> Result<Arc<Channel>, ResolveError> {
        match &self.admitted.channel {
            Some(channel) if channel.id().as_str() == id => Ok(Arc::clone(channel)),
            _ => {
                let found = self.parts.channels.get_str(id);
                found.ok_or_else(|| ResolveError::UnknownChannel(id.to_owned()))
            }
        }
    }

    /// Resolves a chaincode.
    fn look_up(
        &self,
        channel: &str,
        chaincode: &str,
        state: &mut dyn StateAccess,
    ) -> Result<Arc<Endorsable>, ResolveError> {
        let proposed = &self.admitted.proposal.chaincode;
        if let Some(first) = &self.first
            && chaincode == proposed
            && channel == self.admitted.channel_id()
        {
            return Ok(Arc::clone(first));
        }
        let channel = self.channel(channel)?;
        let newest = channel.ledger().state();
        self.find(&channel, chaincode, state, &newest)
    }

    /// Resolves a chaincode as of `snapshot`. The read of its definition is recorded in `state`, so that
    /// the transaction becomes invalid if the definition changes before the commit.
    fn find(
        &self,
        channel: &Channel,
        chaincode: &str,
        state: &mut dyn StateAccess,
        snapshot: &dyn StateReader,
    ) -> Result<Arc<Endorsable>, ResolveError> {
        let mut lifecycle = Recorded(state);
        let sequence = layout::read_number(&mut lifecycle, NAMESPACES, chaincode, SEQUENCE)
            .map_err(|source| ResolveError::Sequence { chaincode: chaincode.to_owned(), source })?;
        let found = self.parts.sources.endorsable(channel.id(), snapshot, chaincode, sequence);
        found.map_err(ResolveError::Sources)
    }

    /// Whether the channel's application group has one of these capabilities.
    fn has_capability(&self, channel: &str, names: &[&str]) -> bool {
        self.channel(channel).is_ok_and(|channel| {
            let bundle = channel.bundle();
            bundle.application().is_some_and(|application| {
                names.iter().any(|name| application.capabilities.has(name))
            })
        })
    }

    /// The access of the proposal's creator to a collection, and whether this peer holds it: both by the
    /// collection's policy and the channel's MSPs.
    fn access(
        &self,
        channel: &Channel,
        chaincode: &str,
        collection: &Collection,
    ) -> CollectionAccess {
        let bundle = channel.bundle();
        let own = self.parts.identity.current().authenticated();
        let held = collection.admits(bundle.msps(), &own);
        // An implicit collection has no definition, so the peers that hold its values decide.
        let open = &self.parts.open_implicit_collections;
        let is_closed_implicit = held
            && collection.name.starts_with(IMPLICIT_COLLECTION)
            && !listed::has_chaincode(open, channel.id().as_str(), chaincode);
        let member_only_read = collection.member_only_read || is_closed_implicit;
        let is_member = (member_only_read || collection.member_only_write)
            && collection.admits(bundle.msps(), &self.admitted.creator);
        CollectionAccess {
            may_read: is_member || !member_only_read,
            may_write: is_member || !collection.member_only_write,
            held,
        }
    }

    fn target(
        &self,
        channel: &str,
        chaincode: &str,
        is_init: bool,
        state: &mut dyn StateAccess,
    ) -> Result<Target, ResolveError> {
        let found = self.look_up(channel, chaincode, state)?;
        check_init(chaincode, &found, is_init, state)?;
        // A program under development replaces the package, which may be installed as well.
        let developed = development_id(chaincode, &found.version);
        let package_id = match self.parts.runtime.is_developed(&developed) {
            true => developed,
            false => found.package_id.clone(),
        };
        Ok(Target::Contract { package_id, init: is_init })
    }
}

/// Checks that a required initialization is the first call of a version, and the only one.
fn check_init(
    chaincode: &str,
    found: &Endorsable,
    is_init: bool,
    state: &mut dyn StateAccess,
) -> Result<(), ResolveError> {
    let name = || chaincode.to_owned();
    if !found.init_required {
        return if is_init { Err(ResolveError::NoInit(name())) } else { Ok(()) };
    }
    let done = state.get_state(chaincode, INITIALIZED).map_err(ResolveError::Initialized)?;
    let done = done.is_some_and(|version| version == found.version.as_bytes());
    match (is_init, done) {
        (true, true) => Err(ResolveError::AlreadyInitialized(name())),
        (false, false) => Err(ResolveError::NotInitialized(name())),
        (false, true) => Ok(()),
        (true, false) => {
            let version = Bytes::copy_from_slice(found.version.as_bytes());
            state.put_state(chaincode, INITIALIZED, version).map_err(ResolveError::Initialize)
        }
    }
}

/// The state of `_lifecycle` in a contract's simulation, which records reads.
struct Recorded<'a>(&'a mut dyn StateAccess);

impl ReadState for Recorded<'_> {
    fn read(&mut self, key: &str) -> Result<Option<Bytes>, AccessError> {
        self.0.get_state(NAMESPACE, key).map_err(|error| AccessError::Contract(error.into()))
    }
}

#[async_trait]
impl Host for ProposalHost<'_> {
    fn resolve(
        &self,
        channel: &str,
        chaincode: &str,
        is_init: bool,
        state: &mut dyn StateAccess,
    ) -> Result<Target, HostError> {
        if syscc::is_system(chaincode) {
            return Ok(Target::System);
        }
        let refusal = |cause, error: &ResolveError| HostError { cause, message: error.to_string() };
        self.target(channel, chaincode, is_init, state).map_err(|source| match source {
            // Fabric's texts: those of initialization have no prefix.
            ResolveError::NoInit(_) => refusal(Cause::Invalid, &source),
            ResolveError::AlreadyInitialized(_) => refusal(Cause::AlreadyInitialized, &source),
            ResolveError::NotInitialized(_) => refusal(Cause::NotInitialized, &source),
            ResolveError::Initialized(_) | ResolveError::Initialize(_) => {
                HostError::new(source.to_string())
            }
            source => HostError::new(format!(
                "[channel {channel}] failed to get chaincode container info for {chaincode}: {source}"
            )),
        })
    }

    fn check_call(
        &self,
        channel: &str,
        _chaincode: &str,
        _proposal: Option<&SignedProposal>,
    ) -> Result<(), HostError> {
        let channel = self.channel(channel).map_err(|e| HostError::new(e.to_string()))?;
        let bundle = channel.bundle();
        let (acl, creator, now) = (&self.parts.acl, &self.admitted.creator, self.admitted.now);
        let allowed = acl.check_authenticated(&bundle, PEER_CHAINCODE_TO_CHAINCODE, creator, now);
        allowed.map_err(|denied| HostError { cause: Cause::Denied, message: denied.to_string() })
    }

    fn hold(&self, bytes: usize) -> Result<(), HostError> {
        let held = self.memory.add(bytes);
        held.map_err(|exhausted| HostError::new(EndorserError::NoMemory(exhausted).to_string()))
    }

    fn is_system(&self, chaincode: &str) -> bool {
        syscc::is_system(chaincode)
    }

    fn open_state(&self, channel: &str, tx_id: &str) -> Result<Box<BlockingState>, HostError> {
        let channel = self.channel(channel).map_err(|e| HostError::new(e.to_string()))?;
        if let Some(fork) = channel.fork() {
            return Err(HostError::new(format!("failed to read channel {}: {fork}", channel.id())));
        }
        if let Some(refusal) = channel.relation().exclusion() {
            let id = channel.id();
            return Err(HostError::new(format!("failed to read channel {id}: {refusal}")));
        }
        if let Some(rewound) = channel.rewound() {
            let id = channel.id();
            return Err(HostError::new(format!("failed to read channel {id}: {rewound}")));
        }
        let ledger = Arc::clone(channel.ledger());
        let state = LedgerState::new(ledger, tx_id, self.parts.keeps_history);
        let state = state.noting_lacks(Arc::clone(&self.admitted.has_lacked));
        Ok(Box::new(Blocking::new(state)))
    }

    async fn invoke_system(
        &self,
        channel: &str,
        _tx_id: &str,
        chaincode: &str,
        input: &ChaincodeInput,
        _proposal: Option<&SignedProposal>,
        state: &mut BlockingState,
    ) -> Result<Response, HostError> {
        let bundle = self.channel(channel).map_err(|e| HostError::new(e.to_string()))?.bundle();
        let call = SystemCall {
            chaincode,
            args: &input.args,
            channel: Some(&bundle),
            creator: &self.admitted.creator,
            now: self.admitted.now,
        };
        let proposed = &self.admitted.proposal.chaincode;
        Ok(self.parts.system.invoke_by_contract(call, proposed, state).await.response)
    }

    fn key_level_endorsement(&self, channel: &str) -> bool {
        self.has_capability(channel, &["V1_3", "V1_4_2", "V2_0", "V2_5"])
    }

    fn purges_private_data(&self, channel: &str) -> bool {
        self.has_capability(channel, &["V2_5"])
    }

    fn collection(
        &self,
        channel: &str,
        chaincode: &str,
        collection: &str,
        state: &mut dyn StateAccess,
    ) -> Result<Option<CollectionAccess>, HostError> {
        let channel = self.channel(channel).map_err(|e| HostError::new(e.to_string()))?;
        let definition = Definition::read(&mut Recorded(state), chaincode).map_err(|source| {
            let name = chaincode.to_owned();
            HostError::new(DefinitionError::Layout { name, source }.to_string())
        })?;
        let found =
            definition.and_then(|found| collection::find_in(&found, &channel.bundle(), collection));
        Ok(found.map(|found| self.access(&channel, chaincode, &found)))
    }
}
