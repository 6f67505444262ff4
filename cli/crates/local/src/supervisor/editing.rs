//! Deploys an edit of one contract's source under `weft up --watch`. While the rest of the network runs,
//! it is left alone: to check every certificate, node and channel costs more than a small build.

use crate::channels::standing::ChannelFacts;
use crate::contracts::deployment::{begin_chaincode, finish_chaincode};
use crate::contracts::service::is_deployed;
use crate::directory::lock::Lock;
use crate::directory::state::package_name;
use crate::error::LocalError;
use crate::network::{Deploy, LocalNetwork};
use crate::progress::Step;
use crate::runner::Runner;

/// Deploys the contract `CHANNEL.NAME` from its sources, for a draft of the recorded manifest that
/// was made under this lock.
pub(crate) async fn deploy_edit(
    mut local: LocalNetwork,
    contract: &str,
    lock: Lock,
) -> Result<(), LocalError> {
    local.deploy = Deploy::Only(contract.to_owned());
    let is_settled = !local.takes_turns
        && is_deployed(&local, contract)
        && local.nodes.iter().all(|node| local.is_running(&node.name));
    if !is_settled {
        return Runner::reopen(local, lock)?.bring_up().await.map(drop);
    }
    local.lock = Some(lock);
    let progress = local.progress.clone();
    for channel in &local.network.channels.clone() {
        let mut chaincodes = channel.chaincodes.iter();
        let Some(chaincode) = chaincodes.find(|one| package_name(channel, one, None) == contract)
        else {
            continue;
        };
        let step = Step::begin(progress.as_ref(), format!("chaincode {}", chaincode.name));
        let begun = begin_chaincode(&mut local, channel, chaincode).await?;
        let finished = finish_chaincode(&mut local, begun, ChannelFacts::READY).await;
        local.state.save(&local.layout)?;
        step.end(finished?.summary());
    }
    Ok(())
}
