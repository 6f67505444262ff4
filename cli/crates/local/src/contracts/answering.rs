//! The last step of a chaincode in `weft up`: it is not ready while its contract does not answer.

use std::time::Duration;

use weft_model::{Chaincode, Program};

use crate::directory::state::program_key;
use crate::error::LocalError;
use crate::network::{Deploy, LocalNetwork, programs};
use crate::nodes::hangs::{Reports, Restartable, STOP_PATIENCE};
use crate::wait::Patience;

/// Least time for the peers to reach a contract that was restarted.
const PATIENCE: Duration = Duration::from_secs(20);

/// Restarts the program behind the package of that name if it does not answer a peer, and waits
/// until it does. A contract that its user runs or debugs only gets a note.
pub(crate) async fn ensure_answering(
    local: &mut LocalNetwork,
    chaincode: &Chaincode,
    package: &str,
) -> Result<(), LocalError> {
    // A renewal of certificates must not restart a contract that one client keeps busy.
    let id = local.state.packages.get(package).filter(|_| local.deploy == Deploy::All).cloned();
    let Some(id) = id else { return Ok(()) };
    let mut peers = Reports::gather(&local.nodes).await.unanswered_peers(&id);
    if peers.is_empty() {
        return Ok(());
    }
    let what = format!("it does not answer {}", peers.join(", "));
    let mut is_restarted = false;
    for name in local.state.replica_names(package) {
        let Some(hung) = Restartable::of(&local.state, &name) else { continue };
        local.note(&format!("{}: {what}, and restarts", hung.program.name));
        hung.process.stop(&hung.program.name, STOP_PATIENCE).await?;
        let key = program_key(&name);
        programs::start(&local.layout, &mut local.state, &key, hung.program).await?;
        is_restarted = true;
    }
    if !is_restarted && !matches!(chaincode.program, Program::Source(_)) {
        local.note(&format!("{}: {what}", chaincode.name));
        return Ok(());
    }
    let mut patience = Patience::new(PATIENCE.max(chaincode.startup_timeout));
    while !peers.is_empty() {
        if !patience.lasts().await {
            return Err(LocalError::Chaincode { chaincode: chaincode.name.clone(), what });
        }
        peers = Reports::gather(&local.nodes).await.unanswered_peers(&id);
    }
    Ok(())
}
