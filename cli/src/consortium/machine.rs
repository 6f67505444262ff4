//! The network in a directory of `weft up`, as a site.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use weft_api::{DecisionSpec, OrganizationSpec};
use weft_local::certificates::access::{ADMIN, load_actor};
use weft_local::channels::overview::{REFUSED, shared_channels};
use weft_local::directory::layout::{Layout, ORDERING};
use weft_local::directory::records;
use weft_local::directory::state::State;
use weft_local::manifest::naming::name_ledger;
use weft_local::network::reach::own_nodes;
use weft_local::progress::Terminal;
use weft_local::{LocalError, Runner, UpOptions, leave_supervisor, nodes, read_manifest};
use weft_model::manifest::Object;
use weft_model::membership::{Applicant, Nodes};
use weft_model::text::report;
use weft_model::{NodeKind, Place};
use weft_types::{ChannelId, MspId};

use super::site::{OwnChannel, OwnNode, Present, Service, Site};
use crate::answer::CommandError;
use crate::local;

/// The network in a directory, which need not exist yet.
pub(crate) struct Machine {
    directory: PathBuf,
}

impl Machine {
    pub(crate) fn new(directory: &Path) -> Result<Machine, CommandError> {
        Ok(Machine { directory: std::path::absolute(directory)? })
    }
}

impl Site for Machine {
    const PLACE: Place = Place::Machine;

    async fn present(&self) -> Result<Present, CommandError> {
        let layout = Layout::new(self.directory.clone());
        let Some(state) = State::load(&layout)?.filter(|_| layout.manifest().exists()) else {
            return Ok(Present::default());
        };
        let is_refused = |name: &&String| {
            ChannelId::new(name.as_str()).is_ok_and(|id| records::is_refused(&layout, &id))
        };
        let refused = state.channels.keys().filter(is_refused).cloned().collect();
        let hashes = state.channels.into_iter().map(|(name, record)| (name, record.genesis));
        let manifest = read_manifest(&[layout.manifest()])?.manifest;
        Ok(Present { manifest, genesis_hashes: hashes.collect(), refused })
    }

    fn no_channel(&self) -> CommandError {
        let directory = self.directory.clone();
        match Layout::new(directory.clone()).manifest().exists() {
            true => format!("the network in {} has no channel", directory.display()).into(),
            false => LocalError::NoNetwork { folder: directory }.into(),
        }
    }

    async fn nodes(&self, channel: &OwnChannel) -> Result<Vec<OwnNode>, CommandError> {
        let (layout, _, network) = local::network(&self.directory)?;
        let (access, found) = own_nodes(&layout, &network, &channel.id)?;
        let mut all = Vec::new();
        for node in &found {
            let Some(admin) = access.admin(&node.organization) else { continue };
            let service = match node.kind {
                NodeKind::Peer => Service::Peer(access.peer(node)?),
                NodeKind::Orderer => Service::Orderer(access.orderer(node, &node.organization)?),
            };
            let directory = self.directory.clone();
            all.push(OwnNode {
                service,
                board: access.board(node)?,
                admin: admin.signer.clone(),
                explain: Box::new(move |text| local::explain_if_stopped(&directory, text)),
            });
        }
        Ok(all)
    }

    async fn behind(&self, channel: &OwnChannel) -> Result<Vec<String>, CommandError> {
        let layout = Layout::new(self.directory.clone());
        let mut read = read_manifest(&[layout.manifest()])?;
        read.network.channels.retain(|known| known.id == channel.id);
        let Some(shared) = shared_channels(&layout, &read).await.pop() else {
            return Ok(Vec::new());
        };
        let problem = if shared.refused { Some(REFUSED.to_owned()) } else { shared.problem };
        let Some(problem) = problem else { return Ok(shared.behind) };
        let text = format!("failed to compare the manifest with channel {}: {problem}", channel.id);
        Err(local::explain_if_stopped(&self.directory, text).into())
    }

    fn name_ledger(&self, channel: &OwnChannel, hash: &str) -> Result<String, CommandError> {
        let (_, state, _) = local::network(&self.directory)?;
        let id = &channel.id;
        let why = match name_ledger(&state.manifest_folder, id.as_str(), &channel.spec, hash) {
            Ok(Some(file)) => {
                return Ok(format!(
                    "{} now has the `genesisHash` of Channel {id}; keep that line, so that a start \
                     without your state founds no second ledger",
                    file.display()
                ));
            }
            Ok(None) => format!(
                "no file in {}, or more than one, has that Channel as it was applied",
                state.manifest_folder.display()
            ),
            Err(error) => report(&error),
        };
        Err(format!(
            "failed to write the genesis hash of {id} into your manifest: {why}. Add this to the \
             Channel {id}, apply the manifest, and admit again:\n  spec:\n    genesisHash: \"{hash}\""
        )
        .into())
    }

    async fn decide(
        &self,
        channel: &ChannelId,
        decision: DecisionSpec,
    ) -> Result<(), CommandError> {
        let weft = std::env::current_exe()?;
        Ok(Runner::decide(&self.directory, &weft, Arc::new(Terminal), channel, decision).await?)
    }

    async fn apply(&self, manifest: &Path) -> Result<(), CommandError> {
        let options = UpOptions {
            manifest: vec![manifest.to_owned()],
            manifest_folder: None,
            folder: self.directory.clone(),
            weft: std::env::current_exe()?,
        };
        let prepared = Runner::prepare(&options, Arc::new(Terminal)).map(drop);
        // Nodes that run already must not lose their supervisor.
        leave_supervisor(&self.directory, &options.weft).await?;
        Ok(prepared?)
    }

    async fn applicant(
        &self,
        channel: &OwnChannel,
        member: &Object<OrganizationSpec>,
        _patience: Duration,
    ) -> Result<Applicant, CommandError> {
        let (layout, mut state, network) = local::network(&self.directory)?;
        let all = nodes::nodes(&network, &layout, &mut state)?;
        let of = |organization: &str, msp_id: &MspId| -> Result<Nodes, CommandError> {
            let directory = layout.organization(organization).join("msp");
            let own = all.iter().filter(|node| node.organization == organization);
            Ok(Nodes {
                msp: weft_msp_folder::load_definition(&directory, msp_id)?,
                endpoints: own.map(|node| node.endpoint()).collect(),
                admin: load_actor(&layout, organization, ADMIN, msp_id)?.signer,
            })
        };
        let orderers = channel.runs_orderers().then(|| of(ORDERING, &network.ordering.msp_id));
        Ok(Applicant {
            peers: of(&member.name, &MspId::new(&member.spec.msp_id)?)?,
            orderers: orderers.transpose()?,
        })
    }
}
