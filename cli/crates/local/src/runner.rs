//! Brings a network up on this machine: certificates, nodes, channels, chaincodes.
//!
//! A change is planned first ([`planning`]), then whatever can be taken back is started
//! ([`undo`]), then the ledgers change, and only then is anything stopped for good.
//!
//! Each step does only what is missing, so that the next run completes one that failed or was
//! interrupted, and a run without a change changes nothing. What must never be made twice (roots,
//! genesis blocks) is written before anything relies on it.

mod amending;
mod ledgers;
mod partners;
mod planning;
mod undo;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use weft_model::manifest::LeftOut;
use weft_plan::preview::{Effect, Plan};
use weft_types::ChannelId;

use self::ledgers::note_gaps;
use self::planning::Planner;
use self::undo::{can_undo, undo};
use crate::certificates::issuing::{barred_users, update_records};
use crate::channels::founding::check_ledgers;
use crate::channels::orderer_keys::replace_orderer_keys;
use crate::channels::settling::{record_heights, settle_channels};
use crate::channels::standing::ChannelFacts;
use crate::contracts::deployment::{begin_chaincode, finish_chaincode, without_channel};
use crate::contracts::indexes::plan_indexes;
use crate::contracts::wanted::stop_removed_chaincodes;
use crate::directory::layout::Layout;
use crate::directory::lock::Lock;
use crate::directory::state::{Supervisor, package_name};
use crate::error::{LocalError, Unready};
use crate::manifest::exclusions::unmatched_exclusions;
use crate::manifest::{check_links, read_manifest_for};
use crate::network::connection::ConnectionFile;
use crate::network::earlier::{Earlier, Recorded};
use crate::network::{Deploy, LocalNetwork, UpOptions, programs};
use crate::node_control::ca_server::start_ca_servers;
use crate::node_control::refused_ca::release_refused_cas;
use crate::node_control::rollout::{start_nodes, stop_removed_nodes};
use crate::node_control::rollover::roll_over;
use crate::nodes::Node;
use crate::process::ProcessId;
use crate::progress::{Progress, Silent, Step};

/// One run on a local network. It holds the lock.
pub struct Runner {
    pub(crate) local: LocalNetwork,
    /// What the network ran before this change, for as long as it can return to that.
    earlier: Option<Earlier>,
    /// How far the channels have come that did not fail.
    reached: BTreeMap<ChannelId, ChannelFacts>,
}

impl Runner {
    /// What [`Runner::planned`] and [`Runner::bring_up`] would do. Nothing is written.
    /// `progress` gets notes on what is wrong already.
    ///
    /// # Errors
    /// [`LocalError`] for a manifest that is invalid, or changes what cannot change.
    pub async fn dry_run(options: &UpOptions, progress: &dyn Progress) -> Result<Plan, LocalError> {
        let read = read_manifest_for(&options.manifest, &options.folder)?;
        check_links(&read.manifest, &options.manifest)?;
        let mut draft = LocalNetwork::draft(&read, options, Arc::new(Silent), Deploy::All)?;
        check_ledgers(&draft)?;
        let recorded = Recorded::load(&draft.layout);
        let mut plan = Planner::new(&mut draft).plan(recorded.as_ref()).await;
        plan_indexes(&mut draft, &mut plan, progress).await;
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
        let read = read_manifest_for(&options.manifest, &options.folder)?;
        check_links(&read.manifest, &options.manifest)?;
        release_refused_cas(&read.network, options, progress.as_ref()).await?;
        let mut draft = LocalNetwork::draft(&read, options, progress, Deploy::All)?;
        check_ledgers(&draft)?;
        let recorded = Recorded::load(&draft.layout);
        if recorded.as_ref().is_none_or(|recorded| recorded.manifest != draft.manifest) {
            let plan = Planner::new(&mut draft).plan(recorded.as_ref()).await;
            let obstacles = Planner::new(&mut draft).obstacles(&plan, recorded.as_ref());
            if !obstacles.entries.is_empty() {
                return Err(LocalError::Impossible(obstacles));
            }
            if recorded.is_some() {
                let is_step = |effect| matches!(effect, Effect::Changes | Effect::Proposed);
                let steps = plan.entries.iter().filter(|entry| is_step(entry.effect));
                steps.for_each(|step| draft.progress.planned(&step.to_string()));
            }
        }
        Runner::open(draft, &read.others)
    }

    /// Reads and validates the manifest, opens the folder and issues what certificates are due.
    ///
    /// # Errors
    /// [`LocalError`] naming the field, file or certificate.
    pub fn prepare(options: &UpOptions, progress: Arc<dyn Progress>) -> Result<Runner, LocalError> {
        let read = read_manifest_for(&options.manifest, &options.folder)?;
        let draft = LocalNetwork::draft(&read, options, progress, Deploy::All)?;
        Ok(Runner { earlier: None, ..Runner::open(draft, &read.others)? })
    }

    /// A run of the recorded manifest, or of a command's change of it, under the lock that it was read
    /// with. A renewal or a revocation is never taken back.
    pub(crate) fn reopen(mut draft: LocalNetwork, lock: Lock) -> Result<Runner, LocalError> {
        draft.lock = Some(lock);
        Ok(Runner { earlier: None, ..Runner::open(draft, &[])? })
    }

    fn open(mut local: LocalNetwork, others: &[LeftOut]) -> Result<Runner, LocalError> {
        let earlier = local.open(others)?;
        Ok(Runner { local, earlier, reached: BTreeMap::new() })
    }

    /// Gives up the later blocks of the members with these MSP ids, if the orderers' data is a copy.
    pub fn accept_loss_at(&mut self, msp_ids: &[String]) {
        self.local.accept_loss_at = msp_ids.to_vec();
    }

    /// Starts and configures everything; returns when the network is ready. What is not ready does
    /// not keep the rest from it. The connection file is written in any case.
    ///
    /// # Errors
    /// [`LocalError::Unready`] with everything that is not ready; others naming the file or program
    /// without which nothing goes on.
    pub async fn bring_up(&mut self) -> Result<ConnectionFile, LocalError> {
        let (mut cas, mut done) = match start_ca_servers(&mut self.local).await {
            Ok((cas, ended)) => (cas, self.settle(ended).await),
            Err(error) if self.earlier.is_some() => (Vec::new(), Err(error)),
            Err(error) => return Err(error),
        };
        if let Some(earlier) = self.earlier.take()
            && !done.as_ref().is_ok_and(|unready| earlier.explains(unready))
            && can_undo(&self.local, &earlier)
        {
            undo(&mut self.local, earlier)?;
            let still = self.follow_phase_silently().await?;
            (cas, _) = start_ca_servers(&mut self.local).await?;
            if let Ok(unready) = &mut done {
                unready.extend(still);
            }
        }
        let mut connection =
            ConnectionFile::new(&self.local.network, &self.local.nodes, &self.local.layout);
        connection.cas = cas;
        connection.save(&self.local.layout)?;
        self.local.state.save(&self.local.layout)?;
        let unready = done?;
        if unready.is_empty() { Ok(connection) } else { Err(LocalError::Unready(unready)) }
    }

    /// Each phase of a roll-over takes another round.
    async fn settle(&mut self, mut unready: Vec<Unready>) -> Result<Vec<Unready>, LocalError> {
        unready.extend(self.advance().await?);
        if update_records(
            &self.local.network,
            &self.local.layout,
            &self.local.organizations,
            self.local.now,
        )? {
            unready = self.follow_phase().await?;
        }
        for (organization, barred) in barred_users(&self.local.network, &self.local.organizations) {
            self.local.note(&format!("organization {organization}: {barred}"));
        }
        while unready.is_empty() && roll_over(&mut self.local).await? {
            // The phases are reported, not the same steps again.
            unready = self.follow_phase_silently().await?;
        }
        Ok(unready)
    }

    async fn follow_phase_silently(&mut self) -> Result<Vec<Unready>, LocalError> {
        let progress = std::mem::replace(&mut self.local.progress, Arc::new(Silent));
        let unready = self.follow_phase().await;
        self.local.progress = progress;
        unready
    }

    async fn follow_phase(&mut self) -> Result<Vec<Unready>, LocalError> {
        self.local.certify()?;
        let (_, ended) = start_ca_servers(&mut self.local).await?;
        Ok([ended, self.advance().await?].concat())
    }

    async fn advance(&mut self) -> Result<Vec<Unready>, LocalError> {
        let mut unready = start_nodes(&mut self.local).await?;
        if !unready.is_empty() {
            return Ok(unready);
        }
        let progress = self.local.progress.clone();
        let channels = self.local.network.channels.clone();
        // Programs get ready while the channels are made.
        let mut begun = Vec::new();
        let mut deployed = BTreeSet::new();
        let mut is_refused = false;
        for channel in &channels {
            for chaincode in &channel.chaincodes {
                let contract = package_name(channel, chaincode, None);
                if matches!(&self.local.deploy, Deploy::Only(only) if *only != contract) {
                    continue;
                }
                let subject = format!("chaincode {}", chaincode.name);
                let is_change =
                    self.earlier.as_ref().is_some_and(|earlier| !earlier.has(channel, chaincode));
                match begin_chaincode(&mut self.local, channel, chaincode).await {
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
        let _watch = programs::report_exits(&self.local.state, &keys, &progress);
        self.reached.clear();
        replace_orderer_keys(&mut self.local).await?;
        for (channel, result) in
            channels.iter().zip(settle_channels(&mut self.local, &channels).await?)
        {
            match result {
                Ok(facts) => _ = self.reached.insert(channel.id.clone(), facts),
                Err(error) => {
                    unready.push(Unready::because(&format!("channel {}", channel.id), &error));
                }
            }
        }
        // Those that leave may be needed until every channel does without them.
        if self.reached.len() == channels.len() {
            stop_removed_nodes(&mut self.local).await?;
        }
        for (channel, contract, subject, one) in begun {
            let Some(facts) = self.reached.get(&channel.id).copied() else {
                unready.push(Unready::new(&subject, without_channel(&self.local, &one)));
                continue;
            };
            let step = Step::begin(progress.as_ref(), subject.clone());
            match finish_chaincode(&mut self.local, one, facts).await {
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
        stop_removed_chaincodes(&mut self.local, &deployed).await?;
        record_heights(&mut self.local).await?;
        note_gaps(&self.local).await;
        self.note_open_definitions().await;
        self.note_unendorsed().await;
        Ok(unready)
    }

    /// The network's nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.local.nodes
    }

    /// The network's folder.
    pub fn layout(&self) -> &Layout {
        &self.local.layout
    }

    /// Makes this process the network's supervisor.
    ///
    /// # Errors
    /// [`LocalError::State`].
    pub fn supervise(&mut self) -> Result<(), LocalError> {
        self.local.state.supervisor =
            ProcessId::current().map(|process| Supervisor { process, detached: false });
        self.local.state.save(&self.local.layout)?;
        Ok(())
    }

    /// The worst verdict on the channels, after up to `patience` for a good one. `None` without a channel.
    pub async fn verdict(
        &self,
        patience: std::time::Duration,
    ) -> Option<weft_plan::verdict::Verdict> {
        crate::nodes::evidence::settled(
            &self.local.network,
            &self.local.nodes,
            &self.local.state,
            patience,
        )
        .await
    }
}
