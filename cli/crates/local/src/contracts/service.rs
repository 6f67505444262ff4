//! A package of a chaincode with the program behind it, and what a run does about both.

use weft_model::Organization;
use weft_plan::chaincode::{PackageFile, Packages};

use crate::directory::state::{program_key, replacement_key, split_organization};
use crate::network::LocalNetwork;

/// A package of a chaincode, and the program behind it.
#[derive(Clone)]
pub(crate) struct Service {
    /// Its [`package_name`].
    pub(crate) name: String,
    /// The organization that it is for; `None` for one that all share.
    pub(crate) organization: Option<Organization>,
    pub(crate) package: PackageFile,
    /// Where the program listens; empty for one that registers.
    pub(crate) address: String,
    /// What this run does about it.
    pub(crate) next: Move,
}

/// What a run does about a package and its program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Move {
    /// Nothing.
    Keep,
    /// It starts them: nothing serves in their place.
    Start,
    /// It starts another program for the same package.
    Restart,
    /// It switches a deployed contract to another package.
    Replace,
}

/// Whether a service's package is the one that is deployed.
pub(crate) fn has_package(local: &LocalNetwork, service: &Service) -> bool {
    local.state.packages.get(&service.name) == Some(&service.package.id)
}

/// Whether an earlier run has deployed the contract `CHANNEL.NAME`.
pub(crate) fn is_deployed(local: &LocalNetwork, contract: &str) -> bool {
    local.state.packages.keys().any(|name| split_organization(name).0 == contract)
}

impl Service {
    /// The key of its program in the network's record, until the chaincode is deployed.
    pub(crate) fn key(&self) -> String {
        match self.next {
            Move::Replace => replacement_key(&self.name),
            _ => program_key(&self.name),
        }
    }

    /// The program, as messages about its chaincode name it.
    pub(crate) fn program(&self) -> String {
        match &self.organization {
            Some(one) => format!("the program of {}", one.name),
            None => "its program".to_owned(),
        }
    }
}

/// The package of each service, by its organization.
pub(crate) fn packages_of(services: &[Service]) -> Packages {
    let entry = |service: &Service| {
        let msp_id = service.organization.as_ref().map(|organization| organization.msp_id.clone());
        (msp_id, service.package.clone())
    };
    services.iter().map(entry).collect()
}
