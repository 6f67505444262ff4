//! The program of a contract with a `command`: its build, its address, and the wait for it.

use std::path::{Path, PathBuf};

use tokio::net::TcpStream;
use tokio::time::Instant;
use weft_model::text::report;
use weft_model::{Chaincode, Channel, Organization, Program};

use super::environment::environment_of_service;
use super::service::Service;
use crate::error::LocalError;
use crate::network::{Deploy, LocalNetwork, programs};
use crate::nodes::{HOST, beside};
use crate::process::Program as Process;
use crate::progress::Step;
use crate::project::build::ProjectBuild;
use crate::project::built::Built;
use crate::project::packing;
use crate::wait::Patience;

/// The file with a program's output.
const LOG: &str = "chaincode.log";

/// Where the program with this key listens; empty for one that registers.
pub(crate) fn service_address(
    local: &mut LocalNetwork,
    chaincode: &Chaincode,
    key: &str,
) -> Result<String, LocalError> {
    match &chaincode.program {
        Program::Command(_) => Ok(format!("{HOST}:{}", local.state.port(key)?)),
        Program::Address(address) => Ok(address.clone()),
        Program::Registers | Program::Source(_) => Ok(String::new()),
        Program::Package(_) => Err(LocalError::NeedsCluster {
            object: format!("Chaincode {:?}", chaincode.name),
            field: "spec.package",
            instead: "name the contract's directory in spec.source to run it here",
        }),
        Program::Image(_) => Err(LocalError::NeedsCluster {
            object: format!("Chaincode {:?}", chaincode.name),
            field: "spec.image",
            instead: "name the contract's program in spec.command to run it here",
        }),
    }
}

/// The program of a service, if it is one that is started here.
pub(crate) fn service_process(
    local: &LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
    service: &Service,
) -> Option<Process> {
    let Program::Command(command) = &chaincode.program else { return None };
    let (id, name) = (&channel.id, &chaincode.name);
    let (title, folder) = match &service.organization {
        Some(Organization { name: of, .. }) => {
            (format!("chaincode {name} of {of}"), local.layout.contract(of, id, name))
        }
        None => (format!("chaincode {name}"), local.layout.chaincode(id, name)),
    };
    let working_dir = packing::working_dir(chaincode, &local.manifest_folder);
    Some(Process {
        name: title,
        command: resolve(command, &working_dir, &local.weft),
        env: environment_of_service(local, channel, chaincode, service),
        folder: working_dir,
        log: folder.join(LOG),
    })
}

/// Waits until the program with this key, which started `at`, listens.
pub(crate) async fn await_service(
    local: &LocalNetwork,
    chaincode: &Chaincode,
    service: &Service,
    key: &str,
    at: Instant,
) -> Result<(), LocalError> {
    let program = service.program();
    let mut patience = Patience::since(at, chaincode.startup_timeout);
    loop {
        let addresses = weft_rpc::connect::resolve(&service.address).await.unwrap_or_default();
        let listens = TcpStream::connect(addresses.as_slice()).await.is_ok();
        // Asked afterwards: another program may have the port.
        let what = match (local.is_running(key), listens) {
            (true, true) => return Ok(()),
            (false, _) => format!("{program} ended"),
            (true, false) if patience.lasts().await => continue,
            (true, false) => {
                let seconds = patience.limit().as_secs();
                format!("{program} does not listen after {seconds} s (spec.startupTimeout)")
            }
        };
        let what = programs::with_last_words(&local.state, key, &what);
        return Err(LocalError::Chaincode { chaincode: chaincode.name.clone(), what });
    }
}

/// The build that the program of a `command` needs, because its sources were edited.
pub(crate) fn due_build(local: &LocalNetwork, chaincode: &Chaincode) -> Option<ProjectBuild> {
    project_build(local, chaincode).filter(|build| Built::new(build, local.layout.root()).is_due())
}

/// The build that compiles the program of a `command`, if this run may start it.
fn project_build(local: &LocalNetwork, chaincode: &Chaincode) -> Option<ProjectBuild> {
    let Program::Command(command) = &chaincode.program else { return None };
    let folder = packing::working_dir(chaincode, &local.manifest_folder);
    let command = resolve(command, &folder, &local.weft);
    let name = chaincode.name.clone();
    let program = Process { name, command, env: Vec::new(), folder, log: PathBuf::new() };
    ProjectBuild::of(&program).filter(|build| local.deploy == Deploy::All && build.compiles)
}

pub(crate) async fn build_project(
    local: &LocalNetwork,
    chaincode: &Chaincode,
) -> Result<(), LocalError> {
    let Some(build) = project_build(local, chaincode) else { return Ok(()) };
    let built = Built::new(&build, local.layout.root());
    if !built.is_due() {
        return Ok(built.accept()?);
    }
    let step = Step::begin(local.progress.as_ref(), format!("chaincode {}", chaincode.name));
    if let Err(error) = built.catch_up().await {
        let what = format!("its sources have changed, and {}", report(&error));
        return Err(LocalError::Chaincode { chaincode: chaincode.name.clone(), what });
    }
    step.end(format!("built by `{}`", build.name()));
    Ok(())
}

/// Where the program is: a path is taken from its working directory, a bare name from beside
/// `weft`, then from the path.
fn resolve(command: &[String], working_dir: &Path, weft: &Path) -> Vec<String> {
    let mut command = command.to_vec();
    if let Some(program) = command.first_mut() {
        let path: PathBuf =
            if program.contains('/') { working_dir.join(&*program) } else { beside(weft, program) };
        *program = path.display().to_string();
    }
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_looked_up_beside_the_manifest_and_a_name_on_the_path() {
        let command = |program: &str| {
            let all = [program.to_owned(), "-x".to_owned()];
            resolve(&all, Path::new("/manifests"), Path::new("/no/such/weft"))
        };
        assert_eq!(command("./run.sh"), ["/manifests/./run.sh", "-x"]);
        assert_eq!(command("/bin/cc"), ["/bin/cc", "-x"]);
        assert_eq!(command("asset-contract"), ["asset-contract", "-x"]);
    }
}
