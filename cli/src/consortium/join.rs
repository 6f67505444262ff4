//! `weft member join`: from an invitation to a manifest and an answer.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use weft_api::OrganizationSpec;
use weft_crypto::sha256;
use weft_local::{check_objects, read_objects, shell};
use weft_model::Place;
use weft_model::manifest::{Manifest, Object, Reading};
use weft_model::membership::{AnswerFile, FileKind, InvitationFile, fingerprint};
use weft_rpc::clock::now;

use super::addresses;
use super::args::JoinArgs;
use super::files;
use super::manifest::{Composed, Wishes, compose};
use super::site::{OwnChannel, Present, Site, program};
use crate::answer::{CommandError, Output, put, save};

/// The first line of a manifest that the command wrote. A digest of the other lines follows.
const MARK: &str = "# Written by `weft member join`, which keeps this file once it is edited. ";

/// What the command has written.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Joined {
    channel: String,
    inviter: String,
    invitation_fingerprint: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    manifest: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<PathBuf>,
    /// The answer's.
    #[serde(skip_serializing_if = "Option::is_none")]
    fingerprint: Option<String>,
    msp_fingerprints: BTreeMap<String, String>,
    notes: Vec<String>,
}

/// A valid manifest for an invitation.
struct Draft {
    manifest: Manifest,
    /// Its file; `None` if the present one is kept.
    text: Option<String>,
    notes: Vec<String>,
}

/// `member join --manifest-only`, for a network in that place.
///
/// # Errors
/// What is wrong with the invitation or the company's own objects, and what to do.
pub fn write_manifest(args: &JoinArgs, place: Place, output: Output) -> Result<(), CommandError> {
    let invitation = read_invitation(&args.invitation)?;
    let mut joined = Joined::of(&invitation);
    Draft::of(&invitation, args, place)?.save(&args.out, &mut joined)?;
    joined.print(output)?;
    eprintln!(
        "next: apply the manifest, then `{} member join {} --answer-only`",
        program(place),
        shell::argument(&args.invitation)
    );
    Ok(())
}

/// Writes the manifest, has the site make CAs and addresses for it, and writes the answer.
pub(super) async fn join<S: Site>(
    site: &S,
    args: &JoinArgs,
    output: Output,
) -> Result<(), CommandError> {
    let invitation = read_invitation(&args.invitation)?;
    let id = invitation.channel.as_str();
    let mut joined = Joined::of(&invitation);
    let mut present = site.present().await?;
    check_same_channel(&present, &invitation)?;
    if present.genesis_hashes.contains_key(id) {
        // The invitation may be older than the manifest, and its values would count as edits.
        joined.notes.push(format!("your nodes have channel {id} already, so the manifest stays"));
    } else if !args.answer_only {
        let draft = Draft::of(&invitation, args, S::PLACE)?;
        check_keeps(&present.manifest, &draft.manifest)?;
        draft.save(&args.out, &mut joined)?;
        site.apply(&args.out).await?;
        present = site.present().await?;
    }
    if !present.manifest.channels.iter().any(|channel| channel.name == id) {
        return Err(format!(
            "failed to answer: there is no Channel {id} here yet; apply the manifest first, or leave \
             out --answer-only"
        )
        .into());
    }
    let channel = present.channel(Some(id))?;
    let member = own_member(&channel, args.name.as_deref())?;
    let applicant = site.applicant(&channel, member, Duration::from_secs(args.timeout)).await?;
    let answer = AnswerFile::write(&invitation, &applicant)?;
    let path = args.answer.clone().unwrap_or_else(|| format!("{}.answer", member.name).into());
    save_answer(&answer, &path)?;

    for nodes in std::iter::once(&applicant.peers).chain(&applicant.orderers) {
        joined.msp_fingerprints.insert(nodes.msp.name.clone(), fingerprint(&nodes.msp));
    }
    joined.notes.extend(addresses::warning_about(&answer.newcomer, &invitation.location.orderers));
    joined.fingerprint = Some(answer.fingerprint);
    joined.answer = Some(path);
    joined.print(output)?;
    eprintln!("send the answer, and compare both fingerprints by another way, such as the phone");
    if let (Place::Machine, Some(manifest)) = (S::PLACE, &joined.manifest) {
        let manifest = shell::argument(manifest);
        eprintln!("next: `weft up -f {manifest} --detach`; your nodes join once you are admitted");
    }
    Ok(())
}

fn read_invitation(path: &Path) -> Result<InvitationFile, CommandError> {
    let invitation = InvitationFile::read(&files::read_text(path)?)
        .map_err(|error| files::explain_damage(FileKind::Invitation, error))?;
    invitation.check_time(now())?;
    Ok(invitation)
}

/// A Channel of the same name must be the one of this invitation.
fn check_same_channel(present: &Present, invitation: &InvitationFile) -> Result<(), CommandError> {
    let id = invitation.channel.as_str();
    let found = present.manifest.channels.iter().find(|channel| channel.name == id);
    let named = found
        .map(|channel| channel.spec.invitation.as_ref().map(|invitation| &invitation.genesis_hash));
    let recorded = present.genesis_hashes.get(id);
    let is_same = |hash: &String| *hash == invitation.location.genesis_hash;
    if recorded.map_or_else(|| named.is_none_or(|hash| hash.is_some_and(is_same)), is_same) {
        return Ok(());
    }
    Err(format!(
        "failed to join channel {id}: there is another channel of that name here; join in another \
         directory (--dir) or namespace (-n)"
    )
    .into())
}

/// Joining must not take anything away from a network that runs already.
fn check_keeps(present: &Manifest, next: &Manifest) -> Result<(), CommandError> {
    let is_replaced = |name: &str| next.networks.iter().any(|network| network.name == name);
    let organizations = present.organizations.iter().filter(|found| {
        let is_kept = next.organizations.iter().any(|kept| kept.name == found.name);
        is_replaced(&found.spec.network_ref) && found.spec.external.is_none() && !is_kept
    });
    let channels = present.channels.iter().filter(|found| {
        let is_kept = next.channels.iter().any(|kept| kept.name == found.name);
        is_replaced(&found.spec.network_ref) && !is_kept
    });
    let lost: Vec<String> = organizations
        .map(|found| format!("Organization {}", found.name))
        .chain(channels.map(|found| format!("Channel {}", found.name)))
        .collect();
    if lost.is_empty() {
        return Ok(());
    }
    Err(format!(
        "failed to join: the network of that name here has {}, which the new manifest lacks; name \
         its whole manifest with -f, or join in another directory (--dir) or namespace (-n)",
        lost.join(", ")
    )
    .into())
}

/// The Organization that joins.
fn own_member<'a>(
    channel: &'a OwnChannel,
    name: Option<&str>,
) -> Result<&'a Object<OrganizationSpec>, CommandError> {
    let mut members: Vec<&Object<OrganizationSpec>> = channel.organizations.iter().collect();
    members.retain(|own| channel.spec.organizations.contains(&own.name));
    members.retain(|own| name.is_none_or(|name| own.name == name));
    match members.as_slice() {
        [only] => Ok(*only),
        _ => Err(format!(
            "failed to answer: --name has to name one Organization of Channel {} that runs here",
            channel.id
        )
        .into()),
    }
}

fn save_answer(answer: &AnswerFile, path: &Path) -> Result<(), CommandError> {
    let AnswerFile { channel, newcomer, expires, text, .. } = answer;
    files::check_replaceable(path, "--answer", |bytes| {
        let earlier = AnswerFile::read(&String::from_utf8_lossy(bytes));
        earlier.is_ok_and(|earlier| earlier.newcomer.msp_id == newcomer.msp_id)
    })?;
    let file = format!(
        "The answer of {} for the channel {channel}, valid until {expires}.\n\
         It has no secret. `weft member admit FILE` proposes to admit its author.\n\n{text}",
        newcomer.msp_id
    );
    save(path, file.as_bytes(), true)
}

impl Draft {
    fn of(
        invitation: &InvitationFile,
        args: &JoinArgs,
        place: Place,
    ) -> Result<Draft, CommandError> {
        let mut earlier = None;
        files::check_replaceable(&args.out, "--out", |bytes| {
            let text = String::from_utf8_lossy(bytes).into_owned();
            let is_own = text.contains(MARK) && text.contains(&invitation.location.genesis_hash);
            earlier = Some(text);
            is_own
        })
        .map_err(|error| {
            let out = shell::argument(&args.out);
            format!(
                "{error}; to add this channel to that manifest's network, use `-f {out} --out NEW`"
            )
        })?;
        let has_wishes = !args.file.is_empty() || args.name.is_some() || args.orderers.is_some();
        if let Some(text) = earlier.filter(|text| is_edited(text) || !has_wishes) {
            let note = format!(
                "{} stays as it is; remove it to have it written from the invitation and the flags",
                args.out.display()
            );
            let manifest = validate(&text, &args.out, place)?;
            return Ok(Draft { manifest, text: None, notes: vec![note] });
        }
        let own = read_objects(&args.file)?;
        let directory = own_directory(args)?;
        let wishes = Wishes {
            objects: &own.written,
            directory: directory.as_deref(),
            name: args.name.as_deref(),
            orderers: args.orderers,
            place,
        };
        let Composed { text, mut notes } = compose(invitation, wishes)?;
        let text = format!("{MARK}{}\n{text}", digest(&text));
        let manifest = validate(&text, &args.out, place)?;
        notes.extend(own.others.iter().map(|other| format!("{other}: apply it yourself")));
        Ok(Draft { manifest, text: Some(text), notes })
    }

    fn save(self, path: &Path, joined: &mut Joined) -> Result<(), CommandError> {
        if let Some(text) = &self.text {
            save(path, text.as_bytes(), true)?;
        }
        joined.manifest = Some(path.to_owned());
        joined.notes.extend(self.notes);
        Ok(())
    }
}

fn digest(text: &str) -> String {
    sha256(text.as_bytes()).to_string().chars().take(16).collect()
}

fn is_edited(manifest: &str) -> bool {
    let parts = manifest.strip_prefix(MARK).and_then(|rest| rest.split_once('\n'));
    parts.is_none_or(|(written, rest)| written != digest(rest))
}

/// The directory that the paths of the own objects are relative to, unless it is the new manifest's.
fn own_directory(args: &JoinArgs) -> Result<Option<PathBuf>, CommandError> {
    let Some(first) = args.file.first() else { return Ok(None) };
    let own = std::path::absolute(first)?;
    let own = if own.is_dir() { Some(own.as_path()) } else { own.parent() };
    let out = std::path::absolute(&args.out)?;
    Ok(own.filter(|own| Some(*own) != out.parent()).map(Path::to_owned))
}

/// Checks a manifest as `weft validate` does.
pub(crate) fn validate(text: &str, path: &Path, place: Place) -> Result<Manifest, CommandError> {
    let mut reading = Reading::default();
    reading.add(text.as_bytes())?;
    let (_, checked) = check_objects(reading, &[path.to_owned()], place)?;
    Ok(checked.manifest)
}

impl Joined {
    fn of(invitation: &InvitationFile) -> Joined {
        Joined {
            channel: invitation.channel.to_string(),
            inviter: invitation.inviter.to_string(),
            invitation_fingerprint: invitation.fingerprint.clone(),
            ..Joined::default()
        }
    }

    fn print(&self, output: Output) -> Result<(), CommandError> {
        for note in &self.notes {
            eprintln!("note: {note}");
        }
        let mut lines = vec![
            format!("invitation of {} to channel {}", self.inviter, self.channel),
            format!("fingerprint of the invitation: {}", self.invitation_fingerprint),
        ];
        lines.extend(self.manifest.iter().map(|path| format!("manifest: {}", path.display())));
        lines.extend(self.answer.iter().map(|path| format!("answer: {}", path.display())));
        lines
            .extend(self.fingerprint.iter().map(|own| format!("fingerprint of the answer: {own}")));
        for (msp_id, msp) in &self.msp_fingerprints {
            lines.push(format!("fingerprint of {msp_id}: {msp}"));
        }
        put(&output.structured(self)?.unwrap_or_else(|| lines.join("\n") + "\n"))
    }
}
