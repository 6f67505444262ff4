//! A chaincode's definition: approved and committed by the operator's rules. On a shared channel it may
//! wait for other owners. Its packages then wait with it, and the earlier ones keep serving.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::sleep;
use weft_converge::chaincode::{ChaincodeInput, ChaincodeOutcome, ChaincodeState, STRANGERS};
use weft_converge::{Access, NodeRef, init};
use weft_model::text::report;
use weft_model::{Chaincode, Channel, NodeKind, Program};
use weft_plan::Waiting;
use weft_types::MspId;

use super::chaincodes::{ChaincodeChanges, Move, Service, packages_of};
use super::error::LocalError;
use super::nodes::node_ref;
use super::owners::is_shared;
use super::records::RecordFile;
use super::runner::Runner;
use super::shared_channels::PAUSE;
use super::standing::{ChannelFacts, InForce, chaincode_notes};
use super::state::replacement_key;
use super::wait::Patience;

/// How long a definition may take for one step towards what it should be.
const PATIENCE: Duration = Duration::from_secs(60);
/// Time for peers to learn of each other and of each other's chaincodes.
const ENDORSERS_PATIENCE: Duration = Duration::from_secs(10);

impl Runner {
    /// Has the package installed and the definition approved and committed, as far as that is up to
    /// this owner.
    pub(super) async fn define(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        services: &[Service],
        facts: ChannelFacts,
        mut changes: ChaincodeChanges,
    ) -> Result<(ChaincodeChanges, InForce), LocalError> {
        let failed = |what| LocalError::Chaincode { chaincode: chaincode.name.clone(), what };
        if self.channel_peers(channel).is_empty() {
            return Err(failed("no member of its channel has a peer to run it on".to_owned()));
        }
        if !facts.serves {
            return Ok((changes, InForce::No));
        }
        let access = self.ledger_access();
        let has_others = is_shared(&self.layout, channel);
        let mut patience = Patience::new(PATIENCE + 3 * access.delay());
        let mut endorsers_patience = Patience::new(ENDORSERS_PATIENCE);
        if has_others && (facts.is_stalled || self.takes_turns) {
            patience = Patience::new(Duration::ZERO);
            endorsers_patience = Patience::new(Duration::ZERO);
        } else if has_others {
            patience = self.brief_patience();
        }
        let outcome = loop {
            let found = self.converge_chaincode(&access, channel, chaincode, services).await;
            let outcome = match found {
                Ok(outcome) => outcome,
                Err(LocalError::Ledger(error)) if error.can_retry() => {
                    if patience.lasts().await {
                        continue;
                    }
                    return Err(failed(report(&error)));
                }
                Err(error) => return Err(error),
            };
            changes.add(&outcome);
            if !outcome.did.is_empty() {
                patience.renew();
                endorsers_patience.renew();
            }
            let tries_again = match &outcome.state {
                ChaincodeState::Waiting(Waiting { reason: STRANGERS, .. }) => {
                    endorsers_patience.lasts().await
                }
                ChaincodeState::Waiting(_) => patience.lasts().await,
                _ => false,
            };
            if !tries_again {
                break outcome;
            }
            if has_others {
                sleep(PAUSE).await;
            }
        };
        if has_others {
            for note in chaincode_notes(&outcome) {
                self.note(&format!("chaincode {}: {}", chaincode.name, note.message));
            }
            return Ok((changes, InForce::of(&outcome.state)));
        }
        match outcome.state {
            ChaincodeState::Ready => {}
            // A member's peers may be down: the others can use it.
            ChaincodeState::Waiting(Waiting { reason: STRANGERS, message }) => {
                self.note(&format!("{}: {message}", chaincode.name));
            }
            ChaincodeState::Waiting(Waiting { message, .. })
            | ChaincodeState::Behind { message, .. }
            | ChaincodeState::NeedsApprovals { message, .. } => return Err(failed(message)),
        }
        Ok((changes, InForce::Yes))
    }

    /// Does what can be done now, and keeps the record of the manifest.
    pub(super) async fn converge_chaincode(
        &self,
        access: &Access,
        channel: &Channel,
        chaincode: &Chaincode,
        services: &[Service],
    ) -> Result<ChaincodeOutcome, LocalError> {
        let mut file = RecordFile::of_chaincode(&self.layout, &channel.id, &chaincode.name)?;
        let peers: Vec<NodeRef> = self.channel_peers(channel).into_iter().map(node_ref).collect();
        let orderers: Vec<NodeRef> = self.nodes_of(NodeKind::Orderer).map(node_ref).collect();
        let members = self.member_ids(channel);
        let packages = packages_of(services);
        let input = ChaincodeInput {
            channel: &channel.id,
            chaincode,
            packages: &packages,
            peers: &peers,
            members: &members,
            orderers: &orderers,
            sharing: &channel.sharing,
            record: file.stored.manifest.as_ref(),
        };
        let outcome = weft_converge::chaincode::converge(access, &input).boxed().await?;
        let mut record = outcome.record.clone();
        // A peer that lags may show an own member that was just removed, as if it were another owner.
        if let Some(record) = &mut record {
            record.shared &= is_shared(&self.layout, channel);
        }
        file.update(|stored| {
            stored.manifest = record;
            stored.code_differs = !outcome.other_code.is_empty();
        })?;
        Ok(outcome)
    }

    /// The MSP ids of a channel's members by the manifest, partners included.
    fn member_ids(&self, channel: &Channel) -> Vec<MspId> {
        let members =
            channel.organizations.iter().filter_map(|name| self.network.organization(name));
        members.map(|member| member.msp_id.clone()).collect()
    }

    /// Whether a service's package is the one that is deployed.
    pub(super) fn has_package(&self, service: &Service) -> bool {
        self.state.packages.get(&service.name) == Some(&service.package.id)
    }

    /// Records which packages are ready to take over. The supervisor approves no others: it builds
    /// and tries nothing itself.
    pub(super) fn record_next(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
        services: &[Service],
    ) -> Result<(), LocalError> {
        let mut next = BTreeMap::new();
        for service in services.iter().filter(|service| !self.has_package(service)) {
            if matches!(chaincode.program, Program::Source(_)) {
                self.store_next_source(channel, chaincode, &service.package)?;
            }
            next.insert(service.name.clone(), service.package.id.clone());
        }
        let mut file = RecordFile::of_chaincode(&self.layout, &channel.id, &chaincode.name)?;
        Ok(file.update(|stored| stored.next_packages = next)?)
    }

    /// Has the packages of a definition that is in force replace the earlier ones.
    pub(super) async fn take_over(
        &mut self,
        channel: &Channel,
        chaincode: &Chaincode,
        services: &[Service],
    ) -> Result<(), LocalError> {
        for service in services {
            if service.next == Move::Replace {
                // It could not run beside the earlier program.
                if !self.state.programs.contains_key(&replacement_key(&service.name))
                    && let Some(program) = self.service_process(channel, chaincode, service)
                {
                    self.start_replacement(chaincode, service, program).await?;
                }
                self.promote(chaincode, service).await?;
            }
            if matches!(chaincode.program, Program::Source(_)) {
                self.record_source(channel, chaincode, &service.package)?;
            }
        }
        self.record_next(channel, chaincode, &[])
    }

    /// Makes the first call of a contract that requires one, unless it was made; whether it did.
    pub(super) async fn initialize(
        &self,
        channel: &Channel,
        chaincode: &Chaincode,
    ) -> Result<bool, LocalError> {
        let Some(node) = self.channel_peers(channel).first().copied() else { return Ok(false) };
        let step = || LocalError::step(format!("make the first call of {}", chaincode.name));
        let peer = self.access.peer(node).map_err(step())?;
        let delay = self.network.ordering.consensus.delay();
        init::initialize(&peer, &channel.id, chaincode, delay).await.map_err(step())
    }
}
