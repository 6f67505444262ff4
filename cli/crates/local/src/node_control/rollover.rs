//! [Roll-overs](weft_model::pki::rollover) of a local network's CAs, by the operator's rules.

use std::collections::BTreeSet;
use std::time::Duration;

use weft_converge::rollover::{Goal, channels_of};
use weft_model::NodeKind;
use weft_model::pki::CaChain;
use weft_model::pki::rollover::{Phase, Rollover};
use weft_model::text::escaped;
use weft_msp::folder::FolderParts;
use weft_rpc::clock::now;

use crate::certificates::material::OrgMaterial;
use crate::directory::layout::ORDERING;
use crate::error::{LocalError, Unready};
use crate::network::LocalNetwork;
use crate::network::survey::leaves;
use crate::nodes::{Node, node_ref};
use crate::progress::Step;
use crate::wait::Patience;

/// Time for nodes to read their changed files, which they do every ten seconds by default.
const PATIENCE: Duration = Duration::from_secs(120);
/// Time for other owners. Then the phase is left to a later run.
const OTHERS_PATIENCE: Duration = Duration::from_secs(3);
/// Each look asks every node several questions.
const PAUSE: Duration = Duration::from_millis(500);

/// Whether a rollover has a phase whose overlap has passed.
pub(crate) fn has_due_phase(local: &LocalNetwork) -> bool {
    local.organizations.keys().any(|name| {
        let last = local.state.rollovers.get(name).filter(|last| last.phase != Phase::Done);
        last.is_some_and(|last| last.next(local.ca_spec(name), now()).is_ok())
    })
}

/// Takes each rollover one phase further; whether any advanced. It waits neither for an overlap
/// nor for other owners.
pub(crate) async fn roll_over(local: &mut LocalNetwork) -> Result<bool, LocalError> {
    let mut went_on = false;
    for (name, material) in &local.organizations {
        let last = local.state.rollovers.get(name);
        let next = match (Rollover::due(last, local.ca_spec(name)), last) {
            (Some(next), _) => Some(material.roll_over(
                &local.layout,
                next,
                local.ca_spec(name),
                leaves(&local.nodes, name),
                now(),
            )?),
            (None, Some(last)) if last.phase != Phase::Done => {
                finish_phase(local, material, last).await?
            }
            (None, _) => None,
        };
        if let Some(next) = next {
            local.state.rollovers.insert(name.clone(), next);
            local.state.save(&local.layout)?;
            went_on = true;
        }
    }
    Ok(went_on)
}

/// The first orderer that still has to replace its keys after a leak.
pub(crate) fn awaiting_keys(local: &LocalNetwork) -> Result<Option<&Node>, LocalError> {
    let material = local.material(ORDERING)?;
    let is_due = |last: &Rollover| last.has_new_keys() && last.phase == Phase::Reissuing;
    if material.rollover.as_ref().is_some_and(is_due) {
        for node in local.nodes_of(NodeKind::Orderer) {
            if material.awaits_new_keys(node)? {
                return Ok(Some(node));
            }
        }
    }
    Ok(None)
}

/// What an organization with these public `parts` has in the present phase.
pub(crate) fn goal<'a>(material: &'a OrgMaterial, parts: &'a FolderParts) -> Goal<'a> {
    let phase = material.rollover.as_ref().map_or(Phase::Done, |last| last.phase);
    let issuing = material.issuing.each_ref().map(CaChain::certificate);
    Goal { phase, msp_id: &material.msp_id, msp: parts, issuing }
}

async fn finish_phase(
    local: &LocalNetwork,
    material: &OrgMaterial,
    last: &Rollover,
) -> Result<Option<Rollover>, LocalError> {
    let (subject, phase) = (format!("CAs of {}", material.name), last.phase);
    let step = Step::begin(local.progress.as_ref(), subject.clone());
    if let Some(node) = awaiting_keys(local)?.filter(|_| material.name == ORDERING) {
        let what = format!("{phase}: {} still has its old keys", node.name);
        if !local.takes_turns && !local.network.ordering.shared {
            return Err(LocalError::Unready(vec![Unready::new(&subject, what)]));
        }
        step.end(format!("{what}; the supervisor continues"));
        return Ok(None);
    }
    let parts = material.public_parts();
    let goal = Goal { phase, ..goal(material, &parts) };
    let (access, nodes) = (local.ledger_access(), Vec::from_iter(local.nodes.iter().map(node_ref)));
    let mut patience = Patience::new(PATIENCE + 2 * local.network.ordering.consensus.delay());
    let mut awaited = BTreeSet::new();
    let mut for_others = Patience::new(OTHERS_PATIENCE);
    let described = channels_of(&local.network, &material.msp_id);
    while let Err(missing) = goal.is_reached(&access, &nodes, &described).await {
        // It names the first channel or node that has not followed: another one is progress.
        if awaited.insert(missing.message.clone()) {
            patience.renew();
            for_others.renew();
        }
        if local.takes_turns || (missing.needs_others && !for_others.lasts().await) {
            step.end(format!("{phase}: {}; the supervisor continues", escaped(&missing.message)));
            return Ok(None);
        }
        if !patience.lasts().await {
            return Err(LocalError::Unready(vec![Unready::new(
                &subject,
                format!("{phase}: {missing}"),
            )]));
        }
        tokio::time::sleep(PAUSE).await;
    }
    let next = last.next(local.ca_spec(&material.name), now());
    step.end(format!("{phase}: {}", next.as_ref().err().map_or("done", String::as_str)));
    Ok(next.ok())
}
