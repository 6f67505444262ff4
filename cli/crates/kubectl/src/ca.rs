//! `kubectl weft ca`: it changes the spec, and the operator does the rest.

use kube::ResourceExt;
use serde_json::json;
use weft_api::{CaSpec, Condition, RolloverSpec};
use weft_cli::answer::CommandError;
use weft_cli::ca::{CaCommand, Request};
use weft_objects::conditions::{is_true, kind};

use super::context::{Context, retrying};
use super::objects::Objects;

/// Runs the command.
pub(crate) async fn run(context: &Context, command: CaCommand) -> Result<(), CommandError> {
    let mut request = Request::from(command);
    if request.orgs.is_empty() {
        request.orgs = with_keys_here(&Objects::read(context).await?)?;
    }
    for org in &request.orgs {
        let object = retrying(async || ask(context, &request, org).await).await?;
        eprintln!(
            "{org} rolls over: kubectl wait -n {} --for condition=RolledOver {object}",
            context.namespace
        );
    }
    Ok(())
}

/// The organizations of the namespace's only network whose nodes and users run here.
fn with_keys_here(objects: &Objects) -> Result<Vec<String>, CommandError> {
    let [network] = &objects.networks[..] else {
        return Err("name the organizations: the namespace has no network, or several".into());
    };
    let ordering = &network.spec.ordering;
    let orderers = (ordering.replicas > 0).then(|| ("ordering".to_owned(), &ordering.ca));
    let own = objects.organizations.iter().filter(|one| one.spec.external.is_none());
    let all = Vec::from_iter(own.map(|one| (one.name_any(), &one.spec.ca)).chain(orderers));
    if let Some((name, _)) = all.iter().find(|(_, ca)| ca.external.is_some()) {
        let remedy = "replace and revoke its keys there, and name the other organizations";
        return Err(format!("others run the CAs of {name}: {remedy}").into());
    }
    Ok(all.into_iter().map(|(name, _)| name).collect())
}

/// Returns the object that was changed, as `kubectl` names it.
async fn ask(context: &Context, request: &Request, org: &str) -> Result<String, CommandError> {
    let next = |spec: &CaSpec, begun: Option<u32>, conditions: &[Condition]| {
        // No status says whether a rollover that is under way has new keys.
        let is_next = request.new_keys || begun.is_none() || is_true(conditions, kind::ROLLED_OVER);
        let next =
            request.spec(spec, begun.unwrap_or(0), is_next, &RolloverSpec::default_overlap());
        let mut rollover = json!(next);
        // A merge removes only the fields that are null.
        rollover["newKeys"] = json!(next.new_keys.then_some(true));
        json!({"ca": {"rollover": rollover}})
    };
    let objects = Objects::read(context).await?;
    let networks =
        objects.networks.iter().filter(|one| org == "ordering" || org == one.spec.ordering.msp_id);
    match Vec::from_iter(networks)[..] {
        [] => {
            let member = objects.organization(org)?;
            let status = member.status.clone().unwrap_or_default();
            context
                .patch(member, next(&member.spec.ca, status.ca_generation, &status.conditions))
                .await?;
            Ok(format!("org/{}", member.name_any()))
        }
        [network] => {
            let status = network.status.clone().unwrap_or_default();
            let ordering =
                next(&network.spec.ordering.ca, status.ca_generation, &status.conditions);
            context.patch(network, json!({ "ordering": ordering })).await?;
            Ok(format!("ln/{}", network.name_any()))
        }
        _ => {
            Err(format!("{org} means several networks: set spec.ordering.ca.rollover of one")
                .into())
        }
    }
}
