//! `weft proposal`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use serde_json::json;
use weft_api::{DecisionSpec, ProposalStatus};
use weft_config::{Bundle, update};
use weft_converge::proposals::{Listed, Open, Subject, unheard_warning};
use weft_crypto::random_bytes;
use weft_model::sharing::ProposalId;
use weft_model::text::{escaped, report};
use weft_msp::SigningIdentity;
use weft_plan::consortium::change::Change;
use weft_plan::signatures::SignedUpdate;
use weft_protos::board::Step;
use weft_protos::board::step::Action;
use weft_protos::common::{ConfigUpdate, ConfigUpdateEnvelope, Envelope};
use weft_protos::ext::decode;
use weft_rpc::clock::now;
use weft_types::Timestamp;

use super::args::{ProposalArgs, ProposalCommand};
use super::decision::{Confirm, Decision, Intent, POLL_INTERVAL, Target};
use super::description::{Description, as_text, warn};
use super::files;
use super::site::Site;
use super::view::ChannelView;
use crate::answer::{CommandError, Output, patiently, put, save};
use crate::table::Table;

/// How long a new proposal may take to arrive from its proposer's nodes.
const ARRIVAL_WAIT: Duration = Duration::from_secs(15);
/// A decision has room for 200,000 digits of base64.
const MAX_UPDATE_BYTES: usize = 150_000;
/// How much of a proposal's first line a list shows, in characters.
const SUMMARY_LENGTH: usize = 80;

/// Carries out a command on proposals.
///
/// # Errors
/// What went wrong, and what to do.
pub async fn proposal<S: Site>(
    site: &S,
    command: ProposalCommand,
    output: Output,
) -> Result<(), CommandError> {
    match command {
        ProposalCommand::List(on) => {
            list(&ChannelView::open(site, on.channel.as_deref()).await?, output).await
        }
        ProposalCommand::Show(which) => {
            let (view, open) = find(site, &which).await?;
            show(&view, &open, output).await
        }
        ProposalCommand::Approve { which, accept, yes } => {
            decide(site, &which, Intent::Sign, &accept, Confirm::unless(yes), output).await
        }
        ProposalCommand::Reject(which) => {
            decide(site, &which, Intent::Reject, &[], Confirm::Never, output).await
        }
        ProposalCommand::Withdraw(which) => {
            decide(site, &which, Intent::Withdraw, &[], Confirm::Never, output).await
        }
        ProposalCommand::Export { which, out } => {
            let (view, open) = find(site, &which).await?;
            export(&view, &open, out, output)
        }
        ProposalCommand::Import { file, on } => {
            import(site, &file, on.channel.as_deref(), output).await
        }
    }
}

async fn list(view: &ChannelView, output: Output) -> Result<(), CommandError> {
    let listed = view.proposals().await?;
    let all: Vec<ProposalStatus> = listed.open.iter().map(|open| shown(&open.status)).collect();
    let warnings = gaps(view, &listed);
    let whole = json!({"proposals": all, "unheard": listed.unheard, "warnings": warnings});
    if let Some(text) = output.structured(&whole)? {
        return put(&text);
    }
    warn(&warnings);
    if all.is_empty() && warnings.is_empty() {
        eprintln!("channel {} has no open proposal", view.channel.id);
    }
    let mut table = Table::new(&["ID", "PROPOSED BY", "WAITS FOR", "CHANGE"]);
    for status in &all {
        let proposers = names(view, &status.proposers);
        let awaited = status.waits_for(|awaited| names(view, awaited));
        let awaited = match (status.awaited.as_slice(), status.rejected.as_slice()) {
            (_, []) => awaited,
            ([], rejected) => format!("rejected by {}", names(view, rejected)),
            (_, rejected) => format!("{awaited}; rejected by {}", names(view, rejected)),
        };
        table.row(vec![status.id.clone(), proposers, awaited, summary(status)]);
    }
    put(&table.render())
}

/// What a list may lack, a sentence each.
fn gaps(view: &ChannelView, listed: &Listed) -> Vec<String> {
    let mut gaps = Vec::from_iter(unheard_warning(&listed.unheard));
    if !view.has_peer() {
        gaps.push(
            "no peer of your company answers, so chaincodes' definitions are missing".to_owned(),
        );
    }
    gaps
}

/// The first change. Its line ends with the count of the others, which is never cut off.
pub(super) fn summary(status: &ProposalStatus) -> String {
    let line = status.changes.first().map_or("", String::as_str);
    let has_count = line.ends_with(" more change)") || line.ends_with(" more changes)");
    let end = line.rfind(" (and ").filter(|_| has_count);
    let (first, count) = line.split_at(end.unwrap_or(line.len()));
    let mut text: String = first.chars().take(SUMMARY_LENGTH).collect();
    if text.len() < first.len() {
        text.push('…');
    }
    text + count
}

fn names(view: &ChannelView, msp_ids: &[String]) -> String {
    let name = |msp_id: &String| match view.channel.is_own(msp_id) {
        true => format!("{msp_id} (you)"),
        false => msp_id.clone(),
    };
    match msp_ids {
        [] => "-".to_owned(),
        _ => msp_ids.iter().map(name).collect::<Vec<_>>().join(", "),
    }
}

fn shown(status: &ProposalStatus) -> ProposalStatus {
    let chaincode = status.chaincode.as_deref().map(escaped);
    ProposalStatus { chaincode, changes: as_text(&status.changes), ..status.clone() }
}

async fn show(view: &ChannelView, open: &Open, output: Output) -> Result<(), CommandError> {
    let status = shown(&open.status);
    let description = Description::of_open(view, open).await;
    let mut whole = serde_json::to_value(&status)?;
    whole["mspFingerprints"] = json!(description.msp_fingerprints);
    whole["warnings"] = json!(description.warnings);
    if let Some(text) = output.structured(&whole)? {
        return put(&text);
    }
    let mut text = format!("proposal {}\n{}", status.id, description.text());
    for (label, msp_ids) in [
        ("proposed by", &status.proposers),
        ("signed by", &status.signed),
        ("rejected by", &status.rejected),
    ] {
        text += &format!("{label}: {}\n", names(view, &status.companies(msp_ids)));
    }
    text += &format!("waits for: {}\n", status.waits_for(|awaited| names(view, awaited)));
    for warning in &description.warnings {
        text += &format!("! {warning}\n");
    }
    put(&text)
}

/// The open proposal with an id. A whole id may be one that has not arrived here yet.
async fn find(site: &impl Site, which: &ProposalArgs) -> Result<(ChannelView, Open), CommandError> {
    let mut view = ChannelView::open(site, which.channel.as_deref()).await?;
    let id = which.id.trim().to_ascii_lowercase();
    let wait = if id.parse::<ProposalId>().is_ok() { ARRIVAL_WAIT } else { Duration::ZERO };
    let found = patiently("looking for the proposal", arrival(&mut view, &id, wait)).await?;
    let Some(open) = found else {
        return Err(format!(
            "channel {} has no open proposal {id:?}: it may be applied or withdrawn, or have another \
             id since the members changed; `{} proposal list` shows the open ones",
            view.channel.id, view.program
        )
        .into());
    };
    Ok((view, open))
}

async fn arrival(
    view: &mut ChannelView,
    id: &str,
    wait: Duration,
) -> Result<Option<Open>, CommandError> {
    let deadline = Instant::now() + wait;
    loop {
        let listed = view.proposals().await?;
        let warnings = gaps(view, &listed);
        let mut all = listed.open;
        all.retain(|open| !id.is_empty() && open.status.id.starts_with(id));
        if all.len() > 1 {
            let ids: Vec<&str> = all.iter().map(|open| open.status.id.as_str()).collect();
            return Err(format!("several ids begin with {id}: {}; name one", ids.join(", ")).into());
        }
        if !all.is_empty() || Instant::now() >= deadline {
            warn(&warnings);
            return Ok(all.pop());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        view.refresh().await?;
    }
}

async fn decide(
    site: &impl Site,
    which: &ProposalArgs,
    intent: Intent,
    accept: &[ProposalId],
    confirm: Confirm,
    output: Output,
) -> Result<(), CommandError> {
    let (mut view, open) = find(site, which).await?;
    let ProposalStatus { id, proposers, signed, .. } = &open.status;
    let is_own = view.channel.is_among(proposers);
    if intent == Intent::Withdraw && !is_own {
        return Err(format!(
            "failed to withdraw proposal {id}: {} made it; `{} proposal reject {id}` says that you \
             do not sign",
            proposers.join(", "),
            view.program
        )
        .into());
    }
    // After a person has read a proposal, its author could replace it with one that begins alike.
    if intent == Intent::Sign && !which.id.trim().eq_ignore_ascii_case(id) {
        return Err(format!(
            "failed to approve proposal {}: another change can begin alike; copy the whole id from \
             the proposal that you have read with `{} proposal show`",
            which.id.trim(),
            view.program
        )
        .into());
    }
    let mut spec = DecisionSpec::default();
    let mut description = Description::of_open(&view, &open).await;
    if intent == Intent::Sign {
        spec.approve = Some(id.clone());
        spec.accept = accept.iter().map(ToString::to_string).collect();
    } else {
        spec.reject = Some(id.clone());
        description.warnings.clear();
        if view.channel.is_among(signed) {
            let warning = "your company has signed it already: a member who has kept that \
                           signature may still be able to use it";
            description.warnings.push(warning.to_owned());
        }
    }
    // An approval overrules a rejection only in a manifest that has both.
    let has_rejection = |decision: &DecisionSpec| decision.reject.as_ref() == Some(id);
    if intent == Intent::Sign
        && view.channel.is_among(&open.status.rejected)
        && !view.channel.spec.decisions.iter().any(has_rejection)
    {
        let rejection = DecisionSpec { reject: Some(id.clone()), ..DecisionSpec::default() };
        site.decide(&view.channel.id, rejection).await?;
    }
    // The id names the change, so only a warning is news.
    let confirm = if description.warnings.is_empty() { Confirm::Never } else { confirm };
    let decision = Decision { spec, target: Target::of(&open), intent, description };
    decision.make(site, &mut view, confirm, output).await
}

fn export(
    view: &ChannelView,
    open: &Open,
    out: Option<PathBuf>,
    output: Output,
) -> Result<(), CommandError> {
    let id = &open.status.id;
    let Subject::Config(proposal) = &open.subject else {
        return Err(format!(
            "failed to export proposal {id}: it defines a chaincode, which a member on Fabric \
             approves with `peer lifecycle chaincode approveformyorg`; `{} proposal show {id}` has \
             the values",
            view.program
        )
        .into());
    };
    let path = out.unwrap_or_else(|| format!("{id}.pb").into());
    files::check_replaceable(&path, "--out", |bytes| {
        Envelope::decode(bytes).is_ok_and(|envelope| update::update_of(&envelope).is_ok())
    })?;
    save(&path, &to_file(&view.bundle, proposal.signed(), view.admin(), now())?, true)?;
    eprintln!(
        "the member on Fabric signs it with `peer channel signconfigtx -f FILE`; then `{} proposal \
         import FILE`",
        view.program
    );
    let path = path.display().to_string();
    let written = json!({"id": id, "file": path, "signed": open.status.signed});
    put(&output.structured(&written)?.unwrap_or_else(|| format!("{path}\n")))
}

/// An update in the envelope that Fabric's commands take. `sender` signs that, which approves nothing.
pub(super) fn to_file(
    bundle: &Bundle,
    signed: SignedUpdate,
    sender: &SigningIdentity,
    now: Timestamp,
) -> Result<Vec<u8>, CommandError> {
    let inner =
        ConfigUpdateEnvelope { config_update: signed.update, signatures: signed.signatures };
    let envelope =
        update::update_envelope(bundle.channel_id(), inner, sender, now, random_bytes()?)?;
    Ok(envelope.encode_to_vec())
}

async fn import(
    site: &impl Site,
    path: &Path,
    channel: Option<&str>,
    output: Output,
) -> Result<(), CommandError> {
    let file = files::read(path, MAX_UPDATE_BYTES)?;
    let mut view = ChannelView::open(site, channel).await?;
    let (change, signers) = from_file(&view.bundle, &file, now())?;
    let mut decisions = view.channel.spec.decisions.iter().rev();
    let id = Some(change.id().to_string());
    let last = decisions.find(|decision| decision.approve == id || decision.reject == id);
    if last.is_some_and(|decision| decision.reject.is_some()) {
        return Err(format!(
            "failed to import the update: your company has rejected proposal {}; remove that from \
             spec.decisions of the Channel, or have another member import it",
            change.id()
        )
        .into());
    }
    let decision = Decision {
        spec: DecisionSpec { carry: Some(STANDARD.encode(&file)), ..DecisionSpec::default() },
        description: Description::of_change(&view, &change).await?,
        target: Target::Config(Box::new(change)),
        intent: Intent::Carry(signers),
    };
    decision.make(site, &mut view, Confirm::Never, output).await
}

/// The change in a signed update that fits the config, and the organizations that have signed.
pub(super) fn from_file(
    bundle: &Bundle,
    file: &[u8],
    now: Timestamp,
) -> Result<(Change, BTreeSet<String>), CommandError> {
    let refuse = |why: &str| -> CommandError {
        format!("failed to import the update: {}", escaped(why)).into()
    };
    let signed = SignedUpdate::read(file).map_err(|_| {
        refuse("the file is no config update with a signature, as `peer channel signconfigtx` leaves one")
    })?;
    let content: ConfigUpdate = decode("config update", signed.update.clone())?;
    if content.channel_id != bundle.channel_id().as_str() {
        let other = &content.channel_id;
        return Err(refuse(&format!(
            "it is for the channel {other:?}; choose that with --channel"
        )));
    }
    let after = bundle.preview(&content).map_err(|error| {
        refuse(&format!(
            "it does not fit the channel's present config ({}); export or compute it again, and \
             have that signed",
            report(&error)
        ))
    })?;
    let change = Change::to(bundle, after.config).ok_or_else(|| refuse("it changes nothing"))?;
    let signers = signed.signers(bundle, now);
    // A newcomer signs its own admission before it is a member.
    let admits = |step: &Step| matches!(step.action, Some(Action::AddGroup(_)));
    if signers.is_empty() && !change.steps().steps.iter().any(admits) {
        return Err(refuse("no administrator of a member has signed it; have one sign it"));
    }
    Ok((change, signers))
}
