//! Gives the orderers new keys after a leak, one at a time. Channels pin those keys, and only a quorum of
//! pinned keys can pin new ones. So the channels get an orderer's new keys before the orderer does.

use tokio::time::sleep;
use weft_converge::rollover::{Missing, channels_of};
use weft_model::NodeKind;
use weft_model::text::escaped;
use weft_rpc::clock::now;

use super::driver::ChannelDriver;
use super::settling::{PATIENCE, PAUSE, brief_patience};
use crate::certificates::material::next_keys::{has_announced, switch};
use crate::directory::layout::ORDERING;
use crate::error::{LocalError, Unready};
use crate::network::LocalNetwork;
use crate::node_control::rollover::{awaiting_keys, goal};
use crate::nodes::{Node, node_ref};
use crate::progress::Step;
use crate::wait::Patience;

/// Goes as far as it can now. What waits for other owners is left to a later run.
pub(crate) async fn replace_orderer_keys(local: &mut LocalNetwork) -> Result<(), LocalError> {
    while let Some(node) = awaiting_keys(local)?.cloned() {
        let progress = local.progress.clone();
        let step = Step::begin(progress.as_ref(), format!("keys of {}", node.name));
        if !has_announced(&node) {
            await_loaded(local).await?;
        }
        local.material(ORDERING)?.announce(&node, now())?;
        if let Err(missing) = pin(local, &node).await? {
            step.end(escaped(&missing.message));
            return Ok(());
        }
        switch(&node)?;
        await_loaded(local).await?;
        step.end("replaced");
    }
    Ok(())
}

/// Whether a run would get further than the last one.
pub(crate) async fn can_continue(local: &LocalNetwork) -> bool {
    match awaiting_keys(local) {
        Ok(Some(node)) if has_announced(node) => matches!(is_pinned(local, node).await, Ok(Ok(()))),
        Ok(Some(_)) => true,
        Ok(None) | Err(_) => false,
    }
}

/// Takes steps on all channels until they pin the keys that the orderer has announced.
async fn pin(local: &mut LocalNetwork, node: &Node) -> Result<Result<(), Missing>, LocalError> {
    let access = local.ledger_access();
    let mut drivers = Vec::new();
    for channel in local.network.channels.clone() {
        drivers.extend(ChannelDriver::open(local, &access, &channel).await?.ok());
    }
    local.state.save(&local.layout)?;
    let mut patience = Patience::new(PATIENCE + 2 * access.delay());
    let mut for_others = brief_patience(local);
    loop {
        for driver in &mut drivers {
            match driver.step(local, &access).await {
                Ok(outcome) if outcome.did.is_empty() => {}
                Ok(_) => patience.renew(),
                Err(LocalError::Ledger(error)) if error.can_retry() => {}
                Err(error) => return Err(error),
            }
        }
        let Err(missing) = is_pinned(local, node).await? else { return Ok(Ok(())) };
        let patience = if missing.needs_others { &mut for_others } else { &mut patience };
        if !patience.lasts().await {
            return Ok(Err(missing));
        }
        sleep(PAUSE).await;
    }
}

async fn is_pinned(local: &LocalNetwork, node: &Node) -> Result<Result<(), Missing>, LocalError> {
    let material = local.material(ORDERING)?;
    let parts = material.public_parts();
    let nodes = Vec::from_iter(local.nodes.iter().map(node_ref));
    let described = channels_of(&local.network, &material.msp_id);
    let access = local.ledger_access();
    Ok(goal(material, &parts).has_repinned(&access, &nodes, &described, &node.name).await)
}

/// Waits until the orderers that have new keys use them. Until then the quorum lacks them.
async fn await_loaded(local: &LocalNetwork) -> Result<(), LocalError> {
    let material = local.material(ORDERING)?;
    let parts = material.public_parts();
    let access = local.ledger_access();
    for node in local.nodes_of(NodeKind::Orderer) {
        let mut patience = Patience::new(PATIENCE);
        while !material.awaits_new_keys(node)?
            && let Err(why) = goal(material, &parts).at_node(&access, &node_ref(node)).await
        {
            if !patience.lasts().await {
                return Err(LocalError::Unready(vec![Unready::new(&node.name, why)]));
            }
            sleep(PAUSE).await;
        }
    }
    Ok(())
}
