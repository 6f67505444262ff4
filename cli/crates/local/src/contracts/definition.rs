//! A chaincode's definition: approved and committed by the operator's rules. On a shared channel it may
//! wait for other owners. Its packages then wait with it, and the earlier ones keep serving.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::sleep;
use weft_api::ChaincodeSpec;
use weft_converge::chaincode::{ChaincodeInput, ChaincodeOutcome, ChaincodeState, STRANGERS};
use weft_converge::{Access, NodeRef, init};
use weft_model::manifest::Object;
use weft_model::text::report;
use weft_model::{Chaincode, Channel, NodeKind, Program, fixed};
use weft_plan::Waiting;
use weft_types::MspId;

use super::changes::ChaincodeChanges;
use super::service::{Service, has_package, packages_of};
use super::source::SourceContract;
use crate::channels::settling::{PAUSE, brief_patience};
use crate::channels::standing::{ChannelFacts, InForce, chaincode_notes};
use crate::directory::records::RecordFile;
use crate::error::LocalError;
use crate::manifest::owners::is_shared;
use crate::network::LocalNetwork;
use crate::nodes::node_ref;
use crate::wait::Patience;

/// How long a definition may take for one step towards what it should be.
const PATIENCE: Duration = Duration::from_secs(60);
/// Time for peers to learn of each other and of each other's chaincodes.
const ENDORSERS_PATIENCE: Duration = Duration::from_secs(10);

/// A chaincode's definition on its channel.
pub(crate) struct Definition<'a> {
    local: &'a LocalNetwork,
    channel: &'a Channel,
    chaincode: &'a Chaincode,
}

impl<'a> Definition<'a> {
    pub(crate) fn new(
        local: &'a LocalNetwork,
        channel: &'a Channel,
        chaincode: &'a Chaincode,
    ) -> Self {
        Self { local, channel, chaincode }
    }

    /// Has the package installed and the definition approved and committed, as far as that is up to
    /// this owner.
    pub(crate) async fn define(
        &self,
        services: &[Service],
        facts: ChannelFacts,
        mut changes: ChaincodeChanges,
    ) -> Result<(ChaincodeChanges, InForce), LocalError> {
        let failed = |what| LocalError::Chaincode { chaincode: self.chaincode.name.clone(), what };
        if self.local.channel_peers(self.channel).is_empty() {
            return Err(failed("no member of its channel has a peer to run it on".to_owned()));
        }
        if !facts.serves {
            return Ok((changes, InForce::No));
        }
        let access = self.local.ledger_access();
        let has_others = is_shared(&self.local.layout, self.channel);
        let mut patience = Patience::new(PATIENCE + 3 * access.delay());
        let mut endorsers_patience = Patience::new(ENDORSERS_PATIENCE);
        if has_others && (facts.is_stalled || self.local.takes_turns) {
            patience = Patience::new(Duration::ZERO);
            endorsers_patience = Patience::new(Duration::ZERO);
        } else if has_others {
            patience = brief_patience(self.local);
        }
        let outcome = loop {
            let found = self.converge(&access, services).await;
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
                self.local.note(&format!("chaincode {}: {}", self.chaincode.name, note.message));
            }
            return Ok((changes, InForce::of(&outcome.state)));
        }
        match outcome.state {
            ChaincodeState::Ready => {}
            // A member's peers may be down: the others can use it.
            ChaincodeState::Waiting(Waiting { reason: STRANGERS, message }) => {
                self.local.note(&format!("{}: {message}", self.chaincode.name));
            }
            ChaincodeState::Waiting(Waiting { message, .. })
            | ChaincodeState::Behind { message, .. }
            | ChaincodeState::NeedsApprovals { message, .. } => return Err(failed(message)),
        }
        Ok((changes, InForce::Yes))
    }

    /// Does what can be done now, and keeps the record of the manifest.
    pub(crate) async fn converge(
        &self,
        access: &Access,
        services: &[Service],
    ) -> Result<ChaincodeOutcome, LocalError> {
        let mut file =
            RecordFile::of_chaincode(&self.local.layout, &self.channel.id, &self.chaincode.name)?;
        let peers: Vec<NodeRef> =
            self.local.channel_peers(self.channel).into_iter().map(node_ref).collect();
        let orderers: Vec<NodeRef> = self.local.nodes_of(NodeKind::Orderer).map(node_ref).collect();
        let members = self.member_ids();
        let packages = packages_of(services);
        let input = ChaincodeInput {
            channel: &self.channel.id,
            chaincode: self.chaincode,
            packages: &packages,
            peers: &peers,
            members: &members,
            orderers: &orderers,
            sharing: &self.channel.sharing,
            record: file.stored.manifest.as_ref(),
        };
        let outcome = weft_converge::chaincode::converge(access, &input).boxed().await?;
        let mut record = outcome.record.clone();
        // A peer that lags may show an own member that was just removed, as if it were another owner.
        if let Some(record) = &mut record {
            record.shared &= is_shared(&self.local.layout, self.channel);
        }
        file.update(|stored| {
            stored.manifest = record;
            stored.code_differs = !outcome.other_code.is_empty();
        })?;
        Ok(outcome)
    }

    /// The MSP ids of a channel's members by the manifest, partners included.
    fn member_ids(&self) -> Vec<MspId> {
        let members = self
            .channel
            .organizations
            .iter()
            .filter_map(|name| self.local.network.organization(name));
        members.map(|member| member.msp_id.clone()).collect()
    }

    /// Records which packages are ready to take over. The supervisor approves no others: it builds
    /// and tries nothing itself.
    pub(crate) fn record_next(&self, services: &[Service]) -> Result<(), LocalError> {
        let mut next = BTreeMap::new();
        for service in services.iter().filter(|service| !has_package(self.local, service)) {
            if matches!(self.chaincode.program, Program::Source(_)) {
                SourceContract::new(self.local, self.channel, self.chaincode)
                    .store_next(&service.package)?;
            }
            next.insert(service.name.clone(), service.package.id.clone());
        }
        let mut file =
            RecordFile::of_chaincode(&self.local.layout, &self.channel.id, &self.chaincode.name)?;
        Ok(file.update(|stored| stored.next_packages = next)?)
    }

    /// Makes the first call of a contract that requires one, unless it was made; whether it did.
    pub(crate) async fn initialize(&self) -> Result<bool, LocalError> {
        let Some(node) = self.local.channel_peers(self.channel).first().copied() else {
            return Ok(false);
        };
        let step = || LocalError::step(format!("make the first call of {}", self.chaincode.name));
        let peer = self.local.access.peer(node).map_err(step())?;
        let delay = self.local.network.ordering.consensus.delay();
        init::initialize(&peer, &self.channel.id, self.chaincode, delay).await.map_err(step())
    }
}

/// Records what the committed definition of a chaincode keeps, for the check of the next manifest.
pub(crate) fn record_committed(local: &mut LocalNetwork, channel: &Channel, chaincode: &Chaincode) {
    let is_it = |one: &&Object<ChaincodeSpec>| {
        one.spec.channel_ref == channel.id.as_str()
            && *one.spec.name.as_ref().unwrap_or(&one.name) == chaincode.name
    };
    if let Some(one) = local.manifest.chaincodes.iter().find(is_it) {
        local.state.committed.insert(one.name.clone(), fixed(&one.spec));
    }
}
