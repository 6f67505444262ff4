//! Replaces a contract's program without harm to the one that serves.
//!
//! The replacement starts on another port, under a key of its own in the network's record. The
//! program that serves is stopped only after the replacement listens and, if it has another package,
//! after the channel has switched to it. A run that ends in between leaves both supervised, and the
//! next run completes or undoes the change.
//!
//! Two runs cannot share a fixed port or a lock, such as a debugger's. A replacement that fails for
//! that reason starts again after the earlier program has stopped, and one that runs on without it
//! restarts once the switch is done. If the switch waits for other owners, the earlier program runs
//! again until then.

use tokio::time::Instant;
use weft_model::text::report;
use weft_model::{Chaincode, Channel};

use super::definition::Definition;
use super::program::{await_service, service_process};
use super::service::{Move, Service};
use super::source::record_source;
use crate::directory::state::{program_key, replacement_key, split_organization};
use crate::error::LocalError;
use crate::network::{LocalNetwork, programs};
use crate::process::Program;
use crate::process::held::Held;

/// Lines of a program's output in which a taken port is looked for. Stacks may follow it.
const LAST_LINES: usize = 2000;

/// The change from a contract's programs to their successors.
pub(crate) struct Replacement<'a> {
    local: &'a mut LocalNetwork,
    channel: &'a Channel,
    chaincode: &'a Chaincode,
}

impl<'a> Replacement<'a> {
    pub(crate) fn new(
        local: &'a mut LocalNetwork,
        channel: &'a Channel,
        chaincode: &'a Chaincode,
    ) -> Self {
        Self { local, channel, chaincode }
    }

    /// Starts the replacement of a service's program, and waits until it listens. One that does not
    /// is discarded.
    pub(crate) async fn start(
        &mut self,
        service: &Service,
        program: Program,
    ) -> Result<(), LocalError> {
        let mut listens = self.launch(service, program.clone()).await;
        let replacement = replacement_key(&service.name);
        let mut in_the_way = Vec::new();
        if listens.is_err() {
            let output = self.output_of(&replacement);
            in_the_way = self.predecessors(service, |held| held.may_explain(&output));
        }
        if !in_the_way.is_empty() {
            programs::stop_process(&mut self.local.state, &replacement).await?;
            for key in &in_the_way {
                programs::stop_process(&mut self.local.state, key).await?;
            }
            listens = self.launch(service, program).await;
        }
        if listens.is_err() {
            self.discard(&service.name).await?;
        }
        listens
    }

    async fn launch(&mut self, service: &Service, program: Program) -> Result<(), LocalError> {
        let key = replacement_key(&service.name);
        self.local.ensure_process(&key, program).await?;
        await_service(self.local, self.chaincode, service, &key, Instant::now()).await
    }

    /// The keys of the running programs that a service takes over from, if what they have `matters`.
    /// With a change of `shared` they have other keys than the service.
    fn predecessors(&self, service: &Service, matters: impl Fn(&Held) -> bool) -> Vec<String> {
        let (contract, organization) = split_organization(&service.name);
        let precedes = |name: &str| {
            let (its_contract, its_organization) = split_organization(name);
            name == service.name
                || (its_contract == contract
                    && its_organization.is_some() != organization.is_some())
        };
        let names = self.local.state.packages.keys().filter(|name| precedes(name.as_str()));
        let keys = names.map(|name| program_key(name));
        keys.filter(|key| self.local.is_running(key) && matters(&self.held_by(key))).collect()
    }

    fn held_by(&self, key: &str) -> Held {
        let held = self.local.state.processes.get(key).map(|process| Held::of(*process));
        let is_chosen = |port: u16| self.local.state.ports.values().any(|chosen| *chosen == port);
        held.unwrap_or_default().without_ports(is_chosen)
    }

    fn output_of(&self, key: &str) -> String {
        let started = self.local.state.programs.get(key);
        started.map(|started| started.last_words(LAST_LINES)).unwrap_or_default()
    }

    /// The keys and programs of the deployed packages of the contract `CHANNEL.NAME`.
    fn deployed_programs(&self, contract: &str) -> Vec<(String, Program)> {
        let names =
            self.local.state.packages.keys().filter(|name| split_organization(name).0 == contract);
        let with_program = |key: String| {
            let program = self.local.state.programs.get(&key)?.program.clone();
            Some((key, program))
        };
        names.map(|name| program_key(name)).filter_map(with_program).collect()
    }

    /// Starts the deployed programs of a contract that do not run: its next version may wait for long.
    /// One that cannot start must not keep that version from the channel.
    pub(crate) async fn resume_predecessors(&mut self, contract: &str) {
        for (key, program) in self.deployed_programs(contract) {
            if !self.local.is_running(&key)
                && let Err(error) =
                    programs::start(&self.local.layout, &mut self.local.state, &key, program).await
            {
                self.local.note(&report(&error));
            }
        }
    }

    /// Gives way to the programs that were stopped for replacements whose definition waits. The
    /// replacements keep their ports, which their packages name.
    pub(crate) async fn keep_serving(
        &mut self,
        contract: &str,
        services: &[Service],
    ) -> Result<(), LocalError> {
        let deployed = self.deployed_programs(contract);
        if deployed.iter().all(|(key, _)| self.local.state.processes.contains_key(key)) {
            return Ok(());
        }
        for service in services {
            if service.next == Move::Replace {
                let key = replacement_key(&service.name);
                programs::stop_process(&mut self.local.state, &key).await?;
                self.local.state.programs.remove(&key);
            }
        }
        self.resume_predecessors(contract).await;
        Ok(self.local.state.save(&self.local.layout)?)
    }

    /// Ends the replacement of a package's program, and has the earlier program run.
    pub(crate) async fn discard(&mut self, package: &str) -> Result<(), LocalError> {
        self.forget(package).await?;
        let key = program_key(package);
        match self.local.state.programs.get(&key).filter(|_| !self.local.is_running(&key)).cloned()
        {
            Some(earlier) => {
                programs::start(&self.local.layout, &mut self.local.state, &key, earlier.program)
                    .await
            }
            None => Ok(()),
        }
    }

    /// Ends the replacement of a package's program.
    pub(crate) async fn forget(&mut self, package: &str) -> Result<(), LocalError> {
        let key = replacement_key(package);
        programs::stop_process(&mut self.local.state, &key).await?;
        self.local.state.programs.remove(&key);
        self.local.state.ports.remove(&key);
        Ok(self.local.state.save(&self.local.layout)?)
    }

    /// Records the package that the channel has switched to, and stops the program of the earlier one.
    pub(crate) async fn promote(&mut self, service: &Service) -> Result<(), LocalError> {
        let key = program_key(&service.name);
        let replacement = replacement_key(&service.name);
        let held = self.held_by(&replacement);
        let output = self.output_of(&replacement);
        let mut in_the_way =
            self.predecessors(service, |earlier| earlier.is_missed_by(&held, &output));
        let is_deprived = self.local.is_running(&replacement) && !in_the_way.is_empty();
        if let Some(started) = self.local.state.programs.remove(&replacement) {
            programs::stop_process(&mut self.local.state, &key).await?;
            let state = &mut self.local.state;
            state.programs.insert(key.clone(), started);
            let process = state.processes.remove(&replacement);
            state.processes.extend(process.map(|process| (key.clone(), process)));
            let port = state.ports.remove(&replacement);
            state.ports.extend(port.map(|port| (key.clone(), port)));
        }
        self.local.state.packages.insert(service.name.clone(), service.package.id.clone());
        self.local.state.save(&self.local.layout)?;
        if let Some(started) = self.local.state.programs.get(&key).filter(|_| is_deprived).cloned()
        {
            let name = &started.program.name;
            self.local.note(&format!(
                "{name} restarts to get a port or lock that its earlier version had"
            ));
            in_the_way.retain(|earlier| *earlier != key);
            for earlier in &in_the_way {
                programs::stop_process(&mut self.local.state, earlier).await?;
            }
            programs::start(&self.local.layout, &mut self.local.state, &key, started.program)
                .await?;
            await_service(self.local, self.chaincode, service, &key, Instant::now()).await?;
        }
        Ok(())
    }

    /// Has the packages of a definition that is in force replace the earlier ones.
    pub(crate) async fn take_over(&mut self, services: &[Service]) -> Result<(), LocalError> {
        for service in services {
            if service.next == Move::Replace {
                // It could not run beside the earlier program.
                if !self.local.state.programs.contains_key(&replacement_key(&service.name))
                    && let Some(program) =
                        service_process(self.local, self.channel, self.chaincode, service)
                {
                    self.start(service, program).await?;
                }
                self.promote(service).await?;
            }
            if matches!(self.chaincode.program, weft_model::Program::Source(_)) {
                record_source(self.local, self.channel, self.chaincode, &service.package)?;
            }
        }
        Definition::new(self.local, self.channel, self.chaincode).record_next(&[])
    }
}
