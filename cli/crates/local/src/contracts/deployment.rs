//! The steps that deploy a chaincode: its programs start, its definition is committed, and they take over.
//!
//! [`weft_converge`] decides the steps, as in clusters. The programs of a new contract get ready
//! meanwhile: neither a slow nor a broken one keeps the definition from the channel, so that it serves
//! as soon as it runs. Those of a deployed contract must listen first ([`crate::contracts::replacement`]).

use futures::future::{join, try_join_all};
use tokio::time::Instant;
use weft_converge::LedgerError;
use weft_model::text::{escaped, report};
use weft_model::{Chaincode, Channel, Organization, Program};
use weft_package::PackageId;

use super::answering::ensure_answering;
use super::changes::ChaincodeChanges;
use super::definition::{Definition, record_committed};
use super::environment::{environment_of_service, write_environments};
use super::indexes::converge_indexes;
use super::program::{await_service, build_project, service_address, service_process};
use super::replacement::Replacement;
use super::scaling::Scaling;
use super::service::{Move, Service};
use super::source::SourceContract;
use super::wanted::wanted_services;
use crate::channels::standing::{ChannelFacts, InForce};
use crate::directory::state::{package_name, program_key, replacement_key};
use crate::error::LocalError;
use crate::manifest::owners::{is_shared, own_members};
use crate::network::{LocalNetwork, programs};
use crate::process::Program as Process;

/// A chaincode whose programs were started, if it is one that is started here.
pub(crate) struct Begun<'a> {
    channel: &'a Channel,
    chaincode: &'a Chaincode,
    services: Vec<Service>,
    at: Instant,
    changes: ChaincodeChanges,
}

impl Begun<'_> {
    /// The keys of the programs that may still fail to start. A replacement listens already.
    pub(crate) fn keys(&self) -> impl Iterator<Item = String> {
        self.services.iter().filter(|service| service.next != Move::Replace).map(Service::key)
    }
}

/// Makes the packages and starts the programs. Nothing reaches a ledger yet.
pub(crate) async fn begin_chaincode<'a>(
    local: &mut LocalNetwork,
    channel: &'a Channel,
    chaincode: &'a Chaincode,
) -> Result<Begun<'a>, LocalError> {
    let mut changes = ChaincodeChanges::default();
    build_project(local, chaincode).await?;
    let services = wanted_services(local, channel, chaincode)?;
    let replaces = services.iter().any(|service| service.next == Move::Replace);
    if replaces && is_shared(&local.layout, channel) {
        Replacement::new(local, channel, chaincode)
            .resume_predecessors(&package_name(channel, chaincode, None))
            .await;
    }
    for service in &services {
        if matches!(chaincode.program, Program::Source(_)) {
            // It is recorded once the peers have built it.
            if service.next == Move::Replace {
                changes.built =
                    SourceContract::new(local, channel, chaincode).build(&service.package).await?;
                SourceContract::new(local, channel, chaincode)
                    .try_package(&service.package)
                    .await?;
                Scaling::new(local, channel, chaincode).list_idle_peers(&service.package.id)?;
            }
            continue;
        }
        if service.next != Move::Replace {
            local.state.packages.insert(service.name.clone(), service.package.id.clone());
        }
        let issued = ensure_certificates(local, channel, chaincode, &service.package.id)?;
        changes.certificates.extend(issued);
        write_environments(local, channel, chaincode, service)?;
        changes.started |= ensure_program(local, channel, chaincode, service).await?;
    }
    Ok(Begun { channel, chaincode, services, at: Instant::now(), changes })
}

/// Brings a chaincode to what the manifest says, as far as that is up to this owner, and waits
/// until its programs listen.
pub(crate) async fn finish_chaincode(
    local: &mut LocalNetwork,
    mut begun: Begun<'_>,
    facts: ChannelFacts,
) -> Result<ChaincodeChanges, LocalError> {
    let Begun { channel, chaincode, .. } = begun;
    let source = match (&chaincode.program, begun.services.as_slice()) {
        (Program::Source(_), [service]) => Some(service.package.clone()),
        _ => None,
    };
    if let Some(package) = &source {
        begun
            .changes
            .built
            .extend(SourceContract::new(local, channel, chaincode).build(package).await?);
    }
    let has_others = is_shared(&local.layout, channel);
    if has_others {
        Definition::new(local, channel, chaincode).record_next(&begun.services)?;
    }
    let definition = Definition::new(local, channel, chaincode);
    let defining = definition.define(&begun.services, facts, begun.changes.clone());
    let (listens, defined) = join(await_listening(local, &begun), defining).await;
    // Refused before any approval. After another failure the channel may yet switch.
    if matches!(defined, Err(LocalError::Ledger(LedgerError::Plan(_)))) {
        for service in begun.services.iter().filter(|service| service.next == Move::Replace) {
            Replacement::new(local, channel, chaincode).discard(&service.name).await?;
        }
    }
    let in_force = defined.as_ref().map_or(InForce::No, |(_, in_force)| *in_force);
    if in_force == InForce::Yes {
        record_committed(local, channel, chaincode);
    }
    if in_force != InForce::No {
        Replacement::new(local, channel, chaincode).take_over(&begun.services).await?;
    } else if has_others {
        Replacement::new(local, channel, chaincode)
            .keep_serving(&package_name(channel, chaincode, None), &begun.services)
            .await?;
    }
    listens?;
    let (mut changes, _) = defined?;
    // The number is this owner's own matter, so it does not wait for a definition.
    let is_scaled = Scaling::new(local, channel, chaincode).scale(&begun.services).await?;
    changes.scaled_to = is_scaled.then_some(chaincode.replicas);
    if in_force == InForce::No {
        return Ok(ChaincodeChanges { waits: true, ..changes });
    }
    if source.is_some() {
        SourceContract::new(local, channel, chaincode).await_started().await?;
        if is_scaled || chaincode.replicas > 1 {
            Scaling::new(local, channel, chaincode).await_processes().await?;
        }
    }
    for service in &begun.services {
        // The peers' reports are about the earlier process of a program that this run has started.
        if service.next == Move::Keep {
            ensure_answering(local, chaincode, &service.name).await?;
        }
    }
    converge_indexes(local, channel, chaincode, &begun.services).await;
    // The first call may need other owners' endorsers. A supervisor's turn makes it otherwise.
    if in_force == InForce::Yes && !(has_others && local.takes_turns) {
        match Definition::new(local, channel, chaincode).initialize().await {
            Ok(is_new) => changes.initialized = is_new,
            Err(error) if has_others => {
                let why = escaped(&report(&error));
                local.note(&format!("{why}; the supervisor keeps trying"));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(changes)
}

/// Why a chaincode is not ready whose channel is not.
pub(crate) fn without_channel(local: &LocalNetwork, begun: &Begun<'_>) -> String {
    let has_ended = |one: &&Service| local.state.contract_runs(&one.name) == Some(false);
    match begun.services.iter().find(has_ended) {
        Some(one) => {
            let what = format!("its channel is not ready, and {} ended", one.program());
            programs::with_last_words(&local.state, &program_key(&one.name), &what)
        }
        None => "its channel is not ready".to_owned(),
    }
}

/// The certificates with which each member's processes of a contract register.
fn ensure_certificates(
    local: &LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
    package_id: &str,
) -> Result<Vec<String>, LocalError> {
    if chaincode.program != Program::Registers {
        return Ok(Vec::new());
    }
    let package = package_id.parse::<PackageId>().map_err(|error| LocalError::Chaincode {
        chaincode: chaincode.name.clone(),
        what: error.to_string(),
    })?;
    let mut issued = Vec::new();
    for Organization { name: organization, .. } in own_members(&local.network, channel) {
        let folder = local.layout.contract(organization, &channel.id, &chaincode.name);
        let material = local.material(organization)?;
        if material.ensure_contract(&folder, &chaincode.name, &package, local.now)?.is_some() {
            issued.push(organization.clone());
        }
    }
    Ok(issued)
}

async fn ensure_program(
    local: &mut LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
    service: &Service,
) -> Result<bool, LocalError> {
    let Some(program) = service_process(local, channel, chaincode, service) else {
        return Ok(false);
    };
    if service.next == Move::Replace {
        return Replacement::new(local, channel, chaincode)
            .start(service, program)
            .await
            .map(|()| true);
    }
    if service.next == Move::Restart {
        // The package names the port, so the program shows on another one that it starts.
        let address = service_address(local, chaincode, &replacement_key(&service.name))?;
        let trial = Service { address, ..service.clone() };
        let env = environment_of_service(local, channel, chaincode, &trial);
        Replacement::new(local, channel, chaincode)
            .start(&trial, Process { env, ..program.clone() })
            .await?;
        Replacement::new(local, channel, chaincode).forget(&service.name).await?;
    }
    if service.next == Move::Start && local.is_running(&replacement_key(&service.name)) {
        // The change is taken back, and its program may have this one's port or lock.
        Replacement::new(local, channel, chaincode).forget(&service.name).await?;
    }
    local.ensure_process(&service.key(), program).await
}

async fn await_listening(local: &LocalNetwork, begun: &Begun<'_>) -> Result<(), LocalError> {
    if matches!(begun.chaincode.program, Program::Command(_)) {
        let waits = begun.services.iter().map(|one| async move {
            await_service(local, begun.chaincode, one, &one.key(), begun.at).await
        });
        try_join_all(waits).await?;
    }
    Ok(())
}
