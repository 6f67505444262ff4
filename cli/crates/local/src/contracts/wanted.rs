//! The packages and programs that the manifest wants, and the end of all others.

use std::collections::BTreeSet;

use weft_converge::LedgerError;
use weft_model as model;
use weft_model::{Chaincode, Channel, Organization, Program};
use weft_plan::chaincode::{PackageFile, package};

use super::program::{service_address, service_process};
use super::service::{Move, Service, is_deployed};
use super::source::SourceContract;
use crate::directory::state::{
    REPLACEMENT, State, package_name, program_key, split_organization, split_replica,
};
use crate::error::LocalError;
use crate::network::{LocalNetwork, programs};
use crate::project::packing;

/// The packages of a chaincode, and what each needs. Nothing is written or started.
pub(crate) fn wanted_services(
    local: &mut LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
) -> Result<Vec<Service>, LocalError> {
    let contract = package_name(channel, chaincode, None);
    let is_deployed = is_deployed(local, &contract);
    let next_of = |state: &State, name: &str, package: &PackageFile| match state.packages.get(name)
    {
        Some(id) if *id == package.id => Move::Keep,
        _ if is_deployed => Move::Replace,
        _ => Move::Start,
    };
    if let Program::Source(source) = &chaincode.program {
        let package = SourceContract::new(local, channel, chaincode).package(source)?;
        let next = next_of(&local.state, &contract, &package);
        let address = String::new();
        return Ok(vec![Service { name: contract, organization: None, package, address, next }]);
    }
    let indexes = packing::indexes(chaincode, &local.manifest_folder)?;
    let indexed = Chaincode { indexes, ..chaincode.clone() };
    let served = local.network.served(channel, chaincode).into_iter();
    let served: Vec<Option<Organization>> = served.map(Option::<&Organization>::cloned).collect();
    let mut services = Vec::new();
    for organization in served {
        let name = package_name(channel, chaincode, organization.as_ref());
        let address = service_address(local, chaincode, &program_key(&name))?;
        let own = package(&indexed, &address).map_err(LedgerError::from)?;
        let next = next_of(&local.state, &name, &own);
        let mut service = Service { name, organization, package: own, address, next };
        if next == Move::Replace {
            service.address = service_address(local, chaincode, &service.key())?;
            service.package = package(&indexed, &service.address).map_err(LedgerError::from)?;
        } else if let Some(program) = service_process(local, channel, chaincode, &service)
            && !local.runs_as_wanted(&service.key(), &program)
        {
            service.next =
                if local.is_running(&service.key()) { Move::Restart } else { Move::Start };
        }
        services.push(service);
    }
    Ok(services)
}

/// The names of the packages that the manifest has, and of those whose programs are started here.
pub(crate) fn wanted_contracts(local: &LocalNetwork) -> (BTreeSet<String>, BTreeSet<String>) {
    let mut packages = BTreeSet::new();
    let mut programs = BTreeSet::new();
    for channel in &local.network.channels {
        for chaincode in &channel.chaincodes {
            let served = local.network.served(channel, chaincode).into_iter();
            let names = served.map(|one| package_name(channel, chaincode, one));
            if matches!(chaincode.program, model::Program::Command(_)) {
                programs.extend(names.clone());
            }
            packages.extend(names);
        }
    }
    (packages, programs)
}

/// Stops the programs of contracts that the manifest no longer has, and those of organizations
/// that no longer need one. A contract keeps all its programs until it is among the `deployed`, by
/// `CHANNEL.NAME`: the channel may still use any of them.
pub(crate) async fn stop_removed_chaincodes(
    local: &mut LocalNetwork,
    deployed: &BTreeSet<String>,
) -> Result<(), LocalError> {
    let (packages, programs) = wanted_contracts(local);
    let contracts = local.network.channels.iter().flat_map(|channel| {
        channel.chaincodes.iter().map(move |chaincode| package_name(channel, chaincode, None))
    });
    let pending: BTreeSet<String> = contracts.filter(|one| !deployed.contains(one)).collect();
    let is_pending =
        |name: &str| pending.contains(split_organization(name.trim_end_matches(REPLACEMENT)).0);
    local.state.packages.retain(|name, _| packages.contains(name) || is_pending(name));
    let keep = |key: &str| {
        split_replica(key)
            .0
            .strip_prefix("chaincode/")
            .is_none_or(|name| programs.contains(name) || is_pending(name))
    };
    programs::stop_others(&mut local.state, local.progress.as_ref(), keep).await
}
