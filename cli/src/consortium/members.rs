//! `weft member`: invite, admit, list, remove and leave.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde_json::json;
use weft_api::DecisionSpec;
use weft_config::Bundle;
use weft_converge::proposals::Committed;
use weft_model::channel_config::{seats, shared};
use weft_model::membership::{
    AnswerFile, ConsensusOptions, Contract, FileKind, InvitationFile, Terms, fingerprint,
};
use weft_model::sharing::ProposalId;
use weft_model::text::escaped;
use weft_plan::consortium::change::Change;
use weft_plan::consortium::{ledger_spec, settings, tolerance};
use weft_plan::restore::check_first_admission;
use weft_protos::common::Config;
use weft_rpc::clock::now;
use weft_types::MspId;

use super::addresses;
use super::args::{ChangeArgs, MemberCommand};
use super::decision::{Confirm, Decision, Intent, Target};
use super::description::{Description, as_text, warn};
use super::files;
use super::join;
use super::site::{OwnChannel, Site};
use super::view::ChannelView;
use crate::answer::{CommandError, Output, put, save};
use crate::table::Table;

/// Carries out a command on members.
///
/// # Errors
/// What went wrong, and what to do.
pub async fn member<S: Site>(
    site: &S,
    command: MemberCommand,
    output: Output,
) -> Result<(), CommandError> {
    match command {
        MemberCommand::Invite { out, on } => {
            invite(&ChannelView::open(site, on.channel.as_deref()).await?, out, output).await
        }
        MemberCommand::Join(args) if args.manifest_only => {
            join::write_manifest(&args, S::PLACE, output)
        }
        MemberCommand::Join(args) => join::join(site, &args, output).await,
        MemberCommand::Admit { answer, accept, change } => {
            admit(site, &answer, &accept, &change, output).await
        }
        MemberCommand::List(on) => {
            let view = ChannelView::open(site, on.channel.as_deref()).await?;
            let listing = Listing::of(&view.bundle, &view.channel);
            put(&output.structured(&listing)?.unwrap_or_else(|| listing.text()))
        }
        MemberCommand::Patch(on) => patch(site, on.channel.as_deref(), output).await,
        MemberCommand::Leave(change) => remove(site, None, &change, output).await,
        MemberCommand::Remove { member, change } => {
            remove(site, Some(MspId::new(&member)?), &change, output).await
        }
    }
}

async fn patch(site: &impl Site, name: Option<&str>, output: Output) -> Result<(), CommandError> {
    let present = site.present().await?;
    if present.manifest.channels.is_empty() {
        return Err(site.no_channel());
    }
    let channel = present.channel(name)?;
    let behind = as_text(&site.behind(&channel).await?);
    let whole = json!({"channel": channel.id.as_str(), "behind": behind});
    if let Some(text) = output.structured(&whole)? {
        return put(&text);
    }
    if behind.is_empty() {
        eprintln!("the manifest is not behind channel {}", channel.id);
        return Ok(());
    }
    put(&(behind.join("\n") + "\n"))?;
    eprintln!("make these changes in your manifest, and apply it; they propose nothing");
    Ok(())
}

async fn invite(
    view: &ChannelView,
    out: Option<PathBuf>,
    output: Output,
) -> Result<(), CommandError> {
    let ChannelView { channel, bundle, genesis_hash, .. } = view;
    let path = out.unwrap_or_else(|| format!("{}.invitation", channel.id).into());
    files::check_replaceable(&path, "--out", |bytes| {
        InvitationFile::read(&String::from_utf8_lossy(bytes)).is_ok()
    })?;
    let is_ready_to_share = channel.network.spec.ordering.shared && channel.runs_orderers();
    let definitions = view.definitions().await?;
    let (members, terms, mut warnings) = terms(bundle, &definitions, is_ready_to_share)?;
    if terms.shares_ordering {
        warnings.extend(missing_consent(channel));
    }
    let invitation =
        InvitationFile::write(bundle, genesis_hash, &members, terms, view.admin(), now())?;
    let orgs = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    let own = orgs.filter(|found| channel.is_own(found.org.msp_id.as_str()));
    let mut announced = invitation.location.orderers.clone();
    announced.extend(own.flat_map(|found| &found.anchor_peers).map(|peer| peer.address()));
    warnings.extend(addresses::warning(&announced));

    let InvitationFile { inviter, expires, fingerprint, text, .. } = &invitation;
    let id = &channel.id;
    let file = format!(
        "An invitation of {inviter} to the channel {id}, valid until {expires}.\n\
         It has no secret. `weft member join FILE --name NAME` answers it.\n\n{text}"
    );
    save(&path, file.as_bytes(), true)?;
    warn(&warnings);
    let written = json!({
        "channel": id.as_str(), "invitation": path.display().to_string(),
        "fingerprint": fingerprint, "expires": expires.to_string(), "warnings": warnings,
    });
    let lines = format!(
        "invitation: {}, valid until {expires}\nfingerprint of the invitation: {fingerprint}\n",
        path.display()
    );
    put(&output.structured(&written)?.unwrap_or(lines))?;
    eprintln!("send the file, and compare its fingerprint by another way, such as the phone");
    Ok(())
}

/// What an invitation says of a channel: its members and its terms. Also warnings about what it lacks.
pub(crate) fn terms(
    bundle: &Bundle,
    definitions: &[Committed],
    is_ready_to_share: bool,
) -> Result<(Vec<MspId>, Terms, Vec<String>), CommandError> {
    let ledger = ledger_spec::of(bundle);
    let ordering = ConsensusOptions::of(&ledger.ordering)
        .ok_or("failed to invite: no manifest can name the channel's consensus type")?;
    let mut contracts = Vec::new();
    let mut warnings = Vec::new();
    for (name, committed) in definitions {
        match Contract::of(name, committed) {
            Some(contract) => contracts.push(contract),
            None => warnings.push(escaped(&format!(
                "the invitation lacks the chaincode {name}, whose policies no Chaincode can spell: \
                 define it again with policy text, or the newcomer cannot endorse it"
            ))),
        }
    }
    let has_several = bundle.orderer().is_some_and(|orderer| orderer.orgs.len() > 1);
    let terms = Terms {
        crypto: ledger.crypto,
        shares_ordering: ordering.is_for_several_companies() && (has_several || is_ready_to_share),
        ordering,
        batch: ledger.batch,
        policies: ledger.policies,
        acls: ledger.acls,
        contracts,
    };
    Ok((ledger.members, terms, warnings))
}

fn missing_consent(channel: &OwnChannel) -> Option<String> {
    (channel.runs_orderers() && channel.spec.standing_consent.is_none()).then(|| {
        format!(
            "Channel {} lacks `standingConsent: Consenters`: each consenter that another company \
             adds or replaces then waits for your approval",
            channel.id
        )
    })
}

async fn admit(
    site: &impl Site,
    answer: &Path,
    accept: &[ProposalId],
    args: &ChangeArgs,
    output: Output,
) -> Result<(), CommandError> {
    let answer = AnswerFile::read(&files::read_text(answer)?)
        .map_err(|error| files::explain_damage(FileKind::Answer, error))?;
    let mut view = ChannelView::open(site, args.channel.as_deref()).await?;
    answer.check(&view.bundle, &view.genesis_hash, now())?;
    let after = shared::admit(&view.bundle, &answer.newcomer)?;
    view.bundle.following(after.clone())?;
    let accept = accept.iter().map(ToString::to_string).collect();
    let spec = DecisionSpec { admit: Some(answer.text.clone()), accept, ..DecisionSpec::default() };
    let mut decision = proposal(&view, spec, after).await?;
    let description = &mut decision.description;
    description.fingerprint = Some(answer.fingerprint.clone());
    description.invitation_fingerprint = Some(answer.invitation.clone());
    if answer.newcomer.ordering.is_some() {
        description.warnings.extend(missing_consent(&view.channel));
    }
    if view.has_no_partner() {
        let manifest = site.present().await?.manifest;
        check_first_admission(&manifest, &view.channel.id, &view.genesis_hash)?;
        let warning = "take a new backup after this admission: an earlier one knows no other member, \
                       so its restore cannot fetch the later blocks";
        description.warnings.push(warning.to_owned());
    }
    let orderers = view.bundle.orderer_endpoints();
    let orderers: Vec<String> = orderers.iter().map(|(_, at)| at.to_string()).collect();
    description.warnings.extend(addresses::warning_about(&answer.newcomer, &orderers));
    match args.dry_run {
        true => decision.print(&view, output),
        false => decision.make(site, &mut view, Confirm::unless(args.yes), output).await,
    }
}

/// Without a `member`, this company leaves.
async fn remove(
    site: &impl Site,
    member: Option<MspId>,
    args: &ChangeArgs,
    output: Output,
) -> Result<(), CommandError> {
    let mut view = ChannelView::open(site, args.channel.as_deref()).await?;
    let member = leaver(&view.bundle, &view.channel, member)?;
    let after = shared::remove(&view.bundle, &member)?;
    if after == *view.bundle.config() {
        return Err(format!(
            "failed to remove {member}: it has no seat left, or runs the channel's last orderers; \
             `{} member list` shows them",
            view.program
        )
        .into());
    }
    let spec = DecisionSpec { remove: Some(member.to_string()), ..DecisionSpec::default() };
    let decision = proposal(&view, spec, after).await?;
    match args.dry_run {
        true => decision.print(&view, output),
        false => decision.make(site, &mut view, Confirm::unless(args.yes), output).await,
    }
}

/// The organization to remove: the named one, or this company's.
pub(super) fn leaver(
    bundle: &Bundle,
    channel: &OwnChannel,
    named: Option<MspId>,
) -> Result<MspId, CommandError> {
    let id = &channel.id;
    let all: Vec<&MspId> = bundle.organizations().into_iter().map(|org| &org.msp_id).collect();
    let (mut own, others): (Vec<&MspId>, Vec<&MspId>) =
        all.iter().copied().partition(|msp_id| channel.is_own(msp_id.as_str()));
    if others.is_empty() {
        return Err(format!(
            "channel {id} has no other owner: remove a member from spec.organizations of the Channel"
        )
        .into());
    }
    let list = |ids: &[&MspId]| ids.iter().map(|id| id.as_str()).collect::<Vec<_>>().join(", ");
    if let Some(named) = named {
        return match all.contains(&&named) {
            true => Ok(named),
            false => Err(format!("channel {id} has no {named}; it has {}", list(&all)).into()),
        };
    }
    // The orderers of a company leave with its last member.
    let is_member =
        |msp_id: &&MspId| bundle.application().is_some_and(|group| group.org_of(msp_id).is_some());
    if own.iter().any(is_member) {
        own.retain(is_member);
    }
    match own.as_slice() {
        [] => Err(format!("your company has left channel {id} already").into()),
        [only] => Ok((*only).clone()),
        several => Err(format!(
            "your company has several members of channel {id}: {}; name each in `member remove`",
            list(several)
        )
        .into()),
    }
}

/// The decision that proposes the config `after`.
async fn proposal(
    view: &ChannelView,
    spec: DecisionSpec,
    after: Config,
) -> Result<Decision, CommandError> {
    let change = Change::to(&view.bundle, after).ok_or("the channel has that change already")?;
    let at = u32::try_from(settings::members_version(&view.bundle))?;
    Ok(Decision {
        spec: DecisionSpec { at: Some(at), ..spec },
        description: Description::of_change(view, &change).await?,
        target: Target::Config(Box::new(change)),
        intent: Intent::Sign,
    })
}

/// The organizations of a channel.
#[derive(Serialize)]
pub(super) struct Listing {
    channel: String,
    members: Vec<Member>,
    orderers: Vec<Ordering>,
    tolerance: String,
    warnings: Vec<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Member {
    msp_id: String,
    own: bool,
    fingerprint: String,
    anchor_peers: Vec<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Ordering {
    msp_id: String,
    own: bool,
    fingerprint: String,
    /// The members that it names as its company.
    company: Vec<String>,
    seats: usize,
    consenters: Vec<String>,
}

impl Listing {
    pub(super) fn of(bundle: &Bundle, channel: &OwnChannel) -> Listing {
        let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
        let members = members.map(|found| Member {
            msp_id: found.org.msp_id.to_string(),
            own: channel.is_own(found.org.msp_id.as_str()),
            fingerprint: fingerprint(&found.org.msp),
            anchor_peers: found.anchor_peers.iter().map(|peer| escaped(&peer.address())).collect(),
        });
        let listed = seats::consenters(bundle);
        let orderers = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
        let orderers = orderers.map(|found| {
            let msp_id = &found.org.msp_id;
            let own = listed.iter().filter(|consenter| consenter.owner.as_ref() == Some(msp_id));
            Ordering {
                msp_id: msp_id.to_string(),
                own: channel.is_own(msp_id.as_str()),
                fingerprint: fingerprint(&found.org.msp),
                company: seats::company_of(bundle, msp_id).iter().map(MspId::to_string).collect(),
                seats: seats::seats(bundle, &listed, msp_id),
                consenters: own.map(|consenter| escaped(&consenter.endpoint.to_string())).collect(),
            }
        });
        let tolerance = tolerance::of(bundle);
        Listing {
            channel: channel.id.to_string(),
            members: members.collect(),
            orderers: orderers.collect(),
            tolerance: escaped(&tolerance.sentence),
            warnings: as_text(&tolerance.warnings),
        }
    }

    pub(super) fn text(&self) -> String {
        let name = |msp_id: &str, is_own: bool| match is_own {
            true => format!("{msp_id} (you)"),
            false => msp_id.to_owned(),
        };
        let list = |all: &[String]| if all.is_empty() { "-".to_owned() } else { all.join(", ") };
        let mut members = Table::new(&["MEMBER", "FINGERPRINT", "ANCHOR PEERS"]);
        for member in &self.members {
            let peers = list(&member.anchor_peers);
            members.row(vec![name(&member.msp_id, member.own), member.fingerprint.clone(), peers]);
        }
        let mut orderers =
            Table::new(&["ORDERERS", "FINGERPRINT", "COMPANY", ">SEATS", "CONSENTERS"]);
        for ordering in &self.orderers {
            orderers.row(vec![
                name(&ordering.msp_id, ordering.own),
                ordering.fingerprint.clone(),
                list(&ordering.company),
                ordering.seats.to_string(),
                list(&ordering.consenters),
            ]);
        }
        let mut text = format!("{}\n{}\n{}\n", members.render(), orderers.render(), self.tolerance);
        for warning in &self.warnings {
            text += &format!("! {warning}\n");
        }
        text
    }
}
