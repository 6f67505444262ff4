//! `kubectl weft identity`: it changes an organization's spec, and reads the Secrets that the operator
//! makes of it.

use std::time::Duration;

use kube::ResourceExt;
use serde_json::{Value, json};
use weft_api::{Organization, OrganizationSpec, Stored, UserSpec};
use weft_cli::answer::{CommandError, Output, patiently};
use weft_cli::identity::{self, IdentityCommand, IssueArgs, UserArgs};

use super::context::{Context, retrying};
use super::error::ClusterError;
use super::objects::Objects;
use super::revocation;
use super::secret::{Identity, secret_name};

/// Twice the time within which a revocation is in force on a channel that orders.
const REVOCATION_WAIT: Duration = Duration::from_secs(60);

/// Runs the command.
pub(crate) async fn run(
    context: &Context,
    command: IdentityCommand,
    output: Output,
) -> Result<(), CommandError> {
    let read = async |UserArgs { org, user }: &UserArgs| {
        let organization = managed(context, org).await?;
        Identity::read(context, &organization, user).await?.files(&organization, user)
    };
    match command {
        IdentityCommand::Export(args) => read(&args.who).await?.export(&args, output),
        IdentityCommand::Issue(args) => {
            let UserArgs { org, user } = &args.export.who;
            let organization = change(context, org, |spec| args.add_to(spec)).await?;
            let issued = patiently(
                "waiting for the operator to issue the identity",
                wait(context, &organization, &args),
            );
            issued.await?.files(&organization, user)?.export(&args.export, output)
        }
        IdentityCommand::Revoke(who) => {
            let identity = read(&who).await?;
            change(context, &who.org, |spec| identity.revoke_in(spec)).await?;
            eprintln!("the operator revokes the certificates of {} on all channels", who.user);
            let in_force = revocation::await_in_force(context, &identity, REVOCATION_WAIT);
            patiently("waiting until the channels have the revocation", in_force).await
        }
        IdentityCommand::List { org } => {
            let (organization, mut all) = (managed(context, &org).await?, Vec::new());
            for user in identity::users(&organization.spec) {
                let found = Identity::find(context, &organization, &user.name).await?;
                all.extend(found.map(|found| found.files(&organization, &user.name)).transpose()?);
            }
            identity::list(&all, output)
        }
    }
}

/// An organization whose keys are in this cluster.
async fn managed(context: &Context, org: &str) -> Result<Organization, ClusterError> {
    let found = Objects::read(context).await?.organization(org)?.clone();
    match found.spec.external {
        Some(_) => Err(ClusterError::External {
            organization: found.name_any(),
            wish: "issuing identities",
        }),
        None => Ok(found),
    }
}

/// Changes an organization's users and revocations, and returns it.
async fn change(
    context: &Context,
    org: &str,
    change: impl Fn(&mut OrganizationSpec) -> Result<(), CommandError>,
) -> Result<Organization, CommandError> {
    retrying(async || {
        let name = managed(context, org).await?.name_any();
        let stored: Stored<Organization> = context.get(&name).await?;
        let before = &stored.object;
        let mut spec = before.spec.clone();
        change(&mut spec)?;
        if spec == before.spec {
            return Ok(stored.object);
        }
        let users: Vec<Value> = spec.users.iter().map(|user| as_stored(&stored, user)).collect();
        let mut patch = json!({"users": users});
        if spec.ca.revoked != before.spec.ca.revoked {
            patch["ca"] = json!({"revoked": spec.ca.revoked});
        }
        let after = context.patch(before, patch).await?;
        identity::remind(&name, &before.spec, &after.spec);
        Ok(after)
    })
    .await
}

/// A patch replaces the whole list of users, so an unchanged user needs its unknown fields, too.
fn as_stored(organization: &Stored<Organization>, user: &UserSpec) -> Value {
    match organization.object.spec.users.iter().position(|known| known == user) {
        Some(index) => organization.spec["users"][index].clone(),
        None => json!(user),
    }
}

async fn wait(
    context: &Context,
    organization: &Organization,
    args: &IssueArgs,
) -> Result<Identity, ClusterError> {
    let complete = async {
        loop {
            let found = Identity::find(context, organization, &args.export.who.user).await?;
            if let Some(identity) = found.filter(Identity::is_complete) {
                return Ok(identity);
            }
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
    };
    match tokio::time::timeout(Duration::from_secs(args.timeout), complete).await {
        Ok(outcome) => outcome,
        Err(_) => Err(ClusterError::Timeout {
            what: format!(
                "there is no Secret {}/{}",
                context.namespace,
                secret_name(organization, &args.export.who.user)
            ),
            seconds: args.timeout,
            because: because(context, organization).await,
        }),
    }
}

/// What the organization's status says about it.
async fn because(context: &Context, organization: &Organization) -> Vec<String> {
    let now = context.get::<Organization>(&organization.name_any()).await.ok();
    let status = now.and_then(|organization| organization.status).unwrap_or_default();
    let bad = status.conditions.into_iter().filter(|one| one.status != "True");
    let reported: Vec<String> =
        bad.map(|one| format!("{} is {}: {}", one.type_, one.status, one.message)).collect();
    if reported.is_empty() { vec!["is the operator running?".to_owned()] } else { reported }
}

#[cfg(test)]
#[path = "identity_tests.rs"]
mod tests;
