//! Takes the roll-over of a group to its next phase when the network has followed the present one.

use kube::ResourceExt;
use weft_converge::rollover::{Goal, channels_of};
use weft_model::Network;
use weft_model::pki::RootUse;
use weft_model::pki::rollover::{Phase, Rollover};
use weft_objects::conditions::{Finding, kind};

use super::context::Context;
use super::endpoints;
use super::group::apply::Applied;
use super::group::cas::Keys;
use super::group::objects::Objects;
use super::group::{GroupError, rollover};
use super::snapshot::Snapshot;

/// The condition of a group that has, had or wants a roll-over.
///
/// # Errors
/// [`GroupError::Apply`] when the next phase is not recorded, and a retry may help.
pub async fn advance(
    context: &Context,
    snapshot: &Snapshot,
    objects: &Objects<Applied>,
) -> Result<Option<Finding>, GroupError> {
    let Objects { spec, cas, .. } = objects;
    let (None, Some(record), Some(network), Keys::Here(pair, _)) =
        (&cas.held_up, &cas.rollover, &snapshot.network, &cas.keys)
    else {
        return Ok(cas.held_up.clone());
    };
    let Rollover { generation, phase, .. } = *record;
    let reason = match phase {
        Phase::Trusting => "Trusting",
        Phase::Reissuing => "Reissuing",
        Phase::Retiring => "Retiring",
        Phase::Done => {
            return Ok(Some(Finding::yes(
                kind::ROLLED_OVER,
                "Done",
                match record.has_new_keys() {
                    true => format!("{phase} to generation {generation}, and all keys are new"),
                    false => format!("{phase} to generation {generation}"),
                },
            )));
        }
    };
    let issuing = RootUse::ALL.map(|use_| pair.ca(use_).certificate());
    let goal = Goal { phase, msp_id: &spec.msp_id, msp: pair.parts(), issuing };
    let reached = match &cas.server {
        // Its users renew nowhere else, and cannot once their CA is gone.
        Some(server) if phase == Phase::Reissuing && server.reason == "Starting" => {
            Err(format!("the CA server's {}", server.message))
        }
        // Its certificate may be of the CA that the next phase removes.
        _ if !objects.stage.identities.failed.is_empty() => {
            Err(format!("a certificate is not issued; see {}", kind::CERTIFICATES))
        }
        _ => is_reached(context, snapshot, network, goal).await,
    };
    let state = match reached.and_then(|()| record.next(&spec.ca, context.now())) {
        // The changed Secret has the group reconciled again.
        Ok(next) => match rollover::record(context, spec, &next).await {
            Err(GroupError::Apply(error)) if !error.can_retry() => error.to_string(),
            recorded => recorded.map(|()| "done".to_owned())?,
        },
        Err(missing) => missing,
    };
    Ok(Some(Finding::no(kind::ROLLED_OVER, reason, format!("{phase}: {state}"))))
}

async fn is_reached(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    goal: Goal<'_>,
) -> Result<(), String> {
    let orderers = endpoints::orderers(context, snapshot, network);
    let members: Vec<_> = network.organizations.iter().map(|one| one.name.clone()).collect();
    let nodes =
        [orderers.wanted, orderers.surplus, endpoints::peers(snapshot, network, &members)].concat();
    let access = endpoints::access(context, snapshot, network);
    let mut nodes: Vec<_> = nodes.iter().map(|node| endpoints::node_ref(context, node)).collect();
    nodes.extend(endpoints::external(network, &access));
    let described = channels_of(network, goal.msp_id);
    let Err(missing) = goal.is_reached(&access, &nodes, &described).await else { return Ok(()) };
    let mut missing = missing.message;
    // A channel knows why it does not follow, such as whose signature it needs.
    for channel in context.stores.channels_of(&snapshot.namespace, &network.name) {
        let mut conditions = channel.status.iter().flat_map(|status| &status.conditions);
        if let Some(stuck) =
            conditions.find(|one| one.type_ == kind::CONFIG && one.status != "True")
        {
            missing += &format!("; {}: {}", channel.name_any(), stuck.message);
        }
    }
    Err(missing)
}
