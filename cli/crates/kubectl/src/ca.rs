//! `kubectl weft ca rollover`: it changes the spec, and the operator does the rest.

use kube::ResourceExt;
use serde_json::json;
use weft_api::{CaSpec, Condition, RolloverSpec};
use weft_cli::answer::CommandError;
use weft_cli::ca::{CaCommand, RolloverArgs};
use weft_objects::conditions::{is_true, kind};

use super::context::{Context, retrying};
use super::objects::Objects;

/// Runs the command.
pub(crate) async fn run(
    context: &Context,
    CaCommand::Rollover(args): CaCommand,
) -> Result<(), CommandError> {
    for org in &args.orgs {
        let object = retrying(async || ask(context, &args, org).await).await?;
        eprintln!(
            "{org} rolls over: kubectl wait -n {} --for condition=RolledOver {object}",
            context.namespace
        );
    }
    Ok(())
}

/// Returns the object that was changed, as `kubectl` names it.
async fn ask(context: &Context, args: &RolloverArgs, org: &str) -> Result<String, CommandError> {
    let next = |spec: &CaSpec, begun: Option<u32>, conditions: &[Condition]| {
        let is_done = begun.is_none() || is_true(conditions, kind::ROLLED_OVER);
        json!({"ca": {"rollover": args.spec(spec, begun.unwrap_or(0), is_done, &RolloverSpec::default_overlap())}})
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
