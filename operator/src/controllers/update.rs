//! `ChannelUpdate`: says what it changes, signs for the organizations that approve it, and sends it when
//! the signatures suffice. It is the same in the cluster that prepared it and in those that got a copy.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use prost::Message as _;
use weft_api::{Channel, ChannelUpdate, ChannelUpdateStatus};
use weft_converge::Access;
use weft_converge::update::{UpdateState, advance};
use weft_model::text::report as text_of;
use weft_model::{Network, RESERVED_NAME};
use weft_objects::conditions::{Finding, is_true, kind};
use weft_objects::names::{Group, key, label};
use weft_plan::signatures::SignedUpdate;
use weft_protos::common::{ConfigSignature, SignatureHeader};
use weft_types::{ChannelId, Signer as _};

use super::context::Context;
use super::endpoints;
use super::error::ReconcileError;
use super::report::{self, Report, status_of};
use super::snapshot::Snapshot;
use super::stores::find;
use crate::apply::ApplyError;

/// When one that was sent is reconciled again.
const SOON: Duration = Duration::from_secs(2);

/// When one is that waits, perhaps for days: Secrets with signatures and ledgers are not watched.
const WAITING: Duration = Duration::from_secs(5);

/// When one is that cannot be sent.
const LATE: Duration = Duration::from_secs(300);

/// The reason of an update that no longer fits its channel's config.
const OUTDATED: &str = "Outdated";

/// The reason of an update that the orderers have got.
const SENT: &str = "Sent";

/// Whether an update is neither applied nor outdated, as far as its status says.
pub fn is_pending(object: &ChannelUpdate) -> bool {
    let conditions = status_of(object).conditions;
    !is_true(&conditions, kind::READY) && !conditions.iter().any(|one| one.reason == OUTDATED)
}

/// Reconciles an update.
///
/// # Errors
/// [`ReconcileError`] when the API server did not do its part.
pub async fn reconcile(
    context: &Context,
    object: &Arc<ChannelUpdate>,
) -> Result<Duration, ReconcileError> {
    let mut status = status_of(object.as_ref());
    // Later updates may change the same elements again.
    let ready = match is_true(&status.conditions, kind::READY) {
        true => applied(),
        false => follow(context, object, &mut status).await?,
    };
    let is_settled = ready.status == Some(true) || ready.reason == OUTDATED;
    let pause = if ready.reason == SENT { SOON } else { WAITING };
    let report = Report::plain(status, ready, if is_settled { LATE } else { pause });
    Ok(report::conclude(context, object.as_ref(), report).await?)
}

async fn follow(
    context: &Context,
    object: &ChannelUpdate,
    status: &mut ChannelUpdateStatus,
) -> Result<Finding, ApplyError> {
    let no = |reason, text: String| Ok(Finding::no(kind::READY, reason, text));
    let (namespace, name) = (object.namespace().unwrap_or_default(), &object.spec.channel_ref);
    let Some((channel, id)) =
        find(&context.stores.channels, &namespace, name).zip(ChannelId::new(name).ok())
    else {
        return no("Waiting", format!("there is no Channel {name:?}"));
    };
    let snapshot = Snapshot::of_network(&context.stores, &namespace, &channel.spec.network_ref);
    if let Some(finding) = snapshot.hindrance(channel.as_ref(), channel.spec.paused) {
        return Ok(finding);
    }
    let Some(network) = &snapshot.network else {
        return no("Waiting", format!("LedgerNetwork {:?} is not valid", channel.spec.network_ref));
    };
    let access = endpoints::access(context, &snapshot, network);
    match approvals(object, network, &access) {
        Ok(signatures) => status.signatures = signatures,
        Err(text) => return no("InvalidSpec", text),
    }
    let carried = object.spec.signatures.iter().chain(&status.signatures);
    let mut signed = SignedUpdate {
        update: object.spec.update.0.clone().into(),
        signatures: carried.filter_map(decoded).collect(),
    };
    let unused = add_from_secrets(&secrets_of(context, &channel).await?, &mut signed);

    let members = members_of(&channel);
    let Some(sender) = sender(&members, network, &access) else {
        return no("Waiting", format!("no member of channel {name} has an administrator here"));
    };
    let mut nodes = endpoints::ordering(context, &snapshot, network, &access);
    let peers = endpoints::peers(&snapshot, network, &members);
    nodes.extend(peers.iter().map(|peer| endpoints::node_ref(context, peer)));
    match advance(&access, (&nodes, &sender), &id, signed).await {
        Err(error) => no("OrderersUnreachable", text_of(&error)),
        Ok(UpdateState::Applied) => {
            status.missing.clear();
            Ok(applied())
        }
        Ok(UpdateState::Unfit(why)) => {
            status.missing.clear();
            no(OUTDATED, format!("does not fit the channel's config: {why}"))
        }
        Ok(UpdateState::Open { changes, signed, missing }) => {
            (status.changes, status.signed) = (changes, signed);
            status.missing = missing.clone().unwrap_or_default();
            match missing {
                None => no(SENT, "has enough signatures, and was sent to the orderers".to_owned()),
                Some(missing) => {
                    no("SignaturesNeeded", format!("waits for {}{unused}", missing.join(" or ")))
                }
            }
        }
    }
}

/// Names of a channel's members, those first that the ledger has. The spec may have dropped one of them.
fn members_of(channel: &Channel) -> Vec<String> {
    let on_ledger = channel.ledger_members().iter().map(|member| &member.name);
    on_ledger.chain(&channel.spec.organizations).cloned().collect()
}

/// The group in whose name the orderers are asked.
fn sender(members: &[String], network: &Network, access: &Access) -> Option<String> {
    let members = members.iter().map(|name| Group::Organization(name.clone()));
    let groups = members.chain([Group::Ordering(network.name.clone())]);
    groups.map(|group| group.name()).find(|group| access.admin(group).is_some())
}

/// The signatures that labels and Secrets here have added to the pending updates of a channel. Those
/// that an update came with are left to whoever added them.
///
/// # Errors
/// [`ApplyError`] when the Secrets cannot be listed.
pub async fn collected(
    context: &Context,
    channel: &Channel,
) -> Result<Vec<SignedUpdate>, ApplyError> {
    let name = channel.name_any();
    let is_open = |update: &ChannelUpdate| update.spec.channel_ref == name && is_pending(update);
    let updates = context.select(&channel.namespace().unwrap_or_default(), is_open);
    if updates.is_empty() {
        return Ok(Vec::new());
    }
    let secrets = secrets_of(context, channel).await?;
    let mut all = Vec::new();
    for update in &updates {
        let mut signed = SignedUpdate {
            update: update.spec.update.0.clone().into(),
            signatures: status_of(update.as_ref()).signatures.iter().filter_map(decoded).collect(),
        };
        add_from_secrets(&secrets, &mut signed);
        if !signed.signatures.is_empty() {
            all.push(signed);
        }
    }
    Ok(all)
}

fn applied() -> Finding {
    Finding::yes(kind::READY, "Ready", "is in the channel's config")
}

fn decoded(stored: &ByteString) -> Option<ConfigSignature> {
    ConfigSignature::decode(&*stored.0).ok()
}

/// A signature for each label that approves. One that was made before stays as it is.
fn approvals(
    object: &ChannelUpdate,
    network: &Network,
    access: &Access,
) -> Result<Vec<ByteString>, String> {
    let before = status_of(object).signatures;
    // Nothing is signed before the status has said what it changes.
    let uid = object.uid().filter(|_| !status_of(object).changes.is_empty());
    let approving = object.labels().iter().filter(|(_, value)| Some(*value) == uid.as_ref());
    let sign = |name: &str| {
        let group = match name {
            RESERVED_NAME => Group::Ordering(network.name.clone()),
            _ => Group::Organization(name.to_owned()),
        };
        let admin = access.admin(&group.name()).map(|admin| &admin.signer);
        let admin = admin.ok_or_else(|| {
            format!("{}{name}: its administrator's key is not here", label::APPROVE)
        })?;
        let is_own = |stored: &&ByteString| {
            let header =
                decoded(stored).and_then(|one| SignatureHeader::decode(one.signature_header).ok());
            header.is_some_and(|header| header.creator == admin.serialized_identity())
        };
        if let Some(own) = before.iter().find(is_own) {
            return Ok(own.clone());
        }
        let mut signed =
            SignedUpdate { update: object.spec.update.0.clone().into(), signatures: Vec::new() };
        signed.sign(admin).map_err(|error| text_of(&error))?;
        Ok(ByteString(signed.signatures.iter().flat_map(ConfigSignature::encode_to_vec).collect()))
    };
    approving.filter_map(|(name, _)| name.strip_prefix(label::APPROVE)).map(sign).collect()
}

/// The Secrets with signatures of a channel's updates.
async fn secrets_of(context: &Context, channel: &Channel) -> Result<Vec<Secret>, ApplyError> {
    let selector = format!("{}={}", label::CHANNEL_SIGNATURE, channel.name_any());
    context.applier.list::<Secret>(&channel.namespace().unwrap_or_default(), &selector).await
}

/// Adds the signatures of those who have no operator. Returns what is wrong with a Secret, as the end of
/// a sentence.
fn add_from_secrets(secrets: &[Secret], signed: &mut SignedUpdate) -> String {
    let mut unused = String::new();
    for secret in secrets {
        let bytes = secret.data.as_ref().and_then(|data| data.get(key::SIGNATURE));
        match SignedUpdate::read(bytes.map_or(&[], |bytes| &bytes.0)) {
            Ok(given) if given.update == signed.update => {
                signed.signatures.extend(given.signatures)
            }
            Ok(_) => unused = format!("; Secret {} is for another update", secret.name_any()),
            Err(error) => unused = format!("; Secret {}: {}", secret.name_any(), text_of(&error)),
        }
    }
    unused
}
