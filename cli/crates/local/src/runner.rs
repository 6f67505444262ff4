//! Brings a network up on this machine: certificates, nodes, channels, chaincodes.
//!
//! A change is planned first ([`super::planning`]), then whatever can be taken back is started
//! ([`super::undoing`]), then the ledgers change, and only then is anything stopped for good.
//!
//! Each step does only what is missing, so that the next run completes one that failed or was
//! interrupted, and a run without a change changes nothing. What must never be made twice (roots,
//! genesis blocks) is written before anything relies on it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use weft_api::{CaSpec, ChaincodeSpec};
use weft_model::manifest::{LeftOut, Manifest, Object};
use weft_model::pki::{self, Leaf, Role};
use weft_model::{Chaincode, Channel, Network, NodeKind, fixed};
use weft_plan::preview::{Effect, Plan};
use weft_rpc::clock::now;
use weft_types::{ChannelId, Timestamp};

use super::access::{ADMIN, Access, load_actor};
use super::archives::check_archives;
use super::connection::ConnectionFile;
use super::earlier::{Earlier, Recorded};
use super::error::{LocalError, Unready};
use super::exclusions::unmatched_exclusions;
use super::files;
use super::issuing::{barred_users, issue, issued_summary, update_records, users_of};
use super::layout::{Layout, ORDERING};
use super::lock::Lock;
use super::manifest::{
    LocalManifest, check_changes, check_links, folder_of, read_manifest, to_yaml,
};
use super::material::{Issued, OrgMaterial};
use super::nodes::{self, Node};
use super::owners::own_organizations;
use super::packing;
use super::process::ProcessId;
use super::programs;
use super::progress::{Progress, Silent, Step};
use super::standing::ChannelFacts;
use super::state::{State, Supervisor, package_name};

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
pub(super) enum Deploy {
    /// All, from their sources as they are now.
    All,
    /// All, with the source packages that run already. A renewal of certificates or a new user must
    /// not deploy code that is still being edited.
    Unchanged,
    /// Only `CHANNEL.NAME`, from its sources as they are now.
    Only(String),
}

/// A local network under one `weft`, which holds its lock.
pub struct Runner {
    pub(super) layout: Layout,
    pub(super) network: Network,
    pub(super) manifest: Manifest,
    pub(super) state: State,
    pub(super) nodes: Vec<Node>,
    pub(super) access: Access,
    pub(super) now: Timestamp,
    pub(super) manifest_folder: PathBuf,
    pub(super) weft: PathBuf,
    /// Orderers that run and that the manifest no longer has.
    pub(super) leaving: Vec<Node>,
    pub(super) organizations: BTreeMap<String, OrgMaterial>,
    pub(super) progress: Arc<dyn Progress>,
    pub(super) deploy: Deploy,
    /// What the network ran before this change, for as long as it can return to that.
    pub(super) earlier: Option<Earlier>,
    /// How far the channels have come that did not fail.
    pub(super) reached: BTreeMap<ChannelId, ChannelFacts>,
    /// Whether it is the supervisor of shared channels. That waits for nobody: its next turn continues.
    pub(super) takes_turns: bool,
    /// `None` while it only plans.
    pub(super) lock: Option<Lock>,
}

impl Runner {
    /// What [`Runner::planned`] and [`Runner::bring_up`] would do. Nothing is written.
    /// `progress` gets notes on what is wrong already.
    ///
    /// # Errors
    /// [`LocalError`] for a manifest that is invalid, or changes what cannot change.
    pub async fn dry_run(options: &UpOptions, progress: &dyn Progress) -> Result<Plan, LocalError> {
        let read = read_manifest(&options.manifest)?;
        check_links(&read.manifest, &options.manifest)?;
        let mut draft = Self::draft(&read, options, Arc::new(Silent), Deploy::All)?;
        let recorded = Recorded::load(&draft.layout);
        let mut plan = draft.plan(recorded.as_ref()).await;
        draft.plan_indexes(&mut plan, progress).await;
        unmatched_exclusions(&read.network).iter().for_each(|note| progress.note(note));
        Ok(plan)
    }

    /// As [`prepare`](Self::prepare), after a plan has shown that a new or changed manifest is possible.
    /// The steps of a change are reported. If it then fails on a running network before it reaches a
    /// ledger, it is taken back.
    ///
    /// # Errors
    /// As [`prepare`](Self::prepare), and [`LocalError::Impossible`].
    pub async fn planned(
        options: &UpOptions,
        progress: Arc<dyn Progress>,
    ) -> Result<Runner, LocalError> {
        let read = read_manifest(&options.manifest)?;
        check_links(&read.manifest, &options.manifest)?;
        Self::release_refused_cas(&read.network, options, progress.as_ref()).await?;
        let mut draft = Self::draft(&read, options, progress, Deploy::All)?;
        let recorded = Recorded::load(&draft.layout);
        if recorded.as_ref().is_none_or(|recorded| recorded.manifest != draft.manifest) {
            let plan = draft.plan(recorded.as_ref()).await;
            let obstacles = draft.obstacles(&plan, recorded.as_ref());
            if !obstacles.entries.is_empty() {
                return Err(LocalError::Impossible(obstacles));
            }
            if recorded.is_some() {
                let is_step = |effect| matches!(effect, Effect::Changes | Effect::Proposed);
                let steps = plan.entries.iter().filter(|entry| is_step(entry.effect));
                steps.for_each(|step| draft.progress.planned(&step.to_string()));
            }
        }
        draft.open(&read.others)
    }

    /// Reads and validates the manifest, opens the folder and issues what certificates are due.
    ///
    /// # Errors
    /// [`LocalError`] naming the field, file or certificate.
    pub fn prepare(options: &UpOptions, progress: Arc<dyn Progress>) -> Result<Runner, LocalError> {
        let read = read_manifest(&options.manifest)?;
        let draft = Self::draft(&read, options, progress, Deploy::All)?;
        Ok(Runner { earlier: None, ..draft.open(&read.others)? })
    }

    /// A runner that can only plan. What cannot be carried out is refused before anything is touched.
    pub(super) fn draft(
        read: &LocalManifest,
        options: &UpOptions,
        progress: Arc<dyn Progress>,
        deploy: Deploy,
    ) -> Result<Runner, LocalError> {
        let layout = Layout::new(absolute(&options.folder)?);
        let mut state = load(&layout, &read.network)?;
        check_changes(&layout, &state, &read.manifest)?;
        check_archives(&layout, &read.network)?;
        let earlier = Earlier::of(&layout, &state);
        let now = now();
        let (nodes, organizations) = survey(&read.network, &layout, &mut state, now)?;
        let mut issued = organizations.clone();
        issued.retain(|name, one| load_actor(&layout, name, ADMIN, &one.msp_id).is_ok());
        let manifest_folder = match &options.manifest_folder {
            Some(folder) => folder.clone(),
            None => absolute(&folder_of(&options.manifest).join("."))?,
        };
        let mut draft = Runner {
            leaving: nodes::leaving_orderers(&read.network, &layout, &mut state)?,
            access: Access::new(&layout, &issued)?,
            network: read.network.clone(),
            manifest: read.manifest.clone(),
            weft: options.weft.clone(),
            reached: BTreeMap::new(),
            takes_turns: false,
            lock: None,
            manifest_folder,
            layout,
            state,
            nodes,
            now,
            organizations,
            progress,
            deploy,
            earlier,
        };
        draft.keep_decisions()?;
        Ok(draft)
    }

    /// Takes the lock, issues the certificates that are due, and records the manifest.
    pub(super) fn open(mut self, others: &[LeftOut]) -> Result<Runner, LocalError> {
        others.iter().for_each(|other| self.progress.note(&other.to_string()));
        relieve(&self.state);
        if self.lock.is_none() {
            self.lock = Some(Lock::take(&self.layout)?);
            // Another command may have decided since the draft.
            self.keep_decisions()?;
        }
        let Runner { ref layout, ref network, ref manifest, ref progress, .. } = self;
        keep_private(layout)?;
        let mut state = load(layout, network)?;
        self.earlier = Earlier::of(layout, &state).filter(|one| one.read.manifest != *manifest);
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
        for ca in super::expiry::expiring_cas(layout, network, self.now) {
            progress.note(&ca.to_string());
        }
        self.access = Access::new(layout, &self.organizations)?;
        self.state = state;
        self.record_manifest()?;
        Ok(self)
    }

    pub(super) fn only_plans(&self) -> bool {
        self.lock.is_none()
    }

    pub(super) fn record_manifest(&self) -> Result<(), LocalError> {
        Ok(files::write(&self.layout.manifest(), to_yaml(&self.manifest)?.as_bytes())?)
    }

    /// Starts and configures everything; returns when the network is ready. What is not ready does
    /// not keep the rest from it. The connection file is written in any case.
    ///
    /// # Errors
    /// [`LocalError::Unready`] with everything that is not ready; others naming the file or program
    /// without which nothing goes on.
    pub async fn bring_up(&mut self) -> Result<ConnectionFile, LocalError> {
        let (mut cas, mut done) = match self.start_ca_servers().await {
            Ok((cas, ended)) => (cas, self.settle(ended).await),
            Err(error) if self.earlier.is_some() => (Vec::new(), Err(error)),
            Err(error) => return Err(error),
        };
        if let Some(earlier) = self.earlier.take()
            && !done.as_ref().is_ok_and(|unready| earlier.explains(unready))
            && self.can_undo(&earlier)
        {
            let still = self.undo(earlier).await?;
            (cas, _) = self.start_ca_servers().await?;
            if let Ok(unready) = &mut done {
                unready.extend(still);
            }
        }
        let mut connection = ConnectionFile::new(&self.network, &self.nodes, &self.layout);
        connection.cas = cas;
        connection.save(&self.layout)?;
        self.state.save(&self.layout)?;
        let unready = done?;
        if unready.is_empty() { Ok(connection) } else { Err(LocalError::Unready(unready)) }
    }

    /// Each phase of a roll-over takes another round.
    async fn settle(&mut self, mut unready: Vec<Unready>) -> Result<Vec<Unready>, LocalError> {
        unready.extend(self.advance().await?);
        if update_records(&self.network, &self.layout, &self.organizations, self.now)? {
            unready = self.follow_phase().await?;
        }
        for (organization, barred) in barred_users(&self.network, &self.organizations) {
            self.note(&format!("organization {organization}: {barred}"));
        }
        while unready.is_empty() && self.roll_over().await? {
            // The phases are reported, not the same steps again.
            let progress = std::mem::replace(&mut self.progress, Arc::new(Silent));
            let followed = self.follow_phase().await;
            self.progress = progress;
            unready = followed?;
        }
        Ok(unready)
    }

    pub(super) async fn follow_phase(&mut self) -> Result<Vec<Unready>, LocalError> {
        self.certify()?;
        let (_, ended) = self.start_ca_servers().await?;
        Ok([ended, self.advance().await?].concat())
    }

    /// Has all files follow a changed record or changed revocation lists.
    pub(super) fn certify(&mut self) -> Result<(), LocalError> {
        self.now = now();
        (_, self.organizations, _) =
            certify(&self.network, &self.layout, &mut self.state, self.now)?;
        self.access = Access::new(&self.layout, &self.organizations)?;
        Ok(())
    }

    /// What the manifest says about the CAs of an organization.
    pub(super) fn ca_spec(&self, organization: &str) -> &CaSpec {
        ca_spec(&self.network, organization)
    }

    async fn advance(&mut self) -> Result<Vec<Unready>, LocalError> {
        let mut unready = self.start_nodes().await?;
        if !unready.is_empty() {
            return Ok(unready);
        }
        let progress = self.progress.clone();
        let channels = self.network.channels.clone();
        // Programs get ready while the channels are made.
        let mut begun = Vec::new();
        let mut deployed = BTreeSet::new();
        let mut is_refused = false;
        for channel in &channels {
            for chaincode in &channel.chaincodes {
                let contract = package_name(channel, chaincode, None);
                if matches!(&self.deploy, Deploy::Only(only) if *only != contract) {
                    continue;
                }
                let subject = format!("chaincode {}", chaincode.name);
                let is_change = self.is_changed(channel, chaincode);
                match self.begin_chaincode(channel, chaincode).await {
                    Ok(one) => begun.push((channel, contract, subject, one)),
                    Err(error) => {
                        is_refused |= is_change;
                        unready.push(Unready::because(&subject, &error));
                    }
                }
            }
        }
        if is_refused {
            return Ok(unready);
        }
        // From here on the ledgers change.
        self.earlier = None;
        let keys: Vec<String> = begun.iter().flat_map(|(.., one)| one.keys()).collect();
        let _watch = programs::report_exits(&self.state, &keys, &progress);
        self.reached.clear();
        for (channel, result) in channels.iter().zip(self.ensure_channels(&channels).await?) {
            match result {
                Ok(facts) => _ = self.reached.insert(channel.id.clone(), facts),
                Err(error) => {
                    unready.push(Unready::because(&format!("channel {}", channel.id), &error));
                }
            }
        }
        // Those that leave may be needed until every channel does without them.
        if self.reached.len() == channels.len() {
            self.stop_removed_nodes().await?;
        }
        for (channel, contract, subject, one) in begun {
            let Some(facts) = self.reached.get(&channel.id).copied() else {
                unready.push(Unready::new(&subject, self.without_channel(&one)));
                continue;
            };
            let step = Step::begin(progress.as_ref(), subject.clone());
            match self.finish_chaincode(one, facts).await {
                Ok(changes) => {
                    step.end(changes.summary());
                    deployed.extend((!changes.waits).then_some(contract));
                }
                Err(error) => {
                    step.end("not ready");
                    unready.push(Unready::because(&subject, &error));
                }
            }
        }
        self.stop_removed_chaincodes(&deployed).await?;
        for channel in &channels {
            let heights =
                self.heights(&self.ledger_access(), channel, &self.channel_peers(channel)).await;
            let height = heights.into_iter().flatten().max().unwrap_or(0);
            self.state.record_height(&self.layout, &channel.id, height)?;
        }
        self.note_gaps().await;
        self.note_open_definitions().await;
        self.note_unendorsed().await;
        Ok(unready)
    }

    /// The network's nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The network's folder.
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Makes this process the network's supervisor.
    ///
    /// # Errors
    /// [`LocalError::State`].
    pub fn supervise(&mut self) -> Result<(), LocalError> {
        self.state.supervisor =
            ProcessId::current().map(|process| Supervisor { process, detached: false });
        self.state.save(&self.layout)?;
        Ok(())
    }

    /// Records what the committed definition of a chaincode keeps, for the check of the next manifest.
    pub(super) fn record_committed(&mut self, channel: &Channel, chaincode: &Chaincode) {
        let is_it = |one: &&Object<ChaincodeSpec>| {
            one.spec.channel_ref == channel.id.as_str()
                && *one.spec.name.as_ref().unwrap_or(&one.name) == chaincode.name
        };
        if let Some(one) = self.manifest.chaincodes.iter().find(is_it) {
            self.state.committed.insert(one.name.clone(), fixed(&one.spec));
        }
    }

    /// The worst verdict on the channels, after up to `patience` for a good one. `None` without a channel.
    pub async fn verdict(
        &self,
        patience: std::time::Duration,
    ) -> Option<weft_plan::verdict::Verdict> {
        super::evidence::settled(&self.network, &self.nodes, &self.state, patience).await
    }

    /// Reports a note to the user.
    pub(super) fn note(&self, text: &str) {
        self.progress.note(text);
    }

    pub(super) fn nodes_of(&self, kind: NodeKind) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(move |node| node.kind == kind)
    }

    pub(super) fn material(&self, organization: &str) -> Result<&OrgMaterial, LocalError> {
        self.organizations.get(organization).ok_or_else(|| missing(organization))
    }
}

/// The record of the network, or a new one.
pub(super) fn load(layout: &Layout, network: &Network) -> Result<State, LocalError> {
    super::deletion::check_not_begun(layout)?;
    if super::journal::is_pending(layout) {
        drop(Lock::take(layout)?);
    }
    let state = State::load(layout)?.unwrap_or_default();
    if !state.network.is_empty() && state.network != network.name {
        let folder = layout.root().to_owned();
        let (found, expected) = (state.network, network.name.clone());
        return Err(LocalError::OtherNetwork { folder, found, expected });
    }
    super::copies::check_no_twin(layout, &state)?;
    Ok(state)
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

type Organizations = BTreeMap<String, OrgMaterial>;

/// Writes roots and MSPs, and issues what is due.
fn certify(
    network: &Network,
    layout: &Layout,
    state: &mut State,
    now: Timestamp,
) -> Result<(Vec<Node>, Organizations, Vec<Issued>), LocalError> {
    let (nodes, organizations) = survey(network, layout, state, now)?;
    for material in organizations.values() {
        material.keep(layout, state)?;
    }
    // Recorded before anything is signed with them.
    state.save(layout)?;
    let issued = issue(network, layout, &nodes, &organizations, now)?;
    Ok((nodes, organizations, issued))
}

pub(super) fn ca_spec<'a>(network: &'a Network, organization: &str) -> &'a CaSpec {
    network.organization(organization).map_or(&network.ordering.ca, |one| &one.ca)
}

/// The certificates that an organization's CAs must be able to issue.
pub(super) fn leaves(nodes: &[Node], organization: &str) -> Vec<Leaf> {
    let own = nodes.iter().filter(|node| node.organization == organization);
    let users = [(ADMIN, Role::Admin), ("user", Role::Client)];
    let users =
        users.into_iter().flat_map(|(name, role)| pki::user_leaves(name, role, organization));
    own.flat_map(Node::leaves).chain(users).collect()
}

/// The nodes and roots that the network should have, each checked. Nothing is written.
pub(super) fn survey(
    network: &Network,
    layout: &Layout,
    state: &mut State,
    now: Timestamp,
) -> Result<(Vec<Node>, BTreeMap<String, OrgMaterial>), LocalError> {
    let nodes = nodes::nodes(network, layout, state)?;
    let ordering = &network.ordering;
    let mut organizations = BTreeMap::new();
    let own = own_organizations(network).map(|o| (o.name.as_str(), &o.msp_id, o.certificates));
    for (name, msp_id, certificates) in
        own.chain([(ORDERING, &ordering.msp_id, ordering.certificates)])
    {
        let mut to_issue = leaves(&nodes, name);
        for node in nodes.iter().filter(|node| node.organization == name && node.brings_identity())
        {
            let [identity, _] = node.leaves();
            to_issue.retain(|leaf| *leaf != identity);
        }
        let mut material =
            OrgMaterial::find(layout, state, name, msp_id, certificates, to_issue, now)?;
        material.settle(layout, &users_of(network, name), &ca_spec(network, name).revoked, now)?;
        organizations.insert(name.to_owned(), material);
    }
    Ok((nodes, organizations))
}

fn missing(organization: &str) -> LocalError {
    LocalError::NoOrganization { name: organization.to_owned() }
}

/// The path from the root, whether or not it exists yet.
pub(super) fn absolute(path: &Path) -> Result<PathBuf, LocalError> {
    std::path::absolute(path).map_err(|error| LocalError::System {
        step: "find the working folder",
        source: error.into(),
    })
}
