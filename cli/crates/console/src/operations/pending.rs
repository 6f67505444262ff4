//! Config updates that are being signed. They are on no ledger yet, so they come from a directory, and
//! their signatures are verified against the current config.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use bytes::Bytes;
use prost::Message as _;
use schemars::JsonSchema;
use serde::Serialize;
use weft_base::report;
use weft_config::{Bundle, update};
use weft_index::read::Page;
use weft_msp::SigningIdentity;
use weft_plan::changes;
use weft_plan::signatures::{SignedUpdate, Verdict};
use weft_protos::common::{ConfigUpdate, ConfigUpdateEnvelope, Envelope};
use weft_rpc::clock::now;

use super::config::bundle_at;
use super::parameters::{Answer, Nothing};
use crate::problem::Problem;
use crate::scope::Scope;

const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

/// A change of the config that is not committed yet.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PendingUpdate {
    /// The name of its file, or of its ChannelUpdate.
    pub name: String,
    /// What it changes, in words.
    pub changes: Vec<String>,
    /// The organizations whose administrators have signed it.
    pub signed: Vec<String>,
    /// The organizations whose signature can help; none if it has enough.
    pub missing: Vec<String>,
    /// Why no signature can help, such as that the config has changed since.
    pub problem: Option<String>,
}

pub(crate) async fn pending(scope: Scope, _: Nothing) -> Answer<Page<PendingUpdate>> {
    let Some(directory) = scope.app.settings.pending_updates.clone() else {
        return Ok(Page::whole(Vec::new()));
    };
    let (_, bundle) = bundle_at(&scope, None).await?;
    let sender = scope.network.reader.signer.clone();
    let read = move || {
        let entries = directory.read_dir()?.flatten();
        let mut all: Vec<_> =
            entries.filter_map(|entry| examine(&entry.path(), &bundle, &sender)).collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        Ok::<_, std::io::Error>(Page::whole(all))
    };
    tokio::task::spawn_blocking(read).await.map_err(Problem::internal)?.map_err(Problem::internal)
}

/// `None` for a file with no update of this channel, and for one that is applied.
fn examine(path: &Path, bundle: &Bundle, sender: &SigningIdentity) -> Option<PendingUpdate> {
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(MAX_FILE_BYTES).read_to_end(&mut bytes).ok()?;
    let (signed, content) = read(bytes.into(), bundle.channel_id().as_str())?;
    if changes::is_applied(&content, bundle.config()) {
        return None;
    }
    let signers = signed.signers(bundle, now());
    let (missing, problem) = match signed.check(bundle, sender, now()) {
        Ok(Verdict::Enough(_)) => (Vec::new(), None),
        Ok(Verdict::Missing(needs)) => (needs.missing, None),
        Err(error) => (Vec::new(), Some(report(&error))),
    };
    Some(PendingUpdate {
        name: path.file_name()?.to_string_lossy().into_owned(),
        changes: changes::describe(bundle.channel_id(), &content, Some(bundle.config())),
        signed: signers.into_iter().collect(),
        missing,
        problem,
    })
}

/// Reads an update in any form that Fabric's tools leave: in an envelope, with signatures, or bare.
fn read(bytes: Bytes, channel: &str) -> Option<(SignedUpdate, ConfigUpdate)> {
    let wrapped =
        Envelope::decode(bytes.clone()).ok().and_then(|envelope| update::update_of(&envelope).ok());
    let signed = ConfigUpdateEnvelope::decode(bytes.clone()).ok();
    let bare = ConfigUpdateEnvelope { config_update: bytes, signatures: Vec::new() };
    [wrapped, signed, Some(bare)].into_iter().flatten().find_map(|form| {
        let content = ConfigUpdate::decode(form.config_update.clone()).ok()?;
        let signed = SignedUpdate { update: form.config_update, signatures: form.signatures };
        (content.channel_id == channel).then_some((signed, content))
    })
}
