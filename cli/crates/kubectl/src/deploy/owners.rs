//! A deployment on a channel with other owners. Each of them runs its own copy of the contract, and only
//! a new definition makes them switch together.

use bytes::Bytes;
use kube::ResourceExt;
use weft_api::{Chaincode, ChaincodeStatus, Channel, Condition};
use weft_cli::CommandError;
use weft_client::lifecycle;
use weft_model::text::report;
use weft_objects::conditions::kind;
use weft_package::Package;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;

use super::super::context::Context;
use super::super::invoke::{reach_pod, ready_peer};
use super::super::objects::{Choice, Objects, contract};
use super::super::pods;
use super::super::secret::Identity;

/// Reasons that last until the other owners have deployed too.
const WAITS_FOR_OTHERS: [&str; 2] = ["ApprovalsNeeded", "EndorsersUnknown"];

/// Refuses a package that would replace the code of the committed version here alone.
pub(super) async fn check_switch(
    context: &Context,
    objects: &Objects,
    choice: &Choice,
    existing: &Chaincode,
    package: &Bytes,
) -> Result<(), CommandError> {
    if !may_have_others(objects, &choice.channel) {
        return Ok(());
    }
    let all = pods::ours(context).await?;
    let pod = ready_peer(&all, choice, &context.namespace)?;
    let identity = Identity::read(context, &choice.organization, &choice.user).await?;
    let reached = reach_pod(context, choice, &identity, pod).await?;
    let id = Package::parse(reached.signer.key().suite(), package)?.id().to_string();
    let peer = reached.peer();
    let name = contract(existing);
    let committed = lifecycle::committed(&peer, &reached.channel, &name).await;
    let committed = committed.map_err(|error| (reached.explain)(report(&error)))?;
    let Some(committed) = committed else { return Ok(()) };
    let others = left_behind(objects, existing, &id, &committed);
    if others.is_empty() {
        return Ok(());
    }
    let text = format!(
        "failed to deploy {}: its code has changed and its version {} has not, so {} would keep the \
         earlier code, and calls would fail wherever the results differ. Give a new --version, which \
         the other owners then deploy too, or --force to switch here alone",
        existing.name_any(),
        existing.spec.version,
        others.join(", ")
    );
    Err(text.into())
}

fn may_have_others(objects: &Objects, channel: &Channel) -> bool {
    let is_partner =
        |name: &String| objects.organization(name).is_ok_and(|found| found.spec.external.is_some());
    channel.is_recorded_as_shared() || channel.spec.organizations.iter().any(is_partner)
}

/// The members elsewhere that keep other code, if the Chaincode gets this package and keeps its version.
fn left_behind(
    objects: &Objects,
    existing: &Chaincode,
    package_id: &str,
    committed: &QueryChaincodeDefinitionResult,
) -> Vec<String> {
    // A version that is not committed yet may still be corrected.
    if existing.spec.package.as_deref() == Some(package_id)
        || existing.spec.version != committed.version
    {
        return Vec::new();
    }
    let runs_here = |msp_id: &String| {
        let mut all = objects.organizations.iter();
        all.any(|member| member.spec.msp_id == *msp_id && member.spec.external.is_none())
    };
    committed.approvals.keys().filter(|msp_id| !runs_here(msp_id)).cloned().collect()
}

/// The members elsewhere that a Chaincode waits for.
pub(super) fn awaited(status: &ChaincodeStatus) -> Vec<String> {
    let is_shared = status.record.as_ref().is_some_and(|record| record.shared);
    let waits = |condition: &Condition| {
        condition.type_ == kind::READY && WAITS_FOR_OTHERS.contains(&condition.reason.as_str())
    };
    if !is_shared || !status.conditions.iter().any(waits) {
        return Vec::new();
    }
    let unapproved = status.approvals.iter().filter(|(_, has_approved)| !**has_approved);
    unapproved.map(|(msp_id, _)| msp_id.clone()).collect()
}

/// The conditions of a Chaincode, in which `Ready` is true once this owner has done its part.
pub(super) fn own_conditions(status: ChaincodeStatus) -> Vec<Condition> {
    let awaited = awaited(&status);
    let mut conditions = status.conditions;
    let ready = conditions.iter_mut().find(|condition| condition.type_ == kind::READY);
    if let Some(ready) = ready.filter(|_| !awaited.is_empty()) {
        "True".clone_into(&mut ready.status);
        ready.message = format!(
            "is approved here, and waits for {}: each deploys the same source with this --version",
            awaited.join(", ")
        );
    }
    conditions
}

/// Fails where other owners say that they run other code under the same definition.
pub(super) fn check_code(name: &str, status: &ChaincodeStatus) -> Result<(), CommandError> {
    let differs =
        |condition: &&Condition| condition.type_ == kind::CODE && condition.status != "True";
    let Some(found) = status.conditions.iter().find(differs) else { return Ok(()) };
    let remedy = "deploy their source with --force, or agree on a new --version";
    Err(format!("chaincode {name} is deployed, but {}: {remedy}", found.message).into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::super::objects::tests::objects;
    use super::*;

    fn status(is_shared: bool, kind: &str, reason: &str) -> ChaincodeStatus {
        let condition = json!({
            "type": kind, "status": "False", "reason": reason, "message": "the code differs",
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        });
        let status = json!({
            "record": {"shared": is_shared}, "conditions": [condition],
            "approvals": {"Org1MSP": true, "PartnerMSP": false},
        });
        serde_json::from_value(status).unwrap()
    }

    #[test]
    fn other_code_under_the_committed_version_would_leave_the_partners_behind() {
        let objects = objects();
        let spec = json!({"channelRef": "audit", "version": "1.0", "package": "asset_1.0:old"});
        let existing = Chaincode::new("asset", serde_json::from_value(spec).unwrap());
        let left = |package_id: &str, version: &str, members: &[&str]| {
            let committed = QueryChaincodeDefinitionResult {
                version: version.to_owned(),
                approvals: members.iter().map(|msp_id| ((*msp_id).to_owned(), true)).collect(),
                ..QueryChaincodeDefinitionResult::default()
            };
            left_behind(&objects, &existing, package_id, &committed)
        };
        let both = ["Org1MSP", "PartnerMSP"];
        assert_eq!(left("asset_1.0:new", "1.0", &both), ["PartnerMSP"]);
        assert!(left("asset_1.0:old", "1.0", &both).is_empty());
        assert!(left("asset_1.0:new", "0.9", &both).is_empty());
        assert!(left("asset_1.0:new", "1.0", &["Org1MSP", "Org2MSP"]).is_empty());

        let shared: Vec<bool> =
            objects.channels.iter().map(|channel| may_have_others(&objects, channel)).collect();
        assert_eq!(shared, [true, false]);
    }

    #[test]
    fn the_wait_ends_when_only_other_owners_have_to_act() {
        for reason in WAITS_FOR_OTHERS {
            let ready = own_conditions(status(true, "Ready", reason)).remove(0);
            assert_eq!(ready.status, "True");
            assert!(ready.message.contains("waits for PartnerMSP"), "{}", ready.message);
        }
        for (is_shared, reason) in [(true, "BuildFailed"), (false, "EndorsersUnknown")] {
            assert_eq!(own_conditions(status(is_shared, "Ready", reason))[0].status, "False");
        }
    }

    #[test]
    fn code_that_differs_from_the_partners_is_no_success() {
        assert!(check_code("asset", &status(true, "Ready", "ApprovalsNeeded")).is_ok());
        let error = check_code("asset", &status(true, kind::CODE, "CodeDiffers")).unwrap_err();
        assert!(error.to_string().contains("but the code differs"), "{error}");
    }
}
