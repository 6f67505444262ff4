//! A manifest together with its directory: what every step of a run reads and changes.

pub(crate) mod archives;
pub mod connection;
pub(crate) mod earlier;
pub(crate) mod programs;
pub mod reach;
pub(crate) mod survey;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use weft_api::CaSpec;
use weft_converge::Connections;
use weft_model::manifest::{LeftOut, Manifest, Reading};
use weft_model::{Channel, Network, NodeKind};
use weft_rpc::clock::now;
use weft_types::Timestamp;

use self::archives::check_archives;
use self::earlier::Earlier;
use self::survey::{absolute, ca_spec, certify, load, survey};
use crate::certificates::access::{ADMIN, Access, load_actor};
use crate::certificates::issuing::issued_summary;
use crate::certificates::material::OrgMaterial;
use crate::directory::layout::Layout;
use crate::directory::lock::Lock;
use crate::directory::state::{State, Supervisor};
use crate::error::LocalError;
use crate::files;
use crate::manifest::exclusions::unmatched_exclusions;
use crate::manifest::{
    LocalManifest, check_changes, consensus, decisions, folder_of, recheck, to_yaml,
};
use crate::nodes::{self, Node};
use crate::process::{ProcessId, Program};
use crate::progress::{Progress, Step};
use crate::project::packing;

/// What to bring up, and where.
#[derive(Clone, Debug)]
pub struct UpOptions {
    /// The files and folders of the manifest; `-` is standard input.
    pub manifest: Vec<PathBuf>,
    /// Folder from which the manifest's relative paths are taken; that of its first file when `None`.
    pub manifest_folder: Option<PathBuf>,
    /// The network's folder.
    pub folder: PathBuf,
    /// The running `weft`, beside which the other programs are.
    pub weft: PathBuf,
}

/// The contracts that a run deploys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Deploy {
    /// All, from their sources as they are now.
    All,
    /// All, with the source packages that run already. A renewal of certificates or a new user must
    /// not deploy code that is still being edited.
    Unchanged,
    /// Only `CHANNEL.NAME`, from its sources as they are now.
    Only(String),
}

/// A network of processes on this machine.
pub(crate) struct LocalNetwork {
    pub(crate) layout: Layout,
    pub(crate) network: Network,
    pub(crate) manifest: Manifest,
    pub(crate) state: State,
    pub(crate) nodes: Vec<Node>,
    pub(crate) access: Access,
    pub(crate) now: Timestamp,
    pub(crate) manifest_folder: PathBuf,
    pub(crate) weft: PathBuf,
    /// Orderers that run and that the manifest no longer has.
    pub(crate) leaving: Vec<Node>,
    pub(crate) organizations: BTreeMap<String, OrgMaterial>,
    pub(crate) progress: Arc<dyn Progress>,
    pub(crate) deploy: Deploy,
    /// Whether it is the supervisor of shared channels. That waits for nobody: its next turn continues.
    pub(crate) takes_turns: bool,
    /// The MSP ids of the members whose later blocks a person gives up in this run.
    pub(crate) accept_loss_at: Vec<String>,
    /// `None` while it only plans.
    pub(crate) lock: Option<Lock>,
}

impl LocalNetwork {
    /// A network that can only be planned. What cannot be carried out is refused before anything is touched.
    pub(crate) fn draft(
        read: &LocalManifest,
        options: &UpOptions,
        progress: Arc<dyn Progress>,
        deploy: Deploy,
    ) -> Result<LocalNetwork, LocalError> {
        let layout = Layout::new(absolute(&options.folder)?);
        let mut state = load(&layout, &read.network)?;
        check_changes(&layout, &state, &read.manifest)?;
        check_archives(&layout, &read.network)?;
        let now = now();
        let (nodes, organizations) = survey(&read.network, &layout, &mut state, now)?;
        let mut issued = organizations.clone();
        issued.retain(|name, one| load_actor(&layout, name, ADMIN, &one.msp_id).is_ok());
        let manifest_folder = match &options.manifest_folder {
            Some(folder) => folder.clone(),
            None => absolute(&folder_of(&options.manifest).join("."))?,
        };
        let mut draft = LocalNetwork {
            leaving: nodes::leaving_orderers(&read.network, &layout, &mut state)?,
            access: Access::new(&layout, &issued)?,
            network: read.network.clone(),
            manifest: read.manifest.clone(),
            weft: options.weft.clone(),
            takes_turns: false,
            accept_loss_at: Vec::new(),
            lock: None,
            manifest_folder,
            layout,
            state,
            nodes,
            now,
            organizations,
            progress,
            deploy,
        };
        draft.keep_decisions()?;
        Ok(draft)
    }

    /// Takes the lock, issues the certificates that are due, and records the manifest. Returns what
    /// the network ran before, if that differs.
    pub(crate) fn open(&mut self, others: &[LeftOut]) -> Result<Option<Earlier>, LocalError> {
        others.iter().for_each(|other| self.progress.note(&other.to_string()));
        relieve(&self.state);
        if self.lock.is_none() {
            self.lock = Some(Lock::take(&self.layout)?);
            // Another command may have decided since the draft.
            self.keep_decisions()?;
        }
        let LocalNetwork { ref layout, ref network, ref manifest, ref progress, .. } = *self;
        keep_private(layout)?;
        let mut state = load(layout, network)?;
        let earlier = Earlier::of(layout, &state).filter(|found| found.read.manifest != *manifest);
        state.keep_planned_ports(&self.state);
        state.network.clone_from(&network.name);
        // A new object may take the name of one that is gone, as in a cluster.
        state.committed.retain(|name, _| manifest.chaincodes.iter().any(|one| one.name == *name));
        state.manifest_folder.clone_from(&self.manifest_folder);
        if matches!(self.deploy, Deploy::All) {
            packing::notes(network, &self.manifest_folder, self.layout.root())
                .iter()
                .for_each(|note| progress.note(note));
            unmatched_exclusions(network).iter().for_each(|note| progress.note(note));
        }
        let step = Step::begin(progress.as_ref(), "certificates");
        self.now = now();
        let issued;
        (self.nodes, self.organizations, issued) = certify(network, layout, &mut state, self.now)?;
        self.leaving = nodes::leaving_orderers(network, layout, &mut state)?;
        step.end(issued_summary(&issued));
        for ca in crate::certificates::expiry::expiring_cas(layout, network, self.now) {
            progress.note(&ca.to_string());
        }
        self.access = Access::new(layout, &self.organizations)?;
        self.state = state;
        self.record_manifest()?;
        Ok(earlier)
    }

    pub(crate) fn only_plans(&self) -> bool {
        self.lock.is_none()
    }

    pub(crate) fn record_manifest(&self) -> Result<(), LocalError> {
        Ok(files::write(&self.layout.manifest(), to_yaml(&self.manifest)?.as_bytes())?)
    }

    /// Has all files follow a changed record or changed revocation lists.
    pub(crate) fn certify(&mut self) -> Result<(), LocalError> {
        self.now = now();
        (_, self.organizations, _) =
            certify(&self.network, &self.layout, &mut self.state, self.now)?;
        self.access = Access::new(&self.layout, &self.organizations)?;
        Ok(())
    }

    /// What the manifest says about the CAs of an organization.
    pub(crate) fn ca_spec(&self, organization: &str) -> &CaSpec {
        ca_spec(&self.network, organization)
    }

    /// Reports a note to the user.
    pub(crate) fn note(&self, text: &str) {
        self.progress.note(text);
    }

    pub(crate) fn nodes_of(&self, kind: NodeKind) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(move |node| node.kind == kind)
    }

    pub(crate) fn material(&self, organization: &str) -> Result<&OrgMaterial, LocalError> {
        self.organizations.get(organization).ok_or_else(|| missing(organization))
    }

    /// A draft of the recorded manifest, or of a change of it.
    pub(crate) fn recorded(
        layout: &Layout,
        read: &LocalManifest,
        weft: &Path,
        progress: Arc<dyn Progress>,
    ) -> Result<LocalNetwork, LocalError> {
        let options = UpOptions {
            manifest: vec![layout.manifest()],
            manifest_folder: Some(existing_state(layout)?.manifest_folder),
            folder: layout.root().to_owned(),
            weft: weft.to_owned(),
        };
        if !consensus::is_open(&read.manifest) {
            return Self::draft(read, &options, progress, Deploy::Unchanged);
        }
        // The genesis block of an invitation may have come since the manifest was recorded.
        let mut manifest = read.manifest.clone();
        consensus::settle(&mut manifest, layout)?;
        Self::draft(&recheck(&manifest, &options.manifest)?, &options, progress, Deploy::Unchanged)
    }

    /// Adds the recorded decisions that the manifest lacks.
    pub(crate) fn keep_decisions(&mut self) -> Result<(), LocalError> {
        let text = files::read(&self.layout.manifest())?.unwrap_or_default();
        // Most manifests have none, and are spared the parsing.
        if !String::from_utf8_lossy(&text).contains("decisions") {
            return Ok(());
        }
        let mut recorded = Reading::default();
        // A manifest that this version cannot read has no decisions to keep.
        let _ = recorded.add(&text);
        let mut manifest = self.manifest.clone();
        decisions::keep_recorded(&mut manifest, &recorded.manifest);
        if manifest != self.manifest {
            let read = recheck(&manifest, &[self.layout.manifest()])?;
            self.network = read.network;
            self.manifest = read.manifest;
        }
        Ok(())
    }

    /// Reaches nodes in the names of all administrators.
    pub(crate) fn ledger_access(&self) -> weft_converge::Access {
        self.access_over(Connections::default())
    }

    /// The same over connections that the caller keeps.
    pub(crate) fn access_over(&self, connections: Connections) -> weft_converge::Access {
        let all = self.organizations.iter();
        let delay = self.network.ordering.consensus.delay();
        all.fold(
            weft_converge::Access::new(connections)
                .with_delay(delay)
                .overriding(self.network.addresses.clone()),
            |access, (name, material)| {
                let roots = material.public_parts().tls_roots;
                let admin = self.access.admin(name).cloned();
                access.with_organization(name, material.msp_id.clone(), roots, admin)
            },
        )
    }

    /// Peers of the channel's members.
    pub(crate) fn channel_peers(&self, channel: &Channel) -> Vec<&Node> {
        self.peers_of(&channel.organizations)
    }

    pub(crate) fn peers_of(&self, organizations: &[String]) -> Vec<&Node> {
        let peers = self.nodes_of(NodeKind::Peer);
        peers.filter(|node| organizations.contains(&node.organization)).collect()
    }

    /// Starts the program, unless the same one runs already; `false` then.
    pub(crate) async fn ensure_process(
        &mut self,
        key: &str,
        program: Program,
    ) -> Result<bool, LocalError> {
        if self.runs_as_wanted(key, &program) {
            return Ok(false);
        }
        programs::start(&self.layout, &mut self.state, key, program).await?;
        Ok(true)
    }

    /// Whether this program runs under the key. Only `weft up` deploys the edits of a contract.
    pub(crate) fn runs_as_wanted(&self, key: &str, program: &Program) -> bool {
        let is_edited = || programs::is_edited(&self.layout, &self.state, key, program);
        programs::is_current(&self.state, key, program)
            && !(self.deploy == Deploy::All && is_edited())
    }

    /// The greatest height of a channel that is recorded.
    pub(crate) fn known_height(&self, channel: &Channel) -> u64 {
        self.state.channels.get(channel.id.as_str()).map_or(0, |record| record.height)
    }

    pub(crate) fn is_running(&self, name: &str) -> bool {
        self.state.is_running(name)
    }

    pub(crate) fn node_process(&self, node: &Node) -> Program {
        Program {
            name: node.name.clone(),
            command: vec![
                nodes::node_program(&self.weft).display().to_string(),
                node.kind.word().to_owned(),
                "--config".to_owned(),
                node.settings_file().display().to_string(),
            ],
            env: Vec::new(),
            folder: node.folder.clone(),
            log: node.log(),
        }
    }
}

pub(crate) fn existing_state(layout: &Layout) -> Result<State, LocalError> {
    State::load(layout)?.ok_or_else(|| LocalError::NoNetwork { folder: layout.root().to_owned() })
}

/// Asks a supervisor that runs on its own to end: each change of the network leaves a new one.
fn relieve(state: &State) {
    if let Some(Supervisor { process, detached: true }) = state.running_supervisor()
        && Some(process) != ProcessId::current()
    {
        process.terminate();
    }
}

/// Files of earlier versions, or of a careless hand, may be readable for others.
fn keep_private(layout: &Layout) -> Result<(), LocalError> {
    weft_ops::private::tighten(layout.root()).map_err(|source| {
        let path = layout.root().to_owned();
        LocalError::File(files::FileError { action: "make private", path, source })
    })
}

fn missing(organization: &str) -> LocalError {
    LocalError::NoOrganization { name: organization.to_owned() }
}
