//! The one way to replace a recorded CA without a rollover.
//!
//! Earlier releases recorded a CA without trying its identities. If the organization's own nodes
//! refuse those, they have never served, and a rollover would wait for them for ever. Such a CA can be
//! replaced as long as no channel that works depends on it.
//!
//! A node's refused certificate is the evidence, and is deleted last, so that the next run completes
//! one that was interrupted.

use std::path::{Path, PathBuf};
use std::{fs, io};

use bytes::Bytes;
use prost::Message;
use weft_config::block::bundle_from_block;
use weft_crypto::Certificate;
use weft_model::Network;
use weft_model::pki::{self, RootUse};
use weft_msp::folder::entry;
use weft_msp::{ChainError, DeserializeError, Msp};
use weft_protos::common::Block;
use weft_rpc::clock::now;
use weft_types::{ChannelId, MspId, Signer as _};

use super::ca_server;
use crate::certificates::material::roots::CERTIFICATE;
use crate::certificates::material::{self, ENCRYPTION};
use crate::directory::layout::{Layout, ORDERING};
use crate::directory::lock::Lock;
use crate::directory::state::State;
use crate::error::LocalError;
use crate::files::{self, FileError};
use crate::manifest::owners::own_msps;
use crate::manifest::read_manifest;
use crate::network::UpOptions;
use crate::network::programs::{STOP_PATIENCE, stop_all};
use crate::network::survey::{absolute, load, survey};
use crate::nodes;
use crate::progress::Progress;

/// Appended to the names of ledgers and genesis blocks that are set aside.
const SET_ASIDE: &str = ".refused-ca";

/// What an MSP's directory has of the CAs.
const CA_LISTS: [&str; 5] = [
    entry::CA_CERTS,
    entry::INTERMEDIATE_CERTS,
    entry::TLS_CA_CERTS,
    entry::TLS_INTERMEDIATE_CERTS,
    entry::CRLS,
];

/// An organization whose CA can be replaced.
struct Stuck {
    name: String,
    /// The directory of a node that refuses its own certificate.
    node: PathBuf,
    /// The fingerprint of the CA that it is from.
    ca: String,
}

/// Drops the record and the certificates of each refused CA that the user has replaced or removed.
/// Nothing changes unless the new CAs pass their trial.
pub(crate) async fn release_refused_cas(
    network: &Network,
    options: &UpOptions,
    progress: &dyn Progress,
) -> Result<(), LocalError> {
    let layout = Layout::new(absolute(&options.folder)?);
    if all_stuck(network, &layout, &load(&layout, network)?).is_empty() {
        return Ok(());
    }
    let _lock = Lock::take(&layout)?;
    let mut state = load(&layout, network)?;
    let (replaced, kept): (Vec<Stuck>, Vec<Stuck>) = all_stuck(network, &layout, &state)
        .into_iter()
        .partition(|stuck| stuck.is_replaced(&layout));
    for Stuck { name, .. } in kept {
        let directory = layout.ca(&name, RootUse::Identity);
        progress.note(&format!(
            "the nodes of {name} refuse the certificates of its CA: put another CA into {}, or \
             remove that directory to have one created",
            directory.display()
        ));
    }
    if replaced.is_empty() {
        return Ok(());
    }
    for stuck in &replaced {
        for use_ in RootUse::ALL {
            state.cas.remove(&material::record(&stuck.name, use_));
        }
    }
    survey(network, &layout, &mut state.clone(), now())?;
    for stuck in &replaced {
        stuck.release(&layout, &mut state, progress).await?;
    }
    Ok(())
}

fn all_stuck(network: &Network, layout: &Layout, state: &State) -> Vec<Stuck> {
    own_msps(network)
        .filter_map(|(name, msp_id)| Stuck::find(layout, state, name, msp_id))
        .collect()
}

impl Stuck {
    fn find(layout: &Layout, state: &State, name: &str, msp_id: &MspId) -> Option<Stuck> {
        if state.rollovers.contains_key(name) {
            return None;
        }
        let mut nodes = subdirectories(&layout.organization(name).join("nodes"));
        nodes.retain(|node| node.join("msp").join(entry::SIGN_CERTS).exists());
        let node = nodes.pop()?;
        let ca = refused_issuer(&node, msp_id)?;
        // A node with a certificate from elsewhere may have served.
        if !nodes.iter().all(|other| refused_issuer(other, msp_id).as_ref() == Some(&ca)) {
            return None;
        }
        let stuck = Stuck { name: name.to_owned(), node, ca };
        let recorded = state.cas.get(&material::record(name, RootUse::Identity));
        let is_free = recorded.is_none_or(|recorded| *recorded == stuck.ca)
            && state.channels.keys().all(|channel| stuck.is_free_of(layout, channel) == Some(true));
        is_free.then_some(stuck)
    }

    /// Whether a channel that was created loses nothing with the CA; `None` if that is not known.
    fn is_free_of(&self, layout: &Layout, channel: &str) -> Option<bool> {
        let id = ChannelId::new(channel).ok()?;
        let bytes = files::read(&layout.genesis(&id)).ok()??;
        let genesis = bundle_from_block(&Block::decode(Bytes::from(bytes)).ok()?).ok()?;
        let mut cas = genesis.msps().iter().flat_map(|msp| msp.cas());
        let is_founder = cas.any(|ca| pki::fingerprint(ca) == self.ca);
        if self.name == ORDERING {
            // No peer has accepted a block from orderers whose identity is invalid.
            return Some(is_founder);
        }
        let recorded = read_manifest(&[layout.manifest()]).ok()?.network;
        let mut channels = recorded.channels.iter();
        let is_member =
            channels.any(|known| known.id == id && known.organizations.contains(&self.name));
        Some(!is_founder && !is_member)
    }

    fn is_replaced(&self, layout: &Layout) -> bool {
        let path = layout.ca(&self.name, RootUse::Identity).join(CERTIFICATE);
        let pem = files::read_text(&path).ok().flatten();
        let present = pem.and_then(|pem| Certificate::from_pem(&pem).ok());
        present.is_none_or(|present| pki::fingerprint(&present) != self.ca)
    }

    /// `state` no longer records the CAs. Keys stay: they may be the user's, or in a token.
    async fn release(
        &self,
        layout: &Layout,
        state: &mut State,
        progress: &dyn Progress,
    ) -> Result<(), LocalError> {
        let server = ca_server::name_of(&self.name);
        if let Some(process) = state.processes.get(&server).copied() {
            process.stop(&server, STOP_PATIENCE).await?;
        }
        if self.name == ORDERING {
            restart_channels(layout, state, progress).await?;
        }
        state.save(layout)?;
        let home = layout.organization(&self.name);
        for list in CA_LISTS {
            delete(&home.join("msp").join(list))?;
        }
        let kinds = ["users", "contracts", "nodes"].into_iter();
        let holders = kinds.flat_map(|kind| subdirectories(&home.join(kind)));
        for holder in holders.filter(|holder| *holder != self.node) {
            delete_certificates(&holder)?;
        }
        delete_certificates(&self.node)?;
        progress.note(&format!("{} gets another CA: its nodes had refused the first", self.name));
        Ok(())
    }
}

/// The fingerprint of the CA that issued a node's certificate, if the node's own MSP refuses it for a
/// rule of that CA. An expired or revoked certificate, or one from elsewhere, proves nothing.
fn refused_issuer(node: &Path, msp_id: &MspId) -> Option<String> {
    let (definition, identity) = weft_msp_folder::load(&node.join("msp"), msp_id).ok()?;
    let msp = Msp::new(&definition).ok()?;
    let refusal = msp.deserialize_identity(&identity.serialized_identity()).err()?;
    let DeserializeError::Untrusted { source: ChainError::NameConstraint { .. }, .. } = refusal
    else {
        return None;
    };
    let issuer = msp.cas().find(|ca| identity.certificate().verify_signed_by(ca).is_ok());
    issuer.map(pki::fingerprint)
}

/// Stops the network, and sets aside the ledgers and genesis blocks that name the refused orderers.
/// The record is saved before the files move: it must not name a genesis block that is gone.
async fn restart_channels(
    layout: &Layout,
    state: &mut State,
    progress: &dyn Progress,
) -> Result<(), LocalError> {
    state.channels.clear();
    state.committed.clear();
    state.packages.clear();
    stop_all(layout, state).await?;
    if !layout.channels().exists() {
        return Ok(());
    }
    let recorded = read_manifest(&[layout.manifest()])?.network;
    for node in nodes::nodes(&recorded, layout, &mut state.clone())? {
        set_aside(&node.data_dir())?;
    }
    set_aside(&layout.channels())?;
    progress.note(&format!(
        "the channels are created again, because no peer could accept a block of their orderers; \
         the earlier directories end in {SET_ASIDE}"
    ));
    Ok(())
}

/// Deletes what the CAs gave a node, user or contract.
fn delete_certificates(holder: &Path) -> Result<(), FileError> {
    let [encryption, _] = ENCRYPTION;
    let own = ["tls/server.crt", "tls/client.crt", "client.crt", encryption, "msp/signcerts"];
    own.into_iter().try_for_each(|path| delete(&holder.join(path)))?;
    CA_LISTS.into_iter().try_for_each(|list| delete(&holder.join("msp").join(list)))
}

fn subdirectories(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect()
}

fn delete(path: &Path) -> Result<(), FileError> {
    let deleted = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    unless_absent(deleted, "delete", path)
}

fn set_aside(path: &Path) -> Result<(), FileError> {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(SET_ASIDE);
    unless_absent(fs::rename(path, path.with_file_name(name)), "set aside", path)
}

fn unless_absent(done: io::Result<()>, action: &'static str, path: &Path) -> Result<(), FileError> {
    match done {
        Err(source) if source.kind() != io::ErrorKind::NotFound => {
            Err(FileError { action, path: path.to_owned(), source })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
#[path = "refused_ca_tests.rs"]
mod tests;
