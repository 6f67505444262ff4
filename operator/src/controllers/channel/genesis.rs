//! The genesis block of a channel: made exactly once, kept in a ConfigMap that cannot change.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt;
use prost::Message;
use weft_api::Channel;
use weft_config::genesis;
use weft_converge::channel::{invited_genesis, is_genesis};
use weft_model::NodeKind;
use weft_model::sharing::{Invitation, Sharing};
use weft_objects::conditions::{Finding, kind};
use weft_objects::names::{self, annotation, key, label};
use weft_objects::resources::genesis::{self as build, block_of};
use weft_plan::founding::{FoundingError, check_consent, check_hash, spent_consent};
use weft_protos::common::Block;
use weft_types::block::config_block_hash;
use weft_types::seek::Position;

use super::dereference::Found;
use super::plan::Planned;
use crate::apply::Created;
use crate::controllers::context::Context;
use crate::controllers::error::ReconcileError;
use crate::controllers::stores::find;
use crate::controllers::{owners, report};
use crate::events::Note;

/// A channel's genesis block.
pub struct Genesis {
    /// The block.
    pub block: Block,
    /// Hash of its header, hexadecimal.
    pub hash: String,
    /// The uid of the `Channel` that it was made for. A restored object has another.
    pub created_for: Option<String>,
    /// Set when it was made or restored now, for Events.
    pub note: Option<Note>,
}

/// Reads the genesis block. When there never was one, takes that of the user or of an invitation, or
/// makes it. One that is gone is taken from a node that still has it, and never made again. The
/// condition says why there is none.
///
/// # Errors
/// [`ReconcileError`] when the API server did not do its part.
pub(super) async fn ensure(
    context: &Context,
    object: &Channel,
    planned: &Planned,
    found: &Found,
) -> Result<Result<Genesis, Finding>, ReconcileError> {
    let namespace = object.namespace().unwrap_or_default();
    let channel = object.name_any();
    let name = names::genesis(&channel);
    let recorded = object.status.as_ref().and_then(|status| status.genesis_hash.clone());
    let map = match find(&context.stores.config_maps, &namespace, &name) {
        Some(map) => Some(ConfigMap::clone(&map)),
        None => context.applier.get::<ConfigMap>(&namespace, &name).await?,
    };
    let sharing = &planned.desired.sharing;
    let invitation = sharing.invitation.as_ref();
    if let Some(map) = map {
        return Ok(read(&map, recorded.as_deref(), sharing));
    }
    let given = match &recorded {
        None => given(context, &namespace, &channel, sharing).await?,
        Some(_) => None,
    };
    let named = sharing.genesis.hash();
    let is_new = recorded.is_none() && given.is_none() && invitation.is_none() && named.is_none();
    let obtained = match (&recorded, given, invitation) {
        (Some(hash), ..) => {
            restore(planned, found, hash).await.map(restored).ok_or_else(|| gone(&name))
        }
        (None, Some(given), _) => given,
        (None, None, Some(invitation)) => fetch(planned, found, invitation).await,
        (None, None, None) => find_or_make(context, planned, found).await,
    };
    let (block, note) = match obtained {
        Ok(obtained) => obtained,
        Err(finding) => return Ok(Err(finding)),
    };
    let mut map =
        build::genesis(&channel, &namespace, &object.spec.network_ref, &block.encode_to_vec());
    if let Some(uid) = object.uid().filter(|_| is_new) {
        map.annotations_mut().insert(annotation::CREATED_FOR.to_owned(), uid);
    }
    match context.applier.create(&map).await? {
        Created::New(map) => Ok(read(&map, recorded.as_deref(), sharing)
            .map(|genesis| Genesis { note: Some(note), ..genesis })),
        // Another writer was faster: its block counts.
        Created::Existing(map) => Ok(read(&map, recorded.as_deref(), sharing)),
    }
}

fn restored(block: Block) -> (Block, Note) {
    (block, Note::normal("GenesisRestored", "restored the genesis block from a node"))
}

fn refusal(error: &FoundingError) -> Finding {
    match error {
        FoundingError::NoConsent | FoundingError::Lost => {
            Finding::no(kind::CONFIG, "LedgerMissing", error.to_string())
        }
        FoundingError::Other { .. } => {
            Finding::no(kind::CONFIG, "GenesisAltered", error.to_string())
        }
    }
}

fn gone(name: &str) -> Finding {
    let text = format!(
        "the genesis block in ConfigMap {name} is gone, and no node returns the block: put \
         the ConfigMap back; the operator does not create another one, because that would be \
         another channel"
    );
    Finding::no(kind::CONFIG, "GenesisGone", text)
}

/// The genesis block of another founder. Its orderers give it only to members.
async fn fetch(
    planned: &Planned,
    found: &Found,
    invitation: &Invitation,
) -> Result<(Block, Note), Finding> {
    match invited_genesis(&found.access, &planned.desired.id, invitation, &planned.asking).await {
        Ok(block) => {
            let text = "fetched the genesis block from an orderer of the invitation";
            Ok((block, Note::normal("GenesisAdopted", text)))
        }
        Err(waiting) => {
            let message = owners::bounded(&waiting.message, owners::MAX_MESSAGE_BYTES);
            Err(Finding::no(kind::CONFIG, waiting.reason, message))
        }
    }
}

/// A node may still have the ledger that the spec names.
async fn find_or_make(
    context: &Context,
    planned: &Planned,
    found: &Found,
) -> Result<(Block, Note), Finding> {
    if let Some(hash) = planned.desired.sharing.genesis.hash()
        && let Some(block) = restore(planned, found, hash).await
    {
        return Ok(restored(block));
    }
    make(context, planned)
}

fn make(context: &Context, planned: &Planned) -> Result<(Block, Note), Finding> {
    if !planned.desired.sharing.is_founder() || planned.desired.orderers.is_empty() {
        return Err(report::waiting(format!(
            "other owners order it, and have the genesis block: set spec.invitation, or put the block \
             as {} into a ConfigMap with the label {}={}",
            key::GENESIS,
            label::CHANNEL_GENESIS,
            planned.desired.id
        )));
    }
    let sharing = &planned.desired.sharing;
    check_consent(sharing).map_err(|error| refusal(&error))?;
    let profile = planned.desired.profile(context.now());
    let profile = profile.map_err(|error| report::invalid(weft_model::text::report(&error)))?;
    let block = genesis::block(&profile);
    let block = block.map_err(|error| report::invalid(weft_model::text::report(&error)))?;
    let advice =
        config_block_hash(&block).and_then(|hash| spent_consent(sharing, &hash.to_string()));
    let advice = advice.map(|advice| format!("; {advice}")).unwrap_or_default();
    Ok((block, Note::normal("GenesisCreated", format!("created the genesis block{advice}"))))
}

/// The genesis block of a channel that was created by other means, from a ConfigMap of the user's.
async fn given(
    context: &Context,
    namespace: &str,
    channel: &str,
    sharing: &Sharing,
) -> Result<Option<Result<(Block, Note), Finding>>, ReconcileError> {
    let selector = format!("{}={channel}", label::CHANNEL_GENESIS);
    let maps = context.applier.list::<ConfigMap>(namespace, &selector).await?;
    Ok(maps.first().map(|map| {
        let text = format!("took the genesis block over from ConfigMap {}", map.name_any());
        Ok((read(map, None, sharing)?.block, Note::normal("GenesisAdopted", text)))
    }))
}

fn read(map: &ConfigMap, recorded: Option<&str>, sharing: &Sharing) -> Result<Genesis, Finding> {
    let block = block_of(map);
    let hash = block.as_ref().and_then(config_block_hash);
    let (Some(block), Some(hash)) = (block, hash) else {
        let text = format!("ConfigMap {} holds no block", map.name_any());
        return Err(Finding::no(kind::CONFIG, "GenesisUnusable", text));
    };
    let hash = hash.to_string();
    match (recorded, &sharing.invitation) {
        (Some(expected), _) if expected != hash => {
            let text = format!(
                "ConfigMap {} has another genesis block ({hash}) than the channel was created \
                 with ({expected}): put the original back",
                map.name_any()
            );
            Err(Finding::no(kind::CONFIG, "GenesisAltered", text))
        }
        (_, Some(invitation)) if invitation.genesis_hash != hash => {
            let text = format!(
                "ConfigMap {} has another genesis block ({hash}) than spec.invitation names: it is \
                 of another channel of this name",
                map.name_any()
            );
            Err(Finding::no(kind::CONFIG, "GenesisAltered", text))
        }
        _ => {
            check_hash(sharing, &hash).map_err(|error| refusal(&error))?;
            let created_for = map.annotations().get(annotation::CREATED_FOR).cloned();
            Ok(Genesis { block, hash, created_for, note: None })
        }
    }
}

async fn restore(planned: &Planned, found: &Found, expected: &str) -> Option<Block> {
    let id = &planned.desired.id;
    let access = found.access.asking_elsewhere(&planned.asking, Vec::new());
    for node in [found.orderer_refs.as_slice(), found.peer_refs.as_slice()].concat() {
        let asked = async {
            match node.kind {
                NodeKind::Orderer => {
                    access.orderer(&node, &node.organization)?.block(id, Position::Block(0)).await
                }
                NodeKind::Peer => access.peer(&node)?.block(id, 0).await,
            }
        };
        let Ok(Ok(block)) = tokio::time::timeout(weft_converge::CALL, asked).await else {
            continue;
        };
        if is_genesis(&block, expected) {
            return Some(block);
        }
    }
    let (block, _) =
        fetch(planned, found, planned.desired.sharing.invitation.as_ref()?).await.ok()?;
    is_genesis(&block, expected).then_some(block)
}

/// Deletes the genesis block, for the deletion policy `Delete`.
///
/// # Errors
/// [`ReconcileError`].
pub async fn delete(context: &Context, object: &Channel) -> Result<(), ReconcileError> {
    let namespace = object.namespace().unwrap_or_default();
    let name = names::genesis(&object.name_any());
    context.applier.delete::<ConfigMap>(&namespace, &name).await?;
    Ok(())
}
