//! `weft identity` and `weft ca` on this machine: they change the network's own copy of its manifest,
//! and bring that up.

mod cas;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use weft_api::{CaSpec, OrganizationSpec};
use weft_local::certificates::material::register;
use weft_local::directory::layout::{Layout, ORDERING};
use weft_local::directory::state::State;
use weft_local::progress::Terminal;
use weft_local::{Runner, leave_supervisor, read_manifest};
use weft_model::manifest::{Manifest, Object};
use weft_model::pki::rollover::{Phase, Rollover};
use weft_types::ChannelId;

use self::cas::Cas;
use crate::answer::{CommandError, Output, load};
use crate::ca::CaCommand;
use crate::identity::{self, Identity, IdentityCommand, UserArgs, Users, unrevoked};
use crate::local::{self, runs_elsewhere, unknown};

/// Carries out a command on identities.
pub(super) async fn identity(
    dir: &Path,
    command: IdentityCommand,
    output: Output,
) -> Result<(), CommandError> {
    let (layout, state, _) = local::network(dir)?;
    match command {
        IdentityCommand::List { org } => {
            let cas = cas(&layout, &org)?;
            let enrolled = cas.enrolled(dir).await?;
            cas.warn_of_gaps(&state)?;
            users(&layout, &org)?.list(&enrolled, output)
        }
        IdentityCommand::Export(args) => find(&layout, &args.who)?.export(&args, output),
        IdentityCommand::Issue(args) => {
            let org = &args.export.who.org;
            let check = || users(&layout, org)?.check(&args);
            change(dir, org, |spec| check().and_then(|()| args.add_to(spec))).await?;
            find(&layout, &args.export.who)?.export(&args.export, output)
        }
        IdentityCommand::Revoke(who) => {
            cas(&layout, &who.org)?.warn_of_gaps(&state)?;
            let outdated = revoke(dir, &layout, &who).await?;
            let outdated: Vec<&str> = outdated.iter().map(ChannelId::as_str).collect();
            if outdated.is_empty() {
                eprintln!("the certificates of {} are revoked for good", who.user);
                return Ok(());
            }
            Err(format!(
                "the revocation is recorded, but not in force yet on channel {}; the supervisor \
                 sends it as soon as the channel takes it",
                outdated.join(", ")
            )
            .into())
        }
    }
}

/// Revokes a user at the CA server and in the manifest. Returns the channels that lack that yet.
async fn revoke(
    dir: &Path,
    layout: &Layout,
    UserArgs { org, user }: &UserArgs,
) -> Result<Vec<ChannelId>, CommandError> {
    let cas = cas(layout, org)?;
    // The server comes first, because the run takes its list to the channels.
    let is_enrolled = cas.revoke(user).await.ok();
    let revoke = |spec: &mut OrganizationSpec| {
        users(layout, org)?.revocation(user, is_enrolled != Some(false))?.add_to(spec);
        Ok(())
    };
    let outdated = change(dir, org, revoke).await?;
    if is_enrolled.is_some() {
        return Ok(outdated);
    }
    // The run has started a server that was down.
    if cas.revoke(user).await.map_err(|error| unrevoked(user, &error))? {
        return amend(dir, |_, _| Ok(())).await;
    }
    // Nobody may know the name.
    users(layout, org)?.revocation(user, false).map(|_| outdated)
}

/// Carries out a command on CAs.
pub(super) async fn ca(dir: &Path, command: CaCommand) -> Result<(), CommandError> {
    let mut request = crate::ca::Request::from(command);
    amend(dir, |manifest, state| {
        if request.orgs.is_empty() {
            let own = manifest.organizations.iter().filter(|one| one.spec.external.is_none());
            request.orgs = own.map(|one| one.name.clone()).chain([ORDERING.to_owned()]).collect();
        }
        // Those that are ahead of the others then keep their new keys.
        let mut is_resumed = false;
        for org in &request.orgs {
            let last = state.rollovers.get(ca_of(manifest, org)?.0);
            let is_unfinished = |last: &Rollover| last.has_new_keys() && last.phase != Phase::Done;
            is_resumed |= request.new_keys && last.is_some_and(is_unfinished);
        }
        for org in &request.orgs {
            let (name, spec) = ca_of(manifest, org)?;
            let last = state.rollovers.get(name);
            if is_resumed && last.is_some_and(Rollover::has_new_keys) {
                continue;
            }
            let is_next = request.new_keys || last.is_none_or(|last| last.phase == Phase::Done);
            let begun = last.map_or(0, |last| last.generation);
            spec.rollover = Some(request.spec(spec, begun, is_next, "0s"));
        }
        Ok(())
    })
    .await
    .map(drop)
}

/// The name under which the state has an organization or the orderers, and the spec of their CAs.
fn ca_of<'a>(
    manifest: &'a mut Manifest,
    org: &str,
) -> Result<(&'a str, &'a mut CaSpec), CommandError> {
    let mut services = manifest.networks.iter().map(|one| &one.spec.ordering);
    match services.position(|one| org == ORDERING || org == one.msp_id) {
        Some(at) => Ok((ORDERING, &mut manifest.networks[at].spec.ordering.ca)),
        None => organization(manifest, org).map(|one| (one.name.as_str(), &mut one.spec.ca)),
    }
}

/// Returns the shared channels that do not have the newest MSPs of this owner yet.
async fn amend(
    dir: &Path,
    change: impl FnOnce(&mut Manifest, &State) -> Result<(), CommandError>,
) -> Result<Vec<ChannelId>, CommandError> {
    let weft = std::env::current_exe()?;
    let done = async {
        let mut runner = Runner::amend(dir, &weft, Arc::new(Terminal), change)?;
        runner.bring_up().await?;
        Ok::<_, CommandError>(runner.outdated_channels())
    }
    .await;
    leave_supervisor(dir, &weft).await?;
    done
}

async fn change(
    dir: &Path,
    org: &str,
    change: impl FnOnce(&mut OrganizationSpec) -> Result<(), CommandError>,
) -> Result<Vec<ChannelId>, CommandError> {
    let mut changed = None;
    let outdated = amend(dir, |manifest, _| {
        let Object { name, spec } = organization(manifest, org)?;
        let before = spec.clone();
        change(spec)?;
        changed = Some((name.clone(), before, spec.clone()));
        Ok(())
    })
    .await?;
    if let Some((name, before, after)) = changed {
        identity::remind(&name, &before, &after);
    }
    Ok(outdated)
}

fn organization<'a>(
    manifest: &'a mut Manifest,
    org: &str,
) -> Result<&'a mut Object<OrganizationSpec>, CommandError> {
    let all = &mut manifest.organizations;
    let error = unknown("organization", org, all.iter().map(|one| one.name.as_str()));
    let found = all
        .iter_mut()
        .find(|object| object.name == org || object.spec.msp_id == org)
        .ok_or(error)?;
    if found.spec.external.is_some() { Err(runs_elsewhere(org)) } else { Ok(found) }
}

fn cas<'a>(layout: &'a Layout, org: &str) -> Result<Cas<'a>, CommandError> {
    let mut manifest = read_manifest(&[layout.manifest()])?.manifest;
    Ok(Cas { layout, organization: organization(&mut manifest, org)?.clone() })
}

fn users(layout: &Layout, org: &str) -> Result<Users, CommandError> {
    let mut manifest = read_manifest(&[layout.manifest()])?.manifest;
    let Object { name, spec } = organization(&mut manifest, org)?;
    let specs = identity::users(spec);
    Ok(Users {
        organization: name.clone(),
        msp_id: spec.msp_id.clone(),
        secrets: BTreeMap::new(),
        register: register::load(layout, name, &specs)?,
        specs,
        now: weft_rpc::clock::now(),
    })
}

fn find(layout: &Layout, UserArgs { org, user }: &UserArgs) -> Result<Identity, CommandError> {
    let Users { organization, msp_id, specs, register, .. } = users(layout, org)?;
    if specs.iter().all(|spec| spec.name != *user) {
        return Err(unknown("user", user, specs.iter().map(|spec| spec.name.as_str())));
    }
    if let Some(barred) = register.barred(user) {
        return Err(barred.to_string().into());
    }
    let files = files_below(&layout.user(&organization, user))?;
    Ok(Identity { organization, msp_id, user: user.clone(), secret: None, files })
}

fn files_below(folder: &Path) -> Result<BTreeMap<PathBuf, String>, CommandError> {
    let (mut files, mut open) = (BTreeMap::new(), vec![folder.to_owned()]);
    while let Some(path) = open.pop() {
        match path.read_dir() {
            Ok(entries) => open.extend(entries.flatten().map(|entry| entry.path())),
            Err(_) => {
                _ = files
                    .insert(path.strip_prefix(folder)?.to_owned(), String::from_utf8(load(&path)?)?)
            }
        }
    }
    Ok(files)
}
