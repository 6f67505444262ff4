//! What a run would do, found out before anything is written, started or stopped.
//!
//! This file gathers the facts, with a [`LocalNetwork`] that has neither the lock nor new files, and with the
//! functions that the run itself uses; [`weft_plan::diff`] compares. Renewals of certificates are no
//! part of a plan.

use std::collections::{BTreeMap, BTreeSet};
use std::net::TcpListener;
use std::path::Path;

use weft_converge::{NodeRef, chaincode, channel};
use weft_model::manifest::Manifest;
use weft_model::text::report;
use weft_model::{Chaincode, Channel, NodeKind, Place, Program, fixed};
use weft_plan::diff::{
    self, Config, Definition, KnownConfig, Ledger, NetworkFacts, NodeFacts, NodeState,
};
use weft_plan::preview::{Effect, Plan};

use super::ledgers::add_ledgers;
use crate::certificates::issuing::barred_users;
use crate::channels::desired::desired_channel;
use crate::channels::overview::open_proposals;
use crate::channels::signers::find_signers;
use crate::contracts::program::{due_build, service_process};
use crate::contracts::service::Move;
use crate::contracts::wanted::{wanted_contracts, wanted_services};
use crate::directory::layout::ORDERING;
use crate::directory::records;
use crate::directory::state::{package_name, replacement_key, split_replica};
use crate::error::LocalError;
use crate::files;
use crate::manifest::owners::is_shared;
use crate::network::earlier::Recorded;
use crate::network::{LocalNetwork, programs};
use crate::node_control::ca_server::{self, CaServer, wanted_server};
use crate::node_control::rollout::wanted_nodes;
use crate::nodes::{Node, node_ref};
use crate::process::Program as Process;

/// Gathers the facts of a plan.
pub(crate) struct Planner<'a> {
    local: &'a mut LocalNetwork,
}

impl<'a> Planner<'a> {
    pub(crate) fn new(local: &'a mut LocalNetwork) -> Self {
        Self { local }
    }

    /// The plan of the change from the recorded manifest to this one.
    pub(crate) async fn plan(&mut self, recorded: Option<&Recorded>) -> Plan {
        let before = recorded.map(|recorded| recorded.network.clone());
        let mut facts = NetworkFacts::new(before, self.local.network.clone(), self.local.now);
        facts.issued = self.issued();
        let barred = facts.barred.insert(BTreeMap::new());
        for (organization, found) in barred_users(&self.local.network, &self.local.organizations) {
            barred.entry(organization.to_owned()).or_default().insert(found.user);
        }
        facts.nodes = self.node_facts(recorded);
        let mut replacements = BTreeSet::new();
        for channel in &self.local.network.channels.clone() {
            if self.local.state.channels.contains_key(channel.id.as_str()) {
                let ledger = self.ledger_facts(channel, recorded).await;
                facts.ledgers.insert(channel.id.clone(), ledger);
            }
            for chaincode in &channel.chaincodes {
                let subject = subject_of(channel, chaincode);
                let programs = &mut facts.programs;
                match self.plan_programs(programs, &subject, channel, chaincode) {
                    Ok(keys) => replacements.extend(keys),
                    Err(error) => programs.refuse(&subject, &error),
                }
            }
        }
        self.add_surplus(&mut facts, &replacements);
        add_ledgers(self.local, &mut facts, recorded).await;
        let empty = Manifest::default();
        let before = recorded.map_or(&empty, |recorded| &recorded.manifest);
        diff::compare(before, &self.local.manifest, Place::Machine, &[facts])
    }

    /// The part of a plan that forbids the whole run. Failures of unchanged channels and chaincodes do
    /// not block the change, and neither does a proposal that waits for other owners.
    pub(crate) fn obstacles(&self, plan: &Plan, recorded: Option<&Recorded>) -> Plan {
        let without_contracts =
            |channel: &Channel| Channel { chaincodes: Vec::new(), ..channel.clone() };
        let mut unchanged = Vec::new();
        for earlier in recorded.iter().flat_map(|recorded| &recorded.network.channels) {
            let mut channels = self.local.network.channels.iter();
            let Some(channel) = channels.find(|channel| channel.id == earlier.id) else { continue };
            if without_contracts(earlier) == without_contracts(channel) {
                unchanged.push(format!("channel {}", channel.id));
            }
            let kept = channel.chaincodes.iter().filter(|kept| earlier.chaincodes.contains(kept));
            unchanged.extend(kept.map(|chaincode| subject_of(channel, chaincode)));
        }
        let mut obstacles = plan.clone();
        obstacles.entries.retain(|entry| {
            matches!(entry.effect, Effect::Refused | Effect::Unsigned)
                && !unchanged.contains(&entry.subject)
        });
        obstacles
    }

    fn issued(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut issued = BTreeMap::new();
        for name in self
            .local
            .organizations
            .keys()
            .filter(|name| self.local.layout.tls_roots(name).exists())
        {
            let users =
                self.local.network.organization(name).into_iter().flat_map(|own| &own.users);
            let mut users: BTreeSet<String> = users.map(|user| user.name.clone()).collect();
            users.retain(|user| self.local.layout.user(name, user).exists());
            issued.insert(name.clone(), users);
        }
        issued
    }

    fn node_facts(&mut self, recorded: Option<&Recorded>) -> Vec<NodeFacts> {
        let mut facts = Vec::new();
        for (organization, material) in self.local.organizations.clone() {
            let name = ca_server::name_of(&organization);
            let state = match wanted_server(self.local, &material) {
                Ok(Some(CaServer { settings_file, settings, program, .. })) => {
                    self.process_state(&name, &settings_file, &settings, &program)
                }
                Ok(None) => continue,
                Err(error) => NodeState::Refused(report(&error)),
            };
            facts.push(NodeFacts { name, organization, state });
        }
        facts.extend(self.local.nodes.iter().map(|node| NodeFacts {
            name: node.name.clone(),
            organization: node.organization.clone(),
            state: self.node_state(node, recorded),
        }));
        facts
    }

    fn node_state(&self, node: &Node, recorded: Option<&Recorded>) -> NodeState {
        let settings = match node.settings() {
            Ok(settings) => settings,
            Err(error) => return NodeState::Refused(report(&error)),
        };
        if let Some(socket) = recorded.and_then(|recorded| taken_socket(node, &recorded.ports)) {
            return NodeState::Refused(format!("it cannot listen at {socket}"));
        }
        self.process_state(
            &node.name,
            &node.settings_file(),
            &settings,
            &self.local.node_process(node),
        )
    }

    /// The state of a node or a CA server whose `file` is to have these settings.
    fn process_state(
        &self,
        name: &str,
        file: &Path,
        settings: &str,
        program: &Process,
    ) -> NodeState {
        let written = files::read_text(file).ok().flatten();
        if !self.local.is_running(name) {
            NodeState::Absent
        } else if written.as_deref() != Some(settings) {
            NodeState::NewSettings
        } else if !programs::is_current(&self.local.state, name, program) {
            NodeState::NewProgram
        } else {
            NodeState::Current
        }
    }

    async fn ledger_facts(&self, channel: &Channel, recorded: Option<&Recorded>) -> Ledger {
        let config = self.config_facts(channel).await;
        // Also those of a member that leaves: the others may not have joined yet.
        let peers = self.running(self.local.nodes_of(NodeKind::Peer));
        let access = self.local.ledger_access();
        let mut definitions = BTreeMap::new();
        let mut kept = BTreeMap::new();
        for Chaincode { name, .. } in &channel.chaincodes {
            if let Some(record) = records::chaincode(&self.local.layout, &channel.id, name) {
                kept.insert(name.clone(), record);
            }
            let definition = match chaincode::committed(&access, &peers, &channel.id, name).await {
                Ok(Some(committed)) => Definition::Committed(Box::new(committed)),
                Ok(None) => continue,
                Err(_) => Definition::Unknown {
                    has_earlier_collections: recorded
                        .is_some_and(|recorded| self.is_committed(recorded, channel, name)),
                },
            };
            definitions.insert(name.clone(), definition);
        }
        let mut proposals = Vec::new();
        if let Config::Known(known) = &config
            && is_shared(&self.local.layout, channel)
            && let Ok(listed) = open_proposals(&access, &peers, &known.current).await
        {
            proposals.extend(listed.open.into_iter().map(|open| open.status));
        }
        let is_recorded = records::channel(&self.local.layout, &channel.id).is_some();
        Ledger { config, definitions, records: kept, is_recorded, proposals }
    }

    /// Whether the fixed fields of a recorded chaincode were committed. A manifest is recorded before
    /// that, so it alone does not show it.
    fn is_committed(&self, recorded: &Recorded, channel: &Channel, name: &str) -> bool {
        recorded.manifest.chaincodes.iter().any(|object| {
            object.spec.channel_ref == channel.id.as_str()
                && object.spec.name.as_deref().unwrap_or(&object.name) == name
                && self.local.state.committed.get(&object.name) == Some(&fixed(&object.spec))
        })
    }

    async fn config_facts(&self, channel: &Channel) -> Config {
        let access = self.local.ledger_access();
        let mut nodes =
            self.running(self.local.nodes_of(NodeKind::Orderer).chain(&self.local.leaving));
        // The orderers here may be none, or no consenters yet.
        if self.local.network.ordering.shared {
            nodes.extend(self.running(self.local.nodes_of(NodeKind::Peer)));
        }
        let Ok(current) = channel::current_config(&access, &nodes, &channel.id).await else {
            return Config::Unknown("no orderer returns its config".to_owned());
        };
        let (access, signers) = find_signers(self.local, access, channel, Some(&current));
        let names = std::iter::once(ORDERING).chain(signers.iter().map(String::as_str));
        let admins = names.filter_map(|name| Some(access.admin(name)?.signer.clone())).collect();
        let record = records::channel(&self.local.layout, &channel.id);
        match desired_channel(self.local, channel) {
            Ok(desired) => {
                Config::Known(Box::new(KnownConfig { current, desired, admins, record }))
            }
            Err(error) => Config::Refused(report(&error)),
        }
    }

    /// Returns the keys of the replacements that the manifest wants.
    fn plan_programs(
        &mut self,
        plan: &mut Plan,
        subject: &str,
        channel: &Channel,
        chaincode: &Chaincode,
    ) -> Result<Vec<String>, LocalError> {
        let mut replacements = Vec::new();
        if let Some(build) = due_build(self.local, chaincode) {
            plan.change(subject, format!("run `{}`, and start what it builds", build.name()));
        }
        for service in wanted_services(self.local, channel, chaincode)? {
            if service.next == Move::Replace {
                replacements.push(replacement_key(&service.name));
            }
            let program = service_process(self.local, channel, chaincode, &service);
            let whose = service.program();
            if let Some(why) = program.as_ref().and_then(cannot_start) {
                if service.next != Move::Keep {
                    plan.add(subject, Effect::Refused, format!("spec.command: {why}"));
                    break;
                }
                continue;
            }
            let text = match (service.next, &chaincode.program) {
                (Move::Keep, _) => continue,
                (Move::Restart, _) => format!("restart {whose} after a trial start"),
                (Move::Start, Program::Command(_)) => format!("start {whose}"),
                (Move::Replace, Program::Command(_)) => {
                    format!(
                        "start {whose} with a new package; an earlier one serves until it is approved"
                    )
                }
                (_, Program::Source(_)) => format!("build {} on the peers", service.package.id),
                _ => format!("install {}", service.package.id),
            };
            plan.change(subject, text);
        }
        Ok(replacements)
    }

    /// Adds the processes that run, and that the manifest no longer has.
    fn add_surplus(&self, facts: &mut NetworkFacts, replacements: &BTreeSet<String>) {
        let nodes = wanted_nodes(self.local);
        let (_, programs) = wanted_contracts(self.local);
        for key in self.local.state.processes.keys().filter(|key| self.local.is_running(key)) {
            match key.strip_prefix("chaincode/") {
                Some(name)
                    if !programs.contains(split_replica(name).0) && !replacements.contains(key) =>
                {
                    facts.surplus_programs.push(name.to_owned());
                }
                None if !nodes.contains(key) => facts.surplus_nodes.push(key.clone()),
                _ => {}
            }
        }
    }

    fn running<'b>(&self, nodes: impl Iterator<Item = &'b Node>) -> Vec<NodeRef> {
        nodes.filter(|node| self.local.is_running(&node.name)).map(node_ref).collect()
    }
}

fn subject_of(channel: &Channel, chaincode: &Chaincode) -> String {
    format!("chaincode {}", package_name(channel, chaincode, None))
}

/// An address of a node that is not among the `known` ports and cannot be bound, with the reason.
fn taken_socket(node: &Node, known: &BTreeSet<u16>) -> Option<String> {
    let sockets = [node.grpc, node.operations, node.extra].into_iter().zip(node.sockets());
    let mut new = sockets.filter(|(port, _)| !known.contains(port));
    new.find_map(|(_, socket)| Some(format!("{socket}: {}", TcpListener::bind(&socket).err()?)))
}

/// Why a program is certain not to start.
fn cannot_start(program: &Process) -> Option<String> {
    let name = program.command.first()?;
    if name.contains('/') {
        return which::which(name).is_err().then(|| format!("{name} is no executable file"));
    }
    let own = program.env.iter().rev().find(|(variable, _)| variable == "PATH");
    let path = own.map(|(_, path)| path.into()).or_else(|| std::env::var_os("PATH"))?;
    let is_found = which::which_in(name, Some(path), &program.folder).is_ok();
    (!is_found).then(|| format!("{name} is neither beside weft nor on the PATH"))
}

#[cfg(test)]
#[path = "planning_tests.rs"]
mod tests;
